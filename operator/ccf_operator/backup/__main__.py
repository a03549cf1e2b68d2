"""Run a backup task in a helper pod: `python -m ccf_operator.backup copy|verify|find|search|restore --order JSON ...`.

`copy` backs up the ledger on a volume and does not write to that volume. `verify` checks an existing backup, and `find`
only reads its manifest. `search` reports whether a location has backups. `restore` writes one to an empty volume.
`archive`, `handover`, `claim` and `follow` use a network's continuous archive.
"""

import argparse
import errno
import os
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import NamedTuple

from ccf_operator.api.restore_status import SearchResult
from ccf_operator.backup.activity import Activity, NoProgress, run_with_deadline
from ccf_operator.backup.archive.archiving import Archiver
from ccf_operator.backup.archive.claiming import claim, describe_error
from ccf_operator.backup.archive.following import Follower
from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import ArchiveDamaged
from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.backup.archive.serving import read_quorum_age
from ccf_operator.backup.archive.shipping import hand_over
from ccf_operator.backup.archive.signalling import ArchiverSignals, FollowerSignals, start_signalling
from ccf_operator.backup.archive.signals import SignalStore
from ccf_operator.backup.copying import copy_ledger
from ccf_operator.backup.finding import find_stored
from ccf_operator.backup.manifest import BadManifest
from ccf_operator.backup.object_store import BackupStore, Corrupted
from ccf_operator.backup.opening import REQUEST_TIMEOUT, open_store
from ccf_operator.backup.restoring import NotRestored, read_restored_snapshot, restore
from ccf_operator.backup.searching import search
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.verification import verify_stored, verify_volume
from ccf_operator.contract import archive, backup_report, backup_search, scan_report
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Task
from ccf_operator.contract.backup_order import (
    CopyOrder,
    Location,
    RestoreOrder,
    VerifyOrder,
    parse_order,
)
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.contract.scan_report import ScanReport
from ccf_operator.model.names import STAGE_PORT
from ccf_operator.runtime.json_log import Say, say
from ccf_operator.stage.copied_pod import exit_if_copied
from ccf_operator.stage.node_files import BRIEF, NodeFiles
from ccf_operator.stage.progress import serve_progress
from ccf_operator.stage.termination import exit_on_sigterm

TERMINATION_LOG = Path("/dev/termination-log")
_CLAIM_TIMEOUT = timedelta(seconds=20)
"""The time limit for each request of a claim. A recovery waits for the result."""
_RECORD_TIMEOUT = timedelta(seconds=60)
"""The time limit for a follower's read of a record. Files can be much larger, and keep the default."""
_FAILURES = (StoreFailed, Corrupted, BadManifest, NotRestored, NoProgress, OSError, ValueError)
_OpenStore = Callable[..., BackupStore]


def main(arguments: Sequence[str]) -> int:
    """Run the command in `arguments`, write its report, and return the exit code."""
    exit_if_copied()
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.backup", description=__doc__)
    commands = {"copy": _copy, "verify": _verify, "find": _find, "search": _search, "restore": _restore}
    commands |= dict.fromkeys(map(str, Task), _use_archive)
    parser.add_argument("command", choices=commands)
    parser.add_argument("--order", required=True, help="Parameters of the task, as JSON.")
    parser.add_argument("--volume", type=Path, help="Mount path of the ledger volume.")
    parser.add_argument("--scratch", type=Path, help="Empty directory with space for a few ledger chunks.")
    parser.add_argument(
        "--store", type=Path, help="Mount path of the bucket credentials or of the PVC that holds the backups."
    )
    parser.add_argument("--own", nargs="*", default=(), help="UIDs of the networks whose backups a search expects.")
    parser.add_argument("--listen", default=f":{STAGE_PORT}", help="Address at which a running pod serves its report.")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="File to write the report to.")
    options = parser.parse_args(arguments)
    failed, report = commands[options.command](options)
    options.termination_log.write_text(report)
    return int(failed)


