"""An admission webhook that assigns user IDs to the pods of one namespace, like OpenShift's `restricted-v2` SCC."""

from __future__ import annotations

import base64
import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from e2e.cluster.layout import HOST_ADDRESS, VOLUME_OWNER
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import eventually
from integration.bucket import authority_and_certificate

ASSIGNED_USER = 1_000_680_000
"""No image has a passwd entry for this user, so its containers run with group 0 and without a writable home."""

_IDS = {"runAsUser", "runAsGroup", "fsGroup"}


@contextmanager
def assigning_users(kubectl: Kubectl, directory: Path) -> Iterator[None]:
    """Refuse the pods in the namespace that set their own IDs, and run all others as ASSIGNED_USER."""
    authority, _ = authority_and_certificate(directory, HOST_ADDRESS)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "cert.pem", directory / "key.pem")
    with ThreadingHTTPServer((HOST_ADDRESS, 0), _Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            kubectl.apply(_configuration(kubectl.namespace, server.server_port, authority))
            eventually("the webhook assigns users", lambda: _is_active(kubectl), within=30)
            yield
        finally:
            server.shutdown()
            kubectl.delete("mutatingwebhookconfiguration", [kubectl.namespace])


def _configuration(namespace: str, port: int, authority: str) -> Object:
    webhook = {
        "name": "users.e2e.ccf.dev",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"url": f"https://{HOST_ADDRESS}:{port}/", "caBundle": _base64(authority)},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
    return {**kind, "metadata": {"name": namespace}, "webhooks": [webhook]}


def _is_active(kubectl: Kubectl) -> bool:
    return str(ASSIGNED_USER) in kubectl.run("run", "trial", "--image=none", "--dry-run=server", "--output=json")


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        body = json.dumps({**review, "response": {"uid": request["uid"], **_admit(request["object"]["spec"])}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        pass


def _admit(spec: Object) -> Object:
    containers = [*spec.get("initContainers", ()), *spec["containers"]]
    if any(_IDS & part.get("securityContext", {}).keys() for part in (spec, *containers)):
        return {"allowed": False, "status": {"message": "The platform assigns runAsUser, runAsGroup and fsGroup."}}
    # The local volumes are reused, so they keep their group.
    spec.setdefault("securityContext", {})["fsGroup"] = VOLUME_OWNER
    for container in containers:
        container.setdefault("securityContext", {})["runAsUser"] = ASSIGNED_USER
    patch = [{"op": "replace", "path": "/spec", "value": spec}]
    return {"allowed": True, "patchType": "JSONPatch", "patch": _base64(json.dumps(patch))}


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
