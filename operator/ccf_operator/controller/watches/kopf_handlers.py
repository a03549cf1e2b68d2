"""Registers the kopf handlers that fill the watch cache, and that start and wake the reconcile loops.

Only event handlers are registered, so kopf adds no finalizer or annotation to any object. Each network's loop manages
the network's finalizer itself. kopf would remove its own finalizer if it missed the start of a deletion, and nothing
would then release the pods.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import Any, Protocol

import kopf

from ccf_operator.controller.replicas.sharding import Shard
from ccf_operator.controller.replicas.standby import Handler, Standby
from ccf_operator.kube.connection import WatchLogin
from ccf_operator.kube.gateway import Raw
from ccf_operator.kube.ownership import network_name
from ccf_operator.kube.parsing import machine_view
from ccf_operator.kube.watch_cache import WatchCache, network_of
from ccf_operator.model import labels
from ccf_operator.model.backoff import Backoff

_MANAGED_SELECTOR = labels.to_selector({labels.MANAGED_BY: labels.FIELD_MANAGER})
_WAKING = (("", "v1", "pods"), ("", "v1", "persistentvolumeclaims"), ("", "v1", "configmaps"))
"""Resources for which every event wakes the network's loop."""
_OWNED = (
    ("", "v1", "configmaps", "ConfigMap"),
    ("", "v1", "services", "Service"),
    ("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget"),
    ("networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy"),
)
"""Resources that the operator applies for a network, and applies again if another writer changes them."""
_LABELLED = frozenset({*_WAKING, *(owned[:3] for owned in _OWNED)})
"""Resources that are watched only if they have the operator's label."""
CLUSTER_KINDS = {"Node": "nodes", "PersistentVolume": "persistentvolumes"}
"""The cluster-scoped resources that networks use, by kind. The operator may lack permission to watch them."""
_DELETED = "DELETED"
_UNUSED_FINALIZER = f"{labels.GROUP}/kopf"
"""The finalizer name that kopf is configured with. No object has this finalizer.

kopf removes its configured finalizer from objects, so the name must differ from those of the operator's finalizers.
"""


class Application(Protocol):
    """The interface through which the handlers call the operator."""

    async def start(self) -> None:
        """Connect to the API server."""

    async def close(self) -> None:
        """Stop all loops and disconnect."""

    def on_network(self, raw: Raw) -> None:
        """Handle a CCFNetwork that was listed, created or changed."""

    def network_gone(self, namespace: str, network: str) -> None:
        """Handle the deletion of a CCFNetwork."""

    def on_pod(self, raw: Raw) -> None:
        """Handle a pod of any network that was listed, created or changed."""

    def on_backup(self, raw: Raw) -> None:
        """Handle a CCFBackup that was listed, created or changed."""

    def backup_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackup."""

    def on_schedule(self, raw: Raw) -> None:
        """Handle a CCFBackupSchedule that was listed, created or changed."""

    def schedule_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackupSchedule."""

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """Handle an event about an object that a network owns."""

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """Handle a relevant change to a Kubernetes node or a PersistentVolume."""

    def listed(self) -> None:
        """Record that a watch has listed its objects.

        A watch lists when it starts or restarts, so it may have missed earlier events.
        """

    def wake(self, namespace: str, network: str) -> None:
        """Wake a network's loop because one of its objects has changed."""


