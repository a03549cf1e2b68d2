"""Registers the kopf handlers that fill the watch cache, and that start and wake the reconcile loops.

Only event handlers are registered, so kopf adds no finalizer or annotation to any object. Each network's loop manages
the network's finalizer itself. kopf would remove its own finalizer if it missed the start of a deletion, and nothing
would then release the pods.
"""

from collections.abc import Callable, Mapping, Set
from typing import Any

import kopf

from ccf_operator.controller.components import Operator
from ccf_operator.controller.replicas.event_buffer import Handler
from ccf_operator.kube.connection import WatchLogin
from ccf_operator.kube.ownership import network_name
from ccf_operator.kube.parsing.objects import machine_view
from ccf_operator.kube.watch_cache import network_of
from ccf_operator.model import labels
from ccf_operator.model.backoff import Backoff

_MANAGED_SELECTOR = labels.to_selector({labels.MANAGED_BY: labels.FIELD_MANAGER})
_WAKING = (("", "v1", "pods"), ("", "v1", "persistentvolumeclaims"), ("", "v1", "configmaps"))
"""Resources for which every event wakes the network's loop."""
_OWNED = (
    ("", "v1", "configmaps"),
    ("", "v1", "services"),
    ("policy", "v1", "poddisruptionbudgets"),
    ("networking.k8s.io", "v1", "networkpolicies"),
)
"""Resources that the operator applies for a network, and applies again if another writer changes them."""
_LABELLED = frozenset({*_WAKING, *_OWNED})
"""Resources that are watched only if they have the operator's label."""
CLUSTER_KINDS = {"Node": "nodes", "PersistentVolume": "persistentvolumes"}
"""The cluster-scoped resources that networks use, by kind. The operator may lack permission to watch them."""
_DELETED = "DELETED"
_UNUSED_FINALIZER = f"{labels.GROUP}/kopf"
"""The finalizer name that kopf is configured with. No object has this finalizer.

kopf removes its configured finalizer from objects, so the name must differ from those of the operator's finalizers.
"""


