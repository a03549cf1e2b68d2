"""What may be missing from the ledger that is recovered: all that speaks against it is weighed here.

Nothing is missing when the recovered volumes hold so many members of every configuration that may have been in force
that each of its majorities is represented: then one of them holds every committed transaction. What cannot be excluded
is a `LossAssessment`, which people read as `status.attempt.possibleLoss`; what a person has accepted of it becomes
`status.attempt.approvedLoss`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, Opening, Survey
from ccf_operator.api.node_status import EndEvidence
from ccf_operator.api.spec import Recovery
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.quorum_loss import NodeIds, deciding_minority
from ccf_operator.domain.recovery.data_loss.findings import (
    AttemptNotRead,
    BelowHighWaterMark,
    BeyondPinned,
    CommittedBeside,
    CommittedSince,
    ConfigurationName,
    ConfigurationOrigin,
    ConfigurationsNotReported,
    ConfigurationUnknown,
    DiskDoubt,
    LaterServiceLost,
    LaterServicePossible,
    LossAssessment,
    LossFinding,
    NothingRecovered,
    PriorNetworkOpened,
    TooFewLedgers,
)
from ccf_operator.domain.recovery.next_attempt import volumes_of, wrote_last
from ccf_operator.domain.recovery.ranking import best_candidate, ledger_end, recovered_candidates, surpassed_candidates


def assess_data_loss(status: NetworkStatus, attempt: Attempt, recovery_spec: Recovery) -> LossAssessment:
    """What may be missing from the best candidate's ledger."""
    doubtful = status.prior_network(Opening.DOUBTFUL)
    ledgers = assess_ledgers(
        attempt,
        lambda node: doubt_about_disk(status, recovery_spec, node),
        doubtful.public_key if doubtful is not None else None,
    )
    findings = list(ledgers.findings)
    if status.adopted is not None:
        findings += map(LaterServiceLost, status.adopted.possible_loss)
    if attempt.base_attempt is not None:
        if shows_opening(best_candidate(attempt)):
            findings += committed_beside(status)
        elif findings:
            findings += _openings_shown(attempt)
    return LossAssessment(tuple(findings))


def shows_opening(best: Candidate | None) -> bool:
    """Whether the best ledger shows that its service was opened.

    Another that does, where the best does not, holds an opening on another branch: if nothing can be missing from the
    best, that was never committed; and a service that was not opened cannot be recovered, for it has no shares.
    """
    return best is not None and best.survey is not None and best.survey.opened


def _openings_shown(attempt: Attempt) -> list[PriorNetworkOpened]:
    """Where it is shown that the prior network was opened: to be known before a person gives it up."""
    return [
        PriorNetworkOpened(c.volume, attempt.base_attempt, ledger_end(c))
        for c in recovered_candidates(attempt.candidates)
        if c.survey is not None and c.survey.opened
    ]


# What a service that came back has committed


def committed_since(context: ReadOnlyContext) -> CommittedSince:
    """What the service being recovered has committed since it came back, after the winner was chosen."""
    winner = context.winner
    mark = context.status.high_water_mark
    seen = mark is not None and mark.service == context.attempt.base_service and mark.tx_id > winner.tx_id
    return CommittedSince(winner.tx_id, mark.tx_id if mark is not None and seen else None)


def committed_beside(status: NetworkStatus) -> list[CommittedBeside]:
    """What the service before a prior network has committed since that network was chosen, as far as was seen."""
    prior, mark = status.prior_network(Opening.POSSIBLE), status.high_water_mark
    if prior is None or prior.base_high_water_mark is None:
        return []
    if mark is None or mark.service != status.service.public_key:
        return []
    known = prior.base_high_water_mark
    return [CommittedBeside(known, mark.tx_id)] if mark.tx_id > known else []


# What the ledgers show


