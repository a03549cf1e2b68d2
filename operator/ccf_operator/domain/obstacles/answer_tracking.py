"""Tracks the unexpected answers of nodes, so that the operator never waits on a node without reporting why.

They are kept in `status.unexpectedAnswers`, so their age survives a restart of the operator. After a minute they become
obstacles. They are only informational, and no decision about nodes reads them.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta

from ccf_operator.api.obstacle_status import UnexpectedAnswer
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.unknown_values import unknown_values
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import NodeRequest
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.governance.proposals import next_signature_at
from ccf_operator.domain.governance.snapshots import is_snapshot_wanted
from ccf_operator.domain.nodes.unexpected_answers import (
    as_unusable,
    is_expected,
    is_primary,
    request_of,
    shows_overload,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.overload import has_commit_backlog
from ccf_operator.domain.quorum.service import view_recorded_service

KEPT_PER_NODE = 3
"""How many answers are kept for a node. A broken node fails on every endpoint, and the first few show the cause."""

RETRY_SLACK = timedelta(seconds=20)
"""If the retry of a signed message is overdue by this much, the message is assumed to be no longer needed."""


def updated_unexpected_answers(context: ReadOnlyContext) -> list[UnexpectedAnswer]:
    """Return `status.unexpectedAnswers` for this reconcile."""
    return [one for node in sorted(context.observation.answers) for one in _answers_of_node(context, node)]


def _answers_of_node(context: ReadOnlyContext, node: str) -> list[UnexpectedAnswer]:
    answers, record, pod = (
        context.observation.answers[node],
        context.status.node(node),
        context.observation.pods.get(node),
    )
    stops = record is not None and (record.stop is not None or record.ended is not None)
    if stops or pod is None or pod.deleting or answers.impostor or answers.silence is not None:
        return []  # Either nothing waits on this node, or `unresponsive` and the node's note report it.
    recorded = [one for one in context.status.unexpected_answers if one.node == node]
    current = [*_polled(context, node, answers), *_requested(context, node, answers)]
    # Overload is tracked apart, so that another error does not inherit its age.
    return [*_overload(context, node, recorded, current), *_errors(context, node, recorded, current)][:KEPT_PER_NODE]


def _errors(
    context: ReadOnlyContext, node: str, recorded: Sequence[UnexpectedAnswer], current: Sequence[UnusableAnswer]
) -> list[UnexpectedAnswer]:
    answers = context.observation.answers[node]
    before = {one.endpoint: one for one in recorded if not shows_overload(as_unusable(one))}
    found: dict[str, UnusableAnswer] = {}
    for answer in (one for one in current if not shows_overload(one)):
        found.setdefault(answer.endpoint, answer)
    for known in before.values():
        if _is_unconfirmed(context, known, answers):
            found.setdefault(known.endpoint, as_unusable(known))
    # All answers of a node share one start time, because a node that fails on different endpoints in turn is stuck too.
    since = min((one.since for one in before.values()), default=context.now)
    recorded_first = sorted(found.values(), key=lambda one: [*before, one.endpoint].index(one.endpoint))
    return [_unchanged(before.get(one.endpoint), one) or _record(node, one, since) for one in recorded_first]


def _overload(
    context: ReadOnlyContext, node: str, recorded: Sequence[UnexpectedAnswer], current: Sequence[UnusableAnswer]
) -> list[UnexpectedAnswer]:
    """Return the node's first refusal because of overload, for as long as the overload lasts.

    An overloaded node admits a few requests after each commit, so a poll that succeeds does not show that it is over.
    """
    known = next((one for one in recorded if shows_overload(as_unusable(one))), None)
    if (refusal := next(filter(shows_overload, current), None)) is not None:
        return [known or _record(node, refusal, context.now)]
    if known is None:
        return []
    observed = view_recorded_service(context)
    has_backlog = observed.primary == node and has_commit_backlog(context, observed)
    return [known] if has_backlog or _is_unconfirmed(context, known, context.observation.answers[node]) else []


def _record(node: str, answer: UnusableAnswer, since: datetime) -> UnexpectedAnswer:
    return UnexpectedAnswer(
        node=node,
        endpoint=answer.endpoint,
        status_code=answer.status,
        code=answer.code,
        message=answer.message,
        since=since,
    )


def _unchanged(known: UnexpectedAnswer | None, answer: UnusableAnswer) -> UnexpectedAnswer | None:
    """Return the recorded answer `known` if the new answer has the same status and error code, or else None.

    Keeping the first message avoids a status write in every reconcile if the message contains a changing value.
    """
    return known if known is not None and (known.status_code, known.code) == (answer.status, answer.code) else None


def _polled(context: ReadOnlyContext, node: str, answers: NodeAnswers) -> Iterator[UnusableAnswer]:
    if answers.awaited:
        return  # Whether an answer is expected depends on answers that have not arrived yet.
    yield from (one for one in answers.unusable if not is_expected(context, node, one))
    yield from unknown_values(answers)
    governance = context.observation.governance
    if governance is not None and governance.unusable and _is_governance_target(context.observation, node):
        yield from governance.unusable


def _requested(context: ReadOnlyContext, node: str, answers: NodeAnswers) -> Iterator[UnusableAnswer]:
    for failure in context.observation.request_failures.values():
        if failure is not None and failure.node == node and _is_still_needed(context, failure.answer.endpoint, answers):
            yield failure.answer


def _is_unconfirmed(context: ReadOnlyContext, known: UnexpectedAnswer, answers: NodeAnswers) -> bool:
    """Return whether to keep a recorded answer because this reconcile has no new result for its endpoint.

    This happens, for example, after a restart of the operator or during a slow poll.
    """
    if (request := request_of(known.endpoint)) is not None:
        is_tried = request in context.observation.request_failures
        return not is_tried and _is_still_needed(context, known.endpoint, answers)
    if _is_incomplete(answers):
        return True
    is_governance = known.endpoint.startswith("GET /gov/")
    return (
        is_governance
        and context.observation.governance is None
        and _is_governance_target(context.observation, known.node)
    )


def _is_incomplete(answers: NodeAnswers) -> bool:
    return answers.awaited or not answers.reached


def _is_governance_target(observation: Observation, node: str) -> bool:
    target = governance_target(observation)
    return target is not None and target.name == node


def _is_still_needed(context: ReadOnlyContext, endpoint: str, answers: NodeAnswers) -> bool:
    """Return whether the operator still wants this node to carry out a request. It sends requests to the primary."""
    if _is_incomplete(answers):
        return any(one.endpoint == endpoint for one in context.status.unexpected_answers)
    if not is_primary(answers):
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
