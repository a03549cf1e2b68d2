"""From what a member wants to what it signs: the messages, explained. Nothing is signed here."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance import gov_api, messages
from ccf_operator.ccf.governance.action_descriptions import describe_actions
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.equivalence import are_equivalent
from ccf_operator.ccf.governance.messages import Action, MessageType, Request
from ccf_operator.ccf.governance.parsing import parse_actions, parse_members, parse_proposals
from ccf_operator.ccf.governance.state import MemberState, ProposalRow
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.ccf.response_parsing import Unreadable, parse_nodes
from ccf_operator.ccf.states import MemberStatus, NodeStatus, ServiceState, VotingState
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.proposal_check import insist_on_able_joiners, opening_problem, proposal_problem
from ccf_operator.cli.service import insist_on_asked
from ccf_operator.cli.session import Session
from ccf_operator.cli.signing import SigningRequest, Then
from ccf_operator.domain.membership.abandoned_rows import abandoned_rows, rows_for_members
from ccf_operator.domain.membership.trust_objections import trust_objection
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.plurals import counted


@dataclass(frozen=True)
class Proposed:
    """A proposal as the service has it."""

    proposal_id: str
    proposer: str
    state: str
    ballots: int
    actions: tuple[Action, ...]


async def proposals(session: Session) -> list[Proposed]:
    """All proposals the service remembers."""
    listed = await session.read("/gov/members/proposals", parse_proposals)
    return list(await asyncio.gather(*(_proposed(session, one) for one in listed)))


async def proposal(session: Session, proposal_id: str) -> Proposed:
    """One proposal, by its id or the beginning of it. Raises Failure."""
    found = [one for one in await proposals(session) if one.proposal_id.startswith(proposal_id)]
    if len(found) == 1:
        return found[0]
    raise Failure(
        Exit.NOT_FOUND,
        f"{'no proposal has' if not found else 'several proposals have'} an id that begins with {proposal_id}",
        f"{plugin_command('proposals', session.network.name)} lists them",
    )


async def _proposed(session: Session, one: ProposalRow) -> Proposed:
    actions = await session.read(f"/gov/members/proposals/{one.proposal_id}/actions", parse_actions)
    return Proposed(one.proposal_id, one.proposer_id, one.state, one.ballots, actions)


async def insist_on_member(session: Session, member: str, *states: str) -> MemberState:
    """The member as the service knows it. Raises Failure if it does not, or in another state than these."""
    members = await session.read("/gov/service/members", parse_members)
    found = next((one for one in members if one.member_id == member), None)
    if found is None:
        raise Failure(
            Exit.REFUSED,
            f"the service has no member with this certificate ({member[:8]}…)",
            f"check --cert; {plugin_command('members', session.network.name)} lists the members",
        )
    if found.status not in states:
        raise Failure(
            Exit.NOT_NOW,
            f"the member is {found.status}, not {' or '.join(states)}",
            f"acknowledge the state first: {plugin_command('ack', session.network.name)}",
        )
    return found


def acknowledge(session: Session, member: str) -> SigningRequest:
    """Become an active member."""
    return SigningRequest(
        "You would sign",
        (
            "a request for the digest of the service's present state",
            "then an acknowledgement of that digest: you have seen the service and take part in its governance",
        ),
        messages.state_digest_update(member, session.now()),
        Then.ACKNOWLEDGE,
    )


async def open_service(session: Session, member: str) -> SigningRequest | str:
    """Propose the opening, or vote for it where it has been proposed; a sentence where nothing is left to sign.

    Raises Failure."""
    status = (await session.get("/node/network"))["service_status"]
    if status == ServiceState.OPEN:
        return "the service is open already"
    if status == ServiceState.WAITING_FOR_RECOVERY_SHARES:
        return (
            f"the recovered service is accepted already; next: {plugin_command('submit-share', session.network.name)}"
        )
    await insist_on_member(session, member, MemberStatus.ACTIVE)
    return await propose_or_vote(session, [await _opening(session)], member)


async def propose_or_vote(session: Session, actions: Sequence[Action], member: str) -> SigningRequest | str:
    """A vote for a proposal of just these actions, where one is open, else the proposal; a sentence where the member
    has voted. Signing the same proposal again would make another one."""
    for one in await proposals(session):
        if one.state == VotingState.OPEN and are_equivalent(one.actions, actions):
            if await session.find(f"/gov/members/proposals/{one.proposal_id}/ballots/{member}") is not None:
                return f"you have voted for it: proposal {one.proposal_id[:8]}… waits for other members"
            return vote(session, one, member, messages.YES, "a vote for")
    return propose_actions(session, actions)


def renewal(session: Session, days: int | None) -> list[Action]:
    """New certificates, from the beginning of yesterday (UTC; clocks differ), for the service and all nodes."""
    since = gov_api.since_yesterday(session.now())
    return [
        gov_api.set_service_certificate_validity(since, days),
        gov_api.set_all_nodes_certificate_validity(since, days),
    ]


async def replacements(session: Session) -> list[Action]:
    """Return the `node_changes` that are due now or, if there are none, the `row_removals`. Raises Failure."""
    network = session.network
    try:
        rows = parse_nodes(await session.get("/node/network/nodes"))
    except Unreadable as error:
        raise Failure(Exit.UNREACHABLE, f"The node table cannot be read: {error}", "Check the CCF version.") from error
    states = {row.node_id: row.status for row in rows}
    changes = node_changes(network.status, states, gov_api.since_yesterday(session.now()))
    return changes or row_removals(network.status, network.name, network.uid, rows)


def row_removals(status: NetworkStatus, network: str, uid: str, rows: Iterable[NodeRow]) -> list[Action]:
    """Remove the Pending rows of terminated joiners, once there are enough of them to justify a vote."""
    return [gov_api.remove_node(node) for node in rows_for_members(abandoned_rows(status, network, uid, rows))]


def node_changes(status: NetworkStatus, rows: Mapping[str, str], since: str) -> list[Action]:
    """Trust the operator's nodes that wait for it, and remove those that have provably ended.

    With those that a rollout replaces now; a new node whose turn has not come is not trusted yet. Nor is one that has a
    `trust_objection`. `rows` are the states of the service's nodes by id; `since` is the `valid_from` of new
    certificates.
    """
    records = {r.node_id: r for r in status.nodes if r.node_id is not None}
    replaced = status.rollout.remove if status.rollout is not None else []
    too_early = status.rollout.waiting if status.rollout is not None else []
    trust = [
        gov_api.transition_node_to_trusted(node, since)
        for node, state in sorted(rows.items())
        if state == NodeStatus.PENDING
        and node in records
        and node not in too_early
        and trust_objection(status, records[node]) is None
    ]
    counted = set(status.configuration.nodes) if status.configuration is not None else set()
    remove = [
        gov_api.remove_node(node)
        for node, state in sorted(rows.items())
        if state == NodeStatus.TRUSTED
        and node in counted
        and node in records
        and (records[node].ended is not None or node in replaced)
    ]
    return [*remove, *trust]


async def _opening(session: Session) -> Action:
    """The opening of exactly the service that was checked. Both identities are read from the node itself: a renewed
    certificate has another text, and CCF compares texts (CCF facts §8.8)."""
    following = (await session.get("/node/network"))["service_certificate"]
    previous = None
    if session.expected.recovered_from is not None:
        previous = (await session.get("/node/service/previous_identity"))["previous_service_identity"]
    action = gov_api.transition_service_to_open(following, previous)
    if problem := opening_problem([action], session.expected):
        raise Failure(Exit.UNSAFE, problem, "sign nothing, and tell whoever runs the cluster")
    return action


def propose_actions(session: Session, actions: Sequence[Action]) -> SigningRequest:
    """A proposal, and one's own vote for it. Raises Failure if it would open a fork, or let a foreign node in."""
    _insist_on_offer(session, actions)
    if problem := proposal_problem(actions, session.expected, names(session)):
        network = session.network.name
        right = (
            f"{plugin_command('open', network)} and {plugin_command('trust', network)} propose what the operator offers"
        )
        raise Failure(Exit.UNSAFE, problem, right)
    first, *others = describe_actions(actions, names(session)) or ["do nothing"]
    return SigningRequest(
        "You would sign",
        (
            f"a proposal to {first}",
            *(f"in the same proposal, to {line}" for line in others),
            "then, unless it is decided by then, your own vote for it",
        ),
        messages.proposal(actions, session.now()),
        Then.VOTE_YES,
    )


