"""Tracks the answers of nodes that the operator cannot use, so that waiting on a node is never a silent stall.

The client reports every unusable answer. This module drops those that are normal for the node's situation and keeps the
rest in `status.unexpectedAnswers`, so that their age survives a restart of the operator. After a minute they become
obstacles. They only inform people: no decision reads them.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta
from http import HTTPStatus

from ccf_operator.api.node_status import Command
from ccf_operator.api.obstacle_status import UnexpectedAnswer
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import LeadershipState, MembershipState, NodeStatus, ServiceState, StartupState
from ccf_operator.ccf.unknown_values import unknown_values
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.governance.proposals import next_signature_at
from ccf_operator.domain.governance.snapshots import is_snapshot_wanted
from ccf_operator.domain.observation import NodeRequest

REPORTED_AFTER = timedelta(minutes=1)
"""How long a node may answer unexpectedly before it becomes an obstacle."""

KEPT_PER_NODE = 3
"""A broken node fails on every endpoint, and the first few show the cause."""

RETRY_SLACK = timedelta(seconds=20)
"""If a signed message is this late for its retry, the operator no longer needs to send it."""

_REQUESTS = {
    "DELETE /node/": NodeRequest.REMOVE_ROW,
    "POST /node/": NodeRequest.CREATE_SNAPSHOT,
    "POST /gov/": NodeRequest.SIGN,
}
"""The requests that are not polls, by the start of their endpoints."""

_BEFORE_SERVICE = frozenset({StartupState.INITIALIZED, StartupState.PENDING, StartupState.READING_PUBLIC_LEDGER})


def updated_unexpected_answers(context: ReadOnlyContext) -> list[UnexpectedAnswer]:
    """Return `status.unexpectedAnswers` for this reconcile."""
    return [one for node in sorted(context.observation.answers) for one in _of_node(context, node)]


def overdue_answers(context: ReadOnlyContext) -> list[UnexpectedAnswer]:
    """Return the recorded answers that have lasted long enough to be obstacles."""
    return [one for one in context.status.unexpected_answers if context.now - one.since >= REPORTED_AFTER]


def request_of(endpoint: str) -> NodeRequest | None:
    """Return the request that uses this endpoint, or None if the operator polls it."""
    return next((request for start, request in _REQUESTS.items() if endpoint.startswith(start)), None)


def as_unusable(recorded: UnexpectedAnswer) -> UnusableAnswer:
    """Return the answer that the status has recorded."""
    return UnusableAnswer(recorded.endpoint, recorded.status_code, recorded.code, recorded.message)


def _of_node(context: ReadOnlyContext, node: str) -> list[UnexpectedAnswer]:
    answers, record, pod = (
        context.observation.answers[node],
        context.status.node(node),
        context.observation.pods.get(node),
    )
    stops = record is not None and (record.stop is not None or record.ended is not None)
    if stops or pod is None or pod.deleting or answers.impostor or answers.silence is not None:
        return []  # Either nothing waits on this node, or `unresponsive` and the node's note report it.
    before = {one.endpoint: one for one in context.status.unexpected_answers if one.node == node}
    found: dict[str, UnusableAnswer] = {}
    for answer in (*_polled(context, node, answers), *_requested(context, node, answers)):
        found.setdefault(answer.endpoint, answer)
    for known in before.values():
        if _is_unconfirmed(context, known, answers):
            found.setdefault(known.endpoint, as_unusable(known))
    # One clock for each node: a node that fails on different endpoints in turn is a stall too.
    since = min((one.since for one in before.values()), default=context.now)
    recorded_first = sorted(found.values(), key=lambda one: [*before, one.endpoint].index(one.endpoint))
    return [
        _unchanged(before.get(one.endpoint), one)
        or UnexpectedAnswer(
            node=node, endpoint=one.endpoint, status_code=one.status, code=one.code, message=one.message, since=since
        )
        for one in recorded_first[:KEPT_PER_NODE]
    ]


def _unchanged(known: UnexpectedAnswer | None, answer: UnusableAnswer) -> UnexpectedAnswer | None:
    """Keep the first message while the codes stay the same. A message with a counter would rewrite the status."""
    return known if known is not None and (known.status_code, known.code) == (answer.status, answer.code) else None


def _polled(context: ReadOnlyContext, node: str, answers: NodeAnswers) -> Iterator[UnusableAnswer]:
    if answers.awaited:
        return  # Whether an answer is expected depends on answers that have not arrived yet.
    yield from (one for one in answers.unusable if not is_expected(context, node, one))
    yield from unknown_values(answers)
    governance = context.observation.governance
    if governance is not None and governance.unusable and _is_asked_about_governance(context, node):
        yield from governance.unusable


def _requested(context: ReadOnlyContext, node: str, answers: NodeAnswers) -> Iterator[UnusableAnswer]:
    for failure in context.observation.request_failures.values():
        if failure is not None and failure.node == node and _is_still_needed(context, failure.answer.endpoint, answers):
            yield failure.answer


def _is_unconfirmed(context: ReadOnlyContext, known: UnexpectedAnswer, answers: NodeAnswers) -> bool:
    """Return whether this reconcile has no news of the endpoint, as after a restart or during a slow poll."""
    if (request := request_of(known.endpoint)) is not None:
        is_tried = request in context.observation.request_failures
        return not is_tried and _is_still_needed(context, known.endpoint, answers)
    if _is_incomplete(answers):
        return True
    is_governance = known.endpoint.startswith("GET /gov/")
    return is_governance and context.observation.governance is None and _is_asked_about_governance(context, known.node)


def _is_incomplete(answers: NodeAnswers) -> bool:
    return answers.awaited or not answers.reached


def _is_asked_about_governance(context: ReadOnlyContext, node: str) -> bool:
    target = governance_target(context.observation)
    return target is not None and target.name == node


def _is_still_needed(context: ReadOnlyContext, endpoint: str, answers: NodeAnswers) -> bool:
    """Return whether the operator still wants this node to carry out a request. It sends requests to the primary."""
    if _is_incomplete(answers):
        return any(one.endpoint == endpoint for one in context.status.unexpected_answers)
    if not _leads(answers):
        return False
    match request_of(endpoint):
        case NodeRequest.REMOVE_ROW:
            return endpoint.rpartition("/")[2] in answers.removable
        case NodeRequest.CREATE_SNAPSHOT:
            return is_snapshot_wanted(context)
        case _:
            own = context.status.operator_member
            last = own.last_signed if own is not None else None
            return last is not None and context.now < next_signature_at(last) + RETRY_SLACK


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
            return not _leads(answers)
        case "GET /node/ready/app", HTTPStatus.SERVICE_UNAVAILABLE:
            return not _should_serve_clients(context, answers)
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
    """Return whether a primary lists the node as trusted, or a committed configuration on record has it."""
    status = context.status
    recorded = status.attempt.network if status.attempt is not None else status.configuration
    rows = (row for answers in context.observation.answers.values() if _leads(answers) for row in answers.nodes)
    is_listed = any(row.node_id == node_id and row.status == NodeStatus.TRUSTED for row in rows)
    return is_listed or (recorded is not None and node_id in recorded.nodes)


def _leads(answers: NodeAnswers) -> bool:
    return answers.consensus is not None and answers.consensus.leadership == LeadershipState.LEADER


def _should_serve_clients(context: ReadOnlyContext, answers: NodeAnswers) -> bool:
    """Return whether the node is an active part of the current, open service and has caught up with it."""
    state, network, consensus = answers.state, answers.network, answers.consensus
    if state is None or network is None or consensus is None or answers.commit is None:
        return False
    attempt, mark = context.status.attempt, context.status.high_water_mark
    winner = attempt.winner if attempt is not None else None
    current = winner.public_key if winner is not None else context.status.service.public_key
    is_behind = mark is not None and mark.service == current and answers.commit < mark.tx_id
    return (
        (network.service_key, network.service_status) == (current, ServiceState.OPEN)
        and state.state != StartupState.READING_PRIVATE_LEDGER
        and not state.stop_notice
        and consensus.membership != MembershipState.RETIRED
        and consensus.primary_id is not None
        and not is_behind
    )
