from itertools import count
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.node_poller import NODE_POLL_TIMEOUT
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.spec_digests import node_digest
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import Platform, order
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import client_service
from support.domain.given import at, context, inputs, spec, status, volume
from unit.controller.api_server import ApiServer


async def test_config_maps_are_listed_as_metadata_and_the_identity_is_read_only_when_changed() -> None:
    server, of = ApiServer(), context(status(), stage_image="operator:1")
    node = new_node(of, volume("v-a"), Command.JOIN, of.spec)
    node.join_address, node.service_certificate = "a:8080", "PEM"
    of.status.nodes.append(node)
    [record] = of.status.nodes
    gateway, network = Gateway(server), NetworkRef(of.name, of.namespace, of.uid)
    files, _ = node_objects(order(Platform("operator:1"), network, of.spec, of.status, inputs(), record.name))
    observer = Observer(gateway, member=OperatorMember(gateway.get_secret))
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(of.status),
    }
    await gateway.create(files)
    assert (await observer.observe(raw)).identity is None

    await gateway.create(identity_config_map(network, ServiceStatus(certificate="PEM", recovery_count=7)))
    observation = await observer.observe(raw)

    assert observation.identity is not None
    assert observation.identity.recovery_count == 7
    assert observation.config_map_digests == {record.name: node_digest(record)}
    assert all(set(one) == {"metadata"} for one in await gateway.list_config_maps(of.namespace, of.name))

    [path] = [path for path in server.objects if path.endswith("-service-identity")]
    assert (await observer.observe(raw)).identity == observation.identity
    assert server.read.count(path) == 1, "it has not changed"
    server.replace(path, identity_config_map(network, ServiceStatus(certificate="PEM", recovery_count=8)))
    changed = (await observer.observe(raw)).identity
    assert changed is not None
    assert changed.recovery_count == 8


async def test_changed_run_as_user_is_observed_but_not_applied() -> None:
    gateway, of = Gateway(ApiServer()), context(status(run_as_user=1000), spec=spec(pods={"runAsUser": 2000}))
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(of.status),
    }
    observation = await Observer(gateway, member=OperatorMember(gateway.get_secret)).observe(raw)

    assert (observation.spec.pods.run_as_user, observation.requested_user) == (1000, 2000)


@pytest.mark.parametrize("error", [KubeError("unavailable"), TimeoutError()])
async def test_failed_read_of_the_services_keeps_the_last_result(error, monkeypatch) -> None:
    gateway, of = Gateway(ApiServer()), context(status())
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
    }
    await gateway.create(client_service(NetworkRef(of.name, of.namespace, of.uid)))
    observer = Observer(gateway, member=OperatorMember(gateway.get_secret))
    assert not (await observer.observe(raw)).are_services_stale
    monkeypatch.setattr(Gateway, "list_services", AsyncMock(side_effect=error))
    observation = await observer.observe(raw)
    assert (list(observation.services), observation.are_services_stale) == (["bank"], True)


async def test_age_of_the_answers_includes_slow_reads_and_the_longest_poll() -> None:
    gateway, of, times = Gateway(ApiServer()), context(status()), count(step=60)
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
    }
    observer = Observer(gateway, member=OperatorMember(gateway.get_secret), clock=lambda: at(next(times)))

    minutes, seconds = divmod((await observer.observe(raw)).answer_age.total_seconds(), 60)

    assert minutes > 0, "the clock advances by a minute whenever it is read"
    assert seconds > NODE_POLL_TIMEOUT
