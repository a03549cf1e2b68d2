"""What a service says of its members and of what they have proposed: frozen data (CCF facts §6).

Ids are CCF's: a member id is the lower-case hex SHA-256 of the member's certificate (DER).

The annotations also tell `governance.parsing` how to fill these classes from the JSON of an answer.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field, ValidateAs

from ccf_operator.ccf.answer_fields import IntOrZero, key, text_or
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.unusable_answer import UnusableAnswer

_IsPresent = Annotated[bool, Field(default=False), ValidateAs(str | None, lambda text: text is not None)]


@dataclass(frozen=True)
class MemberState:
    """A member. `status` is Accepted, until it has acknowledged the state, or Active; `recovers`: it has an encryption
    key, so that it takes part in recoveries, as `recovery_role` says (Participant, Owner, NonParticipant)."""

    member_id: Annotated[str, key("memberId")]
    status: str
    certificate: Annotated[str, Field(default=""), text_or("")]
    recovers: Annotated[_IsPresent, key("publicEncryptionKey")]
    recovery_role: Annotated[str | None, key("recoveryRole")] = None
    data: Annotated[object | None, key("memberData")] = None


@dataclass(frozen=True)
class ProposalRow:
    """A proposal as the list of proposals has it; `ballots`: how many are in."""

    proposal_id: Annotated[str, key("proposalId")]
    proposer_id: Annotated[str, key("proposerId")]
    state: Annotated[str, key("proposalState")]
    ballots: Annotated[IntOrZero, key("ballotCount")]


@dataclass(frozen=True)
class ProposalState:
    """A proposal. `ballots`: ids of the members who have voted; `actions` as they were proposed."""

    proposal_id: str
    proposer_id: str
    state: str
    ballots: frozenset[str]
    actions: tuple[Action, ...]


@dataclass(frozen=True)
class GovernanceState:
    """What one node said of its service's governance in one pass.

    `proposals` are the open ones only. `service_status`, in CCF's words, is what it was after all else had been read,
    so that this belongs to no later state of the service. `problem` says why something is missing, empty if nothing
    is: whatever rests on something being absent must look at it first.
    """

    members: tuple[MemberState, ...] = ()
    recovery_threshold: int | None = None
    proposals: tuple[ProposalState, ...] = ()
    problem: str = ""
    service_status: str | None = None
    unusable: tuple[UnusableAnswer, ...] = ()
    """The answer that ended the reading, and any unknown enum values."""
