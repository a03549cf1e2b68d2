"""Surveying the ledgers of a volume, while telling how far that has come."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.ccf.ledger.files import LedgerFile, Lineage, chain
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.contract.stage_report import SurveyReport
from ccf_operator.stage.checkpoint_file import read_verified, write_verified
from ccf_operator.stage.reading import Reading

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.checkpoints import VerifiedLedger
    from ccf_operator.ccf.ledger.survey import Survey

Say = Callable[..., None]
"""Called with an event's name and its fields."""

GOOD_FOR = 3 * 86400.0
"""Seconds for which files pass for verified, if nobody has changed them: disks lose bits without a word."""


def survey_on_volume(
    volume: Path, lineage: Lineage, say: Say, reading: Reading, clock: Callable[[], float] = time.time
) -> Survey:
    """Survey a lineage, but for what an earlier survey on this volume has verified lately, as far as it is the same.

    Raises OSError.
    """
    ledger, known = chain(lineage.committed), read_verified(volume)
    verified = known.part_of(ledger)
    if verified.skipped and 0 <= clock() - known.read_at < GOOD_FOR:
        say("verified-before", files=verified.skipped, upTo=ledger[verified.skipped - 1].path.name)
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
    found = survey_on_volume(volume, lineage, say, reading)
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
