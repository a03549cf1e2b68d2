"""Elects the operator replica that manages the networks, by using a Lease.

The Lease only avoids duplicate work. Safety does not depend on it: each status is written by compare-and-swap, so two
replicas that both consider themselves the leader cannot harm a network. Clocks differ between Kubernetes nodes, so each
replica measures the age of the Lease with its own clock, from the moment when it saw the Lease change.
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
"""Seconds without a renewal after which another replica may take the Lease."""
RENEW_DEADLINE = 5.0
"""Seconds without a renewal after which the leader steps down. This happens before another replica may take over."""
RENEW_EVERY = 1.0
"""Seconds between two renewals."""
POLL_EVERY = 0.5
"""Seconds between two reads of the Lease by a standby replica. This bounds the takeover after a clean shutdown."""
API_TIMEOUT = 3.0
"""Seconds to wait for the API server."""

_log = logs.get(__name__)


def may_take(holder: str, identity: str, unchanged_for: float) -> bool:
    """Return whether `identity` may take a Lease that `holder` has not renewed for `unchanged_for` seconds."""
    return holder in ("", identity) or unchanged_for >= DURATION


@dataclass
class Leadership:
    """The leader election as one replica runs it. `identity` is the name of the replica's pod."""

    gateway: Gateway
    namespace: str
    lease: str
    identity: str
    clock: Callable[[], float] = time.monotonic
    _seen: tuple[str, float] = ("", 0.0)
    """The resourceVersion of the Lease, and the time when this replica first saw it."""
    _renewing: asyncio.Task[None] | None = None

    async def lead(self, work: Callable[[asyncio.Event], Awaitable[None]], ended: asyncio.Event) -> None:
        """Wait for the Lease, run `work`, and release the Lease afterwards.

        `ended` is set when the Lease is lost. The caller can also set it to stop the wait or the work.
        """
        _log.info("waiting for the lease", lease=self.lease)
        while not await self._acquire_or_renew(API_TIMEOUT):
            await interruptible_sleep(ended, POLL_EVERY)
            if ended.is_set():
                return
        _log.info("became the leader", lease=self.lease)
        self._renewing = asyncio.create_task(self._renew(ended), name="lease")
        try:
            await work(ended)
        finally:
            await self.give_back()

    async def give_back(self) -> None:
        """Release the Lease, if it is held, so that another replica can take over.

        The caller must stop all work first.
        """
        if self._renewing is None:
            return
        await cancel_and_wait(self._renewing)
        self._renewing = None
        with suppress(KubeError, TimeoutError):
            async with asyncio.timeout(API_TIMEOUT):
                found = await self.gateway.get_lease(self.namespace, self.lease)
                if found is not None and (found.get("spec") or {}).get("holderIdentity") == self.identity:
                    await self._write(found, "")

    async def _renew(self, ended: asyncio.Event) -> None:
        renewed = self.clock()
        while (left := renewed + RENEW_DEADLINE - self.clock()) > 0:
            asked = self.clock()
            if await self._acquire_or_renew(min(left, API_TIMEOUT)):
                renewed = asked
            await asyncio.sleep(RENEW_EVERY)
        _log.warning("lost the lease", lease=self.lease)
        ended.set()

    async def _acquire_or_renew(self, within: float) -> bool:
        """Try to acquire or renew the Lease for up to `within` seconds. Return whether this replica holds it."""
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
            _log.warning("failed to acquire or renew the lease", error=str(error) or "request timed out")
            return False
        return True

    async def _create(self) -> None:
        """Create the Lease without a holder. Some tools, such as Argo CD, skip a chart's Leases. Raises KubeError."""
        _log.info("creating the lease", lease=self.lease, namespace=self.namespace)
        metadata = {"name": self.lease, "namespace": self.namespace}
        await self.gateway.create({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata})

    async def _write(self, lease: Raw, holder: str) -> None:
        """Write the holder. Raises Conflict if another replica wrote first, and other KubeErrors."""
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
