"""Sets and reads the conditions of a CCFBackup, and counts its failed attempts."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from ccf_operator.api.backup import AttemptFailure, BackupCondition, BackupReason, CCFBackupStatus, Verification
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.status import Condition, transition_time
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.domain.helper_pods.policy import BACKUP_BACKOFF

FAILURES = 6
"""The number of failed attempts after which a backup fails permanently."""
_FINAL = (
    BackupReason.ENDS_EARLY,
    BackupReason.FAILED,
    BackupReason.GONE,
    BackupReason.NAME_TAKEN,
    BackupReason.VOLUMES_NOT_SHARED,
    Failure.OTHER_BRANCH,
)
"""The reasons that end a backup. Neither a network's access mode nor a backup's destination can be changed."""


def reason_of(status: CCFBackupStatus, kind: BackupCondition) -> str | None:
    """Return the reason of a condition, or None if the condition is not set."""
    found = status.condition(kind)
    return found.reason if found is not None else None


def is_finished(status: CCFBackupStatus) -> bool:
    """Return whether the backup is complete or has failed permanently."""
    complete = status.condition(BackupCondition.COMPLETE)
    return complete is not None and (complete.status == "True" or complete.reason in _FINAL)


def awaits_adoption(status: CCFBackupStatus) -> bool:
    """Return whether the backup was recreated and has no stored copy: the search is unfinished, or the copy is gone."""
    return status.adoption is not None and status.adoption.recreated and not status.is_adopted


def is_backoff_over(status: CCFBackupStatus, now: datetime) -> bool:
    """Return whether the backoff after the last failure has elapsed."""
    return status.failed_at is None or now - status.failed_at >= BACKUP_BACKOFF.delay(status.failures)


def set_incomplete(status: CCFBackupStatus, reason: BackupReason | Failure, message: str, now: datetime) -> None:
    """Set the Complete condition to False."""
    _set(status, BackupCondition.COMPLETE, "False", reason, message, now)


def set_complete(status: CCFBackupStatus, message: str, now: datetime) -> None:
    """Mark the backup as complete and not yet verified."""
    status.completed_at = now
    _set(status, BackupCondition.COMPLETE, "True", BackupReason.COPIED, message, now)
    _set(status, BackupCondition.VERIFIED, "Unknown", BackupReason.NOT_READ, "The backup has not been verified.", now)


def set_adopted(status: CCFBackupStatus, reason: BackupReason, message: str, made_at: datetime, now: datetime) -> None:
    """Mark the backup as an existing copy that is not yet verified. It is complete only if the reason is Adopted."""
    set_complete(status, message, now)
    status.completed_at = made_at
    _set(status, BackupCondition.COMPLETE, str(reason is BackupReason.ADOPTED), reason, message, now)


def set_verified(status: CCFBackupStatus, damage: str | None, now: datetime) -> None:
    """Record the result of a verification. `damage` is the problem that it found, or None if the backup is intact."""
    status.verified_at = now
    if damage is None:
        message = f"The backup is intact up to transaction {status.tx_id}."
        _set(status, BackupCondition.VERIFIED, "True", BackupReason.WHOLE, message, now)
    else:
        _set(status, BackupCondition.VERIFIED, "False", BackupReason.DAMAGED, damage, now)


def record_content(status: CCFBackupStatus, report: BackupReport) -> None:
    """Copy the description of the backup's content from a pod's report to the status."""
    status.tx_id, status.recovery_count = report.tx_id, report.recovery_count
    status.service_key, status.bytes = report.service_key, report.bytes
    status.first_service_key, status.manifest_digest = report.first_service_key, report.manifest_digest


def record_failure(status: CCFBackupStatus, why: str, now: datetime, failure: Failure | None = None) -> None:
    """Record a failed attempt. While retries remain, the condition's reason is `failure`, if it is given."""
    status.failures, status.failed_at = status.failures + 1, now
    status.last_failure = AttemptFailure(reason=failure or BackupReason.FAILED, message=why)
    if status.failures < FAILURES or failure in _FINAL:
        set_incomplete(status, failure or BackupReason.TRYING_AGAIN, why, now)
    else:
        set_incomplete(status, BackupReason.FAILED, f"{failure}: {why}" if failure is not None else why, now)


def backup_health(status: CCFBackupStatus, verify: Verification, now: datetime) -> Condition | None:
    """Return the Reconciling or Stalled condition of a backup, or None if it is healthy.

    The cause goes into the message.
    """
    pending = partial(HealthCondition.RECONCILING.because, "BackupPending", since=now)
    failed = partial(HealthCondition.STALLED.because, "BackupUnusable", since=now)
    complete, verified = status.condition(BackupCondition.COMPLETE), status.condition(BackupCondition.VERIFIED)
    for one in (complete, verified):
        if one is not None and one.status == "False":
            return (failed if is_finished(status) else pending)(f"{one.reason}: {one.message}")
    if status.verification.failures >= FAILURES:
        return failed(f"The backup could not be read: {status.verification.problem}")
    # An adopted backup is verified only after its network exists, and a later sync wave may create that network.
    if verified is not None and verified.status != "True" and verify is not Verification.NONE and not status.is_adopted:
        return pending(verified.message)
    return None


def _set(status: CCFBackupStatus, kind: BackupCondition, value: str, reason: str, message: str, now: datetime) -> None:
    since = transition_time(status.condition(kind), value, now)
    condition = Condition(type=kind, status=value, reason=reason, message=message, last_transition_time=since)
    status.conditions = [*(one for one in status.conditions if one.type != kind), condition]
