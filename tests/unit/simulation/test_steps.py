"""The steps of a pass change nothing that they are given, from the first node to a recovery."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.domain import pipeline
from ccf_operator.domain.context import ReadOnlyContext
from unit.simulation.events import event_sequence, happen
from unit.simulation.scenarios import opened


def _checked(step: Callable[..., object]) -> Callable[..., object]:
    def take(context: ReadOnlyContext, *findings: object) -> object:
        before = context.status.model_dump_json()
        result = step(context, *findings)
        assert context.status.model_dump_json() == before, step.__name__
        return result

    return take


def test_no_step_changes_the_status_that_it_reads(monkeypatch: pytest.MonkeyPatch) -> None:
    checked = [(_checked(step), inputs, output) for step, inputs, output in pipeline._SIGNATURES]
    monkeypatch.setattr(pipeline, "_SIGNATURES", checked)
    history = opened(1, trusted=True)
    happen(history, event_sequence("kill", *["nodes", "pass"] * 6))
    assert history.status.phase is Phase.AWAITING_MEMBERS
