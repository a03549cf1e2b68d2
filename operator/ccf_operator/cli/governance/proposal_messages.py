"""Builds and checks the governance messages that members sign, each with a description for the member to review.

This module signs nothing.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from rich.console import RenderableType

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import (
    ActionName,
    set_all_nodes_certificate_validity,
    set_service_certificate_validity,
    since_yesterday,
    transition_service_to_open,
)
from ccf_operator.ccf.governance.equivalence import are_equivalent
from ccf_operator.ccf.governance.gov_api import GovernanceError, Refusal
from ccf_operator.ccf.governance.messages import Action, MessageType, Request
from ccf_operator.ccf.governance.parsing import parse_actions, parse_members, parse_proposals
from ccf_operator.ccf.governance.state import MemberState, ProposalRow
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.ccf.response_parsing import Unreadable, parse_nodes
from ccf_operator.ccf.states import MemberStatus, ServiceState, VotingState
from ccf_operator.ccf.versions.subject_names import is_changed_by_renewal
from ccf_operator.cli.display.output import Commands
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.proposal_check import opening_problem
from ccf_operator.cli.governance.proposal_review import review_ballot, review_proposal
from ccf_operator.cli.governance.signing import SigningRequest, Then
from ccf_operator.cli.sessions.member_checks import require_known_share
from ccf_operator.cli.sessions.session import Session
from ccf_operator.member.responses import parse_encrypted_share
from ccf_operator.model.command_lines import shell_words
from ccf_operator.model.plurals import counted

_TITLE = "You are about to sign"
_CERTIFICATES = "the output of the 'cert' command"
_AGAINST = re.compile(r"\s*export\s+function\s+vote\s*\([\w\s,]*\)\s*\{\s*return false;?\s*\}\s*", re.ASCII)
"""Matches a ballot that only returns false. CCF's tools differ in spacing and in the names of the parameters."""


@dataclass(frozen=True)
class Proposed:
    """Holds a proposal as the service reports it."""

    proposal_id: str
    proposer: str
    state: str
    ballots: int
    actions: tuple[Action, ...]
    content: bytes
    """The JSON that the proposer signed. It can have other fields than the actions."""

    def review(self, session: Session, names: Mapping[str, str], *, full: bool = False) -> list[RenderableType]:
        """Render the actions with their arguments and warnings."""
        command = session.access.command("proposals", "--show", self.proposal_id)
        return review_proposal(self.content, names, Commands(((command, ""),)), full=full)


async def proposals(session: Session) -> list[Proposed]:
    """Return all proposals that the service still stores."""
    listed = await session.read("/gov/members/proposals", parse_proposals)
    found = await asyncio.gather(*(_proposed(session, one) for one in listed))
    return [one for one in found if one is not None]


async def proposal(session: Session, proposal_id: str) -> Proposed:
    """Return the proposal whose ID starts with this prefix. Raises Failure unless exactly one matches."""
    listed = await session.read("/gov/members/proposals", parse_proposals)
    matching = [one for one in listed if one.proposal_id.startswith(proposal_id)]
    fix = f"To list the proposals, run:\n  {session.access.command('proposals')}"
    if len(matching) > 1:
        raise Failure(Exit.USAGE, f"More than one proposal has an ID that starts with {proposal_id}.", fix)
    if matching and (found := await _proposed(session, matching[0])) is not None:
        return found
    why = f"No proposal has an ID that starts with {proposal_id}. It may have closed, and CCF deletes closed proposals."
    raise Failure(Exit.NOT_FOUND, why, fix)


async def _proposed(session: Session, one: ProposalRow) -> Proposed | None:
    """Return a listed proposal with its actions, or None if CCF has deleted it since."""
    with session.explaining_errors():
        try:
            answer = await session.client.read(f"/gov/members/proposals/{one.proposal_id}/actions")
        except GovernanceError as error:
            if error.refusal is Refusal.PROPOSAL_NOT_FOUND:
                return None
            raise
    try:
        actions = parse_actions(answer.body)
    except Unreadable as error:
        raise Failure(
            Exit.REFUSED,
            f"The plugin cannot parse the actions of proposal {one.proposal_id}: {error}",
            f"Ask member {one.proposer_id[:8]}… to withdraw it with the tool that submitted it.",
        ) from error
    return Proposed(one.proposal_id, one.proposer_id, one.state, one.ballots, actions, answer.content)


