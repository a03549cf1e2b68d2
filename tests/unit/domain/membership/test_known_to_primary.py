"""Node states that are derived from the primary's view of the service."""

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.known_to_primary import (
    REPORTED_AFTER,
    STARTS_WITHIN,
    describe_unregistered,
    is_rolled_back,
    is_unregistered,
    names_to_resolve,
)
from ccf_operator.domain.observation import NamesView, Resolution
from ccf_operator.domain.steps.joiners import update_joined, update_unknown_joiner
from ccf_operator.domain.steps.service import update_serving
from support.domain.given import (
    answers,
    at,
    config,
    context,
    pending,
    quorum,
    record,
    status,
    view,
)

HOST = "a.bank-nodes.default.svc.cluster.local"
ABC = [record("a", command=Command.START), record("b"), record("c")]


def joiner(**fields: Any) -> NodeRecord:
    return record("j", **{"started_at": at(0), "join_target": "a", "join_address": f"{HOST}:8080", **fields})


# Serving and joined nodes


def serving(said: dict[str, NodeAnswers], verdict: Verdict = Verdict.HEALTHY, **fields: Any) -> set[str]:
    of = status(*[r.model_copy(update=fields) for r in ABC], quorum=QuorumStatus(verdict=verdict))
    ctx = context(of, answers=said)
    update_serving(ctx, view(ctx))
    return {r.name for r in ctx.status.nodes if r.serving}


def test_nodes_that_follow_the_primary_of_an_open_service_are_serving() -> None:
    assert serving(quorum("a", "b", "c")) == {"a", "b", "c"}
    assert serving(quorum("a", "b", members="abc"), serving=True) == {"a", "b"}
    assert serving(quorum("a", "b", "c", ready_app=False)) == set()
    assert serving(quorum("a", "b", "c", status="Opening", ready_app=True)) == set()


def test_untrusted_node_or_node_that_does_not_follow_the_primary_is_not_serving() -> None:
    responses = quorum("a", "b")
    responses["c"] = answers("c", configs=[config("a", "b")], primary="a")
    assert serving(responses) == {"a", "b"}
    responses = quorum("a", "b", members="abc")
    responses["c"] = answers("c", configs=[config(*"abc")])
    assert serving(responses) == {"a", "b"}


def test_unreachable_nodes_keep_their_traffic_while_the_operator_sees_no_primary() -> None:
    assert serving({}, Verdict.HEALTHY, serving=True) == {"a", "b", "c"}
    assert serving({}, Verdict.SUSPECTED, serving=True) == {"a", "b", "c"}
    alone = {"a": answers("a", configs=[config(*"abc")])}
    assert serving(alone, Verdict.SUSPECTED, serving=True) == {"b", "c"}


@pytest.mark.parametrize("heard", [NodeAnswers(), replace(answers("c"), ready_app=None)], ids=["nothing", "a part"])
def test_serving_state_is_unchanged_while_a_response_is_awaited(heard: NodeAnswers) -> None:
    """This happens whenever the operator starts, and must not affect clients."""
    led = quorum("a", "b", members="abc")
    assert serving({**led, "c": replace(heard, awaited=True)}, serving=True) == {"a", "b", "c"}
    assert serving({**led, "c": replace(heard, awaited=True)}) == {"a", "b"}
    assert serving({**led, "c": heard}, serving=True) == {"a", "b"}


def test_proven_quorum_loss_removes_all_nodes_from_traffic() -> None:
    assert serving({}, Verdict.LOST, serving=True) == set()


def test_successful_join_clears_the_join_failures() -> None:
    of = status(ABC[0], joiner(), join_failures=JoinFailures(count=5, last_at=at(0)))
    ctx = context(of, answers=quorum("a", "j"))
    update_joined(ctx, view(ctx), ctx.status.nodes[1])
    assert ctx.status.nodes[1].joined_at is not None
    assert ctx.status.join_failures is None


# Joins that were rolled back

ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted"}


def after_election(**fields: Any) -> dict[str, NodeAnswers]:
    """Return answers in which `a` is the primary, with the backup `b`, and has committed in view 4.

    The previous primary `c` trusted `j`, but that transaction was rolled back.
    """
    responses = quorum("a", "b", members="abc", **{"view": 4, "commit": "4.22", "rows": ROWS, **fields})
    rolled_back = [config(*"abc"), config(*"abcj", seqno=21)]
    return {**responses, "j": answers("j", configs=rolled_back, commit="2.20")}


def updated_joiner(said: dict[str, NodeAnswers], of: NodeRecord | None = None, *, after: float = 0) -> NodeRecord:
    ctx = context(status(*ABC, of or joiner()), answers=said, after=after)
    for one in ctx.status.nodes[3:]:
        update_unknown_joiner(ctx, view(ctx), one)
    return ctx.status.nodes[3]


def test_joined_node_that_the_primary_does_not_know_is_marked_as_rolled_back(wording) -> None:
    found = updated_joiner(after_election(), after=7)
    assert found.rolled_back_since == at(7)
    assert found.note is not None
    assert found.note == wording


def test_rollback_timestamp_is_kept_across_reconciles() -> None:
    assert updated_joiner(after_election(), joiner(rolled_back_since=at(7)), after=20).rolled_back_since == at(7)


def test_rollback_clears_the_join_time() -> None:
    assert updated_joiner(after_election(), joiner(joined_at=at(1))).joined_at is None


