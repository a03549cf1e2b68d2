"""The client side of joining: a new node repeats its request until it is trusted or refused (CCF facts §7.1)."""

from __future__ import annotations

import asyncio
import base64
import json
import ssl
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from simulator import http1
from simulator.config import Address, JoinCommand
from simulator.exits import fatal_error
from simulator.http1 import Request, Response


@dataclass(frozen=True)
class Joined:
    """What a service sends to a node that it trusts."""

    service_certificate: str  # PEM
    service_key: bytes  # PEM
    endorsed_certificate: str  # the node's certificate, in PEM
    ledger_secrets: Mapping[int, bytes]
    public_only: bool
    recovered_up_to: int  # The last signature that the service recovered from, or 0 outside a recovery.


class Joiner:
    """Repeats the join request until the node is trusted.

    If the target rejects the node's snapshot as too old, `fetch` downloads a newer one, and `body` reports it in the
    next request. Without `fetch`, the node exits, as it does for any other refusal.
    """

    def __init__(
        self,
        command: JoinCommand,
        body: Callable[[], Mapping[str, Any]],
        context: ssl.SSLContext,
        *,
        fetch: Callable[[Address], Awaitable[None]] | None,
        log: Callable[[str], None],
    ) -> None:
        self._command = command
        self._body = body
        self._context = context
        self._fetch = fetch
        self._log = log

    async def join(self) -> Joined:
        """Return when the node is trusted. Raise NodeExit if the service refuses it or has the wrong identity."""
        while True:
            outcome = await self._attempt()
            if outcome is not None:
                return outcome
            await asyncio.sleep(self._command.retry_timeout)

    async def _attempt(self) -> Joined | None:
        target = self._command.target
        request = Request("POST", "/node/join", _JSON, json.dumps(self._body()).encode())
        try:
            response = await self._exchange(target, request)
            hops = 0
            while 300 <= response.status < 400 and self._command.follow_redirect and hops < 5:
                target, hops = http1.location(response, target)[0], hops + 1
                response = await self._exchange(target, request)
        except ssl.SSLCertVerificationError as error:
            why = f"certificate verification failed: {error.verify_message}"
            raise fatal_error(f"Early error when joining: {why}") from error
        except (OSError, TimeoutError) as error:
            self._log(f"Could not reach {target}, will try again: {error or type(error).__name__}")
            return None
        if 400 <= response.status < 500:
            await self._refused(target, response)
            return None
        if response.status != 200:
            self._log(f"Join request to {target} returned {response.status}, will try again")
            return None
        return self._outcome(json.loads(response.body))

    async def _refused(self, target: Address, response: Response) -> None:
        """Fetch a newer snapshot if that resolves the refusal. Otherwise, raise NodeExit."""
        reason = response.body.decode(errors="replace")
        if self._fetch is None or "StartupSeqnoIsOld" not in reason:
            raise fatal_error(f"Join request to {target} returned {response.status}: {reason}")
        self._log(f"Join request to {target} was refused, fetching a newer snapshot: {reason}")
        await self._fetch(target)

    def _outcome(self, answer: Mapping[str, Any]) -> Joined | None:
        if answer["node_status"] == "Pending":
            self._log(f"Node {answer['node_id']} is waiting for votes of members to be trusted")
            return None
        network = answer["network_info"]
        self._log(f"Node has now joined the network as node {answer['node_id']}")
        return Joined(
            network["identity"]["cert"],
            network["identity"]["priv_key"].encode(),
            network["endorsed_certificate"],
            {int(version): base64.b64decode(key) for version, key in network["ledger_secrets"].items()},
            network["public_only"],
            network["last_recovered_signed_idx"],
        )

    async def _exchange(self, target: Address, request: Request) -> Response:
        async with asyncio.timeout(5):
            reader, writer = await asyncio.open_connection(target.host, target.port, ssl=self._context)
            try:
                return await http1.ask(reader, writer, request)
            finally:
                writer.transport.abort()


_JSON = {"content-type": "application/json"}
