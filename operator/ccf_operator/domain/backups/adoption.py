"""Connects a CCFBackup to a stored copy that it did not create.

A recreated CCFBackup never takes a copy and never applies retention. It adopts the copy with its name, or is marked as
gone. A finder pod reads the copy's manifest, so an adoption needs neither a CCF node nor the CCFNetwork.

Any other CCFBackup may also find its name in use. It never counts that copy as a new one.
"""

from __future__ import annotations

from datetime import UTC, datetime

from ccf_operator.api.backup import AdoptionStatus, BackupReason, CCFBackupStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.backup_report import BackupReport, ExistingBackup
from ccf_operator.domain.backups.conditions import (
    awaits_adoption,
    is_finished,
    record_content,
    set_adopted,
    set_incomplete,
)
from ccf_operator.domain.backups.origin import Origin
from ccf_operator.domain.backups.plan import SNAPSHOTS_NOT_SERVED, BackupPlan, BackupView, StartFinder, plan_backup_pod
from ccf_operator.domain.backups.pod_reports import report_of
from ccf_operator.domain.backups.sources import SERVING, find_obstacle
from ccf_operator.domain.helper_pods.lifecycle import WantedPod
from ccf_operator.domain.helper_pods.policy import SEARCH_BACKOFF, Kind
from ccf_operator.domain.observation import VolumeSnapshotView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model import names
from ccf_operator.model.backup_names import scheduled_time

MISSES = 6
"""The number of searches for a copy that is gone. A restore tool may bring back the copy later than the CCFBackup."""

_SEARCHING = "This CCFBackup was recreated without its status. The operator is looking for its stored copy."
_SHARED_SCHEDULE = (
    "If that network is a drill, take a manual backup of this network to the same destination, which stops the drill's "
    "backups. Otherwise, choose another destination."
)
"""A drill with the same schedule can take every name first. It is refused only after production has written again."""


def decide_adoption(view: BackupView) -> BackupPlan | None:
    """Return the next step in the search for a stored copy, or None if the backup does not need a search."""
    status = view.status.model_copy(deep=True)
    if view.origin is Origin.RECREATED and not status.conditions:
        status.adoption = AdoptionStatus(recreated=True)
        set_incomplete(status, BackupReason.ADOPTING, _SEARCHING, view.now)
    if awaits_adoption(status):
        return _search(view, status)
    if is_finished(status) or status.attempts or view.spec.destination.volume_snapshot is not None:
        return None
    if not is_network_new(view.network) or (obstacle := find_obstacle(view)) is None:
        if status.adoption is None:
            return None
        status.adoption = None  # From now on, the copier checks whether the name is in use.
        return plan_backup_pod(view, status, None)
    if status.adoption is None and view.origin is not Origin.UNKNOWN:
        return None
    # A GitOps tool may have applied the manifest of an old backup to a new cluster.
    status.adoption = status.adoption or AdoptionStatus()
    set_incomplete(status, *obstacle, view.now)
    return _search(view, status)


def is_search_pending(status: CCFBackupStatus, request: str | None) -> bool:
    """Return whether a search is running or must start now. `request` is the verification request annotation."""
    adoption = status.adoption
    if adoption is None or status.completed_at is not None:
        return False
    return adoption.pod is not None or adoption.ended_at is None or request not in (None, adoption.request)


def search_due_at(status: CCFBackupStatus, request: str | None, now: datetime) -> datetime | None:
    """Return when the next search for the stored copy is due, or None if only a new `request` starts one."""
    adoption = status.adoption
    if is_search_pending(status, request):
        return now
    if adoption is None or adoption.ended_at is None or status.completed_at is not None:
        return None
    if adoption.misses >= (MISSES if adoption.recreated else 1):
        return None
    return adoption.ended_at + SEARCH_BACKOFF.delay(adoption.misses or adoption.attempts)


def _search(view: BackupView, status: CCFBackupStatus) -> BackupPlan:
    adoption, due = status.adoption, search_due_at(status, view.verify_request, view.now)
    assert adoption is not None, "the caller has started the adoption"
    if adoption.pod is None and due is not None and due <= view.now:
        adoption.attempts, adoption.request = adoption.attempts + 1, view.verify_request
        if view.spec.destination.volume_snapshot is None:
            adoption.pod = names.finder(view.uid, adoption.attempts)
        else:
            _search_snapshot(status, view)
    pod = next((one for one in view.pods if one.name == adoption.pod), None)
    if pod is not None and (report := report_of(Kind.VERIFIER, pod, view.now)) is not None:
        if report.existing is not None:
            record_existing(status, view, report.existing)
        else:
            record_no_copy(status, report, view.now)
    name = adoption.pod
    return plan_backup_pod(view, status, WantedPod(name, StartFinder(name)) if name is not None else None)


def _search_snapshot(status: CCFBackupStatus, view: BackupView) -> None:
    snapshot, about = view.volume_snapshot, f"VolumeSnapshot {view.name}"
    if view.is_snapshot_unknown:
        report = BackupReport(problem=SNAPSHOTS_NOT_SERVED)
    elif snapshot is None:
        report = BackupReport(verified=False, problem=f"{about} does not exist.")
    elif not is_backup_snapshot(view, snapshot):
        report = BackupReport(verified=False, problem=f"{about} is not a backup of network {view.spec.network}.")
    elif not snapshot.ready:
        report = BackupReport(problem=join_sentences(f"{about} is not ready to use.", snapshot.error))
    else:
        _adopt(status, view, snapshot.taken_at or view.now, BackupReason.ADOPTED)
        return
    record_no_copy(status, report, view.now)


