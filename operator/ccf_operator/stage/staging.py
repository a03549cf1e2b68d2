"""Prepares one generation for a node: reserves it, surveys the ledger, copies files and builds the report."""

from __future__ import annotations

import json
import math
from dataclasses import replace
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.contract.layout import HISTORY, LEDGER, SNAPSHOTS
from ccf_operator.contract.stage_plan import StagePlan
from ccf_operator.contract.stage_report import Outcome, Report, SyncCheck
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.runtime.disk_sync import sync_files_in
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage import generations
from ccf_operator.stage.active_writers import ActiveWriterFound, record_files, require_no_active_writers
from ccf_operator.stage.durable_files import create_file
from ccf_operator.stage.generations import Missing, Outdated, Reserved
from ccf_operator.stage.history import (
    find_starting_point,
    ledger_directories,
    link_files,
    snapshot_directories,
    start_from,
    symlink_or_copy,
)
from ccf_operator.stage.ownership import OwnedByAnotherUser, is_writable
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import (
    measure_room,
    refuse_full_volume,
    report_failure,
    require_room_for_ledger,
    require_writable,
)
from ccf_operator.stage.volume_check import check_volume
lazy from ccf_operator.ccf.ledger.survey import Survey
lazy from ccf_operator.stage.comparison import deferrable_files, is_recent_copy_of_archive, list_uncompared
lazy from ccf_operator.stage.failed_tries import remove_failed_tries
lazy from ccf_operator.stage.joining import NoSnapshot, Receive, prepare_joiner
lazy from ccf_operator.stage.kept_snapshot import keep_starting_snapshot
lazy from ccf_operator.stage.later_services import possible_openings
lazy from ccf_operator.stage.recovered_entries import copy_recovered_entries, remove_earlier_copies
lazy from ccf_operator.stage.surveying import report_survey, survey_on_volume, survey_with_comparison_deadline
lazy from ccf_operator.stage.synchronous_writes import enable_synchronous_writes

_MAX_ERROR_LENGTH, _MAX_NAMES = 160, 4
"""Limits on the error length and the node names for an active writer, so that they fit in a node's record."""


def _receive_nothing(_request: object, _generation: Path) -> bool:
    return False


def stage(
    volume: Path, plan: StagePlan, say: Say, reading: Reading | None = None, receive: Receive = _receive_nothing
) -> Report:
    """Prepare the generation that the operator's plan assigns to a node, and return the report for the operator.

    Failures are returned in the report instead of being raised. A generation that was reserved stays reserved after a
    failure, so no node can use it. `reading` tracks the progress. `receive` gets the files that a joiner's volume
    lacks.
    """
    reading = reading or Reading()
    try:
        check_volume(volume)
        generations.require_current_plan(volume, plan)
        if plan.recovers:
            remove_failed_tries(volume, plan, say)
        refuse_full_volume(volume, plan)
        directory = generations.reserve(volume, plan)
        say("claimed", generation=plan.generation, node=plan.node, command=plan.command)
        generations.prepare(directory, plan)
        # This precedes all copies, because CCF appends to copied files and only new files inherit the setting.
        sync = enable_synchronous_writes(directory / LEDGER) if plan.synchronous else None
        if plan.recovers:
            report = _recover(volume, plan, directory, say, reading)
        else:
            report = _start_or_join(volume, plan, directory, say, reading, receive)
        if report.outcome is Outcome.STAGED:
            report = _sync_inherited_files(volume, plan, replace(report, sync=sync))
        if report.survey is not None:
            create_file(directory / generations.SURVEY, json.dumps(report.to_json(), indent=1).encode())
        return report
    except Outdated as outdated:
        return Report(Outcome.OUTDATED, plan.generation, error=str(outdated), reservations=tuple(outdated.reservations))
    except Reserved as reserved:
        return Report(Outcome.CLAIMED, plan.generation, error=str(reserved))
    except ActiveWriterFound as written:
        return Report(
            Outcome.WRITTEN, plan.generation, error=str(written)[:_MAX_ERROR_LENGTH], alive=written.alive[:_MAX_NAMES]
        )
    except Missing as missing:
        return Report(Outcome.MISSING, plan.generation, error=str(missing))
    except NoSnapshot as reason:
        return Report(Outcome.NO_SNAPSHOT, plan.generation, error=str(reason))
    except NewerFormat as newer:
        return Report(Outcome.NEWER_FORMAT, plan.generation, error=str(newer), layout_version=newer.found)
    except OwnedByAnotherUser as reason:
        return Report(Outcome.FAILED, plan.generation, error=str(reason))
    except PermissionError as error:
        return replace(report_failure(error, plan.generation), unwritable=not is_writable(volume))
    except OSError as error:
        return report_failure(error, plan.generation)


