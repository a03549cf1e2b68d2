"""Names, archives and bases of images."""

import io
import json
import tarfile

import pytest

from e2e.cluster.images import Base, base_for, base_reference, full_names, identity, reference
from e2e.cluster.layout import REPOSITORY
from e2e.cluster.say import ClusterError
from support.releases.released_checkouts import unpack


@pytest.mark.parametrize(
    ("name", "full"),
    [
        ("ccf-operator:e2e", "docker.io/local/ccf-operator:e2e"),
        ("ccf-operator", "docker.io/local/ccf-operator:latest"),
        ("registry.example:5000/a/b:1", "registry.example:5000/a/b:1"),
        ("registry.example:5000/a/b", "registry.example:5000/a/b:latest"),
    ],
)
def test_short_image_names_get_the_local_prefix_and_a_default_tag(name: str, full: str) -> None:
    assert reference(name) == full


@pytest.mark.parametrize(
    ("used", "full"),
    [
        ("local/ccf:real", "docker.io/local/ccf:real"),
        ("ccf", "docker.io/local/ccf:latest"),
        ("debian:13", "docker.io/library/debian:13"),
        ("registry.example:5000/ccf", "registry.example:5000/ccf:latest"),
        ("docker.io/local/ccf:e2e", "docker.io/local/ccf:e2e"),
    ],
)
def test_an_image_is_found_by_the_name_that_a_pod_uses(used: str, full: str) -> None:
    assert full in full_names(used)


IMAGE = {"RepoTags": ["ccf-app:7.0.24"], "Config": "abc.json"}


def write_archive(path, manifests, *, member="manifest.json"):
    content = json.dumps(manifests).encode()
    entry = tarfile.TarInfo(member)
    entry.size = len(content)
    with tarfile.open(path, "w") as tar:
        tar.addfile(entry, io.BytesIO(content))


def write_truncated(path):
    write_archive(path, [IMAGE])
    path.write_bytes(path.read_bytes()[:520])


def test_archive_has_the_name_and_the_digest_of_its_image(tmp_path):
    write_archive(tmp_path / "ccf.tar", [IMAGE])
    assert identity(tmp_path / "ccf.tar") == ("ccf-app:7.0.24", "abc.json")


@pytest.mark.parametrize(
    ("write", "problem"),
    [
        pytest.param(lambda path: None, "No such file", id="missing"),
        pytest.param(lambda path: path.mkdir(), "Is a directory", id="directory"),
        pytest.param(lambda path: path.write_text("FROM scratch"), "not a complete docker archive", id="text"),
        pytest.param(write_truncated, "not a complete docker archive", id="truncated"),
        pytest.param(lambda path: write_archive(path, {}, member="index.json"), "docker save", id="OCI layout"),
        pytest.param(lambda path: write_archive(path, [IMAGE | {"RepoTags": None}]), "needs a name", id="saved by ID"),
        pytest.param(lambda path: write_archive(path, [IMAGE, IMAGE]), "exactly one", id="two images"),
    ],
)
def test_unusable_archive_is_refused_with_the_reason(tmp_path, write, problem):
    write(tmp_path / "ccf.tar")
    with pytest.raises(ClusterError, match=problem):
        identity(tmp_path / "ccf.tar")


@pytest.mark.parametrize("dockerfile", ["Dockerfile", "tests/simulator/Dockerfile"])
def test_base_is_made_with_micromamba_and_is_otherwise_the_dockerfiles_default(dockerfile, tmp_path, monkeypatch):
    text = (REPOSITORY / dockerfile).read_text()
    monkeypatch.setenv("PATH", str(tmp_path))
    pulled = base_reference(base_for(text))
    assert f"ARG BASE={pulled.removeprefix('docker.io/library/')}\n" in text

    (tmp_path / "micromamba").touch(mode=0o755)
    assert base_for(text) is Base.CONDA_FORGE


@pytest.mark.parametrize("release", ["7e05a18", "5e7f8d92"], ids=["first", "last"])
def test_releases_that_predate_python_3_15_get_debians_python(release, tmp_path):
    assert base_for((unpack(release, tmp_path, "Dockerfile") / "Dockerfile").read_text()) is Base.DEBIAN


def test_each_base_has_its_own_name():
    assert len({base_reference(base) for base in Base}) == len(Base)


def test_dockerfile_without_the_argument_gets_no_base():
    assert base_for("FROM scratch\n") is None
