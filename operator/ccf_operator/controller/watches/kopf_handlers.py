"""What kopf is asked to watch, and what it then does: fill the watch cache, start loops and wake them.

Only event handlers are registered, so kopf puts nothing on any object: no finalizer, no annotation. The one finalizer
of a network is put on and taken off by its loop, for kopf takes its own off an object whose deletion it did not see
begin, and pods would be left that nobody releases.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Set
from pathlib import Path
from typing import Any, Protocol

import kopf

from ccf_operator.controller.replicas.sharding import Shard
from ccf_operator.controller.replicas.standby import Handler, Standby
from ccf_operator.kube.connection import in_cluster
from ccf_operator.kube.gateway import Raw
from ccf_operator.kube.ownership import network_name
from ccf_operator.kube.parsing import machine_view
from ccf_operator.kube.watch_cache import WatchCache, network_of
from ccf_operator.model import labels
from ccf_operator.model.backoff import Backoff

_SERVICE_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
_OURS = labels.to_selector({labels.MANAGED_BY: labels.FIELD_MANAGER})
_WAKING = (("", "v1", "pods"), ("", "v1", "persistentvolumeclaims"), ("", "v1", "configmaps"))
"""What wakes its network whatever happens to it."""
_OWNED = (
    ("", "v1", "configmaps", "ConfigMap"),
    ("", "v1", "services", "Service"),
    ("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget"),
    ("networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy"),
)
"""What is applied for networks, and again once somebody else has changed it."""
_LABELLED = frozenset({*_WAKING, *(owned[:3] for owned in _OWNED)})
"""What is watched only where it bears the operator's label."""
CLUSTER_KINDS = {"Node": "nodes", "PersistentVolume": "persistentvolumes"}
"""What networks use that is in no namespace, so that an operator may have no right to it: kind and resource."""
_GONE = "DELETED"
_NOT_OURS = f"{labels.GROUP}/kopf"
"""A finalizer that no object bears: kopf takes the one it is told of off every object that it needs it not on."""


class Application(Protocol):
    """What the handlers drive."""

    async def start(self) -> None:
        """Connect."""

    async def close(self) -> None:
        """End every loop and disconnect."""

    def on_network(self, raw: Raw) -> None:
        """A CCFNetwork exists or has changed."""

    def network_gone(self, namespace: str, network: str) -> None:
        """A CCFNetwork is not there any more."""

    def on_pod(self, raw: Raw) -> None:
        """A pod of some network exists."""

    def on_backup(self, raw: Raw) -> None:
        """A CCFBackup exists, or has changed."""

    def backup_gone(self, raw: Raw) -> None:
        """A CCFBackup is not there any more."""

    def on_schedule(self, raw: Raw) -> None:
        """A CCFBackupSchedule exists, or has changed."""

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """An object that a network owns exists, has changed or is gone."""

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """A machine or a PersistentVolume has changed in a way that matters."""

    def listed(self) -> None:
        """A watch has begun with a list: it may have missed something before."""

    def wake(self, namespace: str, network: str) -> None:
        """Something of this network has changed."""


