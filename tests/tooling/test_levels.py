import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from support.suite import levels

REPORT = """<testsuites><testsuite name="pytest" tests="3" failures="{failures}" errors="0" skipped="1">
<testcase name="quick" time="0.1"/><testcase name="slow" time="9.5"/><testcase name="middling" time="2"/>
</testsuite></testsuites>"""


def report(directory: Path, failures: int = 0) -> list[Path]:
    path = directory / "level.xml"
    path.write_text(REPORT.format(failures=failures))
    return [path]


def test_level_reports_its_junit_counts_and_lists_the_slowest_test_first(tmp_path: Path) -> None:
    read = levels.read("level", report(tmp_path), 0, 12.0)
    assert (read.passed, read.failed, read.skipped, read.broken) == (2, 0, 1, False)
    assert [name for name, _ in read.slowest] == ["slow", "middling", "quick"]


def test_a_level_whose_exit_status_and_reports_disagree_is_broken(tmp_path: Path) -> None:
    assert levels.read("level", report(tmp_path), 1, 1.0).broken
    assert levels.read("level", report(tmp_path, failures=1), 0, 1.0).broken
    assert not levels.read("level", report(tmp_path, failures=1), 1, 1.0).broken


def test_a_level_without_its_report_is_broken() -> None:
    assert levels.read("level", [], 0, 1.0).broken


def test_proc_stat_is_split_into_busy_and_idle_ticks() -> None:
    text = "cpu  100 5 50 800 40 3 2 1 7 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n"
    assert levels.processor_times(text) == (161, 840)


MAKEFILE = """
waiting: ; @timeout 60 cat pipe && echo "waiting $(SUITE) at niceness $$(nice)"; cp passed.xml results/slow/$@.xml
other: ; @echo | timeout 60 tee pipe && cp passed.xml results/slow/$@.xml
session: ; @cat /proc/self/autogroup
endless: ; @exec 3>pipe; sleep 60; echo "not stopped" >&3
failing: ; @cp failed.xml results/slow/$@.xml; false
"""


@pytest.fixture
def project(tmp_path, monkeypatch):
    report(tmp_path)[0].rename(tmp_path / "passed.xml")
    report(tmp_path, failures=1)[0].rename(tmp_path / "failed.xml")
    (tmp_path / "Makefile").write_text(MAKEFILE)
    (tmp_path / "results/slow").mkdir(parents=True)
    os.mkfifo(tmp_path / "pipe")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(levels, "RESULTS", Path("results"))


def test_a_background_level_runs_concurrently_at_the_lowest_priority(project, capsys) -> None:
    assert levels.main("slow", ["waiting&", "other"]) == 0
    printed = capsys.readouterr().out
    assert f"waiting slow at niceness {min(19, os.nice(0) + 19)}" in printed
    assert "4 passed, 0 failed" in printed


def test_a_failed_background_level_fails_the_suite(project, capsys) -> None:
    assert levels.main("slow", ["failing&"]) == 1
    assert "1 passed, 1 failed" in capsys.readouterr().out


@pytest.mark.skipif(not Path("/proc/self/autogroup").exists(), reason="this kernel does not schedule by session")
def test_only_the_session_of_a_background_level_gets_the_lowest_priority(project, capsys) -> None:
    own = Path("/proc/self/autogroup").read_text()
    levels.main("slow", ["session&"])
    assert " nice 19\n" in capsys.readouterr().out
    assert Path("/proc/self/autogroup").read_text() == own


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_background_level_stops_with_the_suite(project, number) -> None:
    with subprocess.Popen([sys.executable, levels.__file__, "slow", "endless&"]) as suite, Path("pipe").open() as pipe:
        suite.send_signal(number)
        assert pipe.read() == ""
