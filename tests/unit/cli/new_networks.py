"""Runs `init` and `create` in a temporary directory, and reads what they wrote."""

from pathlib import Path

import pytest
import yaml

from ccf_operator.domain.spec_references import resolve
from support.cli.kubectl_stub import stub
from support.specs.effective import effective_spec

INIT = ["init", "bank", "--image", "registry.example/app:1"]
CREATE = ["create", *INIT[1:], "-n", "prod"]


@pytest.fixture(autouse=True)
def kubectl(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    created = stub(tmp_path_factory.mktemp("kubectl"))
    monkeypatch.setenv("KUBECTL", created.program)
    return created


def files(directory="."):
    return {path: path.read_bytes() for path in Path(directory).rglob("*") if path.is_file()}


def written_network():
    """Return the spec in the directory, and what the operator reads from the generated ConfigMaps."""
    spec = effective_spec(yaml.safe_load(Path("bank/network.yaml").read_text())["spec"])
    config_maps = {
        one["name"]: {Path(file).name: Path("bank", file).read_text() for file in one["files"]}
        for one in yaml.safe_load(Path("bank/kustomization.yaml").read_text())["configMapGenerator"]
    }
    return spec, resolve(spec, config_maps)


def admit_dry_runs(kubectl):
    kubectl.put("namespace", {"metadata": {"name": "prod"}})
    (kubectl.root / "admits").touch()