def vote(session: Session, one: Proposed, member: str, source: str, words: str) -> SigningRequest:
    """A ballot, of which `words` say what it is. Raises Failure if it is a yes to a fork or a foreign node or comes too
    soon, or the proposal is decided."""
    if one.state != VotingState.OPEN:
        raise Failure(
            Exit.NOT_NOW,
            f"proposal {one.proposal_id[:8]}… is {one.state}: no more ballots are taken",
            f"{plugin_command('proposals', session.network.name)} lists open ones",
        )
    if source != messages.NO:
        _insist_on_offer(session, one.actions)
    problem = proposal_problem(one.actions, session.expected, names(session))
    if problem and source != messages.NO:
        raise Failure(Exit.UNSAFE, f"proposal {one.proposal_id[:8]}…: {problem}", "do not vote for it; tell the others")
    proposer = names(session).get(one.proposer, f"member {one.proposer[:8]}…")
    which = f"proposal {one.proposal_id[:8]}… of {proposer}, {counted(one.ballots, 'ballot')} in"
    lines = (f"{words} {which}, which would:", *describe_actions(one.actions, names(session)))
    return SigningRequest("You would sign", lines, messages.ballot(member, one.proposal_id, source, session.now()))


async def supported_actions(session: Session, request: Request) -> Sequence[Action]:
    """What a message proposes, or may vote for; empty for a vote against and for other messages. Raises Failure."""
    if request.type is MessageType.PROPOSAL:
        return list(json.loads(request.payload)["actions"])
    if request.type is MessageType.BALLOT and json.loads(request.payload)["ballot"] != messages.NO:
        return (await proposal(session, request.proposal_id or "")).actions
    return []


