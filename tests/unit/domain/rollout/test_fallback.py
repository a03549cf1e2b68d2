from typing import Any

import pytest

from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision, Fallback, FallbackFailure, FallbackReason, Revision
from ccf_operator.api.service_status import LedgerVersions, QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.rollout.fallback import fallback_events, find_fallback
from ccf_operator.domain.spec_digests import revision_digest, revision_settings
from support.domain.given import (
    at,
    attempt,
    candidate,
    context,
    pod,
    record_with_image,
    recovered,
    service,
    spec,
    status,
    terminated,
)

ABC = [record_with_image(name, joined_at=at(0)) for name in "abc"]
KNOWN_IMAGES = [
    ImageRecord(image=image, at=at(0), version=f"7.0.{number}") for number, image in enumerate(("ccf:7", "ccf:8"))
]
NO_IMAGE = pod("n", ccf=ContainerView(waiting_reason="ErrImagePull"))
REQUESTED = Revision(image="ccf:8", command=spec().command)


def fallback_for(known: NetworkStatus, image: str = "ccf:8", **observed: Any) -> Fallback | None:
    ctx = context(known, spec=spec(image=image, ccfVersion=None), **observed)
    before = ctx.status.active_fallback
    ctx.status.fallback = find_fallback(ctx)
    ctx.add(*fallback_events(ctx.status, before))
    assert (ctx.node_spec.image != image) is (ctx.status.fallback is not None and ctx.status.fallback.is_used)
    return ctx.status.fallback


def network(*more: NodeRecord, **fields: Any) -> NetworkStatus:
    return status(*ABC, *more, **{"images": KNOWN_IMAGES, **fields})


def reason(fallback: Fallback | None) -> FallbackReason | None:
    return fallback.reason if fallback is not None and fallback.is_used else None


def previous_fallback(why: FallbackReason = FallbackReason.NOT_TRIED, **fields: Any) -> Fallback:
    return Fallback(**{"image": "ccf:7", "command": spec().command, "instead_of": REQUESTED, "reason": why, **fields})


def test_no_fallback_is_needed_for_a_running_image_or_an_unopened_service() -> None:
    assert fallback_for(network(), image="ccf:7") is None
    assert fallback_for(network(record_with_image("n", "ccf:8", joined_at=at(1)))) is None
    assert fallback_for(network(service=service(opened_at=None))) is None


@pytest.mark.parametrize(
    ("known", "expected"),
    [
        (KNOWN_IMAGES, FallbackReason.NOT_TRIED),
        (KNOWN_IMAGES[:1], FallbackReason.NOT_TRIED),
        ([KNOWN_IMAGES[0], ImageRecord(image="ccf:8", at=at(0), problem="SaysNothing")], FallbackReason.REFUSED),
        ([KNOWN_IMAGES[0], ImageRecord(image="ccf:8", at=at(0), version="9.0.0")], FallbackReason.REFUSED),
    ],
    ids=["its version is known", "it is being asked", "it hides its version", "its version is not supported"],
)
@pytest.mark.parametrize("lost", [None, attempt(candidate("a", node=None))])
def test_fallback_is_used_until_a_node_has_joined_with_the_new_image(
    known: list[ImageRecord], expected: FallbackReason, lost: Any
) -> None:
    assert reason(fallback_for(network(images=known, attempt=lost))) is expected


def test_image_that_is_too_old_for_the_ledger_is_not_a_fallback() -> None:
    written = LedgerVersions(oldest="6.0.28", newest="7.0.1", running="6.0.28", running_since=0)
    older = [KNOWN_IMAGES[0].model_copy(update={"version": "6.0.28"}), KNOWN_IMAGES[1]]
    assert fallback_for(network(images=older, service=service(versions=written))) is None


def test_fallback_is_used_when_the_spec_reverts_to_an_older_major_version() -> None:
    written = LedgerVersions(oldest="6.0.28", newest="7.0.1", running="6.0.28", running_since=0)
    images = [KNOWN_IMAGES[0], KNOWN_IMAGES[1].model_copy(update={"version": "6.0.28"})]
    mixed = [record_with_image("a", "ccf:7", joined_at=at(1), ccf_version="7.0.1")]
    mixed += [record_with_image(name, "ccf:8", joined_at=at(0), ccf_version="6.0.28") for name in "bc"]
    for lost in (None, attempt(candidate("a", node=None))):
        known = status(*mixed, images=images, service=service(versions=written), attempt=lost)
        assert reason(fallback_for(known)) is FallbackReason.REFUSED


