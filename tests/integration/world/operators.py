"""Runs the real operator with its own clients, ServiceAccount and event loop, behind its own API proxy."""

import asyncio
import concurrent.futures
import itertools
import os
import socket
import threading
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from ccf_operator.controller.application import serve
from ccf_operator.controller.observe.observer import now
from ccf_operator.controller.settings import Settings
from integration.control_plane import ControlPlane
from integration.plain_http import plain_client
from integration.world.firewall import Firewall
from integration.world.network_watch import PATIENCE
from integration.world.proxy import ApiProxy, Hook, kubeconfig

_numbers = itertools.count(1)


@dataclass
class ShiftedClock:
    """A clock that tests can move forward instead of waiting."""

    ahead: timedelta = timedelta(0)

    def __call__(self) -> datetime:
        return now() + self.ahead

    def advance(self, seconds: float) -> None:
        self.ahead += timedelta(seconds=seconds)


@dataclass
class RunningOperator:
    """One run of an operator. It needs its own thread, because it cancels all tasks in its event loop when it exits."""

    name: str
    proxy: ApiProxy
    _loop: asyncio.AbstractEventLoop
    _serving: asyncio.Task[None]
    _stop: asyncio.Event
    _ended: concurrent.futures.Future[None]
    firewall: Firewall
    clock: ShiftedClock
    health_port: int

    @classmethod
    async def start(
        cls,
        control_plane: ControlPlane,
        namespace: str,
        directory: Path,
        *,
        before: Hook,
        after: Hook,
        cluster_domain: str = "cluster.local",
    ) -> RunningOperator:
        """Start an operator, and wait until it watches the networks."""
        name = f"operator-{next(_numbers)}"
        proxy = ApiProxy(control_plane, before, after)
        url = await proxy.start()
        # Both of the operator's clients read the variable at startup, so operators must start one at a time.
        os.environ["KUBECONFIG"] = str(kubeconfig(directory / f"{name}.kubeconfig", url, control_plane.operator_token))
        settings = Settings(
            image="registry.example/ccf-operator:test",
            namespaces=(namespace,),
            role_binding="ccf-operator-system-ccf-operator-networks",
            health_port=_free_port(),
            pod_name=name,
            cluster_domain=cluster_domain,
        )
        firewall, clock = Firewall(), ShiftedClock()
        begun: concurrent.futures.Future[RunningOperator] = concurrent.futures.Future()
        ended: concurrent.futures.Future[None] = concurrent.futures.Future()

        async def live() -> None:
            stop = asyncio.Event()
            firewall.intercept(asyncio.get_running_loop())
            serving = asyncio.create_task(serve(settings, stop, clock), name=name)
            loop = asyncio.get_running_loop()
            begun.set_result(cls(name, proxy, loop, serving, stop, ended, firewall, clock, settings.health_port))
            await asyncio.wait({serving})

        def thread() -> None:
            try:
                asyncio.run(live())
            finally:
                ended.set_result(None)

        threading.Thread(target=thread, name=name, daemon=True).start()
        running = await asyncio.wrap_future(begun)
        await proxy.until(lambda call: call.watches and "ccfnetworks" in call.path)
        return running

    async def kill(self) -> None:
        """Simulate a crash between any two steps. The operator immediately loses its API server connections."""
        self.proxy.sever()
        if not self._ended.done():
            self._loop.call_soon_threadsafe(self._serving.cancel)
            await self._end()
        await self.proxy.close()

    async def stop(self) -> None:
        """Shut the operator down cleanly, as a termination signal does."""
        self._loop.call_soon_threadsafe(self._stop.set)
        await self._end()
        await self.proxy.close()

    async def _end(self) -> None:
        """Wait until the operator exits. On a timeout, fail with a list of its remaining tasks."""
        ended, _ = await asyncio.wait({asyncio.wrap_future(self._ended)}, timeout=PATIENCE)
        assert ended, f"{self.name} does not end:\n" + "\n".join(map(repr, asyncio.all_tasks(self._loop)))

    async def until_idle(self) -> None:
        """Wait until the operator has sent no API request for a second. It is then idle, as no step takes that long."""
        asked = -1
        while asked != (asked := sum(not call.watches for call in self.proxy.calls)):  # noqa: ASYNC110
            await asyncio.sleep(1)

    async def has_observed(self) -> bool:
        """Return whether a reconcile has observed a network and made its decision."""
        async with plain_client() as http:
            return bool((await http.get(f"http://127.0.0.1:{self.health_port}/healthz")).json()["observed"])

    @property
    def writes(self) -> list[str]:
        """The operator's write requests, each with its HTTP status."""
        return [f"{call} {call.status}" for call in self.proxy.calls if call.writes]


def _free_port() -> int:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        return int(free.getsockname()[1])
