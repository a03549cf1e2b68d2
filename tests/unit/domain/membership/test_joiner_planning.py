from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, LedgerHistory, NodeRecord, PodState, StopReason
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.membership.joiner_planning import PLACING_WAIT, WantedJoiners, next_joiner
from ccf_operator.domain.observation import HostView
from ccf_operator.domain.placement.host_wait import SCHEDULER_WAIT
from ccf_operator.domain.spec_digests import storage_digest
from ccf_operator.domain.steps.joiners import plan_joiners
from ccf_operator.domain.volumes.reuse import free_volumes
from support.domain.given import (
    answers,
    at,
    attempt,
    candidate,
    chosen_node,
    claim,
    configuration,
    context,
    host_record,
    machine,
    record,
    service,
    spec,
    status,
    terminated,
    volume,
)

A = record("a", command=Command.START)
WINNER = chosen_node("a", public_key="key")


def is_free(of: VolumeRecord, *nodes: NodeRecord, **fields: Any) -> bool:
    """Return whether a joiner could use this volume."""
    observed = {key: fields.pop(key) for key in ("claims", "machines", "spec") if key in fields}
    ctx = context(status(*nodes, volumes=[volume("v-a", machine="m9"), of], **fields), **observed)
    return of.name in [found.name for found in free_volumes(ctx)]


def test_volume_is_free_once_all_its_nodes_have_terminated() -> None:
    assert is_free(volume("v-b"), A, record("b", ended=terminated()))
    assert not is_free(volume("v-b"), A, record("b", ended=terminated()), record("b2", volume="v-b"))


def test_the_ledger_of_a_dead_member_is_kept_for_a_recovery() -> None:
    dead = record("b", ended=terminated())
    assert not is_free(volume("v-b"), A, dead, configuration=configuration("a", "b"))
    assert is_free(volume("v-b"), A, dead, configuration=configuration("a"))


def test_volumes_of_losing_candidates_are_free_unless_unreachable_or_timed_out() -> None:
    dead, running = record("b", ended=terminated()), attempt(candidate("b", result="Damaged"))
    assert is_free(volume("v-b"), dead, configuration=configuration("a", "b"), attempt=running)
    for result in ("Unreachable", "TimedOut"):
        assert not is_free(volume("v-b"), dead, attempt=attempt(candidate("b", result=result)))


@pytest.mark.parametrize(
    "claims",
    [
        {},
        {"v-b": claim("v-b", uid="another")},
        {"v-b": claim("v-b", deleting=True)},
        {"v-b": claim("v-b", phase="Pending")},
        {"v-b": claim("v-b", phase="Lost")},
    ],
    ids=["gone", "another", "going", "never bound", "lost"],
)
def test_volume_with_a_missing_replaced_or_unbound_pvc_is_not_free(claims: Any) -> None:
    assert not is_free(volume("v-b"), A, record("b", ended=terminated()), claims=claims)


@pytest.mark.parametrize(
    "machines",
    [{}, {"m2": machine("m2", ready=False)}, {"m2": machine("m2", out_of_service=True)}],
    ids=["gone", "not ready", "out of service"],
)
def test_volume_on_an_unavailable_host_is_not_free(machines: Any) -> None:
    # This also applies when the node that was lost with the host no longer has a record.
    assert is_free(volume("v-b", machine="m2"), A, machines={"m2": machine("m2")})
    assert not is_free(volume("v-b", machine="m2"), A, machines=machines)


def test_volume_that_is_set_aside_or_on_an_occupied_host_is_not_free() -> None:
    held = {"m9": machine("m9")}
    assert not is_free(volume("v-b", machine="m9"), A, machines=held)
    assert is_free(volume("v-b", machine="m9"), A, machines=held, spec=spec(pods={"hostSpread": "Preferred"}))
    assert not is_free(volume("v-b", set_aside="nothing starts on it"), A)


def test_preferred_host_spread_ranks_volumes_on_occupied_hosts_last() -> None:
    volumes = [volume("v-a", machine="m1"), volume("v-b", machine="m2"), volume("v-c", machine="m3")]
    runs = record("b", machine=host_record("m1"), volume="v-d")
    machines = {name: machine(name) for name in ("m1", "m2", "m3")}
    ctx = context(status(runs, volumes=volumes), spec=spec(pods={"hostSpread": "Preferred"}), machines=machines)
    assert [found.name for found in free_volumes(ctx)] == ["v-b", "v-c", "v-a"]


def test_full_volume_is_retried_until_the_spec_requests_larger_volumes() -> None:
    full = JoinFailures(count=1, last_at=at(0), full_volume="v-b")
    then, now = spec(storage={"size": "1Gi"}), spec(storage={"size": "2Gi"})
    of = status(volumes=[volume("v-b", storage=storage_digest(then))], join_failures=full)
    assert [found.name for found in free_volumes(context(of, spec=then))] == ["v-b"]
    assert list(free_volumes(context(of, spec=now))) == []


