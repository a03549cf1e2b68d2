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
from support.domain.given import (
    OLD,
    at,
    configuration,
    context,
    host_record,
    machine,
    node_id,
    observation,
    pending,
    quorum,
    record_with_image,
    spec,
    status,
    view,
)

ABC = [record_with_image(name, joined_at=at(0), machine=host_record(f"m-{name}")) for name in "abc"]
NEW = record_with_image("n", join_target="a", machine=host_record("m-n"))
ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted", "n": "Pending"}
JOINER_PENDING = {**quorum("a", "b", "c", rows=ROWS), "n": pending("n")}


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
    """Run the scaling step while these Kubernetes nodes are cordoned and the pods in `evicted` are being evicted."""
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


def test_node_on_a_drained_host_gets_a_replacement() -> None:
    ctx, changes = drain("m-b")
    assert planned(ctx) == 1
    assert changes.remove == ()
    assert (rollout_of(ctx).phase, rollout_of(ctx).drained_machines) == (RolloutPhase.STARTING_NODE, ["m-b"])


def test_drained_node_is_removed_when_its_replacement_is_trusted() -> None:
    ctx, changes = drain("m-c", nodes=[*ABC, NEW], said=JOINER_PENDING)
    assert [one.name for one in changes.trust] == ["n"]
    assert changes.remove == (node_id("c"),)
    assert planned(ctx) == 0


def test_drained_primary_is_replaced_after_drained_backups_and_before_outdated_nodes() -> None:
    _, changes = drain("m-a", "m-c", nodes=[*ABC, record_with_image("n", join_target="b")], said=JOINER_PENDING)
    assert changes.remove == (node_id("c"),)
    _, changes = drain(
        "m-a", nodes=[*ABC, record_with_image("n", join_target="b")], said=JOINER_PENDING, replace=["b", "c"]
    )
    assert changes.remove == (node_id("a"),)


@pytest.mark.parametrize("verdict", [Verdict.DEGRADED, Verdict.SUSPECTED, Verdict.UNKNOWN])
def test_drained_node_is_not_replaced_while_the_network_is_unhealthy(verdict: Verdict) -> None:
    ctx, changes = drain("m-b", verdict=verdict)
    assert (planned(ctx), changes.remove, rollout_of(ctx).phase) == (0, (), RolloutPhase.WAITING)


def test_cancelled_drain_stops_the_untrusted_replacement() -> None:
    begun, _ = drain("m-b")
    ctx, changes = drain(nodes=[*ABC, NEW], said=JOINER_PENDING, before=rollout_of(begun))
    assert (changes.trust, changes.remove) == ((), ())
    assert [one.name for one in ctx.status.nodes if one.stop is not None] == ["n"]
    assert rollout_of(ctx).phase is RolloutPhase.COMPLETE


def test_backup_that_is_being_evicted_is_replaced_immediately_and_first() -> None:
    ctx, _ = drain(evicted="c")
    assert planned(ctx) == 1
    assert "EvictionByEvictionAPI" in ctx.status.model_dump_json()
    _, changes = drain("m-b", nodes=[*ABC, NEW], said=JOINER_PENDING, evicted="c")
    assert changes.remove == (node_id("c"),)


def test_no_node_is_started_or_trusted_while_the_primary_is_being_evicted(wording) -> None:
    assert planned(drain(evicted="a")[0]) == 0
    ctx, changes = drain("m-a", nodes=[*ABC, NEW], said=JOINER_PENDING, evicted="a")
    assert (changes.trust, changes.remove, rollout_of(ctx).phase) == ((), (), RolloutPhase.WAITING)
    assert rollout_of(ctx).message == wording


UNSCHEDULED = NEW.model_copy(update={"machine": None, "state": PodState.UNSCHEDULED, "state_since": at(0)})


def test_blocked_drain_reports_the_host_and_the_scheduling_error(wording) -> None:
    ctx, _ = drain("m-b", nodes=[*ABC, UNSCHEDULED], after=20)
    assert rollout_of(ctx).phase is RolloutPhase.WAITING
    assert all(data in rollout_of(ctx).message for data in ("m-b", "0/3 nodes"))
    assert rollout_of(ctx).message == wording


