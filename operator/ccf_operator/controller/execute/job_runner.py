"""Runs the jobs of one network, and lets the slow ones continue in the background.

A reconcile that waited for a silent webhook would stop watching the nodes, and could not remove a label in time.
"""

import asyncio
from collections.abc import Callable, Coroutine, Hashable, Sequence
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute.jobs import Job, is_outdated, must_wait
from ccf_operator.domain.effects import Order
from ccf_operator.domain.obstacles.admission import SLOW_WRITE
from ccf_operator.runtime.cancellation import cancel_and_wait

PATIENCE = 1.0
"""The seconds for which a reconcile waits for its jobs. After that, it starts all remaining jobs together."""

SLOW_WRITE_REPORTED_FOR = 30.0
"""The seconds for which the status reports a slow write after it has finished."""

_CONCURRENT = frozenset({Order.PREREQUISITES, Order.PODS})

Apply = Callable[[Job], Coroutine[Any, Any, None]]


@dataclass(frozen=True)
class _Started:
    job: Job
    task: asyncio.Task[None]
    at: float


@dataclass
class JobRunner:
    """Starts jobs in their order. With `patience` None, it always waits until they have finished."""

    patience: float | None = None
    notify: Callable[[], None] = lambda: None
    """Called when a job finishes after its reconcile."""
    _started: dict[Hashable, _Started] = field(default_factory=dict)
    """The jobs that had not finished when the current observation began, and those that have started since."""
    _slow_write_at: float | None = None
    _optional: asyncio.Task[None] | None = None

    @property
    def unobserved(self) -> list[Job]:
        """The jobs whose result the current observation may lack."""
        return [one.job for one in self._started.values()]

    @property
    def running(self) -> list[Job]:
        """The jobs that have not finished."""
        return [one.job for one in self._started.values() if not one.task.done()]

    @property
    def are_writes_slow(self) -> bool:
        """Whether a write is slow now, or was slow a short while ago."""
        now = _now()
        if any(_is_slow(one.at) for one in self._started.values() if not one.task.done()):
            return True
        return self._slow_write_at is not None and now - self._slow_write_at < SLOW_WRITE_REPORTED_FOR

    def record_write(self, began: float) -> None:
        """Record that a write has finished. `began` is its start on the event loop's clock."""
        if _is_slow(began):
            self._slow_write_at = _now()

    def forget_finished(self) -> None:
        """Forget the finished jobs, before an observation reads their results. Raises their unexpected errors."""
        for key in [key for key, one in self._started.items() if one.task.done()]:
            self._started.pop(key).task.result()

    async def run(self, jobs: Sequence[Job], apply: Apply, status: NetworkStatus) -> None:
        """Cancel the outdated jobs, start the wanted `jobs` that need not wait, and wait for them while it is quick."""
        await self._cancel_outdated(jobs)
        earlier = self.unobserved
        deadline = _now() + self.patience if self.patience is not None else None
        started: list[_Started] = []
        for job in jobs:
            if started and not (job.order in _CONCURRENT and job.order is started[-1].job.order):
                await _wait(started, deadline)
            if not must_wait(job, [*earlier, *self.running], status):
                started.append(self._start(job, apply))
        await _wait(started, deadline)
        for one in started:
            if one.task.done():
                self._started.pop(one.job.key).task.result()
            else:
                one.task.add_done_callback(lambda task: None if task.cancelled() else self.notify())

    async def run_optional(self, write: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Run a write that is no effect, such as a warning. It is skipped while the previous one is still running."""
        if self._optional is not None and not self._optional.done():
            return
        previous, self._optional = self._optional, asyncio.create_task(write())
        if previous is not None:
            previous.result()
        await asyncio.wait([self._optional], timeout=self.patience)

    async def close(self) -> None:
        """Cancel all jobs. The API server then abandons their writes, unless it has already admitted them."""
        await cancel_and_wait(self._optional, *(one.task for one in self._started.values()))
        self._started.clear()

    def _start(self, job: Job, apply: Apply) -> _Started:
        began = _now()
        started = self._started[job.key] = _Started(job, asyncio.create_task(apply(job)), began)
        started.task.add_done_callback(lambda _task: self.record_write(began))
        return started

    async def _cancel_outdated(self, jobs: Sequence[Job]) -> None:
        wanted = {job.key: job for job in jobs}
        outdated = [one for one in self._started.values() if is_outdated(one.job, wanted.get(one.job.key))]
        await cancel_and_wait(*(one.task for one in outdated))
        for one in outdated:
            del self._started[one.job.key]
            if not one.task.cancelled():
                one.task.result()


async def _wait(started: Sequence[_Started], deadline: float | None) -> None:
    """Wait until these jobs have finished or the deadline has passed."""
    tasks = [one.task for one in started if not one.task.done()]
    if tasks:
        await asyncio.wait(tasks, timeout=max(0.0, deadline - _now()) if deadline is not None else None)


def _is_slow(began: float) -> bool:
    return _now() - began > SLOW_WRITE.total_seconds()


def _now() -> float:
    return asyncio.get_running_loop().time()
