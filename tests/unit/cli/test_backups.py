"""Tests the objects that `backup` and `restore` create."""

from pathlib import Path

import pytest
import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit


def test_restore_adds_the_backup_source_to_the_manifest(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    manifest = tmp_path / "bank.yaml"
    manifest.write_text(
        "kind: ConfigMap\n---\n{kind: CCFNetwork, metadata: {name: bank, namespace: old, uid: old}, spec: {nodes: 3}}"
    )
    arguments = ["restore", "again", "-f", str(manifest), "--from", "pvc://kept/prod", "--backup", "first", "--dry-run"]
    assert run(arguments) == Exit.DONE
    source = {"persistentVolumeClaim": {"claimName": "kept"}, "prefix": "prod"}
    written = yaml.safe_load(capsys.readouterr().out)
    assert written["metadata"] == {"name": "again"}
    assert written["spec"] == {"nodes": 3, "restore": {"source": source, "backup": "first"}}


@pytest.mark.parametrize("arguments", [["pvc://kept/prod", "--backup", ""], ["pvc://kept/prod#2"], ["pvc://kept/#2"]])
def test_restore_rejects_an_empty_backup_name_or_an_address_fragment(arguments: list[str], tmp_path: Path) -> None:
    manifest = tmp_path / "bank.yaml"
    manifest.write_text("{kind: CCFNetwork, metadata: {name: bank}, spec: {}}")
    assert run(["restore", "bank", "-f", str(manifest), "--dry-run", "--from", *arguments]) == Exit.USAGE


@pytest.mark.parametrize(
    ("label", "spec", "expected"),
    [
        ("a", "{env: [{name: N, value: 1e3}], nodes: 3}", {"env": [{"name": "N", "value": "1e3"}], "nodes": 3}),
        ("y", "{nodes: 3}", {"nodes": 3}),
        ("a", "{serviceData: {limit: 1e3}}", {"serviceData": {"limit": 1000}}),
    ],
    ids=["string field", "label", "valid for kubectl"],
)
def test_restore_keeps_unquoted_strings_only_if_the_network_needs_them(tmp_path, capsys, label, spec, expected):
    manifest = tmp_path / "bank.yaml"
    manifest.write_text(f"kind: CCFNetwork\nmetadata:\n  labels:\n    site: {label}\nspec: {spec}")
    assert run(["restore", "again", "-f", str(manifest), "--from", "pvc://kept", "--dry-run"]) == Exit.DONE
    written = yaml.safe_load(capsys.readouterr().out)
    assert written["metadata"]["labels"] == {"site": label}
    assert written["spec"].items() >= expected.items()
