import json
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.adoption.orphaned_volumes import scans_of_orphaned_volumes
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import DeletePod, RecreateClaim, ScanVolume
from ccf_operator.domain.membership.deleted_claims import claim_changes
from ccf_operator.domain.observation import ContainerView, PersistentVolumeView, PodView, Terminated
from ccf_operator.domain.steps.records import update_claims
from ccf_operator.model import names
from ccf_operator.model.labels import ROLE, Role
from support.domain.given import (
    UID,
    attempt,
    candidate,
    claim,
    context,
    ended_container,
    pod,
    record,
    status,
    terminated,
    volume,
)

VOLUME = PersistentVolumeView(
    "pv-v-a", "uid-pv", "Retain", False, ("default", "v-a"), "uid-v-a", "fast", "10Gi", ("ReadWriteOnce",)
)
NEW = claim("v-a", uid="uid-new")
MATCHING = {"networks": [UID], "volumes": ["v-a"], "generations": [1, 0]}


def recorded(**fields: Any) -> VolumeRecord:
    """Return a volume record in which generations 0 and 1 are allocated, and 0 holds the ledger."""
    return volume(
        "v-a", **{"persistent_volume": "pv-v-a", "persistent_volume_uid": "uid-pv", **fields}, next_generation=2
    )


def scanner_with(shown: object, **fields: Any) -> PodView:
    message = json.dumps({"annotation": None, "manifests": shown, "problems": []})
    ended = ContainerView(terminated=Terminated(0, message=message))
    return pod(
        names.volume_scanner("bank", "uid-new"), **{"labels": {ROLE: Role.SCANNER.value}, "scanner": ended, **fields}
    )


def reconcile(
    of: VolumeRecord | None = None, found: PersistentVolumeView | None = VOLUME, *pods: PodView, **observed: Any
) -> Draft:
    observed = {"claims": {"v-a": NEW}, "persistent_volumes": {"pv-v-a": found} if found else {}, **observed}
    written = observed.pop("status", status(record("a", ended=terminated()), volumes=[of or recorded()]))
    ctx = context(written, pods={p.name: p for p in pods}, **observed)
    update_claims(ctx)
    ctx.add(*scans_of_orphaned_volumes(ctx), *claim_changes(ctx))
    return ctx


def test_persistent_volume_of_a_pvc_is_recorded() -> None:
    [found] = reconcile(recorded(persistent_volume=None), claims={"v-a": claim("v-a")}).status.volumes
    assert (found.persistent_volume, found.persistent_volume_uid) == ("pv-v-a", "uid-pv")


def test_deleted_pvc_is_recreated_for_its_persistent_volume() -> None:
    assert reconcile(claims={}).effects == [RecreateClaim("v-a", "pv-v-a", "fast", "10Gi", ("ReadWriteOnce",))]


@pytest.mark.parametrize(
    ("of", "found", "observed"),
    [
        pytest.param(recorded(), VOLUME, {"claims": {"v-a": claim("v-a")}}, id="it is there"),
        pytest.param(recorded(), VOLUME, {"claims": {"v-a": NEW}}, id="one of its name is there"),
        pytest.param(recorded(uid=None), VOLUME, {}, id="it was never made"),
        pytest.param(recorded(lineage=()), VOLUME, {}, id="it holds nothing"),
        pytest.param(recorded(persistent_volume=None), VOLUME, {}, id="its volume is not known"),
        pytest.param(recorded(), None, {}, id="its volume is gone, or cannot be read"),
        pytest.param(recorded(), replace(VOLUME, uid="another"), {}, id="its volume is another"),
        pytest.param(recorded(), replace(VOLUME, deleting=True), {}, id="its volume goes"),
        pytest.param(recorded(), replace(VOLUME, claim=("default", "x")), {}, id="its volume was given away"),
        pytest.param(recorded(), VOLUME, {"namespace_terminating": True}, id="the namespace goes"),
    ],
)
def test_pvc_is_not_recreated_if_that_is_unnecessary_or_unsafe(
    of: VolumeRecord, found: PersistentVolumeView | None, observed: dict[str, Any]
) -> None:
    assert not [e for e in reconcile(of, found, **{"claims": {}, **observed}).effects if isinstance(e, RecreateClaim)]


