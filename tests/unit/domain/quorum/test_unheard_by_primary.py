"""Nodes that respond to the operator, but whose acknowledgements do not reach the primary."""

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, Silence, UnresponsiveCause
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import Ack, NodeAnswers, NodeRow
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.observation import SyncReport
from ccf_operator.domain.quorum.unheard_by_primary import nodes_unheard_by_primary
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss
from ccf_operator.domain.steps.service import update_quorum_records
from support.domain.given import (
    answers,
    at,
    config,
    configuration,
    context,
    node_id,
    pod,
    quorum,
    record,
    service,
    status,
    terminated,
    view,
)
from unit.domain.presentation.summaries import Summary, summarize

NODES = tuple(record(n, joined_at=at(0), command=Command.START if n == "a" else Command.JOIN) for n in "abc")


def with_ack_age(after_ms: int, seqno: int = 20, **others: NodeAnswers) -> dict[str, NodeAnswers]:
    """Return answers in which the primary `a` last received an acknowledgement from `c` `after_ms` ago."""
    responses = {**quorum("a", "b", members="abc"), "c": answers("c", configs=[config(*"abc")]), **others}
    leader = responses["a"]
    assert leader.consensus is not None
    acks = {**leader.consensus.acks, node_id("c"): Ack(seqno, after_ms)}
    return {**responses, "a": replace(leader, consensus=replace(leader.consensus, acks=acks))}


def context_with(of: NetworkStatus, said: dict[str, NodeAnswers], **observed: Any) -> Draft:
    return context(of, answers=said, **observed)


@pytest.mark.parametrize(
    ("of", "said", "names"),
    [
        (status(*NODES), with_ack_age(45_000), ["c"]),
        (status(*NODES), with_ack_age(29_000), []),
        (status(*NODES), with_ack_age(45_000, c=NodeAnswers()), []),
        (status(*NODES[:2], record("c", ended=terminated())), with_ack_age(45_000), []),
        (status(*NODES), {"b": answers("b", configs=[config(*"abc")])}, []),
    ],
    ids=["it is", "not for long", "the operator does not hear it either", "it has ended", "no primary"],
)
def test_responding_node_without_recent_acknowledgements_is_listed_as_unheard(
    of: NetworkStatus, said: dict[str, NodeAnswers], names: list[str]
) -> None:
    ctx = context_with(of, said)
    assert [one.name for one in nodes_unheard_by_primary(ctx, view(ctx), ctx.status.nodes)] == names


def test_node_outside_the_configuration_is_not_listed_as_unheard() -> None:
    reported = with_ack_age(45_000)
    for name in "ab":
        one = reported[name]
        assert one.consensus is not None
        reported[name] = replace(one, consensus=replace(one.consensus, configs=(config("a", "b"),)))
    ctx = context_with(status(*NODES), reported)
    assert nodes_unheard_by_primary(ctx, view(ctx), ctx.status.nodes) == []


def test_unheard_node_appears_in_the_evidence_and_the_next_step(wording) -> None:
    of = status(*NODES, configuration=configuration(*"abc"))
    first = context_with(of, with_ack_age(0))
    first.status.quorum = judge_quorum(first, view(first), judge_service_loss(first, view(first)))
    ctx = context_with(first.status, with_ack_age(45_000), after=60)
    service_view = view(ctx)
    update_quorum_records(ctx, service_view, judge_service_loss(ctx, service_view))
    assert ctx.status.quorum.verdict is Verdict.DEGRADED
    details = {one.node: one.detail for one in ctx.status.quorum.evidence}
    assert [node for node, detail in details.items() if detail] == ["c"]
    assert details == wording
    summary = summarize(ctx, service_view, None, MembershipChanges())
    assert summary.reason == "NodesSilent"
    assert summary.required.kind is ActionKind.FIX_NETWORK
    assert "8081" in summary.next_step
    assert summary.next_step == wording


def summary_after(seconds, responses, nodes=NODES, members="abc", **observed):
    """Return the summary after the nodes have given the same responses for this long."""
    current = status(*nodes, configuration=configuration(*members))
    for after in (0, seconds):
        ctx = context_with(current, responses, after=after, watched_since=at(0), **observed)
        update_quorum_records(ctx, view(ctx), judge_service_loss(ctx, view(ctx)))
        current = ctx.status
    return summarize(ctx, view(ctx), None, MembershipChanges())


def test_node_that_rejects_the_primarys_entries_is_not_a_network_problem(wording):
    """In CCF 7.0.0-dev7, an election timeout can leave a backup that permanently rejects the primary's entries."""
    assert not summary_after(20, with_ack_age(0)).next_step
    summary = summary_after(60, with_ack_age(0))
    assert (summary.required.kind, summary.required.targets) == (ActionKind.REPLACE_NODES, ["c"])
    assert summary.required.command == "kubectl ccf replace bank c -n default"
    assert summary.next_step == wording


