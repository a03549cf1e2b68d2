"""Follows docs/operate/volume-snapshots.md with a CSI driver, and tests the retention of snapshots."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from e2e.harness.documentation_reader import open_terminal
from e2e.harness.environment import Environment, install
from e2e.harness.network import Network, Setting
from e2e.harness.waiting import eventually
from support.docs.pages import Reading

NewNetwork = Callable[..., Network]

pytestmark = pytest.mark.extended


def test_volume_snapshots_precede_a_recovery_and_a_snapshot_backup_is_restored(
    network: NewNetwork, setting: Setting, tmp_path: Path
) -> None:
    page = Reading("operate/volume-snapshots.md", __file__)
    storage_class, snapshot_class = setting.faults.csi_classes()
    bank = network(spec={"storage": {"storageClassName": storage_class}}).open()
    bank.write()
    with open_terminal(setting, tmp_path) as terminal:
        terminal.run(f"STORAGE_CLASS={storage_class} SNAPSHOT_CLASS={snapshot_class}")
        terminal.follow(page.section("Take snapshots before each recovery"))
        volumes = bank.volumes()
        bank.kill(*bank.trusted()[:2])
        assert [one["volumeSnapshot"]["state"] for one in bank.wait_for_winner()["candidates"]] == ["Taken"] * 3
        taken = bank.kubectl.list("volumesnapshots", "ccf.dev/network=bank")
        assert {one["spec"]["source"]["persistentVolumeClaimName"] for one in taken} == volumes
        bank.let_members_recover()

        terminal.follow(page.section("Take a snapshot as a backup"), within=330)
        created = bank.kubectl.get("ccfbackup", "bank-monday")["status"]
        assert created["recoveryCount"] == 1
        eventually("the temporary volume is gone", lambda: bank.kubectl.names("pvc") == bank.volumes(), within=60)

        restored = network(name="again", nodes=1, consortium=bank.consortium, client=bank.client, spec=bank.spec)
        bank.kubectl.apply(*bank.consortium.config_maps(restored.name))
        (tmp_path / "bank.yaml").write_text(json.dumps(restored.manifest()))
        terminal.follow(page.section("Restore a snapshot"))
    page.finish()
    restored.wait_for(
        "the restore is refused while the original network exists",
        lambda status: any(
            one["reason"] == "NotRenderable" and f"{bank.kubectl.namespace}/{bank.name}" in one["message"]
            for one in status.get("obstacles") or []
        ),
    )
    bank.kubectl.delete("ccfnetwork", [bank.name])
    restored.adopt()
    restored.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired")
    restored.run_approval_command()
    assert restored.wait_for_winner()["winner"]["txID"] == created["txID"]
    restored.let_members_act_until("the network runs", lambda status: status["phase"] == "Running")
    assert restored.missing() == []


@pytest.mark.alone
def test_schedule_deletes_old_snapshots_only_after_pruning_is_enabled(
    network: NewNetwork, environment: Environment
) -> None:
    storage_class, snapshot_class = environment.setting.faults.csi_classes()
    kubectl = network(nodes=1, spec={"storage": {"storageClassName": storage_class}}).open().kubectl
    destination = {"volumeSnapshot": {"className": snapshot_class, "storageClassName": storage_class}}
    spec = {"network": "bank", "schedule": "* * * * *", "retention": {"keepLast": 1}, "destination": destination}
    kubectl.apply(
        {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackupSchedule", "metadata": {"name": "often"}, "spec": spec}
    )
    eventually(
        "an event reports that pruning is refused",
        lambda: "RetentionRefused" in {one["reason"] for one in kubectl.list("events")},
        within=300,
        every=1,
    )
    first, second, *_ = sorted(kubectl.names("volumesnapshots"))

    environment.set_chart_value("pruneVolumeSnapshots", True)
    try:
        kubectl.run("patch", "ccfbs", "often", "--type=merge", "--patch", '{"spec": {"suspend": true}}')
        eventually(
            "the oldest snapshot is deleted",
            lambda: first not in kubectl.names("volumesnapshots,ccfbackups"),
            within=90,
        )
    finally:
        install(environment)
    assert max(kubectl.names("volumesnapshots")) >= second
