"""Splits the timeline of a recovery attempt into parts, so that users can see how long each step took."""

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
"""The title of the part that ends with each step. Traces use the titles as span names."""

_STEPS = tuple(step for step in AttemptStep if step is not AttemptStep.LOSERS_GONE)
"""The steps that happen in sequence.

`LOSERS_GONE` is left out, because the losing candidates terminate while nodes join. No part begins with that step.
"""


@dataclass(frozen=True)
class Part:
    """The time from the previous step that was reached to `step`. `ended` is None if `step` has not been reached."""

    step: AttemptStep
    begun: datetime
    ended: datetime | None


def parts(timeline: Timeline) -> Iterator[Part]:
    """Yield the parts of an attempt in order. The last part is the current one, or the one in which it stopped."""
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