def registry(
    application: Application, standby: Standby, cache: WatchCache, shard: Shard, cluster_kinds: Set[str] = frozenset()
) -> kopf.OperatorRegistry:
    """The handlers of an operator that looks after the networks of one shard; `cluster_kinds` are those of
    `CLUSTER_KINDS` that it may watch."""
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
        """For those that start work. The others only wake it, and there is none while the operator stands by."""

        async def deliver(event: kopf.RawEvent, **_: Any) -> None:
            standby.deliver(event, handler)

        return deliver

    kopf.on.startup(registry=handlers, id="start")(_starter(application))
    kopf.on.login(registry=handlers, id="login")(login)

    @kopf.on.cleanup(registry=handlers, id="close")
    async def close(**_: Any) -> None:
        await application.close()

    async def keep(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if raw["kind"] in CLUSTER_KINDS or in_shard(raw, network_of(raw)):
            cache.show(event)
            if event["type"] is None and raw["kind"] == labels.KIND:  # when it is listed, not at a take-over
                application.listed()

    # First, so that whoever is woken by an event finds it there; and while the operator stands by, too.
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
        if event["type"] == _GONE:
            application.network_gone(raw["metadata"]["namespace"], raw["metadata"]["name"])
        else:
            application.on_network(raw)

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.DECISION_PLURAL, registry=handlers, id="decision")
    async def decision(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if not (raw.get("status") or {}).get("state"):  # an answer is our own doing and wakes nobody
            application.wake(raw["metadata"]["namespace"], (raw.get("spec") or {}).get("network") or "")

    @kopf.on.event(labels.GROUP, "v1alpha1", labels.BACKUP_PLURAL, registry=handlers, id="backup", when=backup_in_shard)
    @once_leading
    def backup(event: Mapping[str, Any]) -> None:
        raw: Any = event["object"]
        if event["type"] == _GONE:
            application.backup_gone(raw)
        else:
            application.on_backup(raw)

    @kopf.on.event(
        labels.GROUP, "v1alpha1", labels.SCHEDULE_PLURAL, registry=handlers, id="schedule", when=backup_in_shard
    )
    @once_leading
    def schedule(event: Mapping[str, Any]) -> None:
        if event["type"] != _GONE:
            raw: Any = event["object"]
            application.on_schedule(raw)

    for group, version, plural in _WAKING:
        kopf.on.event(group, version, plural, registry=handlers, id=plural)(_waker(application))

    for group, version, plural, kind in _OWNED:
        kopf.on.event(group, version, plural, registry=handlers, id=f"owned {plural}")(_drift_seer(application, kind))

    for kind in sorted(cluster_kinds):
        kopf.on.event("", "v1", CLUSTER_KINDS[kind], registry=handlers, id=kind)(
            _cluster_object_seer(application, kind)
        )

    @kopf.on.event("v1", "pods", registry=handlers, id="orphans", when=pod_in_shard)
    @once_leading
    def orphans(event: Mapping[str, Any]) -> None:
        if event["type"] != _GONE:  # those that are there at the start, too
            raw: Any = event["object"]
            application.on_pod(raw)

    return handlers


class _NoDiffBase(kopf.AnnotationsDiffBaseStorage):
    """kopf copies each object of each event to tell what has changed, which no handler here asks."""

    def build(self, **_: Any) -> kopf.BodyEssence:
        """Nothing."""
        return {}


def configure(settings: kopf.OperatorSettings) -> None:
    """Settings of kopf itself."""
    settings.posting.enabled = False
    settings.scanning.disabled = True  # needs no right to list CustomResourceDefinitions or Namespaces
    settings.persistence.finalizer = _NOT_OURS
    settings.persistence.diffbase_storage = _NoDiffBase()
    settings.process.ultimate_exiting_timeout = None  # kopf's end is not that of the process: `lives`
    settings.networking.error_backoffs = Backoff(1.0, 10.0)  # endless, so kopf never stops retrying
    settings.networking.connect_timeout = 10.0
    # kopf holds a page of a list, and each object until its worker has been idle for so long: by default whole lists.
    settings.watching.chunk_size = 100
    settings.queueing.idle_timeout = 0.05
    # If a streamed list (`sendInitialEvents`) ends before its bookmark, kopf 1.45.2 resumes the watch from the last
    # resourceVersion that it received. The list is unordered, so kopf misses older objects until they change.
    settings.watching.initial_streaming = False
    for group, version, plural in _LABELLED:
        settings.watching.label_selectors[group, version, plural] = _OURS


def login(settings: kopf.OperatorSettings, **_: Any) -> kopf.ConnectionInfo | None:
    """Credentials: a kubeconfig, or the pod's service account at the API server's address (no DNS is needed)."""
    if not os.environ.get("KUBECONFIG") and in_cluster():
        host, port = os.environ["KUBERNETES_SERVICE_HOST"], os.environ.get("KUBERNETES_SERVICE_PORT", "443")
        return kopf.ConnectionInfo(
            server=f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}",
            ca_path=str(_SERVICE_ACCOUNT / "ca.crt"),
            token=(_SERVICE_ACCOUNT / "token").read_text().strip(),
        )
    return kopf.login_with_kubeconfig(settings=settings)


def _starter(application: Application) -> Any:
    async def start(settings: kopf.OperatorSettings, **_: Any) -> None:
        configure(settings)
        await application.start()

    return start


def _waker(application: Application) -> Any:
    async def wake(event: kopf.RawEvent, **_: Any) -> None:
        metadata: Any = event["object"]["metadata"]
        network = (metadata.get("labels") or {}).get(labels.NETWORK)
        if event["type"] is None:
            application.listed()
        elif network:
            application.wake(metadata["namespace"], network)

    return wake


def _drift_seer(application: Application, kind: str) -> Any:
    async def see(event: kopf.RawEvent, **_: Any) -> None:
        raw: Any = event["object"]
        if event["type"] is None:
            application.listed()
        # Objects of a list do not say what they are.
        application.on_owned_object({**raw, "kind": kind}, deleted=event["type"] == _GONE)

    return see


def _cluster_object_seer(application: Application, kind: str) -> Any:
    async def see(event: kopf.RawEvent, **_: Any) -> None:
        metadata: Any = event["object"]["metadata"]
        if event["type"] is None:
            application.listed()
        is_drained = kind == "Node" and machine_view(event["object"]).cordoned
        is_edited = kind == "PersistentVolume" and event["type"] == "MODIFIED"  # its reclaim policy, for one
        if event["type"] == _GONE or metadata.get("deletionTimestamp") or is_drained or is_edited:
            application.cluster_object_changed(kind, metadata["name"])

    return see