def _copy(options: argparse.Namespace) -> tuple[bool, str]:
    def work(order: CopyOrder, open_at: _OpenStore, say: Say) -> BackupReport:
        store = open_at(order.location, bytes_per_second=order.bytes_per_second)
        return copy_ledger(options.volume, order, store, options.scratch, say)

    report = _run(options, CopyOrder, work, _failed_backup)
    return report.problem is not None, backup_report.dump_report(report)


def _verify(options: argparse.Namespace) -> tuple[bool, str]:
    def work(order: VerifyOrder, open_at: _OpenStore, say: Say) -> BackupReport:
        if order.location is None:
            return verify_volume(options.volume, order.generation, say)
        return verify_stored(open_at(order.location), order.backup, options.scratch, say)

    report = _run(options, VerifyOrder, work, _failed_backup)
    return not report.verified, backup_report.dump_report(report)


def _find(options: argparse.Namespace) -> tuple[bool, str]:
    def work(order: VerifyOrder, open_at: _OpenStore, _say: Say) -> BackupReport:
        if order.location is None:
            raise ValueError("The order has no location.")
        if order.location.bucket is None and not (options.store / order.location.prefix).exists():
            return BackupReport(verified=False, problem=f"The PVC has no directory {order.location.prefix}.")
        return find_stored(open_at(order.location), order.backup)

    report = _run(options, VerifyOrder, work, _failed_backup)
    return report.existing is None, backup_report.dump_report(report)


def _search(options: argparse.Namespace) -> tuple[bool, str]:
    where = "the location"
    try:
        location = parse_order(Location, options.order)
        where = f"the prefix {location.prefix} in {f'bucket {location.bucket}' if location.bucket else 'the PVC'}"
        result, message = search(location, options.store, options.own)
    except _FAILURES as error:
        result, message = SearchResult.FAILED, f"Cannot search {where}. {_error_text(error)}"
    say("searched", result=result, detail=message)
    return result is SearchResult.FAILED, backup_search.dump_report(result, message)


def _restore(options: argparse.Namespace) -> tuple[bool, str]:
    def work(order: RestoreOrder, open_at: _OpenStore, say: Say) -> ScanReport:
        if order.location is None:
            return read_restored_snapshot(options.volume, say)
        return (restore_archive if order.archive else restore)(options.volume, order, open_at(order.location), say)

    report = _run(options, RestoreOrder, work, _failed_restore)
    has_only_problems = report == ScanReport(problems=report.problems, unrestorable=report.unrestorable)
    limit = scan_report.MAX_RESTORE_TEXT if has_only_problems else scan_report.MAX_TEXT
    return report.annotation is None, scan_report.dump_report(report, limit)


class _Served(NamedTuple):
    report: Callable[[], ArchiveReport]

    def to_json(self) -> dict[str, object]:
        return self.report().model_dump(mode="json", by_alias=True, exclude_none=True)


def _use_archive(options: argparse.Namespace) -> tuple[bool, str]:
    tasks = {
        Task.ARCHIVE: _archive,
        Task.HANDOVER: _hand_over,
        Task.CLAIM: _claim,
        Task.FOLLOW: _follow,
    }
    try:
        report = tasks[options.command](ArchiveOrder.model_validate_json(options.order), options)
    except _FAILURES as error:
        report = describe_error(error)
    say("finished", result=report.result, problem=report.problem)
    return report.result is not archive.Result.DONE, report.model_dump_json(by_alias=True, exclude_none=True)


def _archive(order: ArchiveOrder, options: argparse.Namespace) -> ArchiveReport:
    if order.service is None or order.node_id is None or order.node_address is None:
        raise ValueError("An archiver needs a service, a node ID and the node's address.")
    node, activity = NodeFiles(order.node_address, BRIEF, None, order.node_id), Activity(say)
    open_at = partial(open_store, order.location, options.store, patience=_RECORD_TIMEOUT, advance=activity.advance)
    archiver = Archiver(order, options.volume, open_at, node.commit, ThreadPoolExecutor(2), activity.say)
    signals = ArchiverSignals(order, partial(read_quorum_age, order.node_address, order.node_id))
    _signal(order, options, lambda store: signals.step(store, archiver.log, archiver.report()))
    with serve_progress(_Served(lambda: signals.complete(archiver.report())), options.listen):
        # The main thread only waits, so it handles SIGTERM even while a request hangs.
        return run_with_deadline(lambda: archiver.run(activity.advance), activity, REQUEST_TIMEOUT)


