"""Pods that kubelets run write and restore backups and archives, on Azure Blob Storage and on a volume."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e.cluster.layout import HOST_ADDRESS
from e2e.harness.backup_volume import BACKUP_PVC
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.faults import LocalCluster
from e2e.harness.network import Setting
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from e2e.harness.status_screen import StatusScreen
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually
from integration.azurite import ACCOUNT, CONTAINER, KEY, Azurite, serving_azurite

AZURE_KEYS = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "keys"},
    "stringData": {"AZURE_STORAGE_ACCOUNT": ACCOUNT, "AZURE_STORAGE_KEY": KEY},
}


@pytest.fixture
def azurite(setting: Setting, tmp_path: Path) -> Iterator[Azurite]:
    """Azurite on this machine's end of the link to the test cluster."""
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("only the pods of the local test cluster can reach a server on this machine")
    with serving_azurite(tmp_path, HOST_ADDRESS) as running:
        yield running


@pytest.mark.without_policies
def test_a_network_is_restored_from_azurite_after_its_volumes_are_deleted(
    governed: NewNetwork, azurite: Azurite, tmp_path: Path
) -> None:
    bank = governed(nodes=1)
    bank.writer.wait_for_more()
    bank.stop()
    bank.write()
    bank.kubectl.apply(AZURE_KEYS)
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

    bank.allows_unenforced_policy = False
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


@pytest.mark.extended
def test_archive_is_restored_up_to_an_earlier_signature(network, azurite, tmp_path):
    bank = network(nodes=1).open()
    azure = {"container": CONTAINER, "endpoint": azurite.endpoint, "credentialsSecretRef": {"name": "keys"}}
    archive = {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFArchive", "metadata": {"name": "bank"}}
    bank.kubectl.apply(AZURE_KEYS, archive | {"spec": {"network": "bank", "destination": {"azure": azure}}})
    signature, kept = _write_and_archive(bank), len(bank.committed())
    _write_and_archive(bank)
    volumes = bank.volumes()
    bank.delete()
    bank.kubectl.delete("pvc", volumes)
    bank.kubectl.delete("ccfarchive", ["bank"])

    (manifest := tmp_path / "bank.json").write_text(json.dumps(bank.manifest()))
    source = ("--from", f"az://{CONTAINER}", "--endpoint", azurite.endpoint, "--secret", "keys")
    prepare_cli_user(bank, tmp_path).ccf("restore", "bank", "-f", manifest, *source, "--archive", "--tx-id", signature)
    _open_restored(bank, lost=bank.committed()[kept:])


def _write_and_archive(bank):
    """Commit entries, wait until the archive has them, and return its last signature."""
    bank.write()

    def archived():
        end = bank.kubectl.get("ccfarchive", "bank")["status"]["txID"]
        return end if tx_id(end) > tx_id(bank.client.committed[-1].tx_id) else None

    return eventually("the entries are archived", archived, within=120, every=1)


def _open_restored(restored, lost=()):
    restored.adopt()
    restored.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired")
    restored.run_approval_command()
    if not restored.allows_unenforced_policy:
        held = restored.wait_for("the restore is held", lambda status: status["reason"] == "PolicyNotEnforced")
        assert "joinedAt" not in held["attempt"]["timeline"], "the members were asked before the hold"
        screen = StatusScreen(restored)
        screen.run(screen.wait_for_command("allowUnenforced", within=30))
    restored.let_members_recover()
    assert set(restored.missing()) == set(lost)
