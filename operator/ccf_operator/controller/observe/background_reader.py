"""Runs slow reads in the background, so that they cannot hold up a reconcile.

Each reconcile names the keys that it needs, such as pods or hosts. The reader runs at most one read for each key, and
cancels and forgets the keys that are no longer needed. If a read finds something after the reconcile has stopped
waiting for it, the reader wakes the network's loop. The reader has no timers: only a reconcile starts a read.

There are two ways to use the reader. `latest` returns the last known values and never waits. `start`, `wait` and `take`
give a read a limited time, and return each value only once.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Hashable, Iterable
from dataclasses import dataclass, field


@dataclass
class Reading[V]:
    """What is known about one key."""

    clock: Callable[[], float]
    due: float
    """The time from which `latest` starts the next read."""
    value: V | None = None
    updated_at: float = 0.0
    count: int = 0
    """How many reads have been started."""
    task: asyncio.Task[None] | None = None
    is_late: bool = False
    """Whether a reconcile has continued without waiting for the read."""

    @property
    def is_running(self) -> bool:
        """Whether a read is in progress."""
        return self.task is not None and not self.task.done()

    @property
    def age(self) -> float:
        """Seconds since the value was last updated."""
        return self.clock() - self.updated_at

    def update(self, value: V) -> None:
        """Store a value. A read may store partial values before it finishes."""
        self.value, self.updated_at = value, self.clock()

    def repeat_after(self, seconds: float) -> None:
        """Prevent the next read for this many seconds."""
        self.due = self.clock() + seconds


@dataclass
class BackgroundReader[K: Hashable, V]:
    """The reads of one kind for one network."""

    read: Callable[[K, Reading[V]], Awaitable[bool]]
    """Reads one key and updates its `Reading`. Returns whether the result justifies another reconcile."""
    notify: Callable[[], None] = lambda: None
    """Wakes the network's loop."""
    clock: Callable[[], float] = time.monotonic
    first_delay: float = 0.0
    """Seconds for which a key must have been needed before `latest` reads it."""
    readings: dict[K, Reading[V]] = field(default_factory=dict)

    def latest(self, keys: Collection[K]) -> dict[K, V]:
        """Return the last known values of these keys, and start the reads that are due."""
        self._track(keys)
        for key, reading in self.readings.items():
            if not reading.is_running and reading.due <= self.clock():
                self._begin(key, reading)
            reading.is_late = True
        return {key: reading.value for key, reading in self.readings.items() if reading.value is not None}

    def start(self, keys: Collection[K]) -> None:
        """Start a read for each key, unless one is running or its value has not been taken yet."""
        self._track(keys)
        for key, reading in self.readings.items():
            if reading.task is None:
                self._begin(key, reading)

    async def wait(self, keys: Iterable[K], seconds: float) -> None:
        """Wait until the reads of these keys have finished, but no longer than `seconds`. The reads continue."""
        if tasks := [task for key in keys if (task := self.readings[key].task) is not None]:
            await asyncio.wait(tasks, timeout=seconds)

    def take(self, key: K) -> V | None:
        """Return the value of the key's finished read and forget the key. Return None if the read has not finished.

        If the read raised an exception, this method raises it.
        """
        reading = self.readings[key]
        if reading.task is None or not reading.task.done():
            reading.is_late = True
            return None
        del self.readings[key]
        reading.task.result()
        return reading.value

    def forget(self, key: K) -> None:
        """Drop the value of a key, and cancel its read."""
        task = self.readings.pop(key).task
        if task is not None and not task.done():  # cancelling a failed task would keep asyncio from logging its error
            task.cancel()

    def _track(self, keys: Collection[K]) -> None:
        for key in self.readings.keys() - keys:
            self.forget(key)
        for key in keys:
            if key not in self.readings:
                self.readings[key] = Reading(self.clock, due=self.clock() + self.first_delay)

    def _begin(self, key: K, reading: Reading[V]) -> None:
        reading.count += 1
        reading.task = asyncio.create_task(self._run(key, reading))

    async def _run(self, key: K, reading: Reading[V]) -> None:
        if await self.read(key, reading) and reading.is_late:
            self.notify()
