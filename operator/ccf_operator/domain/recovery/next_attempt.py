"""Decides when a recovery attempt begins and which service it recovers."""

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
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.cluster.deletions import deletion_blocking_recovery
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.fencing import may_still_answer
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.model.backoff import Backoff

ATTEMPT_BACKOFF = Backoff(timedelta(seconds=10), timedelta(minutes=5))
"""The delay before the next attempt, after three or more consecutive attempts have failed."""


def may_begin_attempt(context: ReadOnlyContext, loss: QuorumLoss) -> bool:
    """Return whether an attempt begins now.

    The service must have been open, its quorum loss must be proven, and the spec or an administrator must request the
    recovery.
    """
    status = context.status
    return (
        loss.permits_fencing
        and status.attempt is None
        and status.service.opened_at is not None
        and status.service.certificate is not None
        and not any(may_still_answer(context.observation, record) for record in status.service_nodes())
        and (status.start is not None or _begins_automatically(context))
        and deletion_blocking_recovery(context, _volumes_with_a_ledger(status)) is None
    )


def _volumes_with_a_ledger(status: NetworkStatus) -> list[str]:
    prior = status.prior_network(Opening.POSSIBLE)
    return list(prior.lineages) if prior is not None else [v.name for v in status.volumes if v.lineage]


def _begins_automatically(context: ReadOnlyContext) -> bool:
    is_held = context.spec.recovery.mode is RecoveryMode.DISABLED or bool(survivors_to_keep(context))
    wanted = not is_held or unfinished_start(context.status) is not None
    return context.status.paused is None and wanted and context.now >= next_attempt_time(context.status, context.now)


def survivors_to_keep(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the service's nodes whose ledger exists only in their pods. No automatic recovery runs while one remains.

    An unresponsive node counts until its pod is deleted. `allowUnverifiedVolumes` makes no difference, because such a
    service usually needed that setting to open.
    """
    return [
        record
        for record in context.status.service_nodes()
        if lacks_ledger(record) and record.ended is None and record.stop is None
        if (pod := context.pod(record)) is not None and not pod.deleting
    ]


def next_attempt_time(status: NetworkStatus, now: datetime) -> datetime:
    """Return the earliest start of the next attempt. There is a delay only after three consecutive failures."""
    failed = _superseded_attempts(status)
    if len(failed) < 3:
        return now
    return failed[0].ended_at + ATTEMPT_BACKOFF.delay(len(failed) - 2)


def _superseded_attempts(status: NetworkStatus) -> list[AttemptSummary]:
    """Return the most recent consecutive attempts that were superseded, newest first."""
    return list(takewhile(lambda past: past.result is AttemptResult.SUPERSEDED, status.history))


def _failed_snapshot(status: NetworkStatus) -> int | None:
    """Return the seqno of a snapshot that made a recent attempt fail.

    An attempt counts if it was superseded, or if it was abandoned during the current quorum loss.
    """
    since = status.quorum.since

    def counts(past: AttemptSummary) -> bool:
        is_during_this_loss = since is None or since <= past.ended_at
        return past.result is AttemptResult.SUPERSEDED or (
            past.result is AttemptResult.ABANDONED and is_during_this_loss
        )

    before = takewhile(counts, status.history)
    return next((past.failed_snapshot for past in before if past.failed_snapshot), None)


def unfinished_start(status: NetworkStatus) -> Start | None:
    """Return the administrator's request to start a recovery if it still applies to the next attempt, or else None.

    The request still applies if its attempt was the last one and was superseded, and the quorum verdict has not changed
    since.
    """
    last = status.history[0] if status.history else None
    if last is None or last.result is not AttemptResult.SUPERSEDED:
        return None
    return last.start if (status.quorum.since or last.ended_at) <= last.ended_at else None


def new_attempt(context: ReadOnlyContext) -> Attempt:
    """Return a new attempt with the service to recover and the evidence of quorum loss."""
    status = context.status
    prior = status.prior_network(Opening.POSSIBLE)
    base = _from_prior_network(status.volumes, prior) if prior is not None else _from_service(context)
    attempt = Attempt(
        number=status.start.attempt if status.start is not None else status.counters.next_attempt,
        phase=AttemptPhase.FENCING,
        start=status.start or unfinished_start(status),
        evidence=[e.model_copy() for e in status.quorum.evidence],
        tried=sorted({past.winner_volume for past in _superseded_attempts(status) if past.winner_volume is not None}),
        timeline=Timeline(suspected_at=status.quorum.unseen_since, proven_at=context.now),
        **dict(base),
    )
    # This applies to all candidates, because their volumes hold copies of the same snapshots.
    failed_snapshot = _failed_snapshot(status)
    attempt.candidates = [one.model_copy(update={"failed_snapshot": failed_snapshot}) for one in attempt.candidates]
    attempt.token = attempt_token(context.uid, attempt)
    return attempt


def _from_service(context: ReadOnlyContext) -> RecoveryBase:
    """Return the starting point for recovering the last open service. `older_volumes.py` chooses its candidates."""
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
    )


def new_candidate(status: NetworkStatus, volume: VolumeRecord) -> Candidate:
    """Return a candidate for the last open service's ledger on a volume."""
    return Candidate(
        volume=volume.name,
        claim_uid=volume.uid,
        lineage=list(volume.lineage),
        possibly_opened=list(volume.possibly_opened),
        failed_snapshot=_failed_snapshot(status),
    )


def volumes_of(context: ReadOnlyContext, node_ids: Set[str]) -> dict[str, str]:
    """Return the known volumes that hold the ledgers of these CCF nodes, by node ID.

    If the record of a node is lost, the annotation on the PVC identifies its volume.
    """
    found = {
        record.node_id: record.volume
        for record in context.status.nodes
        if record.node_id is not None
        and record.node_id in node_ids
        and is_latest_generation(context.status, record.volume, record.generation)
    }
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        annotation = annotation_on(claim) if claim is not None else None
        if annotation is None or annotation.node_id is None or annotation.node_id not in node_ids:
            continue
        if annotation.lineage == volume.lineage:
            found.setdefault(annotation.node_id, volume.name)
    return found


def is_latest_generation(status: NetworkStatus, volume: str, generation: int) -> bool:
    """Return whether the ledger on a volume ends in this generation."""
    record = status.volume(volume)
    return record is not None and bool(record.lineage) and record.lineage[-1] == generation


def _from_prior_network(volumes: list[VolumeRecord], prior: PriorNetwork) -> RecoveryBase:
    """Return the starting point for recovering a lost recovered network that may have been opened."""
    uid_of = {volume.name: volume.uid for volume in volumes}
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
