"""Traces: spans by OpenTelemetry, sent to a collector. Off, and OpenTelemetry not even imported, until `configure`."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.trace import Span, Tracer

Attributes = Mapping[str, str | int]


@dataclass(frozen=True)
class FinishedSpan:
    """Something that took time and is over, with its parts."""

    name: str
    begun: datetime
    ended: datetime
    attributes: Attributes = field(default_factory=dict)
    parts: tuple[FinishedSpan, ...] = ()


_tracer: Tracer | None = None


def configure(endpoint: str) -> TracerProvider:
    """Send spans to the collector at this address, by OTLP over HTTP. What is left to send is sent when the process
    ends. OpenTelemetry's own environment variables say the rest: headers, sampling, …"""
    global _tracer
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.resources import Resource
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor

    provider = TracerProvider(resource=Resource.create({"service.name": "ccf-operator"}))
    exporter = OTLPSpanExporter(endpoint=f"{endpoint.rstrip('/')}/v1/traces")
    provider.add_span_processor(BatchSpanProcessor(exporter))
    _tracer = provider.get_tracer("ccf_operator")
    return provider


def span(name: str, attributes: Attributes | None = None) -> AbstractContextManager[object]:
    """What is done within is a span, part of the one around it."""
    return nullcontext() if _tracer is None else _tracer.start_as_current_span(name, attributes=dict(attributes or {}))


def record(finished: FinishedSpan) -> str | None:
    """Send a trace of its own for something that is over; its id, None where no traces are made."""
    return None if _tracer is None else _trace_id_of(_record(_tracer, finished, None))


def _record(tracer: Tracer, finished: FinishedSpan, parent: Span | None) -> Span:
    from opentelemetry.context import Context
    from opentelemetry.trace import set_span_in_context

    within = Context() if parent is None else set_span_in_context(parent, Context())
    begun, ended = (int(at.timestamp() * 1e9) for at in (finished.begun, finished.ended))
    made = tracer.start_span(finished.name, within, attributes=dict(finished.attributes), start_time=begun)
    for part in finished.parts:
        _record(tracer, part, made)
    made.end(ended)
    return made


def trace_id() -> str | None:
    """Id of the trace that is being made, in hexadecimal digits."""
    if _tracer is None:
        return None
    from opentelemetry.trace import get_current_span

    return _trace_id_of(get_current_span())


def _trace_id_of(part: Span) -> str | None:
    from opentelemetry.trace import format_trace_id

    context = part.get_span_context()
    return format_trace_id(context.trace_id) if context.is_valid else None
