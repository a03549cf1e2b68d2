"""A possible data loss requires approval, and the recovery then loses only the announced entries."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import TxID, tx_id

NewNetwork = Callable[..., Network]


@pytest.mark.alone
def test_approved_recovery_from_a_lagging_volume_loses_only_the_announced_entries(
    network: NewNetwork, operator: Operator
) -> None:
    bank = network().open_with_writer()
    lagging = next(name for name in bank.trusted() if name != bank.primary())
    volume = bank.volume_of(lagging)
    bank.kill(lagging)
    bank.wait_for("the node's exit is noticed", lambda s: s["reason"] == "NodesEnded")
    beyond = tx_id(bank.writer.wait_for_more(10).committed[-1].tx_id)
    bank.wait_for("the high-water mark is beyond the lagging ledger", lambda s: _high_water_mark(s) >= beyond)
    mark = bank.status()["highWaterMark"]["txID"]
    with operator.stopped():
        bank.lose_all_volumes_but(volume)
    blocked = bank.wait_for_phase("Blocked")
    assert blocked["reason"] == "ApprovalRequired"
    assert any(blocked["attempt"]["baseHighWaterMark"] in reported for reported in blocked["attempt"]["possibleLoss"])
    before, approved = bank.committed(), bank.run_approval_command()
    status = bank.let_members_recover()
    recovered = status["history"][0]["txID"]
    assert tx_id(recovered) < tx_id(mark)
    assert any(recovered in reported for reported in approved["possibleLoss"])
    lost = bank.assert_only_approved_loss(before, recovered)
    assert lost, "the scenario is meant to lose something"


def _high_water_mark(status: dict[str, Any]) -> TxID:
    return tx_id(status["highWaterMark"]["txID"])
