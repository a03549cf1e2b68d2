"""Removes the operator's finalizer from pods whose CCFNetwork no longer exists. This is called releasing a pod.

Normally, a network's loop releases every pod before it removes the finalizer of the CCFNetwork. However, an
administrator can remove that finalizer manually, and a request to create a pod can arrive late. Garbage collection then
deletes the pod, and this module releases it under the same conditions as in a normal deletion.

It also stops helper pods that a backup tool has restored without an owner and without their CCFNetwork. Neither garbage
collection nor a network's loop would stop those (see `domain.helper_pods.copies`).
"""

import asyncio
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any

from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.domain.cluster.pod_release import outlives_its_claim
from ccf_operator.domain.helper_pods.policy import kind_of
from ccf_operator.domain.network_deletion import may_release
from ccf_operator.kube.errors import Forbidden, NotServed
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.ownership import controller_of, made_for, network_name, owner_uid
from ccf_operator.kube.parsing.objects import machine_view
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.kube.parsing.storage import persistent_volume_view
from ccf_operator.model import labels
from ccf_operator.runtime import logs

RETRY_DELAY = 2.0
"""Seconds before the operator retries a pod that it could not release."""

UNSERVED_SECONDS = 60.0
"""Seconds for which the CCFNetwork CRD must be missing before networks count as deleted. Replacing a CRD takes less
time."""

_log = logs.get(__name__)


def _is_ownerless_helper(raw: Raw) -> bool:
    """Return whether this is a helper pod of the operator that has no controller and was not yet stopped."""
    if controller_of(raw) is not None or made_for(raw) is None:
        return False
    pod = pod_view(raw)
    return kind_of(pod) is not None and not pod.has_deadline


@dataclass
class OrphanedPods:
    """Releases orphaned pods, with one task for each pod."""

    gateway: Gateway
    _pods: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("pod"))
    _searches: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("orphans"))
    _unserved_since: float | None = None

    def on_pod(self, raw: Raw) -> None:
        """Start a worker for a pod if it is terminating and has the operator's finalizer, or is an ownerless helper."""
        metadata = raw["metadata"]
        if metadata.get("deletionTimestamp") is not None and labels.POD_FINALIZER in (metadata.get("finalizers") or ()):
            action, message = partial(self._release, ObjectKey.of(raw)), "failed to release orphaned pod"
        elif _is_ownerless_helper(raw):
            action, message = partial(self._stop, raw), "failed to stop orphaned helper pod"
        else:
            return
        key = ObjectKey.of(raw)
        log = _log.bind(namespace=key.namespace, network=network_name(raw), node=key.name)
        work = partial(action, log)
        # The fingerprint never changes, because no later event about the pod needs an extra reconcile.
        self._pods.start_or_wake(key, lambda: PollingWorker(work, RETRY_DELAY, log, message), fingerprint=key.uid)

    def network_gone(self, namespace: str, network: str) -> None:
        """Search for the pods that a deleted network has left behind."""
        key = ObjectKey(namespace, network, uid=f"{namespace}/{network}")  # a search covers all networks of this name
        log = _log.bind(namespace=namespace, network=network)
        search, message = partial(self._search, namespace, network), "failed to search for orphaned pods"
        self._searches.start_or_wake(key, lambda: PollingWorker(search, RETRY_DELAY, log, message))

    async def close(self) -> None:
        """Stop all workers."""
        await asyncio.gather(self._searches.close(), self._pods.close())

    async def _search(self, namespace: str, network: str) -> None:
        for raw in await self.gateway.list_pods(namespace, network):
            self.on_pod(raw)

    async def _stop(self, raw: Raw, log: Any) -> float | None:
        """Stop a helper pod unless its CCFNetwork exists. The pod stays, because it may protect a terminating PVC."""
        if not await self._has_network(raw):
            await self.gateway.expire_pod(*ObjectKey.of(raw))
            log.warning("stopped helper pod whose CCFNetwork does not exist")
        return None

    async def _release(self, key: ObjectKey, log: Any) -> float | None:
        """Remove the finalizer if that is safe. Return the seconds until the next try, or None if no work is left."""
        namespace, name, uid = key
        now = await self.gateway.get_pod(namespace, name)
        if now is None or now["metadata"]["uid"] != uid:
            return None
        if await self._has_network(now):
            return None
        pod = pod_view(now)
        try:
            found = await self.gateway.get_machines([pod.machine] if pod.machine is not None else [])
        except Forbidden:
            machines = None
        else:
            machines = {machine: machine_view(raw) for machine, raw in found.items()}
        if not may_release(pod, machines, datetime.now(UTC)) or await self._would_delete_ledger(now, log):
            return RETRY_DELAY
        await self.gateway.remove_pod_finalizer(namespace, name, uid)
        log.info("released orphaned pod")
        return None

    async def _would_delete_ledger(self, raw: Raw, log: Any) -> bool:
        """Return whether releasing the pod would delete a ledger.

        That happens if its PVC is terminating and the PersistentVolume is not retained. A terminating namespace is
        exempt.
        """
        namespace = raw["metadata"]["namespace"]
        for volume in (raw.get("spec") or {}).get("volumes") or []:
            name = (volume.get("persistentVolumeClaim") or {}).get("claimName")
            claim = await self.gateway.get_claim(namespace, name) if name else None
            bound = ((claim or {}).get("spec") or {}).get("volumeName")
            if claim is None or not claim["metadata"].get("deletionTimestamp") or not bound:
                continue
            found = await self.gateway.get_pv(bound)
            if found is None or outlives_its_claim(persistent_volume_view(found)):
                continue
            if await self.gateway.is_namespace_terminating(namespace):
                continue
            log.warning("keeping orphaned pod, because releasing it would delete its ledger", claim=name, volume=bound)
            return True
        return False

    async def _has_network(self, raw: Raw) -> bool:
        """Return whether the pod's CCFNetwork exists. If it does, the network's loop handles the pod."""
        metadata = raw["metadata"]
        network = network_name(raw)
        try:
            found = await self.gateway.get_network(metadata["namespace"], network) if network else None
        except NotServed:
            if self._unserved_since is None:
                self._unserved_since = time.monotonic()
            if time.monotonic() - self._unserved_since < UNSERVED_SECONDS:
                raise
            return False
        self._unserved_since = None
        return found is not None and found["metadata"]["uid"] == owner_uid(raw)