def tolerated_volume_losses(context: ReadOnlyContext) -> int | None:
    """How many machines, whichever they are, may still be lost with their volumes before a recovery of the open service
    needs a person's approval.

    Below 0 it would need it now: so many volumes are lacking. None while there is no open service, or one is being
    recovered. A machine that is lost takes all its volumes along: after a power cut they may lack the last writes.
    """
    status = context.status
    if status.attempt is not None or status.service.opened_at is None or status.configuration is None:
        return None
    configurations = (status.configuration.nodes, *status.configuration.pending)
    return min(_spare_machines(_volumes_by_machine(context, it), deciding_minority(len(it))) for it in configurations)


def _volumes_by_machine(context: ReadOnlyContext, nodes: Sequence[str]) -> list[int]:
    """For each machine, how many volumes of these nodes it has that a recovery could count on."""
    found = Counter[str]()
    incomplete = incomplete_volumes(context.status)
    for node, volume in volumes_of(context, set(nodes)).items():
        record = context.status.by_node_id(node)
        # One whose node is not on record takes a person's word in a recovery: nobody knows how that ended.
        if record is None or context.claim(volume) is None or volume in incomplete:
            continue
        if record.ended is None or doubt_about_disk(context.status, context.spec.recovery, node) is None:
            found[record.machine.name if record.machine is not None else volume] += 1
    return list(found.values())


def _spare_machines(volumes: Sequence[int], need: int) -> int:
    """How many machines may go, the fullest first, and leave as many volumes as are needed."""
    spare = sum(volumes) - need
    return spare if spare < 0 else sum(lost <= spare for lost in accumulate(sorted(volumes, reverse=True)))


def incomplete_volumes(status: NetworkStatus) -> set[str]:
    """The volumes whose ledger lacks its beginning: that of a node which was not backfilled yet, and no later one."""
    lacking = (record for record in status.nodes if record.backfill is not None)
    return {record.volume for record in lacking if wrote_last(status, record.volume, record.generation)}


def doubt_about_disk(status: NetworkStatus, recovery_spec: Recovery, node_id: str) -> DiskDoubt | None:
    """Why it is not known that all that a node's process had written is on its volume; None: it is."""
    if recovery_spec.trust_machine_disks:
        return None
    if status.adopted is not None and node_id in status.adopted.disks_kept:
        return None
    record = status.by_node_id(node_id)
    if record is None or record.ended is None:
        return DiskDoubt.END_NOT_SEEN
    match record.ended.evidence:
        case EndEvidence.CONTAINER_TERMINATED:
            return None if record.ended.disk_kept else DiskDoubt.MACHINE_RESTARTED
        case EndEvidence.OUT_OF_SERVICE:
            return DiskDoubt.OUT_OF_SERVICE
        case EndEvidence.MACHINE_DELETED:
            return DiskDoubt.MACHINE_DELETED
        case _:
            return DiskDoubt.END_NOT_SEEN


def assess_ledgers(
    attempt: Attempt, doubt_about: Callable[[str], DiskDoubt | None], unproven_service: str | None = None
) -> LossAssessment:
    """What may be missing as far as the candidates' results tell.

    `doubt_about` tells of a CCF node id why its volume may lack what its process had written last (CCF never syncs its
    ledger, CCF facts §0.20), None where nothing of it can be missing. `unproven_service` is the key of a failed
    attempt's service, where one may have opened.
    """
    ranking, best = recovered_candidates(attempt.candidates), best_candidate(attempt)
    if best is None:
        return LossAssessment((NothingRecovered(attempt.pinned if ranking else None),))
    # What a ledger holds is known once it was read and verified: recovering it tells no more.
    held = {candidate.volume for candidate in (*ranking, *surpassed_candidates(attempt))}
    findings: list[LossFinding] = []
    for name, nodes in configurations_to_cover(attempt):
        at_hand = {node for node in nodes if attempt.node_volumes.get(node) in held}
        findings.extend(find_shortage(name, len(nodes), [doubt_about(node) for node in sorted(at_hand)]))
    findings.extend(_missing_configurations(attempt) if attempt.configuration else [ConfigurationUnknown()])
    findings.extend(_possible_openings(attempt, unproven_service))
    findings.extend(find_loss_below_mark(attempt, best))
    findings.extend(_beyond(best, ranking))
    return LossAssessment(tuple(findings))


