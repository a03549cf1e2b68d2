"""Logs: one event a line, ours and those of the libraries alike."""

from __future__ import annotations

import logging
import sys
from collections.abc import MutableMapping
from typing import Any, Literal

import structlog

from ccf_operator.model import tracing


def configure(level: str, form: Literal["json", "console"], **origin: str) -> None:
    """Send everything that is logged to standard error, as JSON lines or as text for people.

    Every line carries `namespace`, `network`, `attempt` and `node` (null where it is about none), where traces are made
    `trace_id`, and all that is given as its `origin`.
    """

    def add_origin(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
        return {**origin, **event}

    shared: list[Any] = [
        structlog.contextvars.merge_contextvars,
        _subject,
        add_origin,
        _trace,
        structlog.stdlib.add_log_level,
        structlog.stdlib.add_logger_name,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
        structlog.processors.StackInfoRenderer(),
    ]
    structlog.configure(
        processors=[*shared, structlog.stdlib.ProcessorFormatter.wrap_for_formatter],
        logger_factory=structlog.stdlib.LoggerFactory(),
        wrapper_class=structlog.stdlib.BoundLogger,
        cache_logger_on_first_use=True,
    )
    rendering: list[Any] = (
        [structlog.processors.format_exc_info, structlog.processors.JSONRenderer(default=str)]
        if form == "json"
        else [
            structlog.dev.ConsoleRenderer(
                colors=sys.stderr.isatty(),
                exception_formatter=structlog.dev.plain_traceback,  # others show local variables: keys, too
            )
        ]
    )
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=shared,
            processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, *rendering],
        )
    )
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(level.upper())
    # Every request and every watch event is theirs to tell; what they warn of is heard.
    for noisy in ("httpx", "httpcore", "asyncio", "aiohttp.access", "kopf.objects", "kopf.activities"):
        logging.getLogger(noisy).setLevel(max(logging.WARNING, root.level))


def _subject(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    return {**dict.fromkeys(("namespace", "network", "attempt", "node")), **event}


def _trace(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    trace = tracing.trace_id()
    return event if trace is None else {"trace_id": trace, **event}


def of_this_trace(log: Any) -> Any:
    """A logger whose lines name the trace that is being made now, even when that has ended."""
    trace = tracing.trace_id()
    return log if trace is None else log.bind(trace_id=trace)


def get(name: str) -> Any:
    """The logger of a module."""
    return structlog.stdlib.get_logger(name)
