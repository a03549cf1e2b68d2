"""Pods whose network object is gone: nobody looks after them, and our finalizer must not hold them for ever.

A network is only let go by its loop when no pod is held any more. But a person may take its finalizer off, and an
order for a pod may arrive after that. Garbage collection then asks for the pod's end; all that is left to do is to let
it go by the same rule as in any deletion.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any

from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.domain.cluster.pod_release import outlives_its_claim
from ccf_operator.domain.network_deletion import may_release
from ccf_operator.kube.errors import Forbidden, NotServed
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.ownership import network_name, owner_uid
from ccf_operator.kube.parsing import machine_view, persistent_volume_view, pod_view
from ccf_operator.model import labels, logs

AGAIN_SECONDS = 2.0
"""How long to wait before a pod that could not be let go is looked at again."""

UNSERVED_SECONDS = 60.0
"""For how long networks may not be served before they pass for gone: a definition that is replaced is back sooner."""

_log = logs.get(__name__)


@dataclass
class OrphanedPods:
    """Lets orphaned pods go, one task for each."""

    gateway: Gateway
    _pods: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("pod"))
    _searches: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("orphans"))
    _unserved_since: float | None = None

    def on_pod(self, raw: Raw) -> None:
        """A pod of some network exists: see to it if its end was asked for and we hold it."""
        metadata = raw["metadata"]
        if metadata.get("deletionTimestamp") is None or labels.POD_FINALIZER not in (metadata.get("finalizers") or ()):
            return
        key = ObjectKey.of(raw)
        log = _log.bind(namespace=key.namespace, network=network_name(raw), node=key.name)
        release, message = partial(self._release, key, log), "an orphaned pod could not be let go"
        # The fingerprint never changes, because no later event about the pod needs an extra reconcile.
        self._pods.start_or_wake(key, lambda: PollingWorker(release, AGAIN_SECONDS, log, message), fingerprint=key.uid)

    def network_gone(self, namespace: str, network: str) -> None:
        """Search for the pods that a deleted network has left behind."""
        key = ObjectKey(namespace, network, uid=f"{namespace}/{network}")  # a search covers all networks of this name
        log = _log.bind(namespace=namespace, network=network)
        search, message = partial(self._search, namespace, network), "orphans could not be looked for"
        self._searches.start_or_wake(key, lambda: PollingWorker(search, AGAIN_SECONDS, log, message))

    async def close(self) -> None:
        """Stop all workers."""
        await asyncio.gather(self._searches.close(), self._pods.close())

    async def _search(self, namespace: str, network: str) -> None:
        for raw in await self.gateway.list_pods(namespace, network):
            self.on_pod(raw)

    async def _release(self, key: ObjectKey, log: Any) -> float | None:
        """Remove the finalizer if that is safe. Return the seconds until the next try, or None if no work is left."""
        namespace, name, uid = key
        now = await self.gateway.get_pod(namespace, name)
        if now is None or now["metadata"]["uid"] != uid:
            return None
        if await self._owned(now):
            return None
        pod = pod_view(now)
        try:
            found = await self.gateway.get_machines([pod.machine] if pod.machine is not None else [])
        except Forbidden:
            machines = None
        else:
            machines = {machine: machine_view(raw) for machine, raw in found.items()}
        if not may_release(pod, machines, datetime.now(UTC)) or await self._would_take_along(now, log):
            return AGAIN_SECONDS
        await self.gateway.remove_pod_finalizer(namespace, name, uid)
        log.info("let an orphaned pod go")
        return None

    async def _would_take_along(self, raw: Raw, log: Any) -> bool:
        """Whether a ledger would go with the pod: one whose claim is being deleted, in a namespace that stays."""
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
            log.warning(
                "an orphaned pod is kept, for the ledger that it holds would go along", claim=name, volume=bound
            )
            return True
        return False

    async def _owned(self, raw: Raw) -> bool:
        """Whether the pod's network object is there, whose loop sees to its pods."""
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