def test_node_abort_during_a_drain_does_not_fail_the_rollout() -> None:
    begun, _ = drain("m-b")
    ended = {"evidence": "ContainerTerminated", "at": at(9), "exit_code": 134, "message": "abort"}
    gone = record_with_image("c", joined_at=at(0), machine=host_record("m-c"), ended=ended)
    ctx, _ = drain("m-b", nodes=[*ABC[:2], gone], before=rollout_of(begun), verdict=Verdict.DEGRADED, after=10)
    assert (rollout_of(ctx).phase, rollout_of(ctx).failure) == (RolloutPhase.WAITING, None)


def budget_minimum(ctx: Draft) -> int | None:
    return min_available(ctx.status, evictable_nodes(ctx))


def test_one_eviction_is_allowed_without_a_drain_unless_the_spec_requires_replacement() -> None:
    assert budget_minimum(drain()[0]) == 2
    assert budget_minimum(drain(evictions="AfterReplacement")[0]) == 3


@pytest.mark.parametrize("nodes", [1, 2])
def test_no_eviction_is_allowed_with_fewer_than_three_nodes(nodes: int) -> None:
    few = ABC[:nodes]
    known = status(*few, configuration=configuration(*(record.name for record in few)))
    assert budget_minimum(context(known, spec=spec(nodes=nodes), machines={})) == nodes


@pytest.mark.parametrize("nodes", [1, 2])
def test_the_quorum_is_kept_even_if_no_replacement_is_possible(nodes: int, wording) -> None:
    failed = JoinFailures(count=3, last_at=at(0))
    known = status(*ABC[:nodes], configuration=configuration(*"ab"[:nodes]), join_failures=failed)
    ctx = context(known, spec=spec(nodes=nodes), machines={"m-a": machine("m-a", cordoned=True)})
    assert budget_minimum(ctx) == nodes
    assert describe_obstructed_drain(ctx) == wording


def test_no_eviction_is_allowed_while_a_drained_node_is_being_replaced() -> None:
    assert budget_minimum(drain("m-b")[0]) == 3
    assert budget_minimum(drain("m-b", nodes=[*ABC, UNSCHEDULED], after=20)[0]) == 3


@pytest.mark.parametrize("paused", [False, True])
def test_no_eviction_is_allowed_until_every_trusted_node_has_caught_up(paused: bool) -> None:
    known = status(*ABC[:2], NEW, configuration=configuration("a", "b", "n"))
    assert budget_minimum(context(known, spec=spec(rollout={"paused": paused}), machines={})) == 3


def test_eviction_is_allowed_during_a_drain_if_the_rollout_is_paused() -> None:
    assert budget_minimum(drain("m-b", paused=True)[0]) == 2


@pytest.mark.parametrize(
    ("state", "kept"), [("NotCreated", 2), ("Unscheduled", 2), ("Attaching", 2), ("Pulling", 2), ("Staging", 3)]
)
def test_eviction_is_allowed_if_the_replacement_is_stuck_but_not_while_it_is_staging(
    state: str, kept: int, wording
) -> None:
    stuck = NEW.model_copy(update={"state": PodState(state), "state_since": at(0)})
    ctx, _ = drain("m-b", nodes=[*ABC, stuck], after=200)
    assert budget_minimum(ctx) == kept
    assert rollout_of(ctx).message == wording


def test_eviction_is_allowed_if_the_replacement_stays_unregistered() -> None:
    lost = NEW.model_copy(update={"state": PodState.RUNNING, "state_since": at(0), "unregistered_since": at(0)})
    assert budget_minimum(drain("m-b", nodes=[*ABC, lost], after=179)[0]) == 3
    assert budget_minimum(drain("m-b", nodes=[*ABC, lost], after=180)[0]) == 2


def test_eviction_is_allowed_if_the_image_in_the_spec_is_refused() -> None:
    newer = [one.model_copy(update={"ccf_version": "7.0.20"}) for one in ABC]
    refused = context(
        status(*newer, configuration=configuration("a", "b", "c")),
        spec=spec(image="ccf:8", ccfVersion="6.0.28"),
        machines={"m-b": machine("m-b", cordoned=True)},
    )
    assert budget_minimum(refused) == 2


def test_eviction_is_allowed_after_repeated_join_failures() -> None:
    failures = JoinFailures(count=3, last_at=at(0))
    ctx = context(status(*ABC, configuration=configuration("a", "b", "c"), join_failures=failures))
    assert budget_minimum(ctx) == 2


def test_eviction_is_allowed_if_kubernetes_nodes_cannot_be_read() -> None:
    ctx = context(status(*ABC, configuration=configuration("a", "b", "c")), machines=None)
    assert budget_minimum(ctx) == 2
