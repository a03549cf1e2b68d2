"""The network of the production page, with an autoscaler, zonal disks that grow, and enforced NetworkPolicies."""

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from ccf_operator.api.pod_settings import Spread
from e2e.cluster.layout import ALL_MACHINES, PROXY_MACHINE, SMALL_CLOUD_SHAPE
from e2e.harness.client_events import is_settled
from e2e.harness.example_clients import Connections, running_application
from e2e.harness.network import Network, Setting
from e2e.harness.production_setup import edit_for_production
from e2e.harness.recommended_setup import operator_member_objects, recommended_network
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.status_screen import StatusScreen
from e2e.harness.waiting import eventually

pytestmark = [pytest.mark.alone, pytest.mark.ccf_release]

ZONE_OF = {machine.name: machine.zone for machine in ALL_MACHINES}
SCALED_ZONE = "zone-2"
NEW_HOST_SECONDS = 480
READ_ONLY = re.compile(r"kubectl (--namespace \S+ )?get ")


@pytest.mark.extended(minutes=25)
@pytest.mark.parametrize("cloud_setting", [SMALL_CLOUD_SHAPE], indirect=True, ids=["one node fits on a host"])
def test_production_network_loses_no_commit_on_a_managed_cluster(cloud_setting, operator, measured):
    operator.move_to(PROXY_MACHINE.name)
    bank = _open(cloud_setting)
    with running_agents(bank, **documented_settings(bank)), running_application(bank, Connections.NEW) as application:
        for event in (scale_down, roll_out_to_a_new_host, fill_and_expand_disks, replace_hosts_of_a_majority):
            began = time.time()
            print(time.strftime("%X"), event.__name__, flush=True)
            event(bank)
            application.wait_for_commits(2, sent_after=time.time())
            measured(event.__name__, f"{time.time() - began:.0f} s, longest gap {application.longest_gap(began):.1f} s")
        bank.client.committed += application.committed()
    measured("committed entries", len(bank.committed()))
    assert bank.missing() == []


def _open(setting: Setting) -> Network:
    bank = recommended_network(setting, host_spread=Spread.REQUIRED, has_requests=True)
    edit_for_production(bank.spec, setting.faults.zonal_disks())
    bank.spec["deletionProtection"] = True
    bank.spec["rollout"] = {"evictions": "AfterReplacement"}
    bank.spec["recovery"]["standingApproval"]["deletedHostsCannotWrite"] = True
    bank.kubectl.apply(*operator_member_objects(bank))
    bank.open(within=240)
    bank.wait_for("the join ports are closed", lambda _: bank.condition("JoinProtected").get("status") == "True")
    bank.write()
    return bank


def scale_down(bank: Network) -> None:
    """The autoscaler removes the empty hosts, and also that of a node which fits beside another workload."""
    emptied = bank.machine_of(_node_in(bank, SCALED_ZONE))
    [kept] = (host for host, zone in ZONE_OF.items() if zone == SCALED_ZONE and host != emptied)
    with _other_workload(bank, kept):
        bank.setting.faults.start_autoscaler()
        eventually(
            "each zone has one host", lambda: len(bank.kubectl.names("nodes")) == 3, within=NEW_HOST_SECONDS, every=2
        )
        _wait_until_whole(bank)
    assert emptied not in bank.kubectl.names("nodes")
    assert bank.status()["recoveries"] == 0


def roll_out_to_a_new_host(bank: Network) -> None:
    """The new node has a spare volume, but no host until the autoscaler has added one."""
    old, volumes = _node_in(bank, SCALED_ZONE), bank.volumes()
    replaced = bank.volume_of(old)  # A request to replace a node also sets its volume aside.
    StatusScreen(bank).run(f"kubectl ccf replace {bank.name} {old} -n {bank.kubectl.namespace}")
    bank.wait_for("the node is replaced", lambda _: old not in bank.trusted(), within=NEW_HOST_SECONDS)
    _wait_until_whole(bank)
    status = bank.wait_for("a volume is set aside", lambda it: any("setAside" in one for one in it["volumes"]))
    assert [event["message"] for event in bank.events() if event["reason"] in ("JoinFailed", "RolloutStopped")] == []
    assert [volume["name"] for volume in status["volumes"] if "setAside" in volume] == [replaced]
    assert bank.volumes() == volumes


def fill_and_expand_disks(bank: Network) -> None:
    """All nodes have the same ledger, so their disks fill together."""
    for volume in [bank.volume_of(node) for node in bank.trusted()]:
        bank.setting.faults.fill(bank.kubectl, volume)
    bank.wait_for("the status names the repair", lambda status: "spec.storage.size" in status.get("nextStep", ""), 300)
    bank.spec["storage"]["size"] = "20Gi"
    bank.kubectl.apply(bank.manifest())
    bank.wait_for_recovered(within=NEW_HOST_SECONDS)
    _wait_until_whole(bank)
    used = {bank.volume_of(node) for node in bank.trusted()}
    sizes = {claim["status"]["capacity"]["storage"] for claim in bank.claims() if claim["metadata"]["name"] in used}
    assert sizes == {"20Gi"}


def replace_hosts_of_a_majority(bank: Network) -> None:
    """The cloud deletes two VMs. The administrator only runs the commands that the status prints."""
    volumes = bank.volumes()
    hosts = {host for host in bank.kubectl.names("nodes") if ZONE_OF[host] != PROXY_MACHINE.zone}
    bank.setting.faults.delete_hosts(*hosts)
    screen = StatusScreen(bank)
    screen.run_commands_until(lambda status: status["recoveries"] == 2, within=2 * NEW_HOST_SECONDS)
    assert len(bank.trusted()) >= 2
    bank.wait_for_recovered(2, within=NEW_HOST_SECONDS)
    changes = [command for command in screen.succeeded if not READ_ONLY.match(command)]
    assert [command for command in changes if "delete volumeattachment" not in command] == []
    assert bank.volumes() <= volumes


def _node_in(bank: Network, zone: str) -> str:
    [node] = (node for node in bank.trusted() if ZONE_OF[bank.machine_of(node)] == zone)
    return node


def _wait_until_whole(bank: Network) -> dict:
    return bank.wait_for("three nodes serve", lambda it: is_settled(it) and it["readyNodes"] == "3/3", within=240)


@contextmanager
def _other_workload(bank: Network, host: str) -> Iterator[None]:
    """Run a pod without a controller, whose host the autoscaler keeps."""
    container = {"name": "other", "image": bank.setting.image, "command": ["sleep", "3600"]}
    spec = {"nodeName": host, "terminationGracePeriodSeconds": 0, "containers": [container]}
    bank.kubectl.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "other-workload"}, "spec": spec})
    yield
    bank.kubectl.delete("pod", ["other-workload"])
