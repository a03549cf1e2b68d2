"""Detects a service that has a quorum but fails its clients, because it commits nothing or refuses new connections.

A stall changes only what the status reports. No decision about traffic, backups or nodes may depend on it, except
for the one in `rekey_stall.py`.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.stall_status import CommitStall, ConnectionStall, Stall
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeState, Sessions
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import is_sync_stuck, may_respond_with_hung_disk
from ccf_operator.domain.quorum.service import MARK_INTERVAL, ServiceView
from ccf_operator.model.txid import TxID

CONFIRMED_AFTER = timedelta(minutes=1)
"""How long a stall lasts before the status reports it."""
RELIEF_BEFORE_CONFIRMATION, RELIEF_AFTER_CONFIRMATION = timedelta(seconds=10), timedelta(seconds=30)
"""How long a node must accept connections to end a stall. CCF closes idle ones, so a leak leaves short gaps."""

_OWN_INTERFACES = ("operator", "join")
"""The interfaces that clients do not use."""


def reported_stall(status: NetworkStatus) -> Reason | None:
    """Return why a service with a quorum has failed its clients for a minute, or None."""
    if not is_open(status) or status.quorum.verdict not in (Verdict.HEALTHY, Verdict.DEGRADED):
        return None
    # This comes first, because clients that wait for commits can also use up the connections.
    if status.commit_stall is not None and status.commit_stall.confirmed:
        return Reason.COMMITS_STALLED
    if status.connection_stall is not None and status.connection_stall.confirmed:
        return Reason.CONNECTION_LIMIT_REACHED
    return None


def awaits_commit(state: NodeState, commit: TxID) -> bool:
    """Return whether a node has a signature that is not committed."""
    return state.last_signed_seqno > commit.seqno


def full_interfaces(nodes: Sequence[Mapping[str, Sessions]]) -> list[str]:
    """Return the interfaces for clients that all these nodes report as full."""
    names = {name for node in nodes for name in node if name not in _OWN_INTERFACES}
    return sorted(name for name in names if all(name in node and node[name].is_full for node in nodes))


def sole_voter(status: NetworkStatus) -> NodeRecord | None:
    """Return the node that commits without any other node, if there is one. It does not wait for its own disk."""
    known = status.configuration
    if known is None or known.pending or len(known.nodes) != 1:
        return None
    return status.by_node_id(known.nodes[0])


def updated_commit_stall(context: ReadOnlyContext, observed: ServiceView) -> CommitStall | None:
    """Return the record of signed entries that wait at an unchanged commit point, or None if there are none.

    A sole voter keeps committing in memory while its disk hangs, until its queue is full. That is a stall too.
    """
    stall, mark = context.status.commit_stall, context.status.high_water_mark
    leader, commit = observed.leader, observed.commit()
    if not is_open(context.status) or mark is None:
        return None
    if (alone := sole_voter(context.status)) is not None and may_respond_with_hung_disk(alone):
        if is_sync_stuck(context, alone):
            return _seen_again(stall or CommitStall(since=context.now, seqno=mark.tx_id.seqno), context.now)
        if stall is not None and _is_sync_report_awaited(context, alone):
            return stall
    if leader is None or leader.state is None or leader.commit is None or commit is None:
        return stall
    if not awaits_commit(leader.state, commit) or commit > mark.tx_id:
        return None
    if stall is not None and stall.seqno == mark.tx_id.seqno:
        return _seen_again(stall, context.now)
    if abs(context.now - mark.seen_at) < MARK_INTERVAL:
        return None  # A busy service often has a signature in flight. Recording it would cost status writes.
    return CommitStall(since=context.now, seqno=mark.tx_id.seqno)


def _is_sync_report_awaited(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a running `sync` container has not been read yet, or has only just missed a request."""
    pod, report = context.pod(record), context.observation.syncs.get(record.name)
    if pod is None or pod.syncer is None or not pod.syncer.running:
        return False
    return report is None or (report.problem is not None and not report.is_overdue)


def updated_connection_stall(context: ReadOnlyContext, observed: ServiceView) -> ConnectionStall | None:
    """Return the record of an interface that is full on every serving node, or None if there is none."""
    if not is_open(context.status):
        return None
    stall = _uninterrupted(context, observed)
    if observed.leader is None:
        return stall
    nodes = _serving_sessions(context.status, observed)
    full = full_interfaces(nodes)
    if not full:
        return _relieved(stall, nodes, context.now) if stall is not None else None
    interface = stall.interface if stall is not None and stall.interface in full else full[0]
    limit = max(node[interface].soft_cap for node in nodes)
    if stall is None:
        return ConnectionStall(since=context.now, interface=interface, limit=limit)
    current = ConnectionStall(since=stall.since, confirmed=stall.confirmed, interface=interface, limit=limit)
    return _seen_again(current, context.now)


def _uninterrupted(context: ReadOnlyContext, observed: ServiceView) -> ConnectionStall | None:
    """Return the recorded stall, unless the operator has missed a part of its first minute."""
    stall, watched_since = context.status.connection_stall, context.observation.watched_since
    if stall is None or stall.confirmed:
        return stall
    # The tolerance covers the rounding of a stored time.
    has_gap = watched_since is not None and stall.since + RELIEF_BEFORE_CONFIRMATION < watched_since <= context.now
    return None if has_gap or observed.leader is None else stall


def _serving_sessions(status: NetworkStatus, observed: ServiceView) -> list[Mapping[str, Sessions]]:
    serving = (observed.answers.get(record.name) for record in status.live_nodes() if record.serving)
    return [answers.sessions if answers is not None else {} for answers in serving]


def _relieved(stall: ConnectionStall, nodes: Sequence[Mapping[str, Sessions]], now: datetime) -> ConnectionStall | None:
    """Return a stall that the nodes do not show now, or None if it is over. A higher limit ends it immediately."""
    if any(node[stall.interface].soft_cap > stall.limit for node in nodes if stall.interface in node):
        return None
    since = min(stall.relieved_since or now, now)
    needed = RELIEF_AFTER_CONFIRMATION if stall.confirmed else RELIEF_BEFORE_CONFIRMATION
    return None if now - since >= needed else stall.model_copy(update={"relieved_since": since})


def _seen_again[StallT: Stall](stall: StallT, now: datetime) -> StallT:
    """Confirm a stall that has lasted. A start in the future restarts the wait."""
    since = min(stall.since, now)
    return stall.model_copy(update={"since": since, "confirmed": stall.confirmed or now - since >= CONFIRMED_AFTER})


def is_open(status: NetworkStatus) -> bool:
    """Return whether this site runs the open service, and no recovery is in progress."""
    is_recovering = status.attempt is not None or status.start is not None
    is_passive = status.is_standby or status.is_superseded
    return status.service.opened_at is not None and not is_recovering and not is_passive
