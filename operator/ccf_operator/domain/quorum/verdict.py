"""Computes `status.quorum`: the verdict on the service's quorum, and the evidence from each node."""

from collections.abc import Iterable, Iterator
from datetime import datetime

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import Configuration, Participation, QuorumEvidence, QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ownership import describe_foreign_nodes
from ccf_operator.domain.nodes.termination import describe_termination
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.nodes.unresponsive import (
    describe_all_unresponsive,
    describe_unresponsive,
    is_unresponsive,
    unresponsive_nodes,
)
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.node_verdict import has_failed
from ccf_operator.domain.quorum.quorum_loss import Deadlock, NodeIds, QuorumLoss, judge_loss, possible_configurations
from ccf_operator.domain.quorum.service import ServiceView, possibly_trusted, terminated_nodes, unrecorded_nodes
from ccf_operator.domain.quorum.survivors import judge_deadlock
from ccf_operator.domain.quorum.unheard_by_primary import describe_unheard, is_unheard_by_primary
from ccf_operator.domain.sentences import join_sentences

_NO_QUORUM = "The operator sees no quorum."


def judge_service_loss(context: ReadOnlyContext, observed: ServiceView) -> QuorumLoss:
    """Return whether this reconcile alone proves that the open service has lost its quorum."""
    configuration = context.status.configuration
    if observed.primary is not None:
        return QuorumLoss(False, f"Node {observed.primary} is the primary and has a quorum.")
    adopted = context.status.adopted
    if adopted is not None:
        return QuorumLoss(
            True, f"Decision {adopted.decision} declared the earlier network lost and adopted its volumes."
        )
    if configuration is None:
        return QuorumLoss(False, "The operator knows of no committed configuration.")
    possible = possibly_active(context, observed, configuration)
    loss = judge_loss(possible, terminated_nodes(context.status.nodes), observed.testimonies())
    if loss.proven or (deadlock := judge_deadlock(context)) is Deadlock.NOT_SHOWN:
        return loss
    why = "The surviving nodes are still running, but they cannot form a majority without nodes that have terminated."
    return QuorumLoss(False, why, deadlock)


def possibly_active(
    context: ReadOnlyContext, observed: ServiceView, configuration: Configuration
) -> frozenset[NodeIds]:
    """Return the recorded configurations, and those that the members may have created unobserved."""
    known = set(configuration.nodes).union(*configuration.pending)
    joiners = [r for r in context.status.possible_participants() if r.command is Command.JOIN]
    return possible_configurations(
        set(configuration.nodes),
        [set(p) for p in configuration.pending],
        possibly_trusted(context, observed, known, joiners),
    )


def judge_quorum(context: ReadOnlyContext, observed: ServiceView, loss: QuorumLoss) -> QuorumStatus:
    """Return the quorum verdict with its evidence.

    A proven termination changes the verdict immediately. Unresponsive nodes change it only after the quorum loss
    window.
    """
    before = context.status.quorum
    evidence = _with_earlier_times(before.evidence, _evidence(context, observed))
    unseen_since = None if observed.primary is not None else before.unseen_since or context.now
    if unseen_since is None:
        missing = [one.node for one in evidence if _is_missing(context, observed, one)]
        verdict = Verdict.DEGRADED if missing else Verdict.HEALTHY
        message = f"Node {observed.primary} is the primary."
        if missing:
            absent = f"These nodes are not participating: {', '.join(missing)}."
            message = join_sentences(message, absent, _describe_unresponsive(context))
    elif loss.permits_fencing or (loss.deadlock is Deadlock.EXPECTED and before.verdict is Verdict.LOST):
        verdict, message = Verdict.LOST, loss.why
    elif context.now - unseen_since < context.spec.recovery.quorum_loss_window:
        verdict, message = before.verdict, join_sentences(_NO_QUORUM, loss.why)
    else:
        verdict, message = Verdict.SUSPECTED, join_sentences(_NO_QUORUM, loss.why, _describe_unresponsive(context))
    if verdict is not Verdict.LOST and (foreign := unrecorded_nodes(context, observed).foreign):
        message = join_sentences(message, describe_foreign_nodes(foreign))
    return QuorumStatus(
        verdict=verdict,
        since=before.since if before.verdict is verdict else context.now,
        unseen_since=unseen_since,
        stuck=before.stuck,
        message=message,
        evidence=evidence,
    )


