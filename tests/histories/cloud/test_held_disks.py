"""What the status says while Kubernetes keeps the disks of deleted Nodes attached."""

import os
import subprocess
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.decide import decide
from ccf_operator.domain.presentation.consequences import WAIT
from model.cloud import production_network
from model.steps.deleted_nodes import (
    ASSERTED,
    advised_attachments,
    approve_in_advance,
    delete_vms,
    majority_hosts,
    release_disks_as_advised,
)
from model.steps.scenarios import has_winner
from model.steps.volumes import run_for, run_until

FORCE_DETACH_OPTION = "disable-force-detach-on-timeout"
HELD = "attached to the deleted Nodes m0, m1"


def after_deletion(**cluster):
    history = production_network("abcabc")
    vars(history.cluster).update(cluster)
    delete_vms(history, majority_hosts(history))
    history.statuses.clear()
    run_for(history, 60, 10)
    return history


def all_advice(history):
    return "\n".join(status.next_step for status in history.statuses)


def test_status_says_when_kubernetes_releases_the_disks(wording):
    history = after_deletion()
    assert history.status.required_action is None
    assert WAIT in history.status.next_step
    assert f"{history.status.message}\n{history.status.next_step}" == wording


@pytest.mark.parametrize(
    "cluster",
    [{}, {"attach_events": dict}, {"full": {"m3", "m4", "m6", "m7"}}],
    ids=["with Events", "without Events", "no host has room"],
)
def test_no_taint_or_exclusion_is_offered_before_that_time(cluster):
    history = after_deletion(**cluster)
    run_for(history, 330, 30)
    assert HELD in history.status.message
    for words in ("out-of-service", "exclude", FORCE_DETACH_OPTION):
        assert words not in all_advice(history)


def test_status_names_the_option_once_the_release_is_overdue():
    history = after_deletion(force_detach_time=None)
    run_for(history, 450, 30)
    assert history.status.required_action.kind is ActionKind.REMOVE_OBSTACLE
    assert history.status.next_step.index(FORCE_DETACH_OPTION) < history.status.next_step.index("recovery exclude")
    run_for(history, 300, 30)
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    assert FORCE_DETACH_OPTION in history.status.next_step
    assert "out-of-service" not in all_advice(history)


@pytest.mark.parametrize(
    ("answer", "deletes"),
    [
        ('Error from server (NotFound): nodes "m0" not found', True),
        ("Error from server (NotFound): the server could not find the requested resource (get nodes m0)", False),
        ("warning: ModuleNotFoundError in a credential plugin\nNAME STATUS\nm0 Ready", False),
    ],
    ids=["Node is gone", "proxy without a route", "Node exists"],
)
def test_offered_command_continues_only_if_this_node_is_missing(answer, deletes):
    history = after_deletion()
    run_for(history, 90, 10)
    [line] = [one for one in history.status.next_step.splitlines() if one.startswith("kubectl get node m0 ")]
    kubectl = 'kubectl() { if [ "$1" = get ]; then echo "$ANSWER" >&2; else echo "ran $1"; fi; }'
    script = ["sh", "-c", f"{kubectl}; {line}"]
    done = subprocess.run(script, env={"ANSWER": answer, "PATH": os.defpath}, capture_output=True, check=False)
    assert (b"ran delete" in done.stdout) is deletes


def test_offered_command_releases_the_disks_without_a_timeout():
    history = after_deletion(force_detach_time=None)
    assert release_disks_as_advised(history) == 2
    run_for(history, 120, 10)
    assert [candidate.result for candidate in history.status.attempt.candidates] == ["Recovered"] * 3


def test_no_attachment_is_offered_for_deletion_while_the_old_pod_exists():
    history = production_network("abcabc")
    for host in majority_hosts(history):
        history.cluster.power_off(host)
        history.cluster.declare_host_lost(host, deleted=True, lingers=True)
    run_for(history, 60, 10)
    assert HELD in history.status.message
    assert "volumeattachment" not in history.status.next_step


def test_no_attachment_is_offered_for_deletion_while_a_node_has_the_name():
    history = after_deletion()
    history.cluster.machines["m0"].exists = True
    history.reconcile()
    assert release_disks_as_advised(history) == 1


def test_pod_without_a_host_is_not_blamed_on_the_disk_after_that_time():
    history = after_deletion(full={"m3", "m4", "m6", "m7"})
    run_for(history, 450, 30)
    assert HELD not in history.status.message
    assert "recovery exclude" in history.status.next_step


def test_waiting_is_harmless_although_out_of_service_is_set():
    """That approval never applies after a deletion, and the mode Manual would disable the one that does."""
    history = production_network("abcabc")
    approve_in_advance(history, ASSERTED | {"outOfService": {"rpo": "30m"}})
    delete_vms(history, majority_hosts(history))
    run_for(history, 60, 10)
    assert WAIT in history.status.next_step


