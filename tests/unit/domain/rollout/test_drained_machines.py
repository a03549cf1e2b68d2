from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.rollout_status import RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import HighWaterMark, QuorumStatus, Verdict
from ccf_operator.api.status import JoinFailures
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.quorum.disruption_budgets import min_available
from ccf_operator.domain.rollout.drained_machines import describe_obstructed_drain, evictable_nodes
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from ccf_operator.model.txid import TxID
from unit.domain.given import (
    OLD,
    at,
    configuration,
    context,
    machine,
    made_of,
    node_id,
    observation,
    on,
    pending,
    quorum,
    spec,
    status,
    view,
)

ABC = [made_of(name, joined_at=at(0), machine=on(f"m-{name}")) for name in "abc"]
NEW = made_of("n", join_target="a", machine=on("m-n"))
ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted", "n": "Pending"}
WAITS = {**quorum("a", "b", "c", rows=ROWS), "n": pending("n")}


def drain(
    *machines: str,
    nodes: list[NodeRecord] = ABC,
    said: dict[str, NodeAnswers] | None = None,
    verdict: Verdict = Verdict.HEALTHY,
    before: RolloutStatus | None = None,
    after: float = 0,
    evicted: str = "",
    **how: Any,
) -> tuple[Draft, MembershipChanges]:
    """What is decided while these machines are cordoned, and the pods of the nodes `evicted` are about to end."""
    known = status(
        *nodes,
        configuration=configuration("a", "b", "c"),
        quorum=QuorumStatus(verdict=verdict),
        rollout=before,
        high_water_mark=HighWaterMark(tx_id=TxID.parse("2.20"), service=OLD, seen_at=at(0)),
    )
    unplaced = {r.name for r in nodes if r.state is PodState.UNSCHEDULED}
    pods = {
        name: replace(one, machine=None, unschedulable="0/3 nodes") if name in unplaced else one
        for name, one in observation(known).pods.items()
    }
    pods |= {name: replace(pods[name], disruption="EvictionByEvictionAPI") for name in evicted}
    observed_machines = {f"m-{name}": machine(f"m-{name}", cordoned=f"m-{name}" in machines) for name in "abcn"}
    ctx = context(
        known,
        after=after,
        answers=said or quorum("a", "b", "c"),
        spec=spec(rollout=how),
        machines=observed_machines,
        pods=pods,
    )
    return ctx, scale_and_replace_nodes(ctx, view(ctx))


def planned(ctx: Draft) -> int:
    return sum(one.name.startswith("bank-") for one in ctx.status.nodes)


def rollout_of(ctx: Draft) -> RolloutStatus:
    assert ctx.status.rollout is not None
    return ctx.status.rollout


def test_a_node_whose_machine_is_drained_gets_a_successor() -> None:
    ctx, changes = drain("m-b")
    assert planned(ctx) == 1
    assert changes.remove == ()
    assert (rollout_of(ctx).phase, rollout_of(ctx).drained_machines) == (RolloutPhase.STARTING_NODE, ["m-b"])


def test_it_goes_as_the_successor_is_trusted() -> None:
    ctx, changes = drain("m-c", nodes=[*ABC, NEW], said=WAITS)
    assert [one.name for one in changes.trust] == ["n"]
    assert changes.remove == (node_id("c"),)
    assert planned(ctx) == 0


def test_the_primary_goes_last_of_those_whose_machines_are_drained_and_before_nodes_that_are_only_outdated() -> None:
    _, changes = drain("m-a", "m-c", nodes=[*ABC, made_of("n", join_target="b")], said=WAITS)
    assert changes.remove == (node_id("c"),)
    _, changes = drain("m-a", nodes=[*ABC, made_of("n", join_target="b")], said=WAITS, replace=["b", "c"])
    assert changes.remove == (node_id("a"),)


@pytest.mark.parametrize("verdict", [Verdict.DEGRADED, Verdict.SUSPECTED, Verdict.UNKNOWN])
def test_nothing_is_replaced_where_the_network_is_not_well(verdict: Verdict) -> None:
    ctx, changes = drain("m-b", verdict=verdict)
    assert (planned(ctx), changes.remove, rollout_of(ctx).phase) == (0, (), RolloutPhase.WAITING)


def test_a_drain_that_is_cancelled_is_taken_back_before_the_successor_is_trusted() -> None:
    begun, _ = drain("m-b")
    ctx, changes = drain(nodes=[*ABC, NEW], said=WAITS, before=rollout_of(begun))
    assert (changes.trust, changes.remove) == ((), ())
    assert [one.name for one in ctx.status.nodes if one.stop is not None] == ["n"]
    assert rollout_of(ctx).phase is RolloutPhase.COMPLETE


def test_a_backup_that_is_about_to_end_gets_a_successor_at_once_and_goes_before_others() -> None:
    ctx, _ = drain(evicted="c")
    assert planned(ctx) == 1
    assert "EvictionByEvictionAPI" in ctx.status.model_dump_json()
    _, changes = drain("m-b", nodes=[*ABC, NEW], said=WAITS, evicted="c")
    assert changes.remove == (node_id("c"),)


