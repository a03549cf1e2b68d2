"""Tells which backup a restored volume holds, and whether `spec.restore` still asks for that backup."""

from __future__ import annotations

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, Observation, annotation_on
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import names


def is_for_current_spec(observation: Observation, digest: str | None) -> bool:
    """Return whether a restorer pod or a restored volume with this digest belongs to the current `spec.restore`.

    A previous operator release recorded no digest. Its work is accepted only if the spec has never changed.
    """
    return digest == restore_digest(observation.spec) if digest is not None else observation.generation == 1


def superseded_claim(context: ReadOnlyContext) -> ClaimView | None:
    """Return the network's restored PVC if it awaits a decision, but `spec.restore` has changed since the restore.

    A volume that was adopted is never superseded, even if the status is lost afterwards. Its annotation is then not
    final, or this network has rewritten it.
    """
    status, claim = context.status, context.observation.claims.get(names.restored_volume(context.name, context.uid))
    if claim is None or context.spec.restore is None or claim.uid in status.ignored:
        return None
    if status.volumes or status.service.public_key is not None or status.outdated is not None:
        return None
    annotation = annotation_on(claim)
    if annotation is None or not annotation.final:
        return None
    if annotation.restore_digest is None and annotation.network_uid == context.uid:
        return None
    return None if is_for_current_spec(context.observation, annotation.restore_digest) else claim


def backup_on(context: ReadOnlyContext, claim: ClaimView) -> RestoredBackup | None:
    """Return the backup that a PVC holds, or None if it was not restored or a service has been opened on it since."""
    annotation = annotation_on(claim)
    if annotation is None:
        return None
    if annotation.backup is not None:
        return annotation.backup.model_copy()
    if claim.name != names.restored_volume(context.name, context.uid) or annotation.network_uid == context.uid:
        return None
    # A previous operator release restored this volume, and did not record the backup.
    wanted = context.spec.restore
    if wanted is None or not is_for_current_spec(context.observation, annotation.restore_digest):
        return RestoredBackup(tx_id=annotation.high_water_mark)
    snapshot = wanted.source.volume_snapshot
    return RestoredBackup(
        name=snapshot.name if snapshot is not None else wanted.backup, tx_id=annotation.high_water_mark
    )
