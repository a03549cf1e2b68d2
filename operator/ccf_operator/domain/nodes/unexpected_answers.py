"""This module decides which unusable answers from a node are normal, and when the others are reported as obstacles.

An unusable answer is an error, an unreadable response or an unknown value. The CCF clients report all of them, and
`obstacles.answer_tracking` keeps the unexpected ones in the status.
"""

from datetime import datetime, timedelta
from http import HTTPStatus

from ccf_operator.api.node_status import Command
from ccf_operator.api.obstacle_status import UnexpectedAnswer
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.overload import is_overload
from ccf_operator.ccf.states import LeadershipState, MembershipState, NodeStatus, ServiceState, StartupState
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import NodeRequest

REPORTED_AFTER = timedelta(minutes=1)
"""How long a node may answer unexpectedly before it becomes an obstacle."""

_REQUESTS = {
    "DELETE /node/": NodeRequest.REMOVE_ROW,
    "POST /node/": NodeRequest.CREATE_SNAPSHOT,
    "POST /gov/": NodeRequest.SIGN,
}
"""The requests that are not polls, by the start of their endpoints."""

_BEFORE_SERVICE = frozenset({StartupState.INITIALIZED, StartupState.PENDING, StartupState.READING_PUBLIC_LEDGER})


def overdue_answers(status: NetworkStatus, now: datetime) -> list[UnexpectedAnswer]:
    """Return the recorded answers that have lasted long enough to be obstacles."""
    return [one for one in status.unexpected_answers if now - one.since >= REPORTED_AFTER]


def cannot_report_state(status: NetworkStatus, node: str) -> bool:
    """Return whether a node fails the most basic request, as it does with an endpoint pattern that does not compile."""
    return any(answer.node == node and answer.endpoint == "GET /node/state" for answer in status.unexpected_answers)


def shows_overload(answer: UnusableAnswer) -> bool:
    """Return whether an overloaded node refused a poll. The refusal of another request can be minutes old."""
    return is_overload(answer.status, answer.code) and answer.endpoint.startswith("GET /gov/")


def request_of(endpoint: str) -> NodeRequest | None:
    """Return the request that uses this endpoint, or None if the operator polls it."""
    return next((request for start, request in _REQUESTS.items() if endpoint.startswith(start)), None)


def as_unusable(recorded: UnexpectedAnswer) -> UnusableAnswer:
    """Convert an answer that is recorded in the status to the type that the CCF clients report."""
    return UnusableAnswer(recorded.endpoint, recorded.status_code, recorded.code, recorded.message)


def is_expected(context: ReadOnlyContext, node: str, answer: UnusableAnswer) -> bool:
    """Return whether a healthy node in this node's situation gives this answer to a poll."""
    answers = context.observation.answers[node]
    if answer.status is not None and _is_before_service(context, node, answers):
        # Its state is all that the operator needs from it, and the answers show that state.
        return True
    match answer.endpoint, answer.status:
        case "GET /node/service/previous_identity", HTTPStatus.NOT_FOUND:
            return answers.network is None or answers.network.recovery_count == 0
        case "GET /node/ready/gov", HTTPStatus.SERVICE_UNAVAILABLE:
            return not is_primary(answers)
        case "GET /node/ready/app", HTTPStatus.SERVICE_UNAVAILABLE:
            return not _should_serve_clients(context.status, answers)
    return False


def _is_before_service(context: ReadOnlyContext, node: str, answers: NodeAnswers) -> bool:
    """Return whether this is a joiner that waits to be trusted, or a candidate that replays the public ledger."""
    record, attempt = context.status.node(node), context.status.attempt
    command = record.command if record is not None else Command.JOIN
    if command is Command.START or answers.startup_state(command) not in _BEFORE_SERVICE:
        return False
    is_winner = attempt is not None and attempt.winner is not None and attempt.winner.node == node
    return not is_winner and not _is_trusted(context, answers.node_id)


def _is_trusted(context: ReadOnlyContext, node_id: str | None) -> bool:
    """Return whether a primary lists the node as trusted, or a recorded committed configuration has it."""
    status = context.status
    recorded = status.attempt.network if status.attempt is not None else status.configuration
    rows = (row for answers in context.observation.answers.values() if is_primary(answers) for row in answers.nodes)
    is_listed = any(row.node_id == node_id and row.status == NodeStatus.TRUSTED for row in rows)
    return is_listed or (recorded is not None and node_id in recorded.nodes)


def is_primary(answers: NodeAnswers) -> bool:
    """Return whether the node reports that it is the primary. Other nodes may disagree."""
    return answers.consensus is not None and answers.consensus.leadership == LeadershipState.LEADER


def _should_serve_clients(status: NetworkStatus, answers: NodeAnswers) -> bool:
    """Return whether the node is an active part of the current, open service and has caught up with it."""
    state, network, consensus = answers.state, answers.network, answers.consensus
    if state is None or network is None or consensus is None or answers.commit is None:
        return False
    attempt, mark = status.attempt, status.high_water_mark
    winner = attempt.winner if attempt is not None else None
    current = winner.public_key if winner is not None else status.service.public_key
    is_behind = mark is not None and mark.service == current and answers.commit < mark.tx_id
    return (
        (network.service_key, network.service_status) == (current, ServiceState.OPEN)
        and state.state != StartupState.READING_PRIVATE_LEDGER
        and not state.stop_notice
        and consensus.membership != MembershipState.RETIRED
        and consensus.primary_id is not None
        and not is_behind
    )
