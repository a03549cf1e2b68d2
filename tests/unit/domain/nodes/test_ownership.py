"""The service has the recorded nodes a, b and c, and one trusted node without a record."""

from dataclasses import replace

import pytest

from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.ccf.node_responses import Ack, NodeRow
from ccf_operator.cli.governance.node_changes import node_changes
from ccf_operator.domain.membership.abandoned_rows import abandoned_rows
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.nodes.ownership import is_own_node
from ccf_operator.domain.presentation.service_summary import nodes_silent
from ccf_operator.domain.quorum.service import RECENT_ACK_MS
from ccf_operator.domain.steps.scaling import ensure_nodes
from ccf_operator.model import names
from support.domain.given import UID, configuration, context, node_id, quorum, record, spec, status, terminated, view

NEXT_NODE = 20
LOST = names.node_name("bank", UID, 3)


def row(name, state="Trusted"):
    """Return the row of node x, which publishes `name`."""
    return NodeRow(node_id("x"), state, False, {"client": f"{name}.bank-nodes.default.svc.cluster.local:8080"})


def network(*others):
    degraded = QuorumStatus(verdict=Verdict.DEGRADED)
    made = status(*map(record, "abc"), *others, configuration=configuration(*"abcx"), quorum=degraded)
    made.counters.next_node = NEXT_NODE
    return made


def observe(name, *, answering="abc", ack=None, nodes=3):
    """Return a reconcile in which node x publishes `name`. Without a name, no node reports the row of x."""
    responses = quorum(*answering, members="abcx")
    leader = responses["a"]
    acks = {**leader.consensus.acks, node_id("x"): ack or Ack(20, 60_000)}
    responses["a"] = replace(leader, nodes=(row(name),) if name else (), consensus=replace(leader.consensus, acks=acks))
    return context(network(), answers=responses, spec=spec(nodes=nodes))


@pytest.mark.parametrize(
    ("name", "is_own"),
    [
        pytest.param(LOST, True, id="record lost"),
        pytest.param("unreached", True, id="record without an ID"),
        pytest.param("manual", False, id="joined by hand"),
        pytest.param("b", False, id="copy of a recorded node's configuration"),
        pytest.param(names.node_name("bank", UID, NEXT_NODE), False, id="number not assigned"),
        pytest.param(names.node_name("bank", "another-uid", 3), False, id="earlier network with the same name"),
    ],
)
def test_the_published_name_proves_that_a_node_is_the_networks_own(name, is_own) -> None:
    unreached = record("unreached").model_copy(update={"node_id": None})
    assert is_own_node(network(unreached), "bank", UID, row(name)) is is_own


def test_a_pending_node_with_the_name_of_a_terminated_joiner_is_not_abandoned() -> None:
    assert abandoned_rows(network(record(LOST, ended=terminated())), "bank", UID, [row(LOST, "Pending")]) == ()


@pytest.mark.parametrize(
    ("name", "nodes", "removed"),
    [(LOST, 3, "x"), (LOST, 2, "xc"), ("manual", 3, ""), ("manual", 2, "c"), (None, 3, ""), (None, 2, "")],
)
def test_only_own_nodes_are_spare_and_the_one_without_a_pod_is_removed_first(name, nodes, removed) -> None:
    ctx = observe(name, nodes=nodes)
    changes = ensure_nodes(ctx, view(ctx))
    assert changes.remove == tuple(map(node_id, removed))
    assert (node_id("x") in changes.spare) is (name == LOST)


@pytest.mark.parametrize(("name", "is_suggested"), [(LOST, True), ("manual", False), (None, False)])
def test_the_next_step_suggests_removing_only_an_own_node(name, is_suggested) -> None:
    ctx = observe(name)
    assert (
        f"remove_node {node_id('x')}" in nodes_silent(ctx, view(ctx), MembershipChanges()).next_step
    ) is is_suggested


def test_the_trust_command_removes_no_node_without_a_record() -> None:
    assert node_changes(network(), {node_id("x"): "Trusted"}, "251231000000Z") == []


@pytest.mark.parametrize(
    ("name", "ack", "primary"),
    [
        pytest.param("manual", Ack(20, 10), "a", id="recent"),
        pytest.param("manual", Ack(20, RECENT_ACK_MS), None, id="old"),
        pytest.param("manual", Ack(0, 10), None, id="reset by an election"),
        pytest.param(LOST, Ack(20, 10), None, id="own node"),
    ],
)
def test_a_recent_acknowledgement_of_a_foreign_node_counts_toward_the_quorum(name, ack, primary) -> None:
    observed = view(observe(name, answering="ab", ack=ack))
    assert observed.primary == primary
    assert observed.is_open() is (primary is not None)
