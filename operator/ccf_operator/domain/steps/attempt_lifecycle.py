"""Steps that begin a recovery attempt, move it between phases, and end it as succeeded, abandoned or superseded.

The next attempt uses nothing that a failed attempt created, with one exception. If the members may have opened a
recovered network unobserved (`status.priorNetworks`), the next attempt recovers that network.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptPhase,
    AttemptResult,
    AttemptSummary,
    Candidate,
    CandidateOutcome,
    DataLoss,
    Opening,
    PriorNetwork,
    Start,
)
from ccf_operator.api.decision import STARTING_ACTIONS, DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, StopReason, TerminationEvidence
from ccf_operator.api.service_status import QuorumStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.exposure import discarded_for
from ccf_operator.domain.nodes.termination import describe_ccf_failure, may_have_run_unseen
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.unopened_service import has_discarded_too_many
from ccf_operator.domain.recovery.archive_copies import archive_copies
from ccf_operator.domain.recovery.crashes import find_crash, find_undecryptable_seqnos, known_undecryptable_seqnos
from ccf_operator.domain.recovery.data_loss.verdict import HISTORY, judge_data_loss
from ccf_operator.domain.recovery.next_attempt import new_attempt
from ccf_operator.domain.recovery.older_volumes import (
    is_continued_by_any_successor,
    is_continued_by_winner,
    may_hold_later_service,
)
from ccf_operator.domain.recovery.prior_network import as_prior_network, winner_and_joiners
from ccf_operator.domain.recovery.recovered_network import snapshot_that_joiners_lack
from ccf_operator.domain.recovery.transitions import AttemptState, check
from ccf_operator.domain.rollout.fallback import fallback_events
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps.candidate_list import add_first_candidates
from ccf_operator.domain.steps.unknown_nodes import record_exposure
from ccf_operator.domain.volumes.dropped import also_kept, kept_after_reuse
from ccf_operator.model.plurals import counted


def begin_attempt(draft: Draft) -> Attempt:
    """Record a new recovery attempt in the status and return it. If recovery was paused, clear the pause."""
    status, attempt = draft.status, new_attempt(draft)
    attempt.undecryptable_seqnos = known_undecryptable_seqnos(status) or None
    if status.start is None:  # A manual start has already reserved the number.
        status.counters.next_attempt = attempt.number + 1
    status.attempt, status.start, status.paused = attempt, None, None
    status.service.status = None
    if has_discarded_too_many(status):  # An administrator has ended the pause, so the count starts again.
        status.unknown_nodes = None
    add_first_candidates(draft)
    volumes = counted(len(attempt.candidates), "volume")
    cause = "Quorum loss is proven." if status.quorum.stuck is None else "The quorum is stuck."
    message = f"{cause} Recovery attempt {attempt.number} starts with {volumes}."
    draft.add(Event(EventReason.RECOVERY_STARTED, message, warning=True), *fallback_events(status, before=None))
    return attempt


def move(attempt: Attempt, to: AttemptPhase) -> None:
    """Set an attempt's phase. Raise UnknownTransition if the table of transitions does not allow the change."""
    if attempt.phase is not to:
        check(attempt.phase, to)
        attempt.phase = to


def enter(attempt: Attempt, state: AttemptState) -> None:
    """Set an attempt's phase, like `move`, and record what it waits for."""
    move(attempt, state.phase)
    attempt.reason, attempt.message = state.reason, state.message
    if state.token is not None:
        attempt.token = state.token
    if state.possible_loss is not None:
        attempt.possible_loss = state.possible_loss


def record_prior_network(draft: Draft, opening: Opening) -> None:
    """Record the current attempt's lost network in `status.priorNetworks`.

    Later attempts use the record to find out whether the members had opened that network. `opening` states how likely
    that is. If it is `Doubtful`, also mark the generations that the network's nodes may have written, so that the next
    candidates check them for an opening.
    """
    forget_prior_network(draft, opening)
    draft.status.prior_networks.append(as_prior_network(draft, opening))
    _mark_continued_volumes(draft)
    if opening is Opening.POSSIBLE:
        return
    for record in winner_and_joiners(draft):
        volume = draft.status.volume(record.volume)
        if volume is not None and _may_have_written(record):
            volume.possibly_opened = sorted({*volume.possibly_opened, record.generation})


def _mark_continued_volumes(draft: Draft) -> None:
    """Record which volumes of the old service the winner continues, while the attempt still has the evidence.

    The mark has no effect until the winner's service is adopted. A volume of an earlier service keeps its current mark,
    which it needs if that never happens.
    """
    for volume in draft.status.volumes:
        if volume.service == draft.attempt.base_service and is_continued_by_winner(draft, volume):
            volume.continued_by = draft.winner.public_key


def _may_have_written(record: NodeRecord) -> bool:
    """Return whether a node had a pod and nothing proves that it never started."""
    ended = record.ended
    never_started = (
        ended is not None and ended.evidence is TerminationEvidence.NEVER_STARTED and not may_have_run_unseen(ended)
    )
    return record.pod_uid is not None and not never_started