def configurations_to_cover(attempt: Attempt) -> list[tuple[ConfigurationName, NodeIds]]:
    """Every configuration that may have been in force: the persisted one, and later ones found in sound ledgers."""
    found: dict[NodeIds, ConfigurationName] = {}
    if attempt.configuration:
        found[frozenset(attempt.configuration)] = ConfigurationName(ConfigurationOrigin.COMMITTED)
    for pending in attempt.pending:
        found.setdefault(frozenset(pending), ConfigurationName(ConfigurationOrigin.PENDING))
    for candidate, survey in sound_surveys(attempt):
        for seqno, nodes in zip(survey.configuration_seqnos, survey.configurations, strict=False):
            if seqno > attempt.configuration_seqno and nodes:
                name = ConfigurationName(ConfigurationOrigin.FOUND, seqno, candidate.volume)
                found.setdefault(frozenset(nodes), name)
    return [(name, nodes) for nodes, name in found.items()]


def sound_surveys(attempt: Attempt) -> Iterator[tuple[Candidate, Survey]]:
    """The surveys of whole ledgers, with their candidates; none of another service."""
    for candidate in attempt.candidates:
        ours = candidate.result is not CandidateResult.WRONG_SERVICE
        if ours and candidate.survey is not None and candidate.survey.sound:
            yield candidate, candidate.survey


def find_shortage(name: ConfigurationName, size: int, at_hand: Sequence[DiskDoubt | None]) -> Iterator[TooFewLedgers]:
    """`at_hand`: of each member whose ledger could be recovered, why that may lack something."""
    need, doubts = deciding_minority(size), Counter(doubt for doubt in at_hand if doubt is not None)
    if len(at_hand) - doubts.total() < need:
        yield TooFewLedgers(name, size, need, len(at_hand), tuple(sorted(doubts.items())))


def _missing_configurations(attempt: Attempt) -> Iterator[ConfigurationsNotReported]:
    """A survey tells of the last few configurations only: one that begins after the known one leaves some out."""
    for candidate, survey in sound_surveys(attempt):
        if min(survey.configuration_seqnos, default=attempt.configuration_seqno + 1) > attempt.configuration_seqno:
            yield ConfigurationsNotReported(candidate.volume)


def _possible_openings(
    attempt: Attempt, unproven_service: str | None
) -> Iterator[LaterServicePossible | AttemptNotRead]:
    """A failed attempt's service that members may have opened unseen, as far as the candidates' volumes tell."""
    for candidate in attempt.candidates:
        if candidate.survey is not None:
            yield from (LaterServicePossible(candidate.volume, why) for why in candidate.survey.possible_later_services)
        elif candidate.possibly_opened:
            yield AttemptNotRead(candidate.volume, unproven_service)


def find_loss_below_mark(attempt: Attempt, best: Candidate) -> Iterator[BelowHighWaterMark]:
    """What was committed stays in every later view: a ledger that lacks its place, or its view, lacks it."""
    if attempt.base_high_water_mark is None:
        return
    mark, end = attempt.base_high_water_mark, ledger_end(best)
    if end < mark or end.seqno < mark.seqno:
        yield BelowHighWaterMark(mark, end)


def _beyond(best: Candidate, ranking: list[Candidate]) -> Iterator[BeyondPinned]:
    """Ledgers that hold more than the pinned one."""
    end = ledger_end(best)
    for other in ranking:
        if ledger_end(other) > end:
            yield BeyondPinned(other.volume, ledger_end(other), best.volume, end)
