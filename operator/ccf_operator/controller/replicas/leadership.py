"""Which of several operators looks after the networks: the one that holds the Lease.

The Lease saves work, it protects nothing: a status is written by compare-and-swap, so that two which both believe to
hold it cannot harm a network. How old it is, each measures by its own clock from when it saw it change: clocks of
machines differ.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.micro_time import micro_time
from ccf_operator.model import logs
from ccf_operator.model.cancellation import cancel_and_wait
from ccf_operator.model.interruptible_sleep import interruptible_sleep

DURATION = 7.0
"""Seconds without a renewal after which another may take the Lease."""
RENEW_DEADLINE = 5.0
"""Seconds without a renewal after which its holder gives up, before another may take it."""
RENEW_EVERY = 1.0
"""Seconds between two renewals."""
POLL_EVERY = 0.5
"""Seconds between two reads of the Lease by one that stands by: so soon it goes on where another has ended in order."""
PATIENCE = 3.0
"""Seconds to wait for the API server."""

_log = logs.get(__name__)


def may_take(holder: str, identity: str, unchanged_for: float) -> bool:
    """Whether `identity` may write itself into a Lease that `holder` has not renewed for so many seconds."""
    return holder in ("", identity) or unchanged_for >= DURATION


@dataclass
class Leadership:
    """One operator's part in it. `identity` is the name of its pod."""

    gateway: Gateway
    namespace: str
    lease: str
    identity: str
    clock: Callable[[], float] = time.monotonic
    _seen: tuple[str, float] = ("", 0.0)
    """Version of the Lease, and when it was first seen."""
    _renewing: asyncio.Task[None] | None = None

    async def lead(self, work: Callable[[asyncio.Event], Awaitable[None]], ended: asyncio.Event) -> None:
        """Wait for the Lease, then do the work. `ended` is set when the Lease is lost; set by others, it ends either.

        The Lease is given back at the end, if it was not before.
        """
        _log.info("waiting for the lease", lease=self.lease)
        while not await self._held(PATIENCE):
            await interruptible_sleep(ended, POLL_EVERY)
            if ended.is_set():
                return
        _log.info("leads", lease=self.lease)
        self._renewing = asyncio.create_task(self._renew(ended), name="lease")
        try:
            await work(ended)
        finally:
            await self.give_back()

    async def give_back(self) -> None:
        """Let another lead at once: nothing is done for networks any more. Does nothing if the Lease is not held."""
        if self._renewing is None:
            return
        await cancel_and_wait(self._renewing)
        self._renewing = None
        with suppress(KubeError, TimeoutError):
            async with asyncio.timeout(PATIENCE):
                found = await self.gateway.get_lease(self.namespace, self.lease)
                if found is not None and (found.get("spec") or {}).get("holderIdentity") == self.identity:
                    await self._write(found, "")

    async def _renew(self, ended: asyncio.Event) -> None:
        renewed = self.clock()
        while (left := renewed + RENEW_DEADLINE - self.clock()) > 0:
            asked = self.clock()
            if await self._held(min(left, PATIENCE)):
                renewed = asked
            await asyncio.sleep(RENEW_EVERY)
        _log.warning("the lease is lost", lease=self.lease)
        ended.set()

    async def _held(self, within: float) -> bool:
        """Take or renew the Lease, if it may be; whether it is held then. Gives up after so many seconds."""
        try:
            async with asyncio.timeout(within):
                found = await self.gateway.get_lease(self.namespace, self.lease)
                if found is None:
                    await self._create()
                    return False
                if (version := str(found["metadata"]["resourceVersion"])) != self._seen[0]:
                    self._seen = version, self.clock()
                holder = (found.get("spec") or {}).get("holderIdentity") or ""
                if not may_take(holder, self.identity, self.clock() - self._seen[1]):
                    return False
                await self._write(found, self.identity)
        except (KubeError, TimeoutError) as error:
            _log.warning("the lease cannot be had", error=str(error) or "no answer in time")
            return False
        return True

    async def _create(self) -> None:
        """Create the Lease, held by nobody: Argo CD, for one, leaves out those that a chart has. Raises KubeError."""
        _log.info("creating the lease", lease=self.lease, namespace=self.namespace)
        metadata = {"name": self.lease, "namespace": self.namespace}
        await self.gateway.create({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata})

    async def _write(self, lease: Raw, holder: str) -> None:
        """Raises KubeError, Conflict if another was faster."""
        before = lease.get("spec") or {}
        now = micro_time(datetime.now(UTC))
        taken = holder != before.get("holderIdentity")
        spec = {
            "holderIdentity": holder,
            "leaseDurationSeconds": int(DURATION),
            "acquireTime": now if taken else before.get("acquireTime"),
            "renewTime": now,
            "leaseTransitions": (before.get("leaseTransitions") or 0) + (taken and bool(holder)),
        }
        await self.gateway.replace_lease({**lease, "spec": spec})
