"""An administrator and the members open and recover a network with only `kubectl` and `kubectl ccf`."""

import base64
import json
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from e2e.harness.cli_user import CliUser, prepare_cli_user
from e2e.harness.kubectl import Object
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]


@pytest.mark.extended
def test_plugin_opens_a_network_approves_a_loss_refuses_a_fork_and_reopens_the_service(
    network: NewNetwork, tmp_path: Path
) -> None:
    bank = network()
    cli = prepare_cli_user(bank, tmp_path)
    bank.create()
    bank.wait_for_phase("AwaitingOpen")
    assert "kubectl ccf open bank" in cli.ccf("status", "bank")
    for name in ("alice", "carol"):
        cli.member(name, "ack")
    cli.member_with_external_signer("bob", "ack")
    cli.member("alice", "open", "--connectivity", "forward")
    cli.member_with_external_signer("bob", "open")
    bank.wait_for("every node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    known = tmp_path / "service_cert.pem"
    known.write_text(cli.ccf("cert", "bank"))
    _save_status_output(cli, "running")

    lost = bank.serving()[:2]
    for record in bank.records():
        if record["name"] in lost:
            shutil.rmtree(bank.setting.faults.volume_path(bank.kubectl, record["volume"]) / "gen-0" / "ledger")
    bank.kill(*lost)
    bank.wait_for_phase("Blocked")
    plan = json.loads(cli.ccf("recovery", "plan", "bank", "-o", "json"))
    assert plan["possibleLoss"]
    _save_status_output(cli, "blocked")
    cli.ccf("recovery", "approve", "bank", "--reason", "both disks are gone", "--yes")
    status = bank.wait_for_phase("AwaitingMembers")
    _save_status_output(cli, "awaiting-members")

    _offer_a_fork(bank, status["attempt"]["winner"])
    fork_key = eventually(
        "the fork offers its service",
        lambda: json.loads(cli.ccf("status", "bank", "-o", "json"))["nodes"]["bank-fork"].get("serviceKey"),
        within=60,
    )
    for command in (("open",), ("submit-share", "--enc-key", cli.file("alice", "enc_privk"))):
        refused = cli.run(command[0], "bank", "--node", "bank-fork", *command[1:], *cli.signing("alice"))
        assert refused.returncode == 3, refused.stdout + refused.stderr
        assert "bank-fork" in refused.stderr
        assert fork_key[:8] in refused.stderr
    _save_status_output(cli, "forked")

    shown = cli.member("alice", "open", "--known-service", str(known))
    assert "bank-fork" in shown
    assert fork_key[:8] in shown
    assert status["attempt"]["winner"]["txID"] in shown
    cli.member_with_external_signer("bob", "open", "--known-service", str(known))
    cli.member_with_external_signer("bob", "submit-share", "--enc-key", cli.file("bob", "enc_privk"))
    reported = bank.wait_for("the status reports bob's share", lambda s: "at" in _shares(s))
    assert _shares(reported)["reportedBy"] == ["bob"]
    cli.member("carol", "submit-share", "--enc-key", cli.file("carol", "enc_privk"), "--connectivity", "forward")
    bank.wait_for_recovered()
    assert "both disks are gone" in cli.ccf("recovery", "history", "bank", "1")
    assert cli.ccf("cert", "bank", "--previous").strip() == known.read_text().strip()
    assert "Succeeded" in cli.ccf("status", "bank", "--reach", "forward")
    cli.ccf("report", "bank", "--out", str(tmp_path / "report.tar.gz"))
    _save_status_output(cli, "recovered")


def _shares(status: dict[str, Any]) -> dict[str, Any]:
    return (status.get("governance") or {}).get("shares") or {}


def _offer_a_fork(bank: Network, winner: dict[str, Any]) -> None:
    """Create a second `Recover` pod manually, from the winner's pod and a copy of its ledger."""
    kubectl = bank.kubectl
    ledger = bank.setting.faults.volume_path(kubectl, winner["volume"]) / "gen-0" / "ledger"
    files = {file.name: base64.b64encode(file.read_bytes()).decode() for file in ledger.iterdir() if file.is_file()}
    pod, settings = kubectl.get("pod", winner["node"]), kubectl.get("configmap", winner["node"])
    fork = _copy_for_fork(pod, winner["node"])
    spec = fork["spec"]
    for name in ("nodeName", "affinity", "serviceAccount"):
        spec.pop(name, None)
    current = next(m["subPath"] for m in spec["containers"][0]["volumeMounts"] if "subPath" in m)
    [stage] = spec["initContainers"] = [one for one in spec["initContainers"] if one["name"] == "stage"]
    copied = (
        f"cd /volume && mkdir -p {current}/history {current}/ledger {current}/snapshots && "
        f"cp -L /copy/* {current}/history/ && cp -L /copy/* {current}/ledger/ && rm -f {current}/ledger/*.committed"
    )
    stage |= {"image": spec["containers"][0]["image"], "command": ["/bin/sh", "-c", copied], "args": []}
    stage["volumeMounts"] += [{"name": "copy", "mountPath": "/copy"}]
    for volume in spec["volumes"]:
        if volume.pop("persistentVolumeClaim", None) is not None:
            volume["emptyDir"] = {}
    spec["volumes"] += [{"name": "copy", "configMap": {"name": "bank-copy"}}]
    copy = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "bank-copy"}, "binaryData": files}
    kubectl.apply(copy, _copy_for_fork(settings, winner["node"]), fork)


def _copy_for_fork(raw: Object, node: str) -> Object:
    """Return a copy of the object with the fork's name, and without the metadata that links it to the operator."""
    created: Object = json.loads(json.dumps(raw).replace(node, "bank-fork"))
    kept = {name: created["metadata"][name] for name in ("name", "labels") if name in created["metadata"]}
    created["metadata"] = kept
    created.pop("status", None)
    return created


def _save_status_output(cli: CliUser, name: str) -> None:
    """Save the output of `kubectl ccf status` in the directory `KEYBOARD_PICTURES`, if that variable is set."""
    if directory := os.environ.get("KEYBOARD_PICTURES"):
        Path(directory, f"{name}.txt").write_text(cli.ccf("status", "bank"))
