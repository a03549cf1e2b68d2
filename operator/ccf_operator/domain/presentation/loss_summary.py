"""Builds the text with which the status says whether a recovery lost committed transactions."""

from __future__ import annotations

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss.sentences import describe_condition, describe_verdict
from ccf_operator.domain.recovery.data_loss.verdict import (
    judge_data_loss,
    last_recovery,
    recorded_data_loss,
    verdict_to_report,
)
from ccf_operator.domain.sentences import join_sentences

LOSS_RUNBOOK = "docs/runbooks/find-out-what-was-lost.md"


def describe_last_recovery(context: ReadOnlyContext) -> str | None:
    """Return the text for a running service, or None if there is no recovery to report."""
    verdict = verdict_to_report(context.status, context.now)
    if verdict is None:
        return None
    runbook = "" if verdict is LossVerdict.RULED_OUT else f" (see {LOSS_RUNBOOK})"
    past = last_recovery(context.status)
    condition = describe_condition(recorded_data_loss(past)) if past is not None else None
    return join_sentences(f"{describe_verdict(verdict, 'the last recovery')}{runbook}.", condition)


def describe_current_recovery(context: ReadOnlyContext) -> str:
    """Return the text for an attempt that has a winner."""
    trusts_disks = context.spec.recovery.trust_machine_disks
    loss = judge_data_loss(context.status, context.attempt, trusts_disks=trusts_disks)
    return join_sentences(describe_verdict(loss.verdict), describe_condition(loss))
