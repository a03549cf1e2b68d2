"""When and how the operator reports nodes that run but do not respond."""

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
from support.domain.given import answers, at, context, ended_container, machine, pending, pod, record, status

REPORT_DELAY = REPORTED_AFTER.total_seconds()
TIMED_OUT = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.TIMED_OUT, "connection timed out"))
REPLY_PENDING = NodeAnswers(problem="it has been asked, and has not answered yet")
NO_REPLY = NodeAnswers(
    reached=True, node_id="ab" * 32, silence=ConnectionFailure(UnresponsiveCause.NO_REPLY, "connected, then nothing")
)


def reconcile(of: NetworkStatus, said: NodeAnswers | None, after: float, **observed: Any) -> Draft:
    ctx = context(of, after=after, answers={} if said is None else {"a": said}, **observed)
    update_records(ctx)
    return ctx


def first_node(ctx: Draft) -> NodeRecord:
    return ctx.status.nodes[0]


def test_known_node_is_reported_thirty_seconds_after_it_stops_responding(wording) -> None:
    first = reconcile(status(record("a")), TIMED_OUT, 100)
    assert first_node(first).silence is not None
    assert first_node(first).note is None
    later = reconcile(first.status, TIMED_OUT, 100 + REPORT_DELAY)
    assert is_unresponsive(first_node(later), later.now)
    assert "10.0.0.1:8443" in first_node(later).note
    assert "connection timed out" in first_node(later).note
    assert first_node(later).note == wording
    assert unresponsive_nodes(later.status.nodes, later.now) == [first_node(later)]
    observed = reconcile(later.status, answers("a"), 101 + REPORT_DELAY)
    assert (first_node(observed).silence, first_node(observed).note) == (None, None)
    again = reconcile(observed.status, TIMED_OUT, 102 + REPORT_DELAY)
    assert not is_unresponsive(first_node(again), again.now), "each unresponsive period is timed separately"


def test_new_node_is_not_recorded_as_unresponsive_during_startup() -> None:
    of = status(record("a", node_id=None))
    assert first_node(reconcile(of, TIMED_OUT, REPORT_DELAY - 1)).silence is None
    found = reconcile(of, TIMED_OUT, REPORT_DELAY)
    silence = first_node(found).silence
    assert silence is not None
    assert silence.since == at(0), "since its container runs"
    assert is_unresponsive(first_node(found), found.now)


def test_node_is_not_reported_as_unresponsive_until_the_cause_is_known() -> None:
    of = status(record("a", node_id=None))
    found = reconcile(of, REPLY_PENDING, 10 * REPORT_DELAY)
    assert not is_unresponsive(first_node(found), found.now)
    found = reconcile(found.status, TIMED_OUT, 10 * REPORT_DELAY + 2)
    assert is_unresponsive(first_node(found), found.now)
    kept = reconcile(found.status, REPLY_PENDING, 10 * REPORT_DELAY + 3)
    assert first_node(kept).silence == first_node(found).silence, "the last cause stands while it is asked again"


@pytest.mark.parametrize(
    ("said", "silent"),
    [
        (TIMED_OUT, True),
        (REPLY_PENDING, True),
        (NO_REPLY, True),
        (None, False),
        (pending("a"), False),
        (answers("a"), False),
        (NodeAnswers(impostor=True, problem="it is another"), False),
        (NodeAnswers(reached=True, node_id="ab" * 32, problem="/node/state: status 500"), False),
    ],
    ids=["no way", "not yet", "mute", "not asked", "joiner", "member", "impostor", "it answers errors"],
)
def test_node_is_unresponsive_only_if_it_was_queried_and_sent_no_reply(said: NodeAnswers | None, silent: bool) -> None:
    assert (first_node(reconcile(status(record("a")), said, 100)).silence is not None) == silent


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
def test_unresponsive_state_is_cleared_unless_the_pod_runs_and_has_an_address(pod_view: PodView) -> None:
    silent = reconcile(status(record("a")), TIMED_OUT, 100)
    assert first_node(reconcile(silent.status, TIMED_OUT, 200, pods={"a": pod_view})).silence is None


@pytest.mark.parametrize(
    ("machines", "ready"),
    [({"m1": machine()}, True), ({"m1": machine(ready=False)}, False), (None, None)],
)
def test_host_readiness_is_recorded_for_an_unresponsive_node(machines: Any, ready: bool | None) -> None:
    silence = first_node(reconcile(status(record("a")), TIMED_OUT, 100, machines=machines)).silence
    assert silence is not None
    assert silence.machine_ready is ready


@pytest.mark.parametrize(
    ("machines", "is_called_running", "blames_host"),
    [
        pytest.param({"m1": machine()}, True, False, id="Ready"),
        pytest.param({"m1": machine(ready=False)}, False, True, id="not Ready"),
        pytest.param(None, False, False, id="Nodes cannot be read"),
    ],
)
def test_node_is_called_running_only_if_its_kubernetes_node_is_ready(
    machines: Any, is_called_running: bool, blames_host: bool
) -> None:
    text = describe_unresponsive(first_node(reconcile(status(record("a")), TIMED_OUT, 100, machines=machines)))
    assert ("running" in text) == is_called_running
    assert ("Kubernetes node m1 is not Ready" in text) == blames_host


def test_cause_is_cleared_when_the_address_changes() -> None:
    first = reconcile(status(record("a")), TIMED_OUT, 100)
    moved = reconcile(first.status, REPLY_PENDING, 140, pods={"a": pod("a", ip="fd00::7")})
    silence = first_node(moved).silence
    assert silence is not None
    assert (silence.address, silence.cause) == ("[fd00::7]:8443", None)


def test_summary_names_the_first_three_unresponsive_nodes_and_counts_the_rest(wording) -> None:
    of = status(*(record(n) for n in "abcde"))
    refused = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.REFUSED, "connection refused"))
    for after in (100, 100 + REPORT_DELAY):
        ctx = context(of, after=after, answers={**dict.fromkeys("acde", TIMED_OUT), "b": refused})
        update_records(ctx)
        of = ctx.status
    summary = describe_all_unresponsive(unresponsive_nodes(of.nodes, ctx.now))
    assert [node.name for node in of.nodes if describe_unresponsive(node) in summary] == ["a", "b", "c"]
    assert "connection refused" in describe_unresponsive(of.nodes[1])
    assert summary == wording
    assert describe_all_unresponsive([]) == ""
