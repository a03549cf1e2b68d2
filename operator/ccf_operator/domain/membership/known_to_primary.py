"""This module finds the nodes that follow the primary, and those that it does not know.

A joiner that the primary does not know and that reports `Pending` has not reached its join target. It retries that one
host name indefinitely, and only its log shows DNS or connection errors (CCF facts §7.1), so the operator reports it.

A joiner that the primary does not know but that reports that it has joined was rolled back. A primary that is being
partitioned can trust a joiner and send it the service's keys. If a new primary is elected without that transaction, the
joiner is in no configuration and has no row in the node table. It would stay that way permanently, because CCF's
`node_state.h` sends join requests only while `Pending`.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.ccf.failure_log import is_tcb_refused
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import IN_A_SERVICE, ServiceState, StartupState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.proxied_joiners import exemption_of_joiner
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import Observation, PodView, Resolution
from ccf_operator.domain.quorum.node_verdict import follows_primary, has_failed, is_working
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.sentences import join_sentences

ROLLED_BACK_AFTER = timedelta(seconds=30)
"""How long a joiner must continuously appear rolled back.

This is far longer than an election and one reconcile, so responses that were collected at different moments cannot
cause a false result.
"""

STARTS_WITHIN = timedelta(seconds=10)
"""How long a joiner may take to send its join request before the operator records the delay."""
REPORTED_AFTER = timedelta(seconds=20)
"""How long after recording the delay the operator reports it."""
REPLACEABLE_AFTER = timedelta(minutes=1)
"""How long after recording the delay a change of the spec replaces the joiner."""

_UNRESOLVED = {
    Resolution.UNKNOWN: "The target's host name does not resolve.",
    Resolution.NO_ANSWER: "DNS does not answer queries for the target's host name.",
    Resolution.NO_IPV4: "The target's host name has no IPv4 address, and CCF connects over IPv4 only.",
}


def following_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Return the trusted nodes that report that they follow the primary, without those whose responses are pending."""
    settled = (
        it for it in context.status.live_nodes() if not is_response_pending(context.observation.answers.get(it.name))
    )
    return [record for record in settled if follows_primary(observed, record)]


