"""This module expands existing PVCs after `spec.storage.size` is increased.

The operator does not read StorageClasses, because the API server rejects the change if the class does not allow
expansion. A volume never shrinks, but the request of a PVC that has not grown yet follows a corrected size.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ExpandClaim
from ccf_operator.domain.observation import ClaimView, RefusedEffect
from ccf_operator.model.names import standby_volume
from ccf_operator.model.quantities import to_bytes


@dataclass(frozen=True)
class Expansion:
    """A PVC that is smaller than the spec requires. `refusal` is set if the request to expand it was rejected."""

    volume: str
    capacity: str
    refusal: RefusedEffect | None = None
    problem: str | None = None
    """The error that the storage driver or a kubelet reported for the expansion."""


def expansion_changes(context: ReadOnlyContext) -> Iterator[ExpandClaim]:
    """Yield an expansion for each PVC that is smaller than the spec and requests another size."""
    wanted = to_bytes(context.spec.storage.size)
    for claim in _too_small(context):
        requested = to_bytes(claim.requested)
        if wanted is not None and requested is not None and requested != wanted:
            yield ExpandClaim(volume=claim.name, uid=claim.uid, size=context.spec.storage.size)


def pending_expansions(context: ReadOnlyContext) -> tuple[Expansion, ...]:
    """Return the PVCs whose expansion has not finished, sorted by name.

    A PVC without a live node is left out once it requests the right size, because its file system grows only when the
    next node mounts it.
    """
    live = {record.volume for record in context.status.current_nodes()}
    wanted = to_bytes(context.spec.storage.size) or 0
    found = []
    for claim in _too_small(context):
        if claim.name in live or to_bytes(claim.requested) != wanted:
            refusal = context.observation.refusal(ExpandClaim, of=claim.name)
            found.append(Expansion(claim.name, claim.capacity, refusal, claim.expansion_problem))
    return tuple(sorted(found, key=lambda one: one.volume))


def grown_volumes(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Yield the volumes whose capacity has reached the size in the spec.

    The caller records that they match the storage spec, so that a joiner can retry a volume that ran out of disk space.
    """
    wanted = to_bytes(context.spec.storage.size)
    if wanted is None or not _may_expand(context):
        return
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        capacity = to_bytes(claim.capacity) if claim is not None else None
        if capacity is not None and capacity >= wanted:
            yield volume


def is_of_another_class(context: ReadOnlyContext, volume: str) -> bool:
    """Return whether a volume's storage class differs from the one in the spec.

    A volume that was created or adopted while the spec already named the current class does not count. An admission
    webhook may have changed its class, and a replacement volume would then differ too.
    """
    wanted, claim, known = context.spec.storage.storage_class_name, context.claim(volume), context.status.volume(volume)
    if wanted is None or claim is None or known is None or claim.storage_class in (None, wanted):
        return False
    return known.storage_class not in (None, wanted)


def _too_small(context: ReadOnlyContext) -> Iterator[ClaimView]:
    """Yield the network's bound PVCs whose capacity is smaller than the spec requires."""
    wanted = to_bytes(context.spec.storage.size)
    if wanted is None or not _may_expand(context):
        return
    used = [volume.name for volume in context.status.volumes if not _is_left_behind(context, volume)]
    if context.status.is_standby:
        attempt = context.status.counters.next_attempt
        used = [standby_volume(context.name, context.uid, attempt, index) for index in range(context.spec.nodes)]
    for claim in map(context.claim, used):
        if claim is None or claim.deleting or claim.phase != "Bound":
            continue
        capacity = to_bytes(claim.capacity)
        if capacity is not None and capacity < wanted:
            yield claim


def _is_left_behind(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a volume is kept only for its ledger and will get no new node, so that it need not be expanded.

    Its node may have been replaced precisely because the volume cannot expand. This never applies during a recovery,
    which may need space on any volume. It also does not apply to a volume that was set aside because nodes failed to
    start on it, because the operator retries that volume.
    """
    if context.status.attempt is not None or any(
        record.volume == volume.name for record in context.status.live_nodes()
    ):
        return False
    return (volume.set_aside is not None and volume.unstarted == 0) or is_of_another_class(context, volume.name)


def _may_expand(context: ReadOnlyContext) -> bool:
    """Return whether PVCs may be expanded.

    Before the service exists, a spec change recreates the first volume instead.
    """
    has_ledger = context.status.service.public_key is not None or context.status.is_standby
    return has_ledger and not context.observation.namespace_terminating
