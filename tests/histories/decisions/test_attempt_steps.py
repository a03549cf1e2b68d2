from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, CandidateResult, Timeline
from ccf_operator.api.node_status import Command
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.decide import decide
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.results import ABORTS
from ccf_operator.domain.steps.attempt import reconcile_attempt
from ccf_operator.domain.steps.fencing import skip_if_unresponsive
from model.world import World
from support.domain.given import (
    START,
    answers,
    attempt,
    candidate,
    config,
    configuration,
    context,
    node_id,
    observation,
    record,
    status,
    terminated,
    view,
)


def unfenced(name: str) -> Attempt:
    found = attempt(candidate(name))
    found.timeline.proven_at = START
    found.candidates[0].node = found.candidates[0].generation = found.candidates[0].result = None
    return found


def with_planned_candidates() -> World:
    """Return a world in which all nodes have terminated, and the candidates are planned but not yet running."""
    world = World().running()
    world.kill(*world.living())
    for _ in range(10):
        attempt = world.status.attempt
        if attempt is not None and all(candidate.node is not None for candidate in attempt.candidates):
            return world
        world.step()
    raise AssertionError(world.status.message)


def test_candidate_on_a_replaced_pvc_with_the_same_name_is_unreachable(wording) -> None:
    """A pod mounts whichever PVC has the name when the pod is scheduled."""
    world = with_planned_candidates()
    attempt = world.status.attempt
    assert attempt is not None
    volume = attempt.candidates[0].volume
    other = replace(world.claims[volume], uid="another")
    del world.claims[volume]
    world.claims[volume] = other
    world.settle()
    assert world.status.attempt is not None
    assert world.status.attempt.phase is not AttemptPhase.FENCING
    found = next(c for c in world.status.attempt.candidates if c.volume == volume)
    assert (found.result, found.tx_id) == (CandidateResult.UNREACHABLE, None)
    assert found.detail == wording


@pytest.mark.parametrize(
    ("snapshot", "exit_code", "next_ones"),
    [
        pytest.param(167, 1, [None], id="it has failed with one"),
        pytest.param(167, 137, [10_000], id="it was killed from outside"),
        pytest.param(None, 1, [], id="it has failed without"),
    ],
)
def test_candidate_that_fails_with_a_snapshot_is_retried_without_it(
    snapshot: int | None, exit_code: int, next_ones: list[int | None]
) -> None:
    """`next_ones` holds the minimum snapshot seqno of each later node on the volume."""
    ended = terminated().model_copy(update={"exit_code": exit_code})
    failed = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, ended=ended)
    running = attempt(candidate("a", snapshot=snapshot, aborts=ABORTS - 1), timeline=Timeline(proven_at=START))
    known = status(record("a", ended=terminated()), failed, attempt=running)
    for after in (0, 60):
        ctx = context(known, after=after)
        reconcile_attempt(ctx, view(ctx), QuorumLoss(True, "lost"))
        known = ctx.status
    assert [it.history.least_snapshot for it in known.nodes if it.history is not None] == next_ones


# Running nodes can respond before an attempt begins

AWAITED = NodeAnswers(awaited=True)
PARTIAL_ANSWER = NodeAnswers(reached=True, node_id=node_id("c"), awaited=True)


def attempt_begins(said: NodeAnswers | None, **of: Any) -> bool:
    """Return whether an attempt begins if two of three nodes have terminated and the third gives this answer."""
    known = status(*(record(n, ended=terminated()) for n in "ab"), record("c", **of))
    known.configuration = configuration("a", "b", "c")
    answers_of = {"c": said} if said is not None else {}
    return decide(observation(known, answers=answers_of)).status.attempt is not None


def test_attempt_begins_only_after_running_nodes_have_responded_or_timed_out() -> None:
    assert not attempt_begins(AWAITED)
    assert not attempt_begins(PARTIAL_ANSWER), "it has not said who leads"
    assert attempt_begins(replace(AWAITED, awaited=False)), "it is silent"
    assert attempt_begins(None), "there is no node to query"
    assert attempt_begins(replace(answers("c", configs=[config("a", "b", "c")]), awaited=True)), (
        "it has said all that matters"
    )
    assert attempt_begins(AWAITED, ended=terminated()), "the node has terminated"


def test_volume_is_not_skipped_while_a_response_from_its_node_is_awaited() -> None:
    running = record("s", volume="v-s")
    of = unfenced("s")
    for reported, result in ((AWAITED, None), (replace(AWAITED, awaited=False), CandidateResult.UNREACHABLE)):
        ctx = context(status(running, attempt=of.model_copy(deep=True)), after=10, answers={"s": reported})
        assert ctx.status.attempt is not None
        skip_if_unresponsive(ctx, ctx.status.attempt.candidates[0])
        assert ctx.status.attempt.candidates[0].result is result
