from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.deletion_status import DeletionReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.deletions import (
    Deletion,
    can_be_read,
    deletion_blocking_recovery,
    deletion_events,
    find_deletion,
    in_the_way,
)
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ClaimView, PersistentVolumeView, PodView
from ccf_operator.domain.presentation.message import Message, Step, for_members
from ccf_operator.domain.presentation.phase_summary import add_deletion_advice
from ccf_operator.model import labels, names
from support.domain.given import (
    START,
    attempt,
    candidate,
    claim,
    configuration,
    context,
    ended_container,
    machine,
    pod,
    record,
    status,
    terminated,
    volume,
)

RETAIN = PersistentVolumeView("pv-v-a", "uid-pv", "Retain", claim=("default", "v-a"), claim_uid="uid-v-a")
DELETE = replace(RETAIN, reclaim_policy="Delete")
TERMINATING = claim("v-a", deleting=True)
RETAIN_COMMAND = """kubectl patch pv pv-v-a -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'"""
REBIND_COMMAND = """kubectl patch pv pv-v-a --type json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'"""


def running(**fields: Any) -> NetworkStatus:
    """Return a status with the node a, on the PVC v-a and the PersistentVolume pv-v-a."""
    known = volume("v-a", persistent_volume="pv-v-a", persistent_volume_uid="uid-pv")
    known_of = {"volumes": [known], "configuration": configuration("a"), **fields}
    return status(record("a"), **known_of)


def context_with(
    found: ClaimView | None, pv: PersistentVolumeView | None = RETAIN, of: Any = None, **fields: Any
) -> Draft:
    claims = {"v-a": found} if found is not None else {}
    return context(of or running(), claims=claims, persistent_volumes={"pv-v-a": pv} if pv else {}, **fields)


def test_no_deletion_is_reported_for_a_bound_pvc() -> None:
    for pv in (RETAIN, DELETE, None):
        assert find_deletion(context_with(claim("v-a"), pv)) is None


@pytest.mark.parametrize(
    ("found", "pv", "reason", "remedy"),
    [
        pytest.param(
            TERMINATING, DELETE, DeletionReason.CLAIMS_TERMINATING, RETAIN_COMMAND, id="a claim and its volume go"
        ),
        pytest.param(
            TERMINATING, None, DeletionReason.CLAIMS_TERMINATING, RETAIN_COMMAND, id="a claim goes, who knows more"
        ),
        pytest.param(
            TERMINATING, RETAIN, DeletionReason.CLAIMS_TERMINATING, "ccf replace", id="a claim goes, its volume stays"
        ),
        pytest.param(None, RETAIN, DeletionReason.VOLUMES_MISSING, REBIND_COMMAND, id="gone, and its volume there"),
        pytest.param(None, None, DeletionReason.VOLUMES_MISSING, None, id="both gone"),
        pytest.param(claim("v-a", phase="Lost"), None, DeletionReason.VOLUMES_MISSING, "", id="volume gone"),
        pytest.param(
            claim("v-a"), replace(RETAIN, deleting=True), DeletionReason.VOLUMES_TERMINATING, "", id="volume goes"
        ),
        pytest.param(
            claim("v-a", uid="new", phase="Pending"), RETAIN, DeletionReason.CLAIMS_REPLACED, REBIND_COMMAND, id="waits"
        ),
        pytest.param(
            claim("v-a", uid="new", phase="Pending"),
            replace(RETAIN, claim_uid=None),
            DeletionReason.CLAIMS_REPLACED,
            None,
            id="about to be bound",
        ),
        pytest.param(
            claim("v-a", uid="new", volume_name="pv-x"), RETAIN, DeletionReason.CLAIMS_REPLACED, None, id="elsewhere"
        ),
    ],
)
def test_deleted_pvc_or_volume_is_reported_with_its_remedy(
    found: ClaimView | None, pv: PersistentVolumeView | None, reason: DeletionReason, remedy: str | None, wording
) -> None:
    """`remedy` is the command in the advice, empty for advice without a command, and None for no advice."""
    taken = find_deletion(context_with(found, pv))
    assert taken is not None
    assert taken.reason is reason
    assert "v-a" in taken.message
    assert bool(taken.remedy) is (remedy is not None)
    assert remedy is None or remedy in taken.remedy
    assert (taken.message, taken.remedy) == wording