async def require_member(session: Session, member: str, *states: str) -> MemberState:
    """Return the member's record. Raises Failure if the member is unknown or is not in one of these states."""
    members = await session.read("/gov/service/members", parse_members)
    found = next((one for one in members if one.member_id == member), None)
    if found is None:
        raise Failure(
            Exit.REFUSED,
            f"The service has no member with this certificate (member ID {member[:8]}…).",
            f"Check --cert. To list the members, run:\n  {session.access.command('members')}",
        )
    if found.status not in states:
        raise Failure(
            Exit.NOT_NOW,
            f"Your member status is {found.status}, but this command requires {' or '.join(states)}.",
            f"Acknowledge the service state first:\n  {session.access.command('ack')}",
        )
    return found


def acknowledge(session: Session, member: str) -> SigningRequest:
    """Build the request that makes a member active."""
    return SigningRequest(
        _TITLE,
        (
            "A request for the digest of the current service state",
            "An acknowledgement of that digest, which confirms that you have seen the service and activates you",
        ),
        messages.state_digest_update(member, session.now()),
        Then.ACKNOWLEDGE,
    )


async def open_service(session: Session, member: str) -> SigningRequest | str:
    """Build a proposal to open the service, or a vote for an existing one.

    Return a message if there is nothing to sign. Raises Failure if the member is not active or a check fails.
    """
    status = (await session.get("/node/network"))["service_status"]
    if status == ServiceState.OPEN:
        return "The service is already open."
    if status == ServiceState.WAITING_FOR_RECOVERY_SHARES:
        return (
            "The members have already accepted the recovered service. Next, submit your recovery share: "
            f"{session.access.command('submit-share')}"
        )
    session.access.require_no_hold()
    await require_member(session, member, MemberStatus.ACTIVE)
    return await propose_or_vote(session, [await _opening(session)], member)


async def propose_or_vote(
    session: Session, actions: Sequence[Action], member: str, source: str = _CERTIFICATES
) -> SigningRequest | str:
    """Build a vote for an open proposal with the same actions, or a new proposal if there is none.

    Return a message if the member has already voted. Submitting the same actions again would create a second proposal.
    """
    for one in await proposals(session):
        is_same = one.state == VotingState.OPEN and are_equivalent(one.actions, actions)
        if is_same and not opening_problem(one.actions, session.expected):
            if await session.find(f"/gov/members/proposals/{one.proposal_id}/ballots/{member}") is not None:
                return f"You have already voted on proposal {one.proposal_id[:8]}…. It is waiting for other members."
            return vote(session, one, member, messages.YES, "A vote for")
    return propose_actions(session, actions, source)


async def lacking_own_vote(session: Session, actions: Sequence[Action], member: str) -> Proposed | None:
    """Return an open proposal of exactly these actions that the member has submitted but not voted on, or None."""
    content = messages.proposal(actions, session.now()).payload
    for row in await session.read("/gov/members/proposals", parse_proposals):
        if (row.proposer_id, row.state) != (member, VotingState.OPEN):
            continue
        one = await _proposed(session, row)
        ballot = f"/gov/members/proposals/{row.proposal_id}/ballots/{member}"
        if one is not None and one.content == content and await session.find(ballot) is None:
            return one
    return None


def renewal(session: Session, days: int | None) -> list[Action]:
    """Return the actions that renew the certificates of the service and all nodes.

    The certificates are valid from the start of yesterday (UTC), which allows for clock skew. The service is left out
    if its renewal would break clients.
    """
    since = since_yesterday(session.now())
    nodes = set_all_nodes_certificate_validity(since, days)
    if is_changed_by_renewal(session.expected.certificate):
        return [nodes]
    return [set_service_certificate_validity(since, days), nodes]


async def node_rows(session: Session) -> tuple[NodeRow, ...]:
    """Return the service's table of nodes. Raises Failure if it cannot be read."""
    try:
        return parse_nodes(await session.get("/node/network/nodes"))
    except Unreadable as error:
        raise Failure(Exit.UNREACHABLE, f"The node table cannot be read: {error}", "Check the CCF version.") from error


