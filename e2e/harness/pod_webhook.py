"""Serves a mutating admission webhook for the pods of one namespace. It needs the local test cluster."""

import base64
import json
import ssl
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from e2e.cluster.layout import HOST_ADDRESS
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import eventually
from integration.bucket import authority_and_certificate

Admit = Callable[[Object], Object]
"""Returns the response to the request in an AdmissionReview, without its UID. Calls run concurrently."""

_TRIAL_POD = "webhook-trial"


@contextmanager
def pod_webhook(kubectl: Kubectl, admit: Admit, *, operations: Sequence[str], failure_policy: str) -> Iterator[None]:
    """Let `admit` review these operations during the block, with the default timeout of ten seconds.

    The API server loads a new webhook with a delay, so the block starts only after a dry run has reached the webhook.
    """
    with _Server(admit) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            kubectl.apply(_configuration(kubectl.namespace, server, operations, failure_policy))
            eventually("the API server calls the webhook", lambda: _is_called(kubectl, server), within=30)
            yield
        finally:
            server.shutdown()
            kubectl.delete("mutatingwebhookconfiguration", [kubectl.namespace])


def allow(patch: Sequence[Object] = ()) -> Object:
    """Return a response that admits the pod with this JSON patch."""
    if not patch:
        return {"allowed": True}
    return {"allowed": True, "patchType": "JSONPatch", "patch": _base64(json.dumps(patch))}


def _configuration(namespace: str, server: _Server, operations: Sequence[str], failure_policy: str) -> Object:
    webhook = {
        "name": "pods.e2e.ccf.dev",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "failurePolicy": failure_policy,
        "clientConfig": {"url": f"https://{HOST_ADDRESS}:{server.server_port}/", "caBundle": _base64(server.authority)},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": list(operations), "resources": ["pods"]}],
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
    return {**kind, "metadata": {"name": namespace}, "webhooks": [webhook]}


def _is_called(kubectl: Kubectl, server: _Server) -> bool:
    kubectl.run("run", _TRIAL_POD, "--image=none", "--dry-run=server")
    return server.has_seen_trial


class _Server(ThreadingHTTPServer):
    request_queue_size = 128  # The API server opens a connection for each concurrent write.

    def __init__(self, admit: Admit) -> None:
        self.admit = admit
        self.has_seen_trial = False
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with tempfile.TemporaryDirectory(prefix="ccf-webhook-") as directory:
            self.authority, _ = authority_and_certificate(Path(directory), HOST_ADDRESS)
            tls.load_cert_chain(Path(directory, "cert.pem"), Path(directory, "key.pem"))
        super().__init__((HOST_ADDRESS, 0), _Handler)
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)


class _Handler(BaseHTTPRequestHandler):
    server: _Server

    def handle(self) -> None:
        with suppress(OSError):  # The API server closes the connection when its timeout expires.
            super().handle()

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        if request.get("name") == _TRIAL_POD:
            self.server.has_seen_trial = True
        body = json.dumps({**review, "response": {"uid": request["uid"], **self.server.admit(request)}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        pass


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
