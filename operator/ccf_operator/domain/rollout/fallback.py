"""This module chooses the revision for recoveries and replacement nodes while the spec's image is unproven.

An image may be impossible to pull, report no version or crash. In a healthy network, a rollout detects that and waits
for an administrator to correct the spec. The same applies to settings that the CCF version does not support. A network
that has lost its quorum or a node cannot wait, so its new nodes use the fallback: a revision that the network has
already run.

New nodes use the first entry of `_SPECS_TO_TRY` that applies, or the spec itself if none does. If that entry has a
`failure`, the operator tries the spec, which may have been changed for exactly that reason. It does not try a spec that
is refused or has failed too (`Fallback.is_used`).

A confidential network treats its security policy like its image. It falls back to the whole previous revision, because
a policy allows only the image and the settings that it was generated for.
"""

from dataclasses import dataclass

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.rollout_status import (
    CurrentRevision,
    Fallback,
    FallbackFailure,
    FallbackReason,
    Revision,
    RolloutFailure,
)
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.settings import UnsupportedSetting, unsupported_settings
from ccf_operator.ccf.versions.upgrades import Refused
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import refused_return
from ccf_operator.domain.nodes.image_refusals import candidate_refusal, joiner_refusal
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.refused_secrets import refused_for_ccf, refused_for_nodes
from ccf_operator.domain.rollout.failures import failure_of_spec
from ccf_operator.domain.rollout.fallback_failures import (
    combined_failure,
    describe_failed_candidate,
    image_failure,
    settings_failure,
)
from ccf_operator.domain.rollout.tried_revisions import (
    has_spec_image_joined,
    has_untried_sidecar,
    known_revisions,
    made_of,
)
from ccf_operator.domain.security_policy import describe_unusable_policy, has_usable_policy
from ccf_operator.domain.spec_digests import (
    revision_digest,
    revision_settings,
    with_image,
    with_settings,
    without_new_sidecars,
)
from ccf_operator.model.allowed_secrets import describe_refused


@dataclass(frozen=True)
class _Objection:
    """Why new nodes do not use the spec."""

    reason: FallbackReason
    message: str


_UNTRIED_SPEC = _Objection(FallbackReason.NOT_TRIED, "No node with the current spec has joined yet.")
_UNTRIED_SIDECARS = _Objection(
    FallbackReason.NOT_TRIED, "They omit the new or changed sidecars until a rollout has started them."
)


@dataclass(frozen=True)
class _Parts:
    """The parts from which a fallback can be built. A part is None if it is not needed or cannot be used."""

    is_spec_image_proven: bool
    previous_revision: CurrentRevision | None
    earlier_image: Revision | None
    reduced_settings: str | None
    """The spec's settings without its untried sidecars."""


def find_fallback(context: ReadOnlyContext) -> Fallback | None:
    """Return the revision that new nodes use instead of the spec's, or None if they use the spec's."""
    if context.status.service.opened_at is None:
        return None
    parts = _find_parts(context)
    for spec_to_try in _SPECS_TO_TRY:
        if (fallback := spec_to_try(context, parts)) is not None:
            return fallback
    return None


# The specs to try


def _whole_previous_revision(context: ReadOnlyContext, parts: _Parts) -> Fallback | None:
    """Use the image and the settings that all nodes last ran."""
    if parts.previous_revision is None:
        return None
    image = made_of(parts.previous_revision)
    failure = image_failure(context, image)
    return _fallback(context, image, parts.previous_revision.settings, _objection(context), failure)


def _earlier_image_without_untried_sidecars(context: ReadOnlyContext, parts: _Parts) -> Fallback | None:
    """Use an earlier image and omit the untried sidecars, until CCF fails without them."""
    image, settings = parts.earlier_image, parts.reduced_settings
    if image is None or settings is None:
        return None
    before = context.status.fallback
    has_moved_on = before is not None and before.settings == revision_settings(context.spec)
    failure = combined_failure(context, image, settings)
    if has_moved_on or failure is FallbackFailure.GIVES_UP:
        return None
    return _fallback(context, image, settings, _objection(context), failure)


