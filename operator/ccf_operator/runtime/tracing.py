"""Sends OpenTelemetry traces to a collector.

Until `configure` runs, tracing is off and the OpenTelemetry libraries are not imported.
"""

from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from datetime import datetime

lazy from opentelemetry.context import Context
lazy from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
lazy from opentelemetry.sdk.resources import Resource
lazy from opentelemetry.sdk.trace import TracerProvider
lazy from opentelemetry.sdk.trace.export import BatchSpanProcessor
lazy from opentelemetry.trace import Span, Tracer, format_trace_id, get_current_span, set_span_in_context

lazy from ccf_operator.runtime.collector_session import collector_session

Attributes = Mapping[str, str | int]


@dataclass(frozen=True)
class FinishedSpan:
    """A span that has already ended, with its child spans."""

    name: str
    begun: datetime
    ended: datetime
    attributes: Attributes = field(default_factory=dict)
    parts: tuple[FinishedSpan, ...] = ()


_tracer: Tracer | None = None


def configure(endpoint: str) -> TracerProvider:
    """Send spans to the collector at `endpoint` with OTLP over HTTP.

    Pending spans are flushed when the process exits. The standard OpenTelemetry environment variables control other
    options, such as headers and sampling.
    """
    global _tracer
    provider = TracerProvider(resource=Resource.create({"service.name": "ccf-operator"}))
    exporter = OTLPSpanExporter(endpoint=f"{endpoint.rstrip('/')}/v1/traces", session=collector_session())
    provider.add_span_processor(BatchSpanProcessor(exporter))
    _tracer = provider.get_tracer("ccf_operator")
    return provider


def span(name: str, attributes: Attributes | None = None) -> AbstractContextManager[object]:
    """Return a context manager that records a span as a child of the current span."""
    return nullcontext() if _tracer is None else _tracer.start_as_current_span(name, attributes=dict(attributes or {}))


def record(finished: FinishedSpan) -> str | None:
    """Send a finished span as a separate trace. Return the trace ID, or None if tracing is off."""
    return None if _tracer is None else _trace_id_of(_record(_tracer, finished, None))


def _record(tracer: Tracer, finished: FinishedSpan, parent: Span | None) -> Span:
    within = Context() if parent is None else set_span_in_context(parent, Context())
    begun, ended = (int(at.timestamp() * 1e9) for at in (finished.begun, finished.ended))
    made = tracer.start_span(finished.name, within, attributes=dict(finished.attributes), start_time=begun)
    for part in finished.parts:
        _record(tracer, part, made)
    made.end(ended)
    return made


def trace_id() -> str | None:
    """Return the current trace ID in hex, or None if there is no current trace."""
    if _tracer is None:
        return None
    return _trace_id_of(get_current_span())


def _trace_id_of(part: Span) -> str | None:
    context = part.get_span_context()
    return format_trace_id(context.trace_id) if context.is_valid else None
