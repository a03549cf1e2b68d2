"""The life of a network, from its manifest through a recovery to its deletion."""

from collections.abc import Callable

import pytest

from e2e.harness.client import status_code
from e2e.harness.consortium import retry
from e2e.harness.network import INTACT_RESULTS, Network
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually
from support.required_actions import required

NewNetwork = Callable[..., Network]


@pytest.mark.quick
@pytest.mark.ccf_release
def test_a_network_is_created_recovered_and_deleted(network: NewNetwork) -> None:
    bank = network()
    _create_and_open(bank)
    bank.writer.start()
    _recover_with_a_lagging_ledger(bank)
    bank.check_nothing_is_missing()
    _delete_and_keep_the_volumes(bank)


def _create_and_open(bank: Network) -> None:
    bank.create()
    awaiting = bank.wait_for_phase("AwaitingOpen")
    assert (required(awaiting, "actor"), required(awaiting)) == ("Members", "OpenService")
    assert bank.serving() == []
    # A service that is not open yet would trust any node that joins it.
    assert status_code(bank.interface(), "POST", "/node/join") == 503
    assert status_code(bank.interface(), "DELETE", "/node/network/nodes/self") == 503
    assert status_code(bank.interface(), "GET", "/node/network/nodes/self") == 200
    retry("the members open it", lambda: bank.consortium.open(bank.interface()))
    status = bank.wait_for("every node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    retry("the journal is installed", lambda: bank.consortium.install_app(bank.interface()))
    bank.write()
    assert bank.missing() == []
    assert len(bank.volumes()) == 3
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


def _recover_with_a_lagging_ledger(bank: Network) -> None:
    """Kill one node, commit without it, and then delete the pods of the other two."""
    before, volumes, primary = bank.identity(), bank.volumes(), bank.primary()
    lagging, *survivors = sorted(bank.trusted(), key=lambda node: node == primary)
    lagging_volume = bank.volume_of(lagging)
    bank.kill(lagging)
    bank.wait_for_phase("Degraded")
    bank.write(5)
    bank.kubectl.delete("pod", survivors, "--wait=false")

    attempt = bank.wait_for_winner(within=120)
    intact = {it["volume"]: it for it in attempt["candidates"] if it.get("result") in INTACT_RESULTS}
    ends = {volume: tx_id(it.get("txID") or "0.0") for volume, it in intact.items()}  # A skipped one can have no TxID.
    assert ends[lagging_volume] < ends[attempt["winner"]["volume"]] == max(ends.values())
    bank.accept_recovery()
    status = bank.wait_for_recovered()

    after = bank.identity()
    service = bank.interface().ask(lambda client: client.get("/node/network"))
    assert service["recovery_count"] == status["service"]["recoveryCount"] == int(after["recovery_count"]) == 1
    assert service["service_certificate"] == after["service_cert.pem"] != before["service_cert.pem"]
    assert after["previous_service_cert.pem"] == before["service_cert.pem"]
    losers = {one["node"] for one in attempt["candidates"] if one.get("node")} - {attempt["winner"]["node"]}
    eventually("the pods of the losing candidates are gone", lambda: not losers & bank.kubectl.names("pods"), within=30)
    assert volumes <= bank.volumes()


def _delete_and_keep_the_volumes(bank: Network) -> None:
    volumes = bank.volumes()
    bank.kill(bank.trusted()[0])  # The pod of a terminated node must not block the deletion.
    bank.kubectl.delete("ccfnetwork", [bank.name], "--timeout=60s")
    kinds, selector = "pods,configmaps,services,poddisruptionbudgets,networkpolicies", f"ccf.dev/network={bank.name}"
    eventually("only the volumes are left", lambda: not bank.kubectl.names(kinds, selector), within=60)
    assert bank.volumes() >= volumes
