"""Acts as the members of a service in the tests and the demo, without the checks of the plugin and the agent."""

from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.ccf.governance.gov_api import (
    GovernanceClient,
    Member,
    Proposal,
    acknowledgement,
    state_digest_update,
)
from ccf_operator.ccf.governance.messages import YES, Action
from ccf_operator.ccf.governance.parsing import parse_proposal_reply, parse_state_digest
from ccf_operator.ccf.states import VotingState
from support.consortium.member_messages import ballot, recovery_share


class NotAccepted(Exception):
    """All members voted, but the proposal is not Accepted."""


@dataclass(frozen=True)
class ShareReceipt:
    submitted: int
    threshold: int
    complete: bool
    """True if the node has begun to recover the private ledger."""
    message: str
    transaction_id: str | None


class MemberClient(GovernanceClient):
    async def activate(self, member: Member, *, commit_timeout: float = 30.0) -> None:
        """Activate `member` by acknowledging the current state, and wait for the commit."""
        reply = await self.send(state_digest_update(member, created_at=self._created_at()))
        message = acknowledgement(member, parse_state_digest(reply), created_at=self._created_at())
        acknowledged = await self.post(message)
        if acknowledged.transaction_id is not None:
            await self.wait_for_commit(acknowledged.transaction_id, timeout=commit_timeout)

    async def vote(self, member: Member, proposal_id: str, source: str = YES) -> Proposal:
        """Cast a ballot (`YES`, `NO` or any other JavaScript module)."""
        answer = await self.post(ballot(member, proposal_id, source, created_at=self._created_at()))
        return Proposal(*parse_proposal_reply(answer.body), answer.transaction_id)

    async def pass_proposal(
        self, members: Sequence[Member], actions: Sequence[Action], *, commit_timeout: float = 30.0
    ) -> Proposal:
        """Like `accept_proposal`, but also wait for the commit. Can raise NotCommitted too."""
        state = await self.accept_proposal(members, actions)
        if state.transaction_id is not None:
            await self.wait_for_commit(state.transaction_id, timeout=commit_timeout)
        return state

    async def accept_proposal(self, members: Sequence[Member], actions: Sequence[Action]) -> Proposal:
        """Submit a proposal as the first member, and vote yes with each member until it is accepted.

        Raises NotAccepted or GovernanceError.
        """
        state = await self.propose(members[0], actions)
        for member in members:
            if state.state != VotingState.OPEN:
                break
            state = await self.vote(member, state.proposal_id)
        if state.state != VotingState.ACCEPTED:
            raise NotAccepted(f"proposal {state.proposal_id} is {state.state} after {state.ballots} ballots")
        return state

    async def encrypted_share(self, member: Member) -> str:
        """Return the member's recovery share in base64, encrypted with the member's encryption key."""
        reply = await self.get(f"/gov/recovery/encrypted-shares/{member.member_id}")
        return str(reply["encryptedShare"])

    async def submit_share(self, member: Member) -> ShareReceipt:
        """Fetch, decrypt and submit the member's recovery share."""
        share = await self.encrypted_share(member)
        answer = await self.post(recovery_share(member, share, created_at=self._created_at()))
        body = answer.body
        submitted, threshold = int(body["submittedCount"]), int(body["recoveryThreshold"])
        complete = submitted >= threshold or body.get("fullKeySubmitted") is True
        return ShareReceipt(submitted, threshold, complete, body["message"], answer.transaction_id)
