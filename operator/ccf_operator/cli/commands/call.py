"""Implements the `call` command, which sends a request to the application as a user."""

from __future__ import annotations

import asyncio
import os
import re
import ssl
import sys
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Annotated

import httpx
import typer

from ccf_operator.ccf.governance.gov_api import GovernanceClient, NotCommitted
from ccf_operator.ccf.overload import is_overload_response, retry_overloaded
from ccf_operator.cli.arguments import saved_keys
from ccf_operator.cli.arguments.options import Connectivity, checked_url, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import read_bytes
from ccf_operator.cli.arguments.user_options import UserOptions
from ccf_operator.cli.cluster.connectivity import Route, routes
from ccf_operator.cli.cluster.network import load
from ccf_operator.cli.connections.user_requests import (
    MAY_STILL_RUN,
    UserRequest,
    send_to_network,
    send_to_url,
    tls_context,
)
from ccf_operator.cli.display.terminal import error_console, escape_controls, warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import overload
from ccf_operator.cli.sessions.knowledge import load_service_certificate
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput, decode_text

_TX_ID = "x-ms-ccf-transaction-id"
_HEADER = re.compile(rb"(?!content-length:|transfer-encoding:)([\w!#$%&'*+.^`|~-]+):([\t -~\x80-\xff]*)", re.IGNORECASE)

type _Send = Callable[[], Awaitable[tuple[str, httpx.Response]]]
type _Reply = tuple[str, httpx.Response, bytes]
"""The URL of the node that responded, its response, and the body."""

RequestPath = Annotated[str, typer.Argument(metavar="PATH", help="Path and query, such as /app/journal?key=a.")]
Method = Annotated[
    str | None, typer.Option("--request", "-X", metavar="METHOD", help="The default is GET, or POST with --data.")
]
Data = Annotated[
    str | None, typer.Option("--data", "-d", metavar="DATA", help="The body, @FILE, or @- for the standard input.")
]
Headers = Annotated[
    list[str] | None,
    typer.Option("--header", "-H", metavar="HEADER", help="'Name: value' or @FILE. You can repeat this option."),
]
Anonymous = Annotated[bool, typer.Option("--anonymous", help="Do not present the saved user's certificate.")]
Wait = Annotated[bool, typer.Option("--wait", help="Wait for the commit, and repeat a GET until its result is ready.")]
Timeout = Annotated[
    int,
    typer.Option(metavar="SECONDS", min=1, max=86400, help="Limit for each wait: opening, overload, response, commit."),
]
Service = Annotated[
    Path | None,
    typer.Option(metavar="FILE", envvar="CCF_KNOWN_SERVICE", help="The service certificate. --url requires it."),
]


@on_service
async def call(
    target: Target,
    path: RequestPath,
    identity: UserOptions,
    *,
    anonymous: Anonymous = False,
    method: Method = None,
    data: Data = None,
    headers: Headers = None,
    wait: Wait = False,
    timeout: Timeout = 30,  # noqa: ASYNC109
    known_service: Service = None,
    connectivity: Connectivity = Route.AUTO,
) -> None:
    """Send a request to the application as a user.

    The command prints the body of the response, and fails unless the status is 2xx. It uses the saved user by default
    (see 'keys'), and no certificate if none is saved. The default Content-Type of a body is application/json. A request
    that may have taken effect is never repeated.
    """
    if anonymous and identity != UserOptions():
        raise Failure(Exit.USAGE, "You cannot specify both --anonymous and a user.", "Omit one of them.")
    request, user = _request(method, path, headers or [], data, timeout), await identity.files(target)
    context = tls_context(None if anonymous else user or (await saved_keys.load(target)).user)
    is_read = request.method.upper() in ("GET", "HEAD")
    service = load_service_certificate(known_service) if known_service is not None else None
    async with routes(target.kubectl, connectivity) as open_routes:
        if target.url is None:
            network = await load(target.kubectl, target.label)
            service = service or expected_service(network).certificate
            send = partial(send_to_network, open_routes, network, context, request)
        else:
            checked_url(target.url, [] if connectivity is Route.AUTO else ["--connectivity"])
            send = partial(send_to_url, target.url, context, request)
        if service is None:
            fix = f"Add --known-service FILE. To get the certificate, run:\n  {target.command('cert')}"
            raise Failure(Exit.USAGE, "With --url, the plugin needs the service certificate.", fix)
        context.load_verify_locations(cadata=service)
        url, response, body = await _send_until_answered(send, timeout, polls=wait and is_read)
        _print_body(body)
        _require_success(response)
        if is_read and response.status_code == httpx.codes.ACCEPTED:
            warn("The result is not ready yet (202 Accepted). To wait for it, add --wait.")
        if wait and (_TX_ID in response.headers or not is_read):
            await _wait_for_commit(url, context, response.headers.get(_TX_ID), timeout)


