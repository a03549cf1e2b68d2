"""Collects the answers of the nodes that are still running (the survivors) for the check in `deadlock.py`.

The answers count only if they are complete and recent enough.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import ConsensusConfig
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.quorum.deadlock import Survivor, find_blocking_configuration
from ccf_operator.domain.quorum.quorum_loss import Deadlock
from ccf_operator.domain.quorum.service import id_or_name, is_pending, may_have_run, terminated_nodes

SETTLE_TIME = timedelta(seconds=15)
"""How long after the last termination the survivors' answers count. An answer can be 12 seconds old when a reconcile
uses it (`controller.observe.node_poller`), and the last messages of a terminated node need time to arrive."""

FENCING_TIME = timedelta(seconds=60)
"""How long after the start of an attempt the fenced nodes are expected to terminate."""


def judge_deadlock(context: ReadOnlyContext) -> Deadlock:
    """Return whether the answers of all running nodes show that the service can never commit again.

    The result is `EXPECTED` instead of `CONFIRMED` while nodes are being fenced, or shortly after a termination.
    """
    known = context.status.configuration
    if known is None or known.service != context.status.service.public_key:
        return Deadlock.NOT_SHOWN
    silent = nodes_without_answer(context)
    if not all(is_being_fenced(context, record) for record in silent):
        return Deadlock.NOT_SHOWN
    survivors = [
        found for record in context.status.service_nodes() if (found := read_survivor(context, record)) is not None
    ]
    ended = terminated_nodes(context.status.nodes) | {id_or_name(record) for record in silent}
    recorded = ConsensusConfig(known.seqno, known.seqno, frozenset(known.nodes))
    accounted = ended | {survivor.node_id for survivor in survivors}
    if not recorded.nodes.union(*known.pending) <= accounted:
        return Deadlock.NOT_SHOWN
    if find_blocking_configuration(recorded, survivors, ended) is None:
        return Deadlock.NOT_SHOWN
    confirmed = not silent and have_terminations_settled(context.status, context.now)
    return Deadlock.CONFIRMED if confirmed else Deadlock.EXPECTED


def nodes_without_answer(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes that may be running and have not reported their consensus state.

    Joiners and removed nodes count too. Any of them may be the only node that knows of a commit.
    """
    participants = context.status.possible_participants()
    running = (r for r in participants if may_be_running(r) and may_have_run(r, context.pod(r)))
    return [record for record in running if read_survivor(context, record) is None]


def read_survivor(context: ReadOnlyContext, record: NodeRecord) -> Survivor | None:
    """Return a node's consensus state, or None if the node has not reported it or belongs to another service."""
    answers, service = context.answers(record), context.status.service
    if answers is None:
        return None
    node, network, consensus = id_or_name(record), answers.network, answers.consensus
    if consensus is None:
        return Survivor(node) if network is None and is_pending(context, record) else None
    if network is None:
        return None if consensus.configs else Survivor(node)
    if network.service_key == service.public_key:
        last_signed = answers.state.last_signed_seqno if answers.state is not None else 0
        return Survivor(node, consensus, last_signed, keeps_unsigned_entries(record))
    # A joiner that copies the ledger from its first entry reports each earlier service on the way.
    return Survivor(node) if network.recovery_count < service.recovery_count else None


def keeps_unsigned_entries(record: NodeRecord) -> bool:
    """Return whether the node has reported a version that keeps unsigned entries. The spec's version is no proof."""
    version = version_or_none(record.ccf_version)
    return version is not None and supports(version, Capability.FOLLOWERS_KEEP_UNSIGNED_ENTRIES)


def have_terminations_settled(status: NetworkStatus, now: datetime) -> bool:
    """Return whether this reconcile's answers are newer than the last message from any terminated node."""
    ends = (record.ended for record in status.service_nodes() if record.ended is not None)
    return all(now - ended.at >= SETTLE_TIME for ended in ends)


def is_fencing_on_time(attempt: Attempt | None, now: datetime) -> bool:
    """Return whether an attempt has started so recently that its fenced nodes may still be terminating."""
    started = attempt.timeline.proven_at if attempt is not None else None
    return started is not None and now - started < FENCING_TIME


def is_being_fenced(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the attempt has just deleted a node's pod, so that the node is expected to terminate."""
    pod = context.pod(record)
    stopping = record.stop is StopReason.FENCED and pod is not None and pod.deleting
    return stopping and record.alive_evidence is None and is_fencing_on_time(context.status.attempt, context.now)
