"""A real mutating admission webhook on loopback, for the pods of one namespace."""

import base64
import json
import ssl
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from integration.bucket import authority_and_certificate
from integration.control_plane import ControlPlane
from integration.objects import until

Spec = dict[str, Any]

_HOST = "127.0.0.1"
_ACTIVE = "The webhook is active."


@dataclass
class Webhook:
    """What the webhook does to each pod that is created or updated. A test can change it at any time."""

    mutate: Callable[[Spec], object] = lambda spec: None
    warnings: list[str] = field(default_factory=list)

    def review(self, request: dict[str, Any]) -> dict[str, Any]:
        self.mutate(spec := request["object"]["spec"])
        patch = _base64(json.dumps([{"op": "replace", "path": "/spec", "value": spec}]))
        changes = {"patchType": "JSONPatch", "patch": patch, "warnings": self.warnings}
        return {"uid": request["uid"], "allowed": True, **changes}


def use_mirror(spec: Spec, containers: str = "containers") -> None:
    for container in spec.get(containers, ()):
        container["image"] = "mirror.example/" + container["image"].removeprefix("mirror.example/")


@asynccontextmanager
async def mutating_pods(cluster: ControlPlane, namespace: str, directory: Path) -> AsyncIterator[Webhook]:
    """Register a webhook that changes nothing yet, and wait until the API server calls it."""
    webhook = Webhook(warnings=[_ACTIVE])

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            response = webhook.review(review.pop("request"))
            body = json.dumps({**review, "response": response}).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: Any) -> None:
            pass

    async def is_active() -> bool | None:
        return (
            _ACTIVE in cluster.kubectl("run", "trial", "-n", namespace, "--image=a", "--dry-run=server").stderr or None
        )

    authority, _ = authority_and_certificate(directory, _HOST)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "cert.pem", directory / "key.pem")
    with ThreadingHTTPServer((_HOST, 0), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            configuration = _configuration(namespace, server.server_port, authority)
            cluster.kubectl("create", "-f-", stdin=json.dumps(configuration)).check_returncode()
            await until("the API server calls the webhook", is_active)
            webhook.warnings = []
            yield webhook
        finally:
            cluster.kubectl("delete", "mutatingwebhookconfiguration", namespace)
            server.shutdown()


def _configuration(namespace: str, port: int, authority: str) -> dict[str, Any]:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["pods"]}
    webhook = {
        "name": "pods.example.test",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "timeoutSeconds": 30,
        "clientConfig": {"url": f"https://{_HOST}:{port}/", "caBundle": _base64(authority)},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "rules": [rule],
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
    return {**kind, "metadata": {"name": namespace}, "webhooks": [webhook]}


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
