"""Turns the outcome of a copier or a verifier into a report, even if the pod wrote none."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.contract.backup_report import BackupReport, parse_report
from ccf_operator.domain.helper_pods.outcome import Cause, classify, describe_exit, waiting_cause
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import PodView


def report_of(kind: Kind, pod: PodView, now: datetime) -> BackupReport | None:
    """Return the pod's report, or a report of why it has none. Return None while the pod can still finish."""
    outcome = classify(kind, pod, now)
    if outcome.exit is not None:
        return parse_report(outcome.exit.message) or BackupReport(problem=describe_exit(outcome.exit, 300))
    if outcome.cause is Cause.DELETED:
        return BackupReport(problem=f"Pod {pod.name} was deleted before it finished.")
    if outcome.missed_deadline:
        why = waiting_cause(pod)
        return BackupReport(problem=f"Pod {pod.name} did not start: {why or 'Kubernetes reports no reason.'}")
    return BackupReport(problem=pod.message or f"Pod {pod.name} failed.") if outcome.is_over else None
