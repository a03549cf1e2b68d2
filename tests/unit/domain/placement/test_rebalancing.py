"""Tests when the operator begins, keeps and abandons a move."""

from typing import Any

import pytest

from ccf_operator.api.node_status import PodState, Staging
from ccf_operator.api.placement_status import NodeMove, PlacementStatus
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import JoinFailures
from ccf_operator.controller.network_object import status_of
from ccf_operator.domain.decide import decide
from ccf_operator.domain.rollout.rebalancing import MAX_FAILURES, updated_placement
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from support.domain import given
from support.domain.given import at, host_record, record_with_image, view
from support.releases.released import read
from unit.domain.placement.placed_network import cluster, placed

NEW_NETWORK = PlacementStatus(rebalances_by_default=True)
MOVING = PlacementStatus(rebalances_by_default=True, move=NodeMove(node="q", domain="Zone", started_at=at(1)))
HOUR = 3600


def next_placement(placement, used="a1 a2 b1", free="a3 c1", *, status=None, rollout=None, spec=None, **fields):
    """Return the placement status that follows `placement`."""
    spec = {"rollout": rollout or {}, **(spec or {})}
    network = placed(used, free, status={"placement": placement, **(status or {})}, spec=spec, **fields)
    return updated_placement(network, view(network))[0]


def joiner(host=None, **fields):
    return [record_with_image("n", planned_at=at(1), machine=host_record(host) if host else None, **fields)]


@pytest.mark.parametrize(
    ("is_new", "rollout", "moves"),
    [
        (True, {}, True),
        (False, {}, False),
        (False, {"rebalance": "Automatic"}, True),
        (True, {"rebalance": "Manual"}, False),
        (False, {"rebalanceRequestedAt": "1"}, True),
        (True, {"rebalance": "Manual", "rebalanceRequestedAt": "1"}, True),
        (True, {"paused": True}, False),
        (False, {"paused": True, "rebalanceRequestedAt": "1"}, False),
        (True, {"replace": ["r"]}, False),
    ],
)
def test_move_begins_only_if_the_rollout_settings_allow_it(is_new, rollout, moves):
    assert (next_placement(PlacementStatus(rebalances_by_default=is_new), rollout=rollout).move is not None) == moves


@pytest.mark.parametrize(
    ("used", "free", "move"),
    [
        ("a1 a2 b1", "c1", ("q", "Zone")),
        ("a1 b1 a2", "c1", ("r", "Zone")),
        ("a1 a2 a3", "b1 c1", ("q", "Zone")),
        ("a1 a2 a2", "a3", ("q", "Host")),
        ("a1 a2 a3", "b1 b2", None),
        ("a1 b1 c1", "d1", None),
        ("a1 a2", "b1", None),
    ],
)
def test_non_primary_node_moves_only_if_that_improves_failure_tolerance(used, free, move):
    found = next_placement(NEW_NETWORK, used, free).move
    assert (found and (found.node, found.domain)) == move


@pytest.mark.parametrize(
    "fields",
    [
        {"status": {"quorum": QuorumStatus(verdict=Verdict.DEGRADED)}},
        {"spec": {"nodes": 5}, "free": "b2 c1 c2"},
        {"spec": {"image": "ccf:8"}},
        {"extra": joiner("a3")},
        {"hosts": None},
    ],
)
def test_no_move_begins_unless_the_network_is_settled(fields):
    assert next_placement(NEW_NETWORK, **fields).move is None


def test_a_move_starts_a_rollout_for_one_node():
    network = placed("a1 a2 a3", "b1 c1", status={"placement": NEW_NETWORK})
    changes = scale_and_replace_nodes(network, view(network))
    assert changes.replacement.old == (given.node_id("q"),)
    assert (len(network.status.nodes), changes.remove) == (4, ())


@pytest.mark.parametrize(
    ("fields", "outcome"),
    [
        ({"extra": joiner("c1")}, "kept"),
        ({"extra": joiner(state=PodState.UNSCHEDULED), "after": 60}, "kept"),
        ({"extra": joiner("c1", state=PodState.PULLING, state_since=at(1)), "after": 400}, "kept"),
        ({"hosts": None}, "kept"),
        ({"rollout": {"paused": True}}, "kept"),
        ({"extra": joiner("a3", pod_uid="staging", staging=Staging(pod_uid="staging"))}, "kept"),
        ({"extra": joiner("a3", pod_uid="own", staging=Staging(pod_uid="staging"))}, "failed"),
        ({"extra": joiner("a3")}, "failed"),
        ({"extra": joiner("b2"), "free": "b2 c1"}, "failed"),
        ({"extra": joiner("_1"), "free": "_1 c1"}, "failed"),
        ({"extra": joiner(state=PodState.UNSCHEDULED), "after": 400}, "failed"),
        ({"extra": joiner(state=PodState.NOT_CREATED), "after": 400}, "failed"),
        ({"extra": joiner("c1", unregistered_since=at(1)), "after": 400}, "failed"),
        ({"status": {"join_failures": JoinFailures(count=3, last_at=at(1))}}, "failed"),
        ({"free": "a3"}, "failed"),
        ({"rollout": {"rebalance": "Manual"}}, "cancelled"),
        ({"rollout": {"replace": ["r"]}}, "cancelled"),
        ({"spec": {"nodes": 5}}, "cancelled"),
    ],
)
def test_move_fails_on_a_bad_placement_and_is_cancelled_by_a_conflicting_spec(fields, outcome):
    found = next_placement(MOVING, **fields)
    assert ("kept" if found.move else "failed" if found.failure else "cancelled") == outcome


