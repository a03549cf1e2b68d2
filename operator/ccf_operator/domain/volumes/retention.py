"""Decides which earlier generations a scrub may remove from a volume (rule 21)."""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import Retention, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ScrubVolume
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.volumes.scrub_results import farthest_verified


def scrub_with_removals(
    context: ReadOnlyContext, record: NodeRecord, *, whole: bool, removes_generations: bool = False
) -> ScrubVolume:
    """Return a scrub that also removes unneeded files afterward.

    With `removes_generations`, a full scrub removes generations according to the retention policy. From the other
    unneeded generations, it removes only the snapshots, and only if an earlier scrubber saw snapshots there. The reason
    is that the kubelet creates any missing directory that it must mount, which would make a generation that no node
    used look as if a node had claimed it.
    """
    remove = superseded_generations(context.status, context.spec.storage, record) if removes_generations else ()

    volume = context.status.volume(record.volume)
    with_snapshots = _seen_with_snapshots(volume.check if volume is not None else None)
    unneeded = unneeded_generations(context.status, record)
    prune = tuple(number for number in unneeded if number in with_snapshots and number not in remove)

    # A ledger that lost its newest files looks intact, so the scrubber must find all that was verified before.
    at_least = farthest_verified(volume.check) if volume is not None and (remove or prune) else None
    return ScrubVolume(node=record.name, whole=whole, remove=remove, prune=prune, at_least=at_least)


def _seen_with_snapshots(check: LedgerCheck | None) -> set[int]:
    """Return the generations whose snapshot directories the last scrub saw, even if it ran for an earlier node."""
    if check is None:
        return set()
    return {*check.generations_with_snapshots, *([check.generation] if check.snapshots else [])}


def superseded_generations(status: NetworkStatus, storage_spec: Storage, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations to remove from a node's volume under the retention policy."""
    return () if storage_spec.retention is Retention.KEEP_ALL else unneeded_generations(status, record)


def unneeded_generations(status: NetworkStatus, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations older than a node's own that neither its ledger nor any recovery decision needs."""
    volume = status.volume(record.volume)
    if volume is None or record.generation not in volume.lineage:
        return ()  # The node's generation is not the volume's ledger, so it replaces no other generation.
    if uncompared_volumes(status):
        return ()  # A recovery skipped files on some volume, and an older generation may be their only intact copy.
    needed = _needed_generations(status, volume)
    return tuple(number for number in range(record.generation) if number not in needed)


def _needed_generations(status: NetworkStatus, volume: VolumeRecord) -> set[int]:
    """Return the generations of a volume that hold its ledger, or that may hold transactions that its ledger lacks."""
    needed = set(volume.lineage)
    needed.update(volume.possibly_opened)  # A recovered service may have opened there and committed transactions.
    needed.update(reserved.generation for reserved in volume.claimed)  # The status does not know what these hold.
    needed.update(volume.kept_generations or ())  # These may hold transactions that a recovery dropped.
    for prior in status.prior_networks:
        needed.update(prior.lineages.get(volume.name, ()))  # A recovery may still have to continue that service.
    return needed
