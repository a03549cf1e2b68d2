"""This module chooses the revision for recoveries and replacement nodes while the spec's image is unproven.

An image may be impossible to pull, report no version or crash. In a healthy network, a rollout detects that and waits
for an administrator to correct the spec. The same applies to settings that the CCF version does not support. A network
that has lost its quorum or a node cannot wait, so its new nodes use the fallback: a revision that the network has
already run.

If the fallback no longer starts, the operator tries the spec's image, which may have been changed for exactly that
reason. Likewise, the fallback omits a sidecar that has never started, unless CCF fails without it.

A confidential network treats its security policy like its image. It falls back to the whole previous revision, because
a policy allows only the image and the settings that it was generated for.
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
from ccf_operator.domain.refused_secrets import refused_for_ccf, refused_for_nodes
from ccf_operator.domain.rollout.failures import describe_failure_to_join
from ccf_operator.domain.security_policy import describe_unusable_policy, has_usable_policy
from ccf_operator.domain.spec_digests import (
    revision_digest,
    revision_settings,
    with_image,
    with_settings,
    without_new_sidecars,
)
from ccf_operator.model.allowed_secrets import describe_refused

PULLED_WITHIN = timedelta(minutes=2)
"""How long an image may be unavailable before the operator tries another. Registries have brief outages."""

_RECOVERS = frozenset({CandidateResult.RECOVERED, CandidateResult.SURPASSED})
_FAILS = frozenset({CandidateResult.UNREACHABLE, CandidateResult.TIMED_OUT, CandidateResult.DAMAGED})


def fallback_events(status: NetworkStatus, before: Fallback | None) -> list[Event]:
    """Return an event if a recovery uses a fallback revision that differs from the one `before`."""
    fallback = status.active_fallback
    if status.attempt is None or fallback is None or (before is not None and before.made_of == fallback.made_of):
        return []
    return [Event(EventReason.FALLBACK_IMAGE, describe_fallback(fallback), warning=True)]


def describe_fallback(fallback: Fallback) -> str:
    """Describe which revision new nodes use instead of the spec's, and why."""
    requested, used = fallback.instead_of, fallback.image
    if requested.image == used and fallback.reason is FallbackReason.NOT_TRIED:
        return f"New nodes do not use the whole spec yet. {fallback.message}"
    if requested.image == used:
        return f"New nodes use the previous configuration instead of the current spec. {fallback.message}"
    return (
        f"New nodes use image {used}, which the network has run before, instead of {requested.image}. "
        f"{fallback.message}"
    )


def find_fallback(context: ReadOnlyContext) -> Fallback | None:
    """Return the revision that new nodes use instead of the spec's, or None if they use the spec's."""
    status = context.status
    requested = _made_of(context.spec)
    failed, refused = _rollout_failure(context), _refusal(context)
    back = _rollback_revision(context, failed)
    is_relied_on = failed is None and refused is None and _has_joined(context, requested)
    has_bad_settings = back is not None and (
        _describe_bad_settings(context) or (context.spec.is_confidential and _has_untried_sidecar(context, back))
    )
    if status.service.opened_at is None:
        return None
    if is_relied_on and not has_bad_settings:
        return _sidecar_fallback(context, requested)
    if context.spec.is_confidential and _has_lost_secret(context):  # The previous policy allows no other settings.
        return None
    others = (it for it in _known(status) if it != requested and refused_return(status, it.image) is None)
    usable = (it for it in others if _has_policy_text(context, it))
    runs = _made_of(back) if back is not None else next(usable, None)
    if runs is None:
        return None
    reason, message = _objection(context, requested, failed, refused)
    settings = _settings_for_previous_image(context, runs) if back is None else None
    return Fallback(
        image=runs.image,
        command=runs.command,
        host_data=runs.host_data,
        settings=back.settings if back is not None else settings,
        instead_of=requested,
        reason=reason,
        message=message,
        failure=_find_failure(context, runs, requested) or _failure_with_settings(context, runs, settings),
    )


