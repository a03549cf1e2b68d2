"""KUBERNETES_VERSION never selects another version than the one that it names."""

import pytest

from e2e.cluster.binaries import MODULES, NEWEST, binaries_directory, cluster_binaries
from e2e.cluster.say import ClusterError


@pytest.fixture(autouse=True)
def default(tmp_path, monkeypatch):
    monkeypatch.setenv("CCF_OPERATOR_CACHE", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    binaries_directory().mkdir(parents=True)
    return binaries_directory()


@pytest.mark.parametrize("version", ["", "1.34", "v1.34"])
def test_default_version_needs_no_micromamba(default, monkeypatch, version):
    monkeypatch.setenv("KUBERNETES_VERSION", version)
    assert cluster_binaries() == default


@pytest.mark.parametrize("version", ["1.37", "1.37.2"])
def test_newest_version_is_compiled_and_shares_the_other_programs(default, version):
    compiled = binaries_directory([NEWEST])
    compiled.mkdir()
    (compiled / "kubelet").write_text("newest")
    for name in ("kubelet", "etcd"):
        (default / name).write_text("default")
    found = {path.name: path.read_text() for path in cluster_binaries(version).iterdir()}
    assert found == {"kubelet": "newest", "etcd": "default"}


@pytest.mark.parametrize("module", [MODULES[0], NEWEST], ids=lambda module: module.name)
def test_programs_report_the_version_that_their_module_pins(module):
    [version] = (value for name, value in module.variables.items() if name.endswith(".gitVersion"))
    assert f"k8s.io/kubernetes {version}" in (module.directory / "go.mod").read_text()


@pytest.mark.parametrize(("version", "cause"), [("latest", "not a version"), ("1.29", "install micromamba")])
def test_unusable_version_is_refused(monkeypatch, version, cause):
    monkeypatch.setenv("KUBERNETES_VERSION", version)
    with pytest.raises(ClusterError, match=cause):
        cluster_binaries()


def test_version_without_a_package_is_neither_compiled_nor_cached(default, tmp_path):
    micromamba = tmp_path / "micromamba"
    micromamba.write_text("#!/bin/sh\necho 'the package does not exist' >&2; exit 1")
    micromamba.chmod(0o755)
    with pytest.raises(ClusterError, match="does not exist"):
        cluster_binaries("1.99")
    assert [path for path in default.parent.iterdir() if path.is_dir()] == [default]
