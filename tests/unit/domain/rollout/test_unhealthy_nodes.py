from dataclasses import replace

import pytest

from ccf_operator.api.node_status import Unhealthy, UnhealthyReason
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long, judge_health
from support.domain.given import OLD, at, context, node_id, quorum, record, status, view, volume


@pytest.mark.parametrize(("rotten", "unhealthy"), [("", ""), ("b", "b"), ("a", ""), ("ab", "")])
def test_damaged_ledger_makes_a_node_unhealthy_only_if_the_primary_has_an_intact_one(
    rotten: str, unhealthy: str
) -> None:
    nodes, rot = [record(name) for name in "abc"], LedgerCheck(at=at(0), generation=0, damage="rot")
    volumes = [volume(one.volume, check=rot if one.name in rotten else None) for one in nodes]
    ctx = context(status(*nodes, volumes=volumes), answers=quorum("a", "b", "c"))
    for judged, health in judge_health(ctx, view(ctx)):
        judged.unhealthy = health
    assert "".join(one.name for one in ctx.status.nodes if one.unhealthy) == unhealthy


@pytest.mark.parametrize(("lag", "replaced"), [(0, False), (4, False), (5, True), (9, True)])
def test_lagging_node_is_not_replaced_while_its_lag_shrinks(lag: int, replaced: bool) -> None:
    responses = quorum("a", "b", "c")
    consensus, commit = responses["a"].consensus, responses["a"].commit
    assert consensus is not None
    assert commit is not None
    acks = {**consensus.acks, node_id("c"): replace(consensus.acks[node_id("c")], seqno=commit.seqno - lag)}
    responses["a"] = replace(responses["a"], consensus=replace(consensus, acks=acks))
    slow = record("c", unhealthy=Unhealthy(reason=UnhealthyReason.LAGGING, since=at(-3600), lag=5))
    mark = HighWaterMark(tx_id=commit, service=OLD, seen_at=at(0))
    ctx = context(status(record("a"), record("b"), slow, high_water_mark=mark), answers=responses)
    for judged, health in judge_health(ctx, view(ctx)):
        judged.unhealthy = health
    assert is_unhealthy_for_long(ctx, ctx.status.nodes[2]) is replaced


@pytest.mark.parametrize(("wrong", "unhealthy"), [("", ""), ("a", "a"), ("b", "b"), ("ab", ""), ("abc", "")])
def test_clock_skew_makes_a_node_unhealthy_only_if_most_clocks_are_correct(wrong: str, unhealthy: str) -> None:
    nodes = [record(name) for name in "abc"]
    checks = {n: LedgerCheck(at=at(0), generation=0, clock_skew_seconds=-900 if n in wrong else None) for n in "abc"}
    volumes = [volume(one.volume, check=checks[one.name]) for one in nodes]
    ctx = context(status(*nodes, volumes=volumes), answers=quorum("a", "b", "c"))
    for judged, health in judge_health(ctx, view(ctx)):
        judged.unhealthy = health
    assert "".join(one.name for one in ctx.status.nodes if one.unhealthy) == unhealthy


@pytest.mark.parametrize(("checked", "replaced"), [(-3601, False), (-60, True)])
def test_clock_skew_must_be_measured_twice_before_a_replacement(checked: int, replaced: bool) -> None:
    node = record("a", unhealthy=Unhealthy(reason=UnhealthyReason.CLOCK_SKEWED, since=at(-3600)))
    check = LedgerCheck(at=at(checked), generation=0, clock_skew_seconds=900)
    ctx = context(status(node, volumes=[volume(node.volume, check=check)]), answers=quorum("a"))
    assert is_unhealthy_for_long(ctx, node) is replaced
