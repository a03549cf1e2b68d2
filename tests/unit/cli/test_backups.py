"""Tests the objects that `backup` and `restore` create."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.commands.backups import location
from ccf_operator.cli.errors import Exit, Failure


def test_backup_addresses_are_converted_to_locations() -> None:
    assert location("pvc://kept", None, None, None) == {"persistentVolumeClaim": {"claimName": "kept"}}
    assert location("s3://backups/prod/bank/", "https://s3.example", "keys", None) == {
        "s3": {"bucket": "backups", "endpoint": "https://s3.example", "credentialsSecretRef": {"name": "keys"}},
        "prefix": "prod/bank",
    }
    assert location("s3://backups", None, "keys", None, "eu-west-1")["s3"]["region"] == "eu-west-1"


@pytest.mark.parametrize("address", ["backups/bank", "gs://backups", "s3:///bank", "s3://backups"])
def test_invalid_backup_addresses_are_refused(address: str) -> None:
    with pytest.raises(Failure) as refused:
        location(address, None, None, None)
    assert refused.value.code is Exit.USAGE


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
