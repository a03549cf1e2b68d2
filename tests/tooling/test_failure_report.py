import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
SCENARIOS = """
from types import SimpleNamespace
import pytest
from e2e.harness.kubectl import Kubectl

@pytest.fixture
def setting():
    yield SimpleNamespace(kubectl=Kubectl("./kubectl", None, "ours"))
    print("agent log\\n" * 500)

def test_fails(setting):
    raise AssertionError("the node did not join\\n" + "detail\\n" * 500)

def test_passes(setting):
    pass
"""
KUBECTL = """#!/bin/sh
case "$*" in
*jsonpath*) echo "bank: Degraded/NodesEnded";;
*events*) echo "connection refused" >&2; exit 1;;
*) seq -f "row %g" 500;;
esac
"""


def test_a_failed_scenario_prints_a_summary_and_writes_the_rest_to_a_file(tmp_path) -> None:
    (tmp_path / "test_scenarios.py").write_text(SCENARIOS)
    (tmp_path / "kubectl").write_text(KUBECTL)
    (tmp_path / "kubectl").chmod(0o755)
    variables = {"PYTHONPATH": f"{ROOT}{os.pathsep}{ROOT / 'tests'}", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "e2e.harness.failure_report", "-rN"]
    done = subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, text=True)

    assert "1 failed, 1 passed" in done.stdout, done.stdout + done.stderr
    [dump] = (tmp_path / "build/results/failures").iterdir()
    assert len(done.stdout.splitlines()) < 50
    for fact in (str(dump), "test_scenarios.py:12", "the node did not join", "bank: Degraded/NodesEnded"):
        assert fact in done.stdout
    text = dump.read_text()
    assert (text.count("agent log\n"), text.count("row 500\n"), text.count("connection refused")) == (500, 4, 1)
