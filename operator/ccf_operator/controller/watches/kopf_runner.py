"""One life of kopf after another, in the same process.

kopf finds out once which kinds exist, and ends as soon as one of its watches is refused: a definition that comes late
is never watched, and one that is taken away, or a right that is, ends it. It is then started anew, with growing pauses,
and at once when the kinds that are served have changed. Nothing is lost: every life begins as after a crash.
"""

from __future__ import annotations

import asyncio
import signal
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from ccf_operator.kube.definitions import Definitions
from ccf_operator.model import logs
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.cancellation import cancel_and_wait
from ccf_operator.model.interruptible_sleep import interruptible_sleep

RESTART_BACKOFF = Backoff(1.0, 30.0)
"""Seconds before kopf is restarted after a failure."""
STANDS_AFTER = 5.0
"""Seconds after which a life passes for one that goes well."""

Live = Callable[[asyncio.Event], Awaitable[None]]
"""One life: ends when the event is set, or by a signal; raises what it failed of."""

_log = logs.get(__name__)


@dataclass
class KopfRunner:
    """Starts a life, and the next when it has failed or other kinds are served; `stop` ends all."""

    definitions: Definitions
    stop: asyncio.Event
    _failure: str | None = None
    _failures: int = 0
    _begun: bool = False

    @property
    def problems(self) -> tuple[str, ...]:
        """Why the operator is not ready, if it is not."""
        if self._failure is not None:
            return (*self.definitions.problems, self._failure)
        return self.definitions.problems if self._begun else (*self.definitions.problems, "it is about to start")

    async def run(self, live: Live) -> None:
        """Until told to stop."""
        discovery = asyncio.create_task(self.definitions.run(), name="definitions")
        try:
            self.handle_signals()
            await self._asked()
            while not self.stop.is_set():
                if not await self._one(live):
                    return
                self.handle_signals()
        finally:
            await cancel_and_wait(discovery)

    async def _asked(self) -> None:
        """Until the API server has said which kinds it serves, or it is over."""
        while self.definitions.found is None and not self.stop.is_set():
            await interruptible_sleep(self.stop, 0.1)

    async def _one(self, live: Live) -> bool:
        """One life; whether another is wanted."""
        ended, served = asyncio.Event(), self.definitions.served

        def changed() -> None:
            if self.definitions.served != served:
                _log.info("other kinds are served: all is watched anew", served=sorted(self.definitions.served))
                ended.set()

        stopping = asyncio.create_task(self._forward_stop(ended), name="stop")
        standing = asyncio.get_running_loop().call_later(STANDS_AFTER, self._stands)
        self.definitions.listeners.add(changed)
        self._begun = True
        try:
            await live(ended)
        except Exception as error:
            self._failure = f"it could not go on watching: {type(error).__name__}: {error}"
            self._failures += 1
            pause = RESTART_BACKOFF.delay(self._failures)
            _log.error("started anew", why=self._failure, pause=pause)
        else:
            return ended.is_set()
        finally:
            self.definitions.listeners.discard(changed)
            standing.cancel()
            await cancel_and_wait(stopping)
        self.definitions.refresh()
        await interruptible_sleep(self.stop, pause)
        return True

    async def _forward_stop(self, ended: asyncio.Event) -> None:
        await self.stop.wait()
        ended.set()

    def _stands(self) -> None:
        self._failure, self._failures = None, 0

    def handle_signals(self) -> None:
        """End of SIGTERM and SIGINT, which the first process of a container would not do by itself.

        kopf takes them over as it starts, and then needs five seconds to end: it waits for its own wait for our event.
        """
        if threading.current_thread() is threading.main_thread():
            loop = asyncio.get_running_loop()
            for number in (signal.SIGINT, signal.SIGTERM):
                loop.add_signal_handler(number, self.stop.set)


__all__ = ["KopfRunner", "Live"]
