"""Serves the agent's health, status, metrics and verified service certificate over HTTP.

The server runs in its own thread and reads only the latest `Report`, so it responds while the loop waits for a disk.
"""

import json
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import Any

from prometheus_client import CONTENT_TYPE_PLAIN_0_0_4, generate_latest
from prometheus_client.metrics_core import CounterMetricFamily, GaugeMetricFamily, Metric

from ccf_operator import __version__
from ccf_operator.agent.report import Problem, Report
from ccf_operator.agent.served_certificate import Withheld, served_identity
from ccf_operator.agent.signing import SIGNED_TYPES
from ccf_operator.member.findings import CheckName

_PREFIX = "ccf_member_agent_"
_EXPLANATIONS = {
    Withheld.ACT_MODE: "Only an agent in Observe mode serves the certificate. Never expose an agent that holds keys.",
    Withheld.NOT_VERIFIED: "The agent has not verified an open service since it started or applied a request.",
    Withheld.REFUSED: "The agent refuses the service that it follows. See /status.",
    Withheld.NOT_STORED: "The agent cannot store its record of the service. See /status.",
}


@dataclass(frozen=True)
class _Metrics:
    report: Report

    def collect(self) -> Iterator[Metric]:
        report = self.report
        tx_id = report.witnessed.tx_id
        info = GaugeMetricFamily(
            f"{_PREFIX}info", "Always 1. Shows the agent's version and mode.", labels=["version", "mode"]
        )
        info.add_metric([__version__, report.mode], 1)
        yield info
        yield _flags(
            "check_failed",
            "Whether this check fails.",
            "check",
            {one: one in report.failed_checks for one in CheckName},
        )
        yield _flags(
            "problem",
            "Whether the agent has this problem.",
            "problem",
            {one: one in report.problems for one in Problem},
        )
        yield _gauge("needs_member", "Whether the agent needs a decision or a repair.", report.needs_member)
        yield _gauge(
            "last_witness_timestamp_seconds",
            "When the agent last confirmed its record of the open service.",
            report.witnessed_at,
        )
        yield _gauge("witnessed_seqno", "The seqno of the last witnessed transaction.", tx_id.seqno if tx_id else 0)
        shares = {report.member or "": report.ready_shares}
        yield _flags("ready_shares", "Shares that the agent would add to a recovery.", "member_id", shares)
        if (governance := report.witnessed.governance) is not None:
            yield _gauge("recovery_threshold", "Shares that a recovery needs.", governance.recovery_threshold)
        signed = CounterMetricFamily(f"{_PREFIX}signed", "Messages that this process signed.", labels=["message"])
        for message in SIGNED_TYPES:
            signed.add_metric([message], report.signed.get(message, 0))
        yield signed


def _gauge(name: str, description: str, value: float) -> Metric:
    return GaugeMetricFamily(_PREFIX + name, description, value=value)


def _flags(name: str, description: str, label: str, values: dict[Any, int]) -> Metric:
    gauge = GaugeMetricFamily(_PREFIX + name, description, labels=[label])
    for key, value in values.items():
        gauge.add_metric([key], value)
    return gauge


def respond(path: str, report: Report) -> tuple[HTTPStatus, str, bytes]:
    """Return the status, the content type and the body of the response to a GET request."""
    match path.partition("?")[0]:
        case "/healthz":
            return HTTPStatus.OK, "text/plain", b"ok\n"
        case "/readyz" if report.is_ready:
            return HTTPStatus.OK, "text/plain", b"ok\n"
        case "/readyz":
            return HTTPStatus.SERVICE_UNAVAILABLE, "text/plain", b"The first poll has not finished.\n"
        case "/status":
            return HTTPStatus.OK, "application/json", json.dumps(report.document(), indent=2).encode() + b"\n"
        case "/metrics":
            return HTTPStatus.OK, CONTENT_TYPE_PLAIN_0_0_4, generate_latest(_Metrics(report))
        case "/service_cert.pem":
            return _certificate_response(report)
    return HTTPStatus.NOT_FOUND, "text/plain", b"Use /healthz, /readyz, /status, /metrics or /service_cert.pem.\n"


def _certificate_response(report: Report) -> tuple[HTTPStatus, str, bytes]:
    served = served_identity(report.mode, report.judgement, report.witnessed)
    if isinstance(served, Withheld):
        status = HTTPStatus.NOT_FOUND if served is Withheld.ACT_MODE else HTTPStatus.SERVICE_UNAVAILABLE
        return status, "text/plain", f"{served}: {_EXPLANATIONS[served]}\n".encode()
    return HTTPStatus.OK, "application/x-pem-file", served.certificate.encode()


@contextmanager
def serve(host: str, port: int, latest: Callable[[], Report]) -> Iterator[str]:
    """Serve the endpoints inside the context, and yield the address as `host:port`. Raises OSError."""

    class Handler(BaseHTTPRequestHandler):
        timeout = 5

        def handle(self) -> None:
            with suppress(ConnectionError):
                super().handle()

        def do_GET(self) -> None:
            status, content_type, body = respond(self.path, latest())
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Cache-Control", "no-store")  # a proxy must not keep a certificate after a recovery
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: Any) -> None:
            """Do not log requests."""

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        allow_reuse_address = daemon_threads = True

    with Server((host, port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"{f'[{host}]' if ':' in host else host}:{server.server_address[1]}"
        finally:
            server.shutdown()
