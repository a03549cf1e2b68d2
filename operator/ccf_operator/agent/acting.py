"""Signs the message that a decision asks for, and sends it over the connection that was checked."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from ccf_operator.agent import signing
from ccf_operator.agent.decide import Decision
from ccf_operator.agent.opening_steps import ActionKind
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError, Refusal
from ccf_operator.ccf.governance.messages import Message, MessageType
from ccf_operator.ccf.governance.parsing import parse_proposal_reply
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.member.keys import Keys
from ccf_operator.member.records import ServiceView
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

MESSAGE_TYPES = {
    ActionKind.PROPOSE: MessageType.PROPOSAL,
    ActionKind.VOTE: MessageType.BALLOT,
    ActionKind.SUBMIT_SHARE: MessageType.RECOVERY_SHARE,
}
REQUEST_TIMEOUT = 30.0


class RequestFailed(Exception):
    """The service refused a request or did not respond to it. The message contains no secret."""

    def __init__(self, message: str, refusal: Refusal | None = None) -> None:
        super().__init__(message)
        self.refusal = refusal


async def sign(keys: Keys, view: ServiceView, decision: Decision) -> Message:
    """Sign the message for `decision.action`. Raises KeyFailure or NotSignable."""
    if decision.action is ActionKind.PROPOSE:
        return await signing.sign_opening(keys, view)
    if decision.action is ActionKind.VOTE:
        return await signing.sign_ballot(keys, view, decision.proposal_id or "")
    assert decision.action is ActionKind.SUBMIT_SHARE
    return await signing.sign_share(keys, view)


async def send(client: GovernanceClient, kind: MessageType, message: Message) -> dict[str, str]:
    """Send a message, and return the public part of the response. Raises RequestFailed."""
    async with _request(is_secret=kind is MessageType.RECOVERY_SHARE):
        answer = await client.post(message)
    result = {}
    with suppress(ValueError):
        result["txId"] = str(TxID.parse(answer.transaction_id or ""))
    if kind is not MessageType.RECOVERY_SHARE:
        with suppress(Unreadable):
            proposal_id, state, _ = parse_proposal_reply(answer.body)
            result |= {"proposalId": printable_line(proposal_id, 128), "proposalState": printable_line(state, 32)}
    return result


@asynccontextmanager
async def _request(*, is_secret: bool) -> AsyncIterator[None]:
    try:
        async with asyncio.timeout(REQUEST_TIMEOUT):
            yield
    except TimeoutError:
        raise RequestFailed(f"The service did not respond within {REQUEST_TIMEOUT:g} seconds") from None
    except GovernanceError as error:
        if not is_secret:
            raise RequestFailed(printable_line(str(error), 500), error.refusal) from None
        # An error response can quote the request, so none of its text is kept.
        outcome = f"responded with status {error.status}" if error.status else "sent no usable response"
        message = f"The service {outcome}{f': {error.refusal}' if error.refusal else ''}"
        raise RequestFailed(message, error.refusal) from None
