"""A network with `spec.confidential` runs on ordinary kubelets, with CCF on its Virtual platform.

Nothing enforces the security policy here. The scenario checks the pods and their order, not confidential hardware.
"""

import base64
import hashlib
import json
import shlex
from datetime import UTC, datetime

import pytest

from e2e.harness.consortium import Consortium, retry
from e2e.harness.faults import LocalCluster
from e2e.harness.operator_member import add_operator_member
from e2e.harness.running_agents import running_agents
from e2e.harness.waiting import eventually
from support.required_actions import required

POLICY_ANNOTATION = "microsoft.containerinstance.virtualnode.ccepolicy"
FIRST_POLICY, SECOND_POLICY = "package policy\n# first\n", "package policy\n# second\n"
SPEC = {
    "confidential": {
        "platform": "AKSVirtualNodes",
        "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "policy.rego"}},
        "allowVirtual": True,
    },
    "storage": {"durability": "None"},
    # With snapshots and closed ledger files, the staging pods of joiners must receive files from other volumes.
    "snapshots": {"txCount": 30},
    "ledger": {"chunkSize": "10KB"},
}
ALLOW_POLICY = """
handlers.add_snp_host_data = (args) => write("nodes.snp.host_data", ccf.strToBuf(args.host_data), args.security_policy);
"""
"""The action of CCF's default constitution, which the small constitution of the tests lacks."""


class PolicyConsortium(Consortium):
    def config_maps(self, network):
        members, constitution = super().config_maps(network)
        constitution["data"]["actions.js"] += ALLOW_POLICY
        return [members, constitution]


@pytest.fixture
def virtual_nodes(setting):
    """Label all Kubernetes nodes as virtual nodes. No other scenario selects this label."""
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("the scenario labels Kubernetes nodes, which it does only on the local test cluster")
    setting.kubectl.run("label", "nodes", "--all", "--overwrite", "virtualization=virtualnode2")
    yield
    setting.kubectl.run("label", "nodes", "--all", "virtualization-")


@pytest.mark.usefixtures("virtual_nodes")
@pytest.mark.extended
def test_confidential_pods_are_created_replaced_rolled_out_and_recovered(network, environment):
    bank = network(spec=SPEC)
    add_operator_member(bank, environment)
    bank.consortium = PolicyConsortium(operator=bank.consortium.operator)
    _set_policy(bank, FIRST_POLICY)
    bank.open_with_writer()
    # On SEV-SNP, CCF itself allows the host data of the first node.
    _pass(bank, [{"name": "add_snp_host_data", "args": {"host_data": _digest(FIRST_POLICY), "security_policy": ""}}])
    first = _check_pods(bank, FIRST_POLICY)

    victim = next(name for name in bank.trusted() if name != bank.primary())
    bank.kill(victim)
    bank.wait_for("the node is replaced", lambda _: victim not in bank.trusted() and len(bank.serving()) == 3)
    replaced = _check_pods(bank, FIRST_POLICY)
    assert first - replaced == {victim}

    _set_policy(bank, SECOND_POLICY)
    waiting = bank.wait_for("the members are asked to allow it", lambda status: required(status) == "AllowCode")
    assert {record["name"] for record in waiting["nodes"] if not record.get("ended")} == replaced
    [allow] = json.loads(shlex.split(required(waiting, "command"))[1])["actions"]
    assert allow["args"]["host_data"] == _digest(SECOND_POLICY)
    _pass(bank, [allow])
    bank.wait_for(
        "the rollout is complete",
        lambda status: (status.get("rollout") or {}).get("phase") == "Complete" and not replaced & {*bank.trusted()},
        within=300,
    )
    _check_pods(bank, SECOND_POLICY)

    bank.kill(*bank.trusted())
    bank.approve_if_required()
    bank.let_members_recover()
    last = _check_pods(bank, SECOND_POLICY)
    bank.check_nothing_is_missing()

    scheduled = {one["involvedObject"]["name"] for one in bank.kubectl.list("events") if one["reason"] == "Scheduled"}
    assert {f"{name}-stage" for name in first | replaced | last} <= scheduled


@pytest.mark.extended
@pytest.mark.alone  # The other scenario removes the label of the virtual nodes when it ends.
@pytest.mark.usefixtures("virtual_nodes")
def test_standing_approval_reopens_the_service_after_confidential_pods_crash(network, measured):
    bank = network(spec=SPEC | {"recovery": {"standingApproval": {"allVolumesVerified": True}}})
    _set_policy(bank, FIRST_POLICY)
    with running_agents(bank.open_with_writer()):
        bank.kill(*bank.trusted())
        crashed = datetime.now(UTC)
        [attempt] = bank.wait_for_recovered(within=180)["history"]
    measured("open after the crash", bank.open_after(crashed))
    assert attempt["approval"]["standing"] == "AllVolumesVerified"
    bank.check_nothing_is_missing()


def _digest(policy):
    return hashlib.sha256(policy.encode()).hexdigest()


def _pass(bank, actions):
    retry("the members accept the proposal", lambda: bank.consortium.pass_actions(bank.interface(), actions))


def _set_policy(bank, policy):
    metadata = {"name": "policy"}
    bank.kubectl.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.rego": policy}})


def _check_pods(bank, policy):
    """Wait until only the pods of three serving nodes are left, check them, and return their names."""

    def settled():
        pods = {pod["metadata"]["name"]: pod for pod in bank.pods()}
        return pods if len(pods) == 3 and sorted(pods) == bank.serving() else None

    pods = eventually("only the pods of three serving nodes are left", settled, within=120)
    for pod in pods.values():
        assert "initContainers" not in pod["spec"]
        assert [container["name"] for container in pod["spec"]["containers"]] == ["ccf"]
        assert base64.b64decode(pod["metadata"]["annotations"][POLICY_ANNOTATION]).decode() == policy
    return set(pods)
