from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.domain.cluster.pod_release import PROPAGATION, claim_held_by, hinders_recreation, pods_holding_claims
from ccf_operator.domain.effects import ReleasePod
from ccf_operator.domain.nodes.records import pod_changes
from ccf_operator.domain.observation import PersistentVolumeView, PodView
from ccf_operator.model import labels, names
from support.domain.given import (
    at,
    claim,
    context,
    ended_container,
    observation,
    pod,
    record,
    spec,
    status,
    terminated,
    volume,
)

RETAIN = PersistentVolumeView("pv-v-a", "uid-pv", "Retain")
DELETE = replace(RETAIN, reclaim_policy="Delete")


def holder(**fields: Any) -> PodView:
    return pod("a", ccf=ended_container(), labels={labels.VOLUME: "v-a"}, **fields)


def is_pod_held(found: dict[str, PersistentVolumeView | None], *, since: float | None = 0, **observed: Any) -> bool:
    """Return whether a pod that uses the terminating PVC v-a is still held after ten seconds."""
    known = volume("v-a", retained_since=at(since) if since is not None else None)
    of = status(record("a", ended=terminated()), volumes=[known])
    claims = {"v-a": claim("v-a", deleting=True)}
    observed = {"claims": claims, "persistent_volumes": found, **observed}
    return claim_held_by(observation(of, after=10, **observed), holder()) is not None


@pytest.mark.parametrize(
    ("found", "is_kept"),
    [
        pytest.param({"pv-v-a": RETAIN}, False, id="it stays"),
        pytest.param({"pv-v-a": DELETE}, True, id="it goes along"),
        pytest.param({"pv-v-a": replace(RETAIN, reclaim_policy="Recycle")}, True, id="it is wiped"),
        pytest.param({"pv-v-a": replace(RETAIN, deleting=True)}, True, id="it is being deleted itself"),
        pytest.param({"pv-v-a": None}, True, id="it is gone"),
        pytest.param({}, True, id="it could not be read"),
    ],
)
def test_pod_holds_a_terminating_pvc_unless_the_volume_is_retained(
    found: dict[str, PersistentVolumeView | None], is_kept: bool
) -> None:
    assert is_pod_held(found) is is_kept


def test_retain_policy_is_trusted_only_after_the_propagation_delay() -> None:
    assert is_pod_held({"pv-v-a": RETAIN}, since=None)
    assert is_pod_held({"pv-v-a": RETAIN}, since=10.1 - PROPAGATION.total_seconds())
    assert not is_pod_held({"pv-v-a": RETAIN}, since=10 - PROPAGATION.total_seconds())


@pytest.mark.parametrize(
    "observed",
    [
        pytest.param({"claims": {"v-a": claim("v-a")}}, id="the claim stays"),
        pytest.param({"claims": {}}, id="it is gone already"),
        pytest.param({"claims": {"v-a": claim("v-a", deleting=True, volume_name=None)}}, id="it has no volume"),
        pytest.param(
            {"namespace_terminating": True, "spec": spec(deletionProtection=False)},
            id="somebody has deleted the namespace",
        ),
    ],
)
def test_pod_is_not_held_if_that_would_protect_no_ledger(observed: dict[str, Any]) -> None:
    assert not is_pod_held({"pv-v-a": DELETE}, **observed)


@pytest.mark.parametrize("deleting", [True, False])
def test_protected_network_holds_its_ledgers_in_a_terminating_namespace(deleting: bool) -> None:
    claims = {"v-a": claim("v-a", deleting=deleting)}
    observed = {"namespace_terminating": True, "spec": spec(), "claims": claims}
    assert is_pod_held({"pv-v-a": DELETE}, **observed)
    assert not is_pod_held({"pv-v-a": RETAIN}, **observed)


def test_scanner_pod_also_holds_a_terminating_pvc() -> None:
    found = claim("v-a", deleting=True)
    scanner = pod(names.volume_scanner("bank", found.uid), labels={})
    observed = observation(status(), claims={"v-a": found}, persistent_volumes={"pv-v-a": DELETE})
    assert claim_held_by(observed, scanner) == found


@pytest.mark.parametrize(
    ("deleting", "found", "goes"),
    [(True, DELETE, False), (True, RETAIN, True), (False, DELETE, False)],
)
def test_terminated_pod_is_released_so_that_the_pvc_of_a_retained_volume_can_be_recreated(
    deleting: bool, found: PersistentVolumeView, goes: bool
) -> None:
    """The PVC can be recreated only after the pod is gone."""
    of = status(record("a", ended=terminated()), volumes=[volume("v-a", retained_since=at(0))])
    claims, volumes = {"v-a": claim("v-a", deleting=deleting)}, {"pv-v-a": found}
    ctx = context(of, after=10, pods={"a": holder()}, claims=claims, persistent_volumes=volumes)
    assert hinders_recreation(ctx.observation, holder()) is goes
    assert (ReleasePod("a", "uid-a") in pod_changes(ctx)) is goes


@pytest.mark.parametrize("fields", [{"stop": "Fenced"}, {"stop": "Retired"}, {"stop": None, "deleting": True}])
def test_pod_is_not_released_if_that_would_delete_its_ledger(fields: dict[str, Any]) -> None:
    of = status(record("a", ended=terminated(), stop=fields["stop"]))
    held = holder(deleting=fields.get("deleting", False))
    claims = {"v-a": claim("v-a", deleting=True)}
    ctx = context(of, pods={"a": held}, claims=claims, persistent_volumes={"pv-v-a": DELETE})
    assert list(pod_changes(ctx)) == []
    ctx = context(of, pods={"a": held}, persistent_volumes={"pv-v-a": DELETE})
    assert list(pod_changes(ctx)) == [ReleasePod("a", "uid-a")]


def test_retain_policy_of_an_unrecorded_pvc_is_trusted_immediately() -> None:
    claims = {"v-a": claim("v-a", uid="another", deleting=True)}
    assert not is_pod_held({"pv-v-a": RETAIN}, since=None, claims=claims)


def test_pod_of_another_network_is_not_held() -> None:
    pods = {"a": holder(owner_uid="another network")}
    assert pods_holding_claims(observation(status(), pods=pods, claims={"v-a": claim("v-a", deleting=True)})) == {}
