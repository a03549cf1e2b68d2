"""Assesses whether committed transactions may be missing from the ledger that is being recovered.

No data is missing if, for every configuration that may have been active, the recovered volumes include a node from each
possible majority. One of those volumes then holds every committed transaction. Any loss that cannot be ruled out
becomes a finding in a `LossAssessment`. Users read the findings in `status.attempt.possibleLoss`, and the ones that an
administrator approved in `status.attempt.approvedLoss`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence, Set
from functools import partial
from itertools import accumulate

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, Opening, Survey
from ccf_operator.api.node_status import TerminationEvidence
from ccf_operator.api.restore_status import WriteRisk
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.quorum.quorum_loss import NodeIds, deciding_minority
from ccf_operator.domain.recovery.data_loss.findings import (
    AttemptNotRead,
    BelowArchive,
    BelowHighWaterMark,
    BeyondPinned,
    CommittedBeside,
    CommittedSince,
    ConfigurationName,
    ConfigurationOrigin,
    ConfigurationsNotReported,
    ConfigurationUnknown,
    DiskDoubt,
    LaterServiceArchived,
    LaterServiceLost,
    LaterServicePossible,
    LossAssessment,
    LossFinding,
    NothingRecovered,
    OpeningMayBeErased,
    OriginalCanOpen,
    PriorNetworkOpened,
    TooFewLedgers,
)
from ccf_operator.domain.recovery.next_attempt import is_latest_generation, volumes_of
from ccf_operator.domain.recovery.ranking import (
    best_candidate,
    ledger_end,
    recovered_candidates,
    replays_undecryptable_entry,
    surpassed_candidates,
)
from ccf_operator.model.txid import TxID


def assess_data_loss(status: NetworkStatus, attempt: Attempt) -> LossAssessment:
    """Return the reasons why committed transactions may be missing from the best candidate's ledger."""
    findings = [*findings_of_ledgers(status, attempt), *find_erased_openings(status, attempt)]
    if _relies_on_archive(status, attempt):
        of_nodes = TooFewLedgers, ConfigurationUnknown, ConfigurationsNotReported
        findings = [one for one in findings if not isinstance(one, of_nodes)]
    if status.adopted is not None:
        findings += map(LaterServiceLost, status.adopted.possible_loss)
    findings += find_unstopped_original(status, attempt)
    if attempt.base_attempt is not None:
        if shows_opening(best_candidate(attempt)):
            findings += committed_beside(status)
        elif findings:
            findings += _openings_shown(attempt)
    return LossAssessment(tuple(findings))


def findings_of_ledgers(status: NetworkStatus, attempt: Attempt) -> Sequence[LossFinding]:
    """Return what the candidates' results show.

    A ledger that cannot be decrypted is usually longer than the pinned one. If the other ledgers rule out a loss
    without it, its additional entries were never committed.
    """
    doubtful = status.prior_network(Opening.DOUBTFUL)
    assess = partial(
        assess_ledgers,
        doubt_about=partial(why_writes_may_be_lost, status),
        unproven_service=doubtful.public_key if doubtful is not None else None,
    )
    if attempt.pinned is not None and attempt.undecryptable_seqnos:
        replaying = [it for it in recovered_candidates(attempt.candidates) if replays_undecryptable_entry(attempt, it)]
        if not assess(after_exclusion(attempt, {it.volume for it in replaying} - {attempt.pinned})).loss_possible:
            return ()
    return assess(attempt).findings


def after_exclusion(attempt: Attempt, volumes: Set[str]) -> Attempt:
    """Return a copy of the attempt as an exclusion of these volumes would leave it."""
    candidates = [
        candidate.model_copy(update={"result": CandidateResult.EXCLUDED}) if candidate.volume in volumes else candidate
        for candidate in attempt.candidates
    ]
    pinned = None if attempt.pinned in volumes else attempt.pinned
    return attempt.model_copy(update={"candidates": candidates, "pinned": pinned})


def _relies_on_archive(status: NetworkStatus, attempt: Attempt) -> bool:
    """Return whether it is enough to reach the archive's end. A site's own volumes need the usual proof."""
    promotion = status.promotion
    adopted = status.adopted
    if promotion is None or promotion.service != attempt.base_service:
        return False
    return promotion.lossless or not (attempt.configuration or (adopted is not None and adopted.backups))


def find_unstopped_original(status: NetworkStatus, attempt: Attempt) -> Iterator[OriginalCanOpen]:
    """Yield a finding if the ledger is a copy, and no reliable claim keeps its original down."""
    promotion = status.promotion
    is_unprotected = promotion is not None and bool(promotion.is_unprotected)
    if (is_unprotected or status.copied_from is not None) and (best := best_candidate(attempt)) is not None:
        yield OriginalCanOpen(ledger_end(best), is_unprotected)