def test_a_move_finishes_once_the_new_node_is_trusted_even_if_the_user_opts_out():
    found = next_placement(MOVING, rollout={"rebalance": "Manual"}, extra=joiner("c1"), answers=given.quorum(*"pqrn"))
    assert found.move == MOVING.move


def test_an_automatic_retry_needs_a_change_and_a_delay():
    failed = next_placement(MOVING, extra=joiner("a3"))
    assert next_placement(failed, after=100 * HOUR).move is None
    assert next_placement(failed, free="a3 c1 c2", after=60).move is None
    assert next_placement(failed, free="a3 c1 c2", after=HOUR).move is not None
    assert next_placement(failed, rollout={"rebalanceRequestedAt": "1"}, after=1).move is not None


def test_flapping_zone_causes_a_limited_number_of_moves():
    placement, moves = NEW_NETWORK, 0
    for hour in range(2, 40, 2):
        placement = next_placement(placement, after=hour * HOUR)
        moves += placement.move is not None
        for _ in range(2):
            placement = next_placement(placement, free="a3", after=hour * HOUR + 1)
    assert moves == MAX_FAILURES


def test_a_request_applies_once():
    request = {"rebalanceRequestedAt": "1"}
    finished = next_placement(PlacementStatus(), free="a3", rollout=request)
    assert next_placement(finished, rollout=request).move is None
    assert next_placement(finished).move is None
    assert next_placement(finished, rollout={"rebalanceRequestedAt": "2"}).move is not None


def test_a_request_waits_until_the_kubernetes_nodes_are_listed():
    request = {"rebalanceRequestedAt": "1"}
    assert (
        next_placement(next_placement(PlacementStatus(), rollout=request, hosts=None), rollout=request).move is not None
    )


@pytest.mark.parametrize(("rollout", "moves"), [({}, False), ({"rebalanceRequestedAt": "1"}, True)])
def test_a_network_of_the_previous_release_moves_only_on_request(rollout, moves, monkeypatch):
    status = status_of({"metadata": {}, "status": read("b6311d00", "status/running.json")})
    nodes, volumes = list(status.live_nodes()), list(status.volumes)
    monkeypatch.setattr(given, "node_id", {record.name: record.node_id for record in nodes}.__getitem__)
    for record, host in zip(nodes, ("a1", "a2", "b1"), strict=True):
        record.machine = host_record(host, f"boot-{host}")
    spec = given.spec(image=nodes[0].image, command=nodes[0].entrypoint, rollout=rollout)
    assert status.high_water_mark is not None
    assert status.phase_since is not None
    mark, service = status.high_water_mark.tx_id, status.service
    acks = {record.name: mark.seqno for record in nodes}
    state: dict[str, Any] = {
        "key": service.public_key,
        "commit": str(mark),
        "created": str(service.create_tx_id),
        "acks": acks,
    }
    answers = {n: given.answers(n, configs=[given.config(*acks)], primary=nodes[0].name, **state) for n in acks}
    start = (status.phase_since - given.START).total_seconds()
    hosts = dict(zip(acks, ("a1", "a2", "b1"), strict=True))
    for seconds in range(3):
        observation = given.observation(
            status,
            after=start + seconds,
            spec=spec,
            pods={
                r.name: given.pod(r.name, uid=r.pod_uid, labels=given.labels_of(r), machine=hosts[r.name])
                for r in nodes
            },
            claims={v.name: given.claim(v.name, uid=v.uid, volume_name=v.persistent_volume) for v in volumes},
            answers=answers,
            **cluster("a1 a2 b1 c1"),
        )
        status = decide(observation).status
    condition = next(one for one in status.conditions if one.type == "FailureTolerant")
    assert (condition.status, condition.reason) == ("False", "Rebalancing" if moves else "RebalancePossible")
    assert (status.rollout is not None, len(status.nodes)) == (moves, 3 + moves)
