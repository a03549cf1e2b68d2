"""Reads the operator member from its Secret, and signs governance messages as that member.

The private key is read and validated for each signature, and is never cached. An observation contains only the member
ID.
"""

import asyncio
import base64
import binascii
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any

from ccf_operator.api.reasons import MemberReason
from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError, Member
from ccf_operator.ccf.governance.parsing import parse_state_digest
from ccf_operator.ccf.governance.transport import ProvenTransport
from ccf_operator.ccf.overload import BRIEF
from ccf_operator.ccf.pinned_tls import PeerIdentity, UnexpectedNodeId
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.ccf.states import VotingState
from ccf_operator.ccf.unusable_answer import RequestFailed, UnusableAnswer
from ccf_operator.domain.effects import AcknowledgeState, Propose, SignAsMember, Withdraw
from ccf_operator.domain.observation import OperatorMemberView
from ccf_operator.inputs.user_keys import read_member_identity
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.kube.errors import Forbidden, KubeError
from ccf_operator.kube.gateway import Confirm, Raw
from ccf_operator.model import names
from ccf_operator.model.identity import BadCertificate
from ccf_operator.model.text import quoted

SIGN_SECONDS = 3.0
"""Timeout in seconds for sending a message and receiving the response. A message that timed out may still have arrived.
The next reconcile finds out."""

ReadSecret = Callable[[str, str], Awaitable[Raw | None]]
"""Returns a Secret by namespace and name, like `Gateway.get_secret`. Raises KubeError."""

CERTIFICATE, KEY = "tls.crt", "tls.key"
"""Keys of a Secret of type kubernetes.io/tls."""


class NotSigned(RequestFailed):
    """A governance message was not signed, or CCF did not accept it."""


class _Unusable(Exception):
    """The Secret cannot be used."""

    def __init__(self, reason: MemberReason, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason


@dataclass(frozen=True)
class Recipient:
    """The node that receives a message: its address, its expected node ID, and its service certificate (PEM)."""

    host: str
    node_id: str
    service_certificate: str


@dataclass
class OperatorMember:
    """Signs governance messages for one network."""

    read: ReadSecret
    clock: Callable[[], float] = time.time
    _refused: dict[str, str] = field(default_factory=dict)

    async def see(self, namespace: str, secret: str) -> OperatorMemberView:
        """Return the ID of the operator member in a Secret, or the reason why the Secret is unusable. Never raises."""
        refused = dict(self._refused)
        try:
            member = await self._member(namespace, secret)
        except _Unusable as error:
            return OperatorMemberView(secret, problem=error.reason, detail=quoted(str(error)), refused=refused)
        return OperatorMemberView(secret, member_id=member.member_id, refused=refused)

    async def sign(
        self, message: SignAsMember, namespace: str, secret: str, recipient: Recipient, confirm: Confirm
    ) -> str:
        """Sign and send a message, and return a short outcome for the log.

        `confirm` runs immediately before sending, and raises an exception if the message is outdated. Raises NotSigned,
        and any exception from `confirm`.
        """
        try:
            member = await self._member(namespace, secret)
        except _Unusable as error:
            raise NotSigned(str(error)) from error
        if member.member_id != message.member_id:
            raise NotSigned(f"Secret {secret} has changed and now holds the key of a different member.")
        await confirm()
        try:
            async with asyncio.timeout(SIGN_SECONDS), self._client(recipient) as client:
                outcome = await self._send(client, member, message)
        except GovernanceError as error:
            # A service that is overloaded or has no primary rejects every message, so a 503 refuses no single one.
            if not error.may_have_been_applied and error.status != HTTPStatus.SERVICE_UNAVAILABLE:
                self._refused = {message.token: str(error)}  # Only the refusal of the latest message is ever needed.
            raise NotSigned(error.answer if error.status != HTTPStatus.OK else str(error)) from error
        except Unreadable as error:
            raise NotSigned(UnusableAnswer.unreadable(_endpoint(message), HTTPStatus.OK, error)) from error
        except (TimeoutError, UnexpectedNodeId, BadCertificate) as error:
            problem = str(error) or f"no response within {SIGN_SECONDS:g} s"
            raise NotSigned(UnusableAnswer.of(_endpoint(message), None, problem)) from error
        self._refused.pop(message.token, None)
        return outcome

    def _client(self, to: Recipient) -> GovernanceClient:
        transport = ProvenTransport(PeerIdentity(to.node_id), SIGN_SECONDS)
        address = names.authority(to.host, names.OPERATOR_PORT)
        return GovernanceClient(address, to.service_certificate, transport=transport, now=self.clock, patience=BRIEF)

    async def _send(self, client: GovernanceClient, member: Member, message: SignAsMember) -> str:
        now = int(self.clock())
        match message:
            case AcknowledgeState():
                reply = await client.send(gov_api.state_digest_update(member, created_at=now))
                digest = parse_state_digest(reply)
                await client.send(gov_api.acknowledgement(member, digest, created_at=now))
                return "acknowledged"
            case Withdraw(proposal_id=proposal_id):
                await client.withdraw(member, proposal_id)
                return "withdrawn"
            case Propose(actions=actions):
                made = await client.propose(member, actions)
                if made.state not in (VotingState.OPEN, VotingState.ACCEPTED):
                    raise GovernanceError(
                        "propose", 200, made.state, "the constitution's resolve() returned this state"
                    )
                return f"proposed: {made.proposal_id} is {made.state}"

    async def _member(self, namespace: str, secret: str) -> Member:
        try:
            raw = await self.read(namespace, secret)
        except Forbidden as error:
            raise _Unusable(
                MemberReason.SECRET_FORBIDDEN,
                f"The operator does not have permission to read Secret {secret}. It needs a Role and a RoleBinding.",
            ) from error
        except KubeError as error:
            raise _Unusable(
                MemberReason.SECRET_UNUSABLE, f"The operator cannot read Secret {secret}: {error}"
            ) from error
        if raw is None:
            raise _Unusable(MemberReason.SECRET_MISSING, f"Secret {secret} does not exist.")
        return _member_in(raw, secret)


def _endpoint(message: SignAsMember) -> str:
    match message:
        case AcknowledgeState():
            return f"POST /gov/members/state-digests/{message.member_id}"
        case Withdraw():
            return f"POST /gov/members/proposals/{message.proposal_id}:withdraw"
        case Propose():
            return "POST /gov/members/proposals:create"


def _member_in(raw: Raw, secret: str) -> Member:
    """Return the member in a Secret. Raises _Unusable, whose message never includes key material."""
    certificate, key = _value(raw, secret, CERTIFICATE), _value(raw, secret, KEY)
    try:
        pems = read_member_identity(
            certificate, f"key {CERTIFICATE} of Secret {secret}", key, f"key {KEY} of Secret {secret}"
        )
    except BadInput as error:
        raise _unusable(error.sentences) from None
    return Member(*pems)


def _value(raw: Raw, secret: str, key: str) -> bytes:
    data: dict[str, Any] = raw.get("data") or {}
    if not data.get(key):
        raise _unusable(f"Secret {secret} has no {key}.")
    try:
        return base64.b64decode(data[key], validate=True)
    except binascii.Error as error:
        raise _unusable(f"Key {key} of Secret {secret} is not valid base64.") from error


def _unusable(detail: str) -> _Unusable:
    return _Unusable(MemberReason.SECRET_UNUSABLE, detail)