def find_erased_openings(status: NetworkStatus, attempt: Attempt) -> Iterator[OpeningMayBeErased]:
    """Yield the volumes from which a power failure may have erased the opening of a failed attempt's service.

    Members can open a recovered service before they are asked to. Its ledgers rule that out only if they are complete.
    """
    prior = status.prior_network(Opening.DOUBTFUL)
    if prior is None or attempt.base_attempt is not None:
        return
    nodes, read = prior.configuration.nodes, {it.volume for it in attempt.candidates if it.survey is not None}
    # A service whose writes are known to be missing is held closed until an administrator aborts its attempt.
    harmless = (None, DiskDoubt.WRITES_MISSING)
    doubted = [node for node in nodes if why_writes_may_be_lost(status, node) not in harmless]
    if len(nodes) - len(doubted) < deciding_minority(len(nodes)):
        for volume in sorted(read.intersection(map(prior.node_volumes.get, doubted))):
            yield OpeningMayBeErased(volume, prior.public_key)


def shows_opening(best: Candidate | None) -> bool:
    """Return whether the best ledger shows that its service was opened.

    If only another ledger shows the opening, the opening is on another branch. It was never committed, provided that
    nothing can be missing from the best ledger. A service that was never opened cannot be recovered, because it has no
    recovery shares.
    """
    return best is not None and best.survey is not None and best.survey.opened


def _openings_shown(attempt: Attempt) -> list[PriorNetworkOpened]:
    """Return the volumes that show that the prior network was opened.

    An administrator must see them before discarding that network.
    """
    return [
        PriorNetworkOpened(c.volume, attempt.base_attempt, ledger_end(c))
        for c in recovered_candidates(attempt.candidates)
        if c.survey is not None and c.survey.opened
    ]


# Transactions that the old service committed after it returned


def committed_since(context: ReadOnlyContext) -> CommittedSince:
    """Return what the old service has committed since it returned, after the winner was chosen."""
    winner = context.winner
    mark = context.status.high_water_mark
    seen = mark is not None and mark.service == context.attempt.base_service and mark.tx_id > winner.tx_id
    return CommittedSince(winner.tx_id, mark.tx_id if mark is not None and seen else None)


def committed_beside(status: NetworkStatus) -> list[CommittedBeside]:
    """Return what the old service was seen to commit after the winner of a prior network was chosen."""
    prior, mark = status.prior_network(Opening.POSSIBLE), status.high_water_mark
    if prior is None or prior.base_high_water_mark is None:
        return []
    if mark is None or mark.service != status.service.public_key:
        return []
    known = prior.base_high_water_mark
    return [CommittedBeside(known, mark.tx_id)] if mark.tx_id > known else []


# Evidence from the ledgers


def tolerated_volume_losses(context: ReadOnlyContext) -> int | None:
    """Return how many Kubernetes nodes can be lost with their volumes before a recovery requires approval.

    The result holds whichever Kubernetes nodes are lost. A negative result means that a recovery would already require
    approval, and is the number of missing volumes. The result is None if no service is open or a recovery is in
    progress. All volumes of a lost Kubernetes node count as lost, because a power failure can drop their last writes.
    The volume of a node with its own VM never counts, because a recovery must terminate the node first.
    """
    status = context.status
    if status.attempt is not None or status.service.opened_at is None or status.configuration is None:
        return None
    configurations = (status.configuration.nodes, *status.configuration.pending)
    return min(_spare_machines(_volumes_by_machine(context, it), deciding_minority(len(it))) for it in configurations)


def _volumes_by_machine(context: ReadOnlyContext, nodes: Sequence[str]) -> list[int]:
    """Return, for each Kubernetes node, how many volumes of these CCF nodes a recovery could rely on."""
    found = Counter[str]()
    incomplete = incomplete_volumes(context.status)
    for node, volume in volumes_of(context, set(nodes)).items():
        record = context.status.by_node_id(node)
        # Without a node record, it is unknown how the node terminated, so relying on its volume requires approval.
        if record is None or context.claim(volume) is None or volume in incomplete or lacks_ledger(record):
            continue
        if record.own_vm:
            continue
        if record.ended is None or why_writes_may_be_lost(context.status, node) is None:
            found[record.machine.name if record.machine is not None else volume] += 1
    return list(found.values())


def _spare_machines(volumes: Sequence[int], need: int) -> int:
    """Return how many Kubernetes nodes can be lost while `need` volumes remain.

    The Kubernetes nodes with the most volumes are counted first.
    """
    spare = sum(volumes) - need
    return spare if spare < 0 else sum(lost <= spare for lost in accumulate(sorted(volumes, reverse=True)))


