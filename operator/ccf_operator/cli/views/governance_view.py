"""Reads and renders the governance state: the members, the proposals, and who has voted on each."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from rich.console import RenderableType
from rich.text import Text

from ccf_operator.api.governance_status import GovernanceStatus, SharesStatus
from ccf_operator.ccf.governance.action_descriptions import describe_actions
from ccf_operator.ccf.governance.parsing import parse_service_info
from ccf_operator.ccf.states import MemberStatus, VotingState
from ccf_operator.cli.display.formatting import shorten
from ccf_operator.cli.display.output import marked, titled
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.governance import consortium, proposal_messages
from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.cli.governance.proposal_messages import Proposed
from ccf_operator.cli.sessions.session import Session
from ccf_operator.model.plurals import counted


@dataclass(frozen=True)
class Ballots:
    """Holds a proposal and the IDs of the members who have voted on it."""

    proposal: Proposed
    voted: tuple[str, ...]

    def document(self, people: Sequence[ConsortiumMember]) -> dict[str, Any]:
        """Return the proposal for JSON or YAML output."""
        others = {key: value for key, value in json.loads(self.proposal.content).items() if key != "actions"}
        return {
            "proposalId": self.proposal.proposal_id,
            "proposerId": self.proposal.proposer,
            "state": self.proposal.state,
            "actions": list(self.proposal.actions),
            "voted": list(self.voted),
            "missing": [person.member_id for person in self.missing(people)],
            **({"otherFields": others} if others else {}),
        }

    def missing(self, people: Sequence[ConsortiumMember]) -> list[ConsortiumMember]:
        """Return the active members who have not voted."""
        return [one for one in people if one.status == MemberStatus.ACTIVE and one.member_id not in self.voted]


@dataclass(frozen=True)
class Governance:
    """Holds the governance state of a service.

    CCF does not report which shares were submitted, so `shares` contains what the members' plugins reported to the
    operator. `problem` explains why the state could not be read, and is empty on success.
    """

    people: tuple[ConsortiumMember, ...] = ()
    threshold: int | None = None
    ballots: tuple[Ballots, ...] = ()
    shares: SharesStatus | None = None
    problem: str = ""


async def read_governance(session: Session, *states: str, prefix: str | None = None) -> Governance:
    """Read the members and the proposals in the given states, or in any state if none is given.

    `prefix` selects one proposal by its ID. Raises Failure if it does not, or if the node cannot be queried.
    """
    people, (_, threshold), proposals = await asyncio.gather(
        consortium.members(session),
        session.read("/gov/service/info", parse_service_info),
        proposal_messages.proposals(session),
    )
    if prefix is not None:
        proposals = [await proposal_messages.proposal(session, prefix)]
    wanted = [one for one in proposals if not states or one.state in states]
    voted = await asyncio.gather(*(consortium.voters(session, one.proposal_id, people) for one in wanted))
    ballots = tuple(Ballots(one, tuple(ids)) for one, ids in zip(wanted, voted, strict=True))
    return Governance(tuple(people), threshold, ballots, session.access.reported_shares(session.expected.key))


async def read_ballots(session: Session) -> Governance:
    """Read the members and the open proposals. A Failure is returned in `problem` instead of being raised."""
    try:
        return await read_governance(session, VotingState.OPEN)
    except Failure as failure:
        return Governance(problem=failure.why)


def proposal_section(
    ballots: Ballots, people: Sequence[ConsortiumMember], session: Session, *, full: bool = False
) -> RenderableType:
    """Render one proposal with its actions, its proposer and its votes. `full` includes large values."""
    one = ballots.proposal
    known = {person.member_id: person.name for person in people} | dict(session.access.node_names)
    lines = one.review(session, known, full=full)
    if problem := session.access.proposal_problem(one.actions, session.expected, session.known):
        lines.append(marked("✗", Text(problem, style="bad"), "bad"))
    state = [
        f"Proposed by {known.get(one.proposer, one.proposer[:8])}",
        f"Voted: {consortium.named(ballots.voted, people) or 'none'}",
    ]
    if one.state == VotingState.OPEN:
        state.append(f"Not voted: {', '.join(person.name for person in ballots.missing(people)) or 'none'}")
    return titled(f"{one.proposal_id}  {one.state}", *lines, Text(" · ".join(state), style="dim"))


def count_active(active: int, total: int, threshold: int | None) -> str:
    """Describe how many members are active and, if it is known, how many shares a recovery requires."""
    needed = f" A recovery requires {counted(threshold, 'recovery share')}." if threshold else ""
    return f"{active} of {counted(total, 'member')} {'is' if active == 1 else 'are'} active.{needed}"


def members_section(governance: Governance) -> RenderableType:
    """Render a summary of the members, their votes and their shares, as read from a node."""
    if governance.problem:
        return titled("Members", Text(f"The members could not be read. {shorten(governance.problem)}", style="dim"))
    people = governance.people
    active = [one for one in people if one.status == MemberStatus.ACTIVE]
    lines: list[RenderableType] = [Text(count_active(len(active), len(people), governance.threshold))]
    if others := [one.name for one in people if one.status != MemberStatus.ACTIVE]:
        lines.append(Text.assemble(("Not active yet: ", "warn"), ", ".join(others)))
    for ballots in governance.ballots:
        one = ballots.proposal
        voted = consortium.named(ballots.voted, people)
        missing = ", ".join(person.name for person in ballots.missing(people))
        lines += _proposal_lines(one.proposal_id, describe_actions(one.actions, {}), voted, missing)
    lines += _shares_lines(governance.shares)
    return titled("Members", *lines)


def governance_status_section(written: GovernanceStatus) -> RenderableType:
    """Render the summary of the members from `status.governance`, without querying a node."""
    members = written.members
    lines: list[RenderableType] = [Text(count_active(members.active, members.total, written.recovery_threshold))]
    if members.not_active:
        lines.append(Text.assemble(("Not active yet: ", "warn"), ", ".join(members.not_active)))
    for one in written.proposals:
        lines += _proposal_lines(one.id, one.actions, ", ".join(one.ballots), ", ".join(one.missing))
    if more := written.open_proposals - len(written.proposals):
        lines.append(Text(f"Open proposals not shown here: {more}", style="dim"))
    return titled("Members", *lines, *_shares_lines(written.shares))


def _proposal_lines(identity: str, actions: Sequence[str], voted: str, missing: str) -> list[RenderableType]:
    return [
        marked(f"Proposal {identity[:8]}…", "; ".join(actions), "ask"),
        Text.assemble(("  Voted: ", "dim"), voted or "none", ("  Not voted: ", "dim"), missing or "none"),
        Text("  This is a summary. The 'proposals' command shows every argument.", style="dim"),
    ]


def _shares_lines(shares: SharesStatus | None) -> list[RenderableType]:
    if shares is None or shares.threshold is None:
        return []
    who = f": {', '.join(shares.reported_by)}" if shares.reported_by else ""
    count = Text.assemble(("Recovery shares: ", "ask"), f"{shares.submitted} of {shares.threshold} submitted")
    return [Text.assemble(count, (f", as reported by the members' plugins{who}", "dim"))]
