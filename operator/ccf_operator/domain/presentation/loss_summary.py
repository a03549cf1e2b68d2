"""Builds the one sentence with which the status says whether a recovery lost committed transactions."""

from __future__ import annotations

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss.sentences import describe_verdict
from ccf_operator.domain.recovery.data_loss.verdict import judge_data_loss, verdict_to_report


def describe_last_recovery(context: ReadOnlyContext) -> str | None:
    """Return the sentence for a running service, or None if there is no recovery to report."""
    verdict = verdict_to_report(context.status, context.now)
    return _sentence(verdict, "the last recovery", "history") if verdict is not None else None


def describe_current_recovery(context: ReadOnlyContext) -> str:
    """Return the sentence for an attempt that has a winner."""
    trusts_disks = context.spec.recovery.trust_machine_disks
    loss = judge_data_loss(context.status, context.attempt, trusts_disks=trusts_disks)
    return _sentence(loss.verdict, "this recovery", "plan")


def _sentence(verdict: LossVerdict, recovery: str, subcommand: str) -> str:
    details = "" if verdict is LossVerdict.RULED_OUT else f" (see `kubectl ccf recovery {subcommand}`)"
    return f"{describe_verdict(verdict, recovery)}{details}."