def test_recreated_pvc_is_scanned_before_use(wording) -> None:
    ctx = reconcile()
    assert ctx.effects == [ScanVolume("v-a", "uid-new")]
    assert ctx.status.volumes[0].uid == "uid-v-a"
    assert ctx.claim("v-a") is None
    assert ctx.status.volumes[0].note == wording
    assert reconcile(None, VOLUME, scanner_with(MATCHING, scanner=ContainerView(running=True))).effects == []


def test_recreated_pvc_is_accepted_if_the_scan_matches_the_record() -> None:
    going_on = attempt(candidate("a"), candidate("b"))
    of = status(record("a", ended=terminated()), volumes=[recorded()], attempt=going_on)
    ctx = reconcile(None, VOLUME, scanner_with(MATCHING), status=of)
    assert (ctx.status.volumes[0].uid, ctx.status.volumes[0].note) == ("uid-new", None)
    assert ctx.status.attempt is not None
    assert [c.claim_uid for c in ctx.status.attempt.candidates] == ["uid-new", "uid-v-b"]


@pytest.mark.parametrize(
    "shown",
    [
        pytest.param({"networks": [], "volumes": [], "generations": []}, id="empty"),
        pytest.param(None, id="not read"),
        pytest.param({**MATCHING, "networks": ["another"]}, id="another network"),
        pytest.param({**MATCHING, "networks": [UID, "another"]}, id="two networks"),
        pytest.param({**MATCHING, "volumes": ["v-b"]}, id="another volume"),
        pytest.param({**MATCHING, "generations": [1]}, id="no ledger"),
        pytest.param({**MATCHING, "generations": [2, 1, 0]}, id="a generation too many"),
    ],
)
def test_recreated_pvc_is_not_used_if_the_scan_does_not_match(shown: object, wording) -> None:
    ctx = reconcile(None, VOLUME, scanner_with(shown))
    assert ctx.status.volumes[0].uid == "uid-v-a"
    assert ctx.status.volumes[0].note
    assert ctx.status.volumes[0].note == wording


@pytest.mark.parametrize(
    ("of", "found", "observed"),
    [
        pytest.param(recorded(), VOLUME, {"claims": {"v-a": replace(NEW, volume_name="pv-x")}}, id="elsewhere"),
        pytest.param(recorded(), replace(VOLUME, uid="x"), {}, id="a volume of the same name"),
        pytest.param(recorded(persistent_volume=None), VOLUME, {}, id="nobody knows which it had"),
        pytest.param(recorded(), VOLUME, {"claims": {"v-a": replace(NEW, phase="Pending")}}, id="not bound"),
        pytest.param(recorded(), VOLUME, {"claims": {"v-a": replace(NEW, deleting=True)}}, id="goes, too"),
        pytest.param(recorded(), VOLUME, {"status": status(record("a"), volumes=[recorded()])}, id="a node runs"),
    ],
)
def test_ineligible_recreated_pvc_is_neither_scanned_nor_used(
    of: VolumeRecord, found: PersistentVolumeView, observed: dict[str, Any], wording
) -> None:
    """The PVC stays unused even if a scan report matches the record."""
    ctx = reconcile(of, found, scanner_with(MATCHING), **observed)
    assert ctx.status.volumes[0].uid == "uid-v-a"
    assert ctx.status.volumes[0].note
    assert ctx.status.volumes[0].note == wording
    assert not [e for e in ctx.effects if isinstance(e, ScanVolume)]


def test_scanner_with_another_owner_is_ignored() -> None:
    assert reconcile(None, VOLUME, scanner_with(MATCHING, owner_uid="another")).status.volumes[0].uid == "uid-v-a"


@pytest.mark.parametrize("container", [ContainerView(), ended_container(137)], ids=["before its start", "running"])
def test_an_evicted_scanner_is_replaced(container: ContainerView) -> None:
    evicted = scanner_with(MATCHING, phase="Failed", reason="Evicted", scanner=container)
    ctx = reconcile(None, VOLUME, evicted, after=3600)
    assert ctx.status.volumes[0].uid == "uid-v-a"
    assert ctx.effects == [DeletePod(pod=evicted.name, uid=evicted.uid)]


def test_a_scanner_that_found_other_data_is_not_replaced() -> None:
    assert reconcile(None, VOLUME, scanner_with({**MATCHING, "networks": ["another"]}), after=3600).effects == []