def _start_or_join(
    volume: Path, plan: StagePlan, directory: Path, say: Say, reading: Reading, receive: Receive
) -> Report:
    snapshot, is_short = None, False
    first = record_files(volume, plan) if plan.attempt is None else None  # A losing candidate may still be stopping.
    if plan.recovered is not None:
        remove_earlier_copies(volume, plan.recovered, say)
    if plan.history is not None:
        snapshot, is_short = prepare_joiner(volume, directory, plan, say, reading, receive)
    if first is not None:
        require_no_active_writers(volume, plan, first)
    room = require_room_for_ledger(directory, plan)  # The copies are part of the ledger that needs this room.
    if snapshot is not None:
        keep_starting_snapshot(directory / SNAPSHOTS, snapshot, say)
    if plan.recovered is not None and plan.synchronous:
        copy_recovered_entries(directory, plan.recovered, snapshot or 0, say, reading)
    return Report(Outcome.STAGED, plan.generation, snapshot=snapshot, short_ledger=is_short, room=room)


def _sync_inherited_files(volume: Path, plan: StagePlan, report: Report) -> Report:
    """Sync the files of earlier nodes that the node starts from, and add the result to the report.

    Those files can still be in the page cache, and a link is only as durable as its target. A failure does not stop the
    node, because the survey has judged the ledger. The report then claims no durability.
    """
    ledgers = ledger_directories(volume, (*plan.lineage, plan.generation))
    try:
        sync_files_in(*ledgers, *snapshot_directories(volume, [plan.generation]))
    except OSError as error:
        failed = SyncCheck(problem=f"The earlier ledger could not be synced: {error.strerror}.")
        return replace(report, sync=failed if report.sync is not None else None)
    return replace(report, synced=plan.lineage[-1] if plan.recovers else None)


def _recover(volume: Path, plan: StagePlan, directory: Path, say: Say, reading: Reading) -> Report:
    ledgers = generations.lineage_ledgers(volume, plan)
    first = record_files(volume, plan)
    lineage = read_lineage(ledgers)
    if lineage.empty:
        return Report(Outcome.EMPTY, plan.generation, error=f"Generations {list(plan.lineage)} contain no ledger.")
    limit = plan.history.compare_ms if plan.history is not None else None
    is_copy = is_recent_copy_of_archive(volume, plan.lineage)
    seconds = math.inf if limit is None else 0 if is_copy else limit / 1000
    survey, uncompared = survey_with_comparison_deadline(seconds, volume, lineage, say, reading)
    copied = generations.copy_tail(lineage, directory, survey.unfinished)
    snapshot = _link_history_and_snapshot(volume, plan, lineage, survey, directory, say)
    if (older := deferrable_files(uncompared, snapshot, reading, is_copy=is_copy)) is not None:
        uncompared = replace(older, positions=()) if is_copy else older
    if uncompared.positions:
        list_uncompared(volume, directory, uncompared)
    later = possible_openings(volume, plan, lambda other: survey_on_volume(volume, other, say, reading))
    found = replace(
        report_survey(survey),
        problems=(*survey.problems, *generations.foreign_generations(volume, plan)),
        later_services=tuple(sorted({one.opened for one in later if one.opened is not None})),
        possible_later_services=tuple(one.why for one in later),
        uncompared_bytes=uncompared.size,
        deferrable=older is not None,
    )
    require_writable(directory)
    require_no_active_writers(volume, plan, first)
    room = measure_room(volume, lineage)
    return Report(Outcome.STAGED, plan.generation, survey=found, copied=tuple(copied), snapshot=snapshot, room=room)


def _link_history_and_snapshot(
    volume: Path, plan: StagePlan, lineage: Lineage, survey: Survey, directory: Path, say: Say
) -> int | None:
    """Link the committed files and the newest usable snapshot for a candidate, and return the snapshot's seqno."""
    if plan.history is None:
        return None
    link_files(lineage.committed, directory / HISTORY, symlink_or_copy)
    if (least := least_snapshot_to_recover_from(plan.history.least_snapshot, survey)) is None:
        return None
    directories = snapshot_directories(volume, plan.lineage)
    start = find_starting_point(directories, lineage, survey, least, say, cose_only=plan.history.cose_only)
    return start_from(start.snapshot, directory) if start is not None else None


def least_snapshot_to_recover_from(planned: int | None, survey: Survey) -> int | None:
    """Return the minimum seqno of a snapshot that a candidate can use, or None if it must not use one.

    The snapshot must come from the service that is being recovered. A candidate exits if it is given one from an
    earlier service (CCF facts §14.1).
    """
    if planned is None or survey.opened_at is None or not survey.sound:
        return None
    return max(planned, survey.opened_at)