def test_joiner_that_received_only_the_keys_is_marked_as_rolled_back() -> None:
    empty = answers("j", configs=None, state="PartOfPublicNetwork")
    assert updated_joiner({**after_election(), "j": empty}).rolled_back_since is not None


JOINED = after_election()["j"]


@pytest.mark.parametrize(
    "said",
    [
        {**after_election(), "j": pending("j")},
        {**after_election(), "j": NodeAnswers(problem="timed out")},
        {**after_election(), "j": NodeAnswers(impostor=True)},
        {name: told for name, told in after_election().items() if name != "j"},
        after_election(rows={**ROWS, "j": "Pending"}),
        after_election(rows={**ROWS, "j": "Trusted"}),
        after_election(rows={**ROWS, "j": "Retired"}),
        after_election(rows={}),
        {**quorum("a", "b", "j", members="abcj", view=4, commit="4.22", rows=ROWS), "j": JOINED},
        after_election(commit="2.20"),
        after_election(commit=None),
        {**after_election(), "b": answers("b", configs=[config(*"abc")], primary="c")},
        {"j": JOINED},
    ],
    ids=[
        "it still asks to join",
        "it is silent",
        "another answers for it",
        "it was not reached",
        "it waits for the members",
        "it is trusted",
        "it is on its way out",
        "the rows could not be read",
        "a configuration has it",
        "the primary has committed nothing in its view, and may yet be rolled back itself",
        "nothing is known of what it has committed",
        "no majority agrees on the primary",
        "nobody else says anything",
    ],
)
def test_rollback_mark_is_cleared_unless_the_primary_confirms_the_rollback(said: dict[str, NodeAnswers]) -> None:
    found = updated_joiner(said, joiner(rolled_back_since=at(0)), after=100)
    assert found.rolled_back_since is None
    assert found.note is None


@pytest.mark.parametrize(("seconds", "for_good"), [(0, False), (30, False), (30.1, True)])
def test_rollback_is_final_after_thirty_seconds(seconds: float, for_good: bool) -> None:
    ctx = context(status(*ABC, joiner()), after=100 + seconds)
    assert not is_rolled_back(joiner(), ctx.now)
    assert is_rolled_back(joiner(rolled_back_since=at(100)), ctx.now) is for_good


# Joiners that have not registered

STARTUP_TIME, REPORT_DELAY = STARTS_WITHIN.total_seconds(), REPORTED_AFTER.total_seconds()


def rows(*names: str, **fields: Any) -> dict[str, NodeAnswers]:
    known = {n: "Trusted" if n == "a" else "Pending" for n in ("a", *names)}
    return {**quorum("a", rows=known, **fields), "j": pending("j")}


def reconcile(of: NetworkStatus, said: dict[str, NodeAnswers], after: float, **observed: Any) -> Draft:
    ctx = context(of, after=after, answers=said, **observed)
    update_unknown_joiner(ctx, view(ctx), next(r for r in ctx.status.nodes if r.name == "j"))
    return ctx


def joiner_of(ctx: Draft) -> NodeRecord:
    return ctx.status.nodes[1]


def test_joiner_missing_from_the_node_table_is_reported_after_thirty_seconds(wording) -> None:
    of = status(record("a"), joiner())
    assert joiner_of(reconcile(of, rows(), STARTUP_TIME - 1)).unregistered_since is None, (
        "nothing is written while it starts"
    )
    first = reconcile(of, rows(), STARTUP_TIME)
    assert not is_unregistered(joiner_of(first), first.now)
    later = reconcile(first.status, rows(), STARTUP_TIME + REPORT_DELAY)
    assert is_unregistered(joiner_of(later), later.now)
    assert f"{HOST}:8080" in joiner_of(later).note
    assert joiner_of(later).note == wording
    assert joiner_of(reconcile(later.status, rows("j"), STARTUP_TIME + REPORT_DELAY + 1)).unregistered_since is None


@pytest.mark.parametrize(
    ("said", "fields"),
    [
        ({**rows(), "j": NodeAnswers()}, {}),
        ({"j": pending("j")}, {}),
        (rows("j"), {}),
        ({**quorum("a"), "j": pending("j")}, {}),
        ({**rows(), "j": quorum("j")["j"]}, {}),
        (rows(), {"stop": "NotNeeded"}),
        (rows(), {"started_at": None}),
    ],
    ids=["silent", "no primary", "it has a row", "the primary tells no rows", "joined", "to end", "not started"],
)
def test_joiner_is_unregistered_only_if_it_is_pending_and_missing_from_the_node_table(
    said: dict[str, NodeAnswers], fields: dict[str, Any]
) -> None:
    assert joiner_of(reconcile(status(record("a"), joiner(**fields)), said, 100)).unregistered_since is None


@pytest.mark.parametrize("resolution", [*Resolution, None])
def test_note_on_an_unregistered_joiner_depends_on_the_dns_result(resolution: Resolution | None, wording) -> None:
    names = NamesView({HOST: resolution} if resolution is not None else {})
    ctx = context(status(record("a"), joiner(unregistered_since=at(0))), names=names)
    assert describe_unregistered(ctx.observation, joiner_of(ctx)) == wording


def test_only_join_targets_of_unregistered_joiners_are_resolved() -> None:
    assert names_to_resolve([record("a"), joiner()]) == frozenset()
    assert names_to_resolve([joiner(unregistered_since=at(0))]) == {HOST}
    assert names_to_resolve([joiner(unregistered_since=at(0), join_address=None)]) == frozenset()
