"""Signs members' messages and sends them to CCF's `/gov` API (CCF facts §6, api-version 2024-07-01).

Every component that holds a member's key uses this module: the members' tools, the tests, the demo, and an operator
that has an operator member.
"""

from __future__ import annotations

import asyncio
import re
import secrets
import ssl
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property, lru_cache, partial
from http import HTTPStatus
from typing import Any, Self, cast
from urllib.parse import urlencode

import httpcore
import httpx
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key
from cwt import COSE, COSEKey
from cwt.utils import ResolvedHeader

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.cose import Value, protected_header
from ccf_operator.ccf.governance.messages import Action, Message, Request
from ccf_operator.ccf.governance.parsing import parse_proposal_reply
from ccf_operator.ccf.http import answer_limit
from ccf_operator.ccf.overload import NO_RETRY, Patience, is_overload, retry_overloaded
from ccf_operator.ccf.response_parsing import Unreadable, parse_transaction_status
from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.ccf.versions import GOVERNANCE_API
from ccf_operator.inputs import limits
from ccf_operator.model.text import printable_line
from ccf_operator.runtime.tls import without_strict_profile


@dataclass(frozen=True)
class Member:
    """A consortium member with its private keys (PEM). `repr` does not show the keys."""

    certificate_pem: str = field(repr=False)
    key_pem: str = field(repr=False)
    encryption_key_pem: str | None = field(default=None, repr=False)

    @cached_property
    def member_id(self) -> str:
        """The lower-case hex SHA-256 of the certificate's DER. Raises ValueError if the certificate is invalid."""
        return messages.member_id(self.certificate_pem)

    def sign(self, request: Request) -> Message:
        """Sign a request. Raises ValueError if CCF does not accept this type of key."""
        key = load_pem_private_key(self.key_pem.encode(), None)
        if not isinstance(key, ec.EllipticCurvePrivateKey):
            raise ValueError(f"the signing key of member {self.member_id} is not an elliptic curve key")
        return Message(request.path, sign1(request.payload, key, self.member_id.encode(), request.header))

    def __repr__(self) -> str:
        return f"Member({self.member_id})"


def proposal(member: Member, actions: Sequence[Action], *, created_at: int) -> Message:
    """Return a signed proposal of `actions`, which CCF applies together.

    From 7.0.34, CCF refuses equal actions with an equal time from the same member as a replay, even with a new
    signature.
    """
    return member.sign(messages.proposal(actions, created_at))


def state_digest_update(member: Member, *, created_at: int) -> Message:
    """Return a signed request for the digest of the service's state, which is the first step of activating a member.

    Pass the `stateDigest` from CCF's reply to `acknowledgement`.
    """
    return member.sign(messages.state_digest_update(member.member_id, created_at))


def acknowledgement(member: Member, state_digest: str, *, created_at: int) -> Message:
    """Return a signed acknowledgement of the service's state digest, which makes an Accepted member Active."""
    return member.sign(messages.acknowledgement(member.member_id, state_digest, created_at))


LONGEST_ERROR = 4000
"""The maximum length, in characters, of the message of a `GovernanceError`.

The message is written to the status, and it can include a constitution's long stack trace.
"""


_UNEXPLAINED = "Unexplained"
"""The code of an error response that is not in CCF's format."""


class Refusal(StrEnum):
    """The errors of CCF that callers handle specially (CCF facts §6).

    Most values are CCF error codes. If CCF uses one code for several causes, the value is a phrase from the error
    message instead. Phrases are listed before codes, because `GovernanceError.refusal` returns the first match.
    """

    MEMBER_NOT_ACTIVE = "Signer is not an ACTIVE member"
    MEMBER_NOT_KNOWN = "Signer is not a known member"
    SHARES_FAILED = "Failed to initiate private recovery"
    NOT_WAITING_FOR_SHARES = "ServiceNotWaitingForRecoveryShares"
    FRONTEND_NOT_OPEN = "FrontendNotOpen"
    PROPOSAL_TOO_OLD = "ProposalCreatedTooLongAgo"
    PROPOSAL_REPLAY = "ProposalReplay"
    PROPOSAL_NOT_OPEN = "ProposalNotOpen"
    PROPOSAL_NOT_FOUND = "ProposalNotFound"
    VOTE_EXISTS = "VoteAlreadyExists"
    INVALID_AUTHENTICATION = "InvalidAuthenticationInfo"
    ALREADY_RECOVERING = "NodeAlreadyRecovering"


