from typing import Any

import pytest

from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.node_status import Command
from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutStatus
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.ccf.versions.upgrades import Refusal, Refused
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.image_refusals import candidate_refusal, first_node_refusal, joiner_refusal
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.steps.status_repair import reset_status
from support.domain.given import (
    START,
    attempt,
    candidate,
    configuration,
    context,
    observation,
    quorum,
    record,
    record_with_image,
    service,
    spec,
    status,
    volume,
)

VERSIONLESS_IMAGE = ImageRecord(image="new", at=START, problem="SaysNothing", detail="bank 1.2.3")


def spec_with(version: str | None) -> dict[str, Any]:
    return {"spec": spec(image="new", ccfVersion=version)}


def versions(oldest: str, newest: str, running: str | None = None, since: int = 0) -> LedgerVersions:
    return LedgerVersions(oldest=oldest, newest=newest, running=running or newest, running_since=since)


def reason_of(refused: Refused | None) -> Refusal | None:
    return refused.why if refused is not None else None


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("7.0.22", None),
        ("7.9.0", None),
        ("6.0.28", None),
        ("5.0.0", Refusal.UNSUPPORTED_VERSION),
        ("8.0.0", Refusal.UNSUPPORTED_VERSION),
        (None, Refusal.UNKNOWN_VERSION),
    ],
)
def test_first_node_requires_a_known_and_supported_version(image: str | None, expected: Refusal | None) -> None:
    unborn = status(service=service(opened_at=None, public_key=None), images=[VERSIONLESS_IMAGE])
    assert reason_of(first_node_refusal(context(unborn, **spec_with(image)))) == expected


@pytest.mark.parametrize(
    ("image", "ledger", "expected"),
    [
        ("7.0.22", versions("7.0.1", "7.0.3"), None),
        ("7.0.1", versions("7.0.1", "7.0.3"), Refusal.DOWNGRADE),
        ("7.0.1", versions("7.0.1", "7.0.3", running="7.0.1"), None),
        ("6.0.28", versions("6.0.28", "7.0.3"), Refusal.OLDER_THAN_LEDGER),
        ("7.0.1", None, None),
        ("7.0.1", versions("6.0.21", "6.0.28"), None),
        ("7.0.1", versions("6.0.1", "6.0.2"), Refusal.TOO_OLD_TO_UPGRADE),
        (None, versions("7.0.1", "7.0.3"), Refusal.UNKNOWN_VERSION),
        (None, None, Refusal.UNKNOWN_VERSION),
    ],
)
def test_candidate_requires_a_version_that_is_compatible_with_the_ledger(
    image: str | None, ledger: LedgerVersions | None, expected: Refusal | None
) -> None:
    lost = status(record("a", image="old"), service=service(versions=ledger), images=[VERSIONLESS_IMAGE])
    assert reason_of(candidate_refusal(context(lost, **spec_with(image)))) == expected


@pytest.mark.parametrize(
    ("image", "nodes", "ledger", "snapshot", "expected"),
    [
        ("7.0.22", ["7.0.1", "7.0.3"], None, None, None),
        ("7.0.2", ["7.0.1", "7.0.3"], None, None, None),
        ("7.0.2", ["7.0.3"], versions("7.0.3", "7.0.3"), None, Refusal.DOWNGRADE),
        ("7.0.2", ["7.0.3", "7.0.2"], versions("7.0.3", "7.0.3"), None, Refusal.DOWNGRADE),  # the second is Pending
        ("7.0.2", ["6.0.28", "7.0.3"], versions("6.0.28", "6.0.28"), 5, None),  # the second is Pending
        ("6.0.28", ["6.0.28", "7.0.3"], None, None, Refusal.OLDER_THAN_LEDGER),
        ("7.0.2", [None], None, None, None),
        (None, ["7.0.1"], None, None, Refusal.UNKNOWN_VERSION),
        ("7.0.2", ["6.0.28"], versions("6.0.21", "6.0.28"), None, Refusal.NEEDS_SNAPSHOT),
        ("7.0.2", ["6.0.28"], versions("6.0.21", "6.0.28"), 5, None),
        ("7.0.2", ["6.0.28"], versions("6.0.2", "6.0.28", since=9), 9, Refusal.NEEDS_SNAPSHOT),
        ("7.0.2", ["6.0.28"], versions("6.0.2", "6.0.28", since=9), 10, None),
        ("7.0.34", ["6.0.28"], versions("6.0.28", "6.0.28"), 5, Refusal.SKIPS_RELEASE),
        ("7.0.34", ["7.0.24"], versions("6.0.28", "7.0.24", since=9), None, Refusal.NEEDS_SNAPSHOT),
        ("7.0.34", ["7.0.24"], versions("6.0.28", "7.0.24", since=9), 9, Refusal.NEEDS_SNAPSHOT),
        ("7.0.34", ["7.0.24"], versions("6.0.28", "7.0.24", since=9), 10, None),
        ("7.0.34", ["7.0.24"], versions("7.0.24", "7.0.24"), None, None),
        ("7.0.34", ["7.0.32"], versions("6.0.28", "7.0.32", since=9), None, None),
    ],
)
def test_joiner_requires_a_version_that_is_compatible_with_the_nodes_and_the_ledger(
    image: str | None,
    nodes: list[str | None],
    ledger: LedgerVersions | None,
    snapshot: int | None,
    expected: Refusal | None,
) -> None:
    records = [record(str(number), image="old", ccf_version=version) for number, version in enumerate(nodes)]
    check = LedgerCheck(at=START, generation=0, newest_snapshot=snapshot)
    volumes = [volume(one.volume, check=check) for one in records]
    known = status(*records, service=service(versions=ledger), volumes=volumes, images=[VERSIONLESS_IMAGE])
    assert reason_of(joiner_refusal(context(known, **spec_with(image)))) == expected


