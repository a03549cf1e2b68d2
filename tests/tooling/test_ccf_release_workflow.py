"""The nightly workflow. Its build step runs with releases in a local directory, and stand-ins for Docker and `gh`."""

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from ccf_operator.ccf.versions.releases import NEWEST
from support.docs.pages import ROOT

DOCKERFILE = "examples/ccf-image/Dockerfile"
RELEASES = "https://github.com/microsoft/CCF/releases/download"
IMAGE = "registry.example/base/core@sha256:0123"

pytestmark = pytest.mark.skipif(not all(map(shutil.which, ("curl", "jq"))), reason="the step needs curl and jq")


def jobs_of(workflow: str) -> dict[str, Any]:
    return yaml.safe_load((ROOT / ".github/workflows" / workflow).read_text())["jobs"]


def publish(directory: Path, version: str, manifest: str) -> None:
    release = directory / f"ccf-{version}"
    release.mkdir()
    (release / "reproduce.json").write_text(manifest)


def build(
    directory: Path, *, version: str = "", override: str = "", tags: str = ""
) -> subprocess.CompletedProcess[str]:
    """Run the step as GitHub does. Its output has the arguments of each Docker command. `gh` lists `tags`."""
    [script] = [
        step["run"] for step in jobs_of("ccf-release.yaml")["scenarios"]["steps"] if "BASE" in step.get("env", {})
    ]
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
    stand_ins = f'docker() {{ echo docker "$@"; }}; gh() {{ printf "%s\\n" {tags}; }}'
    command = ["bash", "-eo", "pipefail", "-c", f"{stand_ins}\n{script}"]
    return subprocess.run(command, cwd=directory, env=variables, capture_output=True, text=True)


@pytest.mark.parametrize(("requested", "built"), [("", str(NEWEST)), ("7.0.10", "7.0.10")])
def test_image_is_built_on_the_base_that_the_release_names(tmp_path: Path, requested: str, built: str) -> None:
    publish(tmp_path, built, f'{{"build_container_image": "{IMAGE}", "tdnf_snapshottime": 1}}')
    result = build(tmp_path, version=requested)
    assert result.returncode == 0, result.stderr
    assert f"docker build --build-arg BASE={IMAGE} --build-arg CCF_VERSION={built} " in result.stdout


def test_newest_release_is_the_highest_version_and_not_the_last_one_published(tmp_path: Path) -> None:
    publish(tmp_path, "7.0.100", f'{{"build_container_image": "{IMAGE}"}}')
    result = build(tmp_path, version="newest", tags="ccf-6.0.29 ccf-8.0.0-dev1 ccf-7.0.100 ccf-7.0.99")
    assert result.returncode == 0, result.stderr
    assert "--build-arg CCF_VERSION=7.0.100 " in result.stdout


def test_nothing_is_built_if_the_newest_release_is_unknown(tmp_path: Path) -> None:
    result = build(tmp_path, version="newest", override=IMAGE)
    assert result.returncode == 1
    assert "Cannot find the newest release of CCF." in result.stdout
    assert "docker" not in result.stdout


def test_release_waits_for_every_slice_of_the_extended_tests() -> None:
    [slices] = re.findall(r"^SLICES := (\d+)$", (ROOT / "Makefile").read_text(), re.MULTILINE)
    assert jobs_of("ccf-release.yaml")["extended"]["strategy"]["matrix"]["slice"] == list(range(1, int(slices) + 1))
    release = jobs_of("release.yaml")
    assert "./.github/workflows/ccf-release.yaml" in [release[job].get("uses") for job in release["publish"]["needs"]]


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
