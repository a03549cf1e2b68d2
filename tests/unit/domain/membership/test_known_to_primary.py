"""What the primary knows of the nodes of its service."""

from __future__ import annotations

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
    has_caught_up,
    is_rolled_back,
    is_unregistered,
    names_to_resolve,
)
from ccf_operator.domain.observation import NamesView, Resolution
from ccf_operator.domain.steps.joiners import update_joined, update_unknown_joiner
from ccf_operator.domain.steps.service import update_serving
from unit.domain.given import (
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


# Who serves clients, and who has joined


def serving(said: dict[str, NodeAnswers], verdict: Verdict = Verdict.HEALTHY, **fields: Any) -> set[str]:
    of = status(*[r.model_copy(update=fields) for r in ABC], quorum=QuorumStatus(verdict=verdict))
    ctx = context(of, answers=said)
    update_serving(ctx, view(ctx))
    return {r.name for r in ctx.status.nodes if r.serving}


def test_serving_is_who_follows_the_primary_of_an_open_service() -> None:
    assert serving(quorum("a", "b", "c")) == {"a", "b", "c"}
    assert serving(quorum("a", "b", members="abc"), serving=True) == {"a", "b"}
    assert serving(quorum("a", "b", "c", ready_app=False)) == set()
    assert serving(quorum("a", "b", "c", status="Opening", ready_app=True)) == set()


def test_a_node_that_is_not_trusted_or_follows_another_serves_nobody() -> None:
    said = quorum("a", "b")
    said["c"] = answers("c", configs=[config("a", "b")], primary="a")
    assert serving(said) == {"a", "b"}
    said = quorum("a", "b", members="abc")
    said["c"] = answers("c", configs=[config(*"abc")])
    assert serving(said) == {"a", "b"}


def test_a_doubt_takes_nobody_from_traffic_that_may_be_the_operators_own() -> None:
    assert serving({}, Verdict.HEALTHY, serving=True) == {"a", "b", "c"}
    assert serving({}, Verdict.SUSPECTED, serving=True) == {"a", "b", "c"}
    alone = {"a": answers("a", configs=[config(*"abc")])}
    assert serving(alone, Verdict.SUSPECTED, serving=True) == {"b", "c"}


@pytest.mark.parametrize("heard", [NodeAnswers(), replace(answers("c"), ready_app=None)], ids=["nothing", "a part"])
def test_who_has_not_had_its_time_to_answer_stays_as_it_was(heard: NodeAnswers) -> None:
    """As after each start of an operator: clients are not to notice."""
    led = quorum("a", "b", members="abc")
    assert serving({**led, "c": replace(heard, awaited=True)}, serving=True) == {"a", "b", "c"}
    assert serving({**led, "c": replace(heard, awaited=True)}) == {"a", "b"}
    assert serving({**led, "c": heard}, serving=True) == {"a", "b"}


def test_a_proven_loss_takes_all() -> None:
    assert serving({}, Verdict.LOST, serving=True) == set()


def test_a_joiner_that_joins_clears_the_count() -> None:
    ctx = context(status(ABC[0], joiner(), join_failures=JoinFailures(count=5, last_at=at(0))))
    leader = quorum("a", "j")["a"]
    update_joined(ctx, ctx.status.nodes[1], leader)
    assert ctx.status.nodes[1].joined_at is not None
    assert ctx.status.join_failures is None


def test_caught_up_is_what_the_primary_has_heard_from_it() -> None:
    def caught_up(acks: dict[str, int], commit: str | None = "2.20") -> bool:
        leader = answers("a", configs=[config("a", "j")], primary="a", acks=acks, commit=commit)
        return has_caught_up(joiner(), leader)

    assert caught_up({"j": 20})
    assert not caught_up({"j": 19})
    assert not caught_up({})
    assert not caught_up({"j": 20}, commit=None)


# Who says that it has joined, in vain

ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted"}


def led(**fields: Any) -> dict[str, NodeAnswers]:
    """`a` leads with `b`, elected in view 4, where it has committed; `c`, which led before, has trusted `j` in vain."""
    said = quorum("a", "b", members="abc", **{"view": 4, "commit": "4.22", "rows": ROWS, **fields})
    rolled_back = [config(*"abc"), config(*"abcj", seqno=21)]
    return {**said, "j": answers("j", configs=rolled_back, commit="2.20")}


def kept(said: dict[str, NodeAnswers], of: NodeRecord | None = None, *, after: float = 0) -> NodeRecord:
    ctx = context(status(*ABC, of or joiner()), answers=said, after=after)
    for one in ctx.status.nodes[3:]:
        update_unknown_joiner(ctx, view(ctx), one)
    return ctx.status.nodes[3]


def test_one_that_says_it_has_joined_and_whom_the_primary_does_not_know_is_rolled_back(wording) -> None:
    found = kept(led(), after=7)
    assert found.rolled_back_since == at(7)
    assert found.note is not None
    assert found.note == wording


def test_since_when_is_kept_from_pass_to_pass() -> None:
    assert kept(led(), joiner(rolled_back_since=at(7)), after=20).rolled_back_since == at(7)


def test_it_has_not_joined_whatever_was_seen_before() -> None:
    assert kept(led(), joiner(joined_at=at(1))).joined_at is None


def test_one_that_received_the_keys_and_nothing_else_is_rolled_back_too() -> None:
    empty = answers("j", configs=None, state="PartOfPublicNetwork")
    assert kept({**led(), "j": empty}).rolled_back_since is not None


JOINED = led()["j"]


@pytest.mark.parametrize(
    "said",
    [
        {**led(), "j": pending("j")},
        {**led(), "j": NodeAnswers(problem="timed out")},
        {**led(), "j": NodeAnswers(impostor=True)},
        {name: told for name, told in led().items() if name != "j"},
        led(rows={**ROWS, "j": "Pending"}),
        led(rows={**ROWS, "j": "Trusted"}),
        led(rows={**ROWS, "j": "Retired"}),
        led(rows={}),
        {**quorum("a", "b", "j", members="abcj", view=4, commit="4.22", rows=ROWS), "j": JOINED},
        led(commit="2.20"),
        led(commit=None),
        {**led(), "b": answers("b", configs=[config(*"abc")], primary="c")},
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
def test_nothing_else_is_and_it_is_forgotten_that_it_looked_so(said: dict[str, NodeAnswers]) -> None:
    found = kept(said, joiner(rolled_back_since=at(0)), after=100)
    assert found.rolled_back_since is None
    assert found.note is None


@pytest.mark.parametrize(("seconds", "for_good"), [(0, False), (30, False), (30.1, True)])
def test_it_is_so_for_good_after_more_than_any_election_takes(seconds: float, for_good: bool) -> None:
    ctx = context(status(*ABC, joiner()), after=100 + seconds)
    assert not is_rolled_back(joiner(), ctx.now)
    assert is_rolled_back(joiner(rolled_back_since=at(100)), ctx.now) is for_good


# Who has not asked

ASKS, TOLD = STARTS_WITHIN.total_seconds(), REPORTED_AFTER.total_seconds()


def rows(*names: str, **fields: Any) -> dict[str, NodeAnswers]:
    known = {n: "Trusted" if n == "a" else "Pending" for n in ("a", *names)}
    return {**quorum("a", rows=known, **fields), "j": pending("j")}


def after_pass(of: NetworkStatus, said: dict[str, NodeAnswers], after: float, **observed: Any) -> Draft:
    ctx = context(of, after=after, answers=said, **observed)
    update_unknown_joiner(ctx, view(ctx), next(r for r in ctx.status.nodes if r.name == "j"))
    return ctx


def of_it(ctx: Draft) -> NodeRecord:
    return ctx.status.nodes[1]


def test_a_joiner_that_nobody_has_heard_of_is_told_after_half_a_minute(wording) -> None:
    of = status(record("a"), joiner())
    assert of_it(after_pass(of, rows(), ASKS - 1)).unregistered_since is None, "nothing is written while it starts"
    first = after_pass(of, rows(), ASKS)
    assert not is_unregistered(of_it(first), first.now)
    later = after_pass(first.status, rows(), ASKS + TOLD)
    assert is_unregistered(of_it(later), later.now)
    assert f"{HOST}:8080" in of_it(later).note
    assert of_it(later).note == wording
    assert of_it(after_pass(later.status, rows("j"), ASKS + TOLD + 1)).unregistered_since is None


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
def test_what_else_is_no_such_joiner(said: dict[str, NodeAnswers], fields: dict[str, Any]) -> None:
    assert of_it(after_pass(status(record("a"), joiner(**fields)), said, 100)).unregistered_since is None


@pytest.mark.parametrize("resolution", [*Resolution, None])
def test_the_note_depends_on_the_answer_of_the_resolver(resolution: Resolution | None, wording) -> None:
    names = NamesView({HOST: resolution} if resolution is not None else {})
    ctx = context(status(record("a"), joiner(unregistered_since=at(0))), names=names)
    assert describe_unregistered(ctx.observation, of_it(ctx)) == wording


def test_only_names_of_such_joiners_are_to_be_resolved() -> None:
    assert names_to_resolve([record("a"), joiner()]) == frozenset()
    assert names_to_resolve([joiner(unregistered_since=at(0))]) == {HOST}
    assert names_to_resolve([joiner(unregistered_since=at(0), join_address=None)]) == frozenset()
