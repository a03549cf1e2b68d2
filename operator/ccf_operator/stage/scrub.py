"""Scrubs a volume while its node runs, by verifying the committed ledger files and deleting obsolete files.

The volume is mounted read-only. The directories that the scrubber can change are mounted again under a second root, at
the same relative paths.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.snapshots import KEPT, SnapshotFile, complete_snapshots, unfinished_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.layout import HISTORY, LEDGER, SNAPSHOTS, VERIFIED
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.scrub_report import ScrubReport
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.checkpoint_file import write_verified
from ccf_operator.stage.durable_files import create_file
from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
from ccf_operator.stage.generations import generation_numbers, recorded_lineage
from ccf_operator.stage.history import is_readable_and_proven, ledger_directories, snapshot_directories
from ccf_operator.stage.kept_snapshot import CATCH_UP_READS, delete_snapshot, is_outdated, keep_snapshot
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import has_free_inodes
from ccf_operator.stage.surveying import survey_on_volume, survey_whole, survey_with_progress
from ccf_operator.stage.volume_check import check_volume

REMOVED = "removed"
"""The name of an empty marker file that a scrubber creates in a generation before it deletes the generation's data.

The marker lets every later scrub report the generation as removed, even if this scrub is interrupted.
"""

NAMED_SNAPSHOTS = 8
"""The maximum number of verified snapshots in a report, and also of unverified ones."""

NAMED_GENERATIONS = 64
"""The maximum number of earlier generations that a report lists as still holding snapshots.

