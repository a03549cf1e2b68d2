"""The operator stops a primary whose entries the other nodes cannot decrypt, and no other primary (rule 49)."""

from dataclasses import replace

import pytest

from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.spec import Evictions
from ccf_operator.ccf.node_responses import Ack
from ccf_operator.domain.effects import DeletePod
from model.ccf_model import Entry
from model.checks.hang_invariants import commits
from model.checks.offered_steps import follow_step, offered_steps
from model.hang_history import Setup, network
from model.steps.running_service import backups
from model.steps.stalls import STUCK, condition


def watch(history, seconds):
    for _ in range(seconds // 2):
        history.reconcile()
        history.pass_time(2)


def stalled(**setup):
    history = network(Setup(**{"replaces": False, "fences": False, **setup}))
    history.write()
    history.rekey()
    assert not commits(history)
    return history


def stops(history):
    return history.counts["primary stopped after a rekey"]


def advised_commands(history):
    return [step.commands[0] for step in offered_steps(history.status.next_step)]


def follow_advice(history):
    [deletion] = [step for step in offered_steps(history.status.next_step) if "delete pod" in step.commands[0]]
    follow_step(history, deletion)
    watch(history, 20)


def with_log_level(level):
    def change(history):
        history.spec = history.spec.model_copy(update={"log_level": level})
        history.roll_out(paused=True)

    return change


def hide_logs(history):
    history.stall_logs.are_readable = False


def rotate_log(history):
    history.leader().logged_secrets = frozenset()


@pytest.mark.parametrize("nodes", [3, 5])
def test_commits_resume_without_an_administrator_or_a_recovery(nodes):
    history = stalled(nodes=nodes)
    primary = history.leader()
    watch(history, 20)
    assert commits(history)
    assert (primary.alive, stops(history)) == (False, 1)
    history.run(120)
    history.write()
    assert (history.is_healthy(), history.status.recoveries, history.decisions) == (True, 0, [])
    history.check_nothing_is_lost()


def test_event_tells_the_members_to_repeat_their_change(wording):
    history = stalled()
    watch(history, 20)
    events = {it.message for status in history.statuses for it in status.pending_events if it.reason == "RekeyStalled"}
    assert "\n".join(events) == wording


def test_next_stall_is_ended_before_the_first_primary_is_replaced():
    history = stalled(nodes=5, operator_member=False)
    watch(history, 20)
    history.write()
    history.rekey()
    watch(history, 20)
    assert (commits(history), stops(history)) == (True, 2)


def test_only_one_primary_is_stopped_for_one_commit():
    history = stalled(nodes=5, operator_member=False)
    first, spread = history.leader(), history.ccf.spread

    def race_before_the_first_commit(leader, to=None):
        if leader is not first and not leader.logged_secrets:
            leader.disk.entries[-1] = replace(leader.log[-1], is_undecryptable=True)
            leader.logged_secrets = frozenset({len(leader.log)})
        spread(leader, to)

    history.ccf.spread = race_before_the_first_commit
    watch(history, 90)
    assert (commits(history), stops(history), condition(history)) == (False, 1, STUCK)


def test_backups_that_did_not_acknowledge_their_last_good_entries_can_take_over():
    history = stalled()
    acks = history.ccf._acks
    history.ccf._acks = lambda node: {peer: Ack(min(1, it.seqno), 10) for peer, it in acks(node).items()}
    watch(history, 20)
    assert stops(history) == 1


def test_rekey_that_commits_stops_no_node():
    history = network(Setup())
    history.rekey(races=False)
    watch(history, 90)
    assert (history.is_healthy(), stops(history)) == (True, 0)


def test_slow_backups_after_a_good_rekey_keep_their_primary():
    history = network(Setup())
    for node in backups(history):
        node.slow = True
    history.rekey(races=False)
    watch(history, 90)
    assert (stops(history), condition(history)) == (0, STUCK)
    assert "rekey" not in f"{history.status.message} {history.status.next_step}"


def test_refusals_after_a_committed_rekey_keep_the_primary():
    """Failed historical queries log the same line, here while slow disks stall the commits."""
    history = network(Setup())
    history.rekey(races=False)
    for node in backups(history):
        node.slow = node.logs_refusals = True
    history.write()
    watch(history, 90)
    assert (stops(history), condition(history)) == (0, STUCK)


def lag_behind(history, node):
    node.slow = node.logs_refusals = True


BACKUP_FAULTS = {
    "terminated": lambda history, node: history.kill(node.pod),
    "hung": lambda history, node: setattr(node, "frozen", True),
    "hidden from the operator": lambda history, node: setattr(node, "mute", True),
    "unheard by the primary": lambda history, node: setattr(node, "drops_outgoing", True),
    "behind": lag_behind,
}


def stalled_with(fault):
    history = network(Setup(operator_member=False, replaces=False, fences=False))
    BACKUP_FAULTS[fault](history, backups(history)[0])
    history.write()
    history.rekey()
    watch(history, 90)
    return history


@pytest.mark.parametrize("fault", BACKUP_FAULTS)
def test_primary_stays_while_the_other_nodes_cannot_take_over(fault):
    history = stalled_with(fault)
    assert (stops(history), condition(history)) == (0, STUCK)
    assert "rekey" in history.status.message
    assert not any("delete pod" in command for command in advised_commands(history))


def test_status_warns_against_stopping_a_primary_that_is_needed(wording):
    status = stalled_with("hung").status
    assert f"{status.message}\n{status.next_step}" == wording


@pytest.mark.parametrize("fault", sorted(BACKUP_FAULTS.keys() - {"terminated"}))
def test_stall_ends_when_the_missing_backup_is_repaired(fault):
    history = stalled_with(fault)
    history.heal()
    watch(history, 20)
    assert (commits(history), history.status.recoveries) == (True, 0)


def test_primary_of_two_nodes_stays():
    history = stalled(nodes=2)
    watch(history, 90)
    assert (stops(history), condition(history)) == (0, STUCK)


def test_primary_stays_while_a_pending_configuration_needs_it():
    history = stalled()
    leader = history.leader()
    leader.append(Entry(leader.view, "nodes", nodes=frozenset({leader.node_id, backups(history)[0].node_id})))
    watch(history, 20)
    assert stops(history) == 0


def test_advice_ends_a_stall_during_which_the_network_is_scaled_down():
    """The removal follows the refused entry, so only the primary has that configuration."""
    history = stalled()
    leader = history.leader()
    leader.append(Entry(leader.view, "nodes", nodes=frozenset({leader.node_id, backups(history)[0].node_id})))
    watch(history, 90)
    follow_advice(history)
    assert (commits(history), history.status.recoveries) == (True, 0)


def test_stop_is_withdrawn_if_a_backup_fails_before_the_pod_is_deleted():
    history = stalled(operator_member=False)
    primary, history.refused = history.leader(), frozenset({DeletePod})
    watch(history, 30)
    assert (history.status.node(primary.pod).stop, stops(history)) == (StopReason.REKEY_STALLED, 1)
    history.kill(backups(history)[0].pod)
    history.refused = frozenset()
    watch(history, 90)
    assert (primary.alive, history.status.node(primary.pod).stop) == (True, None)


MISSING_EVIDENCE = [hide_logs, rotate_log, with_log_level(LogLevel.FAIL), with_log_level(LogLevel.FATAL)]


@pytest.mark.parametrize("hide", MISSING_EVIDENCE, ids=["unreadable", "rotated", "level Fail", "level Fatal"])
def test_advised_deletion_ends_a_stall_that_the_logs_do_not_prove(hide):
    history = stalled()
    hide(history)
    watch(history, 90)
    assert stops(history) == 0
    follow_advice(history)
    assert (commits(history), history.status.recoveries) == (True, 0)


def test_deletion_is_no_longer_advised_after_a_backup_has_failed():
    history = stalled(operator_member=False)
    rotate_log(history)
    watch(history, 90)
    assert any("delete pod" in command for command in advised_commands(history))
    history.kill(backups(history)[0].pod)
    watch(history, 4)
    assert "delete pod" not in history.status.model_dump_json()


def forbid_evictions(history):
    rollout = history.spec.rollout.model_copy(update={"evictions": Evictions.AFTER_REPLACEMENT})
    history.spec = history.spec.model_copy(update={"rollout": rollout})


def begin_rollout(history):
    history.spec = history.spec.model_copy(update={"worker_threads": 0})
    history.generation += 1


def lose_one_backup(history):
    history.kill(backups(history)[0].pod)


@pytest.mark.parametrize(("nodes", "use_up_budget"), [(3, forbid_evictions), (3, begin_rollout), (5, lose_one_backup)])
def test_advice_ends_the_stall_if_the_disruption_budget_allows_no_eviction(nodes, use_up_budget):
    history = stalled(nodes=nodes)
    rotate_log(history)
    use_up_budget(history)
    watch(history, 90)
    assert not history.evict(history.leader().pod)
    follow_advice(history)
    assert (commits(history), history.status.recoveries) == (True, 0)


@pytest.mark.parametrize("hide", [hide_logs, rotate_log])
def test_status_names_the_likely_cause(hide, wording):
    history = stalled()
    hide(history)
    watch(history, 90)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
