"""Judges whether a recovered copy holds the original's service, and whether it is as recent as it should be.

A check is skipped if the cluster has nothing to compare with. Its message then says what was not tested.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime, timedelta

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.restore_status import RestoreDrillStatus
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.cluster.tolerant_reading import read_spec
from ccf_operator.cli.drill.copies import Copy, is_overdue
from ccf_operator.cli.drill.locations import SNAPSHOT
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.domain.archive.health import TOLERATED_LAG
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.model.identity import BadCertificate, key_fingerprint

_SERVICE, _AGE = "copy.service", "copy.age"
_SAME_SERVICE = Finding(_SERVICE, Result.PASS, "It holds this service.")
_RECENT = Finding(_AGE, Result.PASS, "It is as recent as it should be.")


def judge_service(original: Original, copy: Copy, found: RestoreDrillStatus) -> Finding:
    """Return whether the copy is a part of the ledger that the original continues."""
    if found.service_key is None:
        return _service_unknown(copy, "this release of the operator does not report that")
    service = original.service
    first_key = service.first_key if service is not None else original.recorded_first_key
    if first_key and found.first_service_key and found.first_service_key != first_key:
        return _other_ledger(copy, f"another service ({found.service_key[:8]}) than network {original.name}")
    if service is not None:
        return _judge_branch(service, copy, found)
    # A CCFArchive is no evidence, because a standby reports whatever it reads from the same bucket.
    if not copy.is_archive and found.service_key == copy.recorded.get("serviceKey"):
        return _SAME_SERVICE
    return _service_unknown(copy, f"this cluster has no record of its service key, {found.service_key[:8]}")


def _judge_branch(service: ServiceStatus, copy: Copy, found: RestoreDrillStatus) -> Finding:
    """Each recovery creates a service with a new key, so an older backup has the key of a predecessor."""
    if found.service_key == service.public_key:
        return _SAME_SERVICE
    if found.tx_id and service.create_tx_id and found.tx_id.seqno >= service.create_tx_id.seqno:
        return _other_ledger(copy, "transactions that this service lacks. A recovery may have dropped them")
    predecessors = _known_predecessors(service)
    if found.service_key in predecessors:
        return _SAME_SERVICE
    if len(predecessors) >= service.recovery_count:
        return _other_ledger(copy, "another branch of this service's ledger")
    return _service_unknown(copy, "it is older than the recoveries that the status describes")


def _known_predecessors(service: ServiceStatus) -> set[str | None]:
    keys = {service.first_key}
    if service.previous_certificate is not None:
        with suppress(BadCertificate):
            keys.add(key_fingerprint(service.previous_certificate))
    return keys - {None, service.public_key}


def _other_ledger(copy: Copy, what: str) -> Finding:
    fix = "Keep those files. Check the location, and give this network an unused prefix if it cannot write there."
    return Finding(_SERVICE, Result.FAILURE, f"The {copy.title} holds {what}.", fix)


def _service_unknown(copy: Copy, why: str) -> Finding:
    return Finding(_SERVICE, Result.SKIPPED, f"Whether the {copy.title} holds this service, because {why}.")


def judge_age(original: Original, copy: Copy, found: RestoreDrillStatus) -> Finding:
    """Return whether the copy lacks only the transactions that its schedule or its interval explains."""
    assert found.tx_id is not None
    ends = f"The {copy.title} ends at TxID {found.tx_id}"
    # A VolumeSnapshot is restored by its name, so an older one cannot take its place.
    if found.tx_id < copy.recorded_end and SNAPSHOT not in copy.location:
        fix = "Create a backup now. Then find out what deleted the newer files, such as a lifecycle rule."
        return Finding(_AGE, Result.FAILURE, f"{ends}, but the location once reached TxID {copy.recorded_end}.", fix)
    mark = original.high_water_mark
    if mark is None:
        return _age_unknown(copy, "this cluster does not know the last transaction of the service")
    if found.tx_id >= mark.tx_id:
        return _RECENT
    behind = f"{ends}, but the service has committed TxID {mark.tx_id}."
    written_at = _written_at(copy, found)
    if copy.is_archive and copy.writer is not None:
        if _was_cut_off(original, mark, written_at, tolerated_lag(copy.writer)):
            return _RECENT
        fix = f"See {Runbook.ARCHIVE_AND_FAILOVER.path}."
        return Finding(_AGE, Result.FAILURE, f"{behind} The archive's interval does not explain that.", fix)
    if written_at is None or not copy.schedules:
        return _age_unknown(copy, "no schedule writes there")
    active = [raw for raw in copy.schedules if not raw["spec"].get("suspend")]
    overdue = [raw for raw in active or copy.schedules if is_overdue(raw, written_at, original.read_at)]
    if not overdue:
        return _RECENT
    if original.is_down and not any(is_overdue(raw, written_at, mark.seen_at) for raw in overdue):
        return _age_unknown(copy, "the network may have been down when the next one was due")
    missed = f"CCFBackupSchedule {overdue[0]['metadata']['name']} should have written a newer backup."
    fix = f"Check that the schedule is not suspended or failing. See {Runbook.BACKUP_OVERDUE.path}."
    return Finding(_AGE, Result.FAILURE, f"{behind} {missed}", fix)


def tolerated_lag(archive: Object) -> timedelta:
    """Return how long a CCFArchive may take to store a committed transaction."""
    return read_spec(CCFArchiveSpec, archive["spec"], archive["metadata"]["name"]).interval + TOLERATED_LAG


def _written_at(copy: Copy, found: RestoreDrillStatus) -> datetime | None:
    """Return when the location last received this ledger. An idle network has several backups with the same end."""
    times = [found.backup.created_at] if found.backup is not None else []
    if completed_at := copy.recorded.get("completedAt"):
        times.append(datetime.fromisoformat(completed_at))
    return max(filter(None, times), default=None)


def _was_cut_off(original: Original, mark: HighWaterMark, written_at: datetime | None, lag: timedelta) -> bool:
    """Return whether an archive grew until the service went down. The drill has waited for any other to catch up."""
    return original.is_down and written_at is not None and mark.seen_at <= written_at + lag


def _age_unknown(copy: Copy, why: str) -> Finding:
    return Finding(_AGE, Result.SKIPPED, f"Whether the {copy.title} is recent enough, because {why}.")
