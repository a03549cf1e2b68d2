"""Splits a client's outage into the steps of the recovery that caused it."""

from collections.abc import Mapping
from datetime import datetime

STEPS = {
    "crash proven": "provenAt",
    "winner chosen": "chosenAt",
    "joiners caught up": "joinedAt",
    "members accept": "acceptedAt",
    "service open": "openAt",
}
"""The field of the attempt's timeline that ends each step."""


def describe_steps(timeline: Mapping[str, str], last_commit: float, next_commit: float) -> str:
    """Return the seconds of each step. They add up to the gap between the two commits, which are Unix times.

    The last step is negative if the client commits before the operator sees the open service.
    """
    ends = {step: datetime.fromisoformat(timeline[field]).timestamp() for step, field in STEPS.items()}
    ends["client commits"] = next_commit
    parts, began = [], last_commit
    for step, ended in ends.items():
        parts.append(f"{step} {ended - began:.1f} s")
        began = ended
    return ", ".join(parts)
