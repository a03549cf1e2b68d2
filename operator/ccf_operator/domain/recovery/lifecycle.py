"""Writes the beginning and the three ends of a disaster recovery: each changes many parts of the status at once.

What a failed attempt has made is not used by the next one, with one exception: a recovered network that the members may
have opened unseen (`status.priorNetworks`) is recovered itself.
"""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptResult,
    AttemptSummary,
    Candidate,
    Opening,
    PriorNetwork,
    Start,
)
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.node_status import Command, EndEvidence, NodeRecord, StopReason
from ccf_operator.api.service_status import Configuration, QuorumStatus, ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.changes import Mutable, Stop
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure, may_have_run_unseen
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.next_attempt import new_attempt
from ccf_operator.domain.recovery.recovered_network import snapshot_that_joiners_lack
from ccf_operator.domain.recovery.transitions import check
from ccf_operator.domain.rollout.fallback import fallback_events
from ccf_operator.model.plurals import counted

HISTORY = 10
"""Past attempts kept in the status."""


def begin_attempt(context: Context) -> Attempt:
    """Write down a new attempt. It ends a pause."""
    status, attempt = context.status, new_attempt(context)
    if status.start is None:  # else that has taken the number
        status.counters.next_attempt = attempt.number + 1
    status.attempt, status.start, status.paused = attempt, None, None
    status.service.status = None
    volumes = counted(len(attempt.candidates), "volume")
    words = f"attempt {attempt.number}: the loss of quorum is proven; recovering from {volumes}"
    context.apply(Event("RecoveryStarted", words, warning=True), *fallback_events(context, before=None))
    return attempt


def record_prior_network(context: Context, opening: Opening) -> None:
    """Write down a recovered network that is lost, and have the next attempts find out whether it had been opened."""
    attempt, winner = context.attempt, context.winner
    forget_prior_network(context.status, opening)
    context.status.prior_networks.append(_lost_network(context, opening))
    if opening is Opening.POSSIBLE:
        return
    for record in context.status.nodes:
        volume = context.status.volume(record.volume)
        part = record.name == winner.node or record.command is Command.JOIN
        if volume is not None and record.attempt == attempt.number and part and _may_have_written(record):
            volume.possibly_opened = sorted({*volume.possibly_opened, record.generation})


def _may_have_written(record: NodeRecord) -> bool:
    """Whether a node has had a pod, and nothing proves that it never started."""
    ended = record.ended
    never_started = ended is not None and ended.evidence is EndEvidence.NEVER_STARTED and not may_have_run_unseen(ended)
    return record.pod_uid is not None and not never_started


def forget_prior_network(status: Mutable[NetworkStatus], opening: Opening) -> None:
    """Nothing depends on it any more whether the prior network of this kind, if there is one, had been opened."""
    status.prior_networks = [it for it in status.prior_networks if it.opening is not opening]


def _lost_network(context: ReadOnlyContext, opening: Opening) -> PriorNetwork:
    attempt, winner = context.attempt, context.winner
    chosen = next(c for c in attempt.candidates if c.volume == winner.volume)
    started = [
        record
        for record in context.status.nodes
        if record.attempt == attempt.number
        and (record.ended is None or record.ended.evidence is not EndEvidence.NEVER_STARTED)
    ]
    joiners = [record for record in started if record.command is Command.JOIN]
    part = [record for record in started if record.command is Command.JOIN or record.name == winner.node]
    writers = {record.volume: record.node_id for record in part if record.node_id is not None}  # the last on each
    first = context.status.node(winner.node)
    nodes = [first.node_id] if first is not None and first.node_id is not None else []
    alone = Configuration(seqno=0, nodes=nodes, service=winner.public_key, seen_at=winner.chosen_at)
    return PriorNetwork(
        attempt=attempt.number,
        public_key=winner.public_key,
        certificate=winner.service_certificate,
        recovery_count=winner.recovery_count,
        opening=opening,
        configuration=attempt.network or alone,
        lineages={
            winner.volume: [*chosen.lineage, *([chosen.generation] if chosen.generation is not None else [])],
            **{record.volume: [record.generation] for record in joiners},
        },
        node_volumes={node: volume for volume, node in writers.items()},
        base_high_water_mark=max(winner.tx_id, attempt.base_high_water_mark or winner.tx_id),
    )


def adopt_prior_network(context: Context) -> None:
    """The prior network had been opened, its ledger shows: it is the last open service."""
    status, found = context.status, context.status.prior_network(Opening.POSSIBLE)
    if found is None:
        return
    _replace_service(status.service, found.public_key, found.certificate, found.recovery_count, context.now)
    status.configuration, status.high_water_mark = found.configuration, None
    for name, lineage in found.lineages.items():
        volume = status.volume(name)
        if volume is not None:
            volume.lineage, volume.service = list(lineage), found.public_key
    forget_prior_network(status, Opening.POSSIBLE)
    status.recoveries += 1
    context.apply(
        Event("RecoverySettled", f"the members had opened the network of attempt {found.attempt} before it was lost")
    )