def _hand_over(order: ArchiveOrder, options: argparse.Namespace) -> ArchiveReport:
    activity = Activity(say)
    store = open_store(order.location, options.store, patience=_RECORD_TIMEOUT, advance=activity.advance)
    return run_with_deadline(lambda: hand_over(order, options.volume, store), activity, REQUEST_TIMEOUT)


def _claim(order: ArchiveOrder, options: argparse.Namespace) -> ArchiveReport:
    log = _open_for_claim(order, options)
    while (report := claim(order, log)).result is archive.Result.WORKING:
        time.sleep(1)
    return report


def _open_for_claim(order: ArchiveOrder, options: argparse.Namespace) -> LogWriter:
    return LogWriter(open_store(order.location, options.store, patience=_CLAIM_TIMEOUT))


def _follow(order: ArchiveOrder, options: argparse.Namespace) -> ArchiveReport:
    log = LogReader(open_store(order.location, options.store, patience=_RECORD_TIMEOUT))
    follower = Follower(options.volume, order, log, open_store(order.location, options.store), say)
    signals = FollowerSignals(order, lambda: _open_for_claim(order, options).require_conditional_writes())
    _signal(order, options, lambda store: signals.step(store, follower.report()))
    with serve_progress(_Served(lambda: signals.complete(follower.report())), options.listen):
        return follower.run()


def _signal(order: ArchiveOrder, options: argparse.Namespace, step: Callable[[SignalStore], None]) -> None:
    unlocked = replace(order.location, object_lock_mode=None)  # A lock would keep thousands of versions a day.
    open_at = partial(open_store, unlocked, options.store, patience=_CLAIM_TIMEOUT)
    start_signalling(step, lambda: SignalStore(open_at().client), say)


def _run[Order: CopyOrder | VerifyOrder | RestoreOrder, Result](
    options: argparse.Namespace,
    kind: type[Order],
    work: Callable[[Order, _OpenStore, Say], Result],
    failed: Callable[[Exception], Result],
) -> Result:
    """Parse the order and run `work` within its progress deadline. `failed` returns the report for an error."""
    try:
        order = parse_order(kind, options.order)
        activity, deadline = Activity(say), timedelta(seconds=order.progress_deadline)
        open_at = partial(open_store, mounted=options.store, patience=deadline, advance=activity.advance)
        return run_with_deadline(lambda: work(order, open_at, activity.say), activity, deadline)
    except _FAILURES as error:
        say("failed", error=_error_text(error))
        return failed(error)


def _failed_backup(error: Exception) -> BackupReport:
    return BackupReport(problem=_error_text(error), failure=_failure(error))


def _failure(error: Exception) -> Failure | None:
    if isinstance(error, StoreFailed):
        return error.failure
    if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT):
        return Failure.STORE_FULL
    return Failure.NO_PROGRESS if isinstance(error, NoProgress) else None


def _failed_restore(error: Exception) -> ScanReport:
    failure = error.failure if isinstance(error, StoreFailed) else None
    unrestorable = isinstance(error, NotRestored | Corrupted | BadManifest | ArchiveDamaged | FileNotFoundError)
    return ScanReport(problems=(": ".join(filter(None, (failure, _error_text(error)))),), unrestorable=unrestorable)


def _error_text(error: Exception) -> str:
    return str(error) or type(error).__name__


if __name__ == "__main__":
    exit_on_sigterm()
    try:
        exit_code = main(sys.argv[1:])
    except SystemExit as stop:
        exit_code = stop.code if isinstance(stop.code, int) else 1
    os._exit(exit_code)  # Do not wait for threads that hang or are still uploading.
