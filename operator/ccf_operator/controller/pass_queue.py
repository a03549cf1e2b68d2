"""When the passes of an operator's networks may begin: as fast as it has time for them, the urgent ones first.

When an operator starts, or a machine is lost, hundreds of networks are due at once. Side by side their passes take each
other's processor time until nodes that answer pass for silent. That brings more passes, and never ends.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from enum import IntEnum


class Urgency(IntEnum):
    """Why a pass is due; the greater, the more it is in a hurry."""

    ROUTINE = 0
    """Nothing is known to have happened."""
    SUSPECTED = 1
    """A node of a network that was well is not as it was. A second without the cluster's network does that to all."""
    CHANGED = 2
    """Something has happened to a network that was well."""
    UNWELL = 3
    """The network is being made or mended, or has a pod that is not ready."""


TURNS = {Urgency.ROUTINE: 2, Urgency.SUSPECTED: 2, Urgency.CHANGED: 2, Urgency.UNWELL: 4}
"""Passes that may run however busy the operator is. Each kind has its own, so none shuts another out."""
PROBE_SECONDS, LATE_SECONDS = 0.02, 0.002
"""One more may begin whenever a timer of the first length is late by less than the second, unless the API server is
busy: those that run only wait, for their nodes."""


class PassQueue:
    """First come, first served among passes in the same hurry."""

    def __init__(
        self,
        turns: Mapping[Urgency, int] = TURNS,
        late_seconds: float = LATE_SECONDS,
        is_api_busy: Callable[[], bool] = lambda: False,
    ) -> None:
        self._turns, self._late_seconds, self._is_api_busy = Counter(turns), late_seconds, is_api_busy
        self._waiting: dict[asyncio.Event, Callable[[], Urgency]] = {}
        self._running: dict[asyncio.Event, Urgency] = {}
        """How urgent each was when it began."""
        self._probe: asyncio.TimerHandle | None = None

    @asynccontextmanager
    async def turn(self, urgency: Callable[[], Urgency]) -> AsyncIterator[None]:
        """Wait for a turn and keep it. A pass may become urgent while it waits."""
        admitted = asyncio.Event()
        self._waiting[admitted] = urgency
        try:
            self._fill_turns()
            await admitted.wait()
            yield
        finally:
            self._waiting.pop(admitted, None)
            self._running.pop(admitted, None)
            self._fill_turns()

    def _fill_turns(self) -> None:
        free = dict(self._turns - Counter(self._running.values()))
        for one, urgency in list(self._waiting.items()):
            if free.get(kind := urgency()):
                free[kind] -= 1
                self._admit(one)
        if self._waiting and self._probe is None:
            due = asyncio.get_running_loop().time() + PROBE_SECONDS
            self._probe = asyncio.get_running_loop().call_at(due, self._admit_if_idle, due)

    def _admit_if_idle(self, due: float) -> None:
        self._probe = None
        is_idle = asyncio.get_running_loop().time() - due < self._late_seconds
        if self._waiting and is_idle and not self._is_api_busy():
            self._admit(max(self._waiting, key=lambda one: self._waiting[one]()))
        self._fill_turns()

    def _admit(self, one: asyncio.Event) -> None:
        self._running[one] = self._waiting.pop(one)()
        one.set()