SHARES_RUNBOOK = "docs/runbooks/shares-fail.md"
SHARES_ADVICE = (
    "The submitted shares cannot decrypt the ledger, and CCF has discarded all of them. Any one of them may be wrong. "
    f"Tell the other members and the cluster administrator, and follow {SHARES_RUNBOOK}."
)
"""What the plugin and the agent tell a member after `Refusal.SHARES_FAILED`."""


class GovernanceError(Exception):
    """CCF rejected a request or was unreachable. `status` is 0 if there was no response."""

    def __init__(self, request: str, status: int, code: str, message: str) -> None:
        text = f"{request}: {f'{status} ' if status else ''}{code}: {message}"
        super().__init__(printable_line(text, LONGEST_ERROR))
        self.status, self.code, self.message = status, code, message
        self.answer = UnusableAnswer.of(request, status or None, message, code)

    @property
    def refusal(self) -> Refusal | None:
        """The known cause of this error, or None."""
        return next((one for one in Refusal if one in f"{self.code} {self.message}"), None)

    @property
    def is_absent(self) -> bool:
        """Whether CCF reported that the requested record does not exist. Other 404 responses prove nothing."""
        return self.status == HTTPStatus.NOT_FOUND and self.code not in (Refusal.FRONTEND_NOT_OPEN, _UNEXPLAINED)

    @property
    def is_overload(self) -> bool:
        """Whether the node has too many pending transactions. The request then had no effect."""
        return is_overload(self.status, self.code)

    @property
    def earliest_created_at(self) -> int | None:
        """The earliest `created_at` that CCF accepts, if it refused a proposal as too old (CCF facts §6.1)."""
        found = re.search(r" ([0-9]{10})$", self.message)
        return int(found[1]) if found is not None and self.refusal is Refusal.PROPOSAL_TOO_OLD else None

    @property
    def may_have_been_applied(self) -> bool:
        """Whether CCF may have applied the request despite the error.

        This is the case if there was no response, or if a backup forwarded the request and the primary did not reply
        (504, `ForwardingTimeout` from CCF 7.0.19).
        """
        return self.status in (0, HTTPStatus.GATEWAY_TIMEOUT)


class AnswerRejected(GovernanceError):
    """The client discarded a response because it is compressed or exceeds a size limit.

    CCF may still have applied the request.
    """

    def __init__(self, request: str, message: str) -> None:
        super().__init__(request, 0, "AnswerRejected", message)


class NotCommitted(Exception):
    """A transaction was not committed in time, or never will be."""


@dataclass(frozen=True)
class Proposal:
    proposal_id: str
    state: str
    """Open, Accepted, Withdrawn, Rejected, Failed or Dropped."""
    ballots: int
    transaction_id: str | None
    """The transaction that the request wrote, or None if it wrote nothing."""


@dataclass(frozen=True)
class Answer:
    """The response to a successful request: its JSON body (None if empty) and the transaction it wrote, if any."""

    status: int
    body: Any
    transaction_id: str | None
    content: bytes = field(default=b"", repr=False, compare=False)
    """The body as it was received."""


_NO_ANSWER = (
    httpx.HTTPError,
    httpcore.NetworkError,
    httpcore.ProtocolError,
    httpcore.TimeoutException,
    OSError,
)
_FINAL = (TransactionStatus.COMMITTED, TransactionStatus.INVALID)
_HEADERS = {"accept": "*/*", "accept-encoding": "identity", "connection": "close", "user-agent": "ccf-operator"}
_parse_url = lru_cache(maxsize=64)(httpx.URL)
"""Parsing is slow, and a client that polls requests the same URLs each time."""