def test_a_joiner_writes_to_a_new_generation_of_a_free_volume_or_to_a_new_volume() -> None:
    ctx = context(status(A, record("b", ended=terminated()), volumes=[volume("v-a"), volume("v-b")]))
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    ctx.status.nodes[2].machine = host_record("m2")
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    first, second = ctx.status.nodes[2:]
    assert (first.volume, first.generation) == ("v-b", 1)
    assert second.volume not in ("v-a", "v-b")
    assert second.generation == 0


def test_join_address_uses_the_join_port_of_the_target() -> None:
    target = record("a", join_port=8444)
    ctx = context(status(target))
    plan_joiners(ctx, WantedJoiners(1, target, "PEM", ctx.node_spec))
    assert ctx.status.nodes[-1].join_address == "a.bank-nodes.default.svc.cluster.local:8444"


@pytest.mark.parametrize(("snapshot", "planned"), [(None, 0), (40, 1)])
def test_joiner_of_the_next_major_version_waits_for_a_snapshot_on_its_target(
    snapshot: int | None, planned: int
) -> None:
    # Without a snapshot the joiner would exit, and three such failures stop the upgrade.
    written = LedgerVersions(oldest="6.0.28", newest="6.0.28", running="6.0.28")
    nodes = [record(name, ccf_version="ccf-6.0.28") for name in "ab"]
    checks = [LedgerCheck(at=at(0), generation=0, newest_snapshot=seqno) for seqno in (snapshot, 40)]
    volumes = [volume(one.volume, check=check) for one, check in zip(nodes, checks, strict=True)]
    of = status(*nodes, volumes=volumes, service=service(versions=written))
    ctx = context(of, spec=spec(ccfVersion="7.0.22", image="registry.example/app:7.0.22"))
    plan_joiners(ctx, WantedJoiners(1, nodes[0], "PEM", ctx.node_spec))
    assert len(ctx.status.nodes) == 2 + planned


def test_new_volume_waits_until_joiners_on_reused_volumes_are_scheduled() -> None:
    ctx = context(status(A, record("b", ended=terminated()), volumes=[volume("v-a"), volume("v-b")]))
    plan_joiners(ctx, WantedJoiners(2, A, "PEM", ctx.node_spec))
    assert [r.volume for r in ctx.status.nodes[2:]] == ["v-b"]
    ctx.status.nodes[2].machine = A.machine
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    assert [r.generation for r in ctx.status.nodes[2:]] == [1, 0]


def test_wait_for_joiners_on_reused_volumes_has_a_time_limit() -> None:
    ctx = context(status(A, record("b", ended=terminated()), volumes=[volume("v-a"), volume("v-b")]))
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    ctx.status.nodes[2].planned_at = ctx.now - PLACING_WAIT
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    assert len(ctx.status.nodes) == 4


def test_volume_of_a_fenced_node_is_free_once_a_winner_is_chosen() -> None:
    bystander = record("b", stop="Fenced")
    assert not is_free(volume("v-b"), A, bystander, attempt=attempt(candidate("a")))
    assert is_free(volume("v-b"), A, bystander, attempt=attempt(candidate("a"), winner=WINNER))


@pytest.mark.parametrize(("failed", "wait"), [(1, 5), (2, 10), (3, 20), (7, 300), (10**6, 300)])
def test_joiner_backoff_doubles_with_each_failure_up_to_a_limit(failed: int, wait: int) -> None:
    failures = JoinFailures(count=failed, last_at=at(0))

    def plans(after: float, failures: JoinFailures | None) -> bool:
        ctx = context(status(A, join_failures=failures), after=after)
        plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
        return len(ctx.status.nodes) > 1

    assert not plans(wait - 0.1, failures)
    assert plans(wait, failures)
    assert plans(0, None)


def planned_on(*volumes: VolumeRecord, claims: Any, **fields: Any) -> str:
    of = status(A, volumes=[volume("v-a", machine="m9"), *volumes], **fields)
    ctx = context(of, claims={"v-a": claim("v-a"), **claims})
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    return ctx.status.nodes[-1].volume


def test_unbound_volume_with_matching_storage_settings_is_reused_before_a_new_one() -> None:
    unbound = claim("v-x", phase="Pending", volume_name=None)
    of = volume("v-x", (), storage=storage_digest(spec()))
    assert planned_on(of, claims={"v-x": unbound}) == "v-x"
    assert planned_on(of.model_copy(update={"uid": None}), claims={}) == "v-x", "its claim is still to be made"
    assert planned_on(of, claims={}) != "v-x", "its claim is gone"
    assert planned_on(volume("v-x", (), storage="another"), claims={"v-x": unbound}) != "v-x"


