"""Candidates that crash or take their time: none of them holds up the others.

What a candidate does is bent by the spec's `command`, with which the network has run from the beginning: no recovery
relies on what nobody has seen run.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

import pytest

from e2e.harness.network import Network, Setting, bent

NewNetwork = Callable[..., Network]

CRASH = "echo terminate called >&2; exit 134"
SLOW = 'export CCF_SIM_REPLAY_MS=30; exec "$@"'
"""Only the simulator knows this variable. Progress shows after each batch of 100 entries: every 3 s."""
DEADLINE = 10.0
"""Seconds without progress after which a candidate is not waited for any more."""
PATIENCE = {"candidateDeadline": f"{DEADLINE:g}s"}


def test_a_candidate_that_crashes_holds_nobody_up(network: NewNetwork, setting: Setting) -> None:
    bank = network(spec=_with_a_bent_candidate(setting, CRASH)).busy()
    volume = _lose_all(bank)
    attempt = bank.wait_for_winner()
    assert _result(attempt, volume) in ("Unreachable", "Damaged", "Surpassed")
    assert attempt["winner"]["volume"] != volume
    bank.let_members_recover()
    bank.check_nothing_is_missing()


@pytest.mark.skipif("CCF_IMAGE" in os.environ, reason="a real CCF cannot be slowed down from outside")
def test_a_slow_candidate_that_makes_progress_is_waited_for(network: NewNetwork, setting: Setting) -> None:
    """Where a person is to decide, all results are wanted."""
    bank = network(spec={**_with_a_bent_candidate(setting, SLOW), "recovery": {**PATIENCE, "mode": "Manual"}}).busy()
    for _ in range(8):
        bank.write(50)  # with a signature after them: progress is told by these
    volume = _lose_all(bank)
    blocked = bank.wait_for("a person is asked", lambda s: s["phase"] == "Blocked")
    slow = next(c for c in blocked["attempt"]["candidates"] if c["volume"] == volume)
    assert slow["result"] == "Recovered"
    assert _moment(slow["progressAt"]) - _moment(slow["startedAt"]) > timedelta(seconds=DEADLINE)
    bank.approve_as_told()
    bank.let_members_recover()
    bank.check_nothing_is_missing()


def _with_a_bent_candidate(setting: Setting, script: str) -> dict[str, Any]:
    """Of a spec whose command does something else for the candidate on the first volume."""
    ours = r"""grep -qs '"Recover"' /config/config.json && grep -qsE 'ledger-[0-9a-f]+-0"' /config/stage.json"""
    return {"command": bent(setting, f"if {ours}; then {script}; fi"), "recovery": PATIENCE}


def _lose_all(bank: Network) -> str:
    """End all nodes; the volume whose candidate is bent."""
    [volume] = [one for one in bank.volumes() if one.endswith("-0")]
    bank.kill(*bank.trusted())
    return volume


def _result(attempt: dict[str, Any], volume: str) -> str | None:
    found: str | None = next(c for c in attempt["candidates"] if c["volume"] == volume).get("result")
    return found


def _moment(text: str) -> datetime:
    return datetime.fromisoformat(text)
