"""`python -m ccf_operator.stage --plan FILE --volume DIR`, or `… scan`, `… scrub`, `… send`, `… survey` and so on.

`scan` says what a volume shows by itself, for a network whose object or status is gone, and changes nothing.

`scrub` verifies the ledger on a volume beside the node that writes it.

`compare` compares, beside a candidate, the files that were verified before and that its `stage` has had no time for.

`send` gives a joiner, whose plan it is told, what its volume lacks of the ledger that is on this one.

`backfill` receives the ledger before the snapshot that a joiner, whose plan it is told, has started from.

`survey` is for people: it takes the ledger directories of one lineage, oldest first, prints what they hold, and changes
nothing.
"""

from __future__ import annotations

import argparse
import errno
import json
import os
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.scrub_report import dump_report
from ccf_operator.contract.stage_plan import BadPlan, StagePlan, parse_plan
from ccf_operator.contract.stage_report import ExitCode, Outcome, Report, termination_message
from ccf_operator.model import names
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.model.txid import TxID
from ccf_operator.stage.comparison import Changed, compare
from ccf_operator.stage.joining import HistoryRequest, Receive
from ccf_operator.stage.json_log import say as _say
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import report_failure
from ccf_operator.stage.staging import stage
from ccf_operator.stage.surveying import report_survey, survey_with_progress
from ccf_operator.stage.termination import exit_on_sigterm

TERMINATION_LOG = Path("/dev/termination-log")

_DISK_ERRORS = (errno.EIO, errno.EBADMSG, 117)
"""The last two are what file systems answer whose own structures are damaged; 117 is EUCLEAN, which only Linux has."""

SCRUB_NICENESS = 5
"""Nobody waits for a scrubber. Linux derives the priority of its reading from this, too (ioprio_set(2))."""


def main(arguments: Sequence[str]) -> int:
    """Run one of the forms; returns the exit code (a survey: 1 if the ledger is not sound)."""
    others = {
        "survey": _survey,
        "scan": _scan,
        "scrub": _scrub,
        "compare": _compare,
        "send": _send,
        "backfill": _backfill,
    }
    if arguments and arguments[0] in others:
        return others[arguments[0]](arguments[1:])
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage", description=__doc__)
    parser.add_argument("--plan", type=Path, required=True, help="the plan, JSON")
    parser.add_argument("--volume", type=Path, required=True, help="root of the volume")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write the report")
    parser.add_argument("--progress", metavar="HOST:PORT", help="where to tell how far the reading has come")
    options = parser.parse_args(arguments)
    try:
        plan = parse_plan(options.plan.read_text())
    except (BadPlan, OSError, UnicodeDecodeError) as error:
        report = Report(Outcome.BAD_PLAN, error=f"{options.plan}: {error}")
    else:
        with _progress_server(reading := Reading(), options.progress if plan.recovers or plan.history else None):
            report = stage(options.volume, plan, _say, reading, _receiver(plan, options.progress, reading))
    _say("ended", **report.to_json())
    try:
        options.termination_log.write_text(termination_message(report))
    except OSError as error:
        _say("no-termination-message", error=str(error))
    return report.exit_code


