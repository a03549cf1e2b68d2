from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import Revision, RolloutFailure, RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import HighWaterMark, QuorumStatus, Verdict
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.rollout.fallback import find_fallback
from ccf_operator.domain.rollout.progress import suspended_rollout
from ccf_operator.domain.spec_digests import revision_digest
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from ccf_operator.model.txid import TxID
from support.domain.given import (
    OLD,
    answers,
    at,
    config,
    configuration,
    context,
    node_id,
    pending,
    quorum,
    record,
    record_with_image,
    service,
    spec,
    status,
    view,
)

ABC = [record_with_image(name, joined_at=at(0)) for name in "abc"]
NEW = record_with_image("n", "ccf:8", join_target="a")
ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted", "n": "Pending"}
OLD_REVISION, NEW_REVISION = (
    Revision(image=image, command=spec().command, digest=revision_digest(spec(image=image)))
    for image in ("ccf:7", "ccf:8")
)


def rollout(**fields: Any) -> RolloutStatus:
    known = {"previous": OLD_REVISION, "to": NEW_REVISION, "total": 3, "phase": "StartingNode", "started_at": at(0)}
    return RolloutStatus(**{**known, **fields})


def roll_out(
    nodes: list[NodeRecord],
    said: dict[str, NodeAnswers] | None = None,
    *,
    verdict: Verdict = Verdict.HEALTHY,
    before: RolloutStatus | None = None,
    image: str = "ccf:8",
    committed: str = "2.20",
    versions: tuple[str, str] | None = None,
    **how: Any,
) -> tuple[Draft, MembershipChanges]:
    written = {"oldest": versions[0], "newest": versions[1], "running": versions[0]} if versions else None
    known = status(
        *nodes,
        service=service(versions=written),
        configuration=configuration("a", "b", "c"),
        quorum=QuorumStatus(verdict=verdict),
        rollout=before,
        high_water_mark=HighWaterMark(tx_id=TxID.parse(committed), service=OLD, seen_at=at(0)),
    )
    ctx = context(known, answers=said or quorum("a", "b", "c"), spec=spec(image=image, rollout=how))
    ctx.status.fallback = find_fallback(ctx)
    return ctx, scale_and_replace_nodes(ctx, view(ctx))


def planned(ctx: Draft) -> list[str | None]:
    return [one.image for one in ctx.status.nodes if one.name.startswith("bank-")]


def phase_of(ctx: Draft) -> RolloutPhase | None:
    return ctx.status.rollout.phase if ctx.status.rollout is not None else None


def waiting(**fields: Any) -> dict[str, NodeAnswers]:
    return {**quorum("a", "b", "c", rows=ROWS, **fields), "n": pending("n")}


def test_rollout_starts_with_one_new_node() -> None:
    ctx, changes = roll_out(ABC)
    assert planned(ctx) == ["ccf:8"]
    assert (changes.trust, changes.remove) == ((), ())
    assert phase_of(ctx) is RolloutPhase.STARTING_NODE


def test_no_rollout_starts_when_all_nodes_match_the_spec() -> None:
    ctx, changes = roll_out(ABC, image="ccf:7")
    assert (planned(ctx), ctx.status.rollout, changes) == ([], None, MembershipChanges(spare=changes.spare))


@pytest.mark.parametrize("verdict", [Verdict.DEGRADED, Verdict.SUSPECTED, Verdict.UNKNOWN])
def test_rollout_waits_while_the_network_is_unhealthy(verdict: Verdict) -> None:
    ctx, _ = roll_out(ABC, verdict=verdict)
    assert planned(ctx) == []
    assert phase_of(ctx) is RolloutPhase.WAITING


def test_rollout_waits_while_a_node_catches_up_or_is_being_stopped() -> None:
    ctx, _ = roll_out([*ABC[:2], record_with_image("c")])
    assert (planned(ctx), phase_of(ctx)) == ([], RolloutPhase.CATCHING_UP)
    ctx, _ = roll_out([*ABC, record_with_image("x", joined_at=at(0))])
    assert (planned(ctx), phase_of(ctx)) == ([], RolloutPhase.STOPPING_NODE)


def test_rollout_waits_if_the_image_is_refused() -> None:
    newer = [one.model_copy(update={"ccf_version": "8.0.0"}) for one in ABC]
    ctx, _ = roll_out(newer)
    assert (planned(ctx), phase_of(ctx)) == ([], RolloutPhase.WAITING)


def test_rollback_to_an_older_major_version_waits_and_reports_why(wording) -> None:
    new, *old = (
        record_with_image(name, f"ccf:{number}", joined_at=at(0)) for name, number in (("a", 8), ("b", 7), ("c", 7))
    )
    versions = {"ccf:7": "6.0.28", "ccf:8": "7.0.22"}
    nodes = [one.model_copy(update={"ccf_version": versions[one.image or ""]}) for one in (new, *old)]
    ctx, _ = roll_out(nodes, versions=("6.0.28", "7.0.22"), image="ccf:7")
    assert (planned(ctx), phase_of(ctx)) == ([], RolloutPhase.WAITING)
    assert ctx.status.rollout is not None
    assert all(data in ctx.status.rollout.message for data in ("7.0.22", "ccf:7"))
    assert ctx.status.rollout.message == wording


def test_rollback_to_the_previous_patch_release_is_allowed_while_a_new_node_runs() -> None:
    new = record_with_image("a", "ccf:8", joined_at=at(0), ccf_version="7.0.22")
    old = [one.model_copy(update={"ccf_version": "7.0.14"}) for one in ABC[1:]]
    ctx, _ = roll_out([new, *old], image="ccf:7")
    assert (planned(ctx), phase_of(ctx)) == (["ccf:7"], RolloutPhase.STARTING_NODE)


