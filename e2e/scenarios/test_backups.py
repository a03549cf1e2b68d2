"""A copy on a volume: made, read back, and restored, by pods that kubelets run."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.network import Network
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from e2e.harness.waiting import eventually

STORE = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "kept"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


@pytest.mark.quick
def test_a_backup_holds_the_last_write_and_comes_back_under_another_name(
    governed: NewNetwork, network: NewNetwork, tmp_path: Path
) -> None:
    bank = governed(nodes=1)
    bank.stop()
    bank.write()
    bank.kubectl.apply(STORE)
    at = prepare_cli_user(bank, tmp_path)
    made = json.loads(at.ccf("backup", "bank", "--to", "pvc://kept/bank", "-o", "json"))
    read = json.loads(at.ccf("verify-backup", made["backup"], "-o", "json"))
    assert read["verifiedAt"] > made["verifiedAt"]
    bank.kubectl.delete("ccfnetwork", [bank.name])

    again = network(name="again", nodes=1, consortium=bank.consortium, client=bank.client)
    bank.kubectl.apply(*bank.consortium.config_maps(again.name))
    (tmp_path / "again.json").write_text(json.dumps(again.manifest()))
    at.ccf("restore", "again", "-f", str(tmp_path / "again.json"), "--from", "pvc://kept/bank")
    _open_restored(again)


@pytest.mark.extended
@pytest.mark.alone
def test_an_incremental_backup_comes_back_on_more_nodes_of_another_storage_class(
    governed: NewNetwork, network: NewNetwork
) -> None:
    bank, place = governed(nodes=1), {"persistentVolumeClaim": {"claimName": "kept"}, "prefix": "bank"}
    bank.stop()
    bank.kubectl.apply(STORE)
    spec = {"network": bank.name, "destination": place, "verify": "Incremental"}
    for name in ("first", "second"):
        bank.write()
        bank.kubectl.apply(
            {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackup", "metadata": {"name": name}, "spec": spec}
        )
        [pod] = eventually(
            "a pod copies", lambda: bank.kubectl.list("pods", "ccf.dev/role=copier"), within=60, every=0.1
        )
        bank.kubectl.run("wait", f"ccfbackup/{name}", "--for=condition=Verified", "--timeout=100s", timeout=120)
        bank.kubectl.run("wait", f"pod/{pod['metadata']['name']}", "--for=delete")
    assert bank.kubectl.get("ccfbackup", "first")["status"]["manifestDigest"] in json.dumps(pod["spec"])
    first_key = bank.status()["service"]["publicKey"]
    bank.kubectl.delete("ccfnetwork", [bank.name])

    other = bank.setting.faults.small_volumes("32m")
    wanted = {"restore": {"source": place}, "storage": {"storageClassName": other}}
    again = network(name="again", nodes=3, consortium=bank.consortium, client=bank.client, spec=wanted)
    again.create()
    _open_restored(again)
    assert [claim["spec"]["storageClassName"] for claim in again.claims()] == [other] * 3
    assert again.status()["service"]["firstPublicKey"] == first_key


def _open_restored(again: Network) -> None:
    again.adopt()
    again.wait_for("a person is asked", lambda status: status["reason"] == "ApprovalRequired")
    again.approve_as_told()
    again.let_members_recover()
    assert again.missing() == []
