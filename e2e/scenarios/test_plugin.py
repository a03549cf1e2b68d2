"""An administrator and the members open and recover a network with only `kubectl` and `kubectl ccf`."""

from __future__ import annotations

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
    at = prepare_cli_user(bank, tmp_path)
    bank.create()
    bank.wait_for_phase("AwaitingOpen")
    assert "kubectl ccf open bank" in at.ccf("status", "bank")
    for name in ("alice", "carol"):
        at.member(name, "ack")
    at.elsewhere("bob", "ack")
    at.member("alice", "open", "--connectivity", "forward")
    at.elsewhere("bob", "open")
    bank.wait_for("every node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    known = tmp_path / "service_cert.pem"
    known.write_text(at.ccf("cert", "bank"))
    _photograph(at, "running")

    lost = bank.serving()[:2]
    for record in bank.records():
        if record["name"] in lost:
            shutil.rmtree(bank.setting.faults.volume_path(bank.kubectl, record["volume"]) / "gen-0" / "ledger")
    bank.kill(*lost)
    bank.wait_for_phase("Blocked")
    plan = json.loads(at.ccf("recovery", "plan", "bank", "-o", "json"))
    assert plan["possibleLoss"]
    _photograph(at, "blocked")
    at.ccf("recovery", "approve", "bank", "--reason", "both disks are gone", "--yes")
    status = bank.wait_for_phase("AwaitingMembers")
    _photograph(at, "awaiting-members")

    _offer_a_fork(bank, status["attempt"]["winner"])
    fork_key = eventually(
        "the fork offers its service",
        lambda: json.loads(at.ccf("status", "bank", "-o", "json"))["nodes"]["bank-fork"].get("serviceKey"),
        within=60,
    )
    for command in (("open",), ("submit-share", "--enc-key", at.file("alice", "enc_privk"))):
        unmasked = at.run(command[0], "bank", "--node", "bank-fork", *command[1:], *at.signing("alice"))
        assert unmasked.returncode == 3, unmasked.stdout + unmasked.stderr
        assert "bank-fork" in unmasked.stderr
        assert fork_key[:8] in unmasked.stderr
    _photograph(at, "forked")

    shown = at.member("alice", "open", "--known-service", str(known))
    assert "bank-fork" in shown
    assert fork_key[:8] in shown
    assert status["attempt"]["winner"]["txID"] in shown
    at.elsewhere("bob", "open", "--known-service", str(known))
    at.elsewhere("bob", "submit-share", "--enc-key", at.file("bob", "enc_privk"))
    told = bank.wait_for("all are told of bob's share", lambda s: "at" in _shares(s))
    assert _shares(told)["reportedBy"] == ["bob"]
    at.member("carol", "submit-share", "--enc-key", at.file("carol", "enc_privk"), "--connectivity", "forward")
    bank.wait_for_recovered()
    assert "both disks are gone" in at.ccf("recovery", "history", "bank", "1")
    assert at.ccf("cert", "bank", "--previous").strip() == known.read_text().strip()
    assert "Succeeded" in at.ccf("status", "bank", "--reach", "forward")
    at.ccf("report", "bank", "--out", str(tmp_path / "report.tar.gz"))
    _photograph(at, "recovered")


def _shares(status: dict[str, Any]) -> dict[str, Any]:
    return (status.get("governance") or {}).get("shares") or {}


def _offer_a_fork(bank: Network, winner: dict[str, Any]) -> None:
    """Create a second `Recover` pod manually, from the winner's pod and a copy of its ledger."""
    kubectl = bank.kubectl
    ledger = bank.setting.faults.volume_path(kubectl, winner["volume"]) / "gen-0" / "ledger"
    files = {file.name: base64.b64encode(file.read_bytes()).decode() for file in ledger.iterdir() if file.is_file()}
    pod, settings = kubectl.get("pod", winner["node"]), kubectl.get("configmap", winner["node"])
    fork = _forged(pod, winner["node"])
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
    kubectl.apply(copy, _forged(settings, winner["node"]), fork)


def _forged(raw: Object, node: str) -> Object:
    """Return a copy of the object with the fork's name, and without the metadata that links it to the operator."""
    made: Object = json.loads(json.dumps(raw).replace(node, "bank-fork"))
    kept = {name: made["metadata"][name] for name in ("name", "labels") if name in made["metadata"]}
    made["metadata"] = kept
    made.pop("status", None)
    return made


def _photograph(at: CliUser, name: str) -> None:
    """Save the output of `kubectl ccf status` in the directory `KEYBOARD_PICTURES`, if that variable is set."""
    if directory := os.environ.get("KEYBOARD_PICTURES"):
        Path(directory, f"{name}.txt").write_text(at.ccf("status", "bank"))
