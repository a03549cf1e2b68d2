"""Measures the peak memory and CPU time of each helper on a ledger with many files. It needs no cluster.

    PYTHONPATH=operator:tests:. python -m e2e.bench.many_files 20000 [HELPER ...]

All but the newest files are placeholders behind a valid checkpoint. With `--signed`, every file is real, which takes
much longer and adds the helpers that verify the whole ledger. Each helper runs in a process of its own.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ccf_operator.ccf.ledger.files import chain, ledger_files
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.json_log import say
from ccf_operator.stage.comparison import compare
from ccf_operator.stage.find_transaction import has_transaction
from ccf_operator.stage.generations import generation_numbers
from ccf_operator.stage.joining import HistoryRequest, Part
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import plan


def _stage(volume: Path, command: str, **history: Any) -> None:
    wanted = plan(generation_numbers(volume)[0] + 1, command, history={"leastSnapshot": 0, **history})
    report = stage(volume, wanted, say)
    assert report.outcome is Outcome.STAGED, report
    assert report.survey is None or report.survey.sound, report


def _scrub(volume: Path, whole: bool = False) -> None:
    assert scrub(volume, volume, ScrubOrder(0, keep_snapshots=3, whole=whole), say).damage is None


def _transfer(volume: Path) -> None:
    """Run the sender and the receiver of a backfill, both in this process."""
    from ccf_operator.stage.background_survey import surveying_in_background
    from support.ledgers.transfers import VolumeTransfer

    end = chain(ledger_files(volume / "gen-0/ledger"))[-1].last or 0
    with tempfile.TemporaryDirectory() as target:
        (history := Path(target, "gen-0/history")).mkdir(parents=True)
        with surveying_in_background(Path(target), history, say):
            assert VolumeTransfer(volume, patience=600)(HistoryRequest(0, end, part=Part.CHUNKS), history.parent)


_SYNC = """
import pathlib, sys
from ccf_operator.stage.periodic_sync import LedgerSyncer
syncer = LedgerSyncer(pathlib.Path(sys.argv[1], "gen-0/ledger"))
paths = [syncer.directory / f"ledger_{seqno}-{seqno}.committed" for seqno in range(10**10, 10**10 + 1000)]
for path in paths:
    path.touch()
    syncer.sync()
    assert syncer.error is None
for path in paths:
    path.unlink()
"""
"""The sidecar with 1,000 new files. This module's imports alone would exceed its memory."""

_PEAK = "import sys; print(open('/proc/self/status').read().split('VmHWM:')[1].split()[0], file=sys.stderr)"

HELPERS: dict[str, Callable[[Path], object]] = {
    "scrub": _scrub,
    "whole-scrub": lambda volume: _scrub(volume, whole=True),
    "scan": scan_volume,
    "find": lambda volume: has_transaction(volume, 0, TxID.parse((volume.parent / "last").read_text())),
    "transfer": _transfer,
    "candidate": lambda volume: _stage(volume, "Recover", compareMs=1),
    "compare": lambda volume: compare(volume, volume, generation_numbers(volume)[0], Reading()),
    "joiner": lambda volume: _stage(volume, "Join", lineage=[0], service=(volume.parent / "service").read_text()),
}
"""Each function gets the volume, and can use its parent directory. `compare` must follow `candidate`."""


def measure(name: str, volume: Path) -> None:
    """Run a helper and print its figures."""
    program = f"import sys; from e2e.bench.many_files import HELPERS, Path; HELPERS[{name!r}](Path(sys.argv[1]))"
    command = [sys.executable, "-c", f"{_SYNC if name == 'sync' else program}\n{_PEAK}", str(volume)]
    before = os.times()
    ended = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    after = os.times()
    if ended.returncode:
        sys.exit(f"{name} failed:\n{ended.stderr}")
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    print(f"{name:12} {int(ended.stderr.split()[-1]) >> 10:4} MiB {seconds:6.1f} s of CPU time", flush=True)


def main() -> None:
    """Build a volume and measure the helpers."""
    from support.ledgers.long_ledgers import write_long_ledger

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", type=int)
    parser.add_argument("helpers", nargs="*", help=f"any of sync, {', '.join(HELPERS)}")
    parser.add_argument("--signed", action="store_true", help="write real files instead of placeholders")
    parser.add_argument("--directory", type=Path, help="keep the volume in this directory, or reuse the one in it")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        volume = (options.directory or Path(scratch)) / "volume"
        if not volume.exists():
            found = write_long_ledger(volume, options.files, signed=options.signed)
            (volume.parent / "service").write_text(str(found.service_key))
            (volume.parent / "last").write_text(str(found.last_signed))
        for name in options.helpers or ["sync", *(name for name in HELPERS if options.signed or name != "whole-scrub")]:
            measure(name, volume)


if __name__ == "__main__":
    main()
