"""Reconciles CCFBackups.

A backup has a worker while it is being copied or verified. Between two verifications it has only a timer, so it costs
no API requests.
"""

import asyncio
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus, Verification
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf import node_client
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import is_deleting, network_ref, spec_of, status_of, to_wire
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.controller.observe.node_poller import NODE_POLL_TIMEOUT
from ccf_operator.controller.observe.observer import Clock
from ccf_operator.controller.observe.pod_times import PodTimes
from ccf_operator.controller.pod_creation import create_helper_pod, create_if_allowed
from ccf_operator.domain.backups.conditions import backup_health
from ccf_operator.domain.backups.lifecycle import backup_events, decide_backup, due_at, is_busy, record_refusal
from ccf_operator.domain.backups.origin import has_started, origin_of
from ccf_operator.domain.backups.plan import (
    BackupEffect,
    BackupView,
    StartCopier,
    StartFinder,
    StartVerifier,
    TakeSnapshot,
)
from ccf_operator.domain.backups.records import BackupRecord, trusted_manifest, verification_results
from ccf_operator.domain.backups.sources import can_close_chunk, recovery_seqno
from ccf_operator.domain.membership.volume_user import with_volume_user
from ccf_operator.domain.nodes.ledger_sources import primary_of
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.presentation.obstacles import explain_refusal
from ccf_operator.domain.volumes.snapshots import supports_snapshot_requests
from ccf_operator.kube.errors import Conflict, KubeError, NotFound, NotServed, Unavailable
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing.fields import moment
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.kube.parsing.storage import volume_snapshot_view
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels, names
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.backup_pods import BackupOrder, backup_snapshot, copier_pod, finder_pod, verifier_pod
from ccf_operator.render.object_metadata import with_object_metadata
from ccf_operator.runtime import logs

EVERY_SECONDS = 2.0
"""Seconds between two reconciles of a backup that is being copied or verified."""
CREATION_BACKOFF = Backoff(EVERY_SECONDS, 60.0)
"""Seconds before the next try after a temporary error prevented a pod or a VolumeSnapshot. It uses up no attempt."""
POSTPONED_VERIFICATION_DELAY = timedelta(minutes=1)
"""The delay before the next reconcile of a backup whose verification was postponed."""

_log = logs.get(__name__)


