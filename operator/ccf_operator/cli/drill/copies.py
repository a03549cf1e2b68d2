"""Lists the copies of a ledger that `--from-backup` tests: the archive, and the newest backup of each location."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.drill.locations import SNAPSHOT, address, distinct, is_same_location, restore_source
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.domain.backups.schedule_health import overdue_at
from ccf_operator.domain.backups.timetable import InvalidTimetable, parse_timetable
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class Copy:
    """The archive or the newest backup in a location, and what the cluster says about it."""

    location: Object
    is_archive: bool = False
    writer: Object | None = None
    """The CCFArchive, or the location's newest complete CCFBackup."""
    schedules: Sequence[Object] = ()

    @property
    def title(self) -> str:
        """How a sentence refers to the copy, after `the`."""
        return f"{'archive' if self.is_archive else 'newest backup'} in {address(self.location)}"

    @property
    def recorded(self) -> Object:
        """The status of the writer."""
        return dict(self.writer.get("status", {})) if self.writer is not None else {}

    @property
    def recorded_end(self) -> TxID:
        """The last transaction that the writer has reported as stored."""
        return TxID.parse(self.recorded.get("txID", "0.0"))

    @property
    def restore(self) -> Object:
        """The value of `spec.restoreDrill`."""
        if self.is_archive:
            return {"source": self.location, "archive": {}}
        if self.writer is None:
            return {"source": self.location}
        return {"source": restore_source(self.location, self.writer["metadata"]["name"])}


def find_copies(original: Original, *, skip_archive: bool) -> tuple[list[Copy], list[str]]:
    """Return the copies to test, starting with the one that reaches furthest, and what is left untested.

    Raises Failure if nothing can be restored.
    """
    copies = list(_backups(original))
    untested = [f"The backups in {address(old)}, which no schedule writes any more." for old in _former(original)]
    if original.archive is not None and skip_archive:
        untested.append("The archive, because of --skip-archive.")
    elif original.archive is not None:
        copies.append(Copy(original.location_of(original.archive), is_archive=True, writer=original.archive))
    if (source := _restore_source(original, copies, skip_archive=skip_archive)) is not None:
        copies.append(source)
    _require_restorable(original, copies)

    early = [copy for copy in copies if _awaits_first_backup(original, copy)]
    others = [copy for copy in copies if copy not in early]
    if _has_restorable(original, others):
        copies = others
        untested += [f"The {copy.title}, because its schedule has not run yet in this cluster." for copy in early]

    def rank(copy: Copy) -> tuple[bool, TxID, bool, str]:
        return not why_missing(original, copy), copy.recorded_end, copy.is_archive, copy.recorded.get("completedAt", "")

    return sorted(copies, key=rank, reverse=True), untested


def why_missing(original: Original, copy: Copy) -> str | None:
    """Return why the location has no backup yet, if that is known without reading it."""
    source = copy.restore["source"]
    if SNAPSHOT in source and "name" not in source[SNAPSHOT]:
        return "No CCFBackup has taken a VolumeSnapshot yet."
    if original.access_modes(source) == []:  # Reading the PVC would bind it to an arbitrary host.
        return f"The PVC of {address(source)} is not bound."
    return None


def is_overdue(schedule: Object, since: datetime, now: datetime) -> bool:
    """Return whether a CCFBackupSchedule should have written a backup between the two times, or is invalid."""
    try:
        timetable = parse_timetable(schedule["spec"]["schedule"], schedule["spec"].get("timeZone"), now)
    except InvalidTimetable:
        return True
    deadline = overdue_at(timetable, None, since)
    return deadline is not None and deadline < now


def _has_restorable(original: Original, copies: Sequence[Copy]) -> bool:
    return any(why_missing(original, copy) is None for copy in copies)


def _require_restorable(original: Original, copies: Sequence[Copy]) -> None:
    if not _has_restorable(original, copies):
        causes = filter(None, (why_missing(original, copy) for copy in copies))
        why = " ".join([f"Network {original.name} has no backup that the drill can restore.", *causes])
        fix = "Create a backup first, or use --filename with a manifest that has its CCFBackupSchedule or CCFArchive."
        raise Failure(Exit.NOT_FOUND, why, fix)


def _restore_source(original: Original, copies: Sequence[Copy], *, skip_archive: bool) -> Copy | None:
    """Return the location in `spec.restore`, unless it is among the copies or the service has newer ones."""
    restore = original.spec.get("restore")
    if restore is None or (original.service is not None and _has_restorable(original, copies)):
        return None
    source = Copy(original.with_prefix(restore["source"]), is_archive="archive" in restore and not skip_archive)
    return None if any(copy.restore == source.restore for copy in copies) else source


def _awaits_first_backup(original: Original, copy: Copy) -> bool:
    """Return whether it is normal that a schedule's location has no backup."""
    if copy.writer is not None or not copy.schedules:
        return False
    if original.status is not None and original.status.is_standby:
        return True
    if original.service is None:  # A bucket can hold the backups of a lost cluster, but this cluster's storage cannot.
        return why_missing(original, copy) is not None
    return not any(
        is_overdue(schedule, datetime.fromisoformat(schedule["metadata"]["creationTimestamp"]), original.read_at)
        for schedule in copy.schedules
    )


def _former(original: Original) -> list[Object]:
    """Return the locations whose schedule was deleted or writes elsewhere now."""
    tested = _locations(original)
    return distinct([*tested, *map(original.location_of, original.backups)])[len(tested) :]


def _locations(original: Original) -> list[Object]:
    newest_first = original.backups[::-1]
    manual = [raw for raw in newest_first if "schedule" not in raw["spec"]]
    return distinct(map(original.location_of, [*original.schedules, *newest_first[:1], *manual]))


def _backups(original: Original) -> Iterator[Copy]:
    def writing_to(location: Object, objects: Sequence[Object]) -> list[Object]:
        return [raw for raw in objects if is_same_location(original.location_of(raw), location)]

    for location in _locations(original):
        backups = writing_to(location, original.backups)
        yield Copy(
            location, writer=backups[-1] if backups else None, schedules=writing_to(location, original.schedules)
        )