def test_new_node_is_trusted_and_an_old_node_is_removed_in_one_change() -> None:
    ctx, changes = roll_out([*ABC, NEW], waiting())
    assert [one.name for one in changes.trust] == ["n"]
    assert changes.remove == (node_id("b"),)
    assert phase_of(ctx) is RolloutPhase.REPLACING_NODE
    assert ctx.status.rollout is not None
    assert ctx.status.rollout.remove == [node_id("b")]


def test_rollout_waits_for_lagging_nodes() -> None:
    ctx, changes = roll_out([*ABC, NEW], waiting(), committed="2.21")
    assert (changes.trust, changes.remove, phase_of(ctx)) == ((), (), RolloutPhase.CATCHING_UP)


def test_paused_rollout_keeps_all_nodes_and_the_pending_joiner() -> None:
    ctx, changes = roll_out([*ABC, NEW], waiting(), paused=True)
    assert (changes.trust, changes.remove, phase_of(ctx)) == ((), (), RolloutPhase.PAUSED)
    assert [one.name for one in ctx.status.nodes if one.stop is not None] == []
    assert ctx.status.rollout is not None
    assert ctx.status.rollout.waiting == [node_id("n")]


def test_paused_rollout_still_replaces_terminated_nodes() -> None:
    dead = quorum("a", "b", members="abc", rows=ROWS)
    gone = record_with_image("c", joined_at=at(0), ended={"evidence": "ContainerTerminated", "at": at(3)})
    _, changes = roll_out([*ABC[:2], gone, NEW], {**dead, "n": pending("n")}, verdict=Verdict.DEGRADED, paused=True)
    assert ([one.name for one in changes.trust], changes.remove) == (["n"], (node_id("c"),))


FAILED = RolloutFailure(message="they crash", revision=NEW_REVISION.digest or "")


def test_failed_rollout_stops_pending_joiners_and_falls_back_to_the_previous_image() -> None:
    ctx, changes = roll_out([*ABC, NEW], waiting(), before=rollout(failure=FAILED))
    assert (changes.trust, changes.remove, phase_of(ctx)) == ((), (), RolloutPhase.STOPPED)
    assert [one.name for one in ctx.status.nodes if one.stop is not None] == ["n"]
    assert (ctx.node_spec.image, ctx.spec.image) == ("ccf:7", "ccf:8")


def test_failed_rollout_continues_when_resumed_or_when_the_spec_changes() -> None:
    ctx, _ = roll_out(ABC, before=rollout(failure=FAILED), resumedAt="now")
    assert planned(ctx) == ["ccf:8"]
    ctx, _ = roll_out(ABC, before=rollout(failure=FAILED), image="ccf:9")
    assert planned(ctx) == ["ccf:9"]
    assert ctx.status.rollout is not None
    assert ctx.status.rollout.previous == OLD_REVISION


def test_reverting_the_spec_starts_a_rollback() -> None:
    half = [record_with_image("a", "ccf:8", joined_at=at(0)), *ABC[1:]]
    ctx, _ = roll_out(half, before=rollout(failure=FAILED), image="ccf:7")
    assert planned(ctx) == ["ccf:7"]
    assert ctx.status.rollout is not None
    assert (ctx.status.rollout.rollback, ctx.status.rollout.failure) == (True, None)


@pytest.mark.parametrize("image", ["ccf:8", "ccf:9"])
def test_rolled_back_revision_does_not_become_the_previous_revision_of_the_next_rollout(image: str) -> None:
    half = [record_with_image("a", "ccf:8", joined_at=at(0)), *ABC[1:]]
    ctx, _ = roll_out(half, before=rollout(previous=NEW_REVISION, to=OLD_REVISION, rollback=True), image=image)
    assert ctx.status.rollout is not None
    assert (ctx.status.rollout.previous, ctx.status.rollout.rollback) == (OLD_REVISION, False)


def test_rollout_completes_when_no_old_node_remains() -> None:
    new = [record_with_image(name, "ccf:8", joined_at=at(0)) for name in "abc"]
    ctx, _ = roll_out(new, before=rollout())
    assert ctx.status.rollout is not None
    assert (phase_of(ctx), ctx.status.rollout.done) == (RolloutPhase.COMPLETE, 3)


def test_rollout_is_incomplete_until_the_removal_of_the_last_old_node_commits() -> None:
    new = [record_with_image(name, "ccf:8", joined_at=at(0)) for name in "abn"]
    configs = (config(*"abcn"), config(*"abn", seqno=21))
    responses = {name: answers(name, configs=configs, primary="a", acks=dict.fromkeys("abcn", 20)) for name in "abcn"}
    ctx, _ = roll_out([*new, ABC[2]], responses, before=rollout())
    assert phase_of(ctx) is RolloutPhase.REPLACING_NODE


def test_remaining_replacement_for_another_reason_starts_a_new_rollout() -> None:
    new = [record_with_image(name, "ccf:8", joined_at=at(0)) for name in "abc"]
    ctx, _ = roll_out(new, before=rollout(), replace=["b"])
    assert ctx.status.rollout is not None
    assert ctx.status.rollout.previous.image == "ccf:8", "no failure from now on leads back to what nobody runs"


def test_recovery_suspends_an_unfinished_rollout() -> None:
    ctx = context(status(record("a"), rollout=rollout()))
    ctx.status.rollout = suspended_rollout(ctx.status)
    assert phase_of(ctx) is RolloutPhase.WAITING
    ctx = context(status(record("a"), rollout=rollout(phase="Complete")))
    ctx.status.rollout = suspended_rollout(ctx.status)
    assert phase_of(ctx) is RolloutPhase.COMPLETE
