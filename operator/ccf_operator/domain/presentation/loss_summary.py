"""Builds the text with which the status says whether a recovery lost committed transactions."""

from __future__ import annotations

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss.sentences import describe_condition, describe_verdict
from ccf_operator.domain.recovery.data_loss.verdict import (
    judge_data_loss,
    verdict_to_report,
)
from ccf_operator.domain.sentences import join_sentences

LOSS_RUNBOOK = "docs/runbooks/find-out-what-was-lost.md"


def describe_last_recovery(context: ReadOnlyContext) -> str | None:
    """Return the text for a running service, or None if there is no recovery to report."""
    loss = verdict_to_report(context.status, context.now)
    if loss is None:
        return None
    runbook = "" if loss.verdict is LossVerdict.RULED_OUT else f" (see {LOSS_RUNBOOK})"
    return join_sentences(f"{describe_verdict(loss, 'the last recovery')}{runbook}.", describe_condition(loss))


def describe_current_recovery(context: ReadOnlyContext) -> str:
    """Return the text for an attempt that has a winner."""
    loss = judge_data_loss(context.status, context.attempt)
    return join_sentences(describe_verdict(loss), describe_condition(loss))
