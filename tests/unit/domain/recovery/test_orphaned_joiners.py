from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import Command, PodState, StopReason, TerminationEvidence
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.orphaned_joiners import are_joiners_orphaned, is_opening_excluded
from ccf_operator.domain.recovery.recovered_network import find_unopenable_network, recovering_view
from ccf_operator.domain.steps.attempt import reconcile_recovered_network
from support.domain.given import (
    NEW,
    OLD,
    answers,
    attempt,
    chosen_node,
    config,
    context,
    pending,
    pod,
    record,
    recovered,
    status,
    terminated,
    view,
    volume,
)

WINNER = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, ended=terminated())


def joined(name: str, **fields: Any) -> NodeAnswers:
    """Return the answers of a recovery joiner whose last known committed configuration contains only the winner."""
    known: dict[str, Any] = {
        "key": NEW,
        "status": "Recovering",
        "state": "PartOfPublicNetwork",
        "configs": [config("r-a"), config("r-a", "j1", "j2", seqno=30)],
    }
    return answers(name, **{**known, **fields})


def without_ledger(name: str) -> NodeAnswers:
    return replace(joined(name, configs=[]), network=None, nodes=())


def are_orphaned(*said: NodeAnswers | None, second: Mapping[str, Any] = MappingProxyType({}), **observed: Any) -> bool:
    """Return whether two joiners with these answers are orphaned. `second` adds fields to the second record."""
    of = status(
        WINNER,
        record("j1", attempt=1, join_target="r-a"),
        record("j2", attempt=1, join_target="r-a", **second),
        attempt=attempt(recovered("a", "2.20"), winner=chosen_node("r-a"), phase=AttemptPhase.JOINING),
    )
    responses = {f"j{number}": one for number, one in enumerate(said, 1) if one is not None}
    return are_joiners_orphaned(context(of, answers=responses, **observed), of.nodes)


@pytest.mark.parametrize(
    ("other", "orphaned"),
    [
        pytest.param(without_ledger("j2"), True, id="has received nothing"),
        pytest.param(joined("j2", key=OLD, status="Open", configs=[config("a", "b")]), True, id="a part of the ledger"),
        pytest.param(joined("j2"), True, id="waits for the winner"),
        pytest.param(joined("j2", status="WaitingForRecoveryShares"), True, id="accepted, and waits for the winner"),
        pytest.param(pending("j2"), True, id="has not joined"),
        pytest.param(joined("j2", configs=[config("r-a", "j1", "j2", seqno=30)]), False, id="can be elected"),
        pytest.param(joined("j2", status="Open"), False, id="knows of an opening"),
        pytest.param(joined("j2", state="PartOfNetwork", configs=[]), False, id="may have joined an open service"),
        pytest.param(joined("j2", configs=None), False, id="does not say what it knows"),
        pytest.param(None, False, id="is silent"),
    ],
)
def test_joiners_are_orphaned_only_if_each_reports_that_it_cannot_continue(
    other: NodeAnswers | None, orphaned: bool
) -> None:
    assert are_orphaned(without_ledger("j1"), other) is orphaned


def test_joiner_that_never_started_does_not_need_to_respond() -> None:
    gathering = pod("j2", stage=ContainerView(running=True), ccf=ContainerView())
    assert are_orphaned(without_ledger("j1"), None, second={"node_id": None}, pods={"j2": gathering})


@pytest.mark.parametrize(
    ("joined", "ended", "excluded"),
    [(0, 1, False), (1, 1, True), (2, 1, True), (1, 2, False), (2, 2, True), (2, 3, False)],
)
def test_opening_is_ruled_out_unless_terminated_nodes_could_form_a_majority(
    joined: int, ended: int, excluded: bool
) -> None:
    assert is_opening_excluded(joined, ended) is excluded


@pytest.mark.parametrize("has_ended", [True, False], ids=["the winner has ended", "it is silent"])
def test_staging_joiner_is_stopped_if_the_winner_terminates_before_any_node_joins(has_ended: bool) -> None:
    """While it may run, it and the pending joiner count as a majority that the winner may have trusted."""
    of = status(
        WINNER if has_ended else WINNER.model_copy(update={"ended": None}),
        record("j1", attempt=1, join_target="r-a"),
        record("j2", attempt=1, join_target="r-a", node_id=None, state=PodState.STAGING),
        attempt=attempt(recovered("a", "2.20"), winner=chosen_node("r-a"), phase=AttemptPhase.JOINING),
    )
    pods = {"j1": pod("j1"), "j2": pod("j2", stage=ContainerView(running=True), ccf=ContainerView())}
    ctx = context(of, answers={"j1": pending("j1")}, pods=pods)
    reconcile_recovered_network(ctx, view(ctx), QuorumLoss(True, "all have ended"))
    assert ctx.status.attempt is not None
    assert [one.stop for one in ctx.status.nodes] == [None, None, StopReason.TARGET_GONE if has_ended else None]
    ctx.status.nodes[-1].ended = terminated()
    assert (find_unopenable_network(ctx, recovering_view(ctx)) is not None) is has_ended


@pytest.mark.parametrize(
    ("evidence", "unseen", "doubted"),
    [
        (TerminationEvidence.NEVER_STARTED, False, []),
        (TerminationEvidence.NEVER_STARTED, True, [2]),
        (TerminationEvidence.CONTAINER_TERMINATED, False, [2]),
    ],
)
def test_only_a_joiner_that_may_have_run_may_have_written_an_opening(
    evidence: TerminationEvidence, unseen: bool, doubted: list[int]
) -> None:
    """If a volume that may contain an opening is unreadable, the next attempt requires approval."""
    ended = terminated().model_copy(update={"evidence": evidence, "unseen": unseen})
    of = status(
        WINNER,
        record("j", attempt=1, generation=2, join_target="r-a", node_id=None, ended=ended),
        volumes=[volume("v-a"), volume("v-j")],
        attempt=attempt(recovered("a", "2.20"), winner=chosen_node("r-a"), phase=AttemptPhase.JOINING),
    )
    ctx = context(of)
    reconcile_recovered_network(ctx, view(ctx), QuorumLoss(True, "all have ended"))
    assert [one.possibly_opened for one in ctx.status.volumes] == [[1], doubted]


def test_a_joiner_with_a_ledger_must_show_that_it_knows_of_no_opening():
    behind = joined("j2", configs=[config("r-a")])
    assert are_orphaned(joined("j1"), behind)
    assert not are_orphaned(joined("j1"), replace(behind, network=None))
