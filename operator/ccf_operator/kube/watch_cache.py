"""What the watches have shown, kind by kind. It may be behind: enough to find that there is nothing to do, and no more.

A watch that begins anew lists what there is, and says neither what has gone meanwhile nor when its list is over. So
once an object is listed that was known, all that was shown before is in doubt until it is shown again. Whoever needs an
object that is still in doubt asks the API server whether it is as it was.
"""

from __future__ import annotations

import json
import time
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels

BELIEVED_SECONDS = 24 * 3600.0
"""For how long an object counts that is not shown again: a list that is empty shows nothing, not even itself."""

_Key = tuple[str | None, str]
"""A namespace, of kinds that have one, and a name."""


@dataclass(slots=True)
class _Entry:
    api_version: str
    version: tuple[str, str]
    network: str
    packed: bytes
    """Compressed JSON: a fraction of the memory, and nothing to collect garbage in."""
    gaps: int
    shown_at: float
    """How many gaps there had been when it was last shown or confirmed, and when that was."""


class _Store:
    """The objects of one kind, by their names and by those of their networks."""

    def __init__(self) -> None:
        self.entries: dict[_Key, _Entry] = {}
        self.names: dict[_Key, tuple[str, ...]] = {}

    def put(self, namespace: str | None, name: str, entry: _Entry) -> None:
        self.remove(namespace, name)
        self.entries[namespace, name] = entry
        if entry.network:
            self.names[namespace, entry.network] = (*self.names.get((namespace, entry.network), ()), name)

    def remove(self, namespace: str | None, name: str) -> None:
        entry = self.entries.pop((namespace, name), None)
        if entry is None or not entry.network:
            return
        if others := tuple(one for one in self.names.pop((namespace, entry.network)) if one != name):
            self.names[namespace, entry.network] = others


class WatchCache:
    """One store for each kind, shared by all networks."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        """`clock` is in seconds."""
        self._clock = clock
        self._stores: defaultdict[str, _Store] = defaultdict(_Store)
        self._gaps = 0

    def show(self, event: Mapping[str, Any]) -> None:
        """Take in an event of a watch, once: its `object`, and its `type`, which is None where it is listed."""
        raw = event["object"]
        store, namespace, name = self._stores[raw["kind"]], raw["metadata"].get("namespace"), raw["metadata"]["name"]
        known = store.entries.get((namespace, name))
        if event["type"] == "DELETED":
            if known is not None and known.version[0] == raw["metadata"]["uid"]:  # its successor may be shown first
                store.remove(namespace, name)
            return
        if event["type"] is None and known is not None and known.gaps == self._gaps:
            self._gaps += 1
        packed = zlib.compress(json.dumps(_essence(raw)).encode(), 1)
        entry = _Entry(raw["apiVersion"], version_of(raw), network_of(raw), packed, self._gaps, self._clock())
        store.put(namespace, name, entry)

    async def get(self, gateway: Gateway, kind: str, namespace: str | None, name: str) -> Raw | None:
        """An object as it was last shown; None where it was not, or is known not to be so any more.

        Raises KubeError, for one that is in doubt is asked for.
        """
        store = self._stores[kind]
        entry = store.entries.get((namespace, name))
        if entry is not None and (entry.gaps != self._gaps or self._clock() - entry.shown_at > BELIEVED_SECONDS):
            gaps = self._gaps
            found = await gateway.find(entry.api_version, kind, namespace, name)
            if found is not None and version_of(found) == entry.version:
                entry.gaps, entry.shown_at = gaps, self._clock()
            elif store.entries.get((namespace, name)) is entry:
                store.remove(namespace, name)
            entry = store.entries.get((namespace, name))
        return dict(json.loads(zlib.decompress(entry.packed))) if entry is not None else None

    async def of_network(self, gateway: Gateway, kind: str, namespace: str, network: str) -> list[Raw]:
        """The objects of a network, each as `get` gives it, in the order of their names. Raises KubeError."""
        names = sorted(self._stores[kind].names.get((namespace, network), ()))
        return [raw for name in names if (raw := await self.get(gateway, kind, namespace, name)) is not None]


@dataclass(frozen=True)
class CachedReads:
    """The gateway's reads of a network, answered from the cache; each raises KubeError.

    What is asked for by its name and was not shown is read from the API server: there may be no watch for it.
    """

    cache: WatchCache
    gateway: Gateway

    async def shown(self, kind: str, namespace: str | None, name: str) -> Raw | None:
        """An object of any kind that is watched; None where it was not shown."""
        return await self.cache.get(self.gateway, kind, namespace, name)

    async def list_pods(self, namespace: str, network: str) -> list[Raw]:
        """The pods that bear the network's label."""
        return await self.cache.of_network(self.gateway, "Pod", namespace, network)

    async def list_claims(self, namespace: str, network: str) -> list[Raw]:
        """The PersistentVolumeClaims that bear the network's label, and the operator's."""
        return await self.cache.of_network(self.gateway, "PersistentVolumeClaim", namespace, network)

    async def list_config_maps(self, namespace: str, network: str) -> list[Raw]:
        """The ConfigMaps that bear the network's label; those of nodes without what they hold."""
        return await self.cache.of_network(self.gateway, "ConfigMap", namespace, network)

    async def list_decisions(self, namespace: str, network: str) -> list[Raw]:
        """The CCFRecoveryDecisions about a network."""
        return await self.cache.of_network(self.gateway, labels.DECISION_KIND, namespace, network)

    async def get_config_map(self, namespace: str, name: str) -> Raw | None:
        """The ConfigMap, or None; one of a node without what it holds."""
        return await self.shown("ConfigMap", namespace, name) or await self.gateway.get_config_map(namespace, name)

    async def get_pv(self, name: str) -> Raw | None:
        """The PersistentVolume, or None."""
        return await self.shown("PersistentVolume", None, name) or await self.gateway.get_pv(name)

    async def get_machines(self, names: Iterable[str]) -> dict[str, Raw]:
        """The named Kubernetes Nodes that exist."""
        wanted = set(names)
        shown = {name: raw for name in wanted if (raw := await self.shown("Node", None, name)) is not None}
        return shown | await self.gateway.get_machines(wanted - shown.keys())


def version_of(raw: Mapping[str, Any]) -> tuple[str, str]:
    """What tells an object as it is from itself as it was, and from another of its name."""
    return raw["metadata"]["uid"], raw["metadata"]["resourceVersion"]


def network_of(raw: Mapping[str, Any]) -> str:
    """The name of the network among whose objects this one is listed; empty where there is none."""
    if raw["kind"] == labels.KIND:
        return str(raw["metadata"]["name"])
    if raw["kind"] == labels.DECISION_KIND:
        return str((raw.get("spec") or {}).get("network") or "")
    return str((raw["metadata"].get("labels") or {}).get(labels.NETWORK) or "")


def _essence(raw: Mapping[str, Any]) -> Raw:
    """An object without what is large and never read: which fields whose are, a node's files, a machine's images."""
    metadata = raw["metadata"]
    writers = [{key: one.get(key) for key in ("manager", "subresource")} for one in metadata.get("managedFields") or ()]
    kept = {**raw, "metadata": {**metadata, "managedFields": writers}}
    if raw["kind"] == "ConfigMap" and labels.NODE in (metadata.get("labels") or {}):
        kept.pop("data", None)
    if raw["kind"] == "Node":
        kept["status"] = {**(raw.get("status") or {}), "images": []}
    return kept