def _earlier_image_with_untried_sidecars(context: ReadOnlyContext, parts: _Parts) -> Fallback | None:
    """Add the untried sidecars, because a sidecar that CCF needs must not depend on the spec's unproven image.

    The settings are the spec's. They are stored anyway, to show later reconciles that the previous entry has failed.
    """
    image = parts.earlier_image
    if image is None or parts.reduced_settings is None:
        return None
    settings = revision_settings(context.spec)
    return _fallback(context, image, settings, _objection(context), combined_failure(context, image, settings))


def _earlier_image_only(context: ReadOnlyContext, parts: _Parts) -> Fallback | None:
    """Use an earlier image, and take everything else from the spec."""
    image = parts.earlier_image
    if image is None:
        return None
    return _fallback(context, image, None, _objection(context), image_failure(context, image))


def _spec_without_untried_sidecars(context: ReadOnlyContext, parts: _Parts) -> Fallback | None:
    """Use the spec's proven image, and omit only the untried sidecars."""
    image, settings = made_of(context.spec), parts.reduced_settings
    if not parts.is_spec_image_proven or settings is None:
        return None
    return _fallback(context, image, settings, _UNTRIED_SIDECARS, settings_failure(context, image, settings))


_SPECS_TO_TRY = (
    _whole_previous_revision,
    _earlier_image_without_untried_sidecars,
    _earlier_image_with_untried_sidecars,
    _earlier_image_only,
    _spec_without_untried_sidecars,
)


def _fallback(
    context: ReadOnlyContext, runs: Revision, settings: str | None, why: _Objection, failure: FallbackFailure | None
) -> Fallback:
    return Fallback(
        image=runs.image,
        command=runs.command,
        host_data=runs.host_data,
        settings=settings,
        instead_of=made_of(context.spec),
        reason=why.reason,
        message=why.message,
        failure=failure,
    )


# The parts of a fallback


def _find_parts(context: ReadOnlyContext) -> _Parts:
    is_proven = _rollout_failure(context) is None and _refusal(context) is None and has_spec_image_joined(context)
    return _Parts(
        is_spec_image_proven=is_proven,
        previous_revision=_rollback_revision(context, is_spec_image_proven=is_proven),
        earlier_image=None if is_proven else _find_earlier_image(context),
        reduced_settings=_settings_without_untried_sidecars(context),
    )


def _rollback_revision(context: ReadOnlyContext, *, is_spec_image_proven: bool) -> CurrentRevision | None:
    """Return the previous revision if it can start and new nodes need its settings as well as its image."""
    previous = context.status.current_revision
    if previous is None or previous.digest == context.revision:
        return None
    if not _may_return_to(context, previous) or _has_lost_secret(context):
        return None
    if is_spec_image_proven and not _must_avoid_spec_settings(context, previous):
        return None
    return None if _spec_settings_fit_image(context, previous) else previous


def _must_avoid_spec_settings(context: ReadOnlyContext, previous: CurrentRevision) -> bool:
    """Return whether the spec's settings are refused, or have an untried sidecar that cannot be omitted."""
    if _describe_bad_settings(context):
        return True
    return context.spec.is_confidential and has_untried_sidecar(context, previous)


def _spec_settings_fit_image(context: ReadOnlyContext, previous: CurrentRevision) -> bool:
    """Return whether new nodes can combine the spec's settings with the image of the previous revision."""
    if context.spec.is_confidential:
        return False
    if _rollout_failure(context) is not None or refused_for_nodes(context.observation, context.spec):
        return False
    mixed = with_image(context.spec, previous.image, previous.command)
    rollout = context.status.rollout
    if rollout is not None and rollout.failure is not None and rollout.failure.revision == revision_digest(mixed):
        return False
    # `enclave` names the platform that an image was built for. An upgrade to CCF 7 must remove it from the spec.
    if mixed.enclave != with_settings(context.spec, previous.settings).enclave:
        return False
    return not _unsupported(context, mixed)


