"""Backups, schedules and decisions as the operator writes them, with the kstatus that each must have."""

from datetime import timedelta

from ccf_operator.api.backup import AdoptionStatus, BackupReason
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.decision_status import CCFRecoveryDecisionStatus
from ccf_operator.controller.network_object import to_wire
from ccf_operator.domain.backups.conditions import FAILURES, backup_health, set_incomplete
from ccf_operator.domain.backups.schedule_health import schedule_health
from ccf_operator.domain.backups.schedules import decide_schedule
from support.domain.backups.given_schedule import NOON, backup, failed, hour, pending, view
from support.domain.given_archive import status_after


def _object(kind, status, **spec):
    metadata = {"name": "one", "generation": 1}
    return {
        "apiVersion": "ccf.dev/v1alpha1",
        "kind": kind,
        "metadata": metadata,
        "spec": spec,
        "status": to_wire(status),
    }


def _incomplete(reason):
    one = pending(12)
    set_incomplete(one.status, reason, "", NOON)
    return one


def _backup(one):
    return _object("CCFBackup", one.status.with_health(backup_health(one.status, one.spec.verify, NOON), one.status, 1))


def _schedule(*backups, minutes=(0,), opens_at=0, suspend=False, **fields):
    """Return a schedule that was reconciled at these minutes after 13:00, when the backup of 12:00 is overdue."""
    status = None
    for minute in minutes:
        seen = view(*backups, now=hour(13) + timedelta(minutes=minute), status=status, suspend=suspend, **fields)
        plan = decide_schedule(seen)
        health = schedule_health(seen.status, plan.status, plan.problems, seen.now, awaits_opening=minute < opens_at)
        status = plan.status.with_health(health, seen.status, 1)
    return _object("CCFBackupSchedule", status, suspend=suspend)


def _decision(state):
    return _object("CCFRecoveryDecision", CCFRecoveryDecisionStatus.of(state, "The outcome.", NOON))


_FINAL = ("Failed", "Gone", "NameTaken", "VolumesNotShared", "OtherBranch")
_WAITING = _incomplete(BackupReason.WAITING)


def _archive(**facts):
    status = status_after(**facts).model_dump(mode="json", by_alias=True, exclude_none=True)
    metadata = {"name": "one", "generation": 1}
    return {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFArchive", "metadata": metadata, "status": status}


OTHER_KINDS = {
    "backup without a network": (_backup(_incomplete(BackupReason.NO_NETWORK)), "InProgress"),
    "backup being retried": (_backup(failed(12, attempts=1)), "InProgress"),
    "backup being adopted": (_backup(_incomplete(BackupReason.ADOPTING)), "InProgress"),
    "adopted backup": (_backup(backup(12, verdict="NotRead", adoption=AdoptionStatus(adopted_at=NOON))), "Current"),
    "verified backup": (_backup(backup(12)), "Current"),
    "backup unreadable once": (_backup(backup(12, verification={"failures": 1})), "Current"),
    "backup with verify None": (_backup(backup(12, verdict="NotRead", verify="None")), "Current"),
    "damaged backup": (_backup(backup(12, verdict="Damaged")), "Failed"),
    **{f"backup ended as {reason}": (_backup(_incomplete(reason)), "Failed") for reason in _FINAL},
    "schedule on time": (_schedule(backup(12)), "Current"),
    "schedule before its first backup": (_schedule(schedule="@daily"), "Current"),
    "suspended schedule": (_schedule(failed(12), suspend=True), "Current"),
    "failing schedule": (_schedule(failed(12)), "Failed"),
    "invalid schedule of a new network": (_schedule(timeZone="Nowhere", opens_at=60), "Failed"),
    "schedule that stays overdue": (_schedule(minutes=(0, 5, 10, 11)), "Failed"),
    "schedule whose network stays missing": (_schedule(network_exists=False, minutes=(0, 10)), "Failed"),
    "applied decision": (_decision(DecisionState.APPLIED), "Current"),
    "refused decision": (_decision(DecisionState.REFUSED), "Failed"),
    "archive that keeps up": (_archive(), "Current"),
    "archive without a pod": (_archive(pods=[]), "InProgress"),
    "duplicate archive": (_archive(older="first"), "Failed"),
    "backup before its verification": (_backup(backup(12, verdict="NotRead")), "InProgress"),
    "backup that stays unreadable": (_backup(backup(12, verification={"failures": FAILURES})), "Failed"),
    "schedule applied before its network": (_schedule(network_exists=False, schedule="@daily"), "InProgress"),
    "schedule of an unopened network": (_schedule(_WAITING, minutes=(0, 30), opens_at=60), "Current"),
    "schedule right after the opening": (_schedule(_WAITING, minutes=(0, 30, 60), opens_at=60), "InProgress"),
    "changed schedule": (_schedule(failed(12)) | {"metadata": {"name": "one", "generation": 2}}, "InProgress"),
}
