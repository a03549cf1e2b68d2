"""Each condition for stopping a node, or for going on without its volume, holds by itself."""

import pytest

from ccf_operator.api.attempt_status import CandidateResult, Timeline
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.volume_status import LedgerCheck, ScrubFailure
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.observation import RefusedEffect, SyncReport
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery import fencing
from ccf_operator.model import labels
from support.domain.given import (
    START,
    answers,
    attempt,
    candidate,
    context,
    ended_container,
    pod,
    record,
    spec,
    status,
    terminated,
    volume,
)

PROVEN, DOUBTED = QuorumLoss(True, "lost"), QuorumLoss(False, "a survivor contradicts")
UNFENCED = candidate("a", node=None)
MARKED = {"stop": StopReason.FENCED}
REFUSED = (RefusedEffect(DeletePod("a", "uid-a"), ObstacleSource.API_SERVER, "Pod a", "Forbidden", "", START),)
AWAITED = {"a": NodeAnswers(reached=False, awaited=True)}


def recovery(node=None, others=(), **observed):
    """Return an attempt that has waited for an hour, while node a is unresponsive."""
    running = attempt(UNFENCED, timeline=Timeline(proven_at=START))
    return context(status(record("a", **(node or {})), *others, attempt=running), **{"after": 3600} | observed)


def test_excluded_or_started_candidate_is_not_fenced():
    excluded = candidate("b", node=None, result=CandidateResult.EXCLUDED)
    assert fencing.candidates_to_fence(attempt(UNFENCED, excluded, candidate("c")), START) == [UNFENCED]


def test_marked_node_is_not_stopped_again():
    assert fencing.nodes_to_fence(recovery(MARKED, answers={"a": answers("a")}), UNFENCED, PROVEN) == []


def test_volume_is_given_up_only_after_the_loss_is_proven():
    assert "may still be running" in fencing.why_fencing_failed(recovery(), UNFENCED, PROVEN)
    assert fencing.why_fencing_failed(recovery(), UNFENCED, DOUBTED) is None


def test_termination_is_not_overdue_while_the_node_got_no_signal():
    assert fencing.why_fencing_failed(recovery(MARKED, refusals=REFUSED), UNFENCED, PROVEN) is None


@pytest.mark.parametrize(
    "network",
    [recovery(machines=None, after=0), recovery(machines={}, after=0), recovery({"machine": None}, after=0)],
)
def test_unknown_host_does_not_count_as_down(network):
    assert fencing.why_fencing_failed(network, UNFENCED, PROVEN) is None


IN_USE = {
    "is unresponsive": recovery(),
    "hangs": recovery(syncs={"a": SyncReport(age=60)}),
    "cannot be stopped": recovery(MARKED, refusals=REFUSED),
}


@pytest.mark.parametrize("why", IN_USE)
def test_waiting_cannot_free_the_volume_of_a_node_that_will_not_stop(why):
    assert why in fencing.why_volume_stays_in_use(IN_USE[why], UNFENCED)


MAY_BECOME_FREE = {
    "termination may not be reported yet": (recovery(after=1), UNFENCED),
    "candidate has a result": (recovery(), candidate("a", node=None, result=CandidateResult.UNREACHABLE)),
    "candidate has a node": (recovery(), candidate("a")),
    "node has terminated": (recovery({"ended": terminated()}), UNFENCED),
    "answer is awaited": (recovery(answers=AWAITED), UNFENCED),
    "node is stopping": (recovery(MARKED), UNFENCED),
}


@pytest.mark.parametrize(("network", "waiting"), MAY_BECOME_FREE.values(), ids=MAY_BECOME_FREE)
def test_volume_is_awaited_while_it_may_become_free(network, waiting):
    assert fencing.why_volume_stays_in_use(network, waiting) is None


def test_terminated_node_or_finished_query_is_not_awaited():
    assert not fencing.may_still_answer(recovery(answers=AWAITED).observation, record("a", ended=terminated()))
    assert not fencing.may_still_answer(recovery(answers={"a": answers("a")}).observation, record("a"))


def test_only_a_responding_node_of_the_lost_service_is_a_bystander():
    others = [record("joiner"), record("silent"), record("recovered", attempt=1)]
    network = recovery(others=others, answers={name: answers(name) for name in ("a", "joiner", "recovered")})
    assert [node.name for node in fencing.bystanders(network)] == ["joiner"]


def with_pod_on_volume(name="stranger", **fields):
    """Return a recovery in which node a has terminated, and a pod still mounts its volume."""
    return recovery({"ended": terminated()}, pods={name: pod(name, **{"claim": "v-a"} | fields)})


def test_volume_is_not_fenced_while_an_unknown_pod_may_write_to_it():
    assert not fencing.is_fenced(with_pod_on_volume(), UNFENCED)
    assert "stranger" in fencing.why_fencing_failed(with_pod_on_volume(), UNFENCED, PROVEN)


HARMLESS_PODS = {
    "on another volume": with_pod_on_volume(claim="v-b"),
    "only reads": with_pod_on_volume(labels={labels.ROLE: labels.Role.SCRUBBER}),
    "its record proves the termination": with_pod_on_volume("a"),
    "has terminated": with_pod_on_volume(phase="Failed", ccf=ended_container()),
}


@pytest.mark.parametrize("network", HARMLESS_PODS.values(), ids=HARMLESS_PODS)
def test_pod_that_cannot_write_does_not_prevent_fencing(network):
    assert fencing.is_fenced(network, UNFENCED)


def may_use_snapshot(failed_scrub_of=None, failure=ScrubFailure.OTHER, **fields):
    """Return whether a candidate may use a snapshot. Nodes a, b and c were voters, and a, b and d are candidates."""
    failed = LedgerCheck(at=START, generation=0, problem="cannot read", failure=failure)
    volumes = [volume(f"v-{one}", check=failed if one == failed_scrub_of else None) for one in "abcd"]
    running = attempt(*map(candidate, "abd"))
    history = fencing.history_for_candidate(status(volumes=volumes), running, spec(), candidate("a", **fields))
    return history.least_snapshot is not None


def test_candidate_that_failed_with_a_snapshot_replays_the_whole_ledger():
    assert may_use_snapshot()
    assert not may_use_snapshot(failed_snapshot=10)


def test_candidate_uses_no_snapshot_if_its_own_or_a_peers_volume_cannot_be_read():
    assert not may_use_snapshot(failed_scrub_of="a", failure=ScrubFailure.DISK_ERROR)
    assert not may_use_snapshot(failed_scrub_of="b")


def test_failed_scrub_of_a_broken_disk_or_of_no_peer_allows_a_snapshot():
    assert may_use_snapshot(failed_scrub_of="b", failure=ScrubFailure.DISK_ERROR)
    assert may_use_snapshot(failed_scrub_of="c")
    assert may_use_snapshot(failed_scrub_of="d")