def _sidecar_fallback(context: ReadOnlyContext, requested: Revision) -> Fallback | None:
    """Return a fallback that differs from the spec only by omitting untried sidecars, or None if there are none."""
    settings = _settings_without_untried_sidecars(context)
    if settings is None:
        return None
    return Fallback(
        image=requested.image,
        command=requested.command,
        settings=settings,
        instead_of=requested,
        reason=FallbackReason.NOT_TRIED,
        message="They omit the new or changed sidecars until a rollout has started them.",
        failure=_failure_with_settings(context, requested, settings),
    )


def _settings_for_previous_image(context: ReadOnlyContext, runs: Revision) -> str | None:
    """Return the settings without untried sidecars, or with them once CCF has failed without them.

    A sidecar that CCF needs must not depend on the spec's unproven image. Return None if no sidecar is untried.
    """
    reduced = _settings_without_untried_sidecars(context)
    if reduced is None:
        return None
    whole = revision_settings(context.spec)
    before = context.status.fallback
    has_failed_earlier = before is not None and before.settings == whole
    return whole if has_failed_earlier or _failure_with_settings(context, runs, reduced) else reduced


def _failure_with_settings(context: ReadOnlyContext, runs: Revision, settings: str | None) -> FallbackFailure | None:
    """Return a failure if nodes with these settings could not recover or join. CCF may need an omitted sidecar."""
    if settings is None:
        return None
    status = context.status
    before = status.fallback
    if before and (before.made_of, before.settings, before.failure) == (runs, settings, FallbackFailure.GIVES_UP):
        return before.failure
    spec = with_image(with_settings(context.spec, settings), runs.image, runs.command)
    tried = runs.model_copy(update={"digest": revision_digest(spec)})
    problem = _describe_failed_candidate(status, tried) or describe_failure_to_join(status.join_failures, spec)
    return FallbackFailure.GIVES_UP if problem or _has_winner_crashed(status, tried) else None


def _has_winner_crashed(status: NetworkStatus, of: Revision) -> bool:
    """Return whether CCF failed on a winner with this revision, for example while it read the private ledger."""
    if status.attempt is None or status.attempt.winner is None:
        return False
    record = _nodes_with_revision(status.nodes, of).get(status.attempt.winner.node)
    return record is not None and _has_crashed(record)


def _settings_without_untried_sidecars(context: ReadOnlyContext) -> str | None:
    """Return the spec's settings without its untried sidecars, or None if no sidecar must be omitted.

    All other settings apply, because a recovery may need them. A security policy allows no such mix.
    """
    current = context.status.current_revision
    if current is None or context.spec.is_confidential or not _has_untried_sidecar(context, current):
        return None
    return revision_settings(without_new_sidecars(context.spec, current))


def _made_of(source: CCFNetworkSpec | Revision) -> Revision:
    return Revision(image=source.image, command=source.command, host_data=source.host_data)


def _has_joined(context: ReadOnlyContext, requested: Revision) -> bool:
    """Return whether a node has proven the spec. A security policy can also deny a change of any other setting."""
    if context.spec.is_confidential:
        return any(record.revision == context.revision for record in _joined_nodes(context.status))
    return requested in _joined(context.status)


def _has_lost_secret(context: ReadOnlyContext) -> bool:
    """Return whether the previous revision can no longer start, because a Secret of its CCF container is refused."""
    if (current := context.status.current_revision) is None:
        return False
    return bool(refused_for_ccf(context.observation, with_settings(context.spec, current.settings)))


def _has_policy_text(context: ReadOnlyContext, of: Revision) -> bool:
    return not context.spec.is_confidential or of.host_data in context.observation.inputs.policy.texts


def _rollback_revision(context: ReadOnlyContext, failed: RolloutFailure | None) -> CurrentRevision | None:
    """Return the previous revision if new nodes need its settings as well as its image, and otherwise None.

    They need the previous settings if the rollout of the spec has failed, or if the spec's settings use a refused
    Secret, have already failed with the previous image, or do not fit that image. Changing only the image would not
    help in those cases.
    """
    current, rollout = context.status.current_revision, context.status.rollout
    if current is None or current.digest == context.revision or refused_return(context.status, current.image):
        return None
    if _has_lost_secret(context):
        return None
    if context.spec.is_confidential:
        return current if _has_policy_text(context, current) else None
    if failed is not None or refused_for_nodes(context.observation, context.spec):
        return current
    has_failed = rollout.failure.revision if rollout is not None and rollout.failure is not None else None
    mixed = with_image(context.spec, current.image, current.command)
    # `enclave` names the platform that an image was built for. An upgrade to CCF 7 must remove it from the spec.
    is_other_platform = mixed.enclave != with_settings(context.spec, current.settings).enclave
    return (
        current if has_failed == revision_digest(mixed) or is_other_platform or _unsupported(context, mixed) else None
    )


