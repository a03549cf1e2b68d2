"""Decides when to verify a completed backup, either periodically or on request, and records the result."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus, Verification
from ccf_operator.contract.backup_report import BackupReport
from ccf_operator.domain.backups.adoption import is_backup_snapshot, is_search_pending
from ccf_operator.domain.backups.conditions import awaits_adoption, record_content, set_verified
from ccf_operator.domain.backups.plan import (
    SNAPSHOTS_NOT_SERVED,
    BackupPlan,
    BackupView,
    StartVerifier,
    plan_backup_pod,
)
from ccf_operator.domain.backups.pod_reports import report_of
from ccf_operator.domain.backups.sources import SERVING
from ccf_operator.domain.helper_pods.lifecycle import WantedPod
from ccf_operator.domain.helper_pods.policy import BACKUP_BACKOFF, Kind
from ccf_operator.model import names
from ccf_operator.model.clock_skew import is_in_future


def is_verification_pending(spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None) -> bool:
    """Return whether a completed backup is being verified, or must be verified now regardless of the interval.

    It must be verified now if `request`, the value of the annotation that requests a verification, is new. A
    VolumeSnapshot backup that was never verified must be too, unless the spec turns verification off. For a recreated
    backup that has no copy, the result is whether the search for that copy is pending.
    """
    if awaits_adoption(status):
        return is_search_pending(status, request)
    last = status.verification
    unverified = status.snapshot_source is not None and spec.verify is not Verification.NONE and not last.attempts
    return status.completed_at is not None and (
        last.pod is not None or request not in (None, last.request) or unverified
    )


def verification_due_at(
    spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None, now: datetime
) -> datetime | None:
    """Return when the next verification is due: `now` if one is pending, or None if only a `request` starts one."""
    last = status.verification
    if is_verification_pending(spec, status, request):
        return now
    if status.completed_at is None or spec.verify is Verification.NONE:
        return None
    if last.failures and last.ended_at is not None:
        return last.ended_at + BACKUP_BACKOFF.delay(last.failures)
    if _is_newly_adopted(status):
        return now
    if not spec.verify_interval:
        return None
    checked_at = status.verified_at or status.completed_at
    return now if is_in_future(checked_at, now) else checked_at + spec.verify_interval


def decide_verification(view: BackupView) -> BackupPlan:
    """Return the next step for a finished backup. All of its pods are deleted except the current verifier."""
    status = view.status.model_copy(deep=True)
    verification = status.verification
    due = verification_due_at(view.spec, status, view.verify_request, view.now)
    if verification.pod is None and due is not None and due <= view.now and not _is_postponed(view):
        verification.attempts += 1
        verification.pod, verification.request = names.verifier(view.uid, verification.attempts), view.verify_request
    pod = next((one for one in view.pods if one.name == verification.pod), None)
    if verification.pod is not None:
        report = report_of(Kind.VERIFIER, pod, view.now) if pod is not None else _report_without_pod(view)
        if report is not None:
            record_verification(status, report, view.now)
    name = verification.pod
    return plan_backup_pod(view, status, WantedPod(name, StartVerifier(name)) if name is not None else None)


def record_verification(status: CCFBackupStatus, report: BackupReport, now: datetime) -> None:
    """Record the result of a verification. If the verifier could not read the backup, it does not count as damaged."""
    verification = status.verification
    verification.pod, verification.ended_at = None, now
    if report.verified is None:
        verification.failures += 1
        verification.problem = ": ".join(filter(None, (report.failure, report.problem)))
        return
    verification.failures, verification.problem = 0, None
    if report.verified and status.tx_id is None:
        record_content(status, report)
    set_verified(status, _damage(status, report), now)


def _is_postponed(view: BackupView) -> bool:
    """Return whether a periodic verification must wait for a recovery, a restore or another verification."""
    if is_verification_pending(view.spec, view.status, view.verify_request):
        return False
    if _is_newly_adopted(view.status):  # Before a restore, administrators need to know which backups are intact.
        return view.another_is_being_verified or view.network is None
    return view.another_is_being_verified or (view.network is not None and view.network.phase not in SERVING)


def _is_newly_adopted(status: CCFBackupStatus) -> bool:
    return status.is_adopted and status.verified_at is None


def _damage(status: CCFBackupStatus, report: BackupReport) -> str | None:
    """Return the damage that the verifier found, or how its report differs from the status.

    Return None if the backup is intact. Manifests are not signed, so a truncated or replaced backup can still pass the
    verifier's own checks. Only the comparison with what the status recorded at the time of the backup reveals such a
    change.
    """
    if not report.verified:
        return report.problem or ""
    if report.service_key != status.service_key:
        return "The backup contains the ledger of a different service than when it was created."
    if report.tx_id != status.tx_id:
        return f"The backup ends at transaction {report.tx_id}, but it ended at {status.tx_id} when it was created."
    # A restore relies on the creation time and the CCF versions in the manifest.
    if status.manifest_digest not in (None, report.manifest_digest):
        return "The backup's manifest has changed since the backup was created."
    return None


def _report_without_pod(view: BackupView) -> BackupReport | None:
    if view.is_snapshot_unknown:
        return BackupReport(problem=SNAPSHOTS_NOT_SERVED)
    snapshot = view.volume_snapshot
    exists = snapshot is not None and (
        is_backup_snapshot(view, snapshot) if view.status.is_adopted else snapshot.backup_uid == view.uid
    )
    if view.spec.destination.volume_snapshot is not None and not exists:
        return BackupReport(verified=False, problem="The backup's VolumeSnapshot no longer exists.")
    if view.network is None:
        return BackupReport(
            problem=(
                f"CCFNetwork {view.spec.network} does not exist in this namespace. The verifier pod needs its settings."
            )
        )
    return None
