from typing import Any

import pytest

from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import find_deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import AnnotateClaim, DeletePod, Effect, PublishEvent, ReleasePod, RemoveFinalizer
from ccf_operator.domain.observation import ContainerView, PersistentVolumeView, PodView
from ccf_operator.domain.steps.kubernetes_objects import terminate_network
from ccf_operator.model import labels, names
from support.domain.given import (
    OLD,
    attempt,
    candidate,
    claim,
    context,
    ended_container,
    machine,
    pod,
    record,
    status,
    terminated,
)

STUCK = {"ccf": ContainerView(), "stage": ContainerView(waiting_reason="ImagePullBackOff")}


def delete_network(*pods: PodView, **observed: Any) -> Draft:
    ctx = context(
        status(record("a"), record("b", ended=terminated())), pods={p.name: p for p in pods}, deleting=True, **observed
    )
    terminate_network(ctx, find_deletion(ctx))
    return ctx


def deletion_effects(*pods: PodView, **observed: Any) -> list[Effect]:
    return pod_and_finalizer_effects(delete_network(*pods, **observed))


def pod_and_finalizer_effects(ctx: Draft) -> list[Effect]:
    return [effect for effect in ctx.effects if not isinstance(effect, AnnotateClaim | PublishEvent)]


def test_running_pod_is_deleted_and_released_only_after_it_terminates() -> None:
    assert deletion_effects(pod("a")) == [DeletePod("a", "uid-a")]
    assert deletion_effects(pod("a", deleting=True)) == []
    assert deletion_effects(pod("a", deleting=True, ccf=ended_container(0))) == [ReleasePod("a", "uid-a")]


def test_network_finalizer_is_removed_when_no_owned_pod_has_a_finalizer() -> None:
    assert deletion_effects() == [RemoveFinalizer()]
    assert deletion_effects(pod("a", finalizers=())) == [RemoveFinalizer()]
    assert deletion_effects(pod("a", owner_uid="another network")) == [RemoveFinalizer()]


def test_pod_on_an_unavailable_host_is_released_immediately() -> None:
    for machines in ({"m1": machine(ready=False)}, {"m1": machine(out_of_service=True)}, {}, None):
        assert ReleasePod("a", "uid-a") in deletion_effects(pod("a", deleting=True), machines=machines)


def test_pod_that_never_started_is_released_if_unscheduled_or_failed() -> None:
    assert ReleasePod("a", "uid-a") in deletion_effects(pod("a", machine=None, **STUCK))
    assert deletion_effects(pod("a", deleting=True, **STUCK)) == []
    assert deletion_effects(pod("a", deleting=True, phase="Failed", **STUCK)) == [ReleasePod("a", "uid-a")]


def test_pod_without_a_node_record_is_also_deleted() -> None:
    assert deletion_effects(pod("x")) == [DeletePod("x", "uid-x")]


def test_deletion_stops_every_node_and_emits_one_event() -> None:
    ctx = delete_network(pod("a"))
    assert ctx.status.phase is Phase.DELETING
    assert {r.name: r.stop for r in ctx.status.nodes} == {"a": "Deleted", "b": "Deleted"}
    again = context(ctx.status, pods={"a": pod("a", deleting=True)}, after=60, deleting=True)
    terminate_network(again, find_deletion(again))
    assert again.status == ctx.status
    assert [event.reason for event in again.status.pending_events] == ["Deleting"]


def test_deletion_during_a_recovery_deletes_the_candidate_pods() -> None:
    ctx = context(
        status(record("r-a", attempt=1), attempt=attempt(candidate("a"))), pods={"r-a": pod("r-a")}, deleting=True
    )
    terminate_network(ctx, find_deletion(ctx))
    assert pod_and_finalizer_effects(ctx) == [DeletePod("r-a", "uid-r-a")]


def test_deletion_clears_the_governance_status() -> None:
    people = MembersStatus(active=1, total=2, not_active=["bob"])
    ctx = context(status(record("a"), governance=GovernanceStatus(service=OLD, members=people)))
    terminate_network(ctx, find_deletion(ctx))
    assert ctx.status.governance is None


@pytest.mark.parametrize(
    ("policy", "fields", "waits"),
    [
        ("Delete", {}, True),
        ("Retain", {}, False),
        ("Delete", {"machine": None}, False),
        ("Delete", {"deleting": True}, False),
    ],
)
def test_the_network_stays_while_a_scanner_protects_a_ledger(policy, fields, waits) -> None:
    found = claim("v-x", deleting=True)
    scanner = pod(names.volume_scanner("bank", found.uid), finalizers=(), **fields)
    volumes = {"pv-v-x": PersistentVolumeView("pv-v-x", "uid-pv", policy)}
    draft = delete_network(scanner, claims={"v-x": found}, persistent_volumes=volumes)
    assert pod_and_finalizer_effects(draft) == ([] if waits else [RemoveFinalizer()])
    assert (f"delete pod {scanner.name}" in draft.status.next_step) is waits


def test_terminated_pod_is_not_released_if_that_would_delete_its_ledger() -> None:
    holder = pod("a", deleting=True, ccf=ended_container(0), labels={labels.VOLUME: "v-a"})
    assert deletion_effects(holder, claims={"v-a": claim("v-a", deleting=True)}) == []


@pytest.mark.parametrize("container", ["ccf", "stage"])
def test_failed_pod_is_not_released_while_a_container_runs(container: str) -> None:
    containers = {**STUCK, container: ContainerView(running=True)}
    assert deletion_effects(pod("a", deleting=True, phase="Failed", **containers)) == []
