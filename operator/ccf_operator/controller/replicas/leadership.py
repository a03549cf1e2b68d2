"""Elects the operator replica that manages the networks, by reading and writing a Lease. `election` has the rules."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime

from ccf_operator.controller.replicas.election import Election, LeaseTimes, LeaseView, Role
from ccf_operator.kube.errors import Conflict, KubeError
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.micro_time import micro_time
from ccf_operator.runtime import logs
from ccf_operator.runtime.cancellation import cancel_and_wait
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

REQUEST_TIMEOUT = 12.0
"""Seconds to wait for one request. The gateway's timeout is shorter, but it excludes the time in the request queue."""
RELEASE_TIMEOUT = 8.0
"""Seconds to spend on releasing the Lease. This must fit into the pod's termination grace period."""

_log = logs.get(__name__)


def _loop_time() -> float:
    return asyncio.get_running_loop().time()


@dataclass
class Leadership:
    """The leader election as one replica runs it. `identity` is the name of the replica's pod."""

    gateway: Gateway
    namespace: str
    lease: str
    identity: str
    clock: Callable[[], float] = _loop_time
    times: LeaseTimes = field(default_factory=LeaseTimes)
    _election: Election = field(init=False)
    _held: Raw | None = None
    """The latest known Lease, if it names this replica. A renewal replaces it without reading it first."""
    _renewing: asyncio.Task[None] | None = None

    def __post_init__(self) -> None:
        self._election = Election(self.identity, self.times)

    async def lead(self, work: Callable[[asyncio.Event], Awaitable[None]], ended: asyncio.Event) -> None:
        """Wait until this replica becomes active, run `work`, and release the Lease afterwards.

        `ended` is set when another replica has the Lease. The caller can also set it to stop the wait or the work.
        """
        _log.info("waiting for the lease", lease=self.lease)
        self._election = self._election.started(self.clock())
        await self._acquire_or_renew()
        while not self._election.is_active:
            await interruptible_sleep(ended, self._election.pause)
            if ended.is_set():
                return
            await self._acquire_or_renew()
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
        held, self._held, self._renewing = self._held, None, None
        if not self._election.is_active:
            return
        with suppress(KubeError, TimeoutError):
            async with asyncio.timeout(RELEASE_TIMEOUT):
                if held is not None:
                    with suppress(Conflict):  # The cancelled renewal may have been applied.
                        await self.gateway.replace_lease(self._with_holder(held, ""))
                        return
                found = await self.gateway.get_lease(self.namespace, self.lease)
                if found is not None and _view(found).holder == self.identity:
                    await self.gateway.replace_lease(self._with_holder(found, ""))

    async def _renew(self, ended: asyncio.Event) -> None:
        try:
            while self._election.is_active:
                await asyncio.sleep(self._election.pause)
                await self._acquire_or_renew()
            _log.warning("another replica holds the lease", lease=self.lease)
        except Exception:
            _log.exception("leader election failed", lease=self.lease)
        ended.set()

    async def _acquire_or_renew(self) -> None:
        """Make one attempt, and record the result in the election."""
        if self._held is not None:
            with suppress(KubeError, TimeoutError):  # The read below shows whether another replica has the Lease.
                await self._write(self._held)
                return
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT):
                found = await self.gateway.get_lease(self.namespace, self.lease)
            view = _view(found)
            self._election = self._election.read(view, self.clock())
            self._held = found if view.holder == self.identity else None
            if self._election.may_take(self.clock()):
                await self._write(found)
        except (KubeError, TimeoutError) as error:
            _log.warning("failed to acquire or renew the lease", error=str(error) or "request timed out")
            if not self._election.is_active and await self._is_api_server_reachable():
                self._election = self._election.unusable(self.clock())
                if self._election.is_active:
                    _log.warning("managing networks without the lease, because it is unusable", lease=self.lease)

    async def _is_api_server_reachable(self) -> bool:
        try:
            await self.gateway.served_resources()
        except KubeError:
            return False
        return True

    async def _write(self, found: Raw | None) -> None:
        """Write this replica's name to the Lease. Raises KubeError, such as Conflict, and TimeoutError.

        A missing Lease is created here, because some tools, such as Argo CD, skip a chart's Leases.
        """
        async with asyncio.timeout(REQUEST_TIMEOUT):
            if found is not None:
                self._held = await self.gateway.replace_lease(self._with_holder(found, self.identity))
            else:
                _log.info("creating the lease", lease=self.lease, namespace=self.namespace)
                metadata = {"name": self.lease, "namespace": self.namespace}
                empty = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata}
                if await self.gateway.create(self._with_holder(empty, self.identity)) == "exists":
                    return
        if self._election.role is not Role.LEADER:
            _log.info("became the leader", lease=self.lease)
        self._election = self._election.written(self.clock())

    def _with_holder(self, lease: Raw, holder: str) -> Raw:
        before = lease.get("spec") or {}
        now = micro_time(datetime.now(UTC))
        taken = holder != before.get("holderIdentity")
        spec = {
            "holderIdentity": holder,
            "leaseDurationSeconds": self._election.duration_to_publish,
            "acquireTime": now if taken else before.get("acquireTime"),
            "renewTime": now,
            "leaseTransitions": (before.get("leaseTransitions") or 0) + (taken and bool(holder)),
        }
        return {**lease, "spec": spec}


def _view(lease: Raw | None) -> LeaseView:
    if lease is None:
        return LeaseView()
    spec = lease.get("spec") or {}
    version = str(lease["metadata"]["resourceVersion"])
    return LeaseView(version, spec.get("holderIdentity") or "", spec.get("leaseDurationSeconds") or 0)