def _scan(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage scan", description=__doc__)
    parser.add_argument("--volume", type=Path, required=True, help="root of the volume")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write what was found")
    parser.add_argument("--progress", metavar="HOST:PORT", help="where to tell how far the reading has come")
    options = parser.parse_args(arguments)
    from ccf_operator.contract import scan_report  # which takes long to import
    from ccf_operator.stage.scan import scan_volume

    try:
        with _progress_server(reading := Reading(), options.progress):
            found = scan_volume(options.volume, _say, reading)
    except (NewerFormat, OSError) as error:
        return _fail(error, options.termination_log)
    _say("scanned", **found.to_json())
    options.termination_log.write_text(scan_report.dump_report(found))
    return ExitCode.STAGED


def _scrub(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage scrub", description=__doc__)
    parser.add_argument("--volume", type=Path, required=True, help="root of the volume")
    parser.add_argument("--writable", type=Path, required=True, help="where what may be changed of it is mounted")
    parser.add_argument("--generation", type=int, required=True, help="the generation of the node that runs")
    parser.add_argument("--keep-snapshots", type=int, required=True, help="how many of its snapshots stay")
    parser.add_argument(
        "--whole", action="store_true", help="read from the first entry on, whatever was verified before"
    )
    parser.add_argument("--remove", type=int, action="append", default=[], help="a generation whose files go")
    parser.add_argument("--prune", type=int, action="append", default=[], help="a generation whose old snapshots go")
    parser.add_argument("--at-least", type=TxID.parse, metavar="TXID", help="neither, if the ledger ends before this")
    parser.add_argument(
        "--snapshots-from", action="append", default=[], metavar="HOST:PORT", help="a node that may have a newer one"
    )
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write what was found")
    options = parser.parse_args(arguments)
    from ccf_operator.stage.scrub import ScrubOrder, scrub

    order = ScrubOrder(
        options.generation,
        options.keep_snapshots,
        options.whole,
        options.remove,
        options.snapshots_from,
        options.prune,
        options.at_least,
    )
    try:
        report = scrub(options.volume, options.writable, order, _say)
    except NewerFormat as error:
        return _fail(error, options.termination_log)
    except OSError as error:
        failed = _fail(error, options.termination_log)
        return ExitCode.DISK_ERROR if error.errno in _DISK_ERRORS else failed
    options.termination_log.write_text(dump_report(report))
    return ExitCode.STAGED


def _compare(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage compare", description=__doc__)
    parser.add_argument("--volume", type=Path, required=True, help="root of the volume")
    parser.add_argument("--writable", type=Path, required=True, help="where what may be changed of it is mounted")
    parser.add_argument("--generation", type=int, required=True, help="the generation of the candidate")
    parser.add_argument("--progress", metavar="HOST:PORT", help="where to tell how far the reading has come")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write why it failed")
    options = parser.parse_args(arguments)
    try:
        with _progress_server(reading := Reading(), options.progress):
            compare(options.volume, options.writable, options.generation, reading)
    except (Changed, OSError, ValueError) as error:
        return _fail(error, options.termination_log)
    _say("compared", bytes=reading.done)
    options.termination_log.write_text("")
    return ExitCode.STAGED


def _receiver(plan: StagePlan, progress: str | None, reading: Reading) -> Receive:
    """Receives where progress is told, at a port of its own."""

    def receive(request: HistoryRequest, generation: Path) -> bool:
        from ccf_operator.stage.transfer import Receiver

        if plan.history is None or not plan.history.token or progress is None:
            return False
        host = progress.rpartition(":")[0].strip("[]")
        return Receiver(host, names.HISTORY_PORT, plan.history.token, _say, reading).receive(request, generation)

    return receive


def _send(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage send", description=__doc__)
    parser.add_argument("--plan", type=Path, required=True, help="the plan of the joiner, JSON")
    parser.add_argument("--volume", type=Path, required=True, help="root of the volume that has what it lacks")
    parser.add_argument("--generation", type=int, required=True, help="the newest generation of its ledger")
    parser.add_argument("--to", required=True, help="IP address of the joiner")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write why it failed")
    options = parser.parse_args(arguments)
    from ccf_operator.stage.transfer import TransferFailed, send

    try:
        plan = parse_plan(options.plan.read_text())
        if plan.history is None or not plan.history.token:
            raise BadPlan(f"{plan.node} is to be sent nothing")
        send(options.volume, options.generation, plan.history.token, (options.to, names.HISTORY_PORT), _say)
    except (BadPlan, NewerFormat, TransferFailed, OSError) as error:
        return _fail(error, options.termination_log)
    options.termination_log.write_text("")
    return ExitCode.STAGED


def _backfill(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage backfill", description=__doc__)
    parser.add_argument("--plan", type=Path, required=True, help="the plan of the joiner, JSON")
    parser.add_argument("--volume", type=Path, required=True, help="root of its volume")
    parser.add_argument("--writable", type=Path, required=True, help="where what may be changed of it is mounted")
    parser.add_argument("--progress", metavar="HOST:PORT", required=True, help="where to tell how far it has come")
    parser.add_argument("--termination-log", type=Path, default=TERMINATION_LOG, help="where to write why it failed")
    options = parser.parse_args(arguments)
    from ccf_operator.stage.backfill import NotFilled, backfill

    try:
        plan = parse_plan(options.plan.read_text())
        with _progress_server(reading := Reading(), options.progress):
            backfill(options.volume, options.writable, plan, _say, reading, _receiver(plan, options.progress, reading))
    except (BadPlan, NewerFormat, NotFilled, OSError) as error:
        if isinstance(error, OSError) and (report := report_failure(error, None)).outcome is Outcome.NO_ROOM:
            _say("failed", **report.to_json())
            options.termination_log.write_text(termination_message(report))
            return report.exit_code
        return _fail(error, options.termination_log)
    options.termination_log.write_text("")
    return ExitCode.STAGED


def _fail(error: Exception, termination_log: Path) -> int:
    _say("failed", error=str(error) or type(error).__name__)
    if isinstance(error, NewerFormat):
        termination_log.write_text(str(error))
        return ExitCode.NEWER_FORMAT
    termination_log.write_text(f"{type(error).__name__}: {error}")
    return ExitCode.FAILED


def _survey(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m ccf_operator.stage survey", description=__doc__)
    parser.add_argument("ledgers", type=Path, nargs="+", help="ledger directories of one lineage, oldest first")
    options = parser.parse_args(arguments)
    try:
        found = survey_with_progress(read_lineage(options.ledgers), lambda *_event, **_fields: None, Reading())
    except OSError as error:
        print(error, file=sys.stderr)
        return ExitCode.FAILED
    print(json.dumps(report_survey(found).to_json(), indent=2))
    return ExitCode.STAGED if found.sound else ExitCode.FAILED


def _progress_server(reading: Reading, address: str | None) -> AbstractContextManager[None]:
    """Tell a reading at an address, while the context lasts; nowhere if there is none."""
    if address is None:
        return nullcontext()
    from ccf_operator.stage.progress import serve_progress  # joiners, which read nothing, do without

    return serve_progress(reading, address)


if __name__ == "__main__":
    exit_on_sigterm()
    if sys.argv[1:2] == ["scrub"]:
        os.nice(SCRUB_NICENESS)
    sys.exit(main(sys.argv[1:]))