def incomplete_volumes(status: NetworkStatus) -> set[str]:
    """Return the volumes that lack the start of the ledger, because their latest node is not backfilled yet."""
    lacking = (record for record in status.nodes if record.backfill is not None)
    return {record.volume for record in lacking if is_latest_generation(status, record.volume, record.generation)}


def had_own_vm(status: NetworkStatus, node_id: str) -> bool:
    """Return whether a node's pod had its own VM. The current spec does not matter, because it may have changed.

    If nothing records how the node ran, assume that it ran like the network's other nodes.
    """
    if (record := status.by_node_id(node_id)) is not None:
        return bool(record.own_vm)
    if status.adopted is not None and node_id in status.adopted.node_volumes:
        return _adopted_risk(status, node_id) is WriteRisk.OWN_VM
    return any(other.own_vm for other in status.nodes)


def doubt_about_runtime(status: NetworkStatus, node_id: str) -> DiskDoubt | None:
    """Return why a node's writes may never have left its pod, or None."""
    if had_own_vm(status, node_id):
        return DiskDoubt.OWN_VM
    record = status.by_node_id(node_id)
    is_missing = lacks_ledger(record) if record is not None else _adopted_risk(status, node_id) is not None
    return DiskDoubt.WRITES_MISSING if is_missing else None


def _adopted_risk(status: NetworkStatus, node_id: str) -> WriteRisk | None:
    return (status.adopted.write_risks or {}).get(node_id) if status.adopted is not None else None


def why_writes_may_be_lost(status: NetworkStatus, node_id: str) -> DiskDoubt | None:
    """Return why a node's last writes may be missing from its volume, or None if they are known to be there."""
    doubt = doubt_about_runtime(status, node_id) or _doubt_about_page_cache(status, node_id)
    return doubt or (DiskDoubt.SINGLE_NODE if may_commit_before_writing(status, node_id) else None)


def may_commit_before_writing(status: NetworkStatus, node_id: str) -> bool:
    """Return whether a node may have reported a commit that it never wrote, because it needed no other node.

    CCF writes in order. If the node's ledger ends with a larger configuration, all such commits were written before it.
    CCF also finishes its writes before it exits normally.
    """
    attempt, known, record = status.attempt, status.configuration, status.by_node_id(node_id)
    has_exited = record is not None and record.ended is not None and record.ended.exit_code == 0
    if has_exited or (status.adopted is not None and node_id in status.adopted.disks_kept):
        return False
    if attempt is None:
        is_alone = known is not None and [node_id] in (known.nodes, *known.pending)
    else:
        own = (survey for it, survey in sound_surveys(attempt) if it.volume == attempt.node_volumes.get(node_id))
        has_grown = any(len(nodes) > 1 for survey in own for nodes in survey.configurations[-1:])
        is_alone = not has_grown and any(nodes == {node_id} for _, nodes in configurations_to_cover(attempt))
    if not is_alone:
        return False
    written = status.service.versions
    reported = record.ccf_version or record.image_version if record is not None else None
    version = version_or_none(reported or (written.newest if written is not None else None))
    return version is None or supports(version, Capability.REPLIES_BEFORE_WRITES)


def _doubt_about_page_cache(status: NetworkStatus, node_id: str) -> DiskDoubt | None:
    if status.adopted is not None and node_id in status.adopted.disks_kept:
        return None
    record = status.by_node_id(node_id)
    if record is None or record.ended is None:
        return DiskDoubt.END_NOT_SEEN
    if record.ended.durable:
        return None
    match record.ended.evidence:
        case TerminationEvidence.CONTAINER_TERMINATED:
            return None if record.ended.disk_kept else DiskDoubt.MACHINE_RESTARTED
        case TerminationEvidence.OUT_OF_SERVICE:
            return DiskDoubt.OUT_OF_SERVICE
        case TerminationEvidence.MACHINE_DELETED:
            return DiskDoubt.MACHINE_DELETED
        case _:
            return DiskDoubt.END_NOT_SEEN


def assess_ledgers(
    attempt: Attempt, doubt_about: Callable[[str], DiskDoubt | None], unproven_service: str | None = None
) -> LossAssessment:
    """Return the possible data loss that the candidates' results show.

    `doubt_about` takes a CCF node ID and returns why that node's last writes may be missing from its volume, or None.
    Writes can be missing because CCF does not sync its open chunk (CCF facts §0.20). `unproven_service` is the key of a
    failed attempt's service that may have been opened.
    """
    ranking, best = recovered_candidates(attempt.candidates), best_candidate(attempt)
    if best is None:
        return LossAssessment((NothingRecovered(attempt.pinned if ranking else None),))
    # The content of a ledger is known once it has been read and verified, even if CCF has not recovered it.
    held = {candidate.volume for candidate in (*ranking, *surpassed_candidates(attempt))}
    findings: list[LossFinding] = []
    for name, nodes in configurations_to_cover(attempt):
        available = {node for node in nodes if attempt.node_volumes.get(node) in held}
        findings.extend(find_shortage(name, len(nodes), [doubt_about(node) for node in sorted(available)]))
    findings.extend(_missing_configurations(attempt) if attempt.configuration else [ConfigurationUnknown()])
    findings.extend(_possible_openings(attempt, unproven_service))
    findings.extend(find_loss_below_mark(attempt, best))
    findings.extend(_ledgers_beyond_pinned(best, ranking))
    findings.extend(find_loss_below_archive(attempt))
    if attempt.claim is not None and attempt.claim.later_service is not None:
        findings.append(LaterServiceArchived(attempt.claim.later_service))
    return LossAssessment(tuple(findings))


