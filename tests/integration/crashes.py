"""An operator that is killed at chosen steps."""

import asyncio

from integration.world.operators import RunningOperator
from integration.world.proxy import Call, Severed
from integration.world.world import World


class CrashingOperator:
    """Restarts an operator whenever it crashes. It crashes once at each kind of write, before it gets the response."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.crashes: list[str] = []

    def crash_point(self, call: Call) -> str | None:
        """Return the kind of write if the operator should crash at this call, and otherwise None."""
        what = self._world.kind_of(call)
        return what if call.writes and call.status < 300 and what not in self.crashes else None

    async def live(self) -> None:
        """Keep restarting the operator until the task is cancelled."""
        while True:
            await self._live_once()

    async def _live_once(self) -> None:
        started, died = asyncio.Event(), asyncio.Event()
        now: list[RunningOperator] = []

        async def perhaps_die(call: Call) -> None:
            if not call.writes:
                return
            await started.wait()
            if died.is_set() or (what := self.crash_point(call)) is None:
                return
            self.crashes.append(what)
            now[0].proxy.sever()
            died.set()
            raise Severed

        now.append(await self._world.operator(after=perhaps_die))
        started.set()
        await died.wait()
        await now[0].kill()
