"""The interface between governance and the node: requests, responses and the node's hooks (CCF facts §6)."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol
from urllib.parse import parse_qsl

from simulator.cose import Message
from simulator.kv import Tx
from simulator.versions import Behaviour

LedgerSecrets = Mapping[int, bytes]
"""Maps the seqno from which a ledger secret is valid to its 32 raw bytes."""


@dataclass(frozen=True)
class Request:
    """An HTTP request as it was received."""

    method: str
    path: str
    """The path as sent, without the query and not percent-decoded, such as "/gov/members/proposals:create"."""
    query: str = ""
    """The query as sent, without the question mark."""
    headers: Mapping[str, str] = field(default_factory=dict)
    """Header names are lowercase."""
    body: bytes = b""
    certificate: bytes = b""
    """The client's TLS certificate (DER), if it presented one."""

    @property
    def parameters(self) -> dict[str, str]:
        return dict(parse_qsl(self.query, keep_blank_values=True))


@dataclass(frozen=True)
class Response:
    """An HTTP response. `keep_writes` tells the node whether to apply or discard the transaction's writes."""

    status: int
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    """Header names are lowercase. The node adds content-length and x-ms-ccf-transaction-id."""
    keep_writes: bool = True

    @classmethod
    def from_json(cls, status: int, value: Any, *, keep_writes: bool = True) -> Response:
        return cls(status, json.dumps(value).encode(), {"content-type": "application/json"}, keep_writes)


class GovError(Exception):
    """An error in CCF's format, with an HTTP status, a code and a message. Its transaction is discarded."""

    def __init__(self, status: int, code: str, message: str, *details: Mapping[str, Any]) -> None:
        super().__init__(message)
        self.status, self.code, self.message, self.details = status, code, message, details

    def response(self) -> Response:
        error: dict[str, Any] = {"code": self.code, "message": self.message}
        if self.details:
            error["details"] = [dict(detail) for detail in self.details]
        return Response.from_json(self.status, {"error": error}, keep_writes=False)


class NodeHooks(Protocol):
    """What governance needs from the node that it runs on. A method that fails raises RuntimeError with the reason.

    A hook changes the service only through `tx`, so the change takes effect only if the transaction is applied. A
    transaction can run again after a conflict. No hook blocks.
    """

    def has(self, behaviour: Behaviour) -> bool:
        """Return whether the simulated CCF version has this behaviour."""
        ...

    def startup_state(self) -> str:
        """Return the state in /node/state, such as "PartOfNetwork", "PartOfPublicNetwork" or "ReadingPrivateLedger"."""
        ...

    def state_root(self, tx: Tx) -> bytes:
        """Return the 32-byte Merkle root over entries 1..tx.snapshot. It binds proposal IDs to the state."""
        ...

    def view_at(self, seqno: int) -> int | None:
        """Return the view of the entry at `seqno`, or None if it is unknown."""
        ...

    def transaction_status(self, view: int, seqno: int) -> str:
        """Return the status in /node/tx: "Unknown", "Pending", "Committed" or "Invalid"."""
        ...

    def committed(self) -> tuple[int, int]:
        """Return the (view, seqno) of the last committed entry."""
        ...

    def ledger_secrets(self, tx: Tx) -> LedgerSecrets:
        """Return the ledger secrets that this node holds. A recovering service holds only its own new secret."""
        ...

    def share_new_ledger_secret(self, tx: Tx, secret: bytes) -> None:
        """Rekey the ledger: send `secret` to every trusted node through the public, encrypted secrets table of `tx`.

        The secret is valid from the entry after the one that carries it. Its recovery shares are already in `tx`.
        """
        ...

    def initiate_private_recovery(self, tx: Tx, secrets: LedgerSecrets) -> None:
        """Send the `secrets` that the shares restored to every trusted node through `tx`.

        The node starts to read the private ledger when `tx` is applied. Raises RuntimeError unless the node is
        PartOfPublicNetwork.
        """
        ...

    def encrypted_ledger_secrets(self) -> tuple[Mapping[str, Any], ...]:
        """Return every value written to `public:ccf.internal.historical_encrypted_ledger_secret`, oldest first.

        `shares.EncryptedSecretsHistory` collects them while the node applies entries.
        """
        ...

    def generate_endorsed_certificate(self, csr: str, valid_from: str, days: int) -> str:
        """Sign a node's PEM signing request with the service key, and return the PEM certificate.

        `valid_from` can have any format in CCF facts §6.4. Raises RuntimeError if it does not, or if the request does
        not parse.
        """
        ...

    def generate_network_certificate(self, valid_from: str, days: int) -> str:
        """Return a new self-signed PEM certificate for the current service key."""
        ...

    def trigger_ledger_chunk(self, tx: Tx) -> None:
        """Close the ledger chunk at the next signature."""
        ...

    def trigger_snapshot(self, tx: Tx) -> None:
        """Write a snapshot at the next signature."""
        ...

    def log(self, message: str) -> None:
        """Log the console output of governance and application code."""
        ...


@dataclass(frozen=True)
class Call:
    """A request to an endpoint, with its path parameters and, if the endpoint requires one, the verified message."""

    tx: Tx
    request: Request
    hooks: NodeHooks
    path: Mapping[str, str]
    message: Message | None = None

    @property
    def signed(self) -> Message:
        """The verified message. Use it only in endpoints that require one."""
        if self.message is None:
            raise RuntimeError("this endpoint takes no signed message")
        return self.message

    def identifier(self, parameter: str, kind: str) -> str:
        """Return a path parameter that must be 32 bytes in hex. `kind` names it in the error, such as "member ID"."""
        value = self.path[parameter]
        if re.fullmatch(r"[0-9a-fA-F]{64}", value) is None:
            raise GovError(400, "InvalidResourceName", f"'{value}' is not a valid hex-encoded {kind}")
        return value

    def signer(self) -> str:
        """Return the member ID in the path. Raise GovError if a different member signed the message."""
        member = self.path["memberId"]
        if self.signed.kid != member:
            message = (
                f"Member ID from path parameter ({member}) does not match member ID from body signature "
                f"({self.signed.kid})."
            )
            raise GovError(400, "InvalidAuthenticationInfo", message)
        return member

    def json(self) -> dict[str, Any]:
        """Parse the signed payload, which should be a JSON object."""
        try:
            value = json.loads(self.signed.payload)
        except ValueError as error:
            raise GovError(500, "InternalError", f"Failed to parse JSON: {error}") from error
        return value if isinstance(value, dict) else {}