def registry(
    application: Application, standby: Standby, cache: WatchCache, shard: Shard, cluster_kinds: Set[str] = frozenset()
) -> kopf.OperatorRegistry:
    """Return the kopf handlers for one shard.

    `cluster_kinds` holds the keys of `CLUSTER_KINDS` that the operator has permission to watch.
    """
    handlers = kopf.OperatorRegistry()

    def in_shard(raw: Any, network: str | None) -> bool:
        return shard.has(raw["metadata"]["namespace"], network or "")

    def network_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, body["metadata"]["name"])

    def backup_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, (body.get("spec") or {}).get("network"))

    def pod_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, network_name(body))

    def once_leading(handler: Handler) -> Any:
        """Wrap a handler so that it receives its events only after this replica becomes the leader.

        Handlers that start workers need this. The other handlers only wake existing workers, and a standby has none.
        """

        async def deliver(event: kopf.RawEvent, **_: Any) -> None:
            standby.deliver(event, handler)

        return deliver

    kopf.on.startup(registry=handlers, id="start")(_startup_handler(application))
    kopf.on.login(registry=handlers, id="login")(login_handler())

    @kopf.on.cleanup(registry=handlers, id="close")
    async def close(**_: Any) -> None:
        await application.close()

    async def keep(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if raw["kind"] in CLUSTER_KINDS or in_shard(raw, network_of(raw)):
            cache.show(event)
            # Record now that the watch has listed and may have missed events. The `network` handler cannot do this,
            # because on a standby replica it runs only at the takeover.
            if event["type"] is None and raw["kind"] == labels.KIND:
                application.listed()

    # Register the cache handlers first, so that a woken loop finds the event in the cache. They also run on a standby
    # replica.
    for group, version, plural in (
        *((labels.GROUP, "v1alpha1", plural) for plural in (labels.PLURAL, labels.DECISION_PLURAL)),
        *(("", "v1", CLUSTER_KINDS[kind]) for kind in cluster_kinds),
        *_LABELLED,
    ):
        kopf.on.event(group, version, plural, registry=handlers, id=f"cached {plural}")(keep)

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.PLURAL, registry=handlers, id="network", when=network_in_shard)
    @once_leading
    def network(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            application.network_gone(raw["metadata"]["namespace"], raw["metadata"]["name"])
        else:
            application.on_network(raw)

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.DECISION_PLURAL, registry=handlers, id="decision")
    async def decision(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        # The operator writes the state itself, so that event needs no reconcile.
        if not (raw.get("status") or {}).get("state"):
            application.wake(raw["metadata"]["namespace"], (raw.get("spec") or {}).get("network") or "")

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.BACKUP_PLURAL, registry=handlers, id="backup", when=backup_in_shard)
    @once_leading
    def backup(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            application.backup_gone(raw)
        else:
            application.on_backup(raw)

    @kopf.on.event(
        labels.GROUP, "v1alpha1", labels.SCHEDULE_PLURAL, registry=handlers, id="schedule", when=backup_in_shard
    )
    @once_leading
    def schedule(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            application.schedule_gone(raw)
        else:
            application.on_schedule(raw)

    for group, version, plural in _WAKING:
        kopf.on.event(group, version, plural, registry=handlers, id=plural)(_wake_handler(application))

    for group, version, plural, kind in _OWNED:
        kopf.on.event(group, version, plural, registry=handlers, id=f"owned {plural}")(
            _drift_handler(application, kind)
        )

    for kind in sorted(cluster_kinds):
        kopf.on.event("", "v1", CLUSTER_KINDS[kind], registry=handlers, id=kind)(
            _cluster_object_handler(application, kind)
        )

    @kopf.on.event("v1", "pods", registry=handlers, id="orphans", when=pod_in_shard)
    @once_leading
    def orphans(event: Mapping[str, Any]) -> None:
        if event["type"] != _DELETED:  # This includes the pods in the initial list.
            raw: Any = event["object"]
            application.on_pod(raw)

    return handlers


class _NoDiffBase(kopf.AnnotationsDiffBaseStorage):
    """Disables kopf's change detection, which copies the object of every event. No handler here uses it."""

    def build(self, **_: Any) -> kopf.BodyEssence:
        """Return an empty body."""
        return {}


def configure(settings: kopf.OperatorSettings) -> None:
    """Configure kopf."""
    settings.posting.enabled = False
    settings.scanning.disabled = True  # The operator then needs no permission to list CRDs or namespaces.
    settings.persistence.finalizer = _UNUSED_FINALIZER
    settings.persistence.diffbase_storage = _NoDiffBase()
    settings.process.ultimate_exiting_timeout = None  # The process outlives kopf, because `KopfRunner` restarts it.
    settings.networking.error_backoffs = Backoff(1.0, 10.0)  # endless, so kopf never stops retrying
    settings.networking.connect_timeout = 10.0
    # kopf holds one page of a list in memory, and each object until its worker times out. With the defaults, it would
    # hold entire lists.
    settings.watching.chunk_size = 100
    settings.queueing.idle_timeout = 0.05
    # If a streamed list (`sendInitialEvents`) ends before its bookmark, kopf 1.45.2 resumes the watch from the last
    # resourceVersion that it received. The list is unordered, so kopf misses older objects until they change.
    settings.watching.initial_streaming = False
    for group, version, plural in _LABELLED:
        settings.watching.label_selectors[group, version, plural] = _MANAGED_SELECTOR


def login_handler() -> Any:
    """Return the handler that gives kopf a session, at its start and after the API server rejects its credentials."""
    previous: WatchLogin | None = None

    async def login(**_: Any) -> kopf.AiohttpSession | None:
        nonlocal previous
        current = await WatchLogin.load()
        if current == previous:
            return None  # kopf would retry without a delay. Instead it fails, and `KopfRunner` restarts it later.
        previous = current
        return kopf.AiohttpSession(server=current.server, aiohttp_session=current.open_session())

    return login


def _startup_handler(application: Application) -> Any:
    async def start(settings: kopf.OperatorSettings, **_: Any) -> None:
        configure(settings)
        await application.start()

    return start


def _wake_handler(application: Application) -> Any:
    async def wake(event: kopf.RawEvent, **_: Any) -> None:
        metadata: Any = event["object"]["metadata"]
        network = (metadata.get("labels") or {}).get(labels.NETWORK)
        if event["type"] is None:
            application.listed()
        elif network:
            application.wake(metadata["namespace"], network)

    return wake


def _drift_handler(application: Application, kind: str) -> Any:
    async def see(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if event["type"] is None:
            application.listed()
        # The items of a list have no `kind` field.
        application.on_owned_object({**raw, "kind": kind}, deleted=event["type"] == _DELETED)

    return see


def _cluster_object_handler(application: Application, kind: str) -> Any:
    async def see(event: kopf.RawEvent, **_: Any) -> None:
        metadata: Any = event["object"]["metadata"]
        if event["type"] is None:
            application.listed()
        is_drained = kind == "Node" and machine_view(event["object"]).cordoned
        # Any edit of a PersistentVolume can matter, for example a change of its reclaim policy.
        is_edited = kind == "PersistentVolume" and event["type"] == "MODIFIED"
        if event["type"] == _DELETED or metadata.get("deletionTimestamp") or is_drained or is_edited:
            application.cluster_object_changed(kind, metadata["name"])

    return see