Later reports list the remaining ones, after the snapshots of the listed generations are deleted.
"""


@dataclass(frozen=True)
class ScrubOrder:
    """The instructions for one scrub.

    The scrubber verifies the ledger of `generation`, from its first entry if `whole` is set. It keeps `keep_snapshots`
    snapshots in that generation and its ancestors. `snapshot_sources` are the `host:port` addresses of nodes that may
    have a newer snapshot.

    If the ledger is intact and reaches the TxID `at_least`, the scrubber also deletes all but the newest snapshots from
    the `prune` generations. If it has read the whole ledger, it then empties the `remove` generations.
    """

    generation: int
    keep_snapshots: int
    whole: bool = False
    remove: Sequence[int] = ()
    snapshot_sources: Sequence[str] = ()
    prune: Sequence[int] = ()
    at_least: TxID | None = None


class UnsafeOrder(Exception):
    """The order would delete a part of the ledger that it verifies."""


@dataclass(frozen=True)
class _CheckedLedger:
    """The result of verifying the committed files of a ledger."""

    survey: Survey
    damage: str | None
    size: int
    """The total size of the committed files, in bytes."""


def scrub(volume: Path, writable: Path, order: ScrubOrder, say: Say) -> ScrubReport:
    """Verify the ledger of a running node and delete obsolete files.

    Raises OSError if the ledger cannot be read, and UnsafeOrder before it changes anything.
    """
    check_volume(volume)  # A newer release may still need files that look obsolete to this one.
    lineage = recorded_lineage(volume, order.generation)
    if needed := [directory_name(number) for number in order.remove if number in lineage]:
        raise UnsafeOrder(f"The ledger of the running node needs {', '.join(needed)}, so nothing was removed.")
    ledger = _catch_up(volume, order.generation, _check_ledger(volume, order, say), say)
    with suppress(OSError):  # a failure only makes a recovery slower
        write_verified(writable / VERIFIED, ledger.survey.verified)

    newest_proven = _secure_newest_snapshot(volume, writable, order, lineage, ledger, say)
    _delete_obsolete_files(writable, order, lineage, ledger, newest_proven, say)
    return _report(volume, order, lineage, ledger, newest_proven, say)


def _secure_newest_snapshot(
    volume: Path, writable: Path, order: ScrubOrder, lineage: Sequence[int], ledger: _CheckedLedger, say: Say
) -> int | None:
    """Find or fetch the newest snapshot that the ledger verifies, protect it from the node, and return its seqno."""
    own_directory = Path(directory_name(order.generation), SNAPSHOTS)
    newest = _newest_proven_snapshot(snapshot_directories(volume, lineage), ledger.survey, say)
    # No node deletes from an earlier generation. This precedes the download, during which the node could delete it.
    if newest is not None and newest.path.is_relative_to(volume / own_directory):
        keep_snapshot(writable / own_directory, newest, say)
    if ledger.damage is None:
        fetcher = SnapshotFetcher(order.snapshot_sources, writable / own_directory, say)
        if (fetched := fetcher.newest_proven(ledger.survey, newest.seqno if newest is not None else 0)) is not None:
            keep_snapshot(writable / own_directory, fetched, say)
            newest = fetched
    return newest.seqno if newest is not None else None


def _newest_proven_snapshot(directories: Sequence[Path], survey: Survey, say: Say) -> SnapshotFile | None:
    """Return the newest snapshot that the surveyed ledger verifies, or None."""
    return next((it for it in complete_snapshots(directories) if is_readable_and_proven(it, survey, say)), None)


def _delete_obsolete_files(
    writable: Path,
    order: ScrubOrder,
    lineage: Sequence[int],
    ledger: _CheckedLedger,
    newest_proven: int | None,
    say: Say,
) -> None:
    """Delete old snapshots, and empty the generations in `order.remove`.

    Outside `order.remove`, a snapshot is deleted only if the ledger verifies a newer one, at seqno `newest_proven`.
    """
    lineage_directories = snapshot_directories(writable, lineage)
    if newest_proven is not None:
        # Only the lineage counts here, so that the snapshots of an abandoned branch do not displace current ones.
        # The kept snapshot stays until `keep_snapshot` has replaced it, because the node can delete the newer one.
        kept = writable / directory_name(order.generation) / SNAPSHOTS / KEPT
        _remove_old_snapshots(lineage_directories, newest_proven, say, keep=order.keep_snapshots, spared=kept)

    if newest_proven is not None and _is_intact_and_long_enough(order, ledger.survey, ledger.damage):
        pruned_directories = snapshot_directories(writable, order.prune)
        _remove_old_snapshots(
            pruned_directories, newest_proven, say, keep=order.keep_snapshots, also_counted=lineage_directories
        )

    if not is_complete_copy(order, ledger.survey, ledger.damage):
        return  # The other generations may hold the only intact copy of the ledger.
    for number in order.remove:
        _empty(writable / directory_name(number))


def is_complete_copy(order: ScrubOrder, survey: Survey, damage: str | None) -> bool:
    """Return whether the whole ledger was just verified as intact, so that other copies can be deleted."""
    # A partial read can miss damage in the files that an earlier scrub verified.
    return order.whole and _is_intact_and_long_enough(order, survey, damage)


def _is_intact_and_long_enough(order: ScrubOrder, survey: Survey, damage: str | None) -> bool:
    """A ledger that lost its newest files still looks intact, so it must also reach `order.at_least`."""
    if damage is not None:
        return False
    if survey.last_signed is None:
        return False  # An empty ledger has no damage to report, but it is not a copy of anything.
    return order.at_least is None or survey.last_signed >= order.at_least


def _newest_seqnos(directories: Sequence[Path], count: int) -> set[int]:
    """Return the seqnos of the `count` newest snapshots.

    A snapshot that a node started from is linked into two directories, so snapshots are counted by seqno.
    """
    seqnos = {snapshot.seqno for snapshot in complete_snapshots(directories)}
    return set(sorted(seqnos, reverse=True)[:count])


def _remove_old_snapshots(
    directories: Sequence[Path],
    newest_proven: int,
    say: Say,
    *,
    keep: int,
    also_counted: Sequence[Path] = (),
    spared: Path | None = None,
) -> None:
    """Delete the snapshots in `directories` that are older than `newest_proven`, and the unfinished ones it supersedes.

    The `keep` newest snapshots of `directories` and `also_counted` stay. So do those after `newest_proven`, because the
    ledger may verify them after more of its files are committed, and those in the directory `spared`.
    """
    # List these first. A snapshot that the node completes between the two listings is then never deleted.
    superseded = [snapshot for snapshot in complete_snapshots(directories) if snapshot.seqno < newest_proven]
    kept_seqnos = _newest_seqnos([*directories, *also_counted], keep)
    expired = [it.path for it in superseded if it.seqno not in kept_seqnos and it.path.parent != spared]
    abandoned = unfinished_snapshots(directories, newest_proven)
    for path in [*expired, *abandoned]:
        say("removing", snapshot=path.name)
        try:
            delete_snapshot(path)
        except OSError as error:
            say("not-removed", snapshot=path.name, error=str(error))


def _empty(generation: Path) -> None:
    """Delete a generation's data. Keep its manifest, so that the generation cannot be reserved again."""
    data_directories = [generation / name for name in (LEDGER, HISTORY, SNAPSHOTS) if (generation / name).is_dir()]
    if not data_directories:
        return  # A marker would make a generation that no node used look reserved.
    if not (generation / REMOVED).exists():  # An interrupted scrub may have created it.
        create_file(generation / REMOVED, b"")
    for directory in data_directories:
        shutil.rmtree(directory)


