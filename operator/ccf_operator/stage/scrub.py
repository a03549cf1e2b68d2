"""Scrubs a volume while its node runs, by verifying the committed ledger files and deleting obsolete files.

The volume is mounted read-only. The directories that the scrubber can change are mounted again under a second root, at
the same relative paths.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.snapshots import complete_snapshots, unfinished_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.layout import HISTORY, LEDGER, SNAPSHOTS, VERIFIED
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.scrub_report import ScrubReport
from ccf_operator.model.txid import TxID
from ccf_operator.stage.checkpoint_file import write_verified
from ccf_operator.stage.durable_files import create_file
from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
from ccf_operator.stage.generations import generation_numbers, recorded_lineage
from ccf_operator.stage.history import is_readable_and_proven, ledger_directories, snapshot_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import has_free_inodes
from ccf_operator.stage.surveying import Say, survey_on_volume, survey_whole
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

    If the whole ledger was read, is intact and reaches the TxID `at_least`, the scrubber also empties the `remove`
    generations and deletes all but the newest snapshots from the `prune` generations.
    """

    generation: int
    keep_snapshots: int
    whole: bool = False
    remove: Sequence[int] = ()
    snapshot_sources: Sequence[str] = ()
    prune: Sequence[int] = ()
    at_least: TxID | None = None


def scrub(volume: Path, writable: Path, order: ScrubOrder, say: Say) -> ScrubReport:
    """Verify the ledger of a running node and delete obsolete files. Raises OSError if the ledger cannot be read.

    Damage is reported only if a second read confirms it. A disk error can be transient, and the node can rename files
    while they are listed.
    """
    check_volume(volume)

    def read_whole(ledger: Lineage) -> Survey:
        return survey_whole(ledger, say, Reading())

    def read_what_is_new(ledger: Lineage) -> Survey:
        return survey_on_volume(volume, ledger, say, Reading())

    found = _verify(volume, order.generation, read_whole if order.whole else read_what_is_new)
    if found.damage is not None:
        found = _verify(volume, order.generation, read_whole)
    survey, lineage = found.survey, recorded_lineage(volume, order.generation)
    with suppress(OSError):  # a failure only makes a recovery slower
        write_verified(writable / VERIFIED, survey.verified)
    snapshots = complete_snapshots(snapshot_directories(volume, lineage))
    proven = next((one.seqno for one in snapshots if is_readable_and_proven(one, survey, say)), None)
    if found.damage is None:
        own = writable / directory_name(order.generation) / SNAPSHOTS
        fetched = SnapshotFetcher(order.snapshot_sources, own, say).newest_proven(survey, proven or 0)
        proven = fetched.seqno if fetched is not None else proven
    present, earlier = snapshot_directories(writable, lineage), snapshot_directories(writable, order.prune)
    if proven is not None:
        _remove_old_snapshots(present, present, order.keep_snapshots, proven, say)
    if is_complete_copy(order, survey, found.damage):
        if proven is not None:  # a separate step, so that snapshots of an abandoned branch do not displace current ones
            _remove_old_snapshots(earlier, [*earlier, *present], order.keep_snapshots, proven, say)
        for number in order.remove:
            _empty(writable / directory_name(number))
    left = complete_snapshots(snapshot_directories(volume, lineage))
    good = {one.seqno for one in left if one.seqno == proven or is_readable_and_proven(one, survey, say)}
    room = shutil.disk_usage(volume)
    return ScrubReport(
        whole=order.whole,
        up_to=survey.last_signed,
        damage=found.damage,
        snapshots=len(left),
        newest_snapshot=proven,
        snapshot_bytes=left[0].path.stat().st_size if left else None,
        ledger_bytes=found.size,
        free_bytes=room.free if has_free_inodes(volume) else 0,
        size_bytes=room.total,
        removed=removed_generations(volume),
        proven_snapshots=_newest(good),
        unproven_snapshots=_newest({one.seqno for one in left} - good),
        generations_with_snapshots=_earlier_with_snapshots(volume, lineage),
    )


def is_complete_copy(order: ScrubOrder, survey: Survey, damage: str | None) -> bool:
    """Return whether the whole ledger was just verified as intact, so that other copies can be deleted.

    A ledger that lost its newest files still looks intact, so it must also reach `order.at_least`.
    """
    if not order.whole or damage is not None or survey.last_signed is None:
        return False
    return order.at_least is None or survey.last_signed >= order.at_least


def removed_generations(volume: Path) -> tuple[int, ...]:
    """Return the generations that scrubbers emptied or started to empty, oldest first. Raises OSError."""
    return tuple(it for it in sorted(generation_numbers(volume)) if (volume / directory_name(it) / REMOVED).exists())


def _earlier_with_snapshots(volume: Path, lineage: Sequence[int]) -> tuple[int, ...]:
    """Return the earlier generations outside the lineage that hold complete or incomplete snapshots."""
    earlier = (it for it in sorted(generation_numbers(volume)) if it < lineage[-1] and it not in lineage)
    holding = [it for it in earlier if any((volume / directory_name(it) / SNAPSHOTS).glob("*snapshot_*"))]
    return tuple(holding[:NAMED_GENERATIONS])


def _newest(seqnos: Iterable[int]) -> tuple[int, ...]:
    return tuple(sorted(seqnos, reverse=True)[:NAMED_SNAPSHOTS])


class _Verified(NamedTuple):
    survey: Survey
    damage: str | None
    size: int
    """The total size of the committed files, in bytes."""


def _verify(volume: Path, generation: int, read: Callable[[Lineage], Survey]) -> _Verified:
    """Verify a generation's ledger with `read`, and return the survey, any damage and the size of the files.

    Only the committed files are read, because the node still writes and renames the others. A gap between the committed
    and the uncommitted files counts as damage.
    """
    lineage = read_lineage(ledger_directories(volume, recorded_lineage(volume, generation)))
    committed = replace(lineage, tail=(), set_aside=())
    for file in committed.committed[:1]:
        file.path.open("rb").close()  # raise on a permission error instead of reporting damage
    survey = read(committed)
    follows = min((file.first for file in lineage.tail), default=committed.committed_end + 1)
    damage = None if survey.sound else " ".join(survey.problems)
    if damage is None and follows > committed.committed_end + 1:
        damage = f"Entries {committed.committed_end + 1} to {follows - 1} are missing."
    return _Verified(survey, damage, sum(file.stat().st_size for file in committed.committed))


def _remove_old_snapshots(directories: Sequence[Path], among: Sequence[Path], kept: int, proven: int, say: Say) -> None:
    """Delete old snapshots from `directories`, except for the `kept` newest seqnos in the directories `among`.

    The snapshot at `proven` and all later ones are always kept. A snapshot that a node started from is linked into two
    directories, so snapshots are counted by seqno.
    """
    complete = complete_snapshots(directories)
    newest = sorted({one.seqno for one in complete_snapshots(among)}, reverse=True)[:kept]
    old = [one.path for one in complete if one.seqno < proven and one.seqno not in newest]
    for path in [*old, *unfinished_snapshots(directories, proven)]:
        say("removing", snapshot=path.name)
        try:
            path.unlink(missing_ok=True)
        except OSError as error:
            say("not-removed", snapshot=path.name, error=str(error))


def _empty(generation: Path) -> None:
    """Delete a generation's data. Keep its manifest, so that the generation cannot be reserved again."""
    held = [generation / name for name in (LEDGER, HISTORY, SNAPSHOTS) if (generation / name).is_dir()]
    if held and not (generation / REMOVED).exists():
        create_file(generation / REMOVED, b"")
    for directory in held:
        shutil.rmtree(directory)
