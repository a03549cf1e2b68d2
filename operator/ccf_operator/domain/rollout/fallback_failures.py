"""Detects that new nodes fail with the image or the settings of a fallback.

`status.fallback` remembers a failure after the records of the failed nodes are gone.
"""

from datetime import timedelta

from ccf_operator.api.attempt_status import Attempt, CandidateResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.rollout_status import FallbackFailure, Revision
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.pod_progress import awaits_ccf_image
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.rollout.failures import describe_failure_to_join
from ccf_operator.domain.rollout.tried_revisions import RECOVERED_RESULTS, has_crashed, made_of
from ccf_operator.domain.spec_digests import revision_digest, with_image, with_settings

PULLED_WITHIN = timedelta(minutes=2)
"""How long an image may be unavailable before the operator tries another. Registries have brief outages."""

_FAILED_RESULTS = frozenset({CandidateResult.UNREACHABLE, CandidateResult.TIMED_OUT, CandidateResult.DAMAGED})


def image_failure(context: ReadOnlyContext, runs: Revision) -> FallbackFailure | None:
    """Return why the image of the fallback revision `runs` fails now or failed earlier, whatever its settings were."""
    if _is_unavailable(context, runs):
        return FallbackFailure.IMAGE_UNAVAILABLE
    if describe_failed_candidate(context.status, runs) is not None:
        return FallbackFailure.GIVES_UP
    return _failure_before_image_change(context, runs) or _remembered_failure(context, runs)


def combined_failure(context: ReadOnlyContext, runs: Revision, settings: str) -> FallbackFailure | None:
    """Return why the image of `runs` fails with these settings. Nodes that failed with other settings do not count."""
    if _is_unavailable(context, runs):
        return FallbackFailure.IMAGE_UNAVAILABLE
    failure = settings_failure(context, runs, settings) or _failure_before_image_change(context, runs)
    if failure is not None:
        return failure
    remembered = _remembered_failure(context, runs)
    return remembered if remembered is FallbackFailure.IMAGE_UNAVAILABLE else None


def _remembered_failure(context: ReadOnlyContext, runs: Revision) -> FallbackFailure | None:
    """Return the stored failure of the fallback revision `runs`.

    If the spec's image cannot be pulled either, the failure is cleared so that the operator alternates between the two
    images, because a registry may recover.
    """
    before = context.status.fallback
    if before is None or before.made_of != runs:
        return None
    if before.failure is FallbackFailure.IMAGE_UNAVAILABLE and _is_unavailable(context, made_of(context.spec)):
        return None
    return before.failure


def _failure_before_image_change(context: ReadOnlyContext, runs: Revision) -> FallbackFailure | None:
    """Return how the fallback revision `runs` was failing if the spec's image has just changed, or else None.

    An administrator who changes the image after a quorum loss may do so because the previous image no longer works. The
    failure lets the operator try the new image instead of falling back.
    """
    before, attempt = context.status.fallback, context.status.attempt
    if before is not None and before.instead_of == made_of(context.spec):
        return None
    if attempt is None:
        return FallbackFailure.GIVES_UP if context.status.quorum.verdict is Verdict.LOST else None
    if any(one.result in _FAILED_RESULTS for one in attempt.candidates):
        return FallbackFailure.GIVES_UP
    awaited = any(
        awaits_ccf_image(context.pod(record)) for record in _nodes_with_revision(context.status.nodes, runs).values()
    )
    return FallbackFailure.IMAGE_UNAVAILABLE if awaited else None


def _is_unavailable(context: ReadOnlyContext, of: Revision) -> bool:
    """Return whether a node with this revision has waited too long for its image."""
    return any(
        record.ended is None
        and record.stop is None
        and awaits_ccf_image(context.pod(record))
        and context.now - (record.state_since or context.now) >= PULLED_WITHIN
        for record in _nodes_with_revision(context.status.nodes, of).values()
    )


def settings_failure(context: ReadOnlyContext, runs: Revision, settings: str) -> FallbackFailure | None:
    """Return a failure if nodes with these settings could not recover or join. CCF may need an omitted sidecar."""
    status = context.status
    before = status.fallback
    if before and (before.made_of, before.settings, before.failure) == (runs, settings, FallbackFailure.GIVES_UP):
        return before.failure
    spec = with_image(with_settings(context.spec, settings), runs.image, runs.command)
    tried = runs.model_copy(update={"digest": revision_digest(spec)})
    problem = describe_failed_candidate(status, tried) or describe_failure_to_join(status.join_failures, spec)
    return FallbackFailure.GIVES_UP if problem or _has_winner_crashed(status, tried) else None


def _has_winner_crashed(status: NetworkStatus, of: Revision) -> bool:
    """Return whether CCF failed on a winner with this revision, for example while it read the private ledger."""
    if status.attempt is None or status.attempt.winner is None:
        return False
    record = _nodes_with_revision(status.nodes, of).get(status.attempt.winner.node)
    return record is not None and has_crashed(record)


def describe_failed_candidate(status: NetworkStatus, of: Revision) -> str | None:
    """Describe a candidate with this revision that failed to recover its ledger, or return None.

    A failure counts only if the recovery cannot continue without the failed candidate.
    """
    attempt = status.attempt
    if attempt is None or not lacks_candidates(attempt):
        return None
    recovers = _has_recovered_candidate(attempt)
    made = _nodes_with_revision(status.nodes, of)
    for one in attempt.candidates:
        record = made.get(one.node) if one.node is not None else None
        if record is None or one.result not in _FAILED_RESULTS:
            continue
        failure = describe_ccf_failure(record.ended) if record.ended is not None else None
        if failure is not None or one.result is CandidateResult.TIMED_OUT or not recovers:
            return f"Node {record.name} failed to recover its ledger. {failure or ''}".rstrip()
    return None


def lacks_candidates(attempt: Attempt) -> bool:
    """Return whether all candidates have a result, but none has recovered or the recovery requires approval."""
    if attempt.winner is not None or not all(one.result for one in attempt.candidates):
        return False
    return not _has_recovered_candidate(attempt) or attempt.reason is Reason.APPROVAL_REQUIRED


def _has_recovered_candidate(attempt: Attempt) -> bool:
    return any(one.result in RECOVERED_RESULTS for one in attempt.candidates)


def _nodes_with_revision(nodes: list[NodeRecord], of: Revision) -> dict[str, NodeRecord]:
    alike = (r for r in nodes if (r.image, r.entrypoint, r.host_data) == (of.image, of.command, of.host_data))
    return {record.name: record for record in alike if of.digest in (None, record.revision)}
