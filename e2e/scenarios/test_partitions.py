"""A network partition never causes a recovery, because the nodes are still running."""

from collections.abc import Callable

import pytest

from e2e.harness.network import Network
from e2e.harness.waiting import eventually, throughout

NewNetwork = Callable[..., Network]

SHORT_LOSS_WINDOW = {"recovery": {"quorumLossWindow": "3s"}}
"""A short window lets the scenario see sooner that a suspected loss of quorum causes no recovery."""
OBSERVATION_SECONDS = 12.0
"""How long the fault is observed. This covers several election timeouts and quorum loss windows."""


@pytest.mark.quick
def test_partition_without_quorum_is_reported_but_starts_no_recovery(network: NewNetwork) -> None:
    bank = network(spec=SHORT_LOSS_WINDOW).open_with_writer()
    before = bank.uids()
    one, two, _ = bank.trusted()
    bank.isolate(one, two)
    suspected = bank.wait_for("the loss of quorum is suspected", lambda s: s["quorum"]["verdict"] == "Suspected")
    assert suspected["phase"] == "Degraded"
    assert len(suspected["quorum"]["evidence"]) == 3
    throughout("nothing is destroyed or recovered", lambda: _untouched(bank, before), during=OBSERVATION_SECONDS)
    bank.setting.faults.heal_partitions()
    _assert_healthy_without_recovery(bank, before)


def _untouched(bank: Network, before: set[str]) -> bool:
    status = bank.status()
    deleted = [pod["metadata"]["name"] for pod in bank.pods() if pod["metadata"].get("deletionTimestamp")]
    return bank.uids() >= before and not deleted and not status.get("attempt") and not status.get("history")


def _assert_healthy_without_recovery(bank: Network, before: set[str]) -> None:
    bank.wait_for("the network runs", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3", within=60)
    assert bank.status()["recoveries"] == 0
    eventually("the same nodes run as before", lambda: bank.uids() == before, within=30)
    bank.check_nothing_is_missing()
