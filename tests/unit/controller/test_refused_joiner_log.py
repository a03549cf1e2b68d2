"""The observer reads the end of an unregistered joiner's log, and the start only if SEV-SNP could be the cause."""

import asyncio

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_spec import Platform, order
from ccf_operator.render.pod import pod
from support.domain.given import at, context, inputs, spec, status, volume
from unit.controller.api_server import ApiServer

SNP = {"snpEndorsementsFile": "/endorsements"}


class GatewayWithLogs(Gateway):
    async def read_log(self, *_):
        return "the log"


@pytest.mark.parametrize(
    ("attestation", "since", "logs"), [(SNP, at(0), ["the log"]), (SNP, None, []), ({}, at(0), [None])]
)
async def test_only_the_start_of_the_log_of_an_unregistered_snp_joiner_is_observed(attestation, since, logs):
    gateway, of = GatewayWithLogs(ApiServer()), context(status(), spec=spec(attestation=attestation))
    node = new_node(of, volume("v-a"), Command.JOIN, of.spec)
    node.join_address, node.service_certificate, node.unregistered_since = "127.0.0.1:8080", "PEM", since
    of.status.nodes.append(node)
    network = NetworkRef(of.name, of.namespace, of.uid)
    await gateway.create(pod(order(Platform("operator:1"), network, of.spec, of.status, inputs(), node.name)))
    node.join_address = None  # so that the observer resolves no name
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(of.status),
    }
    observer = Observer(gateway, member=OperatorMember(gateway.get_secret), clock=lambda: at(600))
    await observer.observe(raw)
    await asyncio.sleep(0)
    assert [one.text for one in (await observer.observe(raw)).probes.values()] == logs
