"""Measures how fast ledgers are read: `python -m integration.reader_speed [ENTRIES [MEGABYTES [ROUNDS]]]`.

Three readers take turns to read one file of ENTRIES small entries: ours, the one in the checkout that
`EARLIER_OPERATOR` names, and the one in `ccf` 7 from PyPI. Each runs in its own process on one core, and reads the file
both as a committed file and as an open one. The result is the lowest CPU time of all rounds, minus the startup time,
which is measured with a ledger of a few entries.

A ledger of MEGABYTES is then surveyed twice, as a candidate does. This is not a test. It produces the figures for
docs/development/benchmarks.md.
"""

import itertools
import os
import resource
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_all_bytes
from support.ledgers.volumes import silent
from support.ledgers.written_service import WrittenService

SIGNED_EVERY = 1000
"""Small entries between two signatures."""


@dataclass(frozen=True)
class Reader:
    """A reader module: its import path, and its arguments before the ledger directory."""

    name: str
    packages: Path
    arguments: tuple[str, ...]

    def processor_seconds(self, ledger: Path) -> float:
        """Return the CPU time to read `ledger`. Raise CalledProcessError unless the reader finds it intact."""
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        command, path = [sys.executable, "-m", *self.arguments, str(ledger)], {"PYTHONPATH": str(self.packages)}
        subprocess.run(command, env={**os.environ, **path}, stdout=subprocess.DEVNULL, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main(entries: int = 200_000, megabytes: int = 1000, rounds: int = 3) -> None:
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    with tempfile.TemporaryDirectory() as scratch:
        _compare_readers(Path(scratch), entries, rounds)
        _survey_twice(Path(scratch) / "volume", megabytes)


def _readers() -> Iterator[Reader]:
    survey = ("ccf_operator.stage", "survey")
    yield Reader("stage", Path(__file__).parents[2] / "operator", survey)
    if earlier := os.environ.get("EARLIER_OPERATOR"):
        packages = Path(earlier).resolve() / "operator"
        if not (packages / "ccf_operator").is_dir():  # Python could otherwise import our own package instead.
            sys.exit(f"EARLIER_OPERATOR names no checkout: {earlier}")
        yield Reader("stage of the earlier operator", packages, survey)
    installed = Path(sysconfig.get_path("purelib"))
    yield Reader("read_ledger.py of ccf 7", installed, ("ccf.read_ledger", "-q", "--uncommitted"))


def _compare_readers(place: Path, entries: int, rounds: int) -> None:
    readers, short = list(_readers()), place / "short"
    committed, uncommitted = place / "committed", place / "uncommitted"
    _opened(short).close()
    service = _opened(committed)
    for written in range(0, entries, SIGNED_EVERY):
        service.write_transactions(min(SIGNED_EVERY, entries - written))
        service.sign()
    shutil.copytree(committed, uncommitted)
    service.sign(end_chunk=True)
    service.close()
    ledgers = (short, committed, uncommitted)
    runs = [{(it, on): it.processor_seconds(on) for it in readers for on in ledgers} for _ in range(rounds)]
    for long, reader in itertools.product((committed, uncommitted), readers):
        start, whole = (min(run[reader, on] for run in runs) for on in (short, long))
        rate = entries / (whole - start)
        took = f"{whole:6.2f} s, of which {start:4.2f} s to start"
        print(f"{long.name:12}{reader.name:30} {took}: {rate:9,.0f} entries a second")


def _survey_twice(volume: Path, megabytes: int) -> None:
    service = _opened(volume / "ledger")
    service.fill(megabytes * 1_000_000)
    service.close()
    (volume / VERIFIED).mkdir()
    for what in ("never verified", "verified before"):
        began, used = time.monotonic(), time.process_time()
        found = survey_all_bytes(volume, read_lineage([volume / "ledger"]), silent, Reading())
        seconds, processor = time.monotonic() - began, time.process_time() - used
        assert found.sound, found.problems
        print(f"{f'{megabytes:,} MB, {what}':30} {seconds:6.2f} s, {processor:4.2f} s of a processor")


def _opened(ledger: Path) -> WrittenService:
    service = WrittenService(ledger)
    service.create()
    service.open()
    service.sign()
    return service


if __name__ == "__main__":
    main(*map(int, sys.argv[1:4]))
