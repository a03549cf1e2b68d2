"""Drives a CCFBackup through its lifecycle: first the copy, and then periodic verification."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.domain.backups.conditions import is_finished, record_failure
from ccf_operator.domain.backups.copies import decide_copy
from ccf_operator.domain.backups.plan import BackupPlan, BackupView
from ccf_operator.domain.backups.verification import decide_verification, record_verification, verification_due_at
from ccf_operator.domain.backups.volume_snapshots import decide_volume_snapshot
from ccf_operator.domain.pending_events import Event

_PUBLISHED = (
    BackupReason.COPIED,
    BackupReason.WHOLE,
    BackupReason.DAMAGED,
    BackupReason.TRYING_AGAIN,
    BackupReason.FAILED,
    *Failure,
)
"""The condition reasons that are also published as events."""


def decide_backup(view: BackupView) -> BackupPlan:
    """Return the next step for a backup. The same view always gives the same plan."""
    if is_finished(view.status):
        return decide_verification(view)
    return decide_copy(view) if view.spec.destination.volume_snapshot is None else decide_volume_snapshot(view)


def due_at(spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None, now: datetime) -> datetime | None:
    """Return when the backup next needs a reconcile, or None if only a new verification `request` can cause one."""
    return verification_due_at(spec, status, request, now) if is_finished(status) else now


def record_refusal(status: CCFBackupStatus, why: str, now: datetime) -> CCFBackupStatus:
    """Return the status after the API server rejects a pod or a VolumeSnapshot. That counts as a failed attempt."""
    refused = status.model_copy(deep=True)
    if is_finished(status):
        record_verification(refused, BackupReport(problem=why), now)
    else:
        refused.snapshot_source = None
        record_failure(refused, why, now)
    return refused


def backup_events(before: CCFBackupStatus, after: CCFBackupStatus) -> list[Event]:
    """Return the events for a status change: completion, the result of a verification, and each failure."""
    events = [
        Event(EventReason(now.reason), now.message, warning=now.status == "False")
        for now in after.conditions
        if now.reason in _PUBLISHED
        and (now != before.condition(BackupCondition(now.type)) or after.failures > before.failures)
    ]
    if after.verification.failures > before.verification.failures:
        events.append(Event(EventReason.VERIFICATION_FAILED, after.verification.problem or "", warning=True))
    return events