def may_serve(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node may serve clients: it is part of an agreed quorum and its application is open.

    While no quorum is visible, an unresponsive node keeps its previous state until the loss is proven. The fault may be
    in the operator's own connection, and removing the node would then harm clients. A node that has not had time to
    respond, as after an operator restart, also keeps its state.
    """
    if observed.leader is None:
        verdict = context.status.quorum.verdict
        stops = verdict is Verdict.LOST or (verdict is Verdict.SUSPECTED and record.name in observed.answers)
        return record.serving and not stops
    if is_response_pending(context.observation.answers.get(record.name)):
        return record.serving and not has_failed(record, context.now)
    return is_working(observed, record, context.now) and _is_application_open(
        observed.answers[record.name], record, context.pod(record)
    )


def is_response_pending(answers: NodeAnswers | None) -> bool:
    """Return whether the responses that decide if a node may serve can still arrive."""
    if answers is None or not answers.awaited:
        return False
    return answers.consensus is None or answers.network is None or answers.ready_app is None


def _is_application_open(answers: NodeAnswers, record: NodeRecord, pod: PodView | None) -> bool:
    service_open = answers.network is not None and answers.network.service_status == ServiceState.OPEN
    reported = unreported_state(record, pod) is None  # Services leave out pods in a final phase
    return bool(answers.ready_app) and service_open and reported


def has_joined_in_vain(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node reports that it has joined although an established primary does not know it.

    A primary is established once it has committed a transaction in its own view. A majority of the nodes then never
    votes for a ledger that ends in an earlier view. A configuration that this primary does not know can therefore never
    be committed, so the node's join was rolled back.
    """
    leader = observed.leader
    if leader is None or leader.consensus is None or leader.commit is None:
        return False
    return (
        context.startup_state(record) in IN_A_SERVICE
        and leader.commit.view == leader.consensus.view
        and _has_no_row(leader, record)
        and not any(record.node_id in config.nodes for config in observed.configs)
    )


def unregistered_since(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> datetime | None:
    """Return since when a joiner's join request has been overdue, or None if it is not overdue.

    It is overdue if the joiner has run for `STARTS_WITHIN` and reports `Pending`, but the primary's node table has no
    row for it.
    """
    is_missing_row = (
        record.stop is None
        and observed.leader is not None
        and context.startup_state(record) == StartupState.PENDING
        and _has_no_row(observed.leader, record)
    )
    if not is_missing_row:
        return None
    has_had_time = record.started_at is not None and context.now - record.started_at >= STARTS_WITHIN
    return record.unregistered_since or (context.now if has_had_time else None)


def has_never_arrived(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a joiner has answered for a minute that it has not joined, and the primary does not list it.

    Silence proves nothing, because a joiner that loads a snapshot may already be trusted.
    """
    since = unregistered_since(context, observed, record)
    return since is not None and context.now - since >= REPLACEABLE_AFTER


def _has_no_row(leader: NodeAnswers, record: NodeRecord) -> bool:
    """Return whether the primary has returned a node list that includes itself but not this node."""
    rows = leader.node_table
    return rows is not None and leader.node_id in rows and record.node_id not in rows


def is_rolled_back(record: NodeRecord, now: datetime) -> bool:
    """Return whether a joiner has appeared rolled back for long enough to stop it. Its volume is left unchanged."""
    return record.rolled_back_since is not None and now - record.rolled_back_since > ROLLED_BACK_AFTER


def is_unregistered(record: NodeRecord, now: datetime) -> bool:
    """Return whether a joiner's request has been missing for long enough to report."""
    return record.unregistered_since is not None and now - record.unregistered_since >= REPORTED_AFTER


def unregistered_joiners(records: Iterable[NodeRecord], now: datetime) -> list[NodeRecord]:
    """Return the live joiners whose join requests have been missing for long enough to report."""
    return [record for record in records if record.ended is None and is_unregistered(record, now)]


def log_with_refused_tcb(observation: Observation, record: NodeRecord) -> str | None:
    """Return the start of a joiner's log if it shows that the service rejects its CPU model or firmware."""
    log = observation.probes.get(record.pod_uid or "")
    return log.text if log is not None and is_tcb_refused(log.text or "") else None


def describe_unregistered(observation: Observation, *records: NodeRecord) -> str:
    """Describe running joiners whose join requests have not arrived. Those with the same cause share a description."""
    names_by_cause = dict[str, list[str]]()
    for record in records:
        names_by_cause.setdefault(why_unregistered(observation, record), []).append(record.name)
    return join_sentences(
        *(
            f"{'Node' if len(names) == 1 else 'Nodes'} {', '.join(names)} cannot join. {cause}"
            for cause, names in names_by_cause.items()
        )
    )


def why_unregistered(observation: Observation, record: NodeRecord) -> str:
    """Return what was observed about a missing join request. The text names no joiner, so that several share it."""
    if log_with_refused_tcb(observation, record) is not None:
        return "The join policy does not allow the CPU model or firmware."
    log = observation.probes.get(record.pod_uid or "")
    error = f'The last error of the joiner is "{log.join_error}".' if log is not None and log.join_error else None
    missing = exemption_of_joiner(observation, record)
    if missing is not None and missing.is_certain:
        cause = (
            f"{missing.variable} in the pod lacks {missing.value}, so CCF sends the join request to the proxy in "
            f"{missing.settings.proxy_variable}."
        )
        return join_sentences(cause, error)
    return join_sentences(
        f"Node {record.join_target} has not received the join request at {record.join_address}.",
        error,
        _UNRESOLVED.get(observation.names.of.get(join_host(record), Resolution.ADDRESS)),
        f"If the pod sets a proxy, {missing.variable} must contain {missing.value}." if missing is not None else None,
    )


def names_to_resolve(records: Iterable[NodeRecord]) -> frozenset[str]:
    """Return the host names of the join targets that have not received a joiner's request."""
    return frozenset(join_host(r) for r in records if r.unregistered_since is not None and r.join_address is not None)


def join_host(record: NodeRecord) -> str:
    """Return the host name to which a joiner sends its join request."""
    return (record.join_address or "").rpartition(":")[0]


def join_port(record: NodeRecord) -> str:
    """Return the port to which a joiner sends its join request."""
    return (record.join_address or "").rpartition(":")[2]
