"""Tests when the Services leave out a node that seems to hang."""

from dataclasses import replace

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.ccf.node_responses import Ack, NodeAnswers
from ccf_operator.domain.governance.endpoint import governance_label_changes
from ccf_operator.domain.quorum.traffic import nodes_for_clients
from ccf_operator.domain.requeue import EAGER, STEADY, requeue_after
from ccf_operator.model import labels
from support.domain import given

COMPLETE = given.quorum("a", "b", "c")["c"]
NOTHING = NodeAnswers(awaited=True)
PARTIAL = replace(COMPLETE, ready_app=None, awaited=True)
INTERRUPTED = replace(COMPLETE, problem="no complete answer within 10 s")
MISSED, HEARD = Ack(20, 6000), Ack(20, 10)


def context(said=NOTHING, ack=MISSED, responding="ab", selected="abc"):
    """Return a network in which the node c has `said` this, and the primary a has this acknowledgement from it."""
    answers = given.quorum("a", "b", "c")
    consensus = answers["a"].consensus
    answers["a"] = replace(answers["a"], consensus=replace(consensus, acks={**consensus.acks, given.node_id("c"): ack}))
    answers = {name: answers[name] if name in responding else NOTHING for name in "ab"} | {"c": said}
    both = {labels.TRAFFIC: "true", labels.GOVERNANCE: "true"}
    pods = {name: given.pod(name, labels=both if name in selected else {}) for name in "abc"}
    nodes = [given.record(name, joined_at=given.START, serving=True) for name in "abc"]
    status = given.status(*nodes, configuration=given.configuration("a", "b", "c"), phase=Phase.RUNNING)
    return given.context(status, pods=pods, answers=answers)


def nodes_for_members(of):
    selected = {name for name, pod in of.observation.pods.items() if labels.GOVERNANCE in pod.labels}
    return selected ^ {change.pod for change in governance_label_changes(of)}


@pytest.mark.parametrize(
    ("situation", "expected"),
    [
        pytest.param({}, "ab", id="missed by the operator and the primary"),
        pytest.param({"ack": Ack(20, 5400)}, "abc", id="busy for 5.4 s"),
        pytest.param({"ack": HEARD}, "abc", id="missed only by the operator"),
        pytest.param({"said": COMPLETE}, "abc", id="missed only by the primary"),
        pytest.param({"said": PARTIAL}, "abc", id="responds in part"),
        pytest.param({"said": INTERRUPTED}, "abc", id="too slow for a whole poll"),
        pytest.param({"ack": Ack(0, 1000)}, "ab", id="no reply to a new primary"),
        pytest.param({"ack": Ack(0, 100)}, "abc", id="election has just ended"),
        pytest.param({"responding": "b", "said": COMPLETE}, "abc", id="slow primary"),
        pytest.param({"responding": "a"}, "abc", id="primary without a visible majority"),
        pytest.param({"responding": ""}, "abc", id="operator is cut off"),
    ],
)
def test_node_loses_its_traffic_only_if_the_operator_and_the_primary_miss_it(situation, expected):
    of = context(**situation)
    assert nodes_for_clients(of) == nodes_for_members(of) == set(expected)


@pytest.mark.parametrize(
    ("situation", "expected"),
    [
        pytest.param({"said": COMPLETE}, "abc", id="responds"),
        pytest.param({"said": PARTIAL}, "abc", id="begins to respond"),
        pytest.param({"said": INTERRUPTED, "ack": HEARD}, "abc", id="responds slowly"),
        pytest.param({"said": INTERRUPTED}, "ab", id="responded before the hang"),
        pytest.param({"ack": Ack(0, 100)}, "ab", id="election has just ended"),
        pytest.param({"responding": ""}, "ab", id="operator is cut off"),
    ],
)
def test_node_gets_its_traffic_back_only_when_it_responds(situation, expected):
    of = context(selected="ab", **situation)
    assert nodes_for_clients(of) == nodes_for_members(of) == set(expected)


def test_operator_that_is_cut_off_restores_the_labels_of_an_empty_client_service():
    assert nodes_for_clients(context(responding="", selected="")) == set("abc")


@pytest.mark.parametrize(
    ("situation", "expected"),
    [
        pytest.param({"ack": Ack(20, 3000)}, 3.0, id="hung backup"),
        pytest.param({"ack": Ack(0, 250)}, 0.75, id="hung previous primary"),
        pytest.param({"ack": Ack(20, 5999)}, EAGER, id="almost due"),
        pytest.param({"ack": HEARD}, STEADY, id="missed only by the operator"),
        pytest.param({"ack": Ack(20, 3000), "said": COMPLETE}, STEADY, id="responds"),
        pytest.param({"ack": Ack(20, 3000), "selected": "ab"}, STEADY, id="has no traffic"),
        pytest.param({}, STEADY, id="loses its traffic now"),
    ],
)
def test_next_reconcile_is_due_when_the_evidence_will_be_sufficient(situation, expected):
    assert requeue_after(context(**situation)) == expected
