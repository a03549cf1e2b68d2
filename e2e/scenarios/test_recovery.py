"""A partition leaves two branches of the ledger, and then all nodes fail."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from e2e.harness.branches import kill_with_two_branches
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id

NewNetwork = Callable[..., Network]


@pytest.mark.quick
def test_ledger_with_the_higher_view_wins_over_a_longer_ledger(network: NewNetwork) -> None:
    bank = network().open_with_writer()
    branches = kill_with_two_branches(bank)
    chosen = bank.wait_for_winner()
    candidates = {c["volume"]: tx_id(c["txID"]) for c in chosen["candidates"]}
    winner = tx_id(chosen["winner"]["txID"])
    assert chosen["winner"]["volume"] != branches.isolated
    assert winner >= tx_id(branches.committed[-1].tx_id)
    assert candidates[branches.isolated][0] < winner[0]
    assert candidates[branches.isolated][1] > winner[1], "the isolated primary's ledger is meant to be the longer one"
    bank.accept_recovery()
    bank.wait_for_recovered()
    bank.check_nothing_is_missing()
