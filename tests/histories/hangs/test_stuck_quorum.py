"""The operator fences a stuck quorum after the configured wait, and only if that is safe (rule 40)."""

from dataclasses import replace

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.effects import CreateNode
from ccf_operator.model.durations import Duration
from model import hang_history
from model.steps.running_service import backups, primary, run_for

WAIT = 120


def network(spare_hosts=1, **recovery):
    history = hang_history.network(hang_history.Setup(spare_hosts=spare_hosts, agents=False))
    settings = history.spec.recovery.model_copy(update={"fence_stuck_quorum_after": Duration(f"{WAIT}s"), **recovery})
    history.spec = history.spec.model_copy(update={"recovery": settings})
    history.write()
    history.settle()
    return history


def crash_one_and_hang_one(history):
    """Return the hung node, the crashed node and the survivor."""
    hung, crashed, survivor = primary(history), *backups(history)
    history.write(to=[crashed.pod])  # The survivor lacks the last commit.
    hung.frozen = True
    history.kill(crashed.pod)
    return hung, crashed, survivor


def assert_nothing_stops(history, seconds=2 * WAIT):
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


@pytest.mark.parametrize("spare_hosts", [0, 1])
@pytest.mark.parametrize("can_be_killed", [True, False])
def test_service_recovers_after_one_crash_and_one_hang(spare_hosts, can_be_killed):
    history = network(spare_hosts)
    hung, _, _ = crash_one_and_hang_one(history)
    if not can_be_killed:
        history.hang_disk(hung.pod)
    assert_nothing_stops(history, WAIT - 25)
    run_for(history, 75, pause=2)
    assert_recovers(history)


def test_service_continues_if_the_hang_ends_before_the_wait():
    history = network()
    hung, _, _ = crash_one_and_hang_one(history)
    assert_nothing_stops(history, WAIT - 25)
    hung.frozen = False
    assert_nothing_stops(history)
    assert history.is_healthy()


@pytest.mark.parametrize(
    "recovery",
    [{"fence_stuck_quorum_after": None}, {"mode": RecoveryMode.MANUAL}, {"mode": RecoveryMode.DISABLED}],
    ids=str,
)
def test_administrator_decides_unless_the_spec_allows_fencing(recovery):
    history = network(**recovery)
    crash_one_and_hang_one(history)
    assert_nothing_stops(history)
    assert history.status.required_action.decision is Action.START


def test_silent_majority_that_commits_is_not_fenced():
    history = network()
    cut_off, backup = backups(history)
    cut_off.side, backup.mute, primary(history).mute = 1, True, True
    assert_nothing_stops(history)
    assert history.status.quorum.stuck is None


def test_survivor_that_follows_a_silent_primary_is_not_fenced():
    history = network()
    primary(history).mute = True
    history.kill(backups(history)[0].pod)
    assert_nothing_stops(history)


def test_isolated_operator_fences_nothing():
    history = network()
    history.kill(backups(history)[0].pod)
    history.cut_operator_off()
    assert_nothing_stops(history, 400)


@pytest.mark.parametrize("third", ["responds", "crashed", "is silent"])
def test_network_outage_is_not_fenced_while_a_majority_responds(third):
    history = network()
    first, second = backups(history)
    first.side, second.side, first.mute = 1, 2, third == "is silent"
    if third == "crashed":
        history.kill(first.pod)
    assert_nothing_stops(history, 400)


def test_time_that_the_operator_did_not_watch_does_not_count():
    history = network()
    crash_one_and_hang_one(history)
    run_for(history, 40)
    history.pass_time(WAIT)
    assert_nothing_stops(history, WAIT - 25)


def test_commit_between_two_reconciles_restarts_the_wait():
    history = network()
    hung, _, _ = crash_one_and_hang_one(history)
    run_for(history, WAIT - 40, pause=10)
    hung.frozen = False
    history.pass_time(1)
    history.write()
    hung.frozen = True
    history.pass_time(1)
    history.pass_time(1)
    assert_nothing_stops(history, WAIT - 25)


def taint_host(history, record):
    hosts = tuple(replace(it, schedulable=it.name != record.machine.name) for it in history.cluster.host_views())
    history.cluster.host_views = lambda: hosts


def record_disk_error(history, record):
    check = LedgerCheck(at=history.now, generation=record.generation, failure="DiskError", problem="Input/output error")
    history.status.volume(record.volume).check = check


OBSTACLES = {
    "tainted host": taint_host,
    "disk error": record_disk_error,
    "lost volume": lambda history, record: history.lose_claim(record.volume),
    "cordoned host": lambda history, record: setattr(history.cluster.machines[record.machine.name], "cordoned", True),
    "dead host": lambda history, record: history.cluster.power_off(record.machine.name),
    "own VM": lambda _, record: setattr(record, "own_vm", True),
}


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_nothing_is_fenced_unless_the_ledger_of_the_crashed_node_is_usable(obstacle):
    history = network()
    _, crashed, _ = crash_one_and_hang_one(history)
    run_for(history, 10)
    OBSTACLES[obstacle](history, history.status.node(crashed.pod))
    assert_nothing_stops(history)


def test_nothing_is_fenced_while_a_silent_joiner_may_have_been_trusted():
    history = network()
    crashed, hung = backups(history)
    history.roll_out(replace=[crashed.pod])
    while len(history.processes()) < 4:
        history.reconcile()
    history.processes()[-1].process.mute = hung.frozen = True
    history.kill(crashed.pod)
    assert_nothing_stops(history)


def test_quorum_that_waits_for_a_long_snapshot_load_is_not_fenced():
    history = network()
    first, second = backups(history)
    history.ccf.next_joiners_get = [2]
    history.kill(first.pod)
    run_for(history, 60)
    joiner = history.processes()[-1].process
    assert joiner.node_id in history.trusted()
    joiner.frozen = True
    history.kill(second.pod)
    assert_nothing_stops(history)


def test_nothing_is_fenced_while_the_api_server_refuses_new_pods():
    history = network()
    history.refused = frozenset({CreateNode})
    history.roll_out(replace=[backups(history)[0].pod])
    run_for(history, 30)
    crash_one_and_hang_one(history)
    assert_nothing_stops(history)
    assert "A recovery may not finish" in history.status.next_step


def test_one_command_recovers_two_hung_nodes_while_a_replacement_is_unschedulable():
    history = network(spare_hosts=0)
    first, second = backups(history)
    history.roll_out(replace=[first.pod])
    run_for(history, 40)
    assert any(claim.phase != "Bound" for claim in history.observe().claims.values())
    first.frozen = second.frozen = True
    assert_nothing_stops(history)
    assert "recovery start" in history.status.next_step
    history.start_recovery()
    run_for(history, 120, pause=5)
    assert_recovers(history)
