"""Drives a CCFBackup through its lifecycle: first the copy or its adoption, and then periodic verification."""

from dataclasses import replace
from datetime import datetime

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.domain.backups.adoption import decide_adoption, record_no_copy, search_due_at
from ccf_operator.domain.backups.conditions import awaits_adoption, is_finished, record_failure
from ccf_operator.domain.backups.copies import decide_copy
from ccf_operator.domain.backups.plan import BackupPlan, BackupView
from ccf_operator.domain.backups.verification import (
    decide_verification,
    is_verification_pending,
    record_verification,
    verification_due_at,
)
from ccf_operator.domain.backups.volume_snapshots import decide_volume_snapshot
from ccf_operator.domain.clock.future_times import without_future_times
from ccf_operator.domain.pending_events import Event

_PUBLISHED = (
    BackupReason.COPIED,
    BackupReason.ENDS_EARLY,
    BackupReason.ADOPTED,
    BackupReason.GONE,
    BackupReason.NAME_TAKEN,
    BackupReason.WHOLE,
    BackupReason.DAMAGED,
    BackupReason.TRYING_AGAIN,
    BackupReason.FAILED,
    *Failure,
)
"""The condition reasons that are also published as events."""


def decide_backup(view: BackupView) -> BackupPlan:
    """Return the next step for a backup. The same view always gives the same plan."""
    view = replace(view, status=without_future_times(view.status, view.now))
    if (plan := decide_adoption(view)) is not None:
        return plan
    if is_finished(view.status):
        return decide_verification(view)
    return decide_copy(view) if view.spec.destination.volume_snapshot is None else decide_volume_snapshot(view)


def due_at(spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None, now: datetime) -> datetime | None:
    """Return when the backup next needs a reconcile, or None if only a new verification `request` can cause one."""
    if awaits_adoption(status):
        return search_due_at(status, request, now)
    return verification_due_at(spec, status, request, now) if is_finished(status) else now


def is_busy(spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None) -> bool:
    """Return whether the backup needs frequent reconciles, instead of one at the time that `due_at` returns."""
    return is_verification_pending(spec, status, request) or not (is_finished(status) or awaits_adoption(status))


def record_refusal(status: CCFBackupStatus, why: str, now: datetime) -> CCFBackupStatus:
    """Return the status after the API server rejects a pod or a VolumeSnapshot. That counts as a failed attempt."""
    refused = status.model_copy(deep=True)
    if status.adoption is not None and status.adoption.pod is not None:
        record_no_copy(refused, BackupReport(problem=why), now)
    elif is_finished(status):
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
