"""The Cluster Autoscaler may move a node only while the operator can replace it without the members."""

import pytest

from ccf_operator.api.operator_member_status import AwaitedProposal, OperatorMemberStatus
from ccf_operator.api.placement_status import PlacementStatus
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.domain.rollout.autoscaler import autoscaler_changes
from ccf_operator.model.labels import MANAGES_SAFE_TO_EVICT, SAFE_TO_EVICT
from support.domain.given import attempt, candidate, configuration, context, pod, record, service, spec, status

OURS = {"safe_to_evict": "true", "manages_safe_to_evict": True}
ADD = {SAFE_TO_EVICT: "true", MANAGES_SAFE_TO_EVICT: "true"}
REMOVE = dict.fromkeys(ADD)
VOTE = AwaitedProposal(id="1", what=[], ballots=0)


def changes(annotations, *, paused=False, rebalance=None, **fields):
    known = {
        "configuration": configuration("a"),
        "operator_member": OperatorMemberStatus(usable=True),
        "placement": PlacementStatus(rebalances_by_default=True),
        "quorum": QuorumStatus(verdict=Verdict.HEALTHY),
    }
    ctx = context(
        status(record("a"), record("joiner"), **{**known, **fields}),
        spec=spec(rollout={"paused": paused, "rebalance": rebalance}),
        pods={"a": pod("a", **annotations), "joiner": pod("joiner")},
        machines={},
    )
    return {one.pod: dict(one.annotations) for one in autoscaler_changes(ctx)}


def test_only_trusted_nodes_are_annotated_and_only_once():
    assert changes({}) == {"a": ADD}
    assert changes(OURS) == {}


@pytest.mark.parametrize(
    "why",
    [
        {"operator_member": None},
        {"operator_member": OperatorMemberStatus(usable=False)},
        {"operator_member": OperatorMemberStatus(usable=True, proposal=VOTE)},
        {"quorum": QuorumStatus(verdict=Verdict.DEGRADED)},
        {"attempt": attempt(candidate("a"))},
        {"service": service(opened_at=None)},
        {"paused": True},
        {"rebalance": "Manual"},
    ],
)
def test_the_annotation_is_removed_while_a_node_would_not_be_replaced(why):
    assert changes({}, **why) == {}
    assert changes(OURS, **why) == {"a": REMOVE}


def test_the_annotation_is_removed_from_a_pending_pod():
    assert changes({**OURS, "phase": "Pending"}) == {"a": REMOVE}


def test_a_network_from_an_earlier_release_is_annotated_only_after_it_opts_in():
    assert changes({}, placement=PlacementStatus()) == {}
    assert changes({}, placement=PlacementStatus(request_pending=True)) == {}
    assert changes({}, placement=PlacementStatus(), rebalance="Automatic") == {"a": ADD}


@pytest.mark.parametrize("value", ["true", "false", "on-completion"])
@pytest.mark.parametrize("paused", [False, True])
def test_a_users_value_is_kept(value, paused):
    assert changes({"safe_to_evict": value}, paused=paused) == {}


def test_a_user_takes_over_the_annotation_by_overwriting_it():
    assert changes({**OURS, "safe_to_evict": "false"}) == {"a": {MANAGES_SAFE_TO_EVICT: None}}
