"""Where the time of a recovery goes: the parts of an attempt, from one step of its timeline to the next."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.attempt_status import AttemptStep, Timeline

TITLES = {
    AttemptStep.PROVEN: "Proving the loss",
    AttemptStep.FENCED: "Fencing volumes",
    AttemptStep.RECOVERED: "Reading ledgers",
    AttemptStep.CHOSEN: "Choosing a ledger",
    AttemptStep.LOSERS_GONE: "Ending other candidates",
    AttemptStep.JOINED: "Joining nodes",
    AttemptStep.ACCEPTED: "Members accept the service",
    AttemptStep.OPEN: "Shares, and opening",
}
"""What is done in the part that ends with a step."""

_STEPS = tuple(step for step in AttemptStep if step is not AttemptStep.LOSERS_GONE)
"""One after the other. The losers end while the joiners come: no part begins with that."""


@dataclass(frozen=True)
class Part:
    """What led to a step, from the step before it that was reached; `ended` is None where it has not been reached."""

    step: AttemptStep
    begun: datetime
    ended: datetime | None


def parts(timeline: Timeline) -> Iterator[Part]:
    """The parts of an attempt in the order of their steps; the last is the one that it is in, or ended in."""
    reached = dict(timeline.reached())
    done: list[AttemptStep] = [step for step in _STEPS if step in reached]
    if not done:
        return
    awaited = _STEPS[_STEPS.index(done[-1]) + 1 :][:1]
    before: datetime | None = None
    for step in AttemptStep:
        losers_end = step is AttemptStep.LOSERS_GONE and done[-1] is AttemptStep.CHOSEN
        if before is not None and (step in reached or step in awaited or losers_end):
            yield Part(step, before, reached.get(step))
        if step in done:
            before = reached[step]
