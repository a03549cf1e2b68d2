"""When a backup that was made is read back: from time to time, and whenever a person asks."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus, Verification
from ccf_operator.contract.backup_report import BackupReport
from ccf_operator.domain.backups.conditions import record_content, set_verified
from ccf_operator.domain.backups.plan import BackupPlan, BackupView, StartVerifier, plan_backup_pod
from ccf_operator.domain.backups.pod_reports import report_of
from ccf_operator.domain.backups.sources import SERVING
from ccf_operator.domain.helper_pods.lifecycle import WantedPod
from ccf_operator.domain.helper_pods.policy import BACKUP_BACKOFF, Kind
from ccf_operator.model import names


def is_verification_pending(spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None) -> bool:
    """Whether a backup is being read, or is to be at once: for a new `request`, or as a VolumeSnapshot just taken."""
    last = status.verification
    unread = status.snapshot_source is not None and spec.verify is not Verification.NONE and not last.attempts
    return status.completed_at is not None and (last.pod is not None or request not in (None, last.request) or unread)


def verification_due_at(
    spec: CCFBackupSpec, status: CCFBackupStatus, request: str | None, now: datetime
) -> datetime | None:
    """When the backup is to be read next, `now` while it is; None: not unless somebody makes a new `request`."""
    last = status.verification
    if is_verification_pending(spec, status, request):
        return now
    if status.completed_at is None or spec.verify is Verification.NONE:
        return None
    if last.failures and last.ended_at is not None:
        return last.ended_at + BACKUP_BACKOFF.delay(last.failures)
    return (status.verified_at or status.completed_at) + spec.verify_interval if spec.verify_interval else None


def decide_verification(view: BackupView) -> BackupPlan:
    """What becomes of a backup that is finished. Every pod goes but the one that reads it now."""
    status = view.status.model_copy(deep=True)
    verification = status.verification
    due = verification_due_at(view.spec, status, view.verify_request, view.now)
    if verification.pod is None and due is not None and due <= view.now and not _gives_way(view):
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
    """Write down what a reading has come to. A store that cannot be reached says nothing of what is in it."""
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


def _gives_way(view: BackupView) -> bool:
    """Whether a reading that nobody waits for is put off: for a recovery or a restore, and for another reading."""
    if is_verification_pending(view.spec, view.status, view.verify_request):
        return False
    return view.another_is_verified or (view.network is not None and view.network.phase not in SERVING)


def _damage(status: CCFBackupStatus, report: BackupReport) -> str | None:
    """Nothing signs a manifest: one that was cut short, or exchanged, is whole in itself. The status tells."""
    if not report.verified:
        return report.problem or ""
    if report.service_key != status.service_key:
        return "it holds the ledger of another service than when it was made"
    if report.tx_id != status.tx_id:
        return f"it ends at {report.tx_id}, and was made up to {status.tx_id}"
    if status.manifest_digest not in (None, report.manifest_digest):  # restores go by its time and its versions of CCF
        return "its manifest was changed since it was made"
    return None


def _report_without_pod(view: BackupView) -> BackupReport | None:
    snapshot = view.volume_snapshot
    if view.status.snapshot_source is not None and (snapshot is None or snapshot.backup_uid != view.uid):
        return BackupReport(verified=False, problem="its VolumeSnapshot is gone")
    if view.network is None:
        return BackupReport(problem=f"there is no CCFNetwork {view.spec.network} here, whose settings its pod needs")
    return None