def _has_untried_sidecar(context: ReadOnlyContext, current: CurrentRevision) -> bool:
    """Return whether the spec adds or changes a sidecar or its volumes, and no node has joined with it running.

    If it cannot start, its pods are Pending. Drains can evict them, and members cannot forward their ports.
    """
    if current.digest == context.revision or without_new_sidecars(context.spec, current) is context.spec:
        return False
    joined = [context.pod(record) for record in _joined_nodes(context.status) if record.revision == context.revision]
    if joined and context.status.fallback is None:  # An earlier reconcile saw one of these pods running.
        return False
    return not any(pod is not None and pod.phase == "Running" for pod in joined)


def _describe_bad_settings(context: ReadOnlyContext) -> str:
    """Describe why the operator refuses the spec's settings. The result is empty if it does not."""
    if secrets := refused_for_nodes(context.observation, context.spec):
        return f"{describe_refused(secrets)} Allow or remove them, so that your other changes can apply."
    return " ".join(map(str, _unsupported(context, context.spec)))


def _unsupported(context: ReadOnlyContext, spec: CCFNetworkSpec) -> tuple[UnsupportedSetting, ...]:
    """Return the settings in a spec that its CCF version does not support.

    The result is empty for an unknown version.
    """
    version = context.version_of(spec)
    return unsupported_settings(spec, version) if version is not None else ()


def _find_failure(context: ReadOnlyContext, runs: Revision, requested: Revision) -> FallbackFailure | None:
    """Return why the fallback revision fails now or failed earlier, or None if it has not failed.

    `runs` is the fallback revision, and `requested` is the spec's. If neither image can be pulled, the failure is
    cleared so that the operator alternates between them, because a registry may recover.
    """
    if _is_unavailable(context, runs):
        return FallbackFailure.IMAGE_UNAVAILABLE
    if _describe_failed_candidate(context.status, runs) is not None:
        return FallbackFailure.GIVES_UP
    before = context.status.fallback
    if (before is None or before.instead_of != requested) and (known := _failure_before_image_change(context, runs)):
        return known
    if before is None or before.made_of != runs:
        return None
    if before.failure is FallbackFailure.IMAGE_UNAVAILABLE and _is_unavailable(context, requested):
        return None
    return before.failure


def _failure_before_image_change(context: ReadOnlyContext, runs: Revision) -> FallbackFailure | None:
    """Return how the fallback revision `runs` was failing when the spec's image changed, or None if it was not.

    An administrator who changes the image after a quorum loss may do so because the previous image no longer works. The
    failure lets the operator try the new image instead of falling back.
    """
    attempt = context.status.attempt
    if attempt is None:
        return FallbackFailure.GIVES_UP if context.status.quorum.verdict is Verdict.LOST else None
    if any(one.result in _FAILS for one in attempt.candidates):
        return FallbackFailure.GIVES_UP
    awaited = any(
        awaits_ccf_image(context.pod(record)) for record in _nodes_with_revision(context.status.nodes, runs).values()
    )
    return FallbackFailure.IMAGE_UNAVAILABLE if awaited else None


def _refusal(context: ReadOnlyContext) -> Refused | None:
    """Return why the spec's image is refused for the kind of node that is needed now, or None."""
    attempt = context.status.attempt
    return candidate_refusal(context) if attempt is not None and attempt.winner is None else joiner_refusal(context)


def _rollout_failure(context: ReadOnlyContext) -> RolloutFailure | None:
    """Return the failure of the rollout to the spec's revision, unless an administrator has resumed the rollout.

    A rollback, or a rollout that a storage class stopped, is no evidence against the revision.
    """
    rollout = context.status.rollout
    failure = rollout.failure if rollout is not None else None
    if failure is None or failure.revision != context.revision or (rollout is not None and rollout.rollback):
        return None
    return failure if failure.resumed_at == context.spec.rollout.resumed_at and failure.storage_class is None else None


