"""Finds the PVCs of a replaced site that may hold the only copy of lost transactions (rule 16).

A superseded network still records its volumes in the status. A standby does not, so only their annotations remain.
"""

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.archive.handed_over_volumes import is_in_handover
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, annotation_on
from ccf_operator.domain.volumes.dropped import kept_after_reuse
from ccf_operator.model.labels import VOLUME_ANNOTATION


def kept_volumes(context: ReadOnlyContext) -> dict[str, list[int]]:
    """Return the generations that may hold lost transactions, by PVC name. The list is empty if they are unknown."""
    kept = {}
    for name, claim in sorted(context.observation.claims.items()):
        record = context.status.volume(name)
        generations = _recorded_generations(context, record) if record is not None else _annotated_generations(claim)
        if generations is not None and not claim.deleting:
            kept[name] = generations
    return kept


def _recorded_generations(context: ReadOnlyContext, volume: VolumeRecord) -> list[int] | None:
    """Return the generations to keep on a volume in the status, or None if it has none."""
    if context.site.handed_over:  # The other site has all but what an earlier recovery dropped.
        return kept_after_reuse(volume, context.status.service.public_key)
    reserved = (one.generation for one in volume.claimed)
    return sorted({*volume.lineage, *(volume.kept_generations or ()), *volume.possibly_opened, *reserved}) or None


def _annotated_generations(claim: ClaimView) -> list[int] | None:
    """Return the generations to keep on a PVC that the status does not list, or None if it has none."""
    if VOLUME_ANNOTATION not in claim.annotations:
        return None
    ledger = annotation_on(claim)
    if ledger is None:
        return []
    if is_in_handover(claim):
        return ledger.kept_generations or None
    if not ledger.final:  # A later generation may hold a service that the annotation does not record.
        return []
    return sorted({*ledger.lineage, *(ledger.kept_generations or ())})
