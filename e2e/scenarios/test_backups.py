"""A copy on a volume: made, read back, and restored, by pods that kubelets run."""

from __future__ import annotations

import json
from pathlib import Path

from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed


def test_a_backup_holds_the_last_write_and_comes_back_under_another_name(
    governed: NewNetwork, network: NewNetwork, tmp_path: Path
) -> None:
    bank = governed(nodes=1)
    bank.stop()
    bank.write()
    wanted = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    bank.kubectl.apply(
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "kept"}, "spec": wanted}
    )
    at = prepare_cli_user(bank, tmp_path)
    made = json.loads(at.ccf("backup", "bank", "--to", "pvc://kept/bank", "-o", "json"))
    read = json.loads(at.ccf("verify-backup", made["backup"], "-o", "json"))
    assert read["verifiedAt"] > made["verifiedAt"]
    bank.kubectl.delete("ccfnetwork", [bank.name])

    again = network(name="again", nodes=1, consortium=bank.consortium, client=bank.client)
    bank.kubectl.apply(*bank.consortium.config_maps(again.name))
    (tmp_path / "again.json").write_text(json.dumps(again.manifest()))
    at.ccf("restore", "again", "-f", str(tmp_path / "again.json"), "--from", "pvc://kept/bank")
    again.adopt()
    again.wait_for("a person is asked", lambda status: status["reason"] == "ApprovalRequired")
    again.approve_as_told()
    again.let_members_recover()
    assert again.missing() == []