def test_terminating_host_is_reported_and_does_not_block_a_recovery(wording) -> None:
    goes = {"m1": machine("m1", deleting=True)}
    on = context_with(claim("v-a"), pods={"a": pod("a")}, machines=goes)
    taken = find_deletion(on)
    assert taken is not None
    assert taken.reason is DeletionReason.MACHINES_TERMINATING
    assert "m1" in taken.message
    assert taken.message == wording
    assert "kubectl get node m1 -o yaml" in taken.remedy
    assert find_deletion(context_with(claim("v-a"), pods={"a": pod("a", machine="m2")}, machines=goes)) is None
    assert find_deletion(context_with(claim("v-a"), pods={"a": pod("a")}, machines={"m1": machine("m1")})) is None
    gone = context_with(None, None, pods={"a": pod("a")}, machines=goes)
    both = find_deletion(gone)
    assert both is not None
    assert both.reason is DeletionReason.VOLUMES_MISSING
    assert both.remedy
    assert deletion_blocking_recovery(gone, ["v-a"]) is None, "as if no machine went"


def test_terminating_namespace_takes_precedence_over_other_deletions(wording) -> None:
    taken = find_deletion(context_with(TERMINATING, DELETE, namespace_terminating=True))
    assert taken is not None
    assert taken.reason is DeletionReason.NAMESPACE_TERMINATING
    assert "pv-v-a" in taken.message
    assert taken.message == wording
    assert RETAIN_COMMAND in taken.remedy


def test_missing_pvc_is_reported_only_if_a_recovery_needs_it() -> None:
    gone = {"volumes": [volume("v-a"), volume("v-b")]}
    removed = status(record("a", ended=terminated()), configuration=configuration("b"), **gone)
    assert find_deletion(context_with(None, None, removed)) is None
    wanted = status(record("a", ended=terminated()), attempt=attempt(candidate("a")), **gone)
    assert find_deletion(context_with(None, None, wanted)) is not None
    excluded = attempt(candidate("a", result=CandidateResult.EXCLUDED))
    assert (
        find_deletion(context_with(None, None, status(record("a", ended=terminated()), attempt=excluded, **gone)))
        is None
    )
    unborn = running(volumes=[volume("v-a", uid=None)])
    assert find_deletion(context_with(None, None, unborn)) is None


def test_deletion_event_is_repeated_only_for_additional_objects() -> None:
    taken = find_deletion(context_with(TERMINATING, DELETE))
    assert taken is not None
    assert [event.reason for event in deletion_events(None, taken)] == ["ClaimsTerminating"]
    assert not [*deletion_events(taken.reported(), taken)]
    assert [*deletion_events(taken.reported(), replace(taken, objects=taken.objects | {"v-b"}))]


def test_recovery_waits_if_no_volume_is_readable_but_one_may_return() -> None:
    assert deletion_blocking_recovery(context_with(TERMINATING), ["v-a"]) is not None
    assert deletion_blocking_recovery(context_with(None), ["v-a"]) is not None
    assert deletion_blocking_recovery(context_with(claim("v-a")), ["v-a"]) is None
    assert deletion_blocking_recovery(context_with(None, None), ["v-a"]) is None, (
        "an attempt tells that nothing is left"
    )
    assert deletion_blocking_recovery(context_with(claim("v-a"), namespace_terminating=True), ["v-a"]) is not None
    both = running(volumes=[volume("v-a"), volume("v-b")])
    ctx = context(both, claims={"v-a": TERMINATING, "v-b": claim("v-b")})
    assert deletion_blocking_recovery(ctx, ["v-a", "v-b"]) is None
    assert [can_be_read(ctx, name) for name in ("v-a", "v-b", "v-c")] == [False, True, False]


def test_deletion_advice_is_appended_to_the_required_member_action() -> None:
    taken = Deletion(DeletionReason.CLAIMS_TERMINATING, frozenset(), "", RETAIN_COMMAND)
    members = for_members(ActionKind.TRUST_OR_REMOVE_NODES, Step("members: propose"), command="kubectl ccf trust bank")
    asked = add_deletion_advice(members, taken)
    assert asked.next_step.startswith("members: propose")
    assert RETAIN_COMMAND in asked.next_step
    assert asked.required == members.required
    assert add_deletion_advice(Message(), taken).next_step == RETAIN_COMMAND
    assert add_deletion_advice(Message(), None).next_step == ""


def test_terminating_pvc_is_reported_while_its_pod_runs() -> None:
    ctx = context_with(TERMINATING, DELETE, pods={"a": pod("a")})
    assert find_deletion(ctx) is not None


