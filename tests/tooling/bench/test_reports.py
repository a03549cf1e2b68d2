"""Runs each benchmark that needs no cluster at its smallest size."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the benchmarks read /proc, or set a CPU affinity")


def report(module: str, *arguments: str) -> str:
    path = os.pathsep.join(str(ROOT / directory) for directory in ("operator", "tests", "."))
    variables = {**os.environ, "PYTHONPATH": path, "EARLIER_OPERATOR": ""}
    done = subprocess.run([sys.executable, "-m", module, *arguments], env=variables, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def measured_helpers(text: str) -> list[str]:
    return re.findall(r"^(\S+) +[1-9]\d* MiB +\d+\.\d s of CPU time$", text, re.MULTILINE)


def test_many_files_reports_each_helper_of_a_volume() -> None:
    helpers = measured_helpers(report("e2e.bench.many_files", "10"))

    assert helpers == ["sync", "scrub", "scan", "find", "transfer", "candidate", "compare", "joiner"]


def test_many_files_stored_reports_each_helper_of_the_backup_storage() -> None:
    text = report("e2e.bench.many_files_stored", "10")

    backups = ["incremental", "full", "verify", "restore"]
    assert measured_helpers(text) == ["archiver", "follower", *backups, "restore-archive", "list", "claim"]
    assert re.search(r"chunk \d\.\d+ s", text), text


def test_reader_speed_reports_both_readers_and_both_surveys() -> None:
    text = report("integration.reader_speed", "1000", "5", "1")

    assert re.findall(r"^(\w+) +(\S+) .* entries a second$", text, re.MULTILINE) == [
        ("committed", "stage"),
        ("committed", "read_ledger.py"),
        ("uncommitted", "stage"),
        ("uncommitted", "read_ledger.py"),
    ]
    assert re.findall(r"^5 MB, (\w+ \w+) +\d+\.\d+ s", text, re.MULTILINE) == ["never verified", "verified before"]
