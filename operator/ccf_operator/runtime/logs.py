"""Configures structured logging. The operator and its libraries both write one event per line."""

import logging
import sys
from collections.abc import MutableMapping
from typing import Any, Literal

import structlog

from ccf_operator.runtime import tracing


def configure(level: str, form: Literal["json", "console"], **origin: str) -> None:
    """Send all logs to standard error, as JSON lines or as human-readable text.

    Every line has the keys `namespace`, `network`, `attempt` and `node`, which are null if they do not apply. It also
    has the keys in `origin`, and `trace_id` if tracing is enabled.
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
                # Other formatters print local variables, which can include private keys.
                exception_formatter=structlog.dev.plain_traceback,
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
    # These libraries log every request and watch event, so keep only their warnings and errors.
    for noisy in ("httpx", "httpcore", "asyncio", "aiohttp.access", "kopf.objects", "kopf.activities"):
        logging.getLogger(noisy).setLevel(max(logging.WARNING, root.level))


def _subject(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    return {**dict.fromkeys(("namespace", "network", "attempt", "node")), **event}


def _trace(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    trace = tracing.trace_id()
    return event if trace is None else {"trace_id": trace, **event}


def of_this_trace(log: Any) -> Any:
    """Return a logger that adds the current trace ID to its lines, even after the trace has ended."""
    trace = tracing.trace_id()
    return log if trace is None else log.bind(trace_id=trace)


def get(name: str) -> Any:
    """Return the logger for a module."""
    return structlog.stdlib.get_logger(name)
