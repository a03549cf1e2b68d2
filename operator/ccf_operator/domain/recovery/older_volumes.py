"""Decides which volumes of a service have a candidate.

A volume is provably older if its node has left the service. It counts toward no quorum, so it cannot rule out a loss.
It can only reduce one, and it has a candidate only while it may do so.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.recovery.candidates import is_unschedulable
from ccf_operator.domain.recovery.data_loss.assessment import find_loss_below_mark, possible_voters
from ccf_operator.domain.recovery.ranking import best_candidate, ends_within, ledger_end
from ccf_operator.domain.recovery.two_services import is_old_service_discarded


def volumes_without_candidate(status: NetworkStatus, attempt: Attempt) -> list[VolumeRecord]:
    """Return the volumes that hold a ledger of the attempt's service, but have no candidate."""
    listed = {candidate.volume for candidate in attempt.candidates}
    of_service = (volume for volume in status.volumes if volume.lineage and volume.service == attempt.base_service)
    return [volume for volume in of_service if volume.name not in listed]


def is_provably_older(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether the node that wrote a volume is outside every configuration that may have been active."""
    attempt = context.attempt
    if attempt.base_attempt is not None or volume.possibly_opened or volume.newer_layout is not None:
        return False
    if not attempt.configuration or volume.name in map(attempt.node_volumes.get, possible_voters(attempt)):
        return False
    if any(record.volume == volume.name for record in context.status.service_nodes()):
        return False  # The members may have trusted that node unobserved.
    if context.claim(volume.name) is None:
        return possible_voters(attempt) <= attempt.node_volumes.keys()
    return _writer(context, volume) not in (None, *possible_voters(attempt))


def _writer(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    claim = context.claim(volume.name)
    annotation = annotation_on(claim) if claim is not None else None
    return annotation.node_id if annotation is not None and annotation.lineage == volume.lineage else None


def is_named(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a decision names a volume, or a configuration names the node that wrote it."""
    attempt = context.attempt
    return volume.name in (attempt.pinned, *attempt.excluded) or _writer(context, volume) in possible_voters(attempt)


def may_reduce_loss(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether an older volume may hold a committed transaction that the best ledger lacks.

    A node stops receiving entries soon after its retirement. A ledger that contains the last reconfiguration can
    therefore be shorter only than those of the nodes that left last, and only if it has lost writes.
    """
    attempt = context.attempt
    best = best_candidate(attempt)
    if attempt.pinned is not None or context.claim(volume.name) is None:
        return False
    if best is None or best.survey is None or best.volume == volume.name:
        return True
    if (end := (attempt.older_ledgers or {}).get(volume.name)) is not None:
        return end > ledger_end(best)
    if ledger_end(best).seqno < attempt.configuration_seqno:
        return True
    later_voters = possible_voters(attempt).difference(attempt.configuration)
    if any(context.status.by_node_id(node) is None for node in later_voters):
        return True  # After etcd is restored, nothing shows which volume a later node has reused.
    has_lost_writes = attempt.base_high_water_mark is None or any(find_loss_below_mark(attempt, best))
    return has_lost_writes and any(_writer(context, volume) in nodes for nodes in best.survey.configurations)


def older_candidates(context: ReadOnlyContext) -> list[tuple[Candidate, VolumeRecord]]:
    """Return the candidates that the attempt can drop. One that has found a later configuration is evidence."""
    attempt = context.attempt
    return [
        (candidate, volume)
        for candidate in attempt.candidates
        if (volume := context.status.volume(candidate.volume)) is not None
        if is_provably_older(context, volume) and not is_named(context, volume)
        if candidate.survey is None
        or all(seqno <= attempt.configuration_seqno for seqno in candidate.survey.configuration_seqnos)
    ]


def is_beaten(attempt: Attempt, candidate: Candidate) -> bool:
    """Return whether a candidate's ledger is verified, and ends within a better one."""
    best = best_candidate(attempt)
    if best is None or best is candidate:
        return False
    return ends_within(candidate.survey, attempt.base_service, ledger_end(best))


def is_capacity_needed(context: ReadOnlyContext) -> bool:
    """Return whether older candidates must give way to another one, which cannot be scheduled or exceeds a quota.

    After that candidate's start deadline, its host may be permanently gone. Older ones then give way only if one
    has started after a long wait too, because it may have taken new capacity first.
    """
    older = {volume.name: candidate for candidate, volume in older_candidates(context)}
    has_overtaken = any(it.unstarted and it.result is CandidateResult.RECOVERED for it in older.values())
    return any(
        (candidate.result is None and candidate.stage is CandidateStage.REFUSED)
        or (is_unschedulable(context, candidate) and (has_overtaken or not candidate.unstarted))
        for candidate in context.attempt.candidates
        if candidate.volume not in older
    )


def is_continued_by_winner(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether the winner has every committed transaction of a volume."""
    attempt = context.attempt
    if attempt.base_service not in (volume.service, volume.continued_by):
        return False
    if not attempt.approved_loss and attempt.lossless_since is not None:
        return True
    if is_old_service_discarded(attempt, context.uid) or may_hold_later_service(attempt, volume):
        return False
    if volume.service != attempt.base_service:
        return is_continued_by_any_successor(volume, attempt.base_service)
    if (survey := _survey_of(attempt, volume)) is not None:
        return ends_within(survey, attempt.base_service, context.winner.tx_id)
    is_judged = attempt.pinned is None and context.claim(volume.name) is not None
    return is_judged and is_provably_older(context, volume) and not may_reduce_loss(context, volume)


def is_continued_by_any_successor(volume: VolumeRecord, service: str | None) -> bool:
    """Return whether no recovery of `service` can drop a committed transaction of a volume.

    That holds for a volume which `service` itself continues, because each of its ledgers has all that it recovered.
    """
    return volume.service != service and volume.continued_by == service and not volume.possibly_opened


def may_hold_later_service(attempt: Attempt, volume: VolumeRecord) -> bool:
    """Return whether the attempt has not ruled out that a failed attempt opened its service on this volume."""
    survey = _survey_of(attempt, volume)
    return bool(volume.possibly_opened if survey is None else survey.possible_later_services)


def _survey_of(attempt: Attempt, volume: VolumeRecord) -> Survey | None:
    return next((candidate.survey for candidate in attempt.candidates if candidate.volume == volume.name), None)
