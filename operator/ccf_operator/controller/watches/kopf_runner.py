"""Runs kopf, and restarts it in the same process when necessary.

kopf discovers the API resources only once, so it never watches a CRD that is installed later. It also exits when a
watch is refused, for example after a CRD or a permission is removed. The runner restarts kopf with backoff after a
failure, and immediately when the served kinds change. A restart loses nothing, because the operator resumes as it does
after a crash.
"""

import asyncio
import signal
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

import kopf

from ccf_operator.kube.definitions import Definitions
from ccf_operator.model.backoff import Backoff
from ccf_operator.runtime import logs
from ccf_operator.runtime.cancellation import cancel_and_wait
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

RESTART_BACKOFF = Backoff(1.0, 30.0)
"""Seconds before kopf is restarted after a failure."""
HEALTHY_AFTER = 5.0
"""Seconds that kopf must run without an error before earlier failures are forgotten."""
LEFTOVER_GRACE = 6.0
"""Seconds for tasks to finish after kopf has stopped. kopf itself cancels them after five."""

RunKopf = Callable[[asyncio.Event], Awaitable[None]]
"""Runs kopf once, until the event is set or a signal arrives. Raises the error that stopped kopf, if any."""

_log = logs.get(__name__)


async def run_operator(**options: Any) -> None:
    """Run `kopf.operator` with these options, and make sure that it returns after a failure.

    If one watch fails, kopf closes its session and cancels the other watches once. A watch that is reconnecting ignores
    that cancellation and waits for a new login, so kopf would wait for it permanently.
    """
    earlier = asyncio.all_tasks()
    roots = await kopf.spawn_tasks(**options)

    async def stop_leftovers() -> None:
        await asyncio.wait(roots)
        if leftovers := asyncio.all_tasks() - earlier - {asyncio.current_task()}:
            _, running = await asyncio.wait(leftovers, timeout=LEFTOVER_GRACE)
            await cancel_and_wait(*running)

    stopping = asyncio.create_task(stop_leftovers(), name="leftovers")
    try:
        await kopf.run_tasks(roots, ignored={*earlier, stopping})
    finally:
        await cancel_and_wait(stopping)


@dataclass
class KopfRunner:
    """Restarts kopf after a failure or a change of the served kinds, until `stop` is set."""

    definitions: Definitions
    stop: asyncio.Event
    _failure: str | None = None
    _failures: int = 0
    _started: bool = False

    @property
    def problems(self) -> tuple[str, ...]:
        """The reasons why the operator is not ready. It is empty if the operator is ready."""
        if self._failure is not None:
            return (*self.definitions.problems, self._failure)
        return self.definitions.problems if self._started else (*self.definitions.problems, "The operator is starting.")

    async def run(self, run_kopf: RunKopf) -> None:
        """Run and restart kopf until the operator is stopped."""
        discovery = asyncio.create_task(self.definitions.run(), name="definitions")
        try:
            self.handle_signals()
            await self._wait_for_discovery()
            while not self.stop.is_set():
                if not await self._run_once(run_kopf):
                    return
                self.handle_signals()
        finally:
            await cancel_and_wait(discovery)

    async def _wait_for_discovery(self) -> None:
        """Wait until the API server has reported which kinds it serves, or until `stop` is set."""
        while self.definitions.found is None and not self.stop.is_set():
            await interruptible_sleep(self.stop, 0.1)

    async def _run_once(self, run_kopf: RunKopf) -> bool:
        """Run kopf once. Return whether to restart it."""
        ended, served = asyncio.Event(), self.definitions.served

        def changed() -> None:
            if self.definitions.served != served:
                _log.info("served kinds changed, restarting watches", served=sorted(self.definitions.served))
                ended.set()

        stopping = asyncio.create_task(self._forward_stop(ended), name="stop")
        healthy_timer = asyncio.get_running_loop().call_later(HEALTHY_AFTER, self._reset_failures)
        self.definitions.listeners.add(changed)
        self._started = True
        try:
            await run_kopf(ended)
        except Exception as error:
            self._failure = f"The operator's watches failed: {type(error).__name__}: {error}"
            self._failures += 1
            pause = RESTART_BACKOFF.delay(self._failures)
            _log.error("restarting watches after a failure", why=self._failure, pause=pause)
        else:
            return ended.is_set()
        finally:
            self.definitions.listeners.discard(changed)
            healthy_timer.cancel()
            await cancel_and_wait(stopping)
        self.definitions.refresh()
        await interruptible_sleep(self.stop, pause)
        return True

    async def _forward_stop(self, ended: asyncio.Event) -> None:
        await self.stop.wait()
        ended.set()

    def _reset_failures(self) -> None:
        self._failure, self._failures = None, 0

    def handle_signals(self) -> None:
        """Install handlers that set `stop` on SIGTERM and SIGINT.

        The first process of a container ignores these signals unless it has handlers. kopf installs its own when it
        starts, so call this again afterwards. With kopf's handlers, shutdown takes five seconds, because kopf waits for
        a task that is itself waiting for the stop event.
        """
        if threading.current_thread() is threading.main_thread():
            loop = asyncio.get_running_loop()
            for number in (signal.SIGINT, signal.SIGTERM):
                loop.add_signal_handler(number, self.stop.set)


__all__ = ["KopfRunner", "RunKopf", "run_operator"]
