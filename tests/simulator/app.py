"""The `/app` frontend, which serves the JavaScript application that members installed with set_js_app."""

import hashlib
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from cryptography import x509

from simulator.gov_tables import ENDPOINTS, MODULES, json_items
from simulator.gov_types import GovError, NodeHooks, Request, Response
from simulator.javascript import Access, Bytes, Script, ScriptError
from simulator.kv import Tx

USER_CERTS = "public:ccf.gov.users.certs"
USER_INFO = "public:ccf.gov.users.info"


@dataclass(frozen=True)
class _Found:
    properties: Mapping[str, Any]
    parameters: Mapping[str, str]
    route: str


def is_write(tx: Tx, request: Request) -> bool:
    """Return whether the primary must handle the request.

    It must if the endpoint's `forwarding_required` is "always", or is "sometimes" with the mode "readwrite". Any node
    can answer an unknown path with 404.
    """
    try:
        properties = _find(tx, request).properties
    except GovError:
        return False
    needed = properties.get("forwarding_required", "always")
    writes: bool = properties.get("mode", "readwrite") == "readwrite"
    return needed == "always" or (needed == "sometimes" and writes)


def redirection_strategy(tx: Tx, request: Request) -> str:
    """Return the endpoint's strategy. The default is "to_primary", even for an endpoint that only reads."""
    try:
        return str(_find(tx, request).properties.get("redirection_strategy", "to_primary"))
    except GovError:
        return "none"


def handle(tx: Tx, request: Request, hooks: NodeHooks) -> Response:
    """Answer a request under /app/ with the installed bundle, or with 404 ResourceNotFound if no endpoint matches.

    The caller applies the writes of `tx` if `response.keep_writes` is set. The caller also handles FrontendNotOpen.
    """
    try:
        found = _find(tx, request)
        return _run(tx, request, found, hooks)
    except GovError as error:
        return error.response()


def _find(tx: Tx, request: Request) -> _Found:
    path = request.path.removeprefix("/app")
    allowed = []
    for key, properties in json_items(tx, ENDPOINTS):
        verb, _, template = key.partition(" ")
        pattern = re.sub(r"\\\{(\w+)\\\}", r"(?P<\1>[^/]+)", re.escape(template))
        match = re.fullmatch(pattern, path)
        if match is not None and verb == request.method:
            return _Found(properties, match.groupdict(), f"/app{template}")
        if match is not None:
            allowed.append(verb)
    if allowed:
        reason = f"Allowed methods for '{path}' are: {', '.join(sorted(allowed))}."
        raise GovError(405, "UnsupportedHttpVerb", reason)
    raise GovError(404, "ResourceNotFound", f"Unknown path: {path}.")


def _authenticate(tx: Tx, certificate: bytes, policies: list[str]) -> dict[str, Any]:
    """Return the caller according to the first policy that accepts it. Only no_auth and user_cert are simulated."""
    user = hashlib.sha256(certificate).hexdigest()
    for policy in policies:
        if policy == "no_auth":
            return {"policy": policy}
        problem = _user_problem(tx, certificate, user) if policy == "user_cert" else "This policy is not simulated"
        if problem is None:
            data = dict(json_items(tx, USER_INFO)).get(user, {}).get("user_data")
            return {"policy": policy, "id": user, "data": data, "cert": ssl.DER_cert_to_PEM_cert(certificate)}
    detail = {"auth_policy": policy, "code": "InvalidAuthenticationInfo", "message": problem}
    raise GovError(401, "InvalidAuthenticationInfo", "Invalid authentication credentials.", detail)


def _user_problem(tx: Tx, certificate: bytes, user: str) -> str | None:
    if not certificate:
        return "No caller user certificate"
    parsed = x509.load_der_x509_certificate(certificate)
    if not parsed.not_valid_before_utc <= datetime.now(UTC) <= parsed.not_valid_after_utc:
        return "The current time is outside the certificate's validity period"
    return "Could not find matching user certificate" if tx.get(USER_CERTS, user.encode()) is None else None


def _run(tx: Tx, request: Request, found: _Found, hooks: NodeHooks) -> Response:
    properties = found.properties
    caller = _authenticate(tx, request.certificate, properties.get("authn_policies") or ["no_auth"])
    source = tx.get(MODULES, properties["js_module"].encode())
    if source is None:
        raise GovError(500, "InternalError", f"Module {properties['js_module']} not found")
    writes = properties.get("mode", "readwrite") == "readwrite"
    script = Script(tx, Access.APPLICATION_WRITE if writes else Access.APPLICATION_READ, hooks.log)
    try:
        script.load(source.decode())
        answer = script.answer(
            properties["js_function"],
            {
                "headers": dict(request.headers),
                "query": request.query,
                "path": request.path,
                "method": request.method,
                "hostname": request.headers.get("host"),
                "route": found.route,
                "url": f"{request.path}?{request.query}" if request.query else request.path,
                "params": dict(found.parameters),
                "caller": caller,
                "body": request.body,
            },
        )
    except ScriptError as error:
        detail = {"code": "JSException", "message": error.reason, "trace": error.trace}
        raise GovError(500, "InternalError", "Exception thrown while executing.", detail) from error
    return _response(answer)


def _response(answer: Mapping[str, Any]) -> Response:
    status = int(answer.get("statusCode") or 200)
    headers = {str(name).lower(): str(value) for name, value in (answer.get("headers") or {}).items()}
    body = answer["body"]
    keep = 200 <= status < 300
    if body is None:
        return Response(status, b"", headers, keep)
    if isinstance(body, Bytes):
        return Response(status, body.value, {"content-type": "application/octet-stream", **headers}, keep)
    if isinstance(body, str):
        return Response(status, body.encode(), {"content-type": "text/plain", **headers}, keep)
    answered = Response.from_json(status, body, keep_writes=keep)
    return Response(status, answered.body, {**answered.headers, **headers}, keep)