def forget_prior_network(draft: Draft, opening: Opening) -> None:
    """Remove the entry with this `opening` from `status.priorNetworks`, so that no later attempt recovers it."""
    draft.status.prior_networks = [it for it in draft.status.prior_networks if it.opening is not opening]


def discard_prior_network(draft: Draft) -> None:
    """Forget a network that the members may have opened, but keep its ledgers."""
    if (prior := draft.status.prior_network(Opening.POSSIBLE)) is not None:
        _keep_ledgers(draft, prior)
    forget_prior_network(draft, Opening.POSSIBLE)


def keep_recovered_ledgers(draft: Draft) -> None:
    """Keep what the attempt's own service wrote, because an administrator has chosen the old service instead."""
    _keep_ledgers(draft, as_prior_network(draft, Opening.POSSIBLE))


def _keep_ledgers(draft: Draft, network: PriorNetwork) -> None:
    for volume in draft.status.volumes:
        volume.kept_generations = also_kept(volume, network.lineages.get(volume.name, ()))


def adopt_prior_network(draft: Draft) -> None:
    """Record the possibly opened network from `status.priorNetworks` as the last open service.

    Call this when its recovered ledger shows that the members did open it. Without such a network, nothing changes.
    """
    status, found = draft.status, draft.status.prior_network(Opening.POSSIBLE)
    if found is None:
        return
    for spare in status.volumes:
        if is_continued_by_any_successor(spare, status.service.public_key):
            spare.continued_by = found.public_key
    _replace_service(status, found.public_key, found.certificate, found.recovery_count, draft.now)
    record_exposure(draft, discarded_for(status, found.public_key))
    status.configuration, status.high_water_mark = found.configuration, None
    for name, lineage in found.lineages.items():
        volume = status.volume(name)
        if volume is not None:
            if not set(volume.lineage) <= set(lineage):
                volume.kept_generations = kept_after_reuse(volume, found.public_key)
            volume.lineage, volume.service = list(lineage), found.public_key
    forget_prior_network(draft, Opening.POSSIBLE)
    status.recoveries += 1
    draft.add(
        Event(
            EventReason.RECOVERY_SETTLED,
            f"The members opened the service of attempt {found.attempt} before it was lost.",
        )
    )


def _replace_service(status: NetworkStatus, key: str, certificate: str, recovery_count: int, now: datetime) -> None:
    """Record a recovered service as the current one. Call this while its nodes still belong to their attempt."""
    service = status.service
    service.earlier_nodes = [record.name for record in status.service_nodes()] or None
    service.first_public_key = service.first_key
    service.previous_certificate, service.certificate = service.certificate, certificate
    service.public_key, service.recovery_count = key, recovery_count
    service.create_tx_id, service.status = None, None
    service.opened_at = now
    service.approved_loss = None


def abandon_attempt(draft: Draft, why: str, *, discards_service: bool = False) -> None:
    """End an attempt that is no longer needed or wanted, and stop its nodes."""
    attempt = draft.attempt
    _end(draft, AttemptResult.ABANDONED, why, _data_loss(draft), discards_service=discards_service)
    draft.add(
        Event(EventReason.RECOVERY_ABANDONED, join_sentences(f"Recovery attempt {attempt.number} was abandoned.", why))
    )


def supersede_attempt(draft: Draft, why: str, *, discards_service: bool = False) -> None:
    """End an attempt that cannot succeed, so that another one begins."""
    attempt = draft.attempt
    _end(draft, AttemptResult.SUPERSEDED, why, _data_loss(draft), discards_service=discards_service)
    draft.add(
        Event(
            EventReason.RECOVERY_SUPERSEDED,
            join_sentences(f"Recovery attempt {attempt.number} is replaced by a new attempt.", why),
            warning=True,
        )
    )


