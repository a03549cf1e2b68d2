from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import find_deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import AnnotateClaim, DeletePod, Effect, PublishEvent, ReleasePod, RemoveFinalizer
from ccf_operator.domain.observation import ContainerView, PersistentVolumeView, PodView
from ccf_operator.domain.steps.network_deletion import terminate_network
from ccf_operator.model import names
from unit.domain.given import (
    OLD,
    attempt,
    candidate,
    claim,
    context,
    end,
    ended_container,
    machine,
    pod,
    record,
    status,
)

STUCK = {"ccf": ContainerView(), "stage": ContainerView(waiting_reason="ImagePullBackOff")}


def down(*pods: PodView, **observed: Any) -> Draft:
    ctx = context(
        status(record("a"), record("b", ended=end())), pods={p.name: p for p in pods}, deleting=True, **observed
    )
    terminate_network(ctx, find_deletion(ctx))
    return ctx


def asked(*pods: PodView, **observed: Any) -> list[Effect]:
    return to_pods(down(*pods, **observed))


def to_pods(ctx: Draft) -> list[Effect]:
    return [effect for effect in ctx.effects if not isinstance(effect, AnnotateClaim | PublishEvent)]


def test_a_running_node_is_ended_and_its_end_waited_for() -> None:
    assert asked(pod("a")) == [DeletePod("a", "uid-a")]
    assert asked(pod("a", deleting=True)) == []
    assert asked(pod("a", deleting=True, ccf=ended_container(0))) == [ReleasePod("a", "uid-a")]


def test_nothing_is_left_when_no_pod_is_held() -> None:
    assert asked() == [RemoveFinalizer()]
    assert asked(pod("a", finalizers=())) == [RemoveFinalizer()]
    assert asked(pod("a", owner_uid="another network")) == [RemoveFinalizer()]


def test_a_pod_on_a_machine_that_does_not_work_is_let_go_at_once() -> None:
    for machines in ({"m1": machine(ready=False)}, {"m1": machine(out_of_service=True)}, {}, None):
        assert ReleasePod("a", "uid-a") in asked(pod("a", deleting=True), machines=machines)


def test_a_pod_that_never_got_so_far_does_not_hang() -> None:
    assert ReleasePod("a", "uid-a") in asked(pod("a", machine=None, **STUCK))
    assert asked(pod("a", deleting=True, **STUCK)) == []
    assert asked(pod("a", deleting=True, phase="Failed", **STUCK)) == [ReleasePod("a", "uid-a")]


def test_pods_that_are_not_on_record_are_taken_down_too() -> None:
    assert asked(pod("x")) == [DeletePod("x", "uid-x")]


def test_it_is_said_and_nothing_runs_on() -> None:
    ctx = down(pod("a"))
    assert ctx.status.phase is Phase.DELETING
    assert {r.name: r.stop for r in ctx.status.nodes} == {"a": "Deleted", "b": "Deleted"}
    again = context(ctx.status, pods={"a": pod("a", deleting=True)}, after=60, deleting=True)
    terminate_network(again, find_deletion(again))
    assert again.status == ctx.status
    assert [event.reason for event in again.status.pending_events] == ["Deleting"]


def test_in_the_middle_of_a_recovery_too() -> None:
    ctx = context(
        status(record("r-a", attempt=1), attempt=attempt(candidate("a"))), pods={"r-a": pod("r-a")}, deleting=True
    )
    terminate_network(ctx, find_deletion(ctx))
    assert to_pods(ctx) == [DeletePod("r-a", "uid-r-a")]


def test_members_are_not_waited_for_any_more() -> None:
    people = MembersStatus(active=1, total=2, not_active=["bob"])
    ctx = context(status(record("a"), governance=GovernanceStatus(service=OLD, members=people)))
    terminate_network(ctx, find_deletion(ctx))
    assert ctx.status.governance is None


@pytest.mark.parametrize(
    ("policy", "fields", "waits"),
    [("Delete", {}, True), ("Retain", {}, False), ("Delete", {"machine": None}, False)],
)
def test_the_network_stays_while_a_scanner_protects_a_ledger(policy, fields, waits) -> None:
    found = claim("v-x", deleting=True)
    scanner = pod(names.volume_scanner("bank", found.uid), finalizers=(), **fields)
    volumes = {"pv-v-x": PersistentVolumeView("pv-v-x", "uid-pv", policy)}
    draft = down(scanner, claims={"v-x": found}, persistent_volumes=volumes)
    assert to_pods(draft) == ([] if waits else [RemoveFinalizer()])
    assert (f"delete pod {scanner.name}" in draft.status.next_step) is waits