def registry(operator: Operator, cluster_kinds: Set[str]) -> kopf.OperatorRegistry:
    """Return the kopf handlers for one shard.

    `cluster_kinds` holds the keys of `CLUSTER_KINDS` that the operator has permission to watch.
    """
    handlers = kopf.OperatorRegistry()

    def in_shard(raw: Any, network: str | None) -> bool:
        return operator.settings.shard.has(raw["metadata"]["namespace"], network or "")

    def network_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, body["metadata"]["name"])

    def backup_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, (body.get("spec") or {}).get("network"))

    def pod_in_shard(body: Any, **_: Any) -> bool:
        return in_shard(body, network_name(body))

    def once_leading(plural: str, when: Any, api_version: str = labels.API_VERSION) -> Callable[[Handler], None]:
        """Register a handler that receives its events only after this replica becomes the leader.

        Handlers that start workers need this. The other handlers only wake workers, and a passive replica has none.
        """

        def register(handler: Handler) -> None:
            @kopf.on.event(api_version, plural, registry=handlers, id=handler.__name__, when=when)
            async def deliver(event: kopf.RawEvent, **_: Any) -> None:
                operator.event_buffer.deliver(event, handler)

        return register

    @kopf.on.startup(registry=handlers, id="start")
    async def start(settings: kopf.OperatorSettings, **_: Any) -> None:
        configure(settings)
        operator.start()

    kopf.on.login(registry=handlers, id="login")(login_handler())

    @kopf.on.cleanup(registry=handlers, id="close")
    async def close(**_: Any) -> None:
        await operator.close()

    async def keep(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if raw["kind"] in CLUSTER_KINDS or in_shard(raw, network_of(raw)):
            operator.cache.show(event)
            # Record now that the watch has listed and may have missed events. The `network` handler cannot do this,
            # because on a passive replica it runs only at the takeover.
            if event["type"] is None and raw["kind"] == labels.KIND:
                operator.gaps.listed()

    # Register the cache handlers first, so that a woken loop finds the event in the cache. They also run on a passive
    # replica.
    for group, version, plural in (
        *((labels.GROUP, "v1alpha1", plural) for plural in (labels.PLURAL, labels.DECISION_PLURAL)),
        *(("", "v1", CLUSTER_KINDS[kind]) for kind in cluster_kinds),
        *_LABELLED,
    ):
        kopf.on.event(group, version, plural, registry=handlers, id=f"cached {plural}")(keep)

    @once_leading(labels.PLURAL, when=network_in_shard)
    def network(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            operator.loops.wake(raw["metadata"]["namespace"], raw["metadata"]["name"])
            operator.orphans.network_gone(raw["metadata"]["namespace"], raw["metadata"]["name"])
        else:
            operator.loops.on_network(raw)

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.DECISION_PLURAL, registry=handlers, id="decision")
    async def decision(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        # The operator writes the state itself, so that event needs no reconcile.
        if not (raw.get("status") or {}).get("state"):
            operator.loops.wake(raw["metadata"]["namespace"], (raw.get("spec") or {}).get("network") or "")

    @once_leading(labels.BACKUP_PLURAL, when=backup_in_shard)
    def backup(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            operator.backups.backup_gone(raw)
        else:
            operator.backups.on_backup(raw)
        operator.schedules.on_backup(raw)

    @once_leading(labels.SCHEDULE_PLURAL, when=backup_in_shard)
    def schedule(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _DELETED:
            operator.schedules.schedule_gone(raw)
        else:
            operator.schedules.on_schedule(raw)

    def archive(event: Mapping[str, Any]) -> None:
        operator.archives.on_archive(event["object"], deleted=event["type"] == _DELETED)

    if labels.ARCHIVE_KIND in operator.definitions.served:
        kopf.on.event(labels.API_VERSION, labels.ARCHIVE_PLURAL, registry=handlers, id="cached archives")(keep)
        once_leading(labels.ARCHIVE_PLURAL, when=backup_in_shard)(archive)

    async def wake(event: kopf.RawEvent, **_: Any) -> None:
        metadata: Any = event["object"]["metadata"]
        if event["type"] is None:
            operator.gaps.listed()
        elif name := (metadata.get("labels") or {}).get(labels.NETWORK):
            operator.loops.wake(metadata["namespace"], name)

    for group, version, plural in _WAKING:
        kopf.on.event(group, version, plural, registry=handlers, id=plural)(wake)

    async def owned_object(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if event["type"] is None:
            operator.gaps.listed()
        operator.loops.on_owned_object(raw, deleted=event["type"] == _DELETED)

    for group, version, plural in _OWNED:
        kopf.on.event(group, version, plural, registry=handlers, id=f"owned {plural}")(owned_object)

    async def cluster_object(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if event["type"] is None:
            operator.gaps.listed()
        is_drained = raw["kind"] == "Node" and machine_view(raw).cordoned
        # Any edit of a PersistentVolume can matter, for example a change of its reclaim policy.
        is_edited = raw["kind"] == "PersistentVolume" and event["type"] == "MODIFIED"
        if event["type"] == _DELETED or raw["metadata"].get("deletionTimestamp") or is_drained or is_edited:
            operator.loops.cluster_object_changed(raw["kind"], raw["metadata"]["name"])

    for kind in sorted(cluster_kinds):
        kopf.on.event("", "v1", CLUSTER_KINDS[kind], registry=handlers, id=kind)(cluster_object)

    @once_leading("pods", when=pod_in_shard, api_version="v1")
    def pod(event: Mapping[str, Any]) -> None:
        if event["type"] != _DELETED:  # This includes the pods in the initial list.
            operator.loops.on_pod(event["object"])
            operator.orphans.on_pod(event["object"])
            operator.backups.on_pod(event["object"])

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
