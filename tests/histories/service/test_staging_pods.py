"""Rule 30: histories in which every node has a staging pod instead of an init container."""

import copy
import os
from itertools import count

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import CandidateStage
from ccf_operator.api.node_status import Command, NeverRan, PodState, StopReason, TerminationEvidence
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain import effects as fx
from ccf_operator.model import names
from histories.search import SEARCH
from histories.service.events import EVENT_HANDLERS, HARMLESS, apply_events, events
from model.history import History
from model.staging import staging_pods_enabled
from model.steps import scenarios
from model.steps.scenarios import (
    assert_healthy_without_loss,
    heal_and_assert_healthy,
    kill,
    opened,
    reconcile_until,
)


def _scale(history, nodes):
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    history.generation += 1


def _with_joiner(until):
    """Return a network of one node and the name of its joiner, as soon as `until(record)` holds in the status."""
    history = opened(1)
    _scale(history, 2)
    reconcile_until(history, lambda: len(history.status.nodes) == 2 and until(history.status.nodes[1]))
    return history, history.status.nodes[1].name


def _with_delayed_creation():
    """Return a network and a staged joiner. The request to create the joiner's own pod has not arrived yet."""
    history, joiner = _with_joiner(lambda record: True)
    while history.status.node(joiner).staging.report is None:
        history.reconcile(stop_after=0)
    assert fx.CreateNode(joiner) in [effect for effect, _ in history.late]
    return history, joiner


SELECTED = (
    scenarios.a_candidate_pod_vanishes_before_its_exit_is_observed,
    scenarios.a_claim_is_deleted_in_the_middle_of_a_recovery,
    scenarios.unstarted_pods_get_the_corrected_spec,
    scenarios.a_drill_whose_operator_dies_at_every_effect,
    scenarios.ledger_is_corrupt_where_ccf_does_not_read,
    scenarios.node_returns_before_its_candidate_is_created,
    scenarios.stale_status_is_restored_after_all_nodes_exit,
    scenarios.candidates_are_evicted_before_they_start,
    scenarios.recovery_pods_never_start,
    scenarios.the_status_is_lost_before_anything_was_recovered,
)
"""The fixed histories that depend most on how pods start. With CCF_SOAK, all of them run."""


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario", scenarios.ALL if "CCF_SOAK" in os.environ else SELECTED, ids=lambda scenario: scenario.__name__
)
@staging_pods_enabled()
def test_fixed_history_passes_with_staging_pods(scenario):
    scenario()


