"""An administrator starts a recovery with `kubectl ccf`, while a client writes."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from e2e.harness.cli_user import CliUser, prepare_cli_user
from e2e.harness.network import Network
from e2e.harness.waiting import throughout

NewNetwork = Callable[..., Network]


@pytest.mark.extended
def test_an_administrator_starts_the_recovery_of_a_frozen_majority(network: NewNetwork, tmp_path: Path) -> None:
    bank = network(spec={"recovery": {"quorumLossWindow": "5s"}}).open_with_writer()
    cli = prepare_cli_user(bank, tmp_path)
    for node in bank.trusted()[:2]:
        bank.setting.faults.freeze(bank.kubectl, node)
    bank.wait_for("the loss of quorum is suspected", lambda s: s["reason"] == "QuorumSuspected")
    throughout("no recovery starts automatically", lambda: not bank.status().get("attempt"), during=10)
    plan: dict[str, Any] = json.loads(cli.ccf("recovery", "plan", "bank", "-o", "json"))
    assert any("kubectl ccf recovery start bank" in choice["command"] for choice in plan["choices"])
    cli.ccf("recovery", "start", "bank", "--yes")
    asked = bank.wait_for_phase("AwaitingMembers")
    assert asked["attempt"]["possibleLoss"] == []
    let_members_accept(cli)
    bank.wait_for_recovered()
    bank.check_nothing_is_missing()


def let_members_accept(cli: CliUser) -> None:
    """Two members accept the recovered service, and submit their shares."""
    for name in ("alice", "bob"):
        cli.member(name, "open")
    for name in ("alice", "bob"):
        cli.member(name, "submit-share", "--enc-key", cli.file(name, "enc_privk"))