def _report(
    volume: Path,
    order: ScrubOrder,
    lineage: Sequence[int],
    ledger: _CheckedLedger,
    newest_proven: int | None,
    say: Say,
) -> ScrubReport:
    """Describe the ledger, and what is on the volume after the deletions."""
    listed = complete_snapshots(snapshot_directories(volume, lineage))
    proven_seqnos = {
        snapshot.seqno
        for snapshot in listed
        if snapshot.seqno == newest_proven or is_readable_and_proven(snapshot, ledger.survey, say)
    }
    remaining = _sizes_of_remaining(listed)
    unproven_seqnos = {snapshot.seqno for snapshot in remaining} - proven_seqnos
    disk = shutil.disk_usage(volume)
    return ScrubReport(
        whole=order.whole,
        up_to=ledger.survey.last_signed,
        damage=ledger.damage,
        snapshots=len(remaining),
        newest_snapshot=newest_proven,
        snapshot_bytes=next(iter(remaining.values()), None),
        ledger_bytes=ledger.size,
        free_bytes=disk.free if has_free_inodes(volume) else 0,
        size_bytes=disk.total,
        removed=removed_generations(volume),
        proven_snapshots=_reported_seqnos(proven_seqnos),
        unproven_snapshots=_reported_seqnos(unproven_seqnos),
        generations_with_snapshots=_earlier_with_snapshots(volume, lineage),
    )


def _sizes_of_remaining(snapshots: Iterable[SnapshotFile]) -> dict[SnapshotFile, int]:
    """Return the size of each snapshot that the node has not deleted since it was listed."""
    sizes = {}
    for snapshot in snapshots:
        with suppress(FileNotFoundError):
            sizes[snapshot] = snapshot.path.stat().st_size
    return sizes


def removed_generations(volume: Path) -> tuple[int, ...]:
    """Return the generations that scrubbers emptied or started to empty, oldest first. Raises OSError."""
    return tuple(it for it in sorted(generation_numbers(volume)) if (volume / directory_name(it) / REMOVED).exists())


def _earlier_with_snapshots(volume: Path, lineage: Sequence[int]) -> tuple[int, ...]:
    """Return the earlier generations outside the lineage that hold complete or incomplete snapshots."""
    earlier = (it for it in sorted(generation_numbers(volume)) if it < lineage[-1] and it not in lineage)
    holding = [it for it in earlier if any((volume / directory_name(it) / SNAPSHOTS).rglob("*snapshot_*"))]
    return tuple(holding[:NAMED_GENERATIONS])


def _reported_seqnos(seqnos: Iterable[int]) -> tuple[int, ...]:
    return tuple(sorted(seqnos, reverse=True)[:NAMED_SNAPSHOTS])


def _check_ledger(volume: Path, order: ScrubOrder, say: Say) -> _CheckedLedger:
    """Verify the ledger, and report damage only if a second read confirms it.

    A disk error can be transient, and the node can rename files while they are listed.
    """

    def read_whole(ledger: Lineage) -> Survey:
        return survey_whole(ledger, say, Reading())

    def read_what_is_new(ledger: Lineage) -> Survey:
        return survey_on_volume(volume, ledger, say, Reading())

    first_read = _verify(volume, order.generation, read_whole if order.whole else read_what_is_new)
    if first_read.damage is None:
        return first_read
    return _verify(volume, order.generation, read_whole)


def _catch_up(volume: Path, generation: int, ledger: _CheckedLedger, say: Say) -> _CheckedLedger:
    """Also verify the files that the node committed during a long read, so that its present snapshots can be verified.

    Damage in those files is left to the next scrub, which confirms it.
    """
    for _ in range(CATCH_UP_READS):
        if ledger.damage is not None or not is_outdated(ledger.survey, snapshot_directories(volume, [generation])):
            break
        read = partial(survey_with_progress, say=say, reading=Reading(), verified=ledger.survey.verified)
        later = _verify(volume, generation, read)
        if later.damage is not None or later.survey.signed_seqno <= ledger.survey.signed_seqno:
            break
        ledger = later
    return ledger


def _verify(volume: Path, generation: int, read: Callable[[Lineage], Survey]) -> _CheckedLedger:
    """Verify a generation's ledger with `read`, and return the survey, any damage and the size of the files.

    Only the committed files are read, because the node still writes and renames the others. A gap between the committed
    and the uncommitted files counts as damage.
    """
    lineage = read_lineage(ledger_directories(volume, recorded_lineage(volume, generation)))
    committed = replace(lineage, tail=(), set_aside=())
    for file in committed.committed[:1]:
        file.path.open("rb").close()  # raise on a permission error instead of reporting damage
    survey = read(committed)
    first_expected = committed.committed_end + 1
    first_uncommitted = min((file.first for file in lineage.tail), default=first_expected)
    damage = None
    if not survey.sound:
        damage = " ".join(survey.problems)
    elif first_uncommitted > first_expected:
        damage = f"Entries {first_expected} to {first_uncommitted - 1} are missing."
    return _CheckedLedger(survey, damage, size=sum(file.stat().st_size for file in committed.committed))
