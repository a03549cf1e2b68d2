"""Every test has a time limit, and none depends on how pytest was started."""

import subprocess
import sys

import pytest

from support.docs.pages import ROOT

INHERITS_NOTHING = """
import os, signal, subprocess, sys
from rich.console import Console

def test_signals():
    for name in ("INT", "TERM"):
        assert subprocess.run(["sh", "-c", f"kill -{name} $$"]).returncode == -signal.Signals[f"SIG{name}"]

def test_terminal():
    assert (Console().width, Console().is_terminal) == (80, False)

def test_locale():
    assert subprocess.check_output([sys.executable, "-c", "print(chr(233))"], text=True) == "é\\n"

def test_time_limit(pytestconfig):
    assert float(pytestconfig.getini("faulthandler_timeout")) > 0
"""

HANGS = """
import pytest, threading

@pytest.fixture
def server():
    yield
    threading.Event().wait(60)

def test_call():
    threading.Event().wait(60)

def test_teardown_after_a_failure(server):
    assert False
"""


def run_pytest(directory, source, *options, inherited=()):
    (directory / "test_sample.py").write_text(source)
    command = [sys.executable, "-m", "pytest", f"--config-file={ROOT / 'pyproject.toml'}", "-pno:cacheprovider"]
    command += [f"--basetemp={directory / 'temporary'}", f"--confcutdir={directory}", "test_sample.py", *options]
    return subprocess.run(["env", *inherited, *command], cwd=directory, capture_output=True, text=True)


def test_inherited_signals_terminal_and_locale_do_not_reach_a_test(tmp_path):
    signals = ("--ignore-signal=HUP,INT", "--block-signal=TERM")
    variables = ("COLUMNS=20", "FORCE_COLOR=1", "LC_ALL=POSIX", "PYTHONUTF8=0", "PYTHONIOENCODING=ascii")
    done = run_pytest(tmp_path, INHERITS_NOTHING, inherited=(*signals, *variables))
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize("name", ["test_call", "test_teardown_after_a_failure"])
def test_hanging_test_is_ended(tmp_path, name):
    done = run_pytest(tmp_path, HANGS, "-k", name, "--capture=no", "--override-ini=faulthandler_timeout=1")
    assert done.returncode == 1
    assert "Timeout" in done.stderr
