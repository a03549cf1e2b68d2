"""What the agent reads in one poll.

1. Connect to a site. That gives a `Summary`, or a `Problem`.
2. Call `plan_reads(state, summary)`, with None for the summary if the connection failed.
3. Do the reads that the plan lists, in any order or concurrently. If one fails, note the problem. Always do the probes.
4. If `missed_service` returns an identity, also probe it, and call `check_descent`.
5. Pass the `Observation` to `decide`, and keep the connection open for the action.

While the witnessed service is open, the plan is a single call of `reading.witness`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from ccf_operator.ccf.states import ServiceState
from ccf_operator.member.agent_state import Stage, State
from ccf_operator.member.findings import Finding
from ccf_operator.member.records import AWAITING_MEMBERS, Identity, ServiceView, Summary, Witnessed
from ccf_operator.model.txid import TxID


class Problem(StrEnum):
    """Names the error of `member.connection` or `member.reading` that ended a poll."""

    UNREACHABLE = "Unreachable"
    UNTRUSTED = "Untrusted"
    INCOMPLETE = "Incomplete"
    ROLLED_BACK = "RolledBack"


@dataclass(frozen=True)
class ReadPlan:
    """Lists what a decision needs in addition to the summary."""

    view: bool = False
    """Whether to call `read_view(connection, ask, member_id)`."""
    ask: tuple[TxID, ...] = ()
    witness: Witnessed | None = None
    """If it is set, call `witness(connection, this value)`."""
    probe: tuple[Identity, ...] = ()
    """For each identity, call `is_answering` with each known address."""

    @property
    def lacks_governance(self) -> bool:
        """Whether the open service's governance has never been read, or the previous poll has missed it."""
        return self.witness is not None and not self.witness.is_governance_current


@dataclass(frozen=True)
class Observation:
    """The results of one poll.

    `at` is the monotonic clock in seconds, read after the probes. `answering` has an entry for the key of each identity
    that was probed: the addresses at which it answered. A key without an entry does not count as unreachable. `detail`
    is the text of the error behind `problem`, and no decision reads it.
    """

    at: float
    summary: Summary | None = None
    view: ServiceView | None = None
    witnessed: Witnessed | None = None
    answering: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    problem: Problem | None = None
    detail: str = ""
    is_lagging: bool = False
    """Whether the node is behind the witnessed transaction, so that it cannot confirm the agent's record."""
    unobserved: float = 0.0
    """The seconds by which this poll is overdue, for example because the process was suspended."""
    probed_for: float = 0.0
    """For how many seconds before `at` the probes had waited for an answer."""
    descent: Finding | None = None
    """The result of `check_descent`, if the agent has missed a service."""
    unprobed: tuple[str, ...] = ()
    """The addresses at which a failure of the proxy could hide a service."""
    last_common: TxID | None = None
    """The result of `read_last_common`, which is read with the view if the policy accepts a loss."""

    @property
    def latest_summary(self) -> Summary | None:
        """The summary that was read with the view, or else the first one."""
        return self.view.summary if self.view else self.summary


def missed_service(state: State, view: ServiceView | None) -> Identity | None:
    """Return the service from which an open one was recovered, if the agent has neither witnessed nor verified it."""
    if view is None or view.previous is None or view.summary.status != ServiceState.OPEN:
        return None
    return None if view.previous.key in (state.witnessed.identity.key, *state.verified_keys) else view.previous


def plan_reads(state: State, summary: Summary | None) -> ReadPlan:
    """Return what to read from the service that `summary` describes, and which other services to look for."""
    known = state.witnessed
    if summary is not None and summary.identity.key == known.identity.key:
        return ReadPlan(witness=known if summary.status == ServiceState.OPEN else None)
    watched = (known.identity, *(each.identity for each in state.current_successors(Stage.VERIFIED, Stage.VOTED)))
    if summary is None:
        return ReadPlan(probe=watched)
    probe = tuple(identity for identity in watched if identity.key != summary.identity.key)
    is_open = summary.status == ServiceState.OPEN
    if state.has_given_up(summary.identity.key) or not (is_open or summary.status in AWAITING_MEMBERS):
        return ReadPlan(probe=probe)
    ask = () if known.tx_id is None else (known.tx_id,)
    return ReadPlan(view=True, ask=ask, witness=Witnessed(summary.identity) if is_open else None, probe=probe)
