"""Tests the objects that `backup` and `restore` create."""

from __future__ import annotations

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