def _find_earlier_image(context: ReadOnlyContext) -> Revision | None:
    """Return the best image, other than the spec's, that the network has run and may run again."""
    if context.spec.is_confidential and _has_lost_secret(context):  # The previous policy allows no other settings.
        return None
    requested = made_of(context.spec)
    for revision in known_revisions(context.status):
        if revision != requested and _may_return_to(context, revision):
            return revision
    return None


def _may_return_to(context: ReadOnlyContext, revision: Revision) -> bool:
    """Return whether the ledger allows a revision's CCF version, and the text of its policy, if any, is available."""
    if refused_return(context.status, revision.image) is not None:
        return False
    return not context.spec.is_confidential or revision.host_data in context.observation.inputs.policy.texts


def _has_lost_secret(context: ReadOnlyContext) -> bool:
    """Return whether the previous revision can no longer start, because a Secret of its CCF container is refused."""
    if (current := context.status.current_revision) is None:
        return False
    return bool(refused_for_ccf(context.observation, with_settings(context.spec, current.settings)))


def _settings_without_untried_sidecars(context: ReadOnlyContext) -> str | None:
    """Return the spec's settings without its untried sidecars, or None if no sidecar must be omitted.

    All other settings apply, because a recovery may need them. A security policy allows no such mix.
    """
    current = context.status.current_revision
    if current is None or context.spec.is_confidential or not has_untried_sidecar(context, current):
        return None
    return revision_settings(without_new_sidecars(context.spec, current))


# Objections to the spec


def _objection(context: ReadOnlyContext) -> _Objection:
    """Return why new nodes do not use the spec's revision."""
    status, before, requested = context.status, context.status.fallback, made_of(context.spec)
    if (failed := _rollout_failure(context)) is not None:
        return _Objection(FallbackReason.FAILED, failed.message)
    if not has_usable_policy(context, context.spec):
        return _Objection(FallbackReason.REFUSED, describe_unusable_policy(context))
    if (refused := _refusal(context)) is not None:
        message = f"The operator refuses the CCF version of the image in the spec ({refused.why})."
        return _Objection(FallbackReason.REFUSED, message)
    if problem := _describe_bad_settings(context):
        return _Objection(FallbackReason.REFUSED, problem)
    if status.attempt is None and status.quorum.verdict is not Verdict.LOST:
        return _UNTRIED_SPEC  # The rollout tests it.
    if before is not None and before.reason is FallbackReason.FAILED and before.instead_of == requested:
        return _Objection(before.reason, before.message)
    if (why := describe_failed_candidate(status, requested)) is not None:
        return _Objection(FallbackReason.FAILED, why)
    return _UNTRIED_SPEC


def _rollout_failure(context: ReadOnlyContext) -> RolloutFailure | None:
    """Return the failure that keeps new nodes from using the spec's revision."""
    return None if context.status.tries_stopped_spec else failure_of_spec(context)


def _refusal(context: ReadOnlyContext) -> Refused | None:
    """Return why the spec's image is refused for the kind of node that is needed now, or None."""
    attempt = context.status.attempt
    return candidate_refusal(context) if attempt is not None and attempt.winner is None else joiner_refusal(context)


def _describe_bad_settings(context: ReadOnlyContext) -> str:
    """Describe why the operator refuses the spec's settings. The result is empty if it does not."""
    if secrets := refused_for_nodes(context.observation, context.spec):
        return f"{describe_refused(secrets)} Your other changes cannot apply while the spec needs them."
    return " ".join(map(str, _unsupported(context, context.spec)))


def _unsupported(context: ReadOnlyContext, spec: CCFNetworkSpec) -> tuple[UnsupportedSetting, ...]:
    """Return the settings in a spec that its CCF version does not support.

    The result is empty for an unknown version.
    """
    version = context.version_of(spec)
    return unsupported_settings(spec, version) if version is not None else ()


# Messages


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