@pytest.mark.parametrize(
    "responses", [with_ack_age(10_000), with_ack_age(0, seqno=0)], ids=["old reply", "no reply since the election"]
)
def test_network_is_suspected_without_a_recent_reply_to_the_primary(responses):
    assert summary_after(60, responses).required.kind is ActionKind.FIX_NETWORK


def pods_with(names, **fields_of_b):
    return {name: pod(name) for name in names} | {"b": pod("b", **fields_of_b)}


def with_consensus(responses, **fields):
    """Return the responses with other consensus details from the primary `a`."""
    return responses | {"a": replace(responses["a"], consensus=replace(responses["a"].consensus, **fields))}


@pytest.mark.parametrize("ack_age", [0, 45_000], ids=["rejecting", "disconnected"])
@pytest.mark.parametrize(
    "leaving",
    [
        pytest.param({"pods": pods_with("abc", disruption="EvictionByEvictionAPI")}, id="evicted"),
        pytest.param({"pods": pods_with("abc", deleting=True)}, id="deleted"),
        pytest.param({"nodes": (NODES[0], record("b", joined_at=at(0), stop="Fenced"), NODES[2])}, id="stopped"),
    ],
)
def test_no_replacement_is_advised_while_the_quorum_needs_a_leaving_node(ack_age, leaving):
    assert "ccf replace" not in summary_after(60, with_ack_age(ack_age), **leaving).next_step


def test_no_replacement_is_advised_if_neither_backup_acknowledges_entries():
    acks = {node_id("b"): Ack(20, 45_000), node_id("c"): Ack(20, 0)}
    assert "ccf replace" not in summary_after(60, with_consensus(with_ack_age(0), acks=acks)).next_step


def test_replacement_but_no_deletion_is_advised_while_the_quorum_needs_a_foreign_node():
    """The replies of a foreign node can be rejections too. A replacement stops no node until it has committed."""
    responses = with_ack_age(0)
    del responses["b"]
    responses["a"] = replace(responses["a"], nodes=(NodeRow(node_id("b"), "Trusted", False, {"client": "manual:443"}),))
    next_step = summary_after(60, responses, nodes=(NODES[0], NODES[2])).next_step
    assert "ccf replace" in next_step
    assert "delete pod" not in next_step


@pytest.mark.parametrize(("pending", "is_advised"), [([], True), ([config(*"abc", seqno=19)], False)])
def test_replacement_needs_a_remaining_quorum_in_every_configuration(pending, is_advised):
    responses = with_consensus(
        quorum(*"abcde") | {"c": answers("c", configs=[config(*"abcde")])}, configs=(config(*"abcde"), *pending)
    )
    nodes = [record(name, joined_at=at(0)) for name in "abcde"]
    summary = summary_after(60, responses, nodes, members="abcde", pods=pods_with("abcde", deleting=True))
    assert ("ccf replace" in summary.next_step) is is_advised


def test_unheard_trusted_joiner_is_reported_as_a_network_problem(wording) -> None:
    joiner = NODES[2].model_copy(update={"joined_at": None})
    unopened = service(opened_at=None, status="Opening")
    of = status(*NODES[:2], joiner, service=unopened, quorum=QuorumStatus(verdict=Verdict.HEALTHY))
    ctx = context_with(of, with_ack_age(45_000))
    summary: Summary = summarize(ctx, view(ctx), None, MembershipChanges())
    assert summary.message == wording
    assert "8081" in summary.next_step
    assert summary.next_step == wording


def no_reply(cause=UnresponsiveCause.NO_REPLY):
    return record("c", joined_at=at(0), silence=Silence(since=at(0), cause=cause))


@pytest.mark.parametrize(
    ("node", "observed", "expected"),
    [
        pytest.param(no_reply(), {"syncs": {"c": SyncReport(1)}}, "its process or disk", id="process or frozen disk"),
        pytest.param(no_reply(), {"syncs": {"c": SyncReport(50)}}, "describe pvc", id="disk"),
        pytest.param(
            no_reply(UnresponsiveCause.TIMED_OUT),
            {"syncs": {"c": SyncReport(50, "No response.")}},
            "networkpolicy",
            id="network",
        ),
    ],
)
def test_next_step_names_the_cause_of_a_silence(node, observed, expected, wording):
    summary = summary_after(60, with_ack_age(60_000, c=NodeAnswers()), (*NODES[:2], node), **observed)
    assert expected in summary.next_step
    assert summary.next_step == wording