def verdict_events(before: QuorumStatus, quorum: QuorumStatus) -> Iterator[Event]:
    """Yield an event if the verdict has changed, except from `Unknown` to `Healthy`."""
    if quorum.verdict is before.verdict or (before.verdict, quorum.verdict) == (Verdict.UNKNOWN, Verdict.HEALTHY):
        return
    yield Event(EventReason(f"Quorum{quorum.verdict}"), quorum.message, warning=quorum.verdict is not Verdict.HEALTHY)


def _describe_unresponsive(context: ReadOnlyContext) -> str:
    """Describe the service's nodes that do not respond. The text is empty if there are none."""
    return describe_all_unresponsive(unresponsive_nodes(context.status.service_nodes(), context.now))


def _is_missing(context: ReadOnlyContext, observed: ServiceView, node: QuorumEvidence) -> bool:
    """Return whether a node has terminated or failed, or has not followed the primary for the quorum loss window."""
    record = context.status.node(node.node)
    if node.state is Participation.ENDED or (record is not None and has_failed(record, context.now)):
        return True
    if observed.leader is not None and node.primary == observed.leader.node_id:
        return False
    return context.now - node.at >= context.spec.recovery.quorum_loss_window


def _evidence(context: ReadOnlyContext, observed: ServiceView) -> Iterator[QuorumEvidence]:
    for node in context.status.configuration.nodes if context.status.configuration else ():
        state, description = _participation(context, observed, node)
        yield QuorumEvidence(
            node=context.status.node_title(node),
            state=state,
            primary=_primary_of(context.status, observed, node),
            observation=description,
            at=context.now,
            detail=_detail(context, observed, node),
        )


def _detail(context: ReadOnlyContext, observed: ServiceView, node: str) -> str:
    record = context.status.by_node_id(node)
    if record is None:
        return "This network did not create the node." if node in unrecorded_nodes(context, observed).foreign else ""
    if is_unresponsive(record, context.now):
        return join_sentences(describe_unresponsive(record))
    is_unheard = is_unheard_by_primary(observed, record, context.answers(record))
    return f"The node {describe_unheard(observed)}." if is_unheard else ""


def _primary_of(status: NetworkStatus, observed: ServiceView, node: str) -> str | None:
    if node in observed.foreign_followers and observed.leader is not None:
        return observed.leader.node_id
    record = status.by_node_id(node)
    answers = observed.answers.get(record.name) if record is not None else None
    return answers.consensus.primary_id if answers is not None and answers.consensus is not None else None


def _participation(context: ReadOnlyContext, observed: ServiceView, node: str) -> tuple[Participation, str]:
    """Return how a node participates in consensus, and a description of that for users."""
    record = context.status.by_node_id(node)
    if record is None:
        return Participation.NO_RECORD, "The operator has no record of this node."
    if record.ended is not None:
        return Participation.ENDED, f"The node has terminated ({describe_termination(record.ended)})."
    answers = observed.answers.get(record.name)
    if answers is None or answers.consensus is None:
        if context.answers(record) is not None:
            return Participation.NOT_JOINED, "The node responds but has not joined yet."
        unreported = unreported_state(record, context.pod(record))
        if unreported is not None:
            return Participation.NOT_REPORTED, join_sentences("The node does not respond.", unreported)
        return Participation.SILENT, "The node does not respond."
    primary = answers.consensus.primary_id
    if primary is None:
        return Participation.NO_PRIMARY, "The node responds but sees no primary."
    if primary == node:
        return Participation.PRIMARY, "The node is the primary."
    return Participation.BACKUP, f"The node is a backup of {context.status.node_title(primary)}."


def _with_earlier_times(before: list[QuorumEvidence], after: Iterable[QuorumEvidence]) -> list[QuorumEvidence]:
    """Return the evidence `after`. A node whose participation has not changed keeps its time from `before`."""

    def is_unchanged(old: QuorumEvidence, new: QuorumEvidence) -> bool:
        return (old.state, old.primary) == (new.state, new.primary)

    def since(new: QuorumEvidence) -> datetime:
        return next((old.at for old in before if old.node == new.node and is_unchanged(old, new)), new.at)

    return [one.model_copy(update={"at": since(one)}) for one in after]
