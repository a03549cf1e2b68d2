import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.component

PROGRAM = """
import atexit, os, runpy
atexit.register(lambda: print(os.nice(0)))
runpy.run_module("ccf_operator.stage", run_name="__main__")
"""


@pytest.mark.parametrize(("form", "nicer"), [("scrub", 5), ("scan", 0)])
def test_only_the_scrubber_lowers_its_cpu_priority(form: str, nicer: int) -> None:
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    command = [sys.executable, "-c", PROGRAM, form, "--help"]
    said = subprocess.run(command, env=environment, capture_output=True, text=True, check=True).stdout
    assert int(said.split()[-1]) == min(19, os.nice(0) + nicer)
