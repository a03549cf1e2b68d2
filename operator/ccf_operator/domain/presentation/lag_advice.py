"""Reports the nodes that follow the primary but lack committed transactions, and advises on those that stay behind.

The texts use the recorded lag. The current one would change the status in every reconcile.
"""

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord, Unhealthy
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, clock_time, for_person
from ccf_operator.domain.quorum.node_verdict import FAILED_AFTER, follows_primary
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.unhealthy_nodes import (
    PROGRESS_WITHIN,
    REPLACED_AFTER,
    is_lagging,
    is_recent_replacement,
    is_worth_replacing,
)
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.plurals import counted


def describe_lags(context: ReadOnlyContext, observed: ServiceView) -> str:
    """Describe the nodes that have been behind for more than a moment. The result is empty if there are none."""
    return join_sentences(
        *(
            f"Node {record.name} is behind the primary. At {clock_time(found.since)}, it lacked "
            f"{counted(found.lag, 'committed transaction')}."
            for record, found in _lagging_nodes(context, observed, FAILED_AFTER)
        )
    )


def advise_on_lag(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """Advise on a node that has not reduced its lag. Return None if there is none, or if one is being replaced."""
    behind = [record for record, _ in _lagging_nodes(context, observed, PROGRESS_WITHIN)]
    if not behind or any(_is_being_replaced(context, record) for record in behind):
        return None
    record = behind[0]
    diagnosis = Step(
        f"Node {record.name} is not catching up. Its disk, CPU or network is probably too slow for the rate of writes. "
        "Repair that, or reduce the rate."
    )
    step = _replacement_step(context, record)
    return for_person(ActionKind.REPLACE_NODES, diagnosis, step, targets=[record.name], command=step.command)


def _lagging_nodes(
    context: ReadOnlyContext, observed: ServiceView, duration: timedelta
) -> Iterator[tuple[NodeRecord, Unhealthy]]:
    """Yield the nodes whose recorded lag is at least this old. The lag of a node that does not follow is unknown."""
    for record in context.status.live_nodes():
        found = record.unhealthy
        if found is None or not is_lagging(record) or not follows_primary(observed, record):
            continue
        if context.now - found.since >= duration:
            yield record, found


def _is_being_replaced(context: ReadOnlyContext, record: NodeRecord) -> bool:
    is_due = record.name in context.spec.rollout.replace or is_worth_replacing(context, record)
    return is_due and not context.spec.rollout.paused


def _replacement_step(context: ReadOnlyContext, record: NodeRecord) -> Step:
    if context.spec.rollout.paused:
        text = f"The operator cannot replace node {record.name} while the rollout is paused. To resume it, run:"
        return Step(text, offers.rollout(context, "resume"))
    assert record.unhealthy is not None
    deadline = clock_time(record.unhealthy.since + REPLACED_AFTER)
    plan = f"Unless the lag shrinks, the operator replaces the node at {deadline}."
    if is_recent_replacement(context, record):
        plan = "The node has only just replaced another unhealthy node, so the operator keeps it for a day."
    return Step(f"{plan} To replace node {record.name} now, run:", offers.replace_node(context, record.name))
