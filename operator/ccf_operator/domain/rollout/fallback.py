"""What recoveries and replacements go on with while nobody has seen the spec's image run.

An image that cannot be pulled, that hides its version or that crashes is for a rollout to find out, and for a person to
correct. Neither a network that has lost its quorum nor one that lacks a node waits for that: their nodes are made of
what the network has run. Should that not start any more, the spec's is tried: a person may have named another image for
just that reason. Nor do they wait for settings that the version of CCF cannot be configured by.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.rollout_status import (
    CurrentRevision,
    Fallback,
    FallbackFailure,
    FallbackReason,
    Revision,
    RolloutFailure,
    RolloutPhase,
)
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.settings import UnsupportedSetting, unsupported_settings
from ccf_operator.ccf.versions.upgrades import Refused
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import refused_return
from ccf_operator.domain.nodes.image_refusals import candidate_refusal, joiner_refusal
from ccf_operator.domain.nodes.pod_progress import awaits_ccf_image
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.spec_digests import revision_digest, with_image, with_settings

PULLED_WITHIN = timedelta(minutes=2)
"""How long an image may be unavailable before another is tried: registries fail for moments."""

_RECOVERS = frozenset({CandidateResult.RECOVERED, CandidateResult.SURPASSED})
_FAILS = frozenset({CandidateResult.UNREACHABLE, CandidateResult.TIMED_OUT, CandidateResult.DAMAGED})


def fallback_events(status: NetworkStatus, before: Fallback | None) -> list[Event]:
    """That a recovery goes on with another image than the spec's, if it does, and did not with that one `before`."""
    fallback = status.active_fallback
    if status.attempt is None or fallback is None or (before is not None and before.made_of == fallback.made_of):
        return []
    return [Event(EventReason.FALLBACK_IMAGE, describe_fallback(fallback), warning=True)]


def describe_fallback(fallback: Fallback) -> str:
    """What new nodes are made of, and why, in words."""
    asked, used = fallback.instead_of, fallback.image
    if asked.image == used:
        return f"new nodes are made as before, not as the spec asks for: {fallback.message}"
    return f"new nodes are of {used}, which the network has run, and not of {asked.image}: {fallback.message}"


def find_fallback(context: ReadOnlyContext) -> Fallback | None:
    """Of what new nodes are made if they cannot be of what the spec says; None: they can."""
    status = context.status
    asked = Revision(image=context.spec.image, command=context.spec.command)
    failed, refused = _rollout_failure(context), _refusal(context)
    back = _revision_to_go_back_to(context, failed)
    is_relied_on = failed is None and refused is None and asked in _joined(status)
    if status.service.opened_at is None or (is_relied_on and (back is None or not _unsupported(context, context.spec))):
        return None
    others = (it for it in _known(status) if it != asked and refused_return(status, it.image) is None)
    runs = Revision(image=back.image, command=back.command) if back is not None else next(others, None)
    if runs is None:
        return None
    reason, message = _objection(context, asked, failed, refused)
    return Fallback(
        image=runs.image,
        command=runs.command,
        settings=back.settings if back is not None else None,
        instead_of=asked,
        reason=reason,
        message=message,
        failure=_find_failure(context, runs, asked),
    )


def _revision_to_go_back_to(context: ReadOnlyContext, failed: RolloutFailure | None) -> CurrentRevision | None:
    """Where the spec has failed, or its settings have with the image of before, or do not fit that image: naming
    another does not mend these."""
    current, rollout = context.status.current_revision, context.status.rollout
    if current is None or current.digest == context.revision or refused_return(context.status, current.image):
        return None
    if failed is not None:
        return current
    has_failed = rollout.failure.revision if rollout is not None and rollout.failure is not None else None
    mixed = with_image(context.spec, current.image, current.command)
    # `enclave` says what an image was built for, and an upgrade to 7 has to take it out of the spec.
    is_other_platform = mixed.enclave != with_settings(context.spec, current.settings).enclave
    return (
        current if has_failed == revision_digest(mixed) or is_other_platform or _unsupported(context, mixed) else None
    )


def _unsupported(context: ReadOnlyContext, spec: CCFNetworkSpec) -> tuple[UnsupportedSetting, ...]:
    """What a spec sets that the CCF in its image cannot be configured by, as far as its version is known."""
    version = context.version_of(spec)
    return unsupported_settings(spec, version) if version is not None else ()


def _find_failure(context: ReadOnlyContext, runs: Revision, asked: Revision) -> FallbackFailure | None:
    """Why nodes of what has run do not do, as it shows now, or has shown since.

    Two images that cannot be pulled take turns: a registry may come back.
    """
    if _is_unavailable(context, runs):
        return FallbackFailure.IMAGE_UNAVAILABLE
    if _describe_giving_up(context.status, runs) is not None:
        return FallbackFailure.GIVES_UP
    before = context.status.fallback
    if (before is None or before.instead_of != asked) and (known := _failure_known_to_person(context, runs)):
        return known
    if before is None or before.made_of != runs:
        return None
    if before.failure is FallbackFailure.IMAGE_UNAVAILABLE and _is_unavailable(context, asked):
        return None
    return before.failure