@settings(SEARCH, max_examples=SEARCH.max_examples // 2 + 1)
@given(sequence=events(*HARMLESS), nodes=st.sampled_from([1, 3, 3]), long_ledgers=st.booleans())
def test_random_history_recovers_and_loses_nothing(sequence, nodes, long_ledgers):
    with staging_pods_enabled():
        history = opened(nodes)
        history.cluster.has_long_ledgers = long_ledgers
        apply_events(history, sequence)
        history.run_to_completion()
        if history.needs_approval():
            history.run_to_completion(decides=True)
        assert_healthy_without_loss(history)


@settings(SEARCH, max_examples=SEARCH.max_examples // 2 + 1)
@given(sequence=events(*EVENT_HANDLERS), nodes=st.sampled_from([1, 3, 3]))
def test_random_history_with_data_loss_ends_healthy_or_with_a_next_step(sequence, nodes):
    with staging_pods_enabled():
        history = opened(nodes)
        apply_events(history, sequence)
        history.run_to_completion(decides=True)
        assert history.is_healthy() or history.status.next_step
        if history.is_healthy():
            history.check_nothing_is_lost()


@pytest.mark.slow
@pytest.mark.parametrize("killed", [1, 3], ids=["replacement", "recovery"])
@staging_pods_enabled()
def test_the_operator_can_crash_after_every_effect(killed):
    start = opened()
    for number in count():
        history = copy.deepcopy(start)
        history.crashes_after, history.delays_pending_effects = number, number % 2 == 1
        kill(history, *scenarios.names(history)[:killed])
        history.run_to_completion()
        history.apply_delayed_effects()
        heal_and_assert_healthy(history)
        assert history.status.recoveries == (killed == 3)
        if history.crashes_after is not None:
            break
    assert number > 10


@staging_pods_enabled()
def test_each_step_is_recorded_before_the_next_one_takes_effect():
    history = opened(1)
    _scale(history, 2)
    history.cluster.sticks.append(PodState.STAGING)
    reconcile_until(history, lambda: history.status.nodes[-1].state is PodState.STAGING)
    joiner, seen = history.status.nodes[-1].name, []
    assert fx.CreateNode(joiner) not in history.reconcile().effects
    history.free_stuck()
    while joiner not in history.ccf.processes:
        for effect in history.reconcile().effects:
            record = history.status.node(joiner)
            if isinstance(effect, fx.CreateNode | fx.UngatePod):
                seen.append((type(effect), record.staging.report is not None, record.has_own_pod))
    assert seen == [(fx.CreateNode, True, False), (fx.UngatePod, True, True)]
    heal_and_assert_healthy(history)


@staging_pods_enabled()
def test_a_node_that_is_stopped_while_staging_never_starts():
    history, joiner = _with_delayed_creation()
    _scale(history, 1)
    history.refused = frozenset({fx.CreateNode, fx.DeletePod})
    reconcile_until(history, lambda: history.status.node(joiner).stop is not None)
    history.apply_delayed_effects()
    assert joiner in history.cluster.pods
    for _ in range(3):
        history.reconcile()
    assert not history.status.node(joiner).has_own_pod
    heal_and_assert_healthy(history)
    assert joiner not in history.ccf.processes


@staging_pods_enabled()
def test_a_late_request_does_not_start_a_node_that_was_already_dropped():
    history, joiner = _with_delayed_creation()
    _scale(history, 1)
    history.refused = frozenset({fx.CreateNode})
    reconcile_until(history, lambda: history.status.node(joiner) is None)
    history.apply_delayed_effects()
    heal_and_assert_healthy(history)
    assert joiner not in history.ccf.processes


@staging_pods_enabled()
def test_deleting_a_finished_staging_pod_proves_that_ccf_never_ran():
    history, joiner = _with_delayed_creation()
    history.delete_by_hand(names.staging_pod(joiner))
    history.reconcile()
    ended = history.status.node(joiner).ended
    assert (ended.evidence, ended.unseen) == (TerminationEvidence.NEVER_STARTED, False)
    heal_and_assert_healthy(history)


@staging_pods_enabled()
def test_a_second_start_on_a_generation_does_not_prove_that_the_first_process_exited():
    history, joiner = _with_joiner(lambda record: record.staging.report is not None)
    restored, staging = history.status, copy.copy(history.cluster.pods[names.staging_pod(joiner)])
    reconcile_until(history, lambda: joiner in history.ccf.processes)
    # The node's pod is deleted by force, and etcd is restored to the time before it was created.
    del history.cluster.pods[joiner]
    history.cluster.pods[staging.name] = staging
    history.restore_status(restored)
    reconcile_until(history, lambda: history.status.node(joiner).ended is not None)
    ended = history.status.node(joiner).ended
    assert (ended.never_ran, ended.exit_code, ended.unseen) == (NeverRan.STAGE_FAILED, ExitCode.CLAIMED, True)


@staging_pods_enabled()
def test_a_restored_status_finds_the_pod_that_followed_the_staging_pod():
    history, joiner = _with_joiner(lambda record: record.pod_uid is not None)
    restored = history.status
    reconcile_until(history, lambda: names.staging_pod(joiner) not in history.cluster.pods)
    history.restore_status(restored)
    history.reconcile()
    assert history.status.node(joiner).pod_uid == history.cluster.pods[joiner].uid
    heal_and_assert_healthy(history)
    assert joiner in scenarios.names(history)


@pytest.mark.parametrize("reconciles", range(4))
@staging_pods_enabled()
def test_a_lost_status_is_rebuilt_while_a_node_starts(reconciles):
    history, _ = _with_joiner(lambda record: True)
    for _ in range(reconciles):
        history.reconcile()
    history.lose_status()
    heal_and_assert_healthy(history)
    assert all(record.staging is not None for record in history.status.nodes)


@pytest.mark.parametrize("reconciles", range(4))
@staging_pods_enabled()
def test_a_network_can_be_deleted_and_adopted_while_a_node_starts(reconciles):
    history, _ = _with_joiner(lambda record: True)
    for _ in range(reconciles):
        history.reconcile()
    history.delete_and_apply()
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)


@staging_pods_enabled()
def test_a_node_is_not_terminated_while_a_second_staging_pod_runs():
    history, joiner = _with_joiner(lambda record: True)
    planned = history.status
    reconcile_until(history, lambda: names.staging_pod(joiner) not in history.cluster.pods)
    history.cluster.sticks.append(PodState.STAGING)
    history.cluster.create_node(joiner, planned, history.now, history.spec.image, is_late=True)
    history.refused = frozenset({fx.DeletePod})
    kill(history, joiner)
    history.settle()
    assert history.cluster.pods[names.staging_pod(joiner)].machine is not None
    assert joiner in [record.name for record in history.status.live_nodes()]
    heal_and_assert_healthy(history)


@staging_pods_enabled()
def test_a_candidate_is_staged_again_if_an_earlier_node_turns_out_to_be_running():
    history = opened(1)
    [old] = history.status.nodes
    history.refused = frozenset({fx.UngatePod})
    kill(history)
    reconcile_until(history, lambda: (it := history.status.nodes[-1]).command is Command.RECOVER and it.has_own_pod)
    candidate = history.status.nodes[-1].name
    earlier = history.status.node(old.name)
    proof, earlier.ended, earlier.released = earlier.ended, None, False
    history.reconcile()
    assert history.status.node(candidate).stop is StopReason.ENDED
    history.status.node(old.name).ended = proof
    heal_and_assert_healthy(history)
    assert candidate not in history.ccf.processes


@staging_pods_enabled()
def test_the_staging_pod_keeps_a_deleted_pvc_until_the_nodes_pod_is_scheduled():
    history, joiner = _with_delayed_creation()
    for machine in history.cluster.machines.values():
        machine.cordoned = True
    reconcile_until(history, lambda: history.status.node(joiner).state is PodState.UNSCHEDULED)
    history.reconcile()
    assert names.staging_pod(joiner) in history.cluster.pods
    heal_and_assert_healthy(history)


@staging_pods_enabled()
def test_a_refused_node_pod_is_reported_for_its_candidate():
    history = opened(1)
    kill(history)
    reconcile_until(history, lambda: any(pod.is_staging for pod in history.cluster.pods.values()))
    history.refused = frozenset({fx.CreateNode})
    reconcile_until(history, lambda: history.status.attempt.candidates[0].stage is CandidateStage.REFUSED)
    heal_and_assert_healthy(history)


def test_each_node_keeps_the_kind_of_pod_that_it_was_planned_with():
    history = History(1)
    with staging_pods_enabled():
        reconcile_until(history, lambda: history.status.nodes)
    _scale(history, 3)
    heal_and_assert_healthy(history)
    assert [record.staging is not None for record in history.status.nodes] == [True, False, False]
