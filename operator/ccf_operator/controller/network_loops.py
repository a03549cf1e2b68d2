"""One loop per network object, started when the object is first seen and woken by events."""

from __future__ import annotations

import asyncio
import contextvars
from collections.abc import Callable
from dataclasses import dataclass, field

from ccf_operator.api.status import Phase
from ccf_operator.controller.loop import NetworkLoop
from ccf_operator.kube.gateway import Raw
from ccf_operator.kube.ownership import network_name
from ccf_operator.kube.parsing import pod_view
from ccf_operator.model import labels, logs
from ccf_operator.model.cancellation import cancel_and_wait

_log = logs.get(__name__)

LISTED_WITHIN = 60.0
"""Seconds after which a network that has not followed its pod is taken to be gone."""

Key = tuple[str, str]
"""Namespace and name of a network."""
Build = Callable[[str, str, str], NetworkLoop]
"""The loop of the network with this namespace, name and UID."""


@dataclass
class _RunningLoop:
    loop: NetworkLoop
    task: asyncio.Task[None]
    observed: object


@dataclass
class NetworkLoops:
    """The loops that run. An event starts or wakes a loop, and that is all it does: loops look for themselves."""

    build: Build
    _running: dict[Key, dict[str, _RunningLoop]] = field(default_factory=dict)
    _unwell: set[Key] = field(default_factory=set)
    """Networks of which a pod was seen not to be ready before they were seen themselves: lists come in any order."""
    _closed: bool = False

    def __len__(self) -> int:
        return sum(len(watched) for watched in self._running.values())

    def on_network(self, raw: Raw) -> None:
        """A CCFNetwork exists, or has changed. Changes of status alone are our own and wake nobody."""
        metadata = raw["metadata"]
        key: Key = (metadata["namespace"], metadata["name"])
        uid = str(metadata["uid"])
        observed = (
            metadata.get("generation"),
            metadata.get("deletionTimestamp"),
            tuple(metadata.get("finalizers") or ()),
            tuple(sorted((metadata.get("annotations") or {}).items())),
        )
        running = self._running.setdefault(key, {})
        watched = running.get(uid)
        if watched is not None:
            watched.loop.network_shown(str(metadata.get("resourceVersion")))
            if watched.observed != observed:
                watched.observed = observed
                watched.loop.wake.set()
            return
        if self._closed:
            return
        loop = self.build(key[0], key[1], uid)
        loop.network_shown(str(metadata.get("resourceVersion")))
        status = raw.get("status") or {}
        loop.unhurried = not (status.get("service") or {}).get("openedAt")
        loop.is_well = status.get("phase") == Phase.RUNNING and key not in self._unwell
        self._unwell.discard(key)
        # In a context of its own: that of the handler holds the whole event, which would stay for as long as the loop.
        context = contextvars.Context()
        task = asyncio.create_task(loop.run(), name=f"network {key[0]}/{key[1]}", context=context)
        running[uid] = _RunningLoop(loop, task, observed)
        task.add_done_callback(lambda done: self._ended(key, uid, done), context=context)

    def on_pod(self, raw: Raw) -> None:
        """A pod exists. If it is not ready, its network goes first, though its status is of before that."""
        key, pod = (raw["metadata"]["namespace"], network_name(raw) or ""), pod_view(raw)
        if pod.ready:
            return
        if key in self._running:
            for watched in self._running[key].values():
                watched.loop.is_well = False
            self.wake(*key)
        elif key not in self._unwell:
            self._unwell.add(key)
            asyncio.get_running_loop().call_later(LISTED_WITHIN, self._unwell.discard, key)

    def wake(self, namespace: str, name: str) -> None:
        """Something of this network has changed."""
        for watched in self._running.get((namespace, name), {}).values():
            watched.loop.wake.set()

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """An object that was made for a network is there, has changed or is gone: wake it if others have done that."""
        metadata = raw["metadata"]
        network = str((metadata.get("labels") or {}).get(labels.NETWORK))
        for watched in self._running.get((metadata["namespace"], network), {}).values():
            if watched.loop.executor.objects.has_drifted(raw, deleted=deleted):
                watched.loop.wake.set()

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """A machine or a PersistentVolume has changed in a way that matters: wake the networks that use it."""
        for running in self._running.values():
            for watched in running.values():
                watched.loop.cluster_object_changed(kind, name)

    def wake_all(self) -> None:
        """Something has changed that matters to every network."""
        for running in self._running.values():
            for watched in running.values():
                watched.loop.wake.set_routine()

    async def close(self) -> None:
        """End all loops; whatever they were doing is gone on with after the next start."""
        self._closed = True
        tasks = [watched.task for running in self._running.values() for watched in running.values()]
        await cancel_and_wait(*tasks)

    def _ended(self, key: Key, uid: str, task: asyncio.Task[None]) -> None:
        running = self._running.get(key, {})
        running.pop(uid, None)
        if not running:
            self._running.pop(key, None)
        if not task.cancelled() and task.exception() is not None:
            _log.error("a loop has ended", namespace=key[0], network=key[1], error=repr(task.exception()))
