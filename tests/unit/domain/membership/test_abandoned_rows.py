from dataclasses import replace

import pytest

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.cli.governance.node_changes import node_changes, row_removals
from ccf_operator.domain.membership.abandoned_rows import ROWS_WORTH_A_VOTE, abandoned_rows
from ccf_operator.domain.presentation.service_summary import ask_to_remove_rows
from ccf_operator.domain.steps.scaling import ensure_nodes
from ccf_operator.model import names
from support.domain.given import UID, configuration, context, node_id, quorum, record, status, terminated, view

NEXT_NODE = 20


def name(number, uid=UID):
    return names.node_name("bank", uid, number)


def row(node, state="Pending"):
    return NodeRow(node_id(node), state, False, {"client": f"{node}.bank-nodes.default.svc.cluster.local:8080"})


def network(*joiners):
    healthy = QuorumStatus(verdict=Verdict.HEALTHY)
    made = status(*map(record, "abc"), *joiners, configuration=configuration(*"abc"), quorum=healthy)
    made.counters.next_node = NEXT_NODE
    return made


@pytest.mark.parametrize(
    ("found", "is_abandoned"),
    [
        pytest.param(row(name(4)), True, id="terminated"),
        pytest.param(row(name(3)), True, id="record-dropped"),
        pytest.param(row(name(5)), False, id="waiting"),
        pytest.param(row(name(4), "Trusted"), False, id="trusted"),
        pytest.param(row(name(NEXT_NODE)), False, id="newer-than-the-status"),
        pytest.param(row(name(3, "another-uid")), False, id="another-network"),
        pytest.param(row("started-by-hand"), False, id="foreign"),
    ],
)
def test_only_rows_of_our_own_terminated_joiners_are_abandoned(found, is_abandoned):
    known = network(record(name(4), ended=terminated()), record(name(5)))
    assert abandoned_rows(known, "bank", UID, [found]) == ((found.node_id,) if is_abandoned else ())


def step_for(rows):
    answers = quorum(*"abc")
    answers["a"] = replace(answers["a"], nodes=tuple(rows))
    ctx = context(network(), answers=answers)
    return ask_to_remove_rows(ctx, ensure_nodes(ctx, view(ctx)))


def test_no_removal_is_proposed_for_only_a_few_abandoned_rows():
    rows = [row(name(number)) for number in range(ROWS_WORTH_A_VOTE - 1)]
    assert step_for(rows) is None
    assert row_removals(network(), "bank", UID, rows) == []


def test_members_are_asked_to_remove_a_batch_and_the_plugin_proposes_it(wording):
    rows = [row(name(number)) for number in range(ROWS_WORTH_A_VOTE)]
    ids = [one.node_id for one in rows]
    step = step_for(rows)
    assert (step.required.kind, step.required.targets) == (ActionKind.TRUST_OR_REMOVE_NODES, ids)
    assert step.required.command == "kubectl ccf trust bank -n default"
    assert step.next_step == wording
    assert row_removals(network(), "bank", UID, rows) == [remove_node(one) for one in ids]
    assert node_changes(network(), dict.fromkeys(ids, "Pending"), "251231000000Z") == []
