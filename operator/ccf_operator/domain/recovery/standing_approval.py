"""Decides whether `spec.recovery.standingApproval` covers the data that a recovery may lose.

A standing approval waives one finding: too few complete ledgers (`TooFewLedgers`). It never covers a transaction that
is known to be missing, and it requires real evidence that the old service has stopped. It has two cases:

- `AllVolumesVerified`: every volume holds a verified ledger of the service, so waiting cannot find a better one.
  After a Node was deleted, it also needs `deletedHostsCannotWrite` and the conditions in `data_loss/late_writes.py`.
  It never covers a node that should have written synchronously and did not, because its user expects no loss.
- `OutOfService`: the other volumes are on Kubernetes nodes with the out-of-service taint, and every transaction that
  may be missing was committed within a window that is no longer than the RPO.

The window starts at `highWaterMark.confirmedAt`. The mark covers everything that was committed before then, and the
best ledger contains the mark. The window ends when the last node of the service was known to have terminated. It cannot
end when the operator lost sight of the quorum, because a partitioned majority keeps committing until it is powered off.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil

from ccf_operator.api.attempt_status import (
    ArchiveClaimState,
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateResult,
    StandingCase,
)
from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import NodeRecord, TerminationEvidence
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import Recovery, RecoveryMode, StandingApproval
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import has_synchronous_failed, is_synchronous
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.recovery.data_loss.assessment import find_loss_below_current_mark, possible_voters
from ccf_operator.domain.recovery.data_loss.coverage import old_nodes, unverified_candidates
from ccf_operator.domain.recovery.data_loss.findings import BelowHighWaterMark, LossAssessment, TooFewLedgers
from ccf_operator.domain.recovery.data_loss.late_writes import unmet_conditions
from ccf_operator.domain.recovery.data_loss.verdict import describe_late_write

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
        _administrator_decides(context.status, context.spec.recovery),
        loss_beyond_terms(context, best, assessment),
        deleted_hosts(context, standing),
        unproven_terminations(context),
        _awaited_archive(context),
    ):
        if (why := next(objections, None)) is not None:
            return NotCovered(why)
    if unverified := unverified_candidates(context.attempt):
        return _judge_unread_volumes(context, standing, unverified)
    if not standing.all_volumes_verified:
        return NotCovered("Every volume was read and verified, but allVolumesVerified is not set.")
    if (why := next(unverified_synchronous_writes(context), None)) is not None:
        return NotCovered(why)
    loss = describe_late_write(context.status) or "Only writes that had not reached any disk can be missing."
    return Covered(StandingCase.ALL_VOLUMES_VERIFIED, f"Every volume was read and verified. {loss}")


def accepted_losses(recovery: Recovery) -> list[str]:
    """Describe what the standing approval can lose in a later recovery. The result is empty if it has no effect."""
    standing = recovery.standing_approval
    if standing is None or not _is_automatic(recovery):
        return []
    terms = []
    if standing.out_of_service is not None:
        terms.append(
            "After a taint, this network's standing approval recovers without that disk and without asking you, and "
            f"can lose up to {standing.out_of_service.rpo} of transactions."
        )
    if standing.all_volumes_verified and terms:
        terms.append("If every disk can be read, it accepts the loss of writes that reached no disk.")
    elif standing.all_volumes_verified:
        terms.append("This network's standing approval accepts only the loss of writes that reached no disk.")
    if standing.all_volumes_verified and standing.deleted_hosts_cannot_write:
        terms.append("It also applies after a Node is deleted, so the ledger can fork if that host can still write.")
    return terms


def may_apply_at_deadline(status: NetworkStatus, recovery: Recovery) -> bool:
    """Return whether the standing approval can continue the attempt without a volume or the archive that it awaits."""
    attempt, standing = status.attempt, recovery.standing_approval
    if attempt is None or standing is None or not accepted_losses(recovery):
        return False
    if any(_administrator_decides(status, recovery)):
        return False
    if attempt.phase is AttemptPhase.AWAITING_APPROVAL:
        return attempt.reason is Reason.APPROVAL_REQUIRED and _archive_wait_ends_at(attempt) is not None
    return standing.out_of_service is not None and not nodes_on_deleted_hosts(status, attempt)


def _is_automatic(recovery: Recovery) -> bool:
    return recovery.mode is RecoveryMode.AUTOMATIC


def _archive_wait_ends_at(attempt: Attempt) -> datetime | None:
    claim = attempt.claim
    return claim.since + ARCHIVE_WAIT if claim is not None and claim.state is ArchiveClaimState.FAILED else None


def _awaited_archive(context: ReadOnlyContext) -> Iterator[str]:
    if (ends_at := _archive_wait_ends_at(context.attempt)) is not None and context.now < ends_at:
        yield f"It waits up to {ARCHIVE_WAIT.seconds // 60} minutes for the archive."


def _administrator_decides(status: NetworkStatus, recovery: Recovery) -> Iterator[str]:
    """Yield the reasons why this recovery is an administrator's to approve, whatever the ledgers show."""
    attempt = status.attempt
    assert attempt is not None
    if not _is_automatic(recovery):
        yield f"The recovery mode is {recovery.mode}."
    if status.adopted is not None:
        yield "The volumes were adopted or restored from a backup."
    if attempt.undecryptable_seqnos:
        yield "An earlier attempt could not decrypt its ledger."
    if attempt.pinned is not None:
        yield f"Volume {attempt.pinned} is pinned."
    for volume in attempt.excluded:
        yield f"Volume {volume} is excluded."


