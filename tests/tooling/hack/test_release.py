import hashlib
import io
import os
import tarfile
from pathlib import Path

import pytest
import yaml

from hack import release
from support.docs.pages import ROOT


def test_archive_is_identical_regardless_of_the_order_of_its_files() -> None:
    one = release.archive({"b": b"2", "a": b"1"}, executable=frozenset({"a"}))
    assert one == release.archive({"a": b"1", "b": b"2"}, executable=frozenset({"a"}))
    with tarfile.open(fileobj=io.BytesIO(one)) as tar:
        assert [(entry.name, entry.mode) for entry in tar] == [("a", 0o755), ("b", 0o644)]


@pytest.mark.parametrize("chart", release.CHARTS, ids=lambda chart: chart.name)
def test_the_packaged_chart_is_the_same_after_its_files_were_touched(chart: Path) -> None:
    before = hashlib.sha256(release.chart(chart)).digest()
    os.utime(chart / "Chart.yaml")
    assert hashlib.sha256(release.chart(chart)).digest() == before


def test_a_release_contains_every_chart(tmp_path, monkeypatch):
    monkeypatch.setattr(release.install_manifest, "build", lambda _: "")
    for slow_step in ("plugin", "image", "bill_of_materials"):
        monkeypatch.setattr(release, slow_step, lambda *_: b"")
    release.main(tmp_path)
    for chart in (ROOT / "charts").iterdir():
        package = tmp_path / f"{chart.name}-{release.version()}.tgz"
        with tarfile.open(package) as tar:
            assert {f"{chart.name}/Chart.yaml", f"{chart.name}/templates/_helpers.tpl"} <= set(tar.getnames())
        assert (
            f"{hashlib.sha256(package.read_bytes()).hexdigest()}  {package.name}\n"
            in (tmp_path / "SHA256SUMS").read_text()
        )


def test_the_manifest_names_the_archive_and_its_digest() -> None:
    manifest = yaml.safe_load(release.krew_manifest("x.tar.gz", "abc"))
    [platform] = manifest["spec"]["platforms"]
    assert platform["uri"].endswith(f"/{manifest['spec']['version']}/x.tar.gz")
    assert (platform["sha256"], platform["bin"]) == ("abc", "kubectl-ccf")


@pytest.mark.parametrize("released", ["requirements.lock", "hack/requirements/plugin.lock"])
def test_packages_are_released_in_the_versions_that_are_tested(released) -> None:
    def pinned(lock: Path) -> set[str]:
        return {line.partition(" ")[0] for line in lock.read_text().splitlines() if "==" in line}

    assert pinned(ROOT / released) <= pinned(ROOT / "requirements-dev.lock")