def _failure_known_to_person(context: ReadOnlyContext, runs: Revision) -> FallbackFailure | None:
    """What somebody may have seen who names another image now, for a network that has lost its quorum."""
    attempt = context.status.attempt
    if attempt is None:
        return FallbackFailure.GIVES_UP if context.status.quorum.verdict is Verdict.LOST else None
    if any(one.result in _FAILS for one in attempt.candidates):
        return FallbackFailure.GIVES_UP
    awaited = any(awaits_ccf_image(context.pod(record)) for record in _made_of(context.status.nodes, runs).values())
    return FallbackFailure.IMAGE_UNAVAILABLE if awaited else None


def _refusal(context: ReadOnlyContext) -> Refused | None:
    """Why no node of the spec's image may be started, of those that are needed now."""
    attempt = context.status.attempt
    return candidate_refusal(context) if attempt is not None and attempt.winner is None else joiner_refusal(context)


def _rollout_failure(context: ReadOnlyContext) -> RolloutFailure | None:
    """Why the rollout of just what the spec asks for has stopped, unless a person has had it tried again.

    A rollout that goes back to what has run says nothing against that, nor does one that a storage class has stopped.
    """
    rollout = context.status.rollout
    failure = rollout.failure if rollout is not None else None
    if failure is None or failure.revision != context.revision or (rollout is not None and rollout.rollback):
        return None
    return failure if failure.resumed_at == context.spec.rollout.resumed_at and failure.storage_class is None else None


def _joined(status: NetworkStatus) -> list[Revision]:
    """What nodes were made of that have been part of the network, or have recovered its ledger, the newest first; last
    those that gave up."""
    attempt = status.attempt
    recovered = {one.node for one in attempt.candidates if one.result in _RECOVERS} if attempt is not None else set()
    joined = [record for record in status.nodes if record.joined_at is not None or record.name in recovered]
    joined.sort(key=lambda record: (not _has_crashed(record), record.planned_at), reverse=True)
    return [Revision(image=record.image, command=record.entrypoint) for record in joined if record.image is not None]


def _has_crashed(record: NodeRecord) -> bool:
    return record.ended is not None and describe_ccf_failure(record.ended) is not None


def _known(status: NetworkStatus) -> Iterator[Revision]:
    """What the network has run, as far as that is on record."""
    yield from _joined(status)
    rollout, before = status.rollout, status.fallback
    if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE and not rollout.rollback:
        yield Revision(image=rollout.previous.image, command=rollout.previous.command)
    if before is not None:
        yield before.made_of


def _objection(
    context: ReadOnlyContext, asked: Revision, failed: RolloutFailure | None, refused: Refused | None
) -> tuple[FallbackReason, str]:
    """Why what the spec asks for is not relied on."""
    status, before = context.status, context.status.fallback
    if failed is not None:
        return FallbackReason.FAILED, failed.message
    if refused is not None:
        return FallbackReason.REFUSED, f"its version of CCF is refused ({refused.why})"
    if unsupported := _unsupported(context, context.spec):
        return FallbackReason.REFUSED, "; ".join(map(str, unsupported))
    if status.attempt is not None or status.quorum.verdict is Verdict.LOST:  # else the rollout finds out
        if before is not None and before.reason is FallbackReason.FAILED and before.instead_of == asked:
            return before.reason, before.message
        if (why := _describe_giving_up(status, asked)) is not None:
            return FallbackReason.FAILED, why
    return FallbackReason.NOT_TRIED, "no node of it has joined yet"


def _made_of(nodes: list[NodeRecord], of: Revision) -> dict[str, NodeRecord]:
    return {r.name: r for r in nodes if r.image == of.image and r.entrypoint == of.command}


def _is_unavailable(context: ReadOnlyContext, of: Revision) -> bool:
    """Whether a node made of this has waited for its image for too long."""
    return any(
        record.ended is None
        and record.stop is None
        and awaits_ccf_image(context.pod(record))
        and context.now - (record.state_since or context.now) >= PULLED_WITHIN
        for record in _made_of(context.status.nodes, of).values()
    )


def _describe_giving_up(status: NetworkStatus, of: Revision) -> str | None:
    """Which candidate made of this does not recover its ledger, where the others do not do without it: none has
    recovered, or what they recover may lack something. None: nothing speaks against it."""
    attempt = status.attempt
    if attempt is None or attempt.winner is not None or not all(one.result for one in attempt.candidates):
        return None
    recovers = any(one.result in _RECOVERS for one in attempt.candidates)
    if recovers and attempt.reason is not Reason.APPROVAL_REQUIRED:
        return None
    made = _made_of(status.nodes, of)
    for one in attempt.candidates:
        record = made.get(one.node) if one.node is not None else None
        if record is None or one.result not in _FAILS:
            continue
        said = describe_ccf_failure(record.ended) if record.ended is not None else None
        if said is not None or one.result is CandidateResult.TIMED_OUT or not recovers:
            return f"{record.name} does not recover its ledger{f': {said}' if said is not None else ''}"
    return None
