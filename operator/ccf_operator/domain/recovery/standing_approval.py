"""Decides whether `spec.recovery.standingApproval` covers the data that a recovery may lose.

A standing approval waives one finding: too few complete ledgers (`TooFewLedgers`). It never covers a transaction that
is known to be missing, and it requires real evidence that the old service has stopped. It has two cases:

- `AllVolumesVerified`: every volume holds a verified ledger of the service, so waiting cannot find a better one.
- `OutOfService`: the other volumes are on Kubernetes nodes with the out-of-service taint, and every transaction that
  may be missing was committed within a window that is no longer than the RPO.

The window starts at `highWaterMark.confirmedAt`. The mark covers everything that was committed before then, and the
best ledger contains the mark. The window ends when the last node of the service was known to have terminated. It cannot
end when the operator lost sight of the quorum, because a partitioned majority keeps committing until it is powered off.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import timedelta
from math import ceil

from ccf_operator.api.attempt_status import ArchiveClaimState, Attempt, Candidate, CandidateResult, StandingCase
from ccf_operator.api.node_status import NodeRecord, TerminationEvidence
from ccf_operator.api.spec import RecoveryMode, StandingApproval
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.recovery.data_loss.assessment import find_loss_below_mark, possible_voters
from ccf_operator.domain.recovery.data_loss.findings import BelowHighWaterMark, LossAssessment, TooFewLedgers
from ccf_operator.domain.recovery.ranking import recovered_candidates, surpassed_candidates

ARCHIVE_WAIT = timedelta(minutes=5)
"""How long a standing approval waits for an unreadable archive. Without a site, a bucket must not block a recovery."""


@dataclass(frozen=True)
class Covered:
    """The standing approval applies. `terms` states which loss it accepts."""

    case: StandingCase
    terms: str


@dataclass(frozen=True)
class NotCovered:
    """The standing approval does not apply, for the reason that `why` states in full sentences."""

    why: str


def judge_standing_approval(
    context: ReadOnlyContext, standing: StandingApproval, best: Candidate, assessment: LossAssessment
) -> Covered | NotCovered:
    """Return whether `standing` approves the best candidate, given the possible data loss in `assessment`."""
    for objections in (
        _administrator_decides(context),
        loss_beyond_terms(context, best, assessment),
        unproven_terminations(context),
        _awaited_archive(context),
    ):
        if (why := next(objections, None)) is not None:
            return NotCovered(why)
    if unverified := unverified_candidates(context.attempt):
        return _judge_unread_volumes(context, standing, unverified)
    if not standing.all_volumes_verified:
        return NotCovered("Every volume was read and verified, but allVolumesVerified is not set.")
    return Covered(
        StandingCase.ALL_VOLUMES_VERIFIED,
        "Every volume was read and verified. Only writes that had not reached any disk can be missing.",
    )


def unread_archive(attempt: Attempt) -> str | None:
    """Return a warning if the attempt does not know where the network's archive ends."""
    if attempt.claim is None or attempt.claim.state not in (ArchiveClaimState.FAILED, ArchiveClaimState.WAIVED):
        return None
    return "The archive could not be read. This recovery discards any later transactions in it."


def _awaited_archive(context: ReadOnlyContext) -> Iterator[str]:
    claim = context.attempt.claim
    if claim is not None and claim.state is ArchiveClaimState.FAILED and context.now - claim.since < ARCHIVE_WAIT:
        yield f"It waits up to {ARCHIVE_WAIT.seconds // 60} minutes for the archive."


def _administrator_decides(context: ReadOnlyContext) -> Iterator[str]:
    """Yield the reasons why this recovery is an administrator's to approve, whatever the ledgers show."""
    attempt = context.attempt
    if context.spec.recovery.mode is not RecoveryMode.AUTOMATIC:
        yield f"The recovery mode is {context.spec.recovery.mode}."
    if context.status.adopted is not None:
        yield "The volumes were adopted or restored from a backup."
    if attempt.pinned is not None:
        yield f"Volume {attempt.pinned} is pinned."
    for volume in attempt.excluded:
        yield f"Volume {volume} is excluded."


