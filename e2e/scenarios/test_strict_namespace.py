"""A network runs in a namespace that restricts resources, pod security, user IDs and traffic."""

import subprocess

import pytest
import yaml

from e2e.cluster.layout import API_PORT
from e2e.harness.assigned_users import ASSIGNED_USER
from e2e.harness.connections import Connection, recording_connections
from e2e.harness.environment import CHART, OPERATOR_NAMESPACE, RELEASE, Environment
from e2e.harness.network import Network, command_with_prelude
from e2e.harness.operator_member import NewNetwork, add_operator_member
from e2e.harness.strict_namespace import namespaced_object
from e2e.harness.strict_namespace import strict_namespace as strict_namespace
from e2e.harness.waiting import eventually
from support.network_policies import default_deny, is_allowed


@pytest.mark.usefixtures("strict_namespace")
def test_a_strict_namespace_allows_creation_rollout_backup_and_recovery(
    network: NewNetwork, environment: Environment
) -> None:
    bank = network(nodes=1, spec={"pods": {"hostSpread": "Preferred", "userAssignment": "Platform"}})
    add_operator_member(bank, environment)
    with recording_connections(bank.kubectl) as connections:
        bank.open_with_writer()
        _roll_out(bank)
        bank.nodes = 3
        bank.kubectl.apply(bank.manifest())
        bank.wait_for("three nodes serve", lambda status: status["readyNodes"] == "3/3")
        _back_up(bank)
        bank.kill(*bank.trusted())
        status = bank.let_members_recover()
        bank.check_nothing_is_missing()

    assert status["runAsUser"] == ASSIGNED_USER
    volume = bank.setting.faults.volume_path(bank.kubectl, bank.volume_of(bank.primary()))
    assert {file.stat().st_uid for file in volume.glob("gen-*/ledger/*")} == {ASSIGNED_USER}
    _check_policies(bank, environment, connections)


def _roll_out(bank: Network) -> None:
    [old] = eventually("the first node serves", bank.serving, within=30)
    bank.spec["command"] = command_with_prelude(bank.setting, "true")
    bank.kubectl.apply(bank.manifest())
    bank.wait_for("the rollout is complete", lambda status: (status.get("rollout") or {}).get("phase") == "Complete")
    assert old not in bank.serving()


def _back_up(bank: Network) -> None:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    backup = {"network": bank.name, "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
    bank.kubectl.apply(
        namespaced_object("PersistentVolumeClaim", "kept", claim),
        namespaced_object("CCFBackup", "first", backup, "ccf.dev/v1alpha1"),
    )
    bank.kubectl.run("wait", "ccfbackup/first", "--for=condition=Verified", "--timeout=100s", timeout=120)
    stored = bank.setting.faults.volume_path(bank.kubectl, "kept").rglob("*.json")
    assert {file.stat().st_uid for file in stored} == {ASSIGNED_USER}


def _check_policies(bank: Network, environment: Environment, connections: list[Connection]) -> None:
    """Evaluate the recorded connections as if both namespaces denied all traffic by default."""
    namespace = bank.kubectl.namespace
    command = [environment.helm, "template", RELEASE, str(CHART), "--namespace", OPERATOR_NAMESPACE]
    command += ["--set", "networkPolicies.operator.enabled=true", "--show-only", "templates/network-policy.yaml"]
    policies = [
        *(one for one in bank.kubectl.list("networkpolicies") if one["metadata"]["name"] != "outside-pods"),
        default_deny(OPERATOR_NAMESPACE),
        yaml.safe_load(subprocess.run(command, capture_output=True, text=True, check=True).stdout),
    ]
    ours = [
        one
        for one in connections
        if one.source.namespace == namespace
        or (one.source.namespace == OPERATOR_NAMESPACE and (one.target.namespace == namespace or one.port == API_PORT))
    ]
    assert {53, 8081, 8443, 8444} <= {one.port for one in ours}
    denied = {(one.source.namespace, one.port) for one in ours if not is_allowed(policies, *one)}
    assert denied <= {(OPERATOR_NAMESPACE, 8444)}  # The operator tests that the join port is closed.
