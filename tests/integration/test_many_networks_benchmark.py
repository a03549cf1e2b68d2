"""Runs the benchmark of many networks at its smallest size."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


@pytest.mark.extended
@pytest.mark.usefixtures("binaries")
def test_benchmark_reports_the_start_the_idle_cost_and_a_lost_network() -> None:
    # One network is the original, one is its copy, and one is lost.
    command = [sys.executable, "-m", "integration.many_networks", "3", "1", "--seconds", "1"]
    path = os.pathsep.join(str(ROOT / directory) for directory in ("operator", "tests"))
    done = subprocess.run(command, env={**os.environ, "PYTHONPATH": path}, capture_output=True, text=True, timeout=600)

    assert done.returncode == 0, done.stderr
    assert not re.search("FAILED|start: NOT", done.stdout), done.stdout
    for line in (
        r"3 networks of 1 node\(s\), 1 of them to be lost",
        r"start: all observed after \d+ s",
        r"rest: memory: [1-9]\d* MB",
        r"one scrape: [1-9]\d* lines",
        r"1 lost at once: the first candidate is created after \d+\.\d+ s",
    ):
        assert re.search(line, done.stdout), done.stdout
