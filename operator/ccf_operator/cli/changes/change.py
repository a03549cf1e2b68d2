"""Defines what the `app`, `user` and `member` commands share: their arguments describe a change to propose."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Annotated, Protocol

import typer

from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.connections.member_session import Afterwards
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import participants, proposal_messages
from ccf_operator.cli.governance.proposal_file import checked_actions
from ccf_operator.cli.governance.signing import SigningRequest
from ccf_operator.cli.sessions.session import Session

Data = Annotated[str | None, typer.Option("--data", metavar="JSON", help="JSON object to store in the public ledger.")]
Who = Annotated[
    str, typer.Argument(metavar="NAME|ID|FILE", help="Name, ID (at least its first 8 digits) or certificate file.")
]
Proposal = Action | list[Action]
"""One action, or several that must take effect together."""


def actions_of(proposal: Proposal) -> list[Action]:
    """Return the actions of a proposal in their order."""
    return proposal if isinstance(proposal, list) else [proposal]


@dataclass(frozen=True, kw_only=True)
class Change:
    """Holds what a command proposes."""

    resolve: Callable[[Session], Awaitable[Proposal | str]]
    """Consults the service, and returns what to propose or a message that explains why nothing is needed."""
    stated_action: Action | None
    """The action, if the arguments alone determine it. A dry run prints it without consulting the service."""
    offline_action: Callable[[], Action | None] | None = None
    """Replaces `resolve` in a dry run that cannot reach the service."""
    is_checked: bool = False
    """Whether the command has already run `checked_actions`, with its own handling of faults."""
    before_signing: Callable[[], None] | None = None
    """Stores what the proposal depends on, such as a new key."""
    afterwards: Afterwards | None = None

    async def build(self, session: Session, member: str) -> SigningRequest | str:
        """Build the proposal, or a vote if the same proposal is open.

        A message or a missing member can mean that the change is complete, so each needs a committed state.
        """
        try:
            request = await self._build(session, member)
        except Failure as failure:
            if failure.code is Exit.NOT_FOUND and session.access.is_open:
                await session.require_committed_state()
            raise
        if isinstance(request, str) and session.access.is_open:
            await session.require_committed_state()
        return request

    async def _build(self, session: Session, member: str) -> SigningRequest | str:
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        proposal = await self.resolve(session)
        if isinstance(proposal, str):
            return proposal
        actions = actions_of(proposal) if self.is_checked else checked_actions(actions_of(proposal), "the proposal")
        await participants.warn_about_shared_keys(session, actions)
        source = "the proposal that --dry-run prints"
        request = await proposal_messages.propose_or_vote(session, actions, member, source)
        return request if isinstance(request, str) else replace(request, before_signing=self.before_signing)


class Arguments(Protocol):
    """Holds the arguments of one command. The docstring of the class is the command's help."""

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        """Read and check the arguments. Raises BadInput or Failure."""