def _request(method: str | None, path: str, headers: list[str], data: str | None, timeout: int) -> UserRequest:
    if not re.fullmatch(r"/(?!/)[^#]{0,5000}", path) or not path.isprintable():
        raise Failure(Exit.USAGE, "The path is invalid or too long.", "Start it with one slash, and write # as %23.")
    if method is not None and not re.fullmatch("[A-Za-z]+", method):
        raise Failure(Exit.USAGE, f"{method!r} is not an HTTP method.", "Specify a method such as GET or POST.")
    parsed = httpx.Headers([_header(line, value) for value in headers for line in _header_lines(value)])
    if data is not None:
        parsed.setdefault("content-type", "application/json")
    method = method or ("GET" if data is None else "POST")
    return UserRequest(method, path, parsed, _content(data or "", "the request body"), timeout)


def _header_lines(value: str) -> list[bytes]:
    content = _content(value, "the header")
    if not value.startswith("@"):
        return [content.strip()]
    with suppress(BadInput):  # HTTP also allows Latin-1.
        content = decode_text(content, value).encode()
    return re.split(rb"[\r\n]+", content.strip())


def _header(line: bytes, value: str) -> tuple[bytes, bytes]:
    if (found := _HEADER.fullmatch(line)) is None:  # The message omits the header, which can contain a token.
        fix = "Write it on one line as 'Name: value'. Do not set Content-Length or Transfer-Encoding."
        where = f" in {value[1:]}" if value.startswith("@") else ""
        raise Failure(Exit.USAGE, f"A header{where} is invalid.", fix)
    return found[1], found[2].strip()


def _content(value: str, what: str) -> bytes:
    return read_bytes(Path(value[1:]), what, limits.APPLICATION_BODY) if value.startswith("@") else os.fsencode(value)


async def _send_until_answered(send: _Send, seconds: int, *, polls: bool) -> _Reply:
    """Send until the application is open. After the last recovery share, CCF first reads the private ledger.

    With `polls`, also repeat the request while CCF fetches a receipt or historical state.
    """
    has_reported, deadline = False, time.monotonic() + seconds
    while True:
        url, response, body = await _send_until_admitted(send, seconds)
        if response.status_code == 404 and re.match(rb'\s*{\s*"error":\s*{\s*"code":\s*"FrontendNotOpen"', body):
            if time.monotonic() >= deadline:
                raise Failure(Exit.NOT_NOW, "The service is not open.", "Retry after the members have opened it.")
            if not has_reported:
                error_console().print("The service is not open yet and did not run the request. Retrying.")
            has_reported = True
        elif not polls or response.status_code != httpx.codes.ACCEPTED:
            return url, response, body
        elif time.monotonic() >= deadline:
            raise Failure(Exit.NOT_NOW, "The result is still not ready (202 Accepted).", "Retry, or raise --timeout.")
        await asyncio.sleep(1)


async def _send_until_admitted(send: _Send, seconds: int) -> _Reply:
    """Send until the service is not overloaded. Raises Failure if that takes too long."""

    async def send_and_read() -> _Reply:
        url, response = await send()
        return url, response, b"".join(response.iter_raw())

    reply = await retry_overloaded(send_and_read, _is_overloaded, overload.patience(seconds))
    if _is_overloaded(reply):
        raise overload.still_overloaded(seconds)
    return reply


def _is_overloaded(reply: _Reply) -> bool:
    _, response, body = reply
    return is_overload_response(response.status_code, body)


def _print_body(body: bytes) -> None:
    if body and sys.stdout.isatty():
        print(escape_controls(body.decode(errors="replace")).removesuffix("\n"))
    else:
        sys.stdout.buffer.write(body)
    sys.stdout.flush()


def _require_success(response: httpx.Response) -> None:
    if response.is_success:
        return
    fix = MAY_STILL_RUN if response.is_server_error else "Check the request and the body of the response."
    if response.status_code == httpx.codes.UNAUTHORIZED:
        fix = "Specify a valid user that the members have added, with --user or with --user-cert and --user-key."
    raise Failure(Exit.REFUSED, f"The service responded with {response.status_code} {response.reason_phrase}.", fix)


async def _wait_for_commit(url: str, context: ssl.SSLContext, tx_id: str | None, seconds: int) -> None:
    if tx_id is None:
        raise Failure(Exit.REFUSED, "The request succeeded, but it has no TxID to wait for.", "Omit --wait.")
    transport = httpx.AsyncHTTPTransport(verify=context)
    try:
        async with GovernanceClient(url.removeprefix("https://"), None, transport=transport) as client:
            await client.wait_for_commit(tx_id, timeout=seconds)
    except NotCommitted as error:
        fix = f"Send the request again only if it is Invalid. To check, call the path /node/tx?transaction_id={tx_id}"
        raise Failure(Exit.REFUSED, f"The commit is not confirmed: {error}.", fix) from error
    error_console().print(f"Transaction {tx_id} is committed.")
