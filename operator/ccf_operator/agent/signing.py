"""Signs the only three messages that an agent may sign: the opening proposal, a ballot for it, and the share.

No function here accepts actions, a ballot or a payload from its caller.
"""

import time

from ccf_operator.ccf.governance import cose, messages
from ccf_operator.ccf.governance.messages import Message, MessageType, Request
from ccf_operator.ccf.states import ServiceState
from ccf_operator.member.keys import Keys
from ccf_operator.member.opening import opening_actions, opening_proposals
from ccf_operator.member.records import ServiceView

SIGNED_TYPES = (MessageType.PROPOSAL, MessageType.BALLOT, MessageType.RECOVERY_SHARE)


class NotSignable(Exception):
    """The requested message is not part of opening a recovered service."""


async def sign_opening(keys: Keys, view: ServiceView) -> Message:
    """Sign the proposal that opens the recovered service. Raises NotSignable or KeyFailure."""
    _require(view, ServiceState.RECOVERING)
    return await _sign(keys, messages.proposal(opening_actions(view), int(time.time())))


async def sign_ballot(keys: Keys, view: ServiceView, proposal_id: str) -> Message:
    """Sign a yes ballot for a proposal that only opens the recovered service. Raises NotSignable or KeyFailure."""
    _require(view, ServiceState.RECOVERING)
    if proposal_id not in (one.proposal_id for one in opening_proposals(view)):
        raise NotSignable("The proposal is not exactly the opening of the recovered service")
    return await _sign(keys, messages.ballot(keys.certificate.member_id, proposal_id, messages.YES, int(time.time())))


async def sign_share(keys: Keys, view: ServiceView) -> Message:
    """Decrypt the share that the checks saw, and sign its submission. Raises NotSignable or KeyFailure."""
    _require(view, ServiceState.WAITING_FOR_RECOVERY_SHARES)
    if view.encrypted_share is None:
        raise NotSignable("The service has no share for the member")
    share = await keys.decrypt(view.encrypted_share)
    return await _sign(keys, messages.recovery_share(keys.certificate.member_id, share, int(time.time())))


def _require(view: ServiceView, status: ServiceState) -> None:
    if view.previous is None or view.summary.status != status:
        raise NotSignable(f"The service is not a recovered service with the status {status}")


async def _sign(keys: Keys, request: Request) -> Message:
    certificate = keys.certificate
    unsigned = cose.to_sign(request.payload, certificate.key, certificate.member_id.encode(), request.header)
    return Message(request.path, cose.assemble(unsigned, await keys.sign(unsigned.sig_structure)))