def loss_beyond_terms(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> Iterator[str]:
    """Yield the data loss that is known, or that is possible for another reason than too few complete ledgers."""
    for finding in (*assessment.findings, *find_loss_below_current_mark(context.status, context.attempt, best)):
        if isinstance(finding, BelowHighWaterMark):
            yield f"Committed transaction {finding.mark} is known to be missing."
        elif not isinstance(finding, TooFewLedgers):
            yield "Data may be missing for another reason than too few complete ledgers."
    for record in old_nodes(context.status, context.attempt):
        if lacks_ledger(record):
            yield f"The writes of node {record.name} are known not to have reached its volume."


def unverified_synchronous_writes(context: ReadOnlyContext) -> Iterator[str]:
    """Yield the nodes for which Synchronous has failed, or may have failed because it was never reported."""
    for record in old_nodes(context.status, context.attempt):
        is_requested = record.durability is not None and record.durability.mode is Durability.SYNCHRONOUS
        # A node that was never reached may not even have started, and so has no report.
        is_unreported = is_requested and record.node_id is not None and not is_synchronous(record)
        if has_synchronous_failed(record) or is_unreported:
            yield f"The ledger of node {record.name} should be Synchronous, but was not verified as such."


def deleted_hosts(context: ReadOnlyContext, standing: StandingApproval) -> Iterator[str]:
    """Yield why a node whose only evidence of termination is a deleted Node may still be committing transactions."""
    deleted = nodes_on_deleted_hosts(context.status, context.attempt)
    if not deleted:
        return
    if standing.deleted_hosts_cannot_write:
        yield from unmet_conditions(context.status, context.attempt, deleted)
    else:
        yield f"The Kubernetes node of {deleted[0].name} was deleted, which does not prove that it is powered off."


def nodes_on_deleted_hosts(status: NetworkStatus, attempt: Attempt) -> list[NodeRecord]:
    """Return the old nodes that count as terminated only because their Kubernetes node was deleted."""
    return [
        record
        for record in old_nodes(status, attempt)
        if record.ended is not None and record.ended.evidence is TerminationEvidence.MACHINE_DELETED
    ]


def unproven_terminations(context: ReadOnlyContext) -> Iterator[str]:
    """Yield the nodes that may still be committing transactions, or whose ledger is on none of the volumes."""
    attempt = context.attempt
    volumes = {candidate.volume for candidate in attempt.candidates}
    for node in sorted(possible_voters(attempt)):
        known = context.status.by_node_id(node)
        if known is None or attempt.node_volumes.get(node) not in volumes:
            yield f"The operator knows no volume with the ledger of node {context.status.node_title(node)}."
        elif may_be_running(known):
            yield f"Node {known.name} may still be running. Its Kubernetes node has no out-of-service taint."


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
    nodes = old_nodes(context.status, context.attempt)
    terminations = [record.ended.at for record in nodes if record.ended is not None]
    start, end = mark.confirmed_at, max([lost_at, *terminations])
    if end < start:
        return None  # A clock was set back.
    return end - start
