"""A pod in another namespace joins a recovered service, in a cluster that enforces no NetworkPolicy."""

import json

import httpx
import pytest

from e2e.harness.network import command_with_prelude
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.waiting import eventually

pytestmark = [pytest.mark.extended, pytest.mark.ccf_release, pytest.mark.without_policies]

WRITE_FILES = 'cd /work; echo "$CERTIFICATE" > service.pem; echo "$CONFIG" | sed "s/POD_IP/$POD_IP/g" > config.json'


def test_service_that_a_foreign_node_joined_is_replaced_and_leaks_nothing(setting, other_setting):
    bank = open_recommended(setting)
    bank.write()
    documented = documented_settings(bank)
    # The agents must not vote before the pod has joined, because only a NetworkPolicy stops a node that joins later.
    with running_agents(bank, **documented | {"oldServiceDownFor": "10m"}) as agents:
        bank.kill(*bank.trusted())
        attempt = bank.wait_for_phase("AwaitingMembers")["attempt"]
        other_setting.kubectl.apply(joining_pod(bank, attempt["winner"]))
        address = eventually(
            "the pod has an address",
            lambda: other_setting.kubectl.get("pod", "foreign")["status"].get("podIP"),
            within=60,
        )
        bank.wait_for("the operator has discarded the service", lambda it: it.get("history"), within=180)

        for agent in agents:
            agent.set_policy(agent.policy | documented)
            agent.restart()
        status = bank.wait_for("the agents open a later service", lambda it: it["recoveries"] == 1, within=300)

    [discarded] = [past for past in status["history"] if past["number"] == attempt["number"]]
    assert discarded["result"] == "Superseded"
    assert address in discarded["message"]
    assert not status.get("decisions")
    bank.wait_for_unattended_recovery()
    assert bank.missing() == []
    assert not serves_entry(address, bank.client.committed[0].key)


def serves_entry(address, key):
    """The pod may not respond at all, because its service can be stopped before the pod has caught up."""
    try:
        return httpx.get(f"https://{address}:8080/app/journal?key={key}", verify=False, trust_env=False).is_success
    except httpx.TransportError:
        return False


def joining_pod(bank, winner):
    def interface(port):
        return {"bind_address": f"0.0.0.0:{port}", "published_address": f"POD_IP:{port}"}

    config = {
        "network": {
            "node_to_node_interface": interface(8081),
            "rpc_interfaces": {"client": interface(8080), "operator": interface(8443), "join": interface(8444)},
        },
        "node_certificate": {"subject_alt_names": ["iPAddress:POD_IP"]},
        "command": {
            "type": "Join",
            "service_certificate_file": "service.pem",
            "join": {"target_rpc_address": f"{bank.interface(winner['node']).server_name}:8444"},
        },
    }
    container = {
        "name": "ccf",
        "image": bank.setting.image,
        "imagePullPolicy": "IfNotPresent",
        "command": [*command_with_prelude(bank.setting, WRITE_FILES), "--config", "config.json"],
        "env": [
            {"name": "CERTIFICATE", "value": winner["serviceCertificate"]},
            {"name": "CONFIG", "value": json.dumps(config)},
            {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        ],
        "volumeMounts": [{"name": "work", "mountPath": "/work"}],
    }
    spec = {"restartPolicy": "Never", "containers": [container], "volumes": [{"name": "work", "emptyDir": {}}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "foreign"}, "spec": spec}


def test_first_opening_without_an_enforced_policy_waits_until_the_risk_is_accepted(network):
    bank = network(allows_unenforced_policy=False)
    bank.create()
    status = bank.wait_for_phase("Blocked")
    assert (status["reason"], status["openingHold"]) == ("PolicyNotEnforced", "PolicyNotEnforced")

    bank.kubectl.run(
        "patch", "ccf", bank.name, "--type=merge", '--patch={"spec":{"networkPolicy":{"allowUnenforced":true}}}'
    )
    assert "openingHold" not in bank.wait_for_phase("AwaitingOpen")