def _replace_service(
    service: Mutable[ServiceStatus], key: str, certificate: str, recovery_count: int, now: datetime
) -> None:
    service.first_public_key = service.first_key
    service.previous_certificate, service.certificate = service.certificate, certificate
    service.public_key, service.recovery_count = key, recovery_count
    service.create_tx_id, service.status = None, None
    service.opened_at = now
    service.approved_loss = None


def abandon_attempt(context: Context, why: str) -> None:
    """End an attempt that is not needed, or not wanted, any more: everything it made is removed."""
    attempt = context.attempt
    _end(context, AttemptResult.ABANDONED, why)
    context.apply(Event("RecoveryAbandoned", f"attempt {attempt.number}: {why}"))


def supersede_attempt(context: Context, why: str) -> None:
    """End an attempt that can lead nowhere; another follows."""
    attempt = context.attempt
    _end(context, AttemptResult.SUPERSEDED, why)
    context.apply(Event("RecoverySuperseded", f"attempt {attempt.number}: {why}; a new attempt follows", warning=True))


def complete_attempt(context: Context) -> None:
    """The recovered service is open: it is the service now, and its volumes' ledgers are the ones that count."""
    attempt, winner = context.attempt, context.winner
    status = context.status
    attempt.timeline.open_at = context.now
    _replace_service(status.service, winner.public_key, winner.service_certificate, winner.recovery_count, context.now)
    status.service.previous_certificate = attempt.base_certificate
    status.service.create_tx_id, status.service.status = winner.create_tx_id, ServiceState.OPEN.value
    if attempt.approved_loss:
        status.service.approved_loss = (
            f"recovered up to {winner.tx_id}, and a person approved that more may have been committed: views and TxIDs "
            f"after that one may be used again, with other content ({'; '.join(attempt.approved_loss)})"
        )
    status.configuration, status.high_water_mark = attempt.network, None
    status.quorum = QuorumStatus()
    status.join_failures = None
    status.adopted = None
    status.recoveries += 1
    candidate = next(c for c in attempt.candidates if c.volume == winner.volume)
    volume = status.volume(winner.volume)
    if volume is not None and candidate.generation is not None:
        volume.lineage = [*candidate.lineage, candidate.generation]
        volume.service = winner.public_key
    status.prior_networks = []
    for other in status.volumes:
        other.possibly_opened = []
    for record in status.nodes:
        if record.attempt == attempt.number and record.stop is None:
            record.attempt = None
    _end(context, AttemptResult.SUCCEEDED, f"recovered {winner.tx_id} from {winner.volume}")
    context.apply(Event("RecoverySucceeded", f"attempt {attempt.number}: open again, recovered {winner.tx_id}"))


def _end(context: Context, result: AttemptResult, message: str) -> None:
    """Move the attempt into the history; the nodes that are still its own, none after a success, are stopped."""
    attempt = context.attempt
    check(attempt.phase, result)
    left = (record for record in context.status.nodes if record.attempt == attempt.number and record.stop is None)
    context.apply(*(Stop(record, StopReason(result.value), ends_serving=True) for record in left))
    winner = attempt.winner
    summary = AttemptSummary(
        number=attempt.number,
        result=result,
        message=message,
        winner_volume=winner.volume if winner is not None else None,
        tx_id=winner.tx_id if winner is not None else None,
        failed_snapshot=_failed_snapshot_of_winner(context) or snapshot_that_joiners_lack(context),
        candidates={c.volume: _in_words(c) for c in attempt.candidates},
        approval=attempt.approval,
        start=attempt.start,
        timeline=attempt.timeline,
        ended_at=context.now,
    )
    context.status.history = [summary, *context.status.history][:HISTORY]
    context.status.attempt = None


def _failed_snapshot_of_winner(context: ReadOnlyContext) -> int | None:
    """Seqno of the snapshot that a winner had started from which gave up; that one was killed says nothing of it."""
    attempt = context.attempt
    record = context.status.node(attempt.winner.node) if attempt.winner is not None else None
    if record is None or record.ended is None or describe_ccf_failure(record.ended) is None:
        return None
    return next((one.snapshot for one in attempt.candidates if one.node == record.name), None)


def _in_words(candidate: Candidate) -> str:
    result = candidate.result.value if candidate.result is not None else "no result"
    if candidate.tx_id is not None:
        return f"{result} {candidate.tx_id}"
    return f"{result}: {candidate.detail}" if candidate.detail else result


def forget_start(context: Context, start: Start, state: DecisionState, message: str) -> None:
    """Begin nothing of what a person has started; the answer to their decision says so from now on."""
    context.status.start = None
    mine = (r for r in context.status.decisions if (r.name, r.action) == (start.decision, Action.START))
    if (record := next(mine, None)) is not None:
        record.state, record.message, record.at = state, message, context.now