def _joined(status: NetworkStatus) -> list[Revision]:
    """Return the revisions of `_joined_nodes`."""
    return [
        Revision(image=record.image, command=record.entrypoint, host_data=record.host_data)
        for record in _joined_nodes(status)
        if record.image is not None
    ]


def _joined_nodes(status: NetworkStatus) -> list[NodeRecord]:
    """Return the nodes that joined the network or recovered its ledger.

    The newest nodes come first, but nodes that crashed come after all others.
    """
    attempt = status.attempt
    recovered = {one.node for one in attempt.candidates if one.result in _RECOVERS} if attempt is not None else set()
    joined = [record for record in status.nodes if record.joined_at is not None or record.name in recovered]
    joined.sort(key=lambda record: (not _has_crashed(record), record.planned_at), reverse=True)
    return joined


def _has_crashed(record: NodeRecord) -> bool:
    return record.ended is not None and describe_ccf_failure(record.ended) is not None


def _known(status: NetworkStatus) -> Iterator[Revision]:
    """Yield the revisions that the status shows the network to have run."""
    yield from _joined(status)
    rollout, before = status.rollout, status.fallback
    if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE and not rollout.rollback:
        yield _made_of(rollout.previous)
    if before is not None:
        yield before.made_of


def _objection(
    context: ReadOnlyContext, requested: Revision, failed: RolloutFailure | None, refused: Refused | None
) -> tuple[FallbackReason, str]:
    """Return the reason and the message that explain why new nodes do not use the spec's revision."""
    status, before = context.status, context.status.fallback
    if failed is not None:
        return FallbackReason.FAILED, failed.message
    if not has_usable_policy(context, context.spec):
        return FallbackReason.REFUSED, describe_unusable_policy(context)
    if refused is not None:
        return FallbackReason.REFUSED, f"The operator refuses the CCF version of the image in the spec ({refused.why})."
    if problem := _describe_bad_settings(context):
        return FallbackReason.REFUSED, problem
    if status.attempt is not None or status.quorum.verdict is Verdict.LOST:  # Otherwise the rollout tests it.
        if before is not None and before.reason is FallbackReason.FAILED and before.instead_of == requested:
            return before.reason, before.message
        if (why := _describe_failed_candidate(status, requested)) is not None:
            return FallbackReason.FAILED, why
    return FallbackReason.NOT_TRIED, "No node with the current spec has joined yet."


def _nodes_with_revision(nodes: list[NodeRecord], of: Revision) -> dict[str, NodeRecord]:
    alike = (r for r in nodes if (r.image, r.entrypoint, r.host_data) == (of.image, of.command, of.host_data))
    return {record.name: record for record in alike if of.digest in (None, record.revision)}


def _is_unavailable(context: ReadOnlyContext, of: Revision) -> bool:
    """Return whether a node with this revision has waited too long for its image."""
    return any(
        record.ended is None
        and record.stop is None
        and awaits_ccf_image(context.pod(record))
        and context.now - (record.state_since or context.now) >= PULLED_WITHIN
        for record in _nodes_with_revision(context.status.nodes, of).values()
    )


def _describe_failed_candidate(status: NetworkStatus, of: Revision) -> str | None:
    """Describe a candidate with this revision that failed to recover its ledger, or return None.

    A failure counts only after all candidates have a result, and only if the recovery cannot continue without the
    failed one. That is the case if no candidate has recovered, or if the recovery requires approval.
    """
    attempt = status.attempt
    if attempt is None or attempt.winner is not None or not all(one.result for one in attempt.candidates):
        return None
    recovers = any(one.result in _RECOVERS for one in attempt.candidates)
    if recovers and attempt.reason is not Reason.APPROVAL_REQUIRED:
        return None
    made = _nodes_with_revision(status.nodes, of)
    for one in attempt.candidates:
        record = made.get(one.node) if one.node is not None else None
        if record is None or one.result not in _FAILS:
            continue
        failure = describe_ccf_failure(record.ended) if record.ended is not None else None
        if failure is not None or one.result is CandidateResult.TIMED_OUT or not recovers:
            return f"Node {record.name} failed to recover its ledger. {failure or ''}".rstrip()
    return None
