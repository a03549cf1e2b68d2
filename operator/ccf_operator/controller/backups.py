"""Reconciles CCFBackups.

A backup has a worker while it is being copied or verified. Between two verifications it has only a timer, so it costs
no API requests.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus, Verification
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf import node_client
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import is_deleting, network_ref, spec_of, status_of, to_wire
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.controller.observe.node_poller import NODE_POLL_TIMEOUT
from ccf_operator.controller.observe.observer import Clock
from ccf_operator.domain.backups.conditions import is_finished
from ccf_operator.domain.backups.incremental import EarlierBackup, trusted_manifest
from ccf_operator.domain.backups.lifecycle import backup_events, decide_backup, due_at, record_refusal
from ccf_operator.domain.backups.plan import BackupEffect, BackupView, StartCopier, StartVerifier, TakeSnapshot
from ccf_operator.domain.backups.schedules import verified_backup
from ccf_operator.domain.backups.sources import primary_of, recovery_seqno
from ccf_operator.domain.backups.verification import is_verification_pending
from ccf_operator.domain.membership.volume_user import with_volume_user
from ccf_operator.domain.observation import PodView
from ccf_operator.kube.errors import KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing import pod_view, volume_snapshot_view
from ccf_operator.model import labels, logs, names
from ccf_operator.render.backup_pods import BackupOrder, backup_snapshot, copier_pod, verifier_pod

EVERY_SECONDS = 2.0
"""Seconds between two reconciles of a backup that is being copied or verified."""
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
    _tasks: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("backup"))
    _verifying: dict[str, str] = field(default_factory=dict)
    """Maps the UID of each backup that is being verified to the UID of its network."""
    _timers: dict[str, asyncio.TimerHandle] = field(default_factory=dict)

    def on_backup(self, raw: Raw) -> None:
        """Handle a listed, created or changed CCFBackup. Its worker starts only when work is due."""
        metadata = raw["metadata"]
        spec, status = (
            CCFBackupSpec.model_validate(raw["spec"]),
            CCFBackupStatus.model_validate(raw.get("status") or {}),
        )
        if (verified := verified_backup(metadata["name"], status)) is not None:
            self.metrics.backup_verified(metadata["uid"], metadata["namespace"], spec.network, verified)
        else:
            self.metrics.backup_gone(metadata["uid"])
        self._start_at(raw, due_at(spec, status, _verify_request(raw), self.clock()))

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
        if not await self._reconcile(*key):
            return EVERY_SECONDS
        self._verifying.pop(key.uid, None)
        return None

    async def _reconcile(self, namespace: str, name: str, uid: str) -> bool:
        """Decide, write the status, and then apply the plan. Return whether no work is left for now."""
        if self.withheld() is not None:
            return False
        raw = await self.gateway.get_backup(namespace, name)
        pods = tuple(pod_view(one) for one in await self.gateway.list_backup_pods(namespace, uid))
        if raw is None or raw["metadata"]["uid"] != uid or is_deleting(raw):
            self.metrics.backup_gone(uid)  # A restarted watch may have missed the deletion.
            for pod in pods:
                await self.gateway.delete_pod(namespace, pod.name, pod.uid)
            return True
        network = await self.gateway.get_network(namespace, raw["spec"]["network"])
        view = await self._observe(raw, network, pods)
        plan = decide_backup(view)
        if plan.status.verification.pod is not None:
            self._verifying[uid] = view.network_uid
        await self._write(raw, view.status, plan.status)
        for unneeded in plan.delete:
            await self.gateway.delete_pod(namespace, unneeded.name, unneeded.uid)
        if plan.create is not None and network is not None:
            manifest = await self._render(plan.create, BackupOrder(name, uid, view.spec, plan.status), network, view)
            try:
                await self.gateway.create(manifest)
            except Unavailable:
                raise
            except KubeError as error:
                why = f"The API server rejected the backup's {manifest['kind']}: {error}"
                await self._write(raw, plan.status, record_refusal(plan.status, why, view.now))
        if not is_finished(plan.status) or is_verification_pending(view.spec, plan.status, view.verify_request):
            return False
        due = due_at(view.spec, plan.status, view.verify_request, view.now)
        self._start_at(raw, view.now + POSTPONED_VERIFICATION_DELAY if due is not None and due <= view.now else due)
        return True

    async def _observe(self, raw: Raw, network: Raw | None, pods: tuple[PodView, ...]) -> BackupView:
        metadata, spec, snapshot = raw["metadata"], CCFBackupSpec.model_validate(raw["spec"]), None
        if spec.destination.volume_snapshot is not None:
            snapshot = await self.gateway.get_volume_snapshot(metadata["namespace"], metadata["name"])
        network_uid = network_ref(network).uid if network is not None else ""
        return BackupView(
            spec=spec,
            status=CCFBackupStatus.model_validate(raw.get("status") or {}),
            uid=metadata["uid"],
            network_spec=spec_of(network) if network is not None else None,
            network=status_of(network) if network is not None and not is_deleting(network) else None,
            network_uid=network_uid,
            another_is_being_verified=any(
                of == network_uid and uid != metadata["uid"] for uid, of in self._verifying.items()
            ),
            pods=pods,
            now=self.clock(),
            volume_snapshot=volume_snapshot_view(snapshot) if snapshot is not None else None,
            verify_request=_verify_request(raw),
        )

    async def _render(self, effect: BackupEffect, backup: BackupOrder, raw_network: Raw, view: BackupView) -> Raw:
        network, status = network_ref(raw_network), status_of(raw_network)
        spec = with_volume_user(spec_of(raw_network), status)
        match effect:
            case StartCopier(node):
                if backup.spec.verify is Verification.INCREMENTAL:
                    earlier = map(_earlier_backup, await self.gateway.list_backups(network.namespace))
                    backup = replace(backup, base=trusted_manifest(backup.spec, earlier))
                awaited = await _seqno_to_await(status) or recovery_seqno(status)
                return copier_pod(spec, network, self.image, node, backup, awaited, status.service.versions)
            case TakeSnapshot(volume):
                return backup_snapshot(network, volume, backup)
            case StartVerifier(pod):
                size = view.volume_snapshot.restore_size if view.volume_snapshot is not None else None
                return verifier_pod(spec, network, self.image, pod, backup, size)

    async def _write(self, raw: Raw, before: CCFBackupStatus, after: CCFBackupStatus) -> None:
        if after == before:
            return
        metadata = raw["metadata"]
        await self.gateway.write_backup_status(metadata["namespace"], metadata["name"], metadata["uid"], to_wire(after))
        key = f"{after.failures}/{after.verification.attempts}"
        for one in backup_events(before, after):
            try:
                await self.gateway.publish_event(
                    raw, reason=one.reason, note=one.message, warning=one.warning, action="Copy", key=key
                )
            except KubeError as error:  # The status has the same information.
                _log.warning("failed to publish event", reason=one.reason, error=str(error))


def _earlier_backup(raw: Raw) -> EarlierBackup:
    return EarlierBackup(
        datetime.fromisoformat(raw["metadata"]["creationTimestamp"]),
        CCFBackupSpec.model_validate(raw["spec"]),
        CCFBackupStatus.model_validate(raw.get("status") or {}),
    )


def _verify_request(raw: Raw) -> str | None:
    return (raw["metadata"].get("annotations") or {}).get(labels.VERIFY_REQUEST)


async def _seqno_to_await(network: NetworkStatus) -> int | None:
    """Return the seqno that a backup pod should wait for before it copies the ledger, or None if it should not wait.

    A backup includes only closed ledger files, and a snapshot makes CCF close the current file. If the network has a
    usable operator member, that member proposes the snapshot. Otherwise this function requests one from the primary, if
    its CCF version supports that. The result is None if no snapshot will be taken or the primary does not respond.

    The seqno is the latest one that the primary has committed. The high-water mark in the status is not used, because
    it can be a minute old.
    """
    member, primary = network.operator_member, primary_of(network)
    if primary is None or primary.pod_ip is None or primary.node_id is None:
        return None
    is_proposed = member is not None and member.usable
    if not is_proposed and not supports(version_or_none(primary.ccf_version) or ASSUMED, Capability.SNAPSHOT_CREATION):
        return None
    answers = await node_client.ask(
        primary.pod_ip, names.OPERATOR_PORT, expected_node_id=primary.node_id, timeout=NODE_POLL_TIMEOUT
    )
    if answers.commit is None:
        return None
    if not is_proposed:
        try:
            await node_client.create_snapshot(primary.pod_ip, names.OPERATOR_PORT, primary.node_id, NODE_POLL_TIMEOUT)
        except node_client.SnapshotRefused as error:
            _log.warning("snapshot refused, so the backup omits the open chunk", node=primary.name, error=str(error))
            return None
    return answers.commit.seqno