@pytest.mark.parametrize("has_started", [True, False], ids=["CCF runs", "stage runs"])
def test_wait_begins_again_if_the_node_of_a_candidate_is_deleted_too(has_started):
    history = after_deletion()
    cluster, volume = history.cluster, history.status.attempt.candidates[0].volume
    if not has_started:
        cluster.candidate_delays[volume] = timedelta(hours=1)
    run_for(history, 420, 30)
    host = cluster.attachments[volume].host
    history.statuses.clear()
    delete_vms(history, [host])
    run_for(history, 300, 20)
    assert f"attached to the deleted Node {host}," in history.status.message
    assert "exclude" not in all_advice(history)


def waiting_host(history, volume):
    [host] = [pod.machine for pod in history.cluster.pods.values() if pod.volume == volume]
    return host


def test_second_deletion_does_not_blame_a_host_that_only_waited_for_the_disk():
    history = after_deletion()
    attachments = advised_attachments(history.status.next_step)
    delete_vms(history, [waiting_host(history, history.status.attempt.candidates[0].volume)])
    run_for(history, 120, 10)
    assert HELD in history.status.message
    assert advised_attachments(history.status.next_step) == attachments


@pytest.mark.parametrize("has_moved", [False, True], ids=["the first host has it", "the second host has it"])
def test_commands_release_a_disk_that_either_of_two_deleted_nodes_may_hold(has_moved):
    history = after_deletion(force_detach_time=None, attach_time=timedelta(minutes=1))
    cluster, volume = history.cluster, history.status.attempt.candidates[0].volume
    second = waiting_host(history, volume)
    run_for(history, 420, 30)
    if has_moved:
        release_disks_as_advised(history)
        run_for(history, 40, 10)
    assert (cluster.attachments[volume].host == second) is has_moved
    delete_vms(history, [second])
    run_for(history, 90, 10)
    release_disks_as_advised(history)
    assert cluster.attachments[volume].is_deleted


def test_node_that_was_not_read_is_not_called_deleted():
    history = production_network("abcabc")
    history.cluster.detach_time = timedelta(minutes=5)
    hosts = majority_hosts(history)
    for host in hosts:
        history.cluster.power_off(host)
        history.cluster.declare_host_lost(host, deleted=False, lingers=False)
    run_for(history, 90, 10)
    seen = history.observe()
    assert seen.machines.keys() >= set(hosts)
    unread = replace(seen, machines={name: one for name, one in seen.machines.items() if name not in hosts})
    assert "deleted Node" not in decide(unread).status.message


def after_recreation_under_the_old_names(standing):
    """Each zone has one host. Return the history and the advice from before the cloud recreated the VMs."""
    history = production_network("abc")
    approve_in_advance(history, standing)
    hosts = majority_hosts(history)
    for host in hosts:
        history.cluster.power_off(host)
        history.cluster.declare_host_lost(host, deleted=True, lingers=False)
    run_until(history, lambda: advised_attachments(history.status.next_step), 120)
    advice = history.status.next_step
    for host in hosts:
        history.cluster.power_on(host)
    return history, advice


def test_command_that_is_run_late_takes_no_disk_from_a_recreated_vm():
    history, advice = after_recreation_under_the_old_names(ASSERTED)
    run_until(history, lambda: has_winner(history), 600)
    release_disks_as_advised(history, advice)
    assert [volume for volume, one in history.cluster.attachments.items() if one.is_deleted] == []


def test_approval_does_not_ask_you_to_turn_off_the_hosts_of_the_candidates():
    history, _ = after_recreation_under_the_old_names(None)
    run_until(history, lambda: history.status.reason == Reason.APPROVAL_REQUIRED, 600)
    assert "are off" not in history.status.next_step
    assert "registered again running (m0, m1)" in history.status.next_step


def test_disk_of_a_host_whose_node_exists_is_not_called_held():
    history = production_network("abcabc")
    history.cluster.detach_time = timedelta(minutes=5)
    for host in majority_hosts(history):
        history.cluster.power_off(host)
        history.cluster.declare_host_lost(host, deleted=False, lingers=False)
    run_for(history, 90, 10)
    assert "Multi-Attach" in history.status.message
    assert "deleted Node" not in history.status.message


def test_approval_asks_whether_the_vms_of_the_deleted_nodes_are_off():
    history = after_deletion()
    run_for(history, 600, 20)
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    warning, _ = history.status.next_step.split("kubectl ccf recovery approve")
    assert "VMs of the deleted Nodes are off (m0, m1)" in warning


@pytest.mark.parametrize(
    ("zones", "choice"),
    [("abcabc", "its disk must move to another host"), ("abc", "Wait if it can return with its disk")],
    ids=["another host can attach the disk", "no other host can"],
)
def test_status_says_how_to_choose_between_waiting_and_the_taint(zones, choice):
    history = production_network(zones)
    for host in majority_hosts(history):
        history.cluster.power_off(host)
    run_until(history, lambda: history.status.reason == Reason.QUORUM_SUSPECTED, 120)
    assert choice in history.status.next_step
