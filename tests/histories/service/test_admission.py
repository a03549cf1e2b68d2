"""Recoveries and rollouts behind webhooks that delay writes or rewrite pods (rules 44 and 45)."""

from datetime import timedelta

import pytest

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.reasons import Reason
from ccf_operator.domain import effects as fx
from ccf_operator.model import labels
from model import governed
from model.admission import Policy
from model.checks.member_endpoint import reachable_services, selected
from model.kubernetes_model import IMAGES
from model.site_history import active_site
from model.steps.admission import is_ready, reopen_through_members_address, run_until, with_label
from model.steps.running_service import backups, primary, run_for
from model.steps.scenarios import (
    assert_healthy_without_loss,
    has_winner,
    is_awaiting_members,
    kill,
    names,
    opened,
    reconnect_hosts,
    recover_without_two_running_nodes,
)


def running(nodes=3, **options):
    history = governed.opened(nodes, **options)
    history.watch()
    history.settle()
    return history


def crash_majority(history):
    kill(history, *names(history)[: history.spec.nodes // 2 + 1])


def obstacles(history):
    return {one.reason for status in history.statuses for one in status.obstacles}


def stopped_for_labels(*statuses):
    return {it.name for status in statuses for it in status.nodes if it.stop is StopReason.LABELS_REFUSED}


def planned(history):
    return history.status.counters.next_node


def restart_operator(history):
    history.reconcile(stop_after=0)
    history.late.clear()


@pytest.mark.parametrize("nodes", [3, 5])
def test_recovery_behind_a_silent_webhook_needs_few_rounds_of_writes(nodes):
    history = running(nodes)
    history.admission.delay = 10
    began, watched_since = history.now, history.watched_since
    crash_majority(history)

    reopen_through_members_address(history)

    assert history.now - began <= timedelta(seconds=8 * history.admission.delay)
    assert history.watched_since == watched_since
    assert ObstacleReason.SLOW_WRITES in obstacles(history)
    history.check_nothing_is_lost()


@pytest.mark.parametrize("delay", [10, 34])
def test_archive_is_not_called_unreachable_while_a_webhook_delays_the_claim_pod(delay):
    site = active_site()
    site.admission.delay = delay
    kill(site)
    reopen_through_members_address(site, seconds=600)
    assert Reason.ARCHIVE_UNREACHABLE not in {status.reason for status in site.statuses}


def test_primary_label_is_added_only_after_the_old_primary_has_lost_it():
    history = running()
    old = primary(history)
    history.refused = frozenset({fx.SetPrimaryLabel})
    old.side = 1
    run_until(history, lambda: history.leader() not in (None, old))

    for _ in range(5):
        added = [it for it in history.reconcile().effects if isinstance(it, fx.SetPrimaryLabel) and it.service]
        assert added == []

    history.refused = frozenset()
    run_until(history, lambda: with_label(history, labels.PRIMARY) == {primary(history).pod})


@pytest.mark.parametrize("policy", [Policy.MIRRORS, Policy.SETS_IMMUTABLE_FIELD])
def test_survivors_of_one_crash_keep_serving_under_a_new_policy(policy):
    history = running()
    history.admission.policy = policy
    crashed = primary(history).pod
    survivors = set(names(history)) - {crashed}
    kill(history, crashed)

    run_for(history, 300)

    assert is_ready(history)
    assert survivors <= with_label(history, labels.TRAFFIC)
    assert history.status.recoveries == 0
    assert ObstacleReason.POD_REWRITTEN in {one.reason for one in history.status.obstacles}, "the primary label"
    assert "bank-primary" in history.status.message
    assert "patch-guard" not in history.status.message, "the guard is not the cause"
    assert history.status.refused_labels is None


def test_members_reach_the_recovered_service_although_the_old_pods_keep_their_labels():
    history = running()
    history.admission.policy = Policy.SETS_IMMUTABLE_FIELD
    crash_majority(history)
    reopen_through_members_address(history)
    run_until(history, lambda: with_label(history, labels.PRIMARY))
    history.check_nothing_is_lost()


def without_traffic_label(policy):
    history = running()
    history.admission.policy = policy
    node = backups(history)[0].pod
    del history.cluster.pods[node].labels[labels.TRAFFIC]
    return history, node


@pytest.mark.parametrize("policy", [Policy.MIRRORS, Policy.SETS_IMMUTABLE_FIELD])
def test_node_that_cannot_get_its_label_is_replaced(policy):
    history, node = without_traffic_label(policy)
    before = planned(history)
    history.reconcile()
    assert not is_ready(history)

    run_until(history, lambda: is_ready(history) and history.status.refused_labels is None)

    assert node not in with_label(history, labels.TRAFFIC)
    assert planned(history) == before + 1


def test_node_is_not_replaced_for_a_policy_that_is_corrected_immediately():
    history, _ = without_traffic_label(Policy.MIRRORS)
    before = planned(history)
    for _ in range(3):
        history.reconcile()
    history.admission.policy = None
    run_for(history, 60)
    assert is_ready(history)
    assert planned(history) == before


def test_node_is_not_replaced_for_another_kind_of_refusal():
    history, _ = without_traffic_label(None)
    history.refused = frozenset({fx.LabelPod})
    before = planned(history)
    run_for(history, 300)
    assert planned(history) == before


def test_replacements_stop_if_a_new_node_is_refused_too_even_after_restarts():
    history, _ = without_traffic_label(Policy.PREFIXES)
    del history.cluster.pods[backups(history)[1].pod].labels[labels.TRAFFIC]
    before = planned(history)

    for _ in range(10):
        run_for(history, 60)
        restart_operator(history)

    assert len(set(names(history)) & {pod.name for pod in history.processes() if labels.TRUSTED in pod.labels}) == 2
    assert planned(history) <= before + 2, "the second extra node may have started"
    assert history.status.refused_labels.stopped
    assert "replaces no more nodes" in history.status.message
    assert "CREATE" in history.status.next_step

    history.admission.policy = None
    run_until(history, lambda: is_ready(history) and history.status.refused_labels is None)


def refuse_labels_of_new_nodes(history, how):
    if how == "policy":
        history.admission.policy = Policy.PREFIXES
    else:
        history.refused = frozenset({fx.LabelPod})


@pytest.mark.parametrize("how", ["policy", "denial"])
@pytest.mark.parametrize(("nodes", "kept"), [(3, 2), (1, 1)])
def test_rollout_keeps_the_nodes_that_clients_can_reach_until_a_new_node_has_its_label(nodes, kept, how):
    history = running(nodes)
    refuse_labels_of_new_nodes(history, how)
    history.correct_image(IMAGES[1])
    run_for(history, 300, pause=5)
    assert len(with_label(history, labels.TRAFFIC)) == kept
    assert "The rollout waits until clients can reach" in history.status.message
    assert history.status.next_step

    history.admission.policy, history.refused = None, frozenset()
    run_until(history, lambda: is_ready(history) and history.status.rollout.phase == "Complete")


def test_rollout_keeps_the_nodes_that_clients_can_reach_although_each_vote_takes_two_minutes():
    history = running(alone=False)
    refuse_labels_of_new_nodes(history, "policy")
    history.correct_image(IMAGES[1])
    for _ in range(5):
        run_for(history, 120, pause=10)
        history.trust_and_remove()
    assert len(with_label(history, labels.TRAFFIC)) == 2


def test_only_node_is_not_replaced_for_the_label_of_the_members():
    history = running(1)
    history.admission.policy = Policy.PREFIXES
    del history.cluster.pods[primary(history).pod].labels[labels.GOVERNANCE]
    before = planned(history)
    run_for(history, 60)
    assert planned(history) == before
    assert "CREATE" in history.status.next_step


def test_scaling_down_removes_the_nodes_without_clients_first():
    history = running(5)
    history.refused = frozenset({fx.LabelPod})
    for process in sorted(backups(history), key=lambda one: one.pod)[:2]:
        del history.cluster.pods[process.pod].labels[labels.TRAFFIC]
    history.spec = history.spec.model_copy(update={"nodes": 3})
    run_until(history, lambda: len(history.processes()) == 3)
    assert len(with_label(history, labels.TRAFFIC)) == 3


def test_hung_node_that_cannot_lose_its_clients_is_replaced_before_the_timer():
    history = running()
    history.admission.policy = Policy.MIRRORS
    hung = backups(history)[0]
    hung.frozen = True
    run_until(history, lambda: hung.node_id not in history.trusted(), seconds=120)


def test_requested_recovery_stops_nodes_that_cannot_lose_their_clients():
    history = running()
    history.admission.policy = Policy.MIRRORS
    history.start_recovery()
    reopen_through_members_address(history)
    history.check_nothing_is_lost()


def webhook_returns_after_the_joiners_exist(nodes=3, policy=Policy.MIRRORS):
    history = running(nodes)
    history.admission.delay = 10
    crash_majority(history)
    run_until(history, lambda: has_winner(history))
    attempt = history.status.attempt.number
    run_until(history, lambda: sum(pod.record.attempt == attempt for pod in history.processes()) == nodes)
    run_until(history, lambda: sum(pod.record.join_target is not None for pod in history.processes()) == nodes - 1)
    history.admission.delay, history.admission.policy = 0, policy
    return history


@pytest.mark.parametrize("nodes", [3, 5])
@pytest.mark.parametrize("policy", [Policy.MIRRORS, Policy.SETS_IMMUTABLE_FIELD])
def test_one_joiner_is_recreated_so_that_the_members_have_an_address(nodes, policy):
    history = webhook_returns_after_the_joiners_exist(nodes, policy)
    winner = history.status.attempt.winner.node

    run_until(history, lambda: selected(history))

    stopped = [record for record in history.status.nodes if record.stop is StopReason.LABELS_REFUSED]
    assert [record.join_target for record in stopped] == [winner]
    reopen_through_members_address(history)
    run_until(history, lambda: is_ready(history), seconds=900)
    assert [past.number for past in history.status.history] == [1]
    history.check_nothing_is_lost()


def test_joiner_stays_marked_while_its_deletion_is_slow():
    history = webhook_returns_after_the_joiners_exist()
    history.admission.delay, history.admission.delays_other_writes = 10, True
    run_until(history, lambda: selected(history))
    assert len(stopped_for_labels(*history.statuses)) == 1


def test_joiner_is_kept_if_the_members_accept_before_its_deletion():
    history = webhook_returns_after_the_joiners_exist()
    history.admission.delay, history.admission.delays_other_writes = 30, True
    run_until(history, lambda: stopped_for_labels(history.status))
    before = {pod.name for pod in history.processes()}
    history.accept()
    run_for(history, 60)
    assert before <= {pod.name for pod in history.processes()}


@pytest.mark.parametrize("nodes", [1, 2])
def test_node_that_the_quorum_needs_is_not_stopped_and_the_status_names_the_policy(nodes):
    history = running(nodes)
    crash_majority(history)
    history.refused = frozenset({fx.LabelPod, fx.SetGovernanceLabel})
    run_until(history, lambda: is_awaiting_members(history))
    history.refused, history.admission.policy = frozenset(), Policy.MIRRORS

    run_for(history, 120)

    assert history.status.attempt.number == 1
    assert not stopped_for_labels(history.status)
    assert "CREATE" in history.status.next_step


def test_attempt_recreates_only_one_node_if_new_nodes_are_refused_too():
    history = webhook_returns_after_the_joiners_exist(5, Policy.PREFIXES)
    before = planned(history)
    run_for(history, 600)
    assert planned(history) == before + 1
    assert "CREATE" in history.status.next_step

    history.admission.policy = None
    reopen_through_members_address(history)


def test_candidate_that_lacks_a_label_is_recreated():
    history = opened()
    history.spec = history.spec.model_copy(update={"recovery": type(history.spec.recovery)(mode="Manual")})
    crash_majority(history)
    run_until(
        history, lambda: history.status.required_action is not None and history.status.attempt.possible_loss == []
    )
    candidate = history.status.attempt.candidates[0]
    history.admission.policy = Policy.MIRRORS
    del history.cluster.pods[candidate.node].labels[labels.ROLE]

    run_for(history, 120)

    [again] = (it for it in history.status.attempt.candidates if it.volume == candidate.volume)
    assert again.node not in (None, candidate.node)
    assert again.tx_id == candidate.tx_id


def asked_without_two_running_nodes():
    history = opened()
    recover_without_two_running_nodes(history)
    run_until(history, lambda: len(selected(history)) == 3)
    history.admission.policy = Policy.MIRRORS
    return history


def test_nodes_stop_if_members_could_reach_them_after_the_request_was_withdrawn():
    history = asked_without_two_running_nodes()
    key = history.status.attempt.winner.public_key
    # Both old nodes respond again, but not to each other. The old service has no primary, and its loss is in doubt.
    for side, pod in enumerate((pod for pod in history.processes() if pod.record.attempt is None), 1):
        pod.process.side = side
    history.pass_time(10)
    reconnect_hosts(history, "m0", "m1")
    run_until(history, lambda: history.status.reason == Reason.LOSS_DOUBTED)

    run_until(history, lambda: key not in reachable_services(history), seconds=10)

    history.admission.policy = None
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)


def test_service_that_the_members_have_accepted_is_not_stopped_for_its_labels():
    history = asked_without_two_running_nodes()
    history.accept()
    reconnect_hosts(history, "m0", "m1")
    run_for(history, 120)
    assert history.status.reason == Reason.TWO_SERVICES
    assert not stopped_for_labels(history.status)
