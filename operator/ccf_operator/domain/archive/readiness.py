"""Decides whether a standby's image would let it take over."""

from __future__ import annotations

from ccf_operator.api.image_status import ImageProblem
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.image_versions import record_of
from ccf_operator.domain.nodes.image_probe import has_current_result, is_awaited
from ccf_operator.domain.nodes.image_refusals import candidate_refusal


def image_problem(context: ReadOnlyContext) -> str | None:
    """Return why a standby's image may not recover the archive, or None if it is shown to work.

    The text depends on no pod, so it stays the same while followers restart and while a probe is repeated.
    """
    image = context.spec.image
    if not is_probed(context):
        return f"Image {image} has not been probed yet."
    if probe_failure(context) is not None:
        return f"Image {image} cannot be pulled or started."
    if (refused := candidate_refusal(context)) is not None:
        return f"Image {image} cannot recover the archived ledger ({refused.why.value})."
    return None


def awaits_probe(context: ReadOnlyContext) -> bool:
    """Return whether a standby waits for a probe. One that was Ready before an upgrade of the operator does not."""
    was_ready = context.status.reason == Reason.FOLLOWING and context.status.observed_generation == context.generation
    return is_awaited(context) or not (is_probed(context) or was_ready)


def is_probed(context: ReadOnlyContext) -> bool:
    """Return whether a probe has a result for the current image."""
    known = record_of(context.status.images, context.spec.image)
    return known is not None and has_current_result(context.spec, known)


def probe_failure(context: ReadOnlyContext) -> str | None:
    """Return the details if a standby's image does not start, or no longer reports its version."""
    known = record_of(context.status.images, context.spec.image)
    if known is None or not context.status.is_standby:
        return None
    must_report = known.version is not None and context.spec.ccf_version is None
    is_broken = known.problem is ImageProblem.SAYS_NOTHING and must_report
    return known.detail if is_broken or known.problem is ImageProblem.NOT_STARTED else None
