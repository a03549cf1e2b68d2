"""Observes a recovery by the operator, and performs only the members' steps."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ccf_operator.api.node_status import Command
from ccf_operator.api.status import Phase
from e2e.bench.milestones import Milestone, first_status, statuses
from e2e.bench.recorder import WatchEvent
from e2e.bench.setup import STEP_TIMEOUT, Marks, Setup

Status = Mapping[str, Any]


def recover(setup: Setup, *, has_agents: bool = False) -> tuple[str, Marks]:
    """Wait for `AwaitingMembers`, and act for the members unless they have agents. Return the winner and the times."""
    asked = setup.recorder.wait_for(
        "the recovery waits for the members", status_if_awaiting_members, within=STEP_TIMEOUT
    )
    winner = asked["attempt"]["winner"]
    nodes = [winner["node"], *joined(asked)]
    let_open = setup.let_agents_open if has_agents else setup.let_members_open
    marks = let_open(winner["node"], winner["serviceCertificate"], nodes)
    checks: dict[Milestone, Callable[[Status], object]] = {
        Milestone.RECOVERED: lambda status: _attempt(status).get("timeline", {}).get("recoveredAt"),
        Milestone.JOINED: lambda status: len(joined(status)) >= setup.network.nodes - 1,
    }
    reached = {milestone: first_status(setup.recorder.events, check) for milestone, check in checks.items()}
    return winner["node"], {**marks, **{milestone: at for milestone, at in reached.items() if at is not None}}


def status_if_awaiting_members(events: Sequence[WatchEvent]) -> Status | None:
    """Return the network's latest status if it is `AwaitingMembers`. Later pod events are ignored."""
    newest = next((status for _, status in statuses(events[::-1])), {})
    return newest if newest.get("phase") == Phase.AWAITING_MEMBERS.value else None


def _attempt(status: Status) -> Mapping[str, Any]:
    return status.get("attempt") or {}


def joined(status: Status) -> list[str]:
    """Return the attempt's joiners that have caught up."""
    number = _attempt(status).get("number")
    return [
        record["name"]
        for record in status.get("nodes") or []
        if record["command"] == Command.JOIN.value
        and number is not None
        and record.get("attempt") == number
        and record.get("joinedAt")
    ]