def loss_beyond_terms(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> Iterator[str]:
    """Yield the data loss that is known, or that is possible for another reason than too few complete ledgers."""
    findings, mark = list(assessment.findings), context.status.high_water_mark
    if mark is not None and mark.service == context.attempt.base_service:
        # A surviving node can report a later commit after the attempt has begun.
        with_current_mark = context.attempt.model_copy(update={"base_high_water_mark": mark.tx_id})
        findings += find_loss_below_mark(with_current_mark, best)
    for finding in findings:
        if isinstance(finding, BelowHighWaterMark):
            yield f"Committed transaction {finding.mark} is known to be missing."
        elif not isinstance(finding, TooFewLedgers):
            yield "Data may be missing for another reason than too few complete ledgers."
    for record in _old_nodes(context):
        if lacks_ledger(record):
            yield f"The writes of node {record.name} are known not to have reached its volume."


def unproven_terminations(context: ReadOnlyContext) -> Iterator[str]:
    """Yield the nodes that may still be committing transactions, or whose ledger is on none of the volumes."""
    attempt = context.attempt
    for record in _old_nodes(context):
        if record.ended is not None and record.ended.evidence is TerminationEvidence.MACHINE_DELETED:
            yield f"The Kubernetes node of {record.name} was deleted, which does not prove that it is powered off."
    volumes = {candidate.volume for candidate in attempt.candidates}
    for node in sorted(possible_voters(attempt)):
        known = context.status.by_node_id(node)
        if known is None or attempt.node_volumes.get(node) not in volumes:
            yield f"The operator knows no volume with the ledger of node {context.status.node_title(node)}."
        elif may_be_running(known):
            yield f"Node {known.name} may still be running. Its Kubernetes node has no out-of-service taint."


def _old_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the records of the lost service's nodes, including joiners that may have been trusted unobserved."""
    nodes = (record for record in context.status.nodes if not context.status.is_removed(record))
    return [record for record in nodes if record.attempt in (None, context.attempt.base_attempt)]


def unverified_candidates(attempt: Attempt) -> list[Candidate]:
    """Return the candidates whose volumes are not known to hold an intact ledger of the service."""
    verified = (*recovered_candidates(attempt.candidates), *surpassed_candidates(attempt))
    return [candidate for candidate in attempt.candidates if candidate not in verified]


def has_read_every_ledger(status: NetworkStatus) -> bool:
    """Return whether every possible voter's ledger was verified, so that no returning volume can add to the result."""
    attempt = status.attempt
    if attempt is None or status.adopted is not None:  # Adopted volumes are copies, and later ones may exist.
        return False
    volumes = {candidate.volume for candidate in attempt.candidates}
    voters = possible_voters(attempt)
    has_all_volumes = bool(voters) and all(attempt.node_volumes.get(node) in volumes for node in voters)
    return has_all_volumes and not unverified_candidates(attempt) and unread_archive(attempt) is None


def _judge_unread_volumes(
    context: ReadOnlyContext, standing: StandingApproval, unverified: list[Candidate]
) -> Covered | NotCovered:
    """Return whether the case `OutOfService` covers the volumes that were not verified."""
    for candidate in unverified:
        was_never_read = candidate.result is CandidateResult.UNREACHABLE and candidate.survey is None
        if not was_never_read:
            return NotCovered(f"Volume {candidate.volume} could be read, but its ledger was not recovered.")
        if not is_out_of_service(context, candidate.volume):
            return NotCovered(
                f"Volume {candidate.volume} was not read, and its Kubernetes node has no out-of-service taint."
            )
    if standing.out_of_service is None:
        return NotCovered(f"Volume {unverified[0].volume} was not read, and outOfService is not set.")
    if context.status.prior_networks:
        return NotCovered("The service of an earlier attempt may have been opened, so the possible loss has no limit.")
    window, rpo = loss_window(context), standing.out_of_service.rpo
    if window is None:
        return NotCovered(
            "The operator has not confirmed the service's latest commit since outOfService was set, or since its "
            "clock was set back."
        )
    missing = f"The transactions of up to {ceil(window.total_seconds())}s can be missing"
    if window > rpo:
        return NotCovered(f"{missing}, which exceeds the RPO of {rpo}.")
    return Covered(
        StandingCase.OUT_OF_SERVICE,
        f"The unread volumes are on Kubernetes nodes that are out of service. {missing}, within the RPO of {rpo}.",
    )


def is_out_of_service(context: ReadOnlyContext, volume: str) -> bool:
    """Return whether a volume's Kubernetes node has the out-of-service taint, or had it before it was deleted."""
    record, machines = context.status.volume(volume), context.observation.machines
    if record is None or record.machine is None or machines is None:
        return False
    if record.machine in machines:
        return machines[record.machine].out_of_service
    # The Kubernetes node was deleted, so only the termination of a CCF node on it can show that it had the taint.
    return any(
        node.ended.evidence is TerminationEvidence.OUT_OF_SERVICE
        for node in context.status.nodes_on_volume(volume)
        if node.ended is not None and node.machine is not None and node.machine.name == record.machine
    )


def loss_window(context: ReadOnlyContext) -> timedelta | None:
    """Return the length of the period in which the missing transactions were committed, or None if it is unknown."""
    mark, lost_at = context.status.high_water_mark, context.status.quorum.since
    if mark is None or mark.service != context.attempt.base_service or mark.confirmed_at is None:
        return None  # No time is known up to which the best ledger holds every commit.
    if lost_at is None:
        return None
    terminations = [record.ended.at for record in _old_nodes(context) if record.ended is not None]
    start, end = mark.confirmed_at, max([lost_at, *terminations])
    if end < start:
        return None  # A clock was set back.
    return end - start