@dataclass
class Backups:
    """Runs the pods and VolumeSnapshots that create and verify backups."""

    gateway: Gateway
    image: str
    clock: Clock
    metrics: Metrics = field(default_factory=Metrics)
    withheld: Callable[[], str | None] = lambda: None
    """Returns the problem with the CCFBackup CRD, or None if there is none.

    Backups are not reconciled while there is a problem, because the API server would drop fields of their status.
    """
    allowed_secrets: AllowedSecrets = ALL_SECRETS
    _tasks: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("backup"))
    _pod_times: dict[str, PodTimes] = field(default_factory=dict)
    """Has an entry for the UID of each backup that is being copied or verified."""
    _verifying: dict[str, str] = field(default_factory=dict)
    """Maps the UID of each backup that is being verified to the UID of its network."""
    _postponed: dict[ObjectKey, str] = field(default_factory=dict)
    """Maps each backup whose verification is postponed to the UID of its network."""
    _failed_creations: Counter[str] = field(default_factory=Counter)
    """For the UID of a backup, how many consecutive creations have failed with a temporary error."""
    _timers: dict[str, asyncio.TimerHandle] = field(default_factory=dict)

    def on_backup(self, raw: Raw) -> None:
        """Handle a listed, created or changed CCFBackup. Its worker starts only when work is due."""
        metadata = raw["metadata"]
        backup = backup_record(raw)
        if backup.is_verified:
            self.metrics.backup_verified(metadata["namespace"], backup)
        else:
            self.metrics.backup_gone(metadata["uid"])
        now = self.clock()
        due = due_at(backup.spec, backup.status, _verify_request(raw), now)
        lacks_health = backup.status.observed_generation != metadata.get("generation")
        self._start_at(raw, now if lacks_health or _lacks_annotation(raw, backup.spec, backup.status) else due)

    def backup_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackup."""
        self.metrics.backup_gone(raw["metadata"]["uid"])
        self._start_at(raw, None)

    def on_pod(self, raw: Raw) -> None:
        """Reconcile the backup that a pod belongs to, if any, even if that backup is finished or deleted."""
        metadata = raw["metadata"]
        uid = (metadata.get("labels") or {}).get(labels.BACKUP_UID)
        name = (metadata.get("annotations") or {}).get(labels.BACKUP)
        if uid and name and not is_deleting(raw):
            self._start(ObjectKey(metadata["namespace"], name, uid))

    def _start_at(self, raw: Raw, due: datetime | None) -> None:
        key = ObjectKey.of(raw)
        self._postponed.pop(key, None)
        if (timer := self._timers.pop(key.uid, None)) is not None:
            timer.cancel()
        if due is None:
            return
        if (seconds := (due - self.clock()).total_seconds()) > 0:
            self._timers[key.uid] = asyncio.get_running_loop().call_later(seconds, self._start, key)
        else:
            self._start(key)

    def _start(self, key: ObjectKey) -> None:
        self._tasks.start_or_wake(key, lambda: self._worker(key))

    async def close(self) -> None:
        """Stop all timers and workers."""
        for timer in self._timers.values():
            timer.cancel()
        await self._tasks.close()

    def _worker(self, key: ObjectKey) -> PollingWorker:
        log = _log.bind(namespace=key.namespace, backup=key.name)
        return PollingWorker(partial(self._poll, key), EVERY_SECONDS, log, "failed to reconcile backup")

    async def _poll(self, key: ObjectKey) -> float | None:
        try:
            if not await self._reconcile(*key):
                return EVERY_SECONDS
        except Conflict, NotFound:  # The backup changed or was deleted during the reconcile.
            return EVERY_SECONDS
        except Unavailable as error:
            if not (failures := self._failed_creations[key.uid]):
                raise
            _log.warning("failed to reconcile backup", namespace=key.namespace, backup=key.name, error=str(error))
            return CREATION_BACKOFF.delay(failures)
        del self._failed_creations[key.uid]
        if (network_uid := self._verifying.pop(key.uid, None)) is not None:
            self._resume_postponed(network_uid)
        return None

    def _resume_postponed(self, network_uid: str) -> None:
        """Start the next verification of a network's backups now. Many are due at once after a cluster restore."""
        if (key := next((one for one, of in self._postponed.items() if of == network_uid), None)) is not None:
            del self._postponed[key]
            self._start(key)

    async def _reconcile(self, namespace: str, name: str, uid: str) -> bool:
        """Decide, write the status, and then apply the plan. Return whether no work is left for now."""
        if self.withheld() is not None:
            return False
        raw = await self.gateway.find(labels.BACKUP_KIND, namespace, name)
        pods = tuple(pod_view(one) for one in await self.gateway.list_backup_pods(namespace, uid))
        if raw is None or raw["metadata"]["uid"] != uid or is_deleting(raw):
            self._pod_times.pop(uid, None)
            self.metrics.backup_gone(uid)  # A restarted watch may have missed the deletion.
            for pod in pods:
                await self.gateway.delete_pod(namespace, pod.name, pod.uid)
            return True
        network = await self.gateway.get_network(namespace, raw["spec"]["network"])
        pods = self._pod_times.setdefault(uid, PodTimes()).corrected(pods, self.clock())
        view = await self._observe(raw, network, pods)
        plan = decide_backup(view)
        if plan.status.verification.pod is not None:
            self._verifying[uid] = view.network_uid
        raw = await self._write(raw, plan.status)
        if _lacks_annotation(raw, view.spec, plan.status):
            raw = await self._annotate(raw)
        for unneeded in plan.delete:
            await self.gateway.delete_pod(namespace, unneeded.name, unneeded.uid)
        if plan.create is not None:
            manifest = await self._render(plan.create, BackupOrder(name, uid, view.spec, plan.status), network, view)
            why = await self._create(raw, manifest, view)
            del self._failed_creations[uid]
            if why is not None:
                await self._write(raw, record_refusal(plan.status, why, view.now))
        if is_busy(view.spec, plan.status, view.verify_request):
            return False
        self._pod_times.pop(uid, None)
        due = due_at(view.spec, plan.status, view.verify_request, view.now)
        if due is not None and due <= view.now:
            self._start_at(raw, view.now + POSTPONED_VERIFICATION_DELAY)
            self._postponed[ObjectKey.of(raw)] = view.network_uid
        else:
            self._start_at(raw, due)
        return True

    async def _create(self, raw: Raw, manifest: Raw, view: BackupView) -> str | None:
        """Create a pod or a VolumeSnapshot. Return why it was rejected, or None if it was not. Raises Unavailable."""
        kind, name = manifest["kind"], manifest["metadata"]["name"]
        manifest = with_object_metadata(manifest, view.network_spec)
        try:
            if kind == "Pod":
                pods = view.network_spec.pods if view.network_spec is not None and view.network is not None else None
                create = partial(create_if_allowed, self.gateway, self.allowed_secrets, self.gateway.create)
                await create_helper_pod(self.gateway, create, manifest, pods)
            else:
                await self.gateway.create(manifest)
        except KubeError as error:
            reason = reason_of(error)
            details = explain_refusal(f"{kind} {name}", view.namespace, reason, error.message, view.now)
            why = f"The backup's {kind} was rejected. {details}"
            if not isinstance(error, Unavailable):
                return why
            self._failed_creations[view.uid] += 1
            if reason is ObstacleReason.WEBHOOK_FAILED:  # The outage of a webhook must not use up the attempts.
                await self.gateway.publish_event(raw, reason=EventReason.REFUSED, note=why, warning=True, key=name)
            raise
        return None

    async def _annotate(self, raw: Raw) -> Raw:
        """Mark a backup as started, and return it. Its status must be written first, or it would look recreated."""
        namespace, name, uid = ObjectKey.of(raw)
        try:
            annotated = await self.gateway.annotate_backup(namespace, name, uid, {labels.STARTED_AS: name})
        except Unavailable:
            raise
        except KubeError as error:  # A backup without the annotation is better than no backup.
            _log.warning("failed to annotate backup", namespace=namespace, backup=name, error=str(error))
            return raw
        # If another operator has changed the status, keep the old version, so that a later write conflicts.
        return annotated if annotated.get("status") == raw.get("status") else raw

    async def _observe(self, raw: Raw, network: Raw | None, pods: tuple[PodView, ...]) -> BackupView:
        metadata, spec, snapshot = raw["metadata"], CCFBackupSpec.model_validate(raw["spec"]), None
        is_snapshot_unknown = False
        if spec.destination.volume_snapshot is not None:
            try:
                snapshot = await self.gateway.find(labels.VOLUME_SNAPSHOT_KIND, metadata["namespace"], metadata["name"])
            except NotServed:
                is_snapshot_unknown = True
        network_uid = network_ref(network).uid if network is not None else ""
        return BackupView(
            spec=spec,
            status=CCFBackupStatus.model_validate(raw.get("status") or {}),
            uid=metadata["uid"],
            name=metadata["name"],
            namespace=metadata["namespace"],
            origin=origin_of(
                metadata["name"],
                spec,
                moment(metadata.get("creationTimestamp")) or self.clock(),
                metadata.get("labels") or {},
                metadata.get("annotations") or {},
            ),
            network_spec=spec_of(network) if network is not None else None,
            network=status_of(network) if network is not None and not is_deleting(network) else None,
            network_uid=network_uid,
            another_is_being_verified=any(
                of == network_uid and uid != metadata["uid"] for uid, of in self._verifying.items()
            ),
            pods=pods,
            now=self.clock(),
            volume_snapshot=volume_snapshot_view(snapshot) if snapshot is not None else None,
            is_snapshot_unknown=is_snapshot_unknown,
            verify_request=_verify_request(raw),
        )

    async def _render(
        self, effect: BackupEffect, backup: BackupOrder, raw_network: Raw | None, view: BackupView
    ) -> Raw:
        if raw_network is None or view.network is None:
            assert isinstance(effect, StartFinder), "every other effect requires the network"
            return finder_pod(None, NetworkRef(view.spec.network, view.namespace, ""), self.image, effect.pod, backup)
        network, status = network_ref(raw_network), status_of(raw_network)
        spec = with_volume_user(spec_of(raw_network), status)
        match effect:
            case StartCopier(node):
                is_incremental = backup.spec.verify is Verification.INCREMENTAL
                if is_incremental or backup.spec.schedule is not None:
                    earlier = [
                        backup_record(one) for one in await self.gateway.list_all(labels.BACKUP_KIND, network.namespace)
                    ]
                    base = trusted_manifest(backup.spec, earlier, status.service.public_key) if is_incremental else None
                    intact, damaged = verification_results(backup.spec, earlier)
                    backup = replace(backup, base=base, intact=intact, damaged=damaged)
                awaited, needs_proposal = recovery_seqno(status), False
                if can_close_chunk(spec, status):
                    awaited = await _committed_seqno(status) or awaited
                    needs_proposal = not await _request_snapshot(status)
                return copier_pod(
                    spec,
                    network,
                    self.image,
                    node,
                    backup,
                    awaited,
                    status.service.versions,
                    status.volumes,
                    needs_proposal=needs_proposal,
                )
            case TakeSnapshot(volume):
                return backup_snapshot(network, volume, backup)
            case StartVerifier(pod):
                size = view.volume_snapshot.restore_size if view.volume_snapshot is not None else None
                return verifier_pod(spec, network, self.image, pod, backup, size)
            case StartFinder(pod):
                return finder_pod(spec, network, self.image, pod, backup)

    async def _write(self, raw: Raw, status: CCFBackupStatus) -> Raw:
        """Write the status and return the stored backup. Raises Conflict if the backup has changed since `raw`."""
        backup = backup_record(raw)
        before, health = backup.status, backup_health(status, backup.spec.verify, self.clock())
        after = status.with_health(health, before, raw["metadata"].get("generation"))
        if after == before:
            return raw
        stored = await self.gateway.write_status(labels.BACKUP_KIND, raw, to_wire(after))
        key = f"{after.failures}/{after.verification.attempts}"
        for one in backup_events(before, after):
            try:
                await self.gateway.publish_event(
                    raw, reason=one.reason, note=one.message, warning=one.warning, action="Copy", key=key
                )
            except KubeError as error:  # The status has the same information.
                _log.warning("failed to publish event", reason=one.reason, error=str(error))
        return stored


