"""Steps that let a recovery try the spec of a stopped rollout. `recovery/spec_trial.py` decides when."""

from ccf_operator.api.attempt_status import SpecTrial
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.rollout_status import FallbackReason, RolloutPhase
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.spec_trial import (
    has_trial_succeeded,
    updated_trial,
    without_room_since,
)

_MESSAGES = {
    SpecTrial.RUNNING: "The candidates fail with the previous revision. The operator tries the spec, because its "
    "rollout stopped only for lack of a Kubernetes node.",
    SpecTrial.FAILED: "The candidates fail with the spec too. The operator returns to the previous revision.",
}


def update_spec_trial(draft: Draft) -> None:
    """Begin or end the trial. Call this before the fallback is chosen, which depends on it."""
    attempt = draft.status.attempt
    if attempt is None:
        return
    attempt.without_room_since = without_room_since(draft)
    if attempt.winner is not None:
        if draft.status.tries_stopped_spec:
            _conclude(draft)
        return
    trial = updated_trial(draft)
    if trial is attempt.spec_trial:
        return
    attempt.spec_trial, attempt.without_room_since = trial, None
    if trial in _MESSAGES:
        draft.add(Event(EventReason.FALLBACK_IMAGE, _MESSAGES[trial], warning=True))
    if trial is SpecTrial.RUNNING and draft.status.fallback is not None:
        draft.status.fallback.reason = FallbackReason.NOT_TRIED  # Otherwise, the attempt would remember a failure.


def _conclude(draft: Draft) -> None:
    """Resume the rollout after a successful trial, so that it does not return to the revision that has failed."""
    rollout, has_succeeded = draft.status.rollout, has_trial_succeeded(draft)
    draft.attempt.spec_trial = None
    if rollout is None or not has_succeeded:
        return
    rollout.failure, rollout.started_at = None, draft.now
    rollout.phase, rollout.paused = RolloutPhase.WAITING, False
    message = "The rollout has resumed, because a candidate with its settings has recovered a ledger."
    draft.add(Event(EventReason.ROLLOUT_RESUMED, message))