def test_no_node_is_started_or_trusted_for_the_sake_of_a_primary_that_is_about_to_end(wording) -> None:
    assert planned(drain(evicted="a")[0]) == 0
    ctx, changes = drain("m-a", nodes=[*ABC, NEW], said=WAITS, evicted="a")
    assert (changes.trust, changes.remove, rollout_of(ctx).phase) == ((), (), RolloutPhase.WAITING)
    assert rollout_of(ctx).message == wording


UNPLACED = NEW.model_copy(update={"machine": None, "state": PodState.UNSCHEDULED, "state_since": at(0)})


def test_what_stands_in_the_way_of_a_drain_is_named(wording) -> None:
    ctx, _ = drain("m-b", nodes=[*ABC, UNPLACED], after=20)
    assert rollout_of(ctx).phase is RolloutPhase.WAITING
    assert all(data in rollout_of(ctx).message for data in ("m-b", "0/3 nodes"))
    assert rollout_of(ctx).message == wording


def test_a_node_that_gives_up_meanwhile_does_not_stop_it() -> None:
    begun, _ = drain("m-b")
    ended = {"evidence": "ContainerTerminated", "at": at(9), "exit_code": 134, "message": "abort"}
    gone = made_of("c", joined_at=at(0), machine=on("m-c"), ended=ended)
    ctx, _ = drain("m-b", nodes=[*ABC[:2], gone], before=rollout_of(begun), verdict=Verdict.DEGRADED, after=10)
    assert (rollout_of(ctx).phase, rollout_of(ctx).failure) == (RolloutPhase.WAITING, None)


def least(ctx: Draft) -> int | None:
    return min_available(ctx.status, evictable_nodes(ctx))


def test_one_may_be_evicted_while_no_machine_is_seen_to_be_drained_unless_the_spec_says_otherwise() -> None:
    assert least(drain()[0]) == 2
    assert least(drain(evictions="AfterReplacement")[0]) == 3


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_network_without_a_node_to_spare_has_none_evicted(nodes: int) -> None:
    few = ABC[:nodes]
    known = status(*few, configuration=configuration(*(record.name for record in few)))
    assert least(context(known, spec=spec(nodes=nodes), machines={})) == nodes


@pytest.mark.parametrize("nodes", [1, 2])
def test_the_quorum_is_kept_even_if_no_replacement_is_possible(nodes: int, wording) -> None:
    failed = JoinFailures(count=3, last_at=at(0))
    known = status(*ABC[:nodes], configuration=configuration(*"ab"[:nodes]), join_failures=failed)
    ctx = context(known, spec=spec(nodes=nodes), machines={"m-a": machine("m-a", cordoned=True)})
    assert least(ctx) == nodes
    assert describe_obstructed_drain(ctx) == wording


def test_no_node_is_evicted_that_is_replaced_first() -> None:
    assert least(drain("m-b")[0]) == 3
    assert least(drain("m-b", nodes=[*ABC, UNPLACED], after=20)[0]) == 3


@pytest.mark.parametrize("paused", [False, True])
def test_none_is_evicted_while_a_trusted_node_has_not_caught_up(paused: bool) -> None:
    known = status(*ABC[:2], NEW, configuration=configuration("a", "b", "n"))
    assert least(context(known, spec=spec(rollout={"paused": paused}), machines={})) == 3


def test_one_may_be_evicted_where_nothing_replaces_it_first() -> None:
    assert least(drain("m-b", paused=True)[0]) == 2


@pytest.mark.parametrize(
    ("state", "kept"), [("NotCreated", 2), ("Unscheduled", 2), ("Attaching", 2), ("Pulling", 2), ("Staging", 3)]
)
def test_no_drain_waits_for_a_new_node_that_does_not_come_but_for_one_that_reads_a_long_ledger(
    state: str, kept: int, wording
) -> None:
    stuck = NEW.model_copy(update={"state": PodState(state), "state_since": at(0)})
    ctx, _ = drain("m-b", nodes=[*ABC, stuck], after=200)
    assert least(ctx) == kept
    assert rollout_of(ctx).message == wording


def test_nor_for_one_that_runs_and_that_the_primary_never_hears_of() -> None:
    lost = NEW.model_copy(update={"state": PodState.RUNNING, "state_since": at(0), "unregistered_since": at(0)})
    assert least(drain("m-b", nodes=[*ABC, lost], after=179)[0]) == 3
    assert least(drain("m-b", nodes=[*ABC, lost], after=180)[0]) == 2


def test_nor_where_no_node_of_the_spec_may_be_started() -> None:
    newer = [one.model_copy(update={"ccf_version": "7.0.20"}) for one in ABC]
    refused = context(
        status(*newer, configuration=configuration("a", "b", "c")),
        spec=spec(image="ccf:8"),
        machines={"m-b": machine("m-b", cordoned=True)},
    )
    assert least(refused) == 2


def test_nor_for_the_next_where_several_have_failed() -> None:
    failures = JoinFailures(count=3, last_at=at(0))
    ctx = context(status(*ABC, configuration=configuration("a", "b", "c"), join_failures=failures))
    assert least(ctx) == 2


def test_where_machines_cannot_be_read_no_drain_is_seen_and_none_held_up() -> None:
    ctx = context(status(*ABC, configuration=configuration("a", "b", "c")), machines=None)
    assert least(ctx) == 2