def configurations_to_cover(attempt: Attempt) -> list[tuple[ConfigurationName, NodeIds]]:
    """Return every configuration that may have been active: the recorded ones and later ones in intact ledgers."""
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


def possible_voters(attempt: Attempt) -> set[str]:
    """Return the IDs of the nodes in any configuration that may have been active."""
    return {node for _, nodes in configurations_to_cover(attempt) for node in nodes}


def sound_surveys(attempt: Attempt) -> Iterator[tuple[Candidate, Survey]]:
    """Yield each candidate that has an intact ledger of this service, with its survey."""
    for candidate in attempt.candidates:
        ours = candidate.result is not CandidateResult.WRONG_SERVICE
        if ours and candidate.survey is not None and candidate.survey.sound:
            yield candidate, candidate.survey


def find_shortage(name: ConfigurationName, size: int, available: Sequence[DiskDoubt | None]) -> Iterator[TooFewLedgers]:
    """Yield a finding if too few complete ledgers of a configuration are available.

    `available` has one entry for each node whose ledger was recovered: why it may lack writes, or None.
    """
    need, doubts = deciding_minority(size), Counter(doubt for doubt in available if doubt is not None)
    if len(available) - doubts.total() < need:
        yield TooFewLedgers(name, size, need, len(available), tuple(sorted(doubts.items())))


def _missing_configurations(attempt: Attempt) -> Iterator[ConfigurationsNotReported]:
    """Yield the volumes whose survey may omit a configuration.

    A survey lists only the last few configurations. If its first is newer than the recorded one, there may be a gap.
    """
    for candidate, survey in sound_surveys(attempt):
        if min(survey.configuration_seqnos, default=attempt.configuration_seqno + 1) > attempt.configuration_seqno:
            yield ConfigurationsNotReported(candidate.volume)


def _possible_openings(
    attempt: Attempt, unproven_service: str | None
) -> Iterator[LaterServicePossible | AttemptNotRead]:
    """Yield the volumes that may hold a failed attempt's service that the members opened unobserved."""
    for candidate in attempt.candidates:
        if candidate.survey is not None:
            yield from (LaterServicePossible(candidate.volume, why) for why in candidate.survey.possible_later_services)
        elif candidate.possibly_opened:
            yield AttemptNotRead(candidate.volume, unproven_service)


def find_loss_below_mark(attempt: Attempt, best: Candidate) -> Iterator[BelowHighWaterMark]:
    """Yield a finding if the best ledger ends before the high-water mark."""
    if (mark := attempt.base_high_water_mark) is not None and _lacks(best, mark):
        yield BelowHighWaterMark(mark, ledger_end(best))


def find_loss_below_current_mark(
    status: NetworkStatus, attempt: Attempt, best: Candidate
) -> Iterator[BelowHighWaterMark]:
    """Yield a finding if the best ledger lacks a commit that a surviving node reported after the attempt began."""
    mark = status.high_water_mark
    if mark is not None and mark.service == attempt.base_service and _lacks(best, mark.tx_id):
        yield BelowHighWaterMark(mark.tx_id, ledger_end(best))


def find_loss_below_archive(attempt: Attempt) -> Iterator[BelowArchive]:
    """Yield a finding if no chosen ledger reaches the end of the archive."""
    archived, best = attempt.claim.tx_id if attempt.claim is not None else None, best_candidate(attempt)
    if archived is not None and (best is None or _lacks(best, archived)):
        yield BelowArchive(archived)


def _lacks(best: Candidate, committed: TxID) -> bool:
    """A committed transaction is part of every later view, so a ledger with a lower view or seqno lacks it."""
    return ledger_end(best) < committed or ledger_end(best).seqno < committed.seqno


def _ledgers_beyond_pinned(best: Candidate, ranking: list[Candidate]) -> Iterator[BeyondPinned]:
    """Yield the ledgers that hold more than the pinned one."""
    end = ledger_end(best)
    for other in ranking:
        if ledger_end(other) > end:
            yield BeyondPinned(other.volume, ledger_end(other), best.volume, end)
