"""The beginning and the three ends of a disaster recovery.

An attempt starts from the service last known to be open and carries all that was known of it then. What a failed
attempt has made is not used by the next one, with one exception: a recovered network that the members may have opened
unseen (`status.priorNetworks`) is recovered itself.
"""

from __future__ import annotations

from collections.abc import Set
from datetime import datetime, timedelta
from itertools import takewhile

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptPhase,
    AttemptResult,
    AttemptSummary,
    Candidate,
    Opening,
    PriorNetwork,
    RecoveryBase,
    Start,
    Timeline,
)
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.node_status import Command, EndEvidence, StopReason
from ccf_operator.api.service_status import Configuration, QuorumStatus
from ccf_operator.api.status import Counters, NetworkStatus
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.backoff import wait_after
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.domain.recovery.transitions import check
from ccf_operator.domain.rollout.fallback import report_fallback
from ccf_operator.model.plurals import counted

HISTORY = 10
"""Past attempts kept in the status."""

FIRST_PAUSE, LONGEST_PAUSE = timedelta(seconds=10), timedelta(minutes=5)
"""Pause before the attempt after the third in a row that led nowhere; doubled each time, up to the longest."""


def next_may_begin_at(context: ReadOnlyContext) -> datetime:
    """When the next attempt may begin: at once after one that led nowhere, later after several in a row."""
    failed = _led_nowhere(context)
    if len(failed) < 3:
        return context.now
    return failed[0].ended_at + wait_after(len(failed) - 2, FIRST_PAUSE, LONGEST_PAUSE)


def take_attempt_number(counters: Counters) -> int:
    """A number for an attempt that was never given to another."""
    number = counters.next_attempt
    counters.next_attempt = number + 1
    return number


def _led_nowhere(context: ReadOnlyContext) -> list[AttemptSummary]:
    """The attempts just before that were superseded, the last first."""
    return list(takewhile(lambda past: past.result is AttemptResult.SUPERSEDED, context.status.history))


def unfinished_start(context: ReadOnlyContext) -> Start | None:
    """The decision that began the last attempt, where that led nowhere: the next one goes on with it, if no other loss
    has come since."""
    last = context.status.history[0] if context.status.history else None
    if last is None or last.result is not AttemptResult.SUPERSEDED:
        return None
    return last.start if (context.status.quorum.since or last.ended_at) <= last.ended_at else None


def begin_attempt(context: Context) -> Attempt:
    """Write down a new attempt: what is being recovered, on what proof, from which volumes. It ends a pause."""
    status = context.status
    number = status.start.attempt if status.start is not None else take_attempt_number(status.counters)
    start, status.start = status.start or unfinished_start(context), None
    status.paused = None
    prior = status.prior_network(Opening.POSSIBLE)
    base = _from_prior_network(context, prior) if prior is not None else _from_service(context)
    attempt = Attempt(
        number=number,
        phase=AttemptPhase.FENCING,
        start=start,
        evidence=[e.model_copy() for e in status.quorum.evidence],
        tried=sorted({past.winner_volume for past in _led_nowhere(context) if past.winner_volume is not None}),
        timeline=Timeline(suspected_at=status.quorum.unseen_since, proven_at=context.now),
        **dict(base),
    )
    attempt.token = attempt_token(context.uid, attempt)
    status.attempt = attempt
    status.service.status = None
    context.record_event(
        "RecoveryStarted",
        f"attempt {number}: the loss of quorum is proven; recovering from {counted(len(attempt.candidates), 'volume')}",
        warning=True,
    )
    report_fallback(context)
    return attempt


def _from_service(context: ReadOnlyContext) -> RecoveryBase:
    """The last open service."""
    status = context.status
    service, configuration, mark = status.service, status.configuration, status.high_water_mark
    assert service.public_key is not None
    assert service.certificate is not None
    assert configuration is not None
    relevant = set(configuration.nodes).union(*configuration.pending)
    return RecoveryBase(
        base_service=service.public_key,
        base_certificate=service.certificate,
        base_recovery_count=service.recovery_count,
        base_high_water_mark=mark.tx_id if mark is not None and mark.service == service.public_key else None,
        configuration=list(configuration.nodes),
        configuration_seqno=configuration.seqno,
        pending=[list(p) for p in configuration.pending],
        node_volumes=(status.adopted.node_volumes if status.adopted is not None else {})
        | volumes_of(context, relevant),
        candidates=[
            Candidate(volume=v.name, claim_uid=v.uid, lineage=list(v.lineage), possibly_opened=list(v.possibly_opened))
            for v in status.volumes
            if v.lineage and v.service == service.public_key
        ],
    )


def volumes_of(context: ReadOnlyContext, node_ids: Set[str]) -> dict[str, str]:
    """The volumes that hold the ledgers of these CCF nodes, by node id, as far as they are known.

    Of a node whose record is lost the claim of its volume tells.
    """
    found = {
        record.node_id: record.volume
        for record in context.status.nodes
        if record.node_id is not None
        and record.node_id in node_ids
        and wrote_last(context, record.volume, record.generation)
    }
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        said = annotation_on(claim) if claim is not None else None
        if said is None or said.node_id is None or said.node_id not in node_ids:
            continue
        if said.lineage == volume.lineage:
            found.setdefault(said.node_id, volume.name)
    return found


def wrote_last(context: ReadOnlyContext, volume: str, generation: int) -> bool:
    """Whether the ledger on a volume ends in this generation."""
    record = context.status.volume(volume)
    return record is not None and bool(record.lineage) and record.lineage[-1] == generation


