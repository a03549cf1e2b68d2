"""These models report the progress of governance while a CCFNetwork waits for its members to act."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Moment, StatusModel


class ProposalStatus(StatusModel):
    """An open governance proposal."""

    id: str = Field(description="CCF proposal ID.")
    state: str = Field(description="State of the proposal as CCF reports it, which is Open.")
    actions: list[str] = Field(description="What the proposal does, with one sentence for each action.")
    opens: bool = Field(
        default=False,
        description="Whether the proposal opens exactly the service that the operator asks the members to open.",
    )
    proposer: str = Field(
        description="Member that submitted the proposal: its name in the spec, or otherwise its shortened member ID."
    )
    ballots: list[str] = Field(default_factory=list, description="Members that have voted.")
    missing: list[str] = Field(default_factory=list, description="Active members that have not voted.")


class SharesStatus(StatusModel):
    """The submitted recovery shares, as members' plugins report them. CCF reports the count only to a submitter."""

    submitted: int = Field(default=0, description="Number of submitted shares, according to the last report.")
    threshold: int | None = Field(default=None, description="Number of shares that the recovery requires.")
    reported_by: list[str] = Field(
        default_factory=list, description="Members that have reported submitting their share."
    )
    at: Moment | None = Field(default=None, description="Time of the last report.")


class MembersStatus(StatusModel):
    """A summary of the members of the service."""

    active: int = Field(
        description="Number of active members. An active member has acknowledged the service's state and can propose "
        "and vote."
    )
    total: int = Field(description="Total number of members.")
    not_active: list[str] = Field(default_factory=list, description="Members that are not active yet.")
    recovery: list[str] = Field(default_factory=list, description="Active members that hold a recovery share.")


class GovernanceStatus(StatusModel):
    """The state of governance as the primary reports it. It is present only while the members need to act."""

    service: str = Field(description="SHA-256 digest of the public key of the service that this information describes.")
    recovery_threshold: int | None = Field(
        default=None, description="Number of recovery shares that a recovery requires."
    )
    members: MembersStatus = Field(description="Summary of the members of the service.")
    open_proposals: int = Field(default=0, description="Number of open proposals.")
    proposals: list[ProposalStatus] = Field(
        default_factory=list, description="Up to ten open proposals. Proposals that open the service are listed first."
    )
    shares: SharesStatus | None = Field(
        default=None,
        description="Submitted recovery shares, as reported by the members' `kubectl ccf` plugins. Set only while the "
        "service waits for shares.",
    )
