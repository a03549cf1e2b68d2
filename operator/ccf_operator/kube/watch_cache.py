"""Caches the objects that the watches deliver. It can be stale, so it is used only to confirm that no work is due.

A restarted watch lists the existing objects, but does not report what was deleted or when the list is complete. When a
known object is listed again, all cached objects therefore become unconfirmed until the watch delivers them again.
Reading an unconfirmed object checks its version with the API server.
"""

import json
import time
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.host_inventory import HostInventory
from ccf_operator.model import labels

CACHE_MAX_AGE = 24 * 3600.0
"""Seconds after which a cached object must be checked with the API server again.

This covers a watch that restarts after all of its objects were deleted. Its list is then empty and produces no events,
so the cache cannot detect the restart.
"""

_Key = tuple[str | None, str]
"""The namespace, or None for a cluster-scoped kind, and the name."""


@dataclass(slots=True)
class _Entry:
    version: tuple[str, str]
    network: str
    packed: bytes
    """Compressed JSON, which needs far less memory and no work from the garbage collector."""
    gaps: int
    shown_at: float
    """`gaps` and `shown_at` are the number of watch gaps and the time when the object was last delivered or confirmed.
    """


class _Store:
    """The objects of one kind, indexed by name and by network."""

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
        """`clock` returns the time in seconds."""
        self._clock = clock
        self._stores: defaultdict[str, _Store] = defaultdict(_Store)
        self._gaps = 0
        self.hosts = HostInventory(clock)

    def show(self, event: Mapping[str, Any]) -> None:
        """Store a watch event. Call this once for each event. The `type` of a listed object is None."""
        raw = event["object"]
        if raw["kind"] == "Node":
            self.hosts.show(event)
        store, namespace, name = self._stores[raw["kind"]], raw["metadata"].get("namespace"), raw["metadata"]["name"]
        known = store.entries.get((namespace, name))
        if event["type"] == "DELETED":
            # The watch may deliver a replacement with the same name before this deletion.
            if known is not None and known.version[0] == raw["metadata"]["uid"]:
                store.remove(namespace, name)
            return
        if event["type"] is None and known is not None and known.gaps == self._gaps:
            self._gaps += 1
        packed = zlib.compress(json.dumps(_strip_unused_fields(raw)).encode(), 1)
        entry = _Entry(version_of(raw), network_of(raw), packed, self._gaps, self._clock())
        store.put(namespace, name, entry)

    async def get(self, gateway: Gateway, kind: str, namespace: str | None, name: str) -> Raw | None:
        """Return a cached object, or None if it is not cached or is known to be outdated.

        Raises KubeError, because an unconfirmed object is checked with the API server.
        """
        store = self._stores[kind]
        entry = store.entries.get((namespace, name))
        if entry is not None and (entry.gaps != self._gaps or self._clock() - entry.shown_at > CACHE_MAX_AGE):
            gaps = self._gaps
            found = await gateway.find(kind, namespace, name)
            if found is not None and version_of(found) == entry.version:
                entry.gaps, entry.shown_at = gaps, self._clock()
            elif store.entries.get((namespace, name)) is entry:
                store.remove(namespace, name)
            entry = store.entries.get((namespace, name))
        return dict(json.loads(zlib.decompress(entry.packed))) if entry is not None else None

    async def of_network(self, gateway: Gateway, kind: str, namespace: str, network: str) -> list[Raw]:
        """Return a network's objects of one kind as `get` returns them, sorted by name. Raises KubeError."""
        names = sorted(self._stores[kind].names.get((namespace, network), ()))
        return [raw for name in names if (raw := await self.get(gateway, kind, namespace, name)) is not None]


@dataclass(frozen=True)
class CachedReads:
    """Serves the gateway's reads for a network from the cache. Each method can raise KubeError.

    If an object is requested by name and is not cached, it is read from the API server, because it may not be watched.
    """

    cache: WatchCache
    gateway: Gateway

    async def shown(self, kind: str, namespace: str | None, name: str) -> Raw | None:
        """Return an object of any watched kind, or None if it is not cached."""
        return await self.cache.get(self.gateway, kind, namespace, name)

    async def list_pods(self, namespace: str, network: str) -> list[Raw]:
        """Return the pods that have the network's label."""
        return await self.cache.of_network(self.gateway, "Pod", namespace, network)

    async def list_claims(self, namespace: str, network: str) -> list[Raw]:
        """Return the PVCs that have both the network's label and the operator's label."""
        return await self.cache.of_network(self.gateway, "PersistentVolumeClaim", namespace, network)

    async def list_services(self, namespace: str, network: str) -> list[Raw]:
        """Return the Services that have the network's labels."""
        return await self.cache.of_network(self.gateway, "Service", namespace, network)

    async def list_config_maps(self, namespace: str, network: str) -> list[Raw]:
        """Return the ConfigMaps that have the network's label. The ConfigMaps of nodes have no data."""
        return await self.cache.of_network(self.gateway, "ConfigMap", namespace, network)

    async def list_decisions(self, namespace: str, network: str) -> list[Raw]:
        """Return the CCFRecoveryDecisions for a network."""
        return await self.cache.of_network(self.gateway, labels.DECISION_KIND, namespace, network)

    async def list_archives(self, namespace: str, network: str) -> list[Raw]:
        """Return the CCFArchives that name a network."""
        return await self.cache.of_network(self.gateway, labels.ARCHIVE_KIND, namespace, network)

    async def get_config_map(self, namespace: str, name: str) -> Raw | None:
        """Return the ConfigMap, or None if it does not exist. A node's cached ConfigMap has no data."""
        return await self.shown("ConfigMap", namespace, name) or await self.gateway.get_config_map(namespace, name)

    async def get_pv(self, name: str) -> Raw | None:
        """Return the PersistentVolume, or None if it does not exist."""
        return await self.shown("PersistentVolume", None, name) or await self.gateway.get_pv(name)

    async def get_machines(self, names: Iterable[str]) -> dict[str, Raw]:
        """Return the Kubernetes nodes with these names. Nodes that do not exist are omitted."""
        wanted = set(names)
        shown = {name: raw for name in wanted if (raw := await self.shown("Node", None, name)) is not None}
        return shown | await self.gateway.get_machines(wanted - shown.keys())


def version_of(raw: Mapping[str, Any]) -> tuple[str, str]:
    """Return the UID and resourceVersion, which together identify one version of one object."""
    return raw["metadata"]["uid"], raw["metadata"]["resourceVersion"]


def network_of(raw: Mapping[str, Any]) -> str:
    """Return the name of the network that an object is indexed under, or an empty string if there is none."""
    if raw["kind"] == labels.KIND:
        return str(raw["metadata"]["name"])
    if raw["kind"] in (labels.DECISION_KIND, labels.ARCHIVE_KIND):
        return str((raw.get("spec") or {}).get("network") or "")
    return str((raw["metadata"].get("labels") or {}).get(labels.NETWORK) or "")


def _strip_unused_fields(raw: Mapping[str, Any]) -> Raw:
    """Drop large fields that are never read: managedFields details, a CCF node's files and a Node's image list."""
    metadata = raw["metadata"]
    writers = [{key: one.get(key) for key in ("manager", "subresource")} for one in metadata.get("managedFields") or ()]
    kept = {**raw, "metadata": {**metadata, "managedFields": writers}}
    if raw["kind"] == "ConfigMap" and labels.NODE in (metadata.get("labels") or {}):
        kept.pop("data", None)
    if raw["kind"] == "Node":
        kept["status"] = {**(raw.get("status") or {}), "images": []}
    return kept
