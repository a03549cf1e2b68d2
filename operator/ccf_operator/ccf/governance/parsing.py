"""From the bodies that `/gov` sends to what they mean, as `ccf.response_parsing` does for `/node` (CCF facts §6)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import MemberState, ProposalRow
from ccf_operator.ccf.response_parsing import as_object, optional, required


def parse_members(body: object) -> tuple[MemberState, ...]:
    """`GET /gov/service/members`."""
    return tuple(_member(as_object(row)) for row in required(as_object(body), "value", list))


def parse_service_info(body: object) -> tuple[str, int | None]:
    """`GET /gov/service/info`: status of the service, and how many recovery shares it needs, where that is set."""
    answer = as_object(body)
    threshold = optional(required(answer, "configuration", dict), "recoveryThreshold", int)
    return required(answer, "status", str), threshold


def parse_proposals(body: object) -> tuple[ProposalRow, ...]:
    """`GET /gov/members/proposals`."""
    return tuple(_proposal(as_object(row)) for row in required(as_object(body), "value", list))


def parse_actions(body: object) -> tuple[Action, ...]:
    """`GET /gov/members/proposals/{id}/actions`: what the proposer signed, so that its arguments may be anything."""
    actions = [dict(as_object(action)) for action in required(as_object(body), "actions", list)]
    for action in actions:
        required(action, "name", str)
    return tuple(actions)


def _member(row: Mapping[str, Any]) -> MemberState:
    return MemberState(
        member_id=required(row, "memberId", str),
        status=required(row, "status", str),
        certificate=optional(row, "certificate", str) or "",
        recovers=optional(row, "publicEncryptionKey", str) is not None,
        recovery_role=optional(row, "recoveryRole", str),
        data=row.get("memberData"),
    )


def _proposal(row: Mapping[str, Any]) -> ProposalRow:
    return ProposalRow(
        proposal_id=required(row, "proposalId", str),
        proposer_id=required(row, "proposerId", str),
        state=required(row, "proposalState", str),
        ballots=optional(row, "ballotCount", int) or 0,
    )
