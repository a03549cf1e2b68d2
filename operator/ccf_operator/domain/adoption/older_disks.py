"""Handles disks that are older than the annotations of their PVCs, as after a restore from two backups.

The scan of such a disk finds an earlier service than the annotation names. That service can be recovered, but the
annotated one is then lost. The annotation is the only evidence of that loss, so it stays until a winner is chosen.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ccf_operator.api.restore_status import OrphanedVolumes
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.volume_scan import lacks_annotated_ledger, scanned_ledger
from ccf_operator.domain.observation import ClaimView, Observation, annotation_on


def earlier_ledgers(observation: Observation, claims: Iterable[ClaimView]) -> dict[str, VolumeAnnotation]:
    """Return the ledgers on the older disks among these PVCs, by PVC name."""
    return {claim.name: found for claim in claims if (found := earlier_ledger(observation, claim)) is not None}


def earlier_ledger(observation: Observation, claim: ClaimView) -> VolumeAnnotation | None:
    """Return the ledger that the scan found instead of the annotated one, if it is from earlier in the same history."""
    known, found = annotation_on(claim), scanned_ledger(observation, claim)
    if known is None or found is None or not lacks_annotated_ledger(observation, claim):
        return None
    if not _may_precede(found, known):
        return None
    # The annotation's configuration, writer and high-water mark are not copied, because they describe another service.
    from_annotation = {
        # The network that wrote the annotation owns the restored objects, and is the one that may still run.
        "network_uid": known.network_uid or found.network_uid,
        "copied_from": known.copied_from,
        # No generation that either source knows of may be assigned again.
        "next_generation": max(known.lineage[-1] + 1, known.next_generation or 0, found.next_generation or 0),
        "final": True,
    }
    return found.model_copy(update=from_annotation)


def _may_precede(found: VolumeAnnotation, known: VolumeAnnotation) -> bool:
    """An unrelated ledger means that the PVC has the wrong disk, or that an import has the wrong files."""
    first_keys = {found.first_service_key, known.first_service_key} - {None}
    return found.recovery_count < known.recovery_count and len(first_keys) <= 1


def skipped_services(claims: Iterable[ClaimView], adopted: Mapping[str, VolumeAnnotation]) -> list[str]:
    """Return the keys of the annotated services that are lost if the PVCs are adopted with these ledgers."""
    keys = {
        known.service_key or ""
        for claim in claims
        if (known := annotation_on(claim)) is not None and claim.name in adopted
        if known.service_key != adopted[claim.name].service_key
    }
    return sorted(keys)


def describe_skipped(earlier: str, skipped: Iterable[str]) -> list[str]:
    """Return a warning for each service that the recovery of the `earlier` one loses."""
    return [
        f"If you recover service {earlier[:8]} from the older disks, you lose everything that service {later[:8]} "
        f"committed, and anything else that was committed after the disks were copied. If service "
        f"{later[:8]} still runs anywhere, the recovery forks the ledger."
        for later in skipped
    ]


def describe_loss_of_adoption(found: OrphanedVolumes, volume: str | None) -> list[str]:
    """Return the warnings about older disks for an Adopt decision. Without a volume, it adopts the latest service."""
    named = [one for one in found.volumes if one.service is not None and volume in (None, one.name)]
    if not named:
        return []
    key = max(named, key=lambda one: one.recovery_count or 0).service or ""
    skipped = {one.later_service for one in found.volumes if one.service == key and one.later_service is not None}
    return describe_skipped(key, sorted(skipped))


def is_skipped(status: NetworkStatus, known: VolumeAnnotation) -> bool:
    """Return whether an annotation names a service that the adoption skips, because its disk has an earlier one."""
    return status.adopted is not None and known.service_key in (status.adopted.skipped_services or ())


def is_evidence_of_loss(status: NetworkStatus, known: VolumeAnnotation) -> bool:
    """Return whether an annotation must stay, so that another adoption would name the same loss.

    A winner shows that the loss was approved. After the opening, the annotation would make the status look outdated.
    """
    has_winner = status.attempt is not None and status.attempt.winner is not None
    return is_skipped(status, known) and not has_winner
