"""The demo opens the new network as its members, and prints a line for each request that a member signs."""

from collections.abc import Callable, Sequence
from functools import partial

from ccf_operator.ccf.governance.actions import transition_service_to_open
from ccf_operator.ccf.governance.gov_api import Member, Proposal
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.states import VotingState
from e2e.demo.screen import Screen
from e2e.harness.consortium import Consortium, NodeInterface, retry
from support.consortium.member_client import MemberClient

RETRY_TIMEOUT = 60.0
"""Seconds to retry a rejected request. CCF rejects requests temporarily, for example during an election."""


class ConsortiumActions:
    """Performs the members' steps of the scenario and prints them."""

    def __init__(self, consortium: Consortium, screen: Screen) -> None:
        self._consortium, self._screen = consortium, screen

    def activate(self, interface: NodeInterface) -> None:
        """Activate every member by acknowledging the state of the service."""
        for member in self._consortium.members:
            self._do("Activating a member", partial(interface.ask, partial(_activate, member)))
            self._screen.say(member.name, "Acknowledged the state of the service and became an active member.")

    def open(self, interface: NodeInterface) -> None:
        """Propose and vote to open a new service."""
        self._pass(interface, [transition_service_to_open(interface.service_certificate)])

    def install_app(self, interface: NodeInterface) -> None:
        """Propose and vote to install the client's application."""
        self._do("Installing the client's application", lambda: self._consortium.install_app(interface))
        self._screen.say("members", "Installed the journal application that the client uses (set_js_app).")

    def _pass(self, interface: NodeInterface, actions: Sequence[Action]) -> None:
        first, *_ = members = self._consortium.members
        names = " and ".join(action["name"] for action in actions)
        state = self._do(f"Proposing {names}", lambda: interface.ask(lambda client: client.propose(first, actions)))
        self._screen.say(first.name, f"Proposed {names} (proposal {state.proposal_id}).")
        for member in members:
            if state.state != VotingState.OPEN:
                break
            state = self._do("Voting", partial(interface.ask, partial(_vote, member, state.proposal_id)))
            outcome = "" if state.state == VotingState.OPEN else f" The proposal is {state.state}."
            self._screen.say(member.name, f"Voted yes.{outcome}")
        if state.state != VotingState.ACCEPTED:
            raise RuntimeError(f"Every member voted yes, but the proposal {names} is {state.state}.")
        transaction = state.transaction_id
        if transaction is not None:
            self._do("Waiting for the commit", lambda: interface.ask(lambda c: c.wait_for_commit(transaction)))

    def _do[T](self, what: str, act: Callable[[], T]) -> T:
        with self._screen.waiting(what):
            return retry(what, act, within=RETRY_TIMEOUT)


async def _activate(member: Member, client: MemberClient) -> None:
    await client.activate(member)


async def _vote(member: Member, proposal_id: str, client: MemberClient) -> Proposal:
    return await client.vote(member, proposal_id)
