"""Finds the PVCs that a switchover left behind, once this site has a later copy of all their transactions (rule 16)."""

from ccf_operator.api.reasons import Reason
from ccf_operator.api.site_status import ArchiveMemory
from ccf_operator.domain.archive.claim import proof_of_ownership
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.standby import working_reports
from ccf_operator.domain.cluster.newer_formats import newer_annotation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, annotation_on, memory_on
from ccf_operator.domain.volumes.surplus import may_list_surplus


def handed_over_volumes(context: ReadOnlyContext) -> set[str]:
    """Return the names of the old PVCs that can be deleted now. Those from before a failover are never among them."""
    status = context.status
    if current_memory(context).handed_over is None or (recoveries := _recoveries_held(context)) is None:
        return set()
    unused = (claim for claim in context.observation.claims.values() if status.volume(claim.name) is None)
    return {claim.name for claim in unused if is_handed_over(claim, current_memory(context), recoveries)}


def _recoveries_held(context: ReadOnlyContext) -> int | None:
    """Return the recovery count of the ledger that all volumes in use have, or None unless the site is healthy."""
    status = context.status
    if status.is_standby:
        reports = working_reports(context)
        is_healthy = status.reason == Reason.FOLLOWING and len(reports) >= context.spec.nodes
    else:
        reports = list(filter(None, [proof_of_ownership(context)]))
        is_healthy = bool(reports) and may_list_surplus(context)
    if not is_healthy or any(report.has_abandoned_branch for report in reports):
        return None  # An abandoned branch can begin before the handover.
    return min(report.recovery_count or 0 for report in reports)


def is_handed_over(claim: ClaimView, current: ArchiveMemory, recoveries: int) -> bool:
    """Return whether a handover included this PVC's ledger, and the same archive now has a later service."""
    ledger = annotation_on(claim)
    memory = memory_on(claim)
    if claim.deleting or ledger is None or memory is None or memory.handed_over is None or newer_annotation(claim):
        return False
    is_same_archive = memory.location == current.location and set(memory.owners) <= set(current.owners)
    if ledger.kept_generations or not is_same_archive:
        return False
    return is_in_handover(claim) and memory.handed_over < recoveries


def is_in_handover(claim: ClaimView) -> bool:
    """Return whether a handover included the latest ledger on this PVC."""
    ledger = annotation_on(claim)
    memory = memory_on(claim)
    if ledger is None or memory is None or memory.handed_over is None:
        return False
    return ledger.recovery_count <= memory.handed_over