class GovernanceClient:
    """Sends members' messages to one node, which forwards them to the primary.

    `address` is "host:port". The node must present a certificate for `server_name` (by default, the host of `address`)
    that chains to `trusted`. `trusted` is the PEM service certificate for the Service-endorsed interface, or the node's
    own certificate for the Node-endorsed one. A custom `transport` does its own peer verification instead
    (`ProvenTransport`), and its errors propagate. `trusted` can then be None.

    `now` returns the Unix time for the `created_at` of messages. By default, every request uses a new connection,
    because CCF binds a connection to a view (CCF facts §1). `patience` limits how long each request is repeated while
    the node is overloaded.
    """

    def __init__(
        self,
        address: str,
        trusted: str | None,
        *,
        server_name: str | None = None,
        timeout: float = 10.0,
        poll_interval: float = 0.1,
        now: Callable[[], float] = time.time,
        transport: httpx.AsyncBaseTransport | None = None,
        patience: Patience = NO_RETRY,
    ) -> None:
        # Requests go straight to the transport. `httpx.AsyncClient` would add cookies, redirects and authentication,
        # which cost CPU time although CCF needs none of them.
        self._transport = transport or _verifying_transport(trusted)
        self._origin = f"https://{address}"
        self._extensions: dict[str, Any] = {"timeout": httpx.Timeout(timeout).as_dict()}
        if server_name is not None:
            self._extensions["sni_hostname"] = server_name
        self._poll_interval = poll_interval
        self._now = now
        self._patience = patience

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        await self._transport.aclose()

    @contextmanager
    def with_patience(self, patience: Patience) -> Iterator[None]:
        """Use another `patience` for the requests of this block."""
        usual, self._patience = self._patience, patience
        try:
            yield
        finally:
            self._patience = usual

    async def send(self, message: Message) -> Any:
        """POST a signed message and return the JSON of the reply, or None if it is empty. Raises GovernanceError."""
        return (await self.post(message)).body

    async def post(self, message: Message) -> Answer:
        """POST a signed message and return the reply with the transaction that it wrote. Raises GovernanceError."""
        return await self._ask("POST", message.path, content=message.body)

    async def get(self, path: str) -> Any:
        """GET a public path, such as "/gov/service/info", and return its JSON. Raises GovernanceError."""
        return (await self.read(path)).body

    async def read(self, path: str, **query: str) -> Answer:
        """GET a public path with query parameters, and return the whole response. Raises GovernanceError."""
        version = {"api-version": GOVERNANCE_API} if path.startswith("/gov/") else {}
        return await self._ask("GET", path, params=version | query)

    async def propose(self, member: Member, actions: Sequence[Action]) -> Proposal:
        """Submit a new proposal, even if the member has proposed the same actions before.

        If earlier proposals were dated in the future, use the earliest time that CCF accepts. Any later time would move
        that limit further ahead for all members.
        """
        request = messages.proposal(actions, self._created_at())
        try:
            answer = await self._post_as_new(member, request)
        except GovernanceError as error:
            if error.earliest_created_at is None:
                raise
            answer = await self._post_as_new(member, replace(request, created_at=error.earliest_created_at))
        return Proposal(*parse_proposal_reply(answer.body), answer.transaction_id)

    async def _post_as_new(self, member: Member, request: Request) -> Answer:
        """Send a proposal. If CCF has one with equal actions and an equal time, add a nonce to the signed bytes."""
        try:
            return await self.post(member.sign(request))
        except GovernanceError as error:
            if error.refusal is not Refusal.PROPOSAL_REPLAY:
                raise
        return await self.post(member.sign(replace(request, nonce=secrets.token_hex(8))))

    async def withdraw(self, member: Member, proposal_id: str) -> None:
        await self.post(member.sign(messages.withdrawal(proposal_id, self._created_at())))

    async def wait_for_commit(self, transaction_id: str, *, timeout: float = 30.0) -> None:  # noqa: ASYNC109
        """Wait until the node reports the transaction as Committed. Failed requests are retried.

        Raises NotCommitted if the transaction is Invalid, or is not committed within `timeout` seconds.
        """
        status = "not checked yet"
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while (status := await self._transaction_status(transaction_id)) not in _FINAL:  # noqa: ASYNC110
                    await asyncio.sleep(self._poll_interval)
        if status != TransactionStatus.COMMITTED:
            raise NotCommitted(f"transaction {transaction_id} is {status}")

    async def transaction_status(self, transaction_id: str) -> str:
        """Return the status that `/node/tx` reports. Raises GovernanceError and Unreadable."""
        answer = await self._ask("GET", "/node/tx", params={"transaction_id": transaction_id})
        return parse_transaction_status(answer.body)

    async def _transaction_status(self, transaction_id: str) -> str:
        try:
            return await self.transaction_status(transaction_id)
        except (GovernanceError, Unreadable) as error:
            return f"not known ({error})"

    def _created_at(self) -> int:
        return int(self._now())

    async def _ask(
        self, method: str, path: str, *, params: dict[str, str] | None = None, content: bytes | None = None
    ) -> Answer:
        send = partial(self._ask_once, method, path, params, content)
        outcome = await retry_overloaded(send, _is_overloaded, self._patience)
        if isinstance(outcome, GovernanceError):
            raise outcome
        return outcome

    async def _ask_once(
        self, method: str, path: str, params: dict[str, str] | None, content: bytes | None
    ) -> Answer | GovernanceError:
        """Return the node's answer or its refusal. Raises GovernanceError if there is no usable response."""
        target, _, query = path.partition("?")
        request, query = f"{method} {target}", query if params is None else urlencode(params)
        url = _parse_url(f"{self._origin}/{target.lstrip('/')}{'?' if query else ''}{query}")
        headers = _HEADERS if content is None else {**_HEADERS, "content-type": "application/cose"}
        outgoing = httpx.Request(method, url, headers=headers, content=content, extensions=self._extensions)
        try:
            async with aclosing(await self._transport.handle_async_request(outgoing)) as response:
                # CCF never compresses, and a small compressed piece can expand past any limit before it is counted.
                if response.headers.get("content-encoding", "identity").lower() != "identity":
                    raise AnswerRejected(request, "the answer is compressed, which the client did not request")
                content = await _content(response, response_limit(path))
                body = _json(content)
        except limits.LimitExceeded as error:
            raise AnswerRejected(request, str(error)) from error
        except _NO_ANSWER as error:
            raise GovernanceError(request, 0, type(error).__name__, str(error) or "no answer") from error
        if not response.is_success:
            return _refusal(request, response.status_code, body)
        return Answer(response.status_code, body, response.headers.get("x-ms-ccf-transaction-id"), content)


