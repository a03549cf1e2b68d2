"""Claims that are to grow: `spec.storage.size` was raised after they were made.

Only Kubernetes can say whether a claim may: its admission refuses the change where the storage class does not allow
expansion, so the operator reads no storage classes. No claim ever shrinks.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ExpandClaim
from ccf_operator.domain.observation import ClaimView, RefusedEffect
from ccf_operator.model.quantities import to_bytes


@dataclass(frozen=True)
class Expansion:
    """A claim whose volume is smaller than the spec says. `refusal`: why it stays so."""

    volume: str
    capacity: str
    refusal: RefusedEffect | None = None
    problem: str | None = None
    """What the storage driver or a kubelet has against it, in their words."""


def expansion_changes(context: ReadOnlyContext) -> Iterator[ExpandClaim]:
    """Ask for the size of the spec, for each claim that has not been given it."""
    wanted = to_bytes(context.spec.storage.size)
    for claim in _too_small(context):
        requested = to_bytes(claim.requested)
        if wanted is not None and requested is not None and requested < wanted:
            yield ExpandClaim(volume=claim.name, uid=claim.uid, size=context.spec.storage.size)


def pending_expansions(context: ReadOnlyContext) -> tuple[Expansion, ...]:
    """The claims that are to grow and have not yet, by name.

    The volume of a node that has ended is left out once its claim asks for enough: its file system grows when the next
    node mounts it.
    """
    live = {record.volume for record in context.status.live_nodes()}
    wanted = to_bytes(context.spec.storage.size) or 0
    found = []
    for claim in _too_small(context):
        if claim.name in live or (to_bytes(claim.requested) or 0) < wanted:
            refusal = context.observation.refusal(ExpandClaim, of=claim.name)
            found.append(Expansion(claim.name, claim.capacity, refusal, claim.expansion_problem))
    return tuple(sorted(found, key=lambda one: one.volume))


def grown_volumes(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Volumes that are as large as the spec asks for now: where a node had no room, another is tried."""
    wanted = to_bytes(context.spec.storage.size)
    if wanted is None or not _may_expand(context):
        return
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        capacity = to_bytes(claim.capacity) if claim is not None else None
        if capacity is not None and capacity >= wanted:
            yield volume


def is_of_another_class(context: ReadOnlyContext, volume: str) -> bool:
    """Whether the spec names another storage class than a volume has.

    Not of one that was made, or found, while the spec named that class: where a webhook changes the class,
    the next would be no better.
    """
    wanted, claim, known = context.spec.storage.storage_class_name, context.claim(volume), context.status.volume(volume)
    if wanted is None or claim is None or known is None or claim.storage_class in (None, wanted):
        return False
    return known.storage_class not in (None, wanted)


def _too_small(context: ReadOnlyContext) -> Iterator[ClaimView]:
    """Bound claims of the network whose volumes are smaller than the spec says."""
    wanted = to_bytes(context.spec.storage.size)
    if wanted is None or not _may_expand(context):
        return
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        if claim is None or claim.deleting or claim.phase != "Bound" or _is_left_behind(context, volume):
            continue
        capacity = to_bytes(claim.capacity)
        if capacity is not None and capacity < wanted:
            yield claim


def _is_left_behind(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Whether a volume is kept for its ledger alone: where it cannot grow, its node was perhaps replaced for just that.

    Not in a recovery, which may need room on any volume, nor one on which nodes could not start: it is tried again.
    """
    if context.status.attempt is not None or any(
        record.volume == volume.name for record in context.status.live_nodes()
    ):
        return False
    return (volume.set_aside is not None and volume.unstarted == 0) or is_of_another_class(context, volume.name)


def _may_expand(context: ReadOnlyContext) -> bool:
    """Until there is a service, a corrected spec has the first volume made anew."""
    return context.status.service.public_key is not None and not context.observation.namespace_terminating
