"""From CCF 7.0.19, a node whose disk hangs still responds, but sends nothing to its peers (rules 38, 40 and 43)."""

from dataclasses import replace

import pytest

from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from ccf_operator.domain.observation import SyncReport
from ccf_operator.model import labels
from model import hang_history
from model.hang_history import WAIT, Setup
from model.steps.running_service import backups, primary, run_for

OLD, NEW = "7.0.18", "7.0.24"

with_either_role = pytest.mark.parametrize("of_primary", [False, True], ids=["backup", "primary"])


def network(durability="Periodic", **setup):
    history = hang_history.network(replace(Setup(durability=durability, agents=False, version=NEW), **setup))
    history.write()
    history.settle()
    return history


def hang_one_disk(history, *, of_primary=False):
    node = primary(history) if of_primary else backups(history)[0]
    history.hang_disk(node.pod)
    history.pass_time(1)
    history.write()
    return node


def hang_one_disk_and_crash_one_node(history, *, of_primary=False):
    hung = hang_one_disk(history, of_primary=of_primary)
    history.kill(next(node for node in backups(history) if node is not hung).pod)
    return hung


def report_sync(history, node, report):
    """Replace what the operator reads from a node's `sync` container. None means that it reads nothing."""
    read = history.cluster.sync_reports

    def reports(now):
        others = {name: found for name, found in read(now).items() if name != node.pod}
        return others if report is None else {**others, node.pod: report}

    history.cluster.sync_reports = reports


def condition(history, kind):
    return next(one.status for one in history.status.conditions if one.type == kind)


def has_clients(history, node):
    return labels.TRAFFIC in history.cluster.pods[node.pod].labels


def assert_nothing_stops(history, seconds=3 * WAIT):
    running = [pod.name for pod in history.processes()]
    run_for(history, seconds)
    assert history.status.counters.next_attempt == 1
    assert not any(history.status.node(name).stop for name in running)


def assert_recovers(history):
    assert history.status.phase is Phase.AWAITING_MEMBERS, (history.status.message, history.status.next_step)
    assert history.status.attempt.approval is None
    for action in (history.accept, history.submit_shares):
        action()
        run_for(history, 30)
    assert history.status.recoveries == 1
    history.check_nothing_is_lost()


@with_either_role
def test_overdue_sync_is_the_cause_of_an_absence(of_primary):
    history = network(replaces=False)
    node = hang_one_disk(history, of_primary=of_primary)
    run_for(history, 100)
    assert history.status.node(node.pod).absence.cause is AbsenceCause.DISK_HUNG
    assert "NetworkPolicies" not in history.status.next_step


@with_either_role
def test_service_recovers_after_one_crash_and_one_overdue_sync(of_primary):
    history = network()
    hang_one_disk_and_crash_one_node(history, of_primary=of_primary)
    assert_nothing_stops(history, WAIT)
    assert condition(history, "Ready") == "False"
    run_for(history, 60, pause=2)
    assert_recovers(history)


def test_recovery_after_two_crashes_does_not_wait_for_the_node_that_cannot_exit():
    history = network()
    hung = hang_one_disk(history)
    run_for(history, 15, pause=5)
    for pod in history.processes():
        if pod.process is not hung:
            history.kill(pod.name)
    run_for(history, 40, pause=2)
    assert_recovers(history)


def test_timed_fencing_continues_while_the_survivor_is_slow_to_exit():
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    survivor = next(pod.process for pod in history.processes() if pod.process is not hung)
    survivor.wait_for_disk()  # Its own sync still succeeds.
    run_for(history, WAIT + 35, pause=5)
    assert history.cluster.pods[survivor.pod].deleting
    assert history.status.quorum.verdict is Verdict.LOST
    assert history.status.node(hung.pod).stop is None
    survivor.finish_write()
    run_for(history, 60, pause=2)
    assert history.status.attempt.number == 1
    assert_recovers(history)


def test_service_continues_if_the_disk_returns_before_the_wait():
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    assert_nothing_stops(history, WAIT - 10)
    assert history.status.quorum.stuck is not None
    history.cluster.thaw_disk(history.status.node(hung.pod).volume)
    assert_nothing_stops(history)
    assert history.is_healthy()


def test_sync_that_finishes_restarts_the_wait():
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    for _ in range(4):
        assert_nothing_stops(history, WAIT - 10)
        history.cluster.pods[hung.pod].sync_hangs_since = history.now


@pytest.mark.parametrize(
    "report",
    [
        pytest.param(None, id="not running"),
        pytest.param(SyncReport(600, "The sync container does not respond."), id="unreachable"),
        pytest.param(SyncReport(600, "The sync failed: Permission denied."), id="failing"),
    ],
)
def test_sync_container_without_a_usable_report_permits_no_fencing(report):
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    report_sync(history, hung, report)
    assert_nothing_stops(history)


