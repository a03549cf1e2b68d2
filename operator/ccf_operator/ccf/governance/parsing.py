"""Turns the JSON bodies of CCF's `/gov` endpoints into dataclasses, as `ccf.response_parsing` does for `/node`.

Every function raises Unreadable. CCF facts §6 describes the bodies.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import BaseModel, SkipValidation, StrictInt

from ccf_operator.ccf.answer_fields import OrNone, key
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import MemberState, ProposalRow, ValidityLimits
from ccf_operator.ccf.response_parsing import parse


@dataclass
class _Members:
    value: tuple[MemberState, ...]


@dataclass
class UserRow:
    """A user of the application. `details` is its data, or `{"user_data": DATA}` before CCF 7.0.13."""

    user_id: Annotated[str, key("userId")]
    certificate: str
    details: Annotated[object, key("userData")] = None


@dataclass
class _Users:
    value: tuple[UserRow, ...]


@dataclass
class _Configuration:
    recovery_threshold: Annotated[OrNone[StrictInt], key("recoveryThreshold")]


@dataclass
class _ServiceInfo:
    configuration: _Configuration
    status: str


@dataclass
class _ServiceLimits:
    configuration: ValidityLimits


@dataclass
class _Proposals:
    value: tuple[ProposalRow, ...]


# A proposer chooses the keys of these two objects, and must not be able to make the proposal unreadable. They are not
# dataclasses, because pydantic 2.14 rejects a dataclass's input if an unknown key contains a lone surrogate.
class _ActionName(BaseModel):
    name: str


class _Actions(BaseModel):
    names: Annotated[tuple[_ActionName, ...], key("actions")]
    actions: SkipValidation[list[Any]]
    """The same list, exactly as the proposer signed it."""


@dataclass
class _ProposalReply:
    proposal_id: Annotated[str, key("proposalId")]
    state: Annotated[str, key("proposalState")]
    ballots: Annotated[StrictInt, key("ballotCount")]


@dataclass
class _StateDigest:
    digest: Annotated[str, key("stateDigest")]


@dataclass
class _SnpJoinPolicy:
    host_data: Annotated[dict[str, Any], key("hostData")]


@dataclass
class _JoinPolicy:
    snp: _SnpJoinPolicy


def parse_snp_host_data(body: object) -> frozenset[str]:
    """Return the allowed SEV-SNP host data, in lower case, from `GET /gov/service/join-policy`."""
    return frozenset(one.lower() for one in parse(_JoinPolicy, body).snp.host_data)


def parse_members(body: object) -> tuple[MemberState, ...]:
    """Parse the response to `GET /gov/service/members`."""
    return parse(_Members, body).value


def parse_users(body: object) -> tuple[UserRow, ...]:
    """Parse the response to `GET /gov/service/users`."""
    return parse(_Users, body).value


def parse_service_info(body: object) -> tuple[str, int | None]:
    """Return the service status and the recovery threshold, if any, from `GET /gov/service/info`."""
    info = parse(_ServiceInfo, body)
    return info.status, info.configuration.recovery_threshold


def parse_validity_limits(body: object) -> ValidityLimits:
    """Return the maximum validity periods of certificates from `GET /gov/service/info`."""
    return parse(_ServiceLimits, body).configuration


def parse_proposals(body: object) -> tuple[ProposalRow, ...]:
    """Parse the response to `GET /gov/members/proposals`."""
    return parse(_Proposals, body).value


def parse_actions(body: object) -> tuple[Action, ...]:
    """Parse `GET /gov/members/proposals/{id}/actions`. Each action has a name. Its arguments can be anything."""
    return tuple(parse(_Actions, body).actions)


def parse_proposal_reply(body: object) -> tuple[str, str, int]:
    """Return the proposal's ID, state and number of ballots from the reply to a proposal or a ballot."""
    reply = parse(_ProposalReply, body)
    return reply.proposal_id, reply.state, reply.ballots


def parse_state_digest(body: object) -> str:
    """Return the digest from the reply to a state digest update."""
    return parse(_StateDigest, body).digest


@dataclass(frozen=True)
class ServiceNode:
    """A row of `/gov/service/nodes`. A node has a `certificate` from the service that last trusted it."""

    node_id: Annotated[str, key("nodeId")]
    status: str
    certificate: str | None = None


@dataclass(frozen=True)
class _ServiceNodes:
    value: tuple[ServiceNode, ...]


def parse_service_nodes(body: object) -> tuple[ServiceNode, ...]:
    """Parse the response to `GET /gov/service/nodes`. Raises Unreadable."""
    return parse(_ServiceNodes, body).value