def backup_record(raw: Raw) -> BackupRecord:
    """Parse a CCFBackup."""
    return BackupRecord.of(
        raw["metadata"]["name"],
        str(raw["metadata"]["uid"]),
        CCFBackupSpec.model_validate(raw["spec"]),
        CCFBackupStatus.model_validate(raw.get("status") or {}),
    )


def _lacks_annotation(raw: Raw, spec: CCFBackupSpec, status: CCFBackupStatus) -> bool:
    metadata = raw["metadata"]
    return has_started(spec, status) and (metadata.get("annotations") or {}).get(labels.STARTED_AS) != metadata["name"]


def _verify_request(raw: Raw) -> str | None:
    return (raw["metadata"].get("annotations") or {}).get(labels.VERIFY_REQUEST)


async def _committed_seqno(network: NetworkStatus) -> int | None:
    """Return the last committed seqno, which a backup that begins now must reach.

    The high-water mark in the status can be a minute old, so it counts only if the primary does not respond.
    """
    primary, mark = primary_of(network), network.high_water_mark
    if primary is not None and primary.pod_ip is not None and primary.node_id is not None:
        answers = await node_client.ask(
            primary.pod_ip, names.OPERATOR_PORT, expected_node_id=primary.node_id, timeout=NODE_POLL_TIMEOUT
        )
        if answers.commit is not None:
            return answers.commit.seqno
    return mark.tx_id.seqno if mark is not None else None


async def _request_snapshot(network: NetworkStatus) -> bool:
    """Ask the primary for a snapshot, which closes the open ledger chunk. Return whether it accepted the request.

    Unlike a proposal of the operator member, this request never waits for votes.
    """
    primary = primary_of(network)
    if primary is None or primary.pod_ip is None or primary.node_id is None or not supports_snapshot_requests(primary):
        return False
    try:
        await node_client.create_snapshot(primary.pod_ip, names.OPERATOR_PORT, primary.node_id, NODE_POLL_TIMEOUT)
    except node_client.SnapshotRefused as error:
        _log.warning("snapshot request refused", node=primary.name, error=str(error))
        return False
    return True
