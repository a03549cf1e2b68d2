"""Recreates deleted PVCs for their original PersistentVolumes. `cluster.claims` verifies them before they are used."""

from collections.abc import Iterator

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.cluster.deletions import volume_on_record
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, RecreateClaim
from ccf_operator.domain.membership.first_node import may_have_served
from ccf_operator.domain.nodes.pod_progress import may_have_started
from ccf_operator.domain.observation import PersistentVolumeView


def claim_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that recreate the deleted PVCs whose PersistentVolumes exist and may hold a ledger."""
    for volume, found in claims_to_recreate(context):
        if volume.name not in context.observation.claims:
            yield RecreateClaim(
                volume=volume.name,
                persistent_volume=found.name,
                storage_class=found.storage_class,
                size=found.capacity,
                access_modes=found.access_modes,
            )


def claims_to_recreate(context: ReadOnlyContext) -> Iterator[tuple[VolumeRecord, PersistentVolumeView]]:
    """Yield each volume that may hold a ledger and whose PVC is gone or terminating, with its PersistentVolume."""
    if context.observation.namespace_terminating:
        return
    for volume in context.status.volumes:
        found, claim = volume_on_record(context.observation, volume), context.observation.claims.get(volume.name)
        if volume.uid is None or (claim is not None and not claim.deleting) or found is None or found.deleting:
            continue
        if _may_hold_ledger(context, volume) and found.claim in (None, (context.namespace, volume.name)):
            yield volume, found


def _may_hold_ledger(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a volume may hold the ledger of a service that was opened.

    A volume gets its lineage only after the operator has seen the service open. The members may have opened it while
    the operator was down, or the status may be old, so until then every volume of a service that may exist counts.
    """
    if volume.lineage or volume.possibly_opened:
        return True
    service = context.status.service
    if service.opened_at is not None:
        return False
    return service.public_key is not None or any(
        may_have_served(record) if record.ended is not None else may_have_started(record, context.pod(record))
        for record in context.status.nodes_on_volume(volume.name)
    )