@pytest.mark.parametrize(
    ("other", "pv", "in_way"),
    [
        pytest.param(claim("v-b", deleting=True), "pv-v-b", [], id="its claim goes, and is made anew"),
        pytest.param(None, "pv-v-b", [], id="its claim is gone, and is made anew"),
        pytest.param(claim("v-b", uid="new"), "pv-v-b", [], id="its new claim is being read"),
        pytest.param(None, None, ["a"], id="it is gone for good"),
        pytest.param(claim("v-b", uid="new", volume_name="pv-x"), "pv-v-b", ["a"], id="another volume bears its claim"),
    ],
)
def test_running_node_need_not_release_its_pvc_while_other_pvcs_are_being_recreated(
    other: ClaimView | None, pv: str | None, in_way: list[str]
) -> None:
    of = status(
        record("a"),
        record("b", ended=terminated()),
        volumes=[
            volume("v-a", persistent_volume="pv-v-a", retained_since=START),
            volume("v-b", persistent_volume="pv-v-b", retained_since=START),
        ],
    )
    claims = {"v-a": TERMINATING, **({"v-b": other} if other is not None else {})}
    volumes = {"pv-v-a": RETAIN, **({pv: replace(RETAIN, name=pv)} if pv is not None else {})}
    pods = {"a": pod("a", labels={labels.VOLUME: "v-a"})}
    assert in_the_way(context(of, after=60, claims=claims, persistent_volumes=volumes, pods=pods)) == in_way


def test_terminating_pvc_that_holds_a_pod_is_reported_even_if_recovery_does_not_need_it() -> None:
    of = status(record("a", ended=terminated()), volumes=[volume("v-a")])
    held = {"a": pod("a", labels={labels.VOLUME: "v-a"})}
    taken = find_deletion(context_with(TERMINATING, DELETE, of, pods=held))
    assert taken is not None
    assert taken.reason is DeletionReason.CLAIMS_TERMINATING
    assert RETAIN_COMMAND in taken.remedy
    assert find_deletion(context_with(TERMINATING, DELETE, of)) is None
    assert find_deletion(context_with(TERMINATING, RETAIN, of, pods=held)) is not None, (
        "it is kept for some seconds more"
    )


@pytest.mark.parametrize(
    ("found", "pv", "told"),
    [
        pytest.param(claim("v-a", uid="new", phase="Pending"), RETAIN, True, id="made anew, and the status forgets it"),
        pytest.param(claim("v-a", uid="new"), RETAIN, False, id="bound"),
        pytest.param(claim("v-a", uid="new", phase="Pending", deleting=True), RETAIN, False, id="it goes"),
        pytest.param(claim("v-a", uid="new", phase="Pending"), None, False, id="no volume"),
        pytest.param(
            claim("v-a", uid="new", phase="Pending"), replace(RETAIN, claim_uid=None), False, id="about to be bound"
        ),
        pytest.param(
            claim("v-a", uid="new", phase="Pending"), replace(RETAIN, claim=("x", "v-a")), False, id="of another"
        ),
        pytest.param(
            claim("v-a", uid="new", phase="Pending"), replace(RETAIN, deleting=True), False, id="the volume goes"
        ),
    ],
)
def test_pvc_blocked_by_a_stale_claim_ref_is_reported_without_a_status_record(
    found: ClaimView, pv: PersistentVolumeView | None, told: bool
) -> None:
    forgot = status(volumes=[])
    taken = find_deletion(context_with(found, pv, forgot))
    assert (
        taken is not None and REBIND_COMMAND in taken.remedy and taken.reason is DeletionReason.CLAIMS_REPLACED
    ) is told
    older = find_deletion(context_with(found, pv, status(volumes=[volume("v-a", uid=None)])))
    assert (older is not None and REBIND_COMMAND in older.remedy) is told
    ignored = status(volumes=[], ignored=["new"])
    assert find_deletion(context_with(found, pv, ignored)) is None


def pods_in_the_way(spare_claim: ClaimView, *other_pods: PodView, **spare: Any) -> list[str]:
    """Return the pods to delete if node a holds a terminating PVC, and the volume v-b has no node."""
    volumes = [volume("v-a", retained_since=START), volume("v-b", persistent_volume="pv-v-b", **spare)]
    pods = {one.name: one for one in (pod("a", labels={labels.VOLUME: "v-a"}), *other_pods)}
    claims = {"v-a": TERMINATING, "v-b": spare_claim}
    disks = {"pv-v-a": RETAIN, "pv-v-b": replace(RETAIN, name="pv-v-b")}
    of = status(record("a"), volumes=volumes)
    return in_the_way(context(of, after=60, claims=claims, persistent_volumes=disks, pods=pods))


def test_running_node_keeps_its_pvc_while_the_original_pvc_of_a_spare_exists() -> None:
    assert pods_in_the_way(claim("v-b", volume_name=None)) == []


def test_spare_without_a_ledger_or_with_a_replaced_disk_is_not_awaited() -> None:
    assert pods_in_the_way(claim("v-b"), lineage=[]) == ["a"]
    assert pods_in_the_way(claim("v-b"), persistent_volume_uid="uid-of-a-deleted-pv") == ["a"]


def test_recreated_pvc_is_not_awaited_after_its_scan() -> None:
    scanner = pod(names.volume_scanner("bank", "new"), scanner=ended_container(0))
    assert pods_in_the_way(claim("v-b", uid="new"), scanner) == ["a"]
