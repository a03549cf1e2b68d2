"""Lists the copies of a ledger that `--from-backup` tests: the archive, and the newest backup of each location."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.drill.locations import SNAPSHOT, address, distinct, is_same_location, restore_source
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.errors import Exit, Failure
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


def find_copies(original: Original, *, skip_archive: bool) -> list[Copy]:
    """Return the copies, starting with the one that reaches furthest. Raises Failure if none can be restored."""
    copies = list(_backups(original))
    if original.archive is not None and not skip_archive:
        copies.insert(0, Copy(original.location_of(original.archive), is_archive=True, writer=original.archive))
    if all(why_missing(original, copy) for copy in copies) and (restore := original.spec.get("restore")):
        is_archive = "archive" in restore and not skip_archive
        copies.append(Copy(original.with_prefix(restore["source"]), is_archive))
    missing = [why for copy in copies if (why := why_missing(original, copy))]
    if len(missing) == len(copies):
        why = " ".join([f"Network {original.name} has no backup that the drill can restore.", *missing])
        fix = "Create a backup first, or use --filename with a manifest that has its CCFBackupSchedule or CCFArchive."
        raise Failure(Exit.NOT_FOUND, why, fix)
    return sorted(copies, key=lambda copy: (not why_missing(original, copy), copy.recorded_end), reverse=True)


def why_missing(original: Original, copy: Copy) -> str | None:
    """Return why the location has no backup yet, if that is known without reading it."""
    source = copy.restore["source"]
    if SNAPSHOT in source and "name" not in source[SNAPSHOT]:
        return "No CCFBackup has taken a VolumeSnapshot yet."
    if original.access_modes(source) == []:  # Reading the PVC would bind it to an arbitrary host.
        return f"The PVC of {address(source)} is not bound."
    return None


def former_locations(original: Original) -> list[Object]:
    """Return the locations that are not tested, because their schedule was deleted or writes elsewhere now."""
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