def is_backup_snapshot(view: BackupView, snapshot: VolumeSnapshotView) -> bool:
    """Return whether the operator took this VolumeSnapshot for any backup of a network with this name."""
    return snapshot.backup_uid is not None and snapshot.network == view.spec.network


def record_no_copy(status: CCFBackupStatus, report: BackupReport, now: datetime) -> None:
    """Record a search without a result. The copy is gone only if the destination could be read."""
    adoption = status.adoption
    assert adoption is not None, "the caller has started the adoption"
    adoption.pod, adoption.ended_at = None, now
    is_missing = report.verified is False
    if is_missing or adoption.misses:
        adoption.misses += 1
    if not adoption.recreated:
        return
    if is_missing:
        message = join_sentences(
            "The stored copy of this recreated CCFBackup is gone.",
            report.problem,
            "The operator takes no new copy under an old name. To take a backup, create a CCFBackup with another name.",
        )
        set_incomplete(status, BackupReason.GONE, message, now)
    elif not adoption.misses:
        cause = ": ".join(filter(None, (report.failure, report.problem)))
        set_incomplete(status, BackupReason.ADOPTING, join_sentences(_SEARCHING, f"It will retry: {cause}"), now)


def record_existing(status: CCFBackupStatus, view: BackupView, existing: ExistingBackup) -> None:
    """Record that the destination has a backup with this name, which another CCFBackup object created."""
    recreated, reason = awaits_adoption(status), None
    # A restore tool can move an object to another namespace.
    if existing.network == view.spec.network and (recreated or existing.namespace == view.namespace):
        reason = BackupReason.ADOPTED if recreated else _reason_for_new(view, existing.network_uid == view.network_uid)
    if reason is not None:
        record_content(status, existing.content)
        _adopt(status, view, existing.created_at, reason)
        return
    problem = (
        f"The destination already has a different backup named {view.name}, which belongs to another CCFNetwork "
        f"({existing.namespace}/{existing.network} with UID {existing.network_uid})."
    )
    if status.adoption is not None:
        record_no_copy(status, BackupReport(verified=False, problem=problem), view.now)
    if not recreated:
        advice = _SHARED_SCHEDULE if view.spec.schedule is not None else "Choose another name or another destination."
        set_incomplete(status, BackupReason.FAILED, f"{problem} {advice}", view.now)


def adopt_earlier_snapshot(status: CCFBackupStatus, view: BackupView, snapshot: VolumeSnapshotView) -> bool:
    """Handle a VolumeSnapshot that has the name of a new backup. Return False if the backup must fail."""
    if not is_backup_snapshot(view, snapshot):
        return False
    if not snapshot.ready:
        if not is_network_new(view.network) or (obstacle := find_obstacle(view)) is None:
            return False
        set_incomplete(status, *obstacle, view.now)
        return True
    is_same_network = view.network is not None and view.network.volume(snapshot.volume or "") is not None
    if (reason := _reason_for_new(view, is_same_network)) is None:
        return False
    status.snapshot_source = None
    _adopt(status, view, snapshot.taken_at or view.now, reason)
    return True


def _reason_for_new(view: BackupView, is_same_network: bool) -> BackupReason | None:
    """Return how a backup that is not known to be recreated adopts the copy with its name, or None if it must not.

    A network that has never been open cannot have been meant for a new backup. Otherwise, the author of a manual backup
    may expect a new copy, so that backup must not become complete. A schedule in another cluster can produce the same
    names, so a scheduled backup adopts only a copy of this CCFNetwork object.
    """
    if is_network_new(view.network):
        return BackupReason.ADOPTED
    if view.spec.schedule is None:
        return BackupReason.NAME_TAKEN
    return BackupReason.ADOPTED if is_same_network else None


def is_network_new(network: NetworkStatus | None) -> bool:
    """Return whether the CCFNetwork is missing, or has not been open since it was created."""
    if network is None:
        return True
    return network.phase not in SERVING and (network.service.opened_at is None or network.adopted is not None)


def _adopt(status: CCFBackupStatus, view: BackupView, created_at: datetime, reason: BackupReason) -> None:
    """Record the adoption of a copy. Its age counts from `created_at`, so that it does not pass for a new backup."""
    schedule = view.spec.schedule
    due = scheduled_time(schedule.name, view.name) if schedule is not None else None
    # A pod's clock can be wrong, and a storage driver can report the time at which it imported a snapshot.
    if due is not None and (created_at > view.now or view.spec.destination.volume_snapshot is not None):
        created_at = min(created_at, due)
    adoption = status.adoption = status.adoption or AdoptionStatus()
    adoption.pod, adoption.ended_at, adoption.adopted_at = None, view.now, view.now
    created_at = min(created_at, view.now)
    time = f"{created_at.astimezone(UTC):%Y-%m-%d %H:%M:%S} UTC"
    message = f"The operator adopted the stored backup from {time}. It took no new copy."
    if reason is BackupReason.NAME_TAKEN:
        message = (
            f"The operator took no new copy, because a backup from {time} already has this name. The status describes "
            "that backup. To take a backup, create a CCFBackup with another name."
        )
    set_adopted(status, reason, message, created_at, view.now)
