"""Recoveries with the zonal disks of a cloud, on two hosts in each zone. The network is that of `init --unattended`."""

import re
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from ccf_operator.api.node_status import TerminationEvidence
from ccf_operator.api.pod_settings import Spread
from e2e.cluster.layout import PROXY_MACHINE
from e2e.harness.attachments import Attachment, attachments, recording_detaches
from e2e.harness.client_events import crash_majority
from e2e.harness.connectivity import Remembered
from e2e.harness.example_clients import Application, Connections, running_application
from e2e.harness.faults import OUT_OF_SERVICE
from e2e.harness.kubectl import KubectlFailed, Object
from e2e.harness.network import Network, Setting
from e2e.harness.operator import Operator
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.status_screen import StatusScreen
from e2e.harness.waiting import eventually
from e2e.harness.writer import Writer
from support.required_actions import required

pytestmark = [pytest.mark.alone, pytest.mark.ccf_release]

RELEASE_TIMEOUT = 600
"""Kubernetes removes the pods of a deleted Node after about a minute, and detaches their disks six minutes later."""
_DELETED_NODES = re.compile(r"attached to the deleted Nodes? (.*?), because")


def test_disks_stay_on_their_hosts_when_a_majority_crashes_on_healthy_hosts(cloud_setting, measured):
    bank = _open(cloud_setting)
    with _agents_and_client(bank) as application:
        attached = attachments(bank.kubectl)
        assert {one.claim for one in attached} == bank.volumes()
        survivors = {bank.volume_of(node) for node in set(bank.serving()) - set(bank.majority())}
        began = time.time()
        with recording_detaches(bank.kubectl) as detached:
            crash_majority(bank)
            application.wait_for_commits(2, sent_after=time.time())
        measured("longest gap", f"{application.longest_gap(began):.1f} s")
        measured("disks detached", len(detached))
    # A survivor's disk has no pod for about 0.1 s. If its kubelet reports just then, Kubernetes detaches the disk, and
    # attaches it to the same host again.
    assert detached <= {one for one in attached if one.claim in survivors}
    assert {(one.claim, one.host) for one in attachments(bank.kubectl)} == {(one.claim, one.host) for one in attached}
    assert bank.missing() == []


@pytest.mark.extended(minutes=10)
def test_service_reopens_unattended_after_two_hosts_die_and_their_nodes_are_deleted(cloud_setting, operator, measured):
    bank, faults = _open_for_deleted_hosts(cloud_setting, operator), cloud_setting.faults
    with _agents_and_client(bank) as application:
        hosts = [bank.machine_of(node) for node in bank.majority()]
        held = _attachments_on(bank, hosts)
        began = time.time()
        faults.power_off(*hosts)
        bank.wait_for("the hosts are unreachable", lambda status: required(status) == "ReleaseMachines")
        faults.delete_nodes(bank.kubectl, *hosts)

        bank.wait_for("a recovery begins", lambda status: status.get("attempt"), within=180)
        steps = _next_steps_until_a_detach(bank, held)
        released = _wait_until_detached(bank, held)
        [attempt] = bank.wait_for_recovered(within=300)["history"]
        application.wait_for_commits(2, sent_after=time.time())
        measured("disks released after the power cut", f"{released.timestamp() - began:.0f} s")
        measured("open after the release of the disks", bank.open_after(released))
        measured("longest gap", f"{application.longest_gap(began):.1f} s")
    assert any(steps)
    assert [step for step in steps if "kubectl taint" in step or "recovery exclude" in step] == []
    assert attempt["dataLoss"]["verdict"] == "Possible"
    assert bank.missing() == []


@pytest.mark.extended(minutes=10)
def test_every_printed_command_succeeds_when_one_node_is_tainted_and_another_is_deleted(
    cloud_setting, operator, measured
):
    bank, faults = _open_for_deleted_hosts(cloud_setting, operator), cloud_setting.faults
    screen = StatusScreen(bank)
    with _agents_and_client(bank) as application:
        tainted, deleted = (bank.machine_of(node) for node in bank.majority())
        [held] = _attachments_on(bank, [deleted])
        faults.power_off(tainted, deleted)
        taint = screen.wait_for_command(f"taint node {tainted} ", within=180)
        late_taint = screen.wait_for_command(f"taint node {deleted} ", within=60)
        faults.delete_nodes(bank.kubectl, deleted)
        bank.wait_for("the deletion is seen", lambda status: any(map(_was_deleted, status["nodes"])))

        with _removing_taint(bank, tainted):
            screen.run_commands_until(lambda status: status.get("history"), within=RELEASE_TIMEOUT)
            bank.wait_for_recovered(within=300)
        application.wait_for_commits(2, sent_after=time.time())
    measured("commands", "; ".join(screen.succeeded))
    [detach] = [command for command in screen.succeeded if "volumeattachment" in command]
    assert held.name in detach
    assert taint in screen.succeeded
    assert {found for text in screen.messages for found in _DELETED_NODES.findall(text)} == {deleted}
    assert bank.missing() == []

    screen.run(detach)  # The attachment is gone, which is no error.
    faults.power_on(deleted)
    eventually("the Node is Ready again", lambda: _is_ready(bank, deleted), within=120)
    for command in (detach, late_taint):
        with pytest.raises(KubectlFailed):
            screen.run(command)


