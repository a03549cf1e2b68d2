"""The build step of the workflow for released CCF, with a release in a local directory and a stand-in for Docker."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from ccf_operator.ccf.versions.releases import NEWEST
from support.docs.pages import ROOT

DOCKERFILE = "examples/ccf-image/Dockerfile"
RELEASES = "https://github.com/microsoft/CCF/releases/download"
IMAGE = "registry.example/base/core@sha256:0123"

pytestmark = pytest.mark.skipif(not all(map(shutil.which, ("curl", "jq"))), reason="the step needs curl and jq")


def publish(directory: Path, version: str, manifest: str) -> None:
    release = directory / f"ccf-{version}"
    release.mkdir()
    (release / "reproduce.json").write_text(manifest)


def build(directory: Path, *, version: str = "", override: str = "") -> subprocess.CompletedProcess[str]:
    """Run the step as GitHub does. Its output has the arguments of each Docker command."""
    workflow = yaml.safe_load((ROOT / ".github/workflows/ccf-release.yaml").read_text())
    [script] = [step["run"] for step in workflow["jobs"]["scenarios"]["steps"] if "BASE" in step.get("env", {})]
    dockerfile = (ROOT / DOCKERFILE).read_text()
    assert RELEASES in dockerfile, "the step would download from the internet"
    (directory / DOCKERFILE).parent.mkdir(parents=True)
    (directory / DOCKERFILE).write_text(dockerfile.replace(RELEASES, directory.as_uri()))
    variables = {
        "PATH": os.environ["PATH"],
        "BASE": override,
        "RELEASE": version,
        "RUNNER_TEMP": str(directory),
        "GITHUB_STEP_SUMMARY": str(directory / "summary"),
    }
    command = ["bash", "-eo", "pipefail", "-c", f'docker() {{ echo docker "$@"; }}\n{script}']
    return subprocess.run(command, cwd=directory, env=variables, capture_output=True, text=True)


@pytest.mark.parametrize(("requested", "built"), [("", str(NEWEST)), ("7.0.10", "7.0.10")])
def test_image_is_built_on_the_base_that_the_release_names(tmp_path: Path, requested: str, built: str) -> None:
    publish(tmp_path, built, f'{{"build_container_image": "{IMAGE}", "tdnf_snapshottime": 1}}')
    result = build(tmp_path, version=requested)
    assert result.returncode == 0, result.stderr
    assert f"docker build --build-arg BASE={IMAGE} --build-arg CCF_VERSION={built} " in result.stdout


def test_repository_variable_overrides_the_release(tmp_path: Path) -> None:
    publish(tmp_path, str(NEWEST), f'{{"build_container_image": "{IMAGE}"}}')
    result = build(tmp_path, override="registry.example/mirror:3.0")
    assert result.returncode == 0, result.stderr
    assert "docker build --build-arg BASE=registry.example/mirror:3.0 " in result.stdout


@pytest.mark.parametrize("manifest", [None, "", "{}", "<html>"])
def test_release_without_a_base_image_builds_nothing_and_names_the_variable(
    tmp_path: Path, manifest: str | None
) -> None:
    if manifest is not None:
        publish(tmp_path, str(NEWEST), manifest)
    result = build(tmp_path)
    assert result.returncode == 1
    assert "reproduce.json. Check the version, or set the repository variable CCF_BASE_IMAGE." in result.stdout
    assert "docker" not in result.stdout