def unavailable(image: str, *, known: Fallback, after: float = 120) -> Fallback | None:
    """Return the fallback after a candidate has failed to pull this image for `after` seconds."""
    candidate_node = record_with_image("n", image, attempt=1, node_id=None, state_since=at(0))
    of = network(candidate_node, attempt=attempt(candidate("a", node="n")), fallback=known)
    return fallback_for(of, pods={"n": NO_IMAGE}, after=after)


def test_recovery_alternates_between_images_after_two_minutes_of_pull_failures() -> None:
    assert reason(unavailable("ccf:7", known=previous_fallback(), after=119)) is FallbackReason.NOT_TRIED
    the_spec_s = unavailable("ccf:7", known=previous_fallback())
    assert the_spec_s is not None
    assert (the_spec_s.failure, the_spec_s.is_used) == (FallbackFailure.IMAGE_UNAVAILABLE, False)
    assert reason(unavailable("ccf:8", known=the_spec_s, after=119)) is None
    assert reason(unavailable("ccf:8", known=the_spec_s)) is FallbackReason.NOT_TRIED


@pytest.mark.parametrize(
    ("image", "exit_code", "others", "expected"),
    [
        ("ccf:7", 134, None, None),
        ("ccf:7", 137, None, None),
        ("ccf:7", 134, recovered("b", "2.20"), FallbackReason.NOT_TRIED),
        ("ccf:8", 134, None, FallbackReason.FAILED),
    ],
    ids=["of before", "killed", "another has recovered", "of the spec"],
)
def test_recovery_switches_images_when_no_candidate_recovers(
    image: str, exit_code: int, others: Any, expected: FallbackReason | None
) -> None:
    ended = terminated().model_copy(update={"exit_code": exit_code})
    crashed = record_with_image("r-a", image, attempt=1, ended=ended)
    of = attempt(candidate("a", node="r-a", result="Damaged"), *([others] if others is not None else []))
    assert reason(fallback_for(network(crashed, attempt=of, fallback=previous_fallback()))) is expected


@pytest.mark.parametrize(("waits_for", "expected"), [("ApprovalRequired", None), (None, FallbackReason.NOT_TRIED)])
def test_recovery_switches_images_when_aborted_candidates_would_require_approval(
    waits_for: str | None, expected: FallbackReason | None
) -> None:
    crashed = record_with_image("r-a", "ccf:7", attempt=1, ended=terminated().model_copy(update={"exit_code": 134}))
    of = attempt(candidate("a", node="r-a", result="Damaged"), recovered("b", "2.20"), reason=waits_for)
    assert reason(fallback_for(network(crashed, attempt=of, fallback=previous_fallback()))) is expected


def test_image_set_during_a_failing_recovery_is_tried_immediately() -> None:
    fails = attempt(candidate("a", result="Unreachable"), recovered("b", "2.7"))
    assert reason(fallback_for(network(attempt=fails))) is None
    assert reason(fallback_for(network(attempt=fails, fallback=previous_fallback()))) is FallbackReason.NOT_TRIED
    assert reason(fallback_for(network(attempt=fails, fallback=previous_fallback()), image="ccf:9")) is None
    assert reason(fallback_for(network(attempt=attempt(recovered("b", "2.7"))))) is FallbackReason.NOT_TRIED


def test_image_set_after_the_quorum_is_lost_is_tried_immediately() -> None:
    lost = QuorumStatus(verdict=Verdict.LOST)
    assert reason(fallback_for(network(quorum=lost))) is None
    assert reason(fallback_for(network(quorum=lost, fallback=previous_fallback()))) is FallbackReason.NOT_TRIED


def test_image_that_has_recovered_a_ledger_needs_no_fallback() -> None:
    runs = record_with_image("r-b", "ccf:8", attempt=1)
    assert fallback_for(network(runs, attempt=attempt(recovered("b", "2.7", node="r-b")))) is None


def test_image_failure_in_a_recovery_is_remembered_until_the_spec_changes() -> None:
    known = network(
        attempt=attempt(candidate("a")), fallback=previous_fallback(FallbackReason.FAILED, failure="GivesUp")
    )
    assert reason(fallback_for(known)) is FallbackReason.FAILED
    other = fallback_for(known, image="ccf:9")
    assert other is not None
    assert not other.is_used, "what has failed makes way for what a person names next"