def insist_on_the_same(session: Session, actions: Sequence[Action]) -> None:
    """Of the `supported_actions` of a message that was prepared earlier: the service that is offered may be another by
    now, and a joiner may have ended. Raises Failure."""
    _insist_on_offer(session, actions)
    if problem := proposal_problem(actions, session.expected, names(session)):
        raise Failure(Exit.UNSAFE, problem, "begin anew: the network has changed since the message was prepared")


def _insist_on_offer(session: Session, actions: Sequence[Action]) -> None:
    if any(action["name"] == ActionName.TRANSITION_SERVICE_TO_OPEN for action in actions):
        insist_on_asked(session.network)
    insist_on_able_joiners(session.network, actions)


def withdraw(session: Session, one: Proposed, member: str) -> SigningRequest:
    """Withdraw one's own proposal. Raises Failure."""
    if one.proposer != member:
        raise Failure(
            Exit.REFUSED,
            f"proposal {one.proposal_id[:8]}… was made by member {one.proposer[:8]}…, not by you",
            f"vote against it: {plugin_command('vote', session.network.name, one.proposal_id[:8], 'no')}",
        )
    lines = ("the withdrawal of your proposal, which would:", *describe_actions(one.actions, names(session)))
    return SigningRequest("You would sign", lines, messages.withdrawal(one.proposal_id, session.now()))


async def encrypted_share(session: Session, member: str) -> str:
    """The member's recovery share, encrypted for it (base64). Raises Failure."""
    found = await session.find(f"/gov/recovery/encrypted-shares/{member}")
    if found is None:
        raise Failure(
            Exit.REFUSED,
            f"the service has no recovery share for member {member[:8]}…",
            "recovery members alone have one: those with an encryption key",
        )
    return str(found["encryptedShare"])


async def insist_on_waiting_for_shares(session: Session) -> str | None:
    """None while shares are taken; a sentence where none is needed any more. Raises Failure where it is too early."""
    insist_on_asked(session.network)
    status = (await session.get("/node/network"))["service_status"]
    if status == ServiceState.OPEN:
        return "the service is open already: no share is needed"
    if status != ServiceState.WAITING_FOR_RECOVERY_SHARES:
        raise Failure(
            Exit.NOT_NOW,
            f"the service does not take shares while it is {status}",
            f"first the members accept it: {plugin_command('open', session.network.name)}",
        )
    return None


def submit_share(session: Session, member: str, share: bytes) -> SigningRequest:
    """Hand in a decrypted share."""
    return SigningRequest(
        "You would sign and send",
        (
            "your recovery share, in the clear within the connection to the node: with enough of them the service can "
            "decrypt its whole ledger",
        ),
        messages.recovery_share(member, share, session.now()),
    )


def names(session: Session) -> dict[str, str]:
    """Names of nodes by their ids."""
    return {r.node_id: r.name for r in session.network.status.nodes if r.node_id is not None}
