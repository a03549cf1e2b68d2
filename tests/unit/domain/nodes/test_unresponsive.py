"""Nodes that run and do not answer: when people are told, and what."""

from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord, UnresponsiveCause
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import ConnectionFailure, NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.unresponsive import (
    REPORTED_AFTER,
    describe_all_unresponsive,
    describe_unresponsive,
    is_unresponsive,
    unresponsive_nodes,
)
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.domain.steps.records import update_records
from unit.domain.given import answers, at, context, ended_container, machine, pending, pod, record, status

AGE = REPORTED_AFTER.total_seconds()
TIMED_OUT = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.TIMED_OUT, "connection timed out"))
NOT_YET = NodeAnswers(problem="it has been asked, and has not answered yet")
MUTE = NodeAnswers(
    reached=True, node_id="ab" * 32, silence=ConnectionFailure(UnresponsiveCause.NO_REPLY, "connected, then nothing")
)


def after_pass(of: NetworkStatus, said: NodeAnswers | None, after: float, **observed: Any) -> Draft:
    ctx = context(of, after=after, answers={} if said is None else {"a": said}, **observed)
    update_records(ctx)
    return ctx


def one(ctx: Draft) -> NodeRecord:
    return ctx.status.nodes[0]


def test_one_that_was_heard_before_is_told_of_half_a_minute_after_its_first_silence(wording) -> None:
    first = after_pass(status(record("a")), TIMED_OUT, 100)
    assert one(first).silence is not None
    assert one(first).note is None
    later = after_pass(first.status, TIMED_OUT, 100 + AGE)
    assert is_unresponsive(one(later), later.now)
    assert "10.0.0.1:8443" in one(later).note
    assert "connection timed out" in one(later).note
    assert one(later).note == wording
    assert unresponsive_nodes(later.status.nodes, later.now) == [one(later)]
    heard = after_pass(later.status, answers("a"), 101 + AGE)
    assert (one(heard).silence, one(heard).note) == (None, None)
    again = after_pass(heard.status, TIMED_OUT, 102 + AGE)
    assert not is_unresponsive(one(again), again.now), "each unresponsive period is timed separately"


def test_of_one_that_was_never_heard_nothing_is_written_while_it_starts() -> None:
    of = status(record("a", node_id=None))
    assert one(after_pass(of, TIMED_OUT, AGE - 1)).silence is None
    found = after_pass(of, TIMED_OUT, AGE)
    silence = one(found).silence
    assert silence is not None
    assert silence.since == at(0), "since its container runs"
    assert is_unresponsive(one(found), found.now)


def test_an_operator_that_has_just_started_says_nothing_before_it_knows_why() -> None:
    of = status(record("a", node_id=None))
    found = after_pass(of, NOT_YET, 10 * AGE)
    assert not is_unresponsive(one(found), found.now)
    found = after_pass(found.status, TIMED_OUT, 10 * AGE + 2)
    assert is_unresponsive(one(found), found.now)
    kept = after_pass(found.status, NOT_YET, 10 * AGE + 3)
    assert one(kept).silence == one(found).silence, "the last cause stands while it is asked again"


@pytest.mark.parametrize(
    ("said", "silent"),
    [
        (TIMED_OUT, True),
        (NOT_YET, True),
        (MUTE, True),
        (None, False),
        (pending("a"), False),
        (answers("a"), False),
        (NodeAnswers(impostor=True, problem="it is another"), False),
        (NodeAnswers(reached=True, node_id="ab" * 32, problem="/node/state: status 500"), False),
    ],
    ids=["no way", "not yet", "mute", "not asked", "joiner", "member", "impostor", "it answers errors"],
)
def test_who_is_silent(said: NodeAnswers | None, silent: bool) -> None:
    assert (one(after_pass(status(record("a")), said, 100)).silence is not None) == silent


@pytest.mark.parametrize(
    "pod_view",
    [
        pod("a", ccf=ContainerView()),
        pod("a", ccf=ended_container()),
        pod("a", ip=None),
        pod("a", uid="another"),
    ],
    ids=["not started", "ended", "no address", "another pod of its name"],
)
def test_only_one_that_runs_is_silent(pod_view: PodView) -> None:
    silent = after_pass(status(record("a")), TIMED_OUT, 100)
    assert one(after_pass(silent.status, TIMED_OUT, 200, pods={"a": pod_view})).silence is None


@pytest.mark.parametrize(
    ("machines", "ready"),
    [({"m1": machine()}, True), ({"m1": machine(ready=False)}, False), (None, None)],
)
def test_whether_its_machine_is_ready_is_noted(machines: Any, ready: bool | None) -> None:
    silence = one(after_pass(status(record("a")), TIMED_OUT, 100, machines=machines)).silence
    assert silence is not None
    assert silence.machine_ready is ready


def test_a_cause_of_another_address_is_not_kept() -> None:
    first = after_pass(status(record("a")), TIMED_OUT, 100)
    moved = after_pass(first.status, NOT_YET, 140, pods={"a": pod("a", ip="fd00::7")})
    silence = one(moved).silence
    assert silence is not None
    assert (silence.address, silence.cause) == ("[fd00::7]:8443", None)


def test_of_many_the_first_are_named_and_the_others_counted(wording) -> None:
    of = status(*(record(n) for n in "abcde"))
    refused = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.REFUSED, "connection refused"))
    for after in (100, 100 + AGE):
        ctx = context(of, after=after, answers={**dict.fromkeys("acde", TIMED_OUT), "b": refused})
        update_records(ctx)
        of = ctx.status
    summary = describe_all_unresponsive(unresponsive_nodes(of.nodes, ctx.now))
    assert [node.name for node in of.nodes if describe_unresponsive(node) in summary] == ["a", "b", "c"]
    assert "connection refused" in describe_unresponsive(of.nodes[1])
    assert summary == wording
    assert describe_all_unresponsive([]) == ""