async def _opening(session: Session) -> Action:
    """Return the action that opens exactly the service that was checked.

    Both certificates are read from the node. CCF compares them as text, and a renewal changes the text (CCF facts
    §8.8).
    """
    following = (await session.get("/node/network"))["service_certificate"]
    previous = None
    if session.expected.recovered_from is not None:
        previous = (await session.get("/node/service/previous_identity"))["previous_service_identity"]
    action = transition_service_to_open(following, previous)
    if problem := opening_problem([action], session.expected):
        raise Failure(Exit.UNSAFE, problem, "Do not sign anything. Notify the cluster administrator.")
    return action


def propose_actions(session: Session, actions: Sequence[Action], source: str = _CERTIFICATES) -> SigningRequest:
    """Build a proposal and a vote for it. Raises Failure if it would open a fork or trust a foreign node.

    `source` is where the member can read large values. The default suits a proposal to open the service.
    """
    _check_preconditions(session, actions)
    if problem := session.access.proposal_problem(actions, session.expected, session.known):
        right = (
            "Do not submit this proposal. Use the commands that propose what the operator expects:\n"
            f"  {session.access.command('open')}\n  {session.access.command('trust')}"
        )
        raise Failure(Exit.UNSAFE, problem, right)
    request = messages.proposal(actions, session.now())
    return SigningRequest(
        _TITLE,
        (
            f"A proposal with {counted(len(actions), 'action')}:",
            *review_proposal(request.payload, session.access.node_names, source),
            "Your vote for the proposal, if it is still open after you submit it",
        ),
        request,
        Then.VOTE_YES,
    )


def vote(session: Session, one: Proposed, member: str, source: str, words: str) -> SigningRequest:
    """Build the request for a ballot on a proposal.

    `source` is the JavaScript of the ballot, and `words` describes it to the member, such as "A vote for".

    Raises Failure if the proposal is not open. Unless the ballot is a vote against, it also raises Failure if the
    proposal opens a fork, opens the service before the operator is ready, or trusts a node that is unknown to the
    operator or cannot join.
    """
    if one.state != VotingState.OPEN:
        raise Failure(
            Exit.NOT_FOUND,
            f"Proposal {one.proposal_id[:8]}… is {one.state}, so it accepts no more ballots.",
            f"To list the open proposals, run:\n  {session.access.command('proposals')}",
        )
    if not _AGAINST.fullmatch(source):
        _check_preconditions(session, one.actions)
    problem = session.access.proposal_problem(one.actions, session.expected, session.known)
    if problem and not _AGAINST.fullmatch(source):
        raise Failure(
            Exit.UNSAFE,
            f"Proposal {one.proposal_id[:8]}… is unsafe. {problem}",
            "Do not vote for it. Warn the other members.",
        )
    proposer = session.access.node_names.get(one.proposer, f"member {one.proposer[:8]}…")
    which = f"proposal {one.proposal_id} from {proposer} ({counted(one.ballots, 'ballot')} so far)"
    script = [] if source in (messages.YES, messages.NO) else review_ballot(source, "your ballot file")
    lines = (*script, f"{words} {which}, which has these actions:", *one.review(session, session.access.node_names))
    return SigningRequest(_TITLE, lines, messages.ballot(member, one.proposal_id, source, session.now()))


async def describe_prepared(session: Session, request: Request, file: Path) -> SigningRequest | None:
    """Describe the proposal, ballot or withdrawal in a prepared file. Return None for other messages."""
    names = session.access.node_names
    source = Commands(((f"jq '.payload | @base64d | fromjson' {shell_words(str(file))}", ""),))
    lines: list[RenderableType] = []
    if request.type is MessageType.PROPOSAL:
        lines += ["A proposal with these actions:", *review_proposal(request.payload, names, source)]
    if request.type is MessageType.BALLOT:
        lines += review_ballot(json.loads(request.payload)["ballot"], source)
    if request.proposal_id is not None:
        lines.append(f"Your {request.type} for proposal {request.proposal_id}")
        for one in await proposals(session):
            if one.proposal_id == request.proposal_id:
                lines += one.review(session, names)
    return SigningRequest("You are sending", tuple(lines), request) if lines else None


