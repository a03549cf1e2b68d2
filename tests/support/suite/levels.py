"""Runs the test levels of one suite in order and prints a summary.

Usage: levels.py SUITE LEVEL... Every level runs even if an earlier one failed, so that one run shows every failure.
The exit status is 1 if any level failed.

A level whose name ends in `&` runs in the background at the lowest priority, and uses the CPU time that the other
levels leave idle. Its tests must not depend on time.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from xml.etree import ElementTree

RESULTS = Path("build/results")
PROCESSORS = Path("/proc/stat")
SLOWEST = 10
"""The number of slowest tests that are listed for each level."""
_IN_BACKGROUND: list[subprocess.Popen[str]] = []


@dataclass(frozen=True)
class Level:
    """The result of one level. `broken` means that it did not run to completion."""

    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    broken: bool = False
    seconds: float = 0.0
    busy: float | None = None
    """The CPU utilisation during the level. Near 1, only less work can make the level faster."""
    slowest: tuple[tuple[str, float], ...] = ()
    """The names and durations of the slowest tests, in seconds and including their fixtures."""

    def __str__(self) -> str:
        counts = f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"
        worked = f", processors {self.busy:.0%} busy" if self.busy is not None else ""
        return f"{self.name:12} {'BROKEN' if self.broken else counts} in {self.seconds:.0f} s{worked}"


def run(suite: str, name: str, background: bool = False) -> Level:
    """Run the suite's part of one level by its make target, and read the results."""
    for report in _reports(suite, name):
        report.unlink()
    started, before = time.monotonic(), processor_times(PROCESSORS.read_text())
    command = ["make", "--no-print-directory", name, f"SUITE={suite}"]
    returncode = _run_when_idle(command) if background else subprocess.run(command, check=False).returncode
    worked, idle = (now - then for now, then in zip(processor_times(PROCESSORS.read_text()), before, strict=True))
    found = read(name, _reports(suite, name), returncode, time.monotonic() - started)
    return replace(found, busy=worked / max(1, worked + idle))


def _run_when_idle(command: list[str]) -> int:
    """Run a command at the lowest priority, print its output, and return its exit status.

    Linux divides the CPUs between sessions and control groups first, so niceness alone would still take half of them
    from the test cluster. The command therefore gets its own session, which has the lowest priority too.
    """
    lowered = ["sh", "-c", '(echo 19 >/proc/self/autogroup) 2>/dev/null; exec nice -n 19 "$@" 2>&1', "sh", *command]
    with subprocess.Popen(lowered, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        _IN_BACKGROUND.append(process)
        print(f"\n{process.communicate()[0]}", flush=True)
    return process.returncode


def _stop(number: int, _frame: object) -> None:
    """Forward a signal to the background levels, which the terminal's signals do not reach, and exit."""
    for process in _IN_BACKGROUND:
        if process.returncode is None:
            os.killpg(process.pid, number)
    raise KeyboardInterrupt


def processor_times(stat: str) -> tuple[int, int]:
    """Return the busy and idle ticks of all CPUs together, from the text of /proc/stat."""
    user, nice, system, idle, waiting, *others = map(int, stat.splitlines()[0].split()[1:])
    return user + nice + system + sum(others[:3]), idle + waiting


def _reports(suite: str, name: str) -> list[Path]:
    """Return the reports of the level and of its concurrent parts: `<name>.xml` and `<name>.<part>.xml`."""
    return [*RESULTS.glob(f"{suite}/{name}.xml"), *RESULTS.glob(f"{suite}/{name}.*.xml")]


def read(name: str, reports: list[Path], returncode: int, seconds: float) -> Level:
    """Read a level's JUnit reports. The level is broken if they are missing or contradict the exit status."""
    if not any(report.name == f"{name}.xml" for report in reports):
        return Level(name, broken=True, seconds=seconds)
    suites = [suite for report in reports for suite in ElementTree.parse(report).getroot().iter("testsuite")]
    count = {key: sum(int(suite.get(key, 0)) for suite in suites) for key in ("tests", "failures", "errors", "skipped")}
    failed = count["failures"] + count["errors"]
    passed = count["tests"] - failed - count["skipped"]
    broken = (returncode != 0) != (failed > 0) or passed <= 0
    return Level(name, passed, failed, count["skipped"], broken, seconds, slowest=slowest(suites))


def slowest(suites: Iterable[ElementTree.Element]) -> tuple[tuple[str, float], ...]:
    """The slowest tests of JUnit reports, the slowest first."""
    times = [(str(case.get("name")), float(case.get("time", 0))) for suite in suites for case in suite.iter("testcase")]
    return tuple(sorted(times, key=lambda one: one[1], reverse=True)[:SLOWEST])


def main(suite: str, names: list[str]) -> int:
    """Run the named levels, and return 0 if all passed."""
    with ThreadPoolExecutor() as pool:
        background = [pool.submit(run, suite, name.removesuffix("&"), True) for name in names if name.endswith("&")]
        levels = [run(suite, name) for name in names if not name.endswith("&")]
        levels += [one.result() for one in background]
    for level in levels:
        print(f"\nslowest of {level.name}:")
        for test, seconds in level.slowest:
            print(f"{seconds:7.1f} s  {test}")
    print()
    for level in levels:
        print(level)
    failed = sum(level.failed + level.broken for level in levels)
    skipped = sum(level.skipped for level in levels)
    tail = f", {skipped} skipped" if skipped else ""
    print(f"{sum(level.passed for level in levels)} passed, {failed} failed{tail}")
    return 1 if failed else 0


if __name__ == "__main__":
    signal.signal(signal.SIGINT, _stop)
    signal.signal(signal.SIGTERM, _stop)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
