"""A candidate that crashes does not hold up the others.

What a candidate does is bent by the spec's `command`, with which the network has run from the beginning: no recovery
relies on what nobody has seen run.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network, Setting, bent

NewNetwork = Callable[..., Network]

CRASH = "echo terminate called >&2; exit 134"
DEADLINE = 10.0
"""Seconds without progress after which a candidate is not waited for any more."""
PATIENCE = {"candidateDeadline": f"{DEADLINE:g}s"}


@pytest.mark.extended
def test_a_candidate_that_crashes_holds_nobody_up(network: NewNetwork, setting: Setting) -> None:
    bank = network(spec=_with_a_bent_candidate(setting, CRASH)).busy()
    volume = _lose_all(bank)
    attempt = bank.wait_for_winner()
    assert _result(attempt, volume) in ("Unreachable", "Damaged", "Surpassed")
    assert attempt["winner"]["volume"] != volume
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
