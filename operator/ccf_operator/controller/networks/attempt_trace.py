"""Builds the trace of a finished recovery attempt from its timeline.

The timeline is stored in the status, so the trace is complete even if the operator restarted during the attempt.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import AttemptSummary
from ccf_operator.domain.presentation.attempt_parts import TITLES, parts
from ccf_operator.runtime import logs, tracing
from ccf_operator.runtime.tracing import FinishedSpan

_log = logs.get(__name__)


def trace_attempt(namespace: str, network: str, past: AttemptSummary) -> None:
    """Send the trace of a finished attempt, and log its trace ID."""
    if (trace := tracing.record(attempt_span(namespace, network, past))) is not None:
        _log.info("recovery attempt finished", attempt=past.number, result=past.result.value, trace_id=trace)


def attempt_span(namespace: str, network: str, past: AttemptSummary) -> FinishedSpan:
    """Return the span of a finished attempt, with a child span for each step."""
    about: dict[str, str | int] = {
        "k8s.namespace.name": namespace,
        "ccf.network": network,
        "ccf.attempt": past.number,
        "ccf.result": past.result.value,
    }
    found = tuple(
        FinishedSpan(TITLES[part.step], part.begun, part.ended or past.ended_at) for part in parts(past.timeline)
    )
    begun = found[0].begun if found else past.ended_at
    return FinishedSpan("recovery", begun, past.ended_at, about, found)
