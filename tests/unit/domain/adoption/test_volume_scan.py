"""Scans of orphaned volumes. Every scan finishes, or fails with a reason."""

import json
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.restore_status import OrphanedVolume
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import read_annotation
from ccf_operator.domain.adoption.volume_scan import UNPLACED, scan_changes, scan_failure, scan_progress
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import AnnotateClaim, DeletePod
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import ClaimView, ContainerView, PodView, ReadProgress, Terminated
from ccf_operator.domain.spec_digests import scanner_digest
from ccf_operator.model import names
from ccf_operator.model.labels import HELPER, ROLE, VOLUME_ANNOTATION, Role
from ccf_operator.model.txid import TxID
from support.domain.given import START, at, claim, context, pod, spec

CLAIM = claim("v-x")
UNREPORTED = ContainerView()
ANNOTATION = {"lineage": [0], "serviceKey": "0" * 64, "serviceCertificate": "PEM", "recoveryCount": 0}
ENDED_AT = at(100)
SCHEDULING_TIMEOUT = UNPLACED.total_seconds()


def scanner(container: ContainerView = UNREPORTED, **fields: Any) -> PodView:
    named = pod(names.volume_scanner("bank", CLAIM.uid), phase="Pending", ccf=UNREPORTED, stage=UNREPORTED)
    return replace(named, labels={ROLE: Role.SCANNER.value, HELPER: Kind.SCANNER}, scanner=container, **fields)


def exited_with(message: dict[str, Any] | str) -> ContainerView:
    text = message if isinstance(message, str) else json.dumps(message)
    return ContainerView(terminated=Terminated(0, message=text, finished_at=ENDED_AT))


def failure_after(scanner: PodView | None, seconds: float, of: ClaimView = CLAIM) -> str | None:
    """Return why the scan has failed `seconds` after it was first requested, or None."""
    ctx = context(
        NetworkStatus(),
        after=seconds,
        pods={scanner.name: scanner} if scanner is not None else {},
        claims={of.name: of},
        spec=spec(recovery={"startDeadline": "3m", "candidateDeadline": "5m"}),
    )
    return scan_failure(ctx, of, START)


@pytest.mark.parametrize(
    ("scanner", "limit", "data"),
    [
        (None, 180, ""),
        (scanner(), 180, "3m"),
        (scanner(ContainerView(waiting_reason="ImagePullBackOff")), 180, "ImagePullBackOff"),
        (scanner(phase="Failed"), 180, "Failed"),
        (scanner(unschedulable="no machine has the volume"), SCHEDULING_TIMEOUT, "no machine has the volume"),
        (scanner(ContainerView(running=True, started_at=at(40))), 1840, ""),
        (scanner(ContainerView(running=True)), 1800, ""),
        (scanner(exited_with({"annotation": ANNOTATION, "problems": []})), 280, ""),
    ],
    ids=[
        "no pod can be made",
        "its machine is silent",
        "no image",
        "refused by its kubelet",
        "no machine",
        "hangs",
        "hangs, and nobody knows since when",
        "nothing can be written onto the claim",
    ],
)
def test_stuck_scan_times_out_with_a_reason(scanner: PodView | None, limit: float, data: str, wording) -> None:
    assert failure_after(scanner, limit) is None
    reason = failure_after(scanner, limit + 1)
    assert reason
    assert data in reason
    assert reason == wording


@pytest.mark.parametrize(
    ("message", "why"),
    [
        ({"annotation": None, "problems": ["no generation of any ledger"]}, "no generation of any ledger"),
        ("Traceback: MemoryError", "Traceback"),
        ("", ""),
    ],
    ids=["it shows nothing", "it crashed", "it was killed"],
)
def test_scan_that_exits_without_an_annotation_fails_immediately(
    message: dict[str, Any] | str, why: str, wording
) -> None:
    reason = failure_after(scanner(exited_with(message)), 0)
    assert reason
    assert why in reason
    assert reason == wording


