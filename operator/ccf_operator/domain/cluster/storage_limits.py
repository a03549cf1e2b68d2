"""Compares `spec.storage` with what the PVCs have, so that a mistake which never took effect can be corrected."""

from __future__ import annotations

from ccf_operator.api.volume_status import StorageStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView
from ccf_operator.model.quantities import to_bytes


def storage_status(context: ReadOnlyContext) -> StorageStatus | None:
    """Return the values that the CRD's rules compare a changed spec with, or None if no PVC is bound.

    The smallest volume in use sets the minimum size, because the ledger fits on it. With the largest, one PVC that
    reached a mistyped size would force that size on all others. A PVC that got more than it requested counts with its
    request.
    """
    bound = [claim for claim in _claims(context) if claim.phase == "Bound" and to_bytes(claim.capacity) is not None]
    if not bound:
        return None
    live = {record.volume for record in context.status.live_nodes()}
    used = [claim for claim in bound if claim.name in live] or bound
    sizes = [(n, size) for claim in used for size in (claim.capacity, claim.requested) if (n := to_bytes(size))]
    modes = {mode for claim in bound for mode in claim.access_modes}
    return StorageStatus(
        minimum_size=min(sizes, default=(0, "0"))[1], access_mode=min(modes) if len(modes) == 1 else None
    )


def oversized_claims(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the bound PVCs of live nodes that request more than the spec, and whose request cannot be lowered to it.

    Kubernetes lowers a request only to a size above the PVC's capacity.
    """
    wanted, live = to_bytes(context.spec.storage.size) or 0, {record.volume for record in context.status.live_nodes()}
    return [c for c in _requesting_more(context) if c.name in live and (to_bytes(c.capacity) or 0) >= wanted]


def abandoned_claims(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the PVCs that request more than the spec, were never bound, and have no node.

    They hold no data, but count against a ResourceQuota until an administrator deletes them.
    """
    live = {record.volume for record in context.status.live_nodes()}
    unbound = (claim for claim in _requesting_more(context) if claim.phase == "Pending" and claim.volume_name is None)
    return [claim for claim in unbound if claim.name not in live]


def _requesting_more(context: ReadOnlyContext) -> list[ClaimView]:
    wanted = to_bytes(context.spec.storage.size)
    return [claim for claim in _claims(context) if wanted is not None and (to_bytes(claim.requested) or 0) > wanted]


def _claims(context: ReadOnlyContext) -> list[ClaimView]:
    claims = (context.claim(volume.name) for volume in context.status.volumes)
    return [claim for claim in claims if claim is not None and not claim.deleting]
