"""The objects of a node that publishes its name under a DNS suffix."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.domain.status_repair.rebuild_status import records_from_pods
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.pod import pod
from ccf_operator.render.services import services
from support.specs.orders import NETWORK, NODE, order_of


@pytest.mark.parametrize("command", Command)
def test_every_interface_publishes_a_name_that_the_certificate_has(command: Command) -> None:
    order = order_of(command)
    order.record.dns_suffix = "ccf.test"
    config, host = json.loads(config_json(order)), f"{NODE}.bank-nodes.money.ccf.test"
    interfaces = [config["network"]["node_to_node_interface"], *config["network"]["rpc_interfaces"].values()]
    assert {one["published_address"].partition(":")[0] for one in interfaces} == {host}
    own = {f"dNSName:{host}", f"dNSName:{NODE}.bank-nodes.money.svc.cluster.example"}
    assert own <= set(config["node_certificate"]["subject_alt_names"])


@pytest.mark.parametrize("prefix", ["external-dns.kubernetes.io/", "external-dns.alpha.kubernetes.io/"])
def test_only_the_headless_service_requests_records(prefix: str) -> None:
    client, nodes = services(NETWORK, ("a.test", "b.test"))
    assert nodes["metadata"]["annotations"][f"{prefix}hostname"] == "bank-nodes.money.a.test,bank-nodes.money.b.test"
    assert "external-dns" not in json.dumps([client, *services(NETWORK)])


@pytest.mark.parametrize(("suffix", "own_vm"), [("ccf.test", None), (None, True), (None, None)])
def test_status_rebuild_reads_dns_suffix_and_own_vm_from_the_pod(suffix, own_vm) -> None:
    order = order_of(Command.JOIN)
    order.record.dns_suffix, order.record.own_vm = suffix, own_vm
    manifest = pod(order)
    manifest["metadata"]["uid"] = "uid"
    [rebuilt] = records_from_pods([pod_view(manifest)], NETWORK.uid)
    assert (rebuilt.dns_suffix, rebuilt.own_vm) == (suffix, own_vm)
