"""The verdict about quorum, with its evidence."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import datetime

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import Participation, QuorumEvidence, QuorumStatus, Verdict
from ccf_operator.api.spec import Recovery
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_termination
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.nodes.unresponsive import (
    describe_all_unresponsive,
    describe_silence,
    is_unresponsive,
    unresponsive_nodes,
)
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.quorum_loss import Deadlock, QuorumLoss, judge_loss, possible_configurations
from ccf_operator.domain.quorum.service import ServiceView, possibly_trusted, terminated_nodes
from ccf_operator.domain.quorum.survivors import judge_deadlock
from ccf_operator.domain.quorum.unheard_by_primary import describe_unheard, is_unheard_by_primary


def judge_service_loss(context: ReadOnlyContext, observed: ServiceView) -> QuorumLoss:
    """Whether the open service has provably lost its quorum, in this pass alone."""
    configuration = context.status.configuration
    if observed.primary is not None:
        return QuorumLoss(False, f"{observed.primary} leads with a majority")
    adopted = context.status.adopted
    if adopted is not None:
        return QuorumLoss(
            True, f"a person has given up the earlier network and adopted its volumes ({adopted.decision})"
        )
    if configuration is None:
        return QuorumLoss(False, "no committed configuration is known")
    known = set(configuration.nodes).union(*configuration.pending)
    joiners = [r for r in context.status.service_nodes() if r.command is Command.JOIN]
    possible = possible_configurations(
        set(configuration.nodes),
        [set(p) for p in configuration.pending],
        possibly_trusted(context, observed, known, joiners),
    )
    loss = judge_loss(possible, terminated_nodes(context.status.nodes), observed.testimonies())
    if loss.proven or (deadlock := judge_deadlock(context)) is Deadlock.NOT_SHOWN:
        return loss
    why = "the surviving nodes are still running, but they wait for a majority of nodes that have terminated"
    return QuorumLoss(False, why, deadlock)


def judge_quorum(context: ReadOnlyContext, observed: ServiceView, loss: QuorumLoss) -> QuorumStatus:
    """The verdict. Silence alone changes it, and only after the quorum-loss window; a proven end does at once."""
    before = context.status.quorum
    evidence = _with_earlier_times(before.evidence, _evidence(context, observed))
    unseen_since = None if observed.primary is not None else before.unseen_since or context.now
    if unseen_since is None:
        missing = [one.node for one in evidence if _is_missing(context.spec.recovery, observed, one, context.now)]
        verdict = Verdict.DEGRADED if missing else Verdict.HEALTHY
        message = f"{observed.primary} leads" + (f", without {', '.join(missing)}{_silent(context)}" if missing else "")
    elif loss.permits_fencing or (loss.deadlock is Deadlock.EXPECTED and before.verdict is Verdict.LOST):
        verdict, message = Verdict.LOST, loss.why
    elif context.now - unseen_since < context.spec.recovery.quorum_loss_window:
        verdict, message = before.verdict, f"no quorum seen; {loss.why}"
    else:
        verdict, message = Verdict.SUSPECTED, f"no quorum seen; {loss.why}{_silent(context)}"
    return QuorumStatus(
        verdict=verdict,
        since=before.since if before.verdict is verdict else context.now,
        unseen_since=unseen_since,
        message=message,
        evidence=evidence,
    )


def verdict_events(before: QuorumStatus, quorum: QuorumStatus) -> Iterator[Event]:
    """That the verdict is another than before; that all is well only where something was known before."""
    if quorum.verdict is before.verdict or (before.verdict, quorum.verdict) == (Verdict.UNKNOWN, Verdict.HEALTHY):
        return
    yield Event(EventReason(f"Quorum{quorum.verdict}"), quorum.message, warning=quorum.verdict is not Verdict.HEALTHY)


def _silent(context: ReadOnlyContext) -> str:
    """Which nodes of the service run and do not answer, and why."""
    said = describe_all_unresponsive(unresponsive_nodes(context.status.service_nodes(), context.now))
    return f"; {said}" if said else ""


def _is_missing(recovery_spec: Recovery, observed: ServiceView, node: QuorumEvidence, now: datetime) -> bool:
    """Whether a node of the configuration has ended, or has taken no part under the present primary for a window."""
    if observed.leader is not None and node.primary == observed.leader.node_id:
        return False
    return node.state is Participation.ENDED or now - node.at >= recovery_spec.quorum_loss_window


def _evidence(context: ReadOnlyContext, observed: ServiceView) -> Iterator[QuorumEvidence]:
    for node in context.status.configuration.nodes if context.status.configuration else ():
        state, words = _participation(context, observed, node)
        yield QuorumEvidence(
            node=context.status.node_title(node),
            state=state,
            primary=_primary_of(context.status, observed, node),
            observation=words,
            at=context.now,
            detail=_detail(context, observed, node),
        )


def _detail(context: ReadOnlyContext, observed: ServiceView, node: str) -> str:
    record = context.status.by_node_id(node)
    if record is None:
        return ""
    if is_unresponsive(record, context.now):
        return describe_silence(record)
    return describe_unheard(observed) if is_unheard_by_primary(observed, record, context.answers(record)) else ""


def _primary_of(status: NetworkStatus, observed: ServiceView, node: str) -> str | None:
    record = status.by_node_id(node)
    answers = observed.answers.get(record.name) if record is not None else None
    return answers.consensus.primary_id if answers is not None and answers.consensus is not None else None


def _participation(context: ReadOnlyContext, observed: ServiceView, node: str) -> tuple[Participation, str]:
    """How a node takes part, and the same in words."""
    record = context.status.by_node_id(node)
    if record is None:
        return Participation.NO_RECORD, "not known to the operator"
    if record.ended is not None:
        return Participation.ENDED, f"ended: {describe_termination(record.ended)}"
    answers = observed.answers.get(record.name)
    if answers is None or answers.consensus is None:
        if context.answers(record) is not None:
            return Participation.NOT_JOINED, "answers, takes no part yet"
        unreported = unreported_state(record, context.pod(record))
        if unreported is not None:
            return Participation.NOT_REPORTED, f"no answer; {unreported}"
        return Participation.SILENT, "no answer"
    primary = answers.consensus.primary_id
    if primary is None:
        return Participation.NO_PRIMARY, "answers, sees no primary"
    if primary == node:
        return Participation.PRIMARY, "answers, leads"
    return Participation.BACKUP, f"answers, follows {context.status.node_title(primary)}"


def _with_earlier_times(before: Iterable[QuorumEvidence], after: Iterable[QuorumEvidence]) -> list[QuorumEvidence]:
    """The evidence `after`, with the time since when each node has taken part, or not, in the same way."""
    known = [one for one in before if one.state is not None]
    since: dict[object, datetime] = {(one.node, one.state, one.primary): one.at for one in known}
    # An earlier version of the operator has only words for it.
    said = {(one.node, one.observation): one.at for one in before if one.state is None}
    return [
        one.model_copy(
            update={
                "at": since.get((one.node, one.state, one.primary)) or said.get((one.node, one.observation), one.at)
            }
        )
        for one in after
    ]