def complete_attempt(draft: Draft) -> None:
    """Replace the service with the recovered one, which is now open, and make its ledgers the current ones."""
    attempt, winner = draft.attempt, draft.winner
    status = draft.status
    continued = {volume.name for volume in status.volumes if is_continued_by_winner(draft, volume)}
    data_loss = _data_loss(draft)  # It depends on the old service's mark and on the promotion, which are cleared below.
    attempt.timeline.open_at = draft.now
    _replace_service(status, winner.public_key, winner.service_certificate, winner.recovery_count, draft.now)
    status.service.previous_certificate = attempt.base_certificate
    status.service.create_tx_id, status.service.status = winner.create_tx_id, ServiceState.OPEN.value
    if attempt.approved_loss:
        status.service.approved_loss = join_sentences(
            f"The service was recovered up to transaction {winner.tx_id}, and {attempt.approver.lower()} approved the "
            "possible loss of later transactions. Later views and TxIDs may be reused with different content.",
            *attempt.approved_loss,
        )
    if attempt.start is not None:  # An automatic recovery must not end the report before anyone has read it.
        status.service.exposed_to = None
    status.configuration, status.high_water_mark = attempt.network, None
    status.quorum = QuorumStatus()
    status.join_failures, status.unknown_nodes = None, None
    status.adopted = None
    if status.archive is not None and status.archive.promotion is not None and not status.is_unclaimed:
        status.archive.promotion, status.archive.tx_id = None, winner.tx_id
    status.recoveries += 1
    candidate = next(c for c in attempt.candidates if c.volume == winner.volume)
    volume = status.volume(winner.volume)
    if volume is not None and candidate.generation is not None:
        volume.lineage = [*candidate.lineage, candidate.generation]
        volume.service = winner.public_key
    status.prior_networks = []
    for other in status.volumes:
        other.continued_by = winner.public_key if other.name in continued else None
        if attempt.approved_loss and may_hold_later_service(attempt, other):
            other.kept_generations = also_kept(other, other.possibly_opened)
        other.possibly_opened = []
    for record in status.nodes:
        if record.attempt == attempt.number and record.stop is None:
            record.attempt = None
    _end(
        draft,
        AttemptResult.SUCCEEDED,
        f"The service was recovered up to transaction {winner.tx_id} from volume {winner.volume}.",
        data_loss,
    )
    draft.add(
        Event(
            EventReason.RECOVERY_SUCCEEDED,
            f"Recovery attempt {attempt.number} succeeded. The service is open, recovered up to transaction "
            f"{winner.tx_id}.",
        )
    )


def _data_loss(context: ReadOnlyContext) -> DataLoss | None:
    if context.attempt.winner is None:
        return None
    return judge_data_loss(context.status, context.attempt)


def _end(
    draft: Draft, result: AttemptResult, message: str, data_loss: DataLoss | None, *, discards_service: bool = False
) -> None:
    """Move the attempt to `status.history` with this result, and stop the nodes that still belong to the attempt.

    A successful attempt stops no running node here, because `complete_attempt` has moved its nodes to the service.
    `discards_service` states that the attempt abandons a recovered service that clients may have used.
    """
    attempt = draft.attempt
    check(attempt.phase, result)
    crash = find_crash(draft) if result is AttemptResult.SUPERSEDED else None
    undecryptable = sorted({*known_undecryptable_seqnos(draft.status), *find_undecryptable_seqnos(draft)})
    for record in draft.status.nodes:
        if record.attempt == attempt.number and record.stop is None:
            draft.stop_node(record, StopReason(result.value), stop_serving=True)
    winner = attempt.winner
    summary = AttemptSummary(
        number=attempt.number,
        result=result,
        message=message,
        winner_volume=winner.volume if winner is not None else None,
        tx_id=winner.tx_id if winner is not None else None,
        service=winner.public_key if winner is not None else None,
        data_loss=data_loss,
        discarded_service=discards_service,
        failed_snapshot=_failed_snapshot_of_winner(draft),
        crash=crash,
        undecryptable_seqnos=undecryptable if undecryptable and result is not AttemptResult.SUCCEEDED else None,
        candidates={c.volume: _describe_result(c) for c in attempt.candidates},
        outcomes={c.volume: CandidateOutcome(result=c.result, tx_id=c.tx_id) for c in attempt.candidates},
        archive_copies=archive_copies(draft.status, attempt) or None,
        approval=attempt.approval,
        start=attempt.start,
        timeline=attempt.timeline,
        ended_at=draft.now,
    )
    draft.status.history = [summary, *draft.status.history][:HISTORY]
    draft.status.attempt = None


def _failed_snapshot_of_winner(context: ReadOnlyContext) -> int | None:
    """Return the seqno of the snapshot that the winner started from, if CCF then failed or joiners got none.

    The snapshot may have caused the failure, so the next attempt avoids it. Return None if the node was killed from
    outside, which also explains why its joiners got no snapshot. Also return None if CCF named a later entry as the
    cause, because only a snapshot can skip such an entry.
    """
    attempt = context.attempt
    record = context.status.node(attempt.winner.node) if attempt.winner is not None else None
    if record is None or record.ended is None:
        return snapshot_that_joiners_lack(context.status.join_failures, attempt)
    if describe_ccf_failure(record.ended) is None or find_undecryptable_seqnos(context):
        return None
    candidate = attempt.candidate_of(record.name)
    return candidate.snapshot if candidate is not None else None


def _describe_result(candidate: Candidate) -> str:
    result = candidate.result.value if candidate.result is not None else "no result"
    if candidate.tx_id is not None:
        return f"{result} {candidate.tx_id}"
    return f"{result}: {candidate.detail}" if candidate.detail else result


def forget_start(draft: Draft, start: Start, state: DecisionState, message: str) -> None:
    """Cancel a manually started recovery, and change the answer to the decision that started it."""
    draft.status.start = None
    mine = (r for r in draft.status.decisions if r.name == start.decision and r.action in STARTING_ACTIONS)
    if (record := next(mine, None)) is not None:
        record.state, record.message, record.at = state, message, draft.now