@pytest.mark.extended(minutes=4)
def test_commits_of_deleted_hosts_that_keep_running_survive_the_recovery(cloud_setting, operator, measured):
    bank, faults = _open_for_deleted_hosts(cloud_setting, operator), cloud_setting.faults
    with _agents_and_client(bank) as application, _direct_writer(bank, majority := bank.majority()) as old_client:
        hosts = [bank.machine_of(node) for node in majority]
        held = _attachments_on(bank, hosts)
        faults.isolate_hosts(*hosts)
        faults.delete_nodes(bank.kubectl, *hosts)
        deleted, before_deletion = datetime.now(UTC), len(old_client.committed)

        eventually("the old pods are gone", lambda: not bank.kubectl.names("pods") & set(majority), within=240)
        # This is more than the client can have pending, so the old majority also accepts these writes only now.
        old_client.wait_for_more(30)
        bank.kubectl.delete("volumeattachment", [one.name for one in held], "--wait=false")
        released = _wait_until_detached(bank, held)

        [attempt] = bank.wait_for_recovered(within=300)["history"]
        application.wait_for_commits(2, sent_after=time.time())
    measured("commits of the old majority after the deletion", len(old_client.committed) - before_deletion)
    measured("open after the deletion of the Nodes", bank.open_after(deleted))
    measured("open after the release of the disks", bank.open_after(released))
    assert attempt["dataLoss"]["verdict"] == "Possible"
    bank.client.committed += old_client.committed
    assert bank.missing() == []


@contextmanager
def _removing_taint(bank: Network, host: str) -> Iterator[None]:
    """Remove the out-of-service taint after the block, if a command has added it."""
    try:
        yield
    finally:
        with suppress(KubectlFailed):
            bank.kubectl.run("taint", "node", host, f"{OUT_OF_SERVICE}-")


def _was_deleted(record: Object) -> bool:
    return bool((record.get("ended") or {}).get("evidence") == TerminationEvidence.MACHINE_DELETED)


def _is_ready(bank: Network, host: str) -> bool:
    nodes = (one for one in bank.kubectl.list("nodes") if one["metadata"]["name"] == host)
    return any((it["type"], it["status"]) == ("Ready", "True") for one in nodes for it in one["status"]["conditions"])


def _open(setting: Setting) -> Network:
    bank = open_recommended(setting, storage_class=setting.faults.zonal_disks(), host_spread=Spread.REQUIRED)
    bank.write()
    return bank


def _open_for_deleted_hosts(setting: Setting, operator: Operator) -> Network:
    """Open a network with the standing approval for deleted Nodes. No host of its nodes runs anything else."""
    operator.move_to(PROXY_MACHINE.name)
    with setting.faults.no_new_pods(setting.kubectl, PROXY_MACHINE.name):
        bank = _open(setting)
    bank.spec["recovery"]["standingApproval"]["deletedHostsCannotWrite"] = True
    bank.kubectl.apply(bank.manifest())
    return bank


@contextmanager
def _agents_and_client(bank: Network) -> Iterator[Application]:
    """Run the agents and the example client. After the block, `bank.missing` also checks that client's writes."""
    with running_agents(bank, **documented_settings(bank)), running_application(bank, Connections.NEW) as application:
        yield application
        bank.client.committed += application.committed()


def _direct_writer(bank: Network, nodes: Sequence[str]) -> Writer:
    """Return a client that keeps writing to these nodes when no Service and no pod lead to them any more."""
    connectivity = Remembered.of(bank.kubectl, nodes)
    interfaces = [replace(bank.interface(node), connectivity=connectivity) for node in nodes]
    return Writer(lambda: interfaces, "direct")


def _attachments_on(bank: Network, hosts: Sequence[str]) -> set[Attachment]:
    found = {one for one in attachments(bank.kubectl) if one.host in hosts}
    assert sorted(one.host for one in found) == sorted(hosts)
    return found


def _next_steps_until_a_detach(bank: Network, held: set[Attachment]) -> set[str]:
    """Return every next step that the status shows until Kubernetes begins to detach one of the disks."""
    steps: set[str] = set()

    def has_begun() -> bool:
        step = bank.status().get("nextStep") or ""
        if held <= {one for one in attachments(bank.kubectl) if not one.is_detaching}:
            steps.add(step)
            return False
        return True

    eventually("Kubernetes begins to detach a disk", has_begun, within=RELEASE_TIMEOUT, every=1)
    return steps


def _wait_until_detached(bank: Network, held: set[Attachment]) -> datetime:
    eventually("the disks are detached", lambda: held.isdisjoint(attachments(bank.kubectl)), within=120, every=0.5)
    return datetime.now(UTC)
