"""The conditions of a backup, and the tries that it has."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupStatus
from ccf_operator.api.status import Condition, transition_time
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.domain.helper_pods.policy import BACKUP_BACKOFF

FAILURES = 6
"""Tries that may fail before a backup has."""
_FINAL = (BackupReason.FAILED, BackupReason.VOLUMES_NOT_SHARED)
"""Neither the access mode of a network nor the destination of a backup can change."""


def reason_of(status: CCFBackupStatus, kind: BackupCondition) -> str | None:
    """The reason of a condition, if it is set."""
    found = status.condition(kind)
    return found.reason if found is not None else None


def is_finished(status: CCFBackupStatus) -> bool:
    """Whether the backup is made, or given up."""
    complete = status.condition(BackupCondition.COMPLETE)
    return complete is not None and (complete.status == "True" or complete.reason in _FINAL)


def may_try(status: CCFBackupStatus, now: datetime) -> bool:
    """Whether the pause after the last failure is over."""
    return status.failed_at is None or now - status.failed_at >= BACKUP_BACKOFF.delay(status.failures)


def set_incomplete(status: CCFBackupStatus, reason: BackupReason | Failure, message: str, now: datetime) -> None:
    """The copy is not there."""
    _set(status, BackupCondition.COMPLETE, "False", reason, message, now)


def set_complete(status: CCFBackupStatus, message: str, now: datetime) -> None:
    """The copy is there, and nobody has read it so far."""
    status.completed_at = now
    _set(status, BackupCondition.COMPLETE, "True", BackupReason.COPIED, message, now)
    _set(status, BackupCondition.VERIFIED, "Unknown", BackupReason.NOT_READ, "it has not been read back", now)


def set_verified(status: CCFBackupStatus, damage: str | None, now: datetime) -> None:
    """The copy was read back; `damage` is what is wrong with it."""
    status.verified_at = now
    if damage is None:
        _set(status, BackupCondition.VERIFIED, "True", BackupReason.WHOLE, f"read back up to {status.tx_id}", now)
    else:
        _set(status, BackupCondition.VERIFIED, "False", BackupReason.DAMAGED, damage, now)


def record_content(status: CCFBackupStatus, report: BackupReport) -> None:
    """What the backup holds, as a pod has found it."""
    status.tx_id, status.recovery_count = report.tx_id, report.recovery_count
    status.service_key, status.bytes = report.service_key, report.bytes
    status.first_service_key, status.manifest_digest = report.first_service_key, report.manifest_digest


def record_failure(status: CCFBackupStatus, why: str, now: datetime, failure: Failure | None = None) -> None:
    """A try has failed. The reason is the kind of the failure, if it has one, as long as there are more."""
    status.failures, status.failed_at = status.failures + 1, now
    if status.failures < FAILURES:
        set_incomplete(status, failure or BackupReason.TRYING_AGAIN, why, now)
    else:
        set_incomplete(status, BackupReason.FAILED, f"{failure}: {why}" if failure is not None else why, now)


def _set(status: CCFBackupStatus, kind: BackupCondition, value: str, reason: str, message: str, now: datetime) -> None:
    since = transition_time(status.condition(kind), value, now)
    made = Condition(type=kind, status=value, reason=reason, message=message, last_transition_time=since)
    status.conditions = [*(one for one in status.conditions if one.type != kind), made]