def _is_overloaded(outcome: Answer | GovernanceError) -> bool:
    return isinstance(outcome, GovernanceError) and outcome.is_overload


def _verifying_transport(trusted: str | None) -> httpx.AsyncBaseTransport:
    # Without a certificate, the context trusts no peer.
    context = ssl.create_default_context(cadata=trusted) if trusted else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    no_reuse = httpx.Limits(max_keepalive_connections=0)
    return httpx.AsyncHTTPTransport(verify=without_strict_profile(context), trust_env=False, limits=no_reuse)


def response_limit(path: str) -> limits.Limit:
    """Return the size limit for the response to a request for `path`.

    The actions of a proposal have their own limit, because a member must be able to read any proposal that another
    member could submit.
    """
    return limits.PROPOSAL if path.endswith("/actions") else answer_limit(path)


def sign1(payload: bytes, key: ec.EllipticCurvePrivateKey, key_id: bytes, header: Mapping[str, Value]) -> bytes:
    """Return a tagged COSE_Sign1 message. `header` holds the protected parameters that have text labels, in order.

    Raises ValueError unless the key's curve is P-256, P-384 or P-521. This function is not in `cose`, because `stage`
    imports that module and `cwt` is slow to import.
    """
    protected = ResolvedHeader(protected_header(key.public_key(), key_id, header))
    signer = COSEKey.from_pem(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    return cast(bytes, COSE.new().encode_and_sign(payload, signer, protected))


async def _content(response: httpx.Response, limit: limits.Limit) -> bytes:
    content = bytearray()
    async for piece in response.aiter_bytes():
        limit.check(len(content) + len(piece), "the answer")
        content += piece
    return bytes(content)


def _json(content: bytes) -> Any:
    """Return the parsed body, or its text if it is not JSON. Raises LimitExceeded."""
    try:
        return limits.load_json(content, "the answer") if content else None
    except limits.LimitExceeded:
        raise
    except ValueError:
        return content.decode(errors="replace")


def _refusal(request: str, status: int, body: Any) -> GovernanceError:
    error = body.get("error") if isinstance(body, dict) else None
    if not isinstance(error, dict):
        return GovernanceError(request, status, _UNEXPLAINED, str(body or "empty answer"))
    listed = error["details"] if isinstance(error.get("details"), list) else []
    details = [str(detail.get("message")) for detail in listed if isinstance(detail, dict)]
    return GovernanceError(request, status, str(error.get("code")), "; ".join([str(error.get("message")), *details]))
