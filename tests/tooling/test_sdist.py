"""Each distribution builds from its sdist, without the repository."""

import shutil
import subprocess
import sys
import zipfile

import pytest

from support.docs.pages import ROOT


def build(kind, project, out):
    code = f"import sys, setuptools.build_meta as backend; backend.build_{kind}(sys.argv[1])"
    subprocess.run([sys.executable, "-I", "-c", code, out], cwd=project, stdout=subprocess.DEVNULL, check=True)
    [built] = out.iterdir()
    return built


@pytest.mark.parametrize("project", [".", "plugin"])
def test_wheel_from_the_sdist_contains_the_whole_source(project, tmp_path):
    clone = tmp_path / "clone"
    for name in ("operator", "plugin"):
        shutil.copytree(ROOT / name, clone / name, ignore=shutil.ignore_patterns("__pycache__", "*.egg-info", "build"))
    for name in ("pyproject.toml", "README.md"):
        shutil.copy(ROOT / name, clone)
    source = {str(one.relative_to(clone / "operator")) for one in (clone / "operator").rglob("*") if one.is_file()}

    subprocess.run(["tar", "-xf", build("sdist", clone / project, tmp_path / "sdist")], cwd=tmp_path, check=True)
    [metadata] = tmp_path.glob("*/PKG-INFO")
    with zipfile.ZipFile(build("wheel", metadata.parent, tmp_path / "wheel")) as wheel:
        assert {name for name in wheel.namelist() if ".dist-info/" not in name} == source
