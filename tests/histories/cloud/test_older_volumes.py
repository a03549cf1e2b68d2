"""The volumes of retired nodes get candidates only if they can reduce a loss."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import CandidateResult, StandingCase, Survey
from ccf_operator.api.decision import Action
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.recovery.older_volumes import is_provably_older, may_reduce_loss
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.model import labels
from histories.service.unattended_recovery import assert_reopens, wait_for_choice
from model.cloud import lose_quorum, time_until_winner, with_leftover_volumes
from model.steps.scenarios import names, opened, reconcile_until


def current_volumes(history):
    return {record.volume for record in history.status.live_nodes()}


def candidates(history):
    return {candidate.volume: candidate.result for candidate in history.status.attempt.candidates}


def crash(history):
    for name in names(history):
        history.kill(name)


def with_older_volume(**recovery):
    """Return a network with local disks that has shrunk to three nodes, and the volume that is left over."""
    history = opened(4)
    history.spec = history.spec.model_copy(update={"nodes": 3, "recovery": Recovery.model_validate(recovery)})
    history.generation += 1
    history.run_to_completion()
    history.write()
    history.pass_time(60)
    history.settle()
    (older,) = set(history.cluster.claims) - current_volumes(history)
    return history, older


def awaiting_approval():
    history, older = with_older_volume(mode="Manual")
    crash(history)
    wait_for_choice(history)
    assert older not in candidates(history)
    return history, older


@pytest.mark.parametrize("count", [104])
def test_leftover_volumes_get_no_candidates(count):
    history = with_leftover_volumes(count)
    current = current_volumes(history)
    assert lose_quorum(history, timedelta(seconds=15))
    assert candidates(history).keys() == current
    assert_reopens(history, None)


def test_best_older_ledger_is_offered_although_the_candidates_do_not_fit_together():
    history = with_leftover_volumes(9)
    history.settle()
    history.cluster.pods_per_host = 2
    current = current_volumes(history)
    crash(history)
    for volume in current:
        history.lose_claim(volume)
    wait_for_choice(history)
    attempt = history.status.attempt
    best = best_candidate(attempt)
    assert history.status.reason == "ApprovalRequired"
    assert min(attempt.older_ledgers.values()) < best.tx_id
    assert best.tx_id.seqno >= attempt.configuration_seqno, "only the node that left last has that entry"
    assert candidates(history).keys() == {best.volume, *current}


def test_older_candidates_give_way_when_capacity_returns():
    history = with_leftover_volumes(3, "abc")
    history.settle()
    history.cluster.pods_per_host = 0
    current = current_volumes(history)
    crash(history)
    assert time_until_winner(history, timedelta(minutes=45)) is None
    history.settle()
    assert candidates(history).keys() > current
    history.cluster.pods = dict(sorted(history.cluster.pods.items(), key=lambda item: item[1].volume in current))
    history.cluster.pods_per_host = 1
    history.cluster.full = set(history.cluster.hosts()) - set(history.cluster.hosts("a"))
    time_until_winner(history, timedelta(minutes=15))
    assert best_candidate(history.status.attempt).volume in current


def test_standing_approval_does_not_need_an_older_volume():
    history, older = with_older_volume(standingApproval={"allVolumesVerified": True})
    hosts = {history.cluster.claims[volume].machine for volume in current_volumes(history)}
    for host in history.cluster.machines:
        history.cluster.power_off(host)
    for host in hosts:
        history.cluster.power_on(host)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)
    assert older not in history.status.history[0].candidates


@pytest.mark.parametrize(
    ("action", "result"), [(Action.PIN, CandidateResult.RECOVERED), (Action.EXCLUDE, CandidateResult.EXCLUDED)]
)
def test_decision_can_name_an_older_volume(action, result):
    history, older = awaiting_approval()
    history.decide(action, volume=older)
    history.settle()
    assert candidates(history).get(older) is result
    assert bool(history.status.attempt.possible_loss) is (action is Action.PIN)


@pytest.mark.parametrize("doubt", ["pending", "discovered", "opened", "unknown writer", "joiner", "newer layout"])
def test_volume_is_older_only_with_proof(doubt):
    history, older = awaiting_approval()
    attempt = history.status.attempt
    volume = history.status.volume(older)
    writer = annotation_on(history.observe().claims[older]).node_id
    match doubt:
        case "pending":
            attempt.pending = [[writer]]
        case "discovered":
            seqno = attempt.configuration_seqno + 1
            attempt.candidates[0].survey = Survey(configurations=[[writer]], configuration_seqnos=[seqno])
        case "opened":
            volume.possibly_opened = [1]
        case "unknown writer":
            del history.cluster.claims[older].annotations[labels.VOLUME_ANNOTATION]
        case "joiner":
            history.status.nodes[0].volume = older
        case "newer layout":
            volume.newer_layout = 2
    assert not is_provably_older(ReadOnlyContext(history.observe(), history.status), volume)


def test_older_volume_can_help_only_a_ledger_that_has_lost_writes():
    history, older = awaiting_approval()
    context = ReadOnlyContext(history.observe(), history.status)
    assert not may_reduce_loss(context, history.status.volume(older))
    end = best_candidate(context.attempt).tx_id
    context.attempt.base_high_water_mark = end._replace(seqno=end.seqno + 1)
    assert may_reduce_loss(context, history.status.volume(older))


def test_older_volume_on_a_lost_host_delays_the_request_only_briefly():
    history, older = with_older_volume()
    history.cluster.power_off(history.cluster.claims[older].machine)
    current = current_volumes(history)
    crash(history)
    for volume in current:
        history.lose_claim(volume)
    reconcile_until(history, lambda: history.status.reason == "NothingRecovered", passes=100)
    assert candidates(history)[older] is CandidateResult.UNREACHABLE


def test_adopted_leftover_volumes_get_neither_candidates_nor_joiners():
    history = with_leftover_volumes(6)
    history.settle()
    current = current_volumes(history)
    history.delete_and_apply()
    history.settle()
    history.make_requested_decision()
    reconcile_until(history, lambda: history.status.attempt)
    assert candidates(history).keys() == current
    history.run_to_completion(decides=True)
    assert current_volumes(history) == current


def test_older_volume_is_read_if_a_ledger_names_a_node_without_a_record():
    """After etcd is restored, neither the status nor the PVC shows that a later node has reused the volume."""
    history, older = awaiting_approval()
    context = ReadOnlyContext(history.observe(), history.status)
    survey = best_candidate(context.attempt).survey
    survey.configurations.append(["unknown"])
    survey.configuration_seqnos.append(context.attempt.configuration_seqno + 1)
    assert may_reduce_loss(context, history.status.volume(older))