def test_interrupted_scanner_is_replaced_while_the_operator_still_waits() -> None:
    ended = Terminated(255, "Unknown", finished_at=ENDED_AT)
    interrupted = scanner(ContainerView(terminated=ended), phase="Failed", spec_digest=SPEC_DIGEST)
    assert [type(it) for it in scan_changes(scanning(interrupted, 161).observation, [CLAIM])] == [DeletePod]
    assert failure_after(interrupted, 161) is None
    assert failure_after(interrupted, 181)


def test_scan_of_a_pvc_that_is_being_deleted_fails_immediately(wording) -> None:
    reason = failure_after(None, 0, of=replace(CLAIM, deleting=True))
    assert reason
    assert reason == wording


RUNNING_SCANNER = scanner(ContainerView(running=True, started_at=START))


def test_scan_times_out_only_when_it_stops_making_progress(wording) -> None:
    known = OrphanedVolume(name=CLAIM.name, uid=CLAIM.uid, reading_since=START)
    for after in range(0, 10_000, 290):
        ctx = scanning(RUNNING_SCANNER, after, read={RUNNING_SCANNER.name: ReadProgress(after, 10_000)})
        known.read = scan_progress(ctx.observation, CLAIM, known)
        assert scan_failure(ctx, CLAIM, START, known.read) is None
    stuck = scanning(RUNNING_SCANNER, 9_860 + 301, read={RUNNING_SCANNER.name: ReadProgress(9_860, 10_000)})
    reason = scan_failure(stuck, CLAIM, START, scan_progress(stuck.observation, CLAIM, known))
    assert reason
    assert reason == wording


def scanning(of: PodView, after: float, **fields: Any) -> Draft:
    recovery = {"startDeadline": "3m", "candidateDeadline": "5m"}
    known: dict[str, Any] = {"spec": spec(recovery=recovery), "stage_image": "operator:1"}
    return context(NetworkStatus(), after=after, pods={of.name: of}, claims={CLAIM.name: CLAIM}, **{**known, **fields})


SPEC_DIGEST = scanner_digest(spec(), "operator:1")


@pytest.mark.parametrize(
    ("of", "after", "makes_way"),
    [
        (scanner(spec_digest=SPEC_DIGEST), 180, False),
        (scanner(spec_digest=SPEC_DIGEST), 181, True),
        (scanner(spec_digest=SPEC_DIGEST, unschedulable="no room"), 10**6, False),
        (scanner(spec_digest="another"), 1, True),
        (replace(RUNNING_SCANNER, spec_digest="another"), 10**6, False),
        (scanner(exited_with("Killed")), 280, False),
        (scanner(exited_with("Killed")), 281, True),
        (scanner(exited_with({"annotation": None, "problems": ["none"]})), 10**6, False),
    ],
    ids=[
        "starts", "does not start", "waits for a machine", "was made of another spec", "reads already",
        "was killed just now", "was killed a while ago", "has read that there is nothing",
    ],
)  # fmt: skip
def test_stuck_outdated_or_killed_scanner_is_replaced(of: PodView, after: float, makes_way: bool) -> None:
    ctx = scanning(of, after)
    assert (DeletePod(pod=of.name, uid=of.uid) in scan_changes(ctx.observation, [CLAIM])) is makes_way


@pytest.mark.parametrize(("key", "counts"), [("0" * 64, [0]), ("f" * 64, [])], ids=["the same service", "a later one"])
def test_scanned_recovery_count_overrides_the_annotation_for_the_same_service(key: str, counts: list[int]) -> None:
    written = {**ANNOTATION, "serviceKey": key, "recoveryCount": 5, "highWaterMark": "2.9"}
    annotated = replace(CLAIM, annotations={VOLUME_ANNOTATION: json.dumps(written)})
    ctx = scanning(scanner(exited_with({"annotation": ANNOTATION, "problems": []})), 200)
    changes = scan_changes(ctx.observation, [annotated])
    updates = [read_annotation(effect.annotation) for effect in changes if isinstance(effect, AnnotateClaim)]
    found = [(known.recovery_count, known.service_key, known.high_water_mark) for known in updates if known]
    assert found == [(count, key, TxID(2, 9)) for count in counts]
