"""The client side of joining: a new node repeats its request until it is trusted or refused (CCF facts §7.1)."""

import asyncio
import base64
import json
import ssl
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from simulator import http1
from simulator.config import Address, JoinCommand
from simulator.exits import fatal_error
from simulator.http1 import Request, Response
from simulator.proxy import Connector
from simulator.versions import Behaviour, Build


@dataclass(frozen=True)
class Joined:
    """What a service sends to a node that it trusts."""

    service_certificate: str  # PEM
    service_key: bytes  # PEM
    endorsed_certificate: str  # the node's certificate, in PEM
    ledger_secrets: Mapping[int, bytes]
    public_only: bool
    recovered_up_to: int  # The last signature that the service recovered from, or 0 outside a recovery.
    snapshot_signers: Sequence[str] | None  # The services that may have signed the joiner's snapshot, if it is known.


class Joiner:
    """Repeats the join request until the node is trusted.

    If the target rejects the node's snapshot as too old, `fetch` downloads a newer one, and `body` reports it in the
    next request. Without `fetch`, the node exits, as it does for any other refusal.
    """

    def __init__(
        self,
        command: JoinCommand,
        body: Callable[[], Mapping[str, Any]],
        connector: Connector,
        *,
        build: Build,
        fetch: Callable[[Address], Awaitable[None]] | None,
        log: Callable[[str], None],
    ) -> None:
        self._command = command
        self._body = body
        self._connector = connector
        self._build = build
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
            raise fatal_error(self._build, self._distrust(target, error)) from error
        except (OSError, TimeoutError) as error:
            self._log(f"Transient error contacting {target} to join: {error!r}. The join timer will retry.")
            return None
        if 400 <= response.status < 500:
            await self._refused(target, response)
            return None
        if response.status != 200:
            self._log(f"An error occurred while joining the network: HTTP status {response.status} {response.body!r}")
            return None
        return self._outcome(json.loads(response.body))

    def _distrust(self, target: Address, error: ssl.SSLCertVerificationError) -> str:
        """Describe a certificate that does not verify. libcurl has the same words for every cause."""
        if not self._build.has(Behaviour.JOINS_USE_LIBCURL):
            return f"Early error when joining: certificate verification failed: {error.verify_message}"
        return (
            f"Early error when joining existing network at {target}: TLS certificate trust check failed: "
            "SSL peer certificate or SSH remote key was not OK (60). Shutting down node gracefully..."
        )

    async def _refused(self, target: Address, response: Response) -> None:
        """Fetch a newer snapshot if that resolves the refusal. Otherwise, raise NodeExit."""
        reason = response.body.decode(errors="replace")
        if self._fetch is None or "StartupSeqnoIsOld" not in reason:
            raise fatal_error(
                self._build,
                f"Join request to {target} returned {response.status} Bad Request: {reason}. "
                "Shutting down node gracefully.",
                f"Join request to {target} returned HTTP status {response.status}",
            )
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
            network.get("snapshot_signers"),
        )

    async def _exchange(self, target: Address, request: Request) -> Response:
        async with asyncio.timeout(5):
            reader, writer = await self._connector.connect(target)
            try:
                return await http1.ask(reader, writer, request)
            finally:
                writer.transport.abort()


_JSON = {"content-type": "application/json"}
