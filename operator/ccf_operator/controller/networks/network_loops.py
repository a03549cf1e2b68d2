"""Routes watch events to the loops of the networks.

The first event about a CCFNetwork starts its loop. Later events only wake the loops that they concern.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from ccf_operator.api.status import Phase
from ccf_operator.controller.networks.loop import NetworkLoop
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks
from ccf_operator.kube.gateway import Raw
from ccf_operator.kube.ownership import network_name
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model import labels

LISTED_WITHIN = 60.0
"""Seconds to remember that a network has a pod that is not ready, if the watch has not delivered that network yet."""

HOSTS_SETTLE_WITHIN = 2.0
"""Seconds for which changes to Kubernetes nodes are collected before the networks are checked for their effect."""

Build = Callable[[str, str, str], NetworkLoop]
"""Builds the loop of the network with this namespace, name and UID."""


@dataclass
class NetworkLoops:
    """The running loops."""

    build: Build
    _loops: ObjectTasks[NetworkLoop] = field(default_factory=lambda: ObjectTasks("network"))
    _unhealthy: set[tuple[str, str]] = field(default_factory=set)
    """The networks that have a pod that is not ready, but no loop yet. At startup, pods can arrive before networks."""
    _host_check: asyncio.TimerHandle | None = None

    def __len__(self) -> int:
        return len(self._loops)

    def on_network(self, raw: Raw) -> None:
        """Handle a CCFNetwork that exists or has changed. A change of the status alone wakes only an idle loop."""
        metadata = raw["metadata"]
        fingerprint = (
            metadata.get("generation"),
            metadata.get("deletionTimestamp"),
            tuple(metadata.get("finalizers") or ()),
            tuple(sorted((metadata.get("annotations") or {}).items())),
        )
        loop = self._loops.start_or_wake(ObjectKey.of(raw), lambda: self._new_loop(raw), fingerprint)
        if loop is not None:
            loop.on_version(str(metadata.get("resourceVersion")))

    def on_pod(self, raw: Raw) -> None:
        """Wake the pod's network and raise its priority if the pod is not ready, even if the status looks healthy."""
        key, pod = (raw["metadata"]["namespace"], network_name(raw) or ""), pod_view(raw)
        if pod.ready:
            return
        loops = self._loops.named(*key)
        for loop in loops:
            loop.is_healthy = False
            loop.wake.set()
        if not loops and key not in self._unhealthy:
            self._unhealthy.add(key)
            asyncio.get_running_loop().call_later(LISTED_WITHIN, self._unhealthy.discard, key)

    def wake(self, namespace: str, name: str) -> None:
        """Wake a network because one of its objects has changed."""
        self._loops.wake(namespace, name)

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """Wake a network if another writer has changed or deleted an object that it owns."""
        metadata = raw["metadata"]
        network = str((metadata.get("labels") or {}).get(labels.NETWORK))
        for loop in self._loops.named(metadata["namespace"], network):
            if loop.reconciler.executor.objects.has_drifted(raw, deleted=deleted):
                loop.wake.set()

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """Wake the networks that use a Kubernetes node or a PersistentVolume that has changed."""
        for loop in self._loops:
            if loop.reconciler.observer.cluster_object_changed(kind, name):
                loop.wake.set()

    def hosts_changed(self) -> None:
        """Soon wake the networks whose nodes can be placed differently because Kubernetes nodes have changed."""
        if self._host_check is None:
            self._host_check = asyncio.get_running_loop().call_later(HOSTS_SETTLE_WITHIN, self._wake_for_hosts)

    def _wake_for_hosts(self) -> None:
        self._host_check = None
        for loop in self._loops:
            if loop.reconciler.observer.has_other_placement_options():
                loop.wake.set_routine()

    def wake_all(self) -> None:
        """Request a routine reconcile of every network."""
        for loop in self._loops:
            loop.wake.set_routine()

    async def close(self) -> None:
        """Stop all loops."""
        if self._host_check is not None:
            self._host_check.cancel()
        await self._loops.close()

    def _new_loop(self, raw: Raw) -> NetworkLoop:
        """Build a loop, and take its initial priority from the stored status."""
        namespace, name, uid = ObjectKey.of(raw)
        loop, status = self.build(namespace, name, uid), raw.get("status") or {}
        loop.low_priority = not (status.get("service") or {}).get("openedAt")
        loop.is_healthy = status.get("phase") == Phase.RUNNING and (namespace, name) not in self._unhealthy
        self._unhealthy.discard((namespace, name))
        return loop