def test_set_aside_volume_is_reused_once_three_have_failed_to_start_a_node() -> None:
    aside = [volume(f"v-{n}", (), set_aside="no", unstarted=1 + n) for n in range(3)]
    claims = {of.name: claim(of.name) for of in aside}
    assert planned_on(*aside[:2], claims=claims) not in claims
    assert planned_on(*aside, claims=claims) == "v-0"
    unknown = [volume(f"v-{n}", (), set_aside="it is not known what it holds") for n in range(3)]
    assert planned_on(*unknown, claims=claims) not in claims


def planned_joiner(of: NetworkStatus, **observed: Any) -> NodeRecord | None:
    """Return the next joiner of the first node, or None if it must wait."""
    ctx = context(of, **observed)
    joiner = next_joiner(ctx, WantedJoiners(1, ctx.status.nodes[0], "PEM", ctx.node_spec))
    return joiner.node if joiner is not None else None


def test_volume_that_gets_another_try_is_no_longer_set_aside() -> None:
    aside = [volume(f"v-{n}", (), set_aside="no", unstarted=1 + n) for n in range(3)]
    ctx = context(status(A, volumes=[volume("v-a"), *aside]))
    plan_joiners(ctx, WantedJoiners(1, A, "PEM", ctx.node_spec))
    assert [one.name for one in ctx.status.volumes if one.set_aside is not None] == ["v-1", "v-2"]


@pytest.mark.parametrize(("fresh", "waits"), [(101, False), (None, True)])
def test_joiner_waits_while_another_copies_a_long_ledger(fresh: int | None, waits: bool) -> None:
    joiner = planned_joiner(
        status(A, record("j", join_target="a", history=LedgerHistory(least_snapshot=100, fresh_snapshot=fresh))),
        answers={"a": answers("a", primary="a", last_signed=100)},
        spec=spec(snapshots={"txCount": 100}),
    )
    assert (joiner is None) is waits


@pytest.mark.parametrize(("phase", "waits"), [("Bound", False), ("Pending", True)])
def test_joiner_without_a_free_host_waits_for_the_unbound_pvc_of_a_stopped_joiner(phase: str, waits: bool) -> None:
    stopped = record("j", machine=None, state=PodState.UNSCHEDULED, stop=StopReason.NOT_STARTED)
    joiner = planned_joiner(
        status(A, stopped, volumes=[volume("v-a", machine="m1"), volume("v-j", ())]),
        claims={"v-a": claim("v-a"), "v-j": claim("v-j", phase=phase, volume_name=None)},
        hosts=(HostView("m1", {}),),
    )
    assert (joiner is None) is waits


def test_joiner_whose_volume_must_move_to_another_host_has_a_deadline() -> None:
    joiner = planned_joiner(
        status(A, volumes=[volume("v-a", machine="m1"), volume("v-b", machine="m2")]),
        machines={"m1": machine("m1"), "m2": machine("m2", cordoned=True), "m3": machine("m3")},
        hosts=(HostView("m1", {}), HostView("m3", {})),
    )
    assert joiner is not None
    assert (joiner.volume, joiner.move_deadline) == ("v-b", at(0) + SCHEDULER_WAIT)


@pytest.mark.parametrize(
    ("spares", "machines", "has_deadline"),
    [
        pytest.param([volume("v-b", machine="m2")], None, True, id="the host of its volume is unknown"),
        pytest.param([volume("v-b", machine="m2")], {"m2": machine("m2")}, False, id="that host is available"),
        pytest.param([], None, False, id="its volume is new"),
    ],
)
def test_joiner_has_a_deadline_if_its_volume_might_have_to_move(
    spares: list[VolumeRecord], machines: Any, has_deadline: bool
) -> None:
    joiner = planned_joiner(status(A, volumes=[volume("v-a"), *spares]), machines=machines)
    assert joiner is not None
    assert (joiner.move_deadline is not None) is has_deadline


def test_short_ledger_is_backfilled_if_the_primary_started_from_a_snapshot() -> None:
    primary = answers("a", primary="a", last_signed=20)
    assert primary.state is not None
    primary = replace(primary, state=replace(primary.state, startup_seqno=10))
    serving = [record(name, serving=True, joined_at=at(0)) for name in "ab"]
    joiner = planned_joiner(status(*serving), answers={"a": primary})
    assert joiner is not None
    assert joiner.backfill is not None


def test_short_ledger_is_not_backfilled_if_a_snapshot_only_skips_an_earlier_service() -> None:
    serving = [record(name, serving=True, joined_at=at(0)) for name in "ab"]
    recovered = status(*serving, service=service(recovery_count=1, create_tx_id="4.10"))
    joiner = planned_joiner(recovered, answers={"a": answers("a", primary="a", last_signed=20)})
    assert joiner is not None
    assert joiner.history is not None
    assert joiner.backfill is None
