"""Backups to Azure Blob Storage and to a volume are taken, verified and restored by pods that kubelets run."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e.cluster.layout import HOST_ADDRESS
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.faults import LocalCluster
from e2e.harness.network import Network, Setting
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from integration.azurite import ACCOUNT, CONTAINER, KEY, Azurite, serving_azurite

BACKUP_PVC = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "kept"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


@pytest.fixture
def azurite(setting: Setting, tmp_path: Path) -> Iterator[Azurite]:
    """Azurite on this machine's end of the link to the test cluster."""
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("only the pods of the local test cluster can reach a server on this machine")
    with serving_azurite(tmp_path, HOST_ADDRESS) as running:
        yield running


def test_a_network_is_restored_from_azurite_after_its_volumes_are_deleted(
    governed: NewNetwork, azurite: Azurite, tmp_path: Path
) -> None:
    bank = governed(nodes=1)
    bank.writer.wait_for_more()
    bank.stop()
    bank.write()
    keys = {"AZURE_STORAGE_ACCOUNT": ACCOUNT, "AZURE_STORAGE_KEY": KEY}
    bank.kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "stringData": keys})
    place = (f"az://{CONTAINER}", "--endpoint", azurite.endpoint, "--secret", "keys")
    cli = prepare_cli_user(bank, tmp_path)
    created = json.loads(cli.ccf("backup", bank.name, "--to", *place, "-o", "json"))
    read = json.loads(cli.ccf("verify-backup", created["backup"], "-o", "json"))
    assert read["verifiedAt"] > created["verifiedAt"]
    first_key, volumes = bank.status()["service"]["publicKey"], bank.volumes()

    bank.delete()
    bank.kubectl.delete("pvc", volumes)
    bank.kubectl.delete("ccfbackup", [created["backup"]])
    assert bank.kubectl.list("pvc") == []

    (tmp_path / "bank.json").write_text(json.dumps(bank.manifest()))
    cli.ccf("restore", bank.name, "-f", str(tmp_path / "bank.json"), "--from", *place)
    _open_restored(bank)
    assert bank.status()["service"]["firstPublicKey"] == first_key


@pytest.mark.extended
def test_backup_includes_the_last_write_and_is_restored_under_another_name(
    governed: NewNetwork, network: NewNetwork, tmp_path: Path
) -> None:
    bank = governed(nodes=1)
    bank.stop()
    bank.write()
    bank.kubectl.apply(BACKUP_PVC)
    cli = prepare_cli_user(bank, tmp_path)
    created = json.loads(cli.ccf("backup", "bank", "--to", "pvc://kept/bank", "-o", "json"))
    read = json.loads(cli.ccf("verify-backup", created["backup"], "-o", "json"))
    assert read["verifiedAt"] > created["verifiedAt"]
    bank.kubectl.delete("ccfnetwork", [bank.name])

    restored = network(name="again", nodes=1, consortium=bank.consortium, client=bank.client)
    bank.kubectl.apply(*bank.consortium.config_maps(restored.name))
    (tmp_path / "again.json").write_text(json.dumps(restored.manifest()))
    cli.ccf("restore", "again", "-f", str(tmp_path / "again.json"), "--from", "pvc://kept/bank")
    _open_restored(restored)


def _open_restored(restored: Network) -> None:
    restored.adopt()
    restored.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired")
    restored.run_approval_command()
    restored.let_members_recover()
    assert restored.missing() == []
