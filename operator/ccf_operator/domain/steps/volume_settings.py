"""Steps that record from which storage settings each PVC comes, and end the waits that a larger volume resolves."""

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.cluster.expansion import grown_volumes
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.spec_digests import storage_digest
from ccf_operator.domain.steps import candidate_changes
from ccf_operator.domain.volumes.default_class import volumes_of_former_default


def update_volume_settings(draft: Draft) -> None:
    """Update each volume's `storage` digest. A new node gets an unbound PVC only if that is the digest of the spec."""
    wanted = storage_digest(draft.spec)
    for volume in grown_volumes(draft):
        if volume.storage not in (None, wanted):
            _forget_lack_of_space(draft, volume)
        volume.storage = wanted
    for volume, digest in volumes_of_former_default(draft):
        volume.storage = digest
    for volume in draft.status.volumes:
        if volume.storage_class is None:
            volume.storage_class = draft.spec.storage.storage_class_name or ""


def _forget_lack_of_space(draft: Draft, volume: VolumeRecord) -> None:
    """Retry what failed on a volume that has just grown, and stop reporting the space that it lacked."""
    status = draft.status
    for candidate in status.attempt.candidates if status.attempt is not None and status.attempt.winner is None else ():
        if candidate.volume == volume.name:
            candidate.missing_bytes = None
            if candidate.retry_at is not None:
                candidate_changes.restart(candidate, "The volume has grown, so the operator retries.", draft.now)
    if (failures := status.join_failures) is not None and failures.full_volume == volume.name:
        failures.full_volume = failures.missing_bytes = None
    for record in status.nodes_on_volume(volume.name):
        if record.backfill is not None and record.backfill.no_room:
            record.backfill = record.backfill.model_copy(update={"failed_at": None})
