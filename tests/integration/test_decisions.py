"""Tests which recovery decisions a real API server accepts, and that the operator answers them immediately."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.cel_rules import DECISION_RULES
from ccf_operator.api.decision import Action
from ccf_operator.kube.gateway import Gateway, Outcome
from ccf_operator.model import labels
from ccf_operator.model.command_lines import NetworkCommands
from integration.cel_messages import message_of
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.objects import until
from integration.operator_process import operator

Raw = dict[str, Any]
Create = Callable[[Raw], Raw]
NEEDS_VOLUME = message_of(".spec", "|| has(self.volume)", DECISION_RULES)


def decision(action: str = "Approve", **fields: Any) -> Raw:
    return {
        "apiVersion": labels.API_VERSION,
        "kind": labels.DECISION_KIND,
        "metadata": {"name": "one"},
        "spec": {"network": "bank", "token": "1-abc", "action": action, **fields},
    }


def _create(control_plane: ControlPlane, namespace: str, manifest: Raw) -> subprocess.CompletedProcess[str]:
    return control_plane.kubectl("create", "-n", namespace, "-o", "json", "-f", "-", stdin=json.dumps(manifest))


@pytest.mark.parametrize(
    ("manifest", "said"),
    [
        (decision("Exclude"), NEEDS_VOLUME),
        (decision("Pin"), NEEDS_VOLUME),
        (decision("Approve", volume="v"), message_of(".spec", "!has(self.volume)", DECISION_RULES)),
        (decision("Failover"), "The action Failover requires fencedSite"),
        (decision("Start", toSite="west"), "The action Switchover requires toSite"),
        (decision("Resume", stoppedNodes=["a"]), "Only the action Abort accepts stoppedNodes"),
        (decision("Abort", stoppedNodes=[]), "should have at least 1 items"),
        (decision("Abort", laterField=["a"]), 'unknown field "spec.laterField"'),
        (decision("Hope"), "Unsupported value"),
        (decision(token=""), "should be at least 1 chars long"),
        (decision(reason="x" * 1001), "may not be more than 1000"),
    ],
)
def test_invalid_decision_is_refused(control_plane: ControlPlane, namespace: str, manifest: Raw, said: str) -> None:
    done = _create(control_plane, namespace, manifest)
    assert done.returncode != 0
    assert said in done.stderr


@pytest.mark.quick
def test_a_decision_cannot_be_changed(control_plane: ControlPlane, namespace: str) -> None:
    assert _create(control_plane, namespace, decision()).returncode == 0
    patch = '{"spec":{"action":"Abort"}}'
    done = control_plane.kubectl("patch", "-n", namespace, "ccfrd/one", "--type=merge", "-p", patch)
    assert done.returncode != 0
    assert message_of(".spec", "self == oldSelf", DECISION_RULES) in done.stderr


@pytest.mark.quick
async def test_answering_a_decision_checks_its_uid_and_changes_only_its_status(
    gateway: Gateway, control_plane: ControlPlane, namespace: str
) -> None:
    made = json.loads(_create(control_plane, namespace, decision()).stdout)
    answer = {"state": "Refused", "message": "no", "at": "2026-01-01T00:00:00.000Z"}
    assert await gateway.answer_decision(namespace, "one", "another", answer) is Outcome.REPLACED
    for _ in range(2):
        assert await gateway.answer_decision(namespace, "one", made["metadata"]["uid"], answer) is Outcome.DONE
    (found,) = await gateway.list_decisions(namespace, "bank")
    assert found["status"] == answer
    assert found["spec"] == made["spec"]


NAME_A_VOLUME_OR_SITE = {Action.EXCLUDE, Action.PIN, Action.FAILOVER, Action.SWITCHOVER}


@pytest.mark.parametrize("action", sorted(set(Action) - NAME_A_VOLUME_OR_SITE))
def test_suggested_decision_command_works_in_a_posix_shell(
    control_plane: ControlPlane, namespace: str, action: Action, tmp_path: Path
) -> None:
    environment = {"PATH": f"{control_plane.binaries}:/bin:/usr/bin", "KUBECONFIG": str(control_plane.kubeconfig)}
    done = subprocess.run(
        ["sh", "-c", NetworkCommands("bank", namespace).decide(action, "1-abc")],
        env=environment,
        cwd=tmp_path,
        text=True,
        capture_output=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    shown = control_plane.kubectl("get", "-n", namespace, "ccfrd", "-o", "jsonpath={.items[*].spec.action}").stdout
    assert shown == action.value


async def test_operator_refuses_an_outdated_decision_and_records_the_answer(
    gateway: Gateway,
    operator_kubeconfig: Path,
    control_plane: ControlPlane,
    namespace: str,
    create_network: Create,
    tmp_path: Path,
) -> None:
    create_network(minimal())
    with operator(operator_kubeconfig, namespace, tmp_path / "operator.log"):

        async def blocked() -> bool:
            network = await gateway.get_network(namespace, "bank")
            return network is not None and (network.get("status") or {}).get("reason") == "InputsMissing"

        await until("the network waits for what its spec refers to", blocked)
        _create(control_plane, namespace, decision())

        async def answered() -> Raw | None:
            (found,) = await gateway.list_decisions(namespace, "bank")
            return found["status"] if found["status"].get("conditions") else None

        answer = await until("an answer", answered)
        assert (answer["state"], answer["conditions"][0]["type"]) == ("Refused", "Stalled")
        assert "observedGeneration" not in answer
        network = await gateway.get_network(namespace, "bank")
        assert network is not None
        assert [d["name"] for d in network["status"]["decisions"]] == ["one"]
        assert answer["message"] == network["status"]["decisions"][0]["message"] != ""
        assert network["status"]["decisions"][0]["manager"] == "kubectl-create"
