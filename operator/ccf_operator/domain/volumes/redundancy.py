"""Proves that the nodes have every committed transaction of a volume, so that it may be deleted (rule 16)."""

from __future__ import annotations

from itertools import takewhile

from ccf_operator.api.attempt_status import AttemptResult, AttemptSummary, CandidateResult
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.protection.write_check import lacks_ledger


def updated_continuation(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    """Return a volume's `continued_by`. Release 0.3.0 did not set it, but listed every volume in `status.history`."""
    status = context.status
    claim = context.claim(volume.name)
    if status.service.public_key in (volume.service, volume.continued_by) or claim is None:
        return volume.continued_by
    annotation = annotation_on(claim)
    missed = status.service.recovery_count - annotation.recovery_count if annotation is not None else 0
    lossless = takewhile(lambda past: not (past.approval and past.approval.possible_loss), status.history)
    recoveries = [past for past in lossless if past.result is AttemptResult.SUCCEEDED]
    listed = next((count for count, past in enumerate(recoveries, 1) if _has_read(past, volume)), None)
    is_proven = listed == missed and recoveries[0].ended_at == status.service.opened_at
    return status.service.public_key if is_proven else volume.continued_by


def _has_read(past: AttemptSummary, volume: VolumeRecord) -> bool:
    """Return whether an attempt ranked a volume's ledger. With `trustMachineDisks`, an unread one may hold more."""
    outcome = past.outcome(volume.name)
    return outcome is not None and outcome.result in (CandidateResult.RECOVERED, CandidateResult.SURPASSED)


def is_unreferenced(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    return not (volume.possibly_opened or volume.claimed or any(context.status.nodes_on_volume(volume.name)))


def is_redundant(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether the service has every committed transaction on a volume that nothing else needs."""
    is_continued = context.status.service.public_key in (volume.service, volume.continued_by)
    return bool(volume.lineage) and is_continued and not volume.kept_generations and is_unreferenced(context, volume)


def are_nodes_sufficient(context: ReadOnlyContext) -> bool:
    """Return whether the service is healthy, and nothing suggests that its nodes need another copy of the ledger."""
    status = context.status
    nodes = list(status.current_nodes())
    if any((status.attempt, status.start, status.prior_networks, status.outdated, status.deletion)):
        return False
    if status.quorum.verdict is not Verdict.HEALTHY or status.relevant_node_ids() != {node.node_id for node in nodes}:
        return False
    for node in nodes:
        check = present_check(status, node)
        if not node.serves_complete_ledger or node.stop is not None or lacks_ledger(node):
            return False
        if (check and (check.damage or check.problem)) or (len(nodes) == 1 and not (check and check.whole_at)):
            return False
    return len(nodes) >= context.spec.nodes and not uncompared_volumes(status)
