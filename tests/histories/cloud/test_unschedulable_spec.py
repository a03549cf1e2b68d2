"""A spec that no host can run stops its rollout even if a node is missing, so that the node is replaced (rule 23)."""

import pytest

from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.rollout.failed_nodes import NO_ROOM_AFTER
from histories.cloud.cloud_events import TOO_MUCH_MEMORY, change_pod_settings, outlast_start_deadlines
from model.governed import opened
from model.hang_history import WAIT, Setup, network
from model.kubernetes_model import HOST_MEMORY, IMAGES
from model.steps.running_service import backups, primary
from model.steps.scenarios import kill

NEW_IMAGE = IMAGES[1]


def rolling_out_unschedulable_spec(nodes=3):
    history = opened(nodes)
    history.request_memory(TOO_MUCH_MEMORY)
    history.settle()
    return history


def crash_backups(history, count=1):
    for process in backups(history)[:count]:
        history.kill(process.pod)
    history.settle()


def lose_host_of_backup(history):
    """Leave no host for a replacement, and return the one that can come back."""
    host = history.cluster.pods[backups(history)[0].pod].machine
    used = {pod.machine for pod in history.processes()}
    for machine in history.cluster.machines.values():
        machine.tainted = machine.name not in used
    history.cluster.power_off(host)
    history.cluster.declare_host_lost(host, deleted=False, lingers=False)
    return host


def return_host(history, host):
    history.cluster.power_on(host)
    history.cluster.readmit_host(host)
    history.settle()


def assert_stopped_with_all_nodes(history):
    status, nodes = history.status, history.spec.nodes
    assert (status.ready_nodes, status.rollout.phase) == (f"{nodes}/{nodes}", RolloutPhase.STOPPED), status.message
    assert {record.revision for record in status.live_nodes()} == {status.current_revision.digest}
    assert "Correct the spec" in status.next_step


@pytest.mark.parametrize(("nodes", "crashed"), [(3, 1), (5, 2)])
def test_crashed_nodes_are_replaced_with_the_previous_revision(nodes, crashed):
    history = rolling_out_unschedulable_spec(nodes)
    crash_backups(history, crashed)
    outlast_start_deadlines(history, 3)
    assert_stopped_with_all_nodes(history)


def test_crashed_node_is_replaced_if_the_image_changes_too():
    """The replacement has the previous image, and so another revision than the rollout's."""
    history = rolling_out_unschedulable_spec()
    history.correct_image(NEW_IMAGE)
    crash_backups(history)
    outlast_start_deadlines(history, 3)
    assert_stopped_with_all_nodes(history)


def test_crashed_node_is_replaced_if_a_sidecar_is_added_too():
    """Three replacements omit the sidecar, and three more try it."""
    history = rolling_out_unschedulable_spec()
    change_pod_settings(history, sidecars=[{"name": "proxy", "image": "proxy:1"}])
    crash_backups(history)
    outlast_start_deadlines(history, 6)
    assert_stopped_with_all_nodes(history)


def test_crashed_node_is_replaced_while_the_rollout_is_paused():
    history = rolling_out_unschedulable_spec()
    history.roll_out(paused=True)
    crash_backups(history)
    outlast_start_deadlines(history, 3)
    assert_stopped_with_all_nodes(history)


def test_crashed_node_is_replaced_on_its_own_host_if_there_is_no_spare_host():
    history = rolling_out_unschedulable_spec()
    used = {pod.machine for pod in history.processes()}
    for machine in history.cluster.machines.values():
        machine.cordoned = machine.name not in used
    crash_backups(history)
    outlast_start_deadlines(history, 3)
    assert_stopped_with_all_nodes(history)


def test_network_without_a_host_for_either_revision_heals_when_a_host_returns():
    history = rolling_out_unschedulable_spec()
    host = lose_host_of_backup(history)
    outlast_start_deadlines(history, 6)
    assert history.status.ready_nodes == "2/3"
    history.pass_time(NO_ROOM_AFTER.total_seconds())
    history.settle()
    assert "No Kubernetes node has room" in history.status.next_step
    return_host(history, host)
    assert_stopped_with_all_nodes(history)


def test_stopped_rollout_completes_after_the_hosts_grow_and_it_is_resumed():
    history = rolling_out_unschedulable_spec()
    crash_backups(history)
    outlast_start_deadlines(history, 3)
    for machine in history.cluster.machines.values():
        machine.memory = 4 * HOST_MEMORY
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    assert all(pod.memory > HOST_MEMORY for pod in history.processes())


@pytest.mark.parametrize(
    "start_rollout",
    [
        pytest.param(lambda history: history.correct_image(NEW_IMAGE), id="new image"),
        pytest.param(lambda history: history.roll_out(replace=[backups(history)[0].pod]), id="replacement"),
    ],
)
def test_rollout_with_unchanged_pod_settings_waits_for_a_host_without_a_failure(start_rollout):
    history = opened()
    host = lose_host_of_backup(history)
    start_rollout(history)
    outlast_start_deadlines(history, 5)
    assert (history.status.rollout.failure, history.status.join_failures) == (None, None)
    return_host(history, host)
    assert history.status.ready_nodes == "3/3"


def test_status_advises_correcting_the_spec_if_it_blocks_a_recovery():
    history = rolling_out_unschedulable_spec()
    kill(history)
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    history.check_nothing_is_lost()


@pytest.mark.parametrize("setup", [Setup(version="7.0.18"), Setup(version="7.0.24", operator_member=False)])
def test_status_does_not_advise_giving_up_a_hung_node_for_a_pod_that_fits_nowhere(setup):
    history = network(setup)
    history.request_memory(TOO_MUCH_MEMORY)
    backups(history)[0].frozen = True
    history.write()
    history.run(3 * WAIT)
    assert "to make room" not in history.status.next_step
    assert "correct spec.pods" in history.status.next_step


def test_hung_node_makes_room_only_for_a_pod_with_the_previous_settings():
    history = network(Setup(version="7.0.24", spare_hosts=0, agents=False))
    history.request_memory(TOO_MUCH_MEMORY)
    hung = backups(history)[0]
    hung.frozen = True
    history.write()
    history.run(3 * WAIT)
    assert hung.node_id in primary(history).nodes()

    outlast_start_deadlines(history, 6)
    history.run(3 * WAIT)
    assert_stopped_with_all_nodes(history)
