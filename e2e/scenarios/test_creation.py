"""From a manifest to an open service, and back to nothing but its volumes."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from e2e.harness.client import status_code
from e2e.harness.consortium import patiently
from e2e.harness.environment import Environment, install
from e2e.harness.network import Network
from e2e.harness.waiting import eventually
from required_actions import required

NewNetwork = Callable[..., Network]


@pytest.mark.quick
def test_a_manifest_becomes_an_open_service(network: NewNetwork) -> None:
    bank = network()
    bank.create()
    awaiting = bank.wait_for_phase("AwaitingOpen")
    assert (required(awaiting, "actor"), required(awaiting)) == ("Members", "OpenService")
    assert bank.serving() == []
    # A service that is not open yet would trust whoever joins it.
    assert status_code(bank.interface(), "POST", "/node/join") == 503
    assert status_code(bank.interface(), "DELETE", "/node/network/nodes/self") == 503
    assert status_code(bank.interface(), "GET", "/node/network/nodes/self") == 200
    patiently("the members open it", lambda: bank.consortium.open(bank.interface()))
    status = bank.wait_for("every node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    patiently("the journal is installed", lambda: bank.consortium.install_app(bank.interface()))
    bank.write()
    assert bank.missing() == []
    assert status["service"]["recoveryCount"] == 0
    assert bank.identity()["recovery_count"] == "0"
    conditions = {c["type"]: c["status"] for c in status["conditions"]}
    assert conditions["Ready"] == "True"
    assert conditions["QuorumHealthy"] == "True"
    assert {c["observedGeneration"] for c in status["conditions"]} == {bank.object()["metadata"]["generation"]}
    eventually("clients reach each node through the Service", lambda: _endpoints(bank) == 3, within=30)


def _endpoints(bank: Network) -> int:
    slices = bank.kubectl.list("endpointslices", f"kubernetes.io/service-name={bank.name}")
    return sum(e["conditions"].get("serving", True) for s in slices for e in s["endpoints"])


def test_deleting_the_network_leaves_only_its_volumes(network: NewNetwork) -> None:
    bank = network().open()
    volumes = bank.volumes()
    bank.kill(bank.trusted()[0])
    bank.kubectl.delete("ccfnetwork", [bank.name], "--timeout=60s")
    left = "pods,configmaps,services,poddisruptionbudgets,networkpolicies"
    eventually("nothing is left", lambda: not bank.kubectl.names(left, f"ccf.dev/network={bank.name}"), within=60)
    assert bank.volumes() >= volumes
    assert len(volumes) == 3


def test_a_manifest_with_only_what_is_required_works(network: NewNetwork) -> None:
    bank = network()
    everything = bank.manifest()
    spec = {
        key: everything["spec"][key]
        for key in ("image", "members", "constitution", "command")
        if key in everything["spec"]
    }
    bank.kubectl.apply(*bank.consortium.config_maps(bank.name), {**everything, "spec": spec})
    bank.wait_for_phase("AwaitingOpen")
    patiently("the members open it", lambda: bank.consortium.open(bank.interface()))
    bank.wait_for("every node serves", lambda s: s["readyNodes"] == "3/3")
    assert len(bank.volumes()) == 3


@pytest.mark.alone
def test_the_chart_is_not_uninstalled_while_a_network_exists(network: NewNetwork, environment: Environment) -> None:
    bank = network(nodes=1).busy()
    before = bank.uids()
    refused = environment.uninstall()
    assert refused.returncode != 0
    said = refused.stdout + refused.stderr
    assert f"{bank.kubectl.namespace}/{bank.name}" in said
    keep = re.search(r"helm (rollback [\w-]+ \d+ --namespace [\w-]+)", said)
    assert keep is not None, said
    environment.setting.kubectl.shell(f"{environment.helm} {keep.group(1)}")
    install(environment)
    bank.wait_for("the network runs", lambda s: s["phase"] == "Running" and s["readyNodes"] == "1/1")
    assert bank.uids() == before
    bank.check_nothing_is_missing()
