"""Shortens a seeded history that fails."""

from __future__ import annotations

import re
from dataclasses import replace


def _kind(error: Exception | None) -> str:
    return re.sub(r"\S*\d\S*", "_", repr(error).partition(":")[0])


def shrink(script, play):
    """Remove the events that a script does not need in order to fail in the same way.

    `play` runs a script, and returns its final state and its failure.
    """
    kind = _kind(play(script)[1])
    for size in (8, 3, 1):
        for first in reversed(range(0, len(script.events), size)):
            shorter = replace(script, events=script.events[:first] + script.events[first + size :])
            if _kind(play(shorter)[1]) == kind:
                script = shorter
    return script
