"""Surveying the ledgers of a volume, while telling how far that has come."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.lineage import Lineage
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.contract.stage_report import SurveyReport
from ccf_operator.stage.checkpoint_file import forget_verified, read_verified, write_verified
from ccf_operator.stage.reading import Reading

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.checkpoints import VerifiedLedger
    from ccf_operator.ccf.ledger.survey import Survey

Say = Callable[..., None]
"""Called with an event's name and its fields."""

GOOD_FOR = 3 * 86400.0
"""Seconds for which files pass for verified by their samples alone: disks lose bits without a word."""


class KnownFile(NamedTuple):
    """A committed file that was verified before: its size in bytes then, and the digest of all of it."""

    path: Path
    size: int
    digest: str


def survey_on_volume(
    volume: Path, lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float] = time.time
) -> Survey:
    """Survey a lineage, but for what an earlier survey on this volume has verified lately, as far as it is the same.

    That is judged by samples: a bit that was lost between them is not seen. Raises OSError.
    """
    verified = read_verified(volume).part_of(chain(lineage.committed))
    if 0 <= clock() - verified.read_at < GOOD_FOR:
        return _survey_after(verified, lineage, say, reading, clock)
    return survey_whole(lineage, say, reading, clock)


def survey_all_bytes(
    volume: Path, lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float] = time.time
) -> Survey:
    """As `survey_and_remember`, but a file is passed over only if all its bytes are those that were verified, however
    long ago: it finds what `survey_whole` finds. Raises OSError."""
    return survey_comparing_for(math.inf, volume, lineage, say, reading, clock)[0]


def survey_comparing_for(
    seconds: float, volume: Path, lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float] = time.time
) -> tuple[Survey, Sequence[KnownFile]]:
    """As `survey_all_bytes`, but no further file is compared after so many seconds. Raises OSError.

    Also returns the files that were passed over without: the survey holds only if these are unchanged, too.
    """
    began, ledger = clock(), chain(lineage.committed)
    verified = read_verified(volume).outwardly_part_of(ledger)
    known = zip(ledger, verified.files[: verified.skipped], strict=False)
    left = deque(KnownFile(file.path, it.size, it.digest) for file, it in known)
    reading.expect(sum(file.size for file in left))
    while left and clock() - began < seconds:
        if is_unchanged(left[0], reading):
            left.popleft()
            continue
        # At once: this survey may never end, and whoever goes by samples would pass over the file.
        forget_verified(volume)
        say("changed-since-verified", file=left[0].path.name)
        verified = verified.first(verified.skipped - len(left))
        left.clear()
    reading.expect(-sum(file.size for file in left))
    found = _survey_after(verified if left else replace(verified, read_at=began), lineage, say, reading, clock)
    return _remember(volume, found), tuple(left) if found.sound else ()


def is_unchanged(file: KnownFile, reading: Reading) -> bool:
    """Whether all bytes of a file are those that were verified. Of one that does not read they are not."""
    from ccf_operator.ccf.ledger.checkpoints import digest_all_bytes

    reading.enter(file.path.name)
    try:
        return digest_all_bytes(file.path, reading.reach) == file.digest
    except OSError:
        return False


def _survey_after(
    verified: VerifiedLedger, lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float]
) -> Survey:
    """From the last checkpoint on; from the first entry where there is none, or what follows it is not sound."""
    if verified.skipped:
        say("verified-before", files=verified.skipped, upTo=verified.files[verified.skipped - 1].name)
        found = survey_with_progress(lineage, say, reading, verified)
        if found.sound:
            return found
    return survey_whole(lineage, say, reading, clock)


def survey_whole(lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float] = time.time) -> Survey:
    """Survey a lineage from its first entry on. Raises OSError."""
    began = clock()
    found = survey_with_progress(lineage, say, reading)
    return replace(found, verified=replace(found.verified, read_at=began))


def survey_and_remember(volume: Path, lineage: Lineage, say: Say, reading: Reading) -> Survey:
    """As `survey_on_volume`; what it has verified need not be read again. Raises OSError."""
    return _remember(volume, survey_on_volume(volume, lineage, say, reading))


def _remember(volume: Path, found: Survey) -> Survey:
    with suppress(OSError):  # the next survey takes longer, no more
        write_verified(volume / VERIFIED, found.verified)
    return found


def survey_with_progress(
    lineage: Lineage, say: Say, reading: Reading, verified: VerifiedLedger | None = None
) -> Survey:
    """Survey a lineage, saying what is being read, and keeping `reading` up; `verified` is what need not be read."""
    # Imported where it is needed: it takes twice as long as all else, and a node that joins waits for it.
    from ccf_operator.ccf.ledger.checkpoints import NOTHING
    from ccf_operator.ccf.ledger.survey import survey_lineage

    verified = verified or NOTHING
    passed_over = {file.path for file in chain(lineage.committed)[: verified.skipped]}
    files = [file for file in (*lineage.committed, *lineage.tail) if file.path not in passed_over]
    reading.expect(sum(file.path.stat().st_size for file in files))

    def progress(file: LedgerFile, offset: int) -> None:
        if offset == 0:
            reading.enter(file.path.name)
            say("surveying", file=file.path.name, done=reading.done, total=reading.total)
        reading.reach(offset)

    return survey_lineage(lineage, progress, verified)


def report_survey(found: Survey) -> SurveyReport:
    """What is reported of a survey."""
    return SurveyReport(
        last_signed=found.last_signed,
        last_entry=found.last_entry,
        committed_end=found.committed_end,
        sound=found.sound,
        problems=found.problems,
        configurations=tuple(tuple(sorted(one.nodes)) for one in found.configurations),
        configuration_seqnos=tuple(one.seqno for one in found.configurations),
        recovery_count=found.recovery_count,
        service_key=found.service_key,
        opened=found.opened,
    )
