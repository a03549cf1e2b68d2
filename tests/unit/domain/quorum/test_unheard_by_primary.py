"""Nodes that answer the operator, and that their primary does not hear."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import Ack, NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.quorum.unheard_by_primary import nodes_unheard_by_primary
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss
from unit.domain.given import (
    answers,
    at,
    config,
    configuration,
    context,
    end,
    node_id,
    quorum,
    record,
    service,
    status,
    view,
)
from unit.domain.presentation.summaries import Summary, summarize

NODES = tuple(record(n, joined_at=at(0), command=Command.START if n == "a" else Command.JOIN) for n in "abc")


def heard(after_ms: int, **others: NodeAnswers) -> dict[str, NodeAnswers]:
    """What is said where `a` leads, and has heard of `c` so many milliseconds ago."""
    said = {**quorum("a", "b", members="abc"), "c": answers("c", configs=[config(*"abc")]), **others}
    leader = said["a"]
    assert leader.consensus is not None
    acks = {**leader.consensus.acks, node_id("c"): Ack(20, after_ms)}
    return {**said, "a": replace(leader, consensus=replace(leader.consensus, acks=acks))}


def context_with(of: NetworkStatus, said: dict[str, NodeAnswers], **observed: Any) -> Draft:
    return context(of, answers=said, **observed)


@pytest.mark.parametrize(
    ("of", "said", "names"),
    [
        (status(*NODES), heard(45_000), ["c"]),
        (status(*NODES), heard(29_000), []),
        (status(*NODES), heard(45_000, c=NodeAnswers()), []),
        (status(*NODES[:2], record("c", ended=end())), heard(45_000), []),
        (status(*NODES), {"b": answers("b", configs=[config(*"abc")])}, []),
    ],
    ids=["it is", "not for long", "the operator does not hear it either", "it has ended", "no primary"],
)
def test_who_is_apart(of: NetworkStatus, said: dict[str, NodeAnswers], names: list[str]) -> None:
    ctx = context_with(of, said)
    assert [one.name for one in nodes_unheard_by_primary(ctx, view(ctx), ctx.status.nodes)] == names


def test_one_that_is_no_part_of_the_service_any_more_is_not() -> None:
    said = heard(45_000)
    for name in "ab":
        one = said[name]
        assert one.consensus is not None
        said[name] = replace(one, consensus=replace(one.consensus, configs=(config("a", "b"),)))
    ctx = context_with(status(*NODES), said)
    assert nodes_unheard_by_primary(ctx, view(ctx), ctx.status.nodes) == []


def test_it_is_in_the_evidence_and_the_next_step(wording) -> None:
    of = status(*NODES, configuration=configuration(*"abc"))
    first = context_with(of, heard(0))
    first.status.quorum = judge_quorum(first, view(first), judge_service_loss(first, view(first)))
    ctx = context_with(first.status, heard(45_000), after=60)
    service_view = view(ctx)
    ctx.status.quorum = judge_quorum(ctx, service_view, judge_service_loss(ctx, service_view))
    assert ctx.status.quorum.verdict is Verdict.DEGRADED
    details = {one.node: one.detail for one in ctx.status.quorum.evidence}
    assert [node for node, detail in details.items() if detail] == ["c"]
    assert details == wording
    summary = summarize(ctx, service_view, None, MembershipChanges())
    assert summary.reason == "NodesSilent"
    assert summary.required.kind is ActionKind.FIX_NETWORK
    assert "8081" in summary.next_step
    assert summary.next_step == wording


def test_one_that_is_heard_and_follows_nobody_may_be_replaced(wording) -> None:
    """So real CCF 7.0.0-dev7 leaves a backup after a partition: it refuses what the primary sends, for ever."""
    of = status(*NODES, configuration=configuration(*"abc"))
    first = context_with(of, heard(0))
    first.status.quorum = judge_quorum(first, view(first), judge_service_loss(first, view(first)))
    for after, told in ((20, ""), (60, "kubectl -n")):
        ctx = context_with(first.status, heard(0), after=after)
        service_view = view(ctx)
        ctx.status.quorum = judge_quorum(ctx, service_view, judge_service_loss(ctx, service_view))
        summary = summarize(ctx, service_view, None, MembershipChanges())
        assert told in (summary.next_step or "")
        assert bool(summary.next_step) == bool(told)
    assert "kubectl -n default delete pod c" in summary.next_step.splitlines()
    assert summary.next_step == wording


def test_a_joiner_that_was_trusted_and_never_heard_is_not_told_as_starting(wording) -> None:
    joiner = NODES[2].model_copy(update={"joined_at": None})
    unopened = service(opened_at=None, status="Opening")
    of = status(*NODES[:2], joiner, service=unopened, quorum=QuorumStatus(verdict=Verdict.HEALTHY))
    ctx = context_with(of, heard(45_000))
    summary: Summary = summarize(ctx, view(ctx), None, MembershipChanges())
    assert summary.message == wording
    assert "8081" in summary.next_step
    assert summary.next_step == wording
