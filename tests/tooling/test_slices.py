import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.suite.slices import parse_slice

ROOT = Path(__file__).parents[2]
TESTS = """
import pytest

def test_regular(): ...

@pytest.mark.extended
@pytest.mark.parametrize("number", range(2))
def test_parallel(number): ...

@pytest.mark.extended
@pytest.mark.alone
@pytest.mark.parametrize("number", range(3))
def test_alone(number): ...
"""


@pytest.fixture
def collect(tmp_path):
    """Return a function that lists the selected tests of a project with two levels."""
    for level in ("first", "second"):
        (tmp_path / level).mkdir()
        (tmp_path / level / f"test_{level}.py").write_text(TESTS)
    variables = os.environ | {"PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*arguments):
        command = [
            sys.executable,
            "-m",
            "pytest",
            "-p",
            "support.suite.slices",
            "--collect-only",
            "--quiet",
            *arguments,
        ]
        done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=True)
        return re.findall(r"(?m)^second/\S+::test_(\S+)$", done.stdout)

    return run


def test_each_extended_test_is_in_one_slice_and_other_tests_always_run(collect) -> None:
    assert collect("--slice=1/2") == ["regular", "alone[0]", "alone[2]"]
    assert collect("--slice=2/2") == ["regular", "parallel[0]", "parallel[1]", "alone[1]"]


def test_a_long_test_has_a_slice_to_itself(collect, tmp_path) -> None:
    (tmp_path / "second/test_second.py").write_text(f"{TESTS}\n@pytest.mark.extended(minutes=8)\ndef test_long(): ...")
    assert collect("--slice=1/2") == ["regular", "long"]


def test_a_narrower_selection_moves_no_test_to_another_slice(collect) -> None:
    assert collect("--slice=2/2", "second", "-m", "extended and not alone") == ["parallel[0]", "parallel[1]"]


@pytest.mark.parametrize("text", ["0/12", "13/12", "3", "all/12", "-1/12"])
def test_a_slice_that_does_not_exist_is_refused(text) -> None:
    with pytest.raises(pytest.UsageError):
        parse_slice(text)