def test_image_of_a_failed_rollout_is_avoided_until_the_rollout_is_resumed() -> None:
    stopped = {"message": "they crash", "revision": revision_digest(spec(image="ccf:8"))}
    rollout = {
        "from": Revision(image="ccf:7", command=spec().command),
        "to": REQUESTED,
        "total": 3,
        "phase": "Stopped",
        "started_at": at(0),
        "failure": stopped,
    }
    joined = record_with_image("n", "ccf:8", joined_at=at(1))
    assert reason(fallback_for(network(joined, rollout=rollout))) is FallbackReason.FAILED
    assert fallback_for(network(joined, rollout={**rollout, "failure": {**stopped, "resumedAt": "before"}})) is None
    assert fallback_for(network(joined, rollout={**rollout, "rollback": True})) is None, "it goes back to what has run"


ONLY_7 = {"ledger": {"maxTransactionSize": "1MB"}}
ONLY_6 = {"enclave": {"platform": "SNP"}}
BOTH = {"workerThreads": 2}


@pytest.mark.parametrize(
    ("had", "image", "asked", "used", "why"),
    [
        pytest.param({}, "ccf:7", ONLY_7, {}, FallbackReason.NOT_TRIED, id="a field of the new version"),
        pytest.param(ONLY_6, "ccf:7", {}, ONLY_6, FallbackReason.NOT_TRIED, id="the platform goes with the image"),
        pytest.param(ONLY_6, "ccf:7", ONLY_6, ONLY_6, FallbackReason.REFUSED, id="the platform was left in"),
        pytest.param({}, "ccf:7", BOTH, BOTH, FallbackReason.NOT_TRIED, id="a field of both versions"),
        pytest.param({}, "ccf:6", ONLY_7, {}, FallbackReason.REFUSED, id="a field without its image"),
        pytest.param({}, "ccf:6", BOTH, BOTH, None, id="a field that the image knows"),
    ],
)
def test_recovery_on_6_0_uses_only_settings_that_6_0_supports(
    had: dict[str, Any], image: str, asked: dict[str, Any], used: dict[str, Any], why: FallbackReason | None
) -> None:
    ran = spec(image="ccf:6", ccfVersion=None, **had)
    current = CurrentRevision(
        image=ran.image, command=ran.command, digest=revision_digest(ran), settings=revision_settings(ran)
    )
    known = status(
        *(record_with_image(name, ran.image, joined_at=at(0), ccf_version="ccf-6.0.28") for name in "abc"),
        images=[ImageRecord(image="ccf:7", at=at(0), version="7.0.22")],
        current_revision=current,
        attempt=attempt(candidate("a", node=None)),
    )
    ctx = context(known, spec=spec(image=image, ccfVersion=None, **asked))
    ctx.status.fallback = find_fallback(ctx)
    assert ctx.node_spec == spec(image="ccf:6", ccfVersion=None, **used)
    assert reason(ctx.status.active_fallback) is why


SIDECAR = {"pods": {"sidecars": [{"name": "proxy", "image": "proxy:1"}]}}


@pytest.mark.parametrize(
    ("stored", "failure", "image", "used"),
    [
        pytest.param({}, None, "ccf:7", {}, id="trying without the sidecar"),
        pytest.param(SIDECAR, None, "ccf:7", SIDECAR, id="trying with the sidecar"),
        pytest.param(SIDECAR, FallbackFailure.GIVES_UP, "ccf:8", SIDECAR, id="failed with the sidecar"),
    ],
)
def test_stored_fallback_keeps_its_place_among_the_specs_to_try(
    stored: dict[str, Any], failure: FallbackFailure | None, image: str, used: dict[str, Any]
) -> None:
    ran = spec(image="ccf:7", ccfVersion=None)
    current = CurrentRevision(
        image=ran.image, command=ran.command, digest=revision_digest(ran), settings=revision_settings(ran)
    )
    settings = revision_settings(spec(image="ccf:8", ccfVersion=None, **stored))
    known = network(current_revision=current, fallback=previous_fallback(settings=settings, failure=failure))
    ctx = context(known, spec=spec(image="ccf:8", ccfVersion=None, **SIDECAR))
    ctx.status.fallback = find_fallback(ctx)
    assert ctx.node_spec == spec(image=image, ccfVersion=None, **used)