def test_primary_that_a_node_with_an_overdue_sync_reports_prevents_fencing():
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    answer = history.ccf.answers

    def claim_a_primary(process):
        found = answer(process)
        if process is not hung:
            return found
        return replace(found, consensus=replace(found.consensus, primary_id=hung.node_id, leadership="Leader"))

    history.ccf.answers = claim_a_primary
    assert_nothing_stops(history)


def test_commit_that_a_node_with_an_overdue_sync_reports_restarts_the_wait():
    history = network()
    hung = hang_one_disk_and_crash_one_node(history)
    assert_nothing_stops(history, WAIT + 5)  # The wait began only when the sync was overdue.
    hung.append(hung.log[-1])
    hung.commit = len(hung.log)
    assert_nothing_stops(history, WAIT - 10)


def test_two_hung_disks_wait_for_an_administrator_and_are_both_named():
    history = network()
    hung = backups(history)
    for node in hung:
        history.hang_disk(node.pod)
    assert_nothing_stops(history)
    assert condition(history, "Ready") == "False"
    assert all(f"The disk of node {node.pod} hangs" in history.status.next_step for node in hung)


@with_either_role
def test_node_with_an_overdue_sync_that_takes_part_keeps_its_place_and_its_clients(of_primary):
    history = network()
    node = primary(history) if of_primary else backups(history)[0]
    history.cluster.pods[node.pod].sync_hangs_since = history.now
    assert_nothing_stops(history)
    assert history.status.node(node.pod).absence is None
    assert condition(history, "Ready") == "True"
    assert has_clients(history, node)


def single_node_with_two_workers():
    """Release 0.11.0 planned such nodes. Unlike one with one worker, it responds while its disk hangs."""
    history = network(nodes=1)
    history.leader().has_one_worker, history.status.nodes[0].has_one_worker = False, None
    return history


def test_single_node_with_a_hung_disk_is_not_ready_and_must_keep_running():
    history = single_node_with_two_workers()
    node = hang_one_disk(history, of_primary=True)
    volume = history.status.node(node.pod).volume
    for ready in ("True", "False"):
        assert_nothing_stops(history, WAIT)
        history.write()  # The node still commits, but only in memory.
        assert condition(history, "Ready") == ready
    assert f"describe pvc {volume}" in history.status.next_step
    assert "recovery start" not in history.status.next_step
    assert has_clients(history, node)
    history.cluster.thaw_disk(volume)
    history.reconcile()
    assert condition(history, "Ready") == "True"


@pytest.mark.parametrize("report", [None, SyncReport(0, "No reply.")], ids=["operator restart", "lost request"])
def test_single_node_with_a_hung_disk_does_not_become_ready_without_a_report(report):
    history = single_node_with_two_workers()
    node = hang_one_disk(history, of_primary=True)
    run_for(history, 2 * WAIT)
    report_sync(history, node, report)
    history.reconcile()
    assert condition(history, "Ready") == "False"


def test_single_node_whose_responses_prove_its_writes_stays_ready_with_a_slow_sync():
    history = network(nodes=1, version=OLD)
    history.processes()[0].sync_hangs_since = history.now
    assert_nothing_stops(history)
    assert condition(history, "Ready") == "True"


@with_either_role
@pytest.mark.parametrize(("durability", "seconds"), [("Periodic", 11), ("Synchronous", 31)])
def test_node_with_a_hung_disk_loses_its_clients_until_the_disk_returns(durability, seconds, of_primary):
    history = network(durability)
    node = hang_one_disk(history, of_primary=of_primary)
    history.pass_time(seconds)
    history.reconcile()
    assert not has_clients(history, node)
    history.reconcile()  # The counts follow the labels.
    assert history.status.ready_nodes == "2/3"
    history.cluster.thaw_disk(history.status.node(node.pod).volume)
    run_for(history, 5, pause=1)
    assert has_clients(history, node)


@pytest.mark.parametrize(("version", "is_suspected"), [(OLD, False), (NEW, True)])
def test_disk_of_a_node_that_the_primary_does_not_hear_is_suspected_and_not_reused(version, is_suspected):
    history = network("Synchronous", version=version)
    node = backups(history)[0]
    volume = history.status.node(node.pod).volume
    node.drops_outgoing = True
    run_for(history, 40, pause=5)
    assert (f"describe pvc {volume}" in history.status.next_step) is is_suspected
    run_for(history, 2 * WAIT)
    assert not node.alive
    assert (history.status.volume(volume).set_aside is not None) is is_suspected


def test_crash_and_a_hung_disk_without_a_sync_container_wait_for_recovery_start():
    history = network("Synchronous")
    hung = hang_one_disk_and_crash_one_node(history)
    assert_nothing_stops(history)
    assert condition(history, "Ready") == "False"
    assert history.status.node(hung.pod).volume in history.status.next_step
    assert "recovery start" in history.status.next_step
    history.start_recovery()
    run_for(history, 150, pause=5)
    assert_recovers(history)