def _from_prior_network(context: ReadOnlyContext, prior: PriorNetwork) -> RecoveryBase:
    """A recovered network that was lost, and of which it is not known whether it had opened."""
    uid_of = {volume.name: volume.uid for volume in context.status.volumes}
    return RecoveryBase(
        base_attempt=prior.attempt,
        base_service=prior.public_key,
        base_certificate=prior.certificate,
        base_recovery_count=prior.recovery_count,
        configuration=list(prior.configuration.nodes),
        configuration_seqno=prior.configuration.seqno,
        pending=[list(p) for p in prior.configuration.pending],
        node_volumes=dict(prior.node_volumes),
        candidates=[
            Candidate(volume=volume, claim_uid=uid_of.get(volume), lineage=list(lineage))
            for volume, lineage in sorted(prior.lineages.items())
        ],
    )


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
        if volume is not None and record.attempt == attempt.number and part and record.pod_uid is not None:
            volume.possibly_opened = sorted({*volume.possibly_opened, record.generation})


def forget_prior_network(status: NetworkStatus, opening: Opening) -> None:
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


def opened_unseen(context: ReadOnlyContext) -> PriorNetwork | None:
    """The doubtful network, where a candidate's volume shows that it had been opened."""
    doubtful = context.status.prior_network(Opening.DOUBTFUL)
    surveys = [c.survey for c in context.attempt.candidates if c.survey is not None]
    shown = doubtful is not None and any(doubtful.public_key in survey.later_services for survey in surveys)
    return doubtful if shown else None


def recover_instead(context: Context, opened: PriorNetwork) -> None:
    """Give up an attempt for one that recovers a prior network, which had been opened unseen."""
    opened.opening = Opening.POSSIBLE
    supersede_attempt(
        context,
        f"the network of attempt {opened.attempt} had been opened before it was lost, and is recovered instead",
    )


def adopt_prior_network(context: Context) -> None:
    """The prior network had been opened, its ledger shows: it is the last open service."""
    status, found = context.status, context.status.prior_network(Opening.POSSIBLE)
    if found is None:
        return
    _replace_service(context, found.public_key, found.certificate, found.recovery_count)
    status.configuration = found.configuration
    for name, lineage in found.lineages.items():
        volume = status.volume(name)
        if volume is not None:
            volume.lineage, volume.service = list(lineage), found.public_key
    forget_prior_network(status, Opening.POSSIBLE)
    status.recoveries += 1
    context.record_event(
        "RecoverySettled", f"the members had opened the network of attempt {found.attempt} before it was lost"
    )


def _replace_service(context: Context, key: str, certificate: str, recovery_count: int) -> None:
    service = context.status.service
    service.first_public_key = service.first_key
    service.previous_certificate, service.certificate = service.certificate, certificate
    service.public_key, service.recovery_count = key, recovery_count
    service.create_tx_id, service.status = None, None
    service.opened_at = context.now
    service.approved_loss = None
    context.status.high_water_mark = None


def abandon_attempt(context: Context, why: str) -> None:
    """End an attempt that is not needed, or not wanted, any more: everything it made is removed."""
    attempt = context.attempt
    _end(context, AttemptResult.ABANDONED, why)
    context.record_event("RecoveryAbandoned", f"attempt {attempt.number}: {why}")


def supersede_attempt(context: Context, why: str) -> None:
    """End an attempt that can lead nowhere; another follows."""
    attempt = context.attempt
    _end(context, AttemptResult.SUPERSEDED, why)
    context.record_event("RecoverySuperseded", f"attempt {attempt.number}: {why}; a new attempt follows", warning=True)


def complete_attempt(context: Context) -> None:
    """The recovered service is open: it is the service now, and its volumes' ledgers are the ones that count."""
    attempt, winner = context.attempt, context.winner
    status = context.status
    attempt.timeline.open_at = context.now
    _replace_service(context, winner.public_key, winner.service_certificate, winner.recovery_count)
    status.service.previous_certificate = attempt.base_certificate
    status.service.create_tx_id, status.service.status = winner.create_tx_id, ServiceState.OPEN.value
    if attempt.approved_loss:
        status.service.approved_loss = (
            f"recovered up to {winner.tx_id}, and a person approved that more may have been committed: views and TxIDs "
            f"after that one may be used again, with other content ({'; '.join(attempt.approved_loss)})"
        )
    status.configuration = attempt.network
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
    _remember(context, AttemptResult.SUCCEEDED, f"recovered {winner.tx_id} from {winner.volume}")
    context.record_event("RecoverySucceeded", f"attempt {attempt.number}: open again, recovered {winner.tx_id}")


def _end(context: Context, result: AttemptResult, why: str) -> None:
    for record in context.status.nodes:
        if record.attempt == context.attempt.number and record.stop is None:
            record.stop, record.serving = StopReason(result.value), False
    _remember(context, result, why)


def _remember(context: Context, result: AttemptResult, message: str) -> None:
    attempt = context.attempt
    check(attempt.phase, result)
    winner = attempt.winner
    summary = AttemptSummary(
        number=attempt.number,
        result=result,
        message=message,
        winner_volume=winner.volume if winner is not None else None,
        tx_id=winner.tx_id if winner is not None else None,
        candidates={c.volume: _in_words(c) for c in attempt.candidates},
        approval=attempt.approval,
        start=attempt.start,
        timeline=attempt.timeline,
        ended_at=context.now,
    )
    context.status.history = [summary, *context.status.history][:HISTORY]
    context.status.attempt = None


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