async def supported_actions(session: Session, request: Request) -> Sequence[Action]:
    """Return the actions that a message proposes or may vote for.

    The result is empty for a vote against and for other message types. Raises Failure if the proposal cannot be read.
    """
    if request.type is MessageType.PROPOSAL:
        return list(json.loads(request.payload)["actions"])
    if request.type is MessageType.BALLOT and not is_vote_against(request):
        return (await proposal(session, request.proposal_id or "")).actions
    return []


def opens_service(actions: Iterable[Action]) -> bool:
    """Return whether one of the actions opens a service."""
    return any(action["name"] == ActionName.TRANSITION_SERVICE_TO_OPEN for action in actions)


def is_vote_against(request: Request) -> bool:
    """Return whether a message is the plain ballot against a proposal. Any other ballot could be in favor."""
    return request.type is MessageType.BALLOT and bool(_AGAINST.fullmatch(json.loads(request.payload)["ballot"]))


def recheck_actions(session: Session, actions: Sequence[Action]) -> None:
    """Repeat the safety checks for the `supported_actions` of a message that was prepared earlier.

    The operator may have selected another service since then, or a joiner may have terminated. Raises Failure if a
    check fails.
    """
    _check_preconditions(session, actions)
    if problem := session.access.proposal_problem(actions, session.expected, session.known):
        raise Failure(
            Exit.UNSAFE,
            problem,
            "The network has changed since the message was prepared. Start again with a new message.",
        )


def _check_preconditions(session: Session, actions: Sequence[Action]) -> None:
    if opens_service(actions):
        session.access.require_members_requested()
    session.access.require_viable_joiners(actions)


def withdraw(session: Session, one: Proposed, member: str) -> SigningRequest:
    """Build the withdrawal of a proposal. Raises Failure if another member proposed it."""
    if one.proposer != member:
        raise Failure(
            Exit.REFUSED,
            f"You cannot withdraw proposal {one.proposal_id[:8]}… because member {one.proposer[:8]}… submitted it.",
            f"To vote against it, run:\n  {session.access.command('vote', one.proposal_id[:8], 'no')}",
        )
    lines = (
        f"The withdrawal of your proposal {one.proposal_id}, which has these actions:",
        *one.review(session, session.access.node_names),
    )
    return SigningRequest(_TITLE, lines, messages.withdrawal(one.proposal_id, session.now()))


async def encrypted_share(session: Session, member: str) -> bytes:
    """Return the member's encrypted recovery share. Raises Failure if there is none, or it must not be decrypted."""
    path = f"/gov/recovery/encrypted-shares/{member}"
    if await session.find(path) is None:
        raise Failure(
            Exit.REFUSED,
            f"The service has no recovery share for member {member[:8]}….",
            "Check --cert. Only recovery members, who have registered an encryption key, have a share.",
        )
    encrypted = await session.read(path, parse_encrypted_share)
    require_known_share(session, encrypted)
    return encrypted


async def check_shares_needed(session: Session) -> str | None:
    """Return None if the service is waiting for shares, or a message if it no longer needs them.

    Raises Failure if it is too early to submit a share.
    """
    session.access.require_members_requested()
    status = (await session.get("/node/network"))["service_status"]
    if status == ServiceState.OPEN:
        return "The service is already open and needs no more shares."
    if status != ServiceState.WAITING_FOR_RECOVERY_SHARES:
        raise Failure(
            Exit.NOT_NOW,
            f"The service does not accept recovery shares while its status is {status}.",
            f"The members must accept the recovered service first:\n  {session.access.command('open')}",
        )
    return None


def submit_share(session: Session, member: str, share: bytes) -> SigningRequest:
    """Build the request that submits a decrypted share."""
    return SigningRequest(
        _TITLE,
        (
            "Your decrypted recovery share. Only the TLS connection to the node protects it. With enough shares, the "
            "service can decrypt its entire ledger.",
        ),
        messages.recovery_share(member, share, session.now()),
    )