@pytest.mark.parametrize(
    ("image", "allowed", "current", "expected"),
    [
        ("7.0.1", False, "old", Refusal.DOWNGRADE),
        ("7.0.1", True, "old", None),
        ("7.0.1", False, "new", None),
        ("6.0.28", True, "new", Refusal.OLDER_THAN_LEDGER),
    ],
    ids=["by mistake", "on purpose", "a rollout is taken back after its last node", "what CCF cannot do"],
)
def test_downgrade_requires_opt_in_or_a_rollback_within_the_major_version(
    image: str, allowed: bool, current: str, expected: Refusal | None
) -> None:
    known = status(
        record("a", image="old", ccf_version="7.0.3"),
        service=service(versions=versions("7.0.1", "7.0.3")),
        current_revision=CurrentRevision(image=current, digest="before", settings="{}"),
    )
    ctx = context(known, spec=spec(image="new", ccfVersion=image, rollout={"allowDowngrade": allowed}))
    assert (reason_of(candidate_refusal(ctx)), reason_of(joiner_refusal(ctx))) == (expected, expected)


def upgraded(**fields: Any) -> Draft:
    """Return a network whose nodes all run 7.0.3 and whose spec names the image from before the upgrade."""
    node = record("a", image="old", ccf_version="7.0.3")
    return context(status(node, service=service(versions=versions("7.0.1", "7.0.3")), **fields), **spec_with("7.0.1"))


@pytest.mark.parametrize(("rollback", "expected"), [(True, None), (False, Refusal.DOWNGRADE)])
def test_rollback_is_allowed_when_the_status_has_no_current_revision(rollback: bool, expected: Refusal | None) -> None:
    between = {"previous": Revision(image="old"), "to": Revision(image="new")}
    rollout = RolloutStatus(**between, generation=2, total=1, phase="Waiting", rollback=rollback, started_at=START)
    assert reason_of(joiner_refusal(upgraded(rollout=rollout))) == expected


def test_stale_status_from_before_an_upgrade_does_not_allow_a_downgrade() -> None:
    ctx = upgraded(current_revision=CurrentRevision(image="new", settings="{}"))
    on_volumes = ctx.status.service
    reset_status(ctx, "it is out of date")
    ctx.status.service = on_volumes
    assert reason_of(candidate_refusal(ctx)) is Refusal.DOWNGRADE


def test_refused_downgrade_lists_every_remedy_in_the_next_step(wording) -> None:
    known = status(
        *(record(name, image="old", ccf_version="7.0.3", joined_at=START) for name in "ab"),
        configuration=configuration("a", "b"),
        service=service(versions=versions("7.0.3", "7.0.3")),
    )
    older = decide(observation(known, answers=quorum("a", "b"), **spec_with("7.0.1"))).status
    assert [one.image for one in older.nodes[2:]] == ["old"]
    assert "7.0.1" in older.message
    assert older.message == wording
    assert "spec.ccfVersion" in older.next_step
    assert "7.0.3" in older.next_step
    assert "spec.rollout.allowDowngrade" in older.next_step
    assert older.next_step == wording


def test_image_of_unknown_version_is_accepted_if_the_network_has_run_it() -> None:
    ran = status(record("a", image="new"), service=service(versions=versions("7.0.1", "7.0.3")))
    ctx = context(ran, **spec_with(None))
    assert (candidate_refusal(ctx), joiner_refusal(ctx)) == (None, None)


def test_outdated_version_in_the_spec_does_not_block_a_recovery() -> None:
    ran = status(
        record("a", image="new", ccf_version="ccf-7.0.3"), service=service(versions=versions("7.0.1", "7.0.3"))
    )
    ctx = context(ran, **spec_with("7.0.1"))
    assert (candidate_refusal(ctx), joiner_refusal(ctx)) == (None, None)


def test_joiner_uses_the_previous_image_when_an_older_major_version_is_refused(wording) -> None:
    known = status(
        *(record(name, image="old", ccf_version="7.0.3", joined_at=START) for name in "ab"),
        configuration=configuration("a", "b"),
    )
    older = decide(observation(known, answers=quorum("a", "b"), **spec_with("6.0.28"))).status
    assert [(one.command, one.image, one.image_version) for one in older.nodes[2:]] == [(Command.JOIN, "old", "7.0.3")]
    assert "6.0.28" in older.message
    assert older.message == wording
    assert "7.0.3" in older.next_step
    assert older.required_action is not None


def test_refused_image_blocks_a_recovery_until_the_spec_is_corrected() -> None:
    fenced = candidate("a", node=None, generation=None, stage="Fencing")
    known = status(
        record("a", image="old", ended={"evidence": "ContainerTerminated", "at": START}),
        service=service(versions=versions("7.0.1", "7.0.3")),
        configuration=configuration("a"),
        attempt=attempt(fenced, members=("a",), phase="Fencing"),
    )
    refused = decide(observation(known, **spec_with("6.0.28"))).status
    assert (refused.phase, refused.reason) == ("Blocked", "ImageRefused")
    assert len(refused.nodes) == 1
    went_on = decide(observation(refused, **spec_with("7.0.3"))).status
    assert went_on.nodes[-1].command is Command.RECOVER


def test_version_reported_by_the_image_overrides_the_spec_for_new_nodes() -> None:
    ctx = context(status(record_with_image("a", ccf_version="ccf-7.0.22")), spec=spec(ccfVersion="6.0.28"))
    assert new_node(ctx, volume("v"), Command.RECOVER, ctx.node_spec).image_version == "7.0.22"
