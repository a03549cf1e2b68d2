"""The Makefile on a computer where Python is old, or where root does not own the checkout."""

import os
import shutil
import subprocess
import sys

import pytest

from pages import ROOT

OWNER = 4321


@pytest.fixture
def make(tmp_path):
    for directory in ("hack", "bin"):
        (tmp_path / directory).mkdir()
    for name in ("Makefile", "hack/root-shell", "pyproject.toml", "requirements-dev.lock"):
        shutil.copy(ROOT / name, tmp_path / name)

    def run(*arguments):
        variables = {"PATH": f"{tmp_path / 'bin'}:/usr/bin:/bin"}
        return subprocess.run(["make", *arguments], cwd=tmp_path, env=variables, capture_output=True, text=True)

    return run


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")
@pytest.mark.parametrize(("last_command", "exit_code"), [("true", 0), ("false", 2)])
def test_files_that_root_builds_belong_to_the_owner_of_the_checkout(
    make, tmp_path_factory, tmp_path, last_command, exit_code
):
    outside = tmp_path_factory.mktemp("outside")
    os.chown(tmp_path, OWNER, OWNER)

    done = make(f"--eval=output:; mkdir build && ln -s {outside} build/link && {last_command}", "output")

    assert done.returncode == exit_code
    assert [path.lstat().st_uid for path in (tmp_path / "build", tmp_path / "build/link", outside)] == [OWNER, OWNER, 0]


def test_a_newer_python_is_used_if_python3_is_too_old(make, tmp_path):
    (tmp_path / "bin/python3").symlink_to("/bin/false")
    (tmp_path / "bin/python3.13").symlink_to(sys.executable)
    assert make("--eval=show:; @echo $(PYTHON)", "show").stdout == "python3.13\n"


@pytest.mark.parametrize("target", ["demo", "test", "check"])
def test_an_old_python_stops_the_first_step(make, target):
    done = make(target, "PYTHON=false")
    assert (done.returncode, done.stdout) == (2, "")
    assert "PYTHON=/path/to/python" in done.stderr


def test_a_python_without_memory_files_cannot_run_the_tests(make, tmp_path):
    (tmp_path / "bin/sitecustomize.py").write_text("import os; del os.memfd_create")
    assert make("prerequisites", "CLUSTER=existing", f"PYTHON={sys.executable}").returncode == 0
    done = make("prerequisites", "CLUSTER=existing", f"PYTHON=PYTHONPATH=bin {sys.executable}")
    assert done.returncode == 2
    assert "distribution's Python" in done.stderr
