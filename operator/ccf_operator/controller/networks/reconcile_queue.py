"""Limits how many reconciles run at the same time, and admits the urgent ones first.

When the operator starts or a Kubernetes node is lost, hundreds of networks are due together. If they all ran, they
would compete for CPU until healthy nodes appeared unresponsive. That would trigger more reconciles, without end.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from enum import IntEnum


class Urgency(IntEnum):
    """Why a reconcile is due. A greater value is more urgent."""

    ROUTINE = 0
    """No change is known."""
    SUSPECTED = 1
    """A node of a healthy network answered differently or not at all.

    This is less urgent than a known change, because a brief outage of the cluster network affects every CCF network.
    """
    CHANGED = 2
    """A healthy network has changed."""
    UNHEALTHY = 3
    """The network is being created or repaired, or has a pod that is not ready."""


TURNS = {Urgency.ROUTINE: 2, Urgency.SUSPECTED: 2, Urgency.CHANGED: 2, Urgency.UNHEALTHY: 4}
"""How many reconciles of each urgency may always run concurrently, even if the operator is busy.

Each urgency has its own slots, called turns, so that no urgency starves another.
"""
PROBE_SECONDS, LATE_SECONDS = 0.02, 0.002
"""The settings of the check for spare CPU, which lets more reconciles run than `TURNS` allows.

While reconciles are queued, the queue sets a timer for `PROBE_SECONDS`. If that timer fires less than `LATE_SECONDS`
late, the running reconciles are only waiting for responses. One more may then start, unless the API server is busy.
"""


class ReconcileQueue:
    """Admits reconciles of the same urgency in the order in which they arrive."""

    def __init__(
        self,
        turns: Mapping[Urgency, int] = TURNS,
        late_seconds: float = LATE_SECONDS,
        is_api_busy: Callable[[], bool] = lambda: False,
    ) -> None:
        self._turns, self._late_seconds, self._is_api_busy = Counter(turns), late_seconds, is_api_busy
        self._waiting: dict[asyncio.Event, Callable[[], Urgency]] = {}
        self._running: dict[asyncio.Event, Urgency] = {}
        """The urgency that each running reconcile had when it started."""
        self._probe: asyncio.TimerHandle | None = None

    @asynccontextmanager
    async def turn(self, urgency: Callable[[], Urgency]) -> AsyncIterator[None]:
        """Wait until the reconcile may run, and count it as running until the context exits.

        `urgency` is a function, because a reconcile may become more urgent while it waits.
        """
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
