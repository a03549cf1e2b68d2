"""Decides which earlier generations a scrub may remove from a volume (rule 21)."""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import Retention, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ScrubVolume
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.volumes.scrub_results import farthest_verified


def scrub_with_removals(context: ReadOnlyContext, record: NodeRecord) -> ScrubVolume:
    """Return a full scrub that also removes unneeded files afterward.

    The scrub removes whole generations according to the retention policy. From the other unneeded generations, it
    removes only the snapshots, and only if an earlier scrubber saw snapshots there. The reason is that the kubelet
    creates any missing directory that it must mount, which would make a generation that no node used look as if a node
    had claimed it.
    """
    volume, check = context.status.volume(record.volume), present_check(context.status, record)
    remove = superseded_generations(context.status, context.spec.storage, record)
    seen = check.generations_with_snapshots if check is not None else ()
    prune = tuple(it for it in unneeded_generations(context.status, record) if it in seen and it not in remove)
    at_least = farthest_verified(volume.check) if volume is not None and (remove or prune) else None
    return ScrubVolume(node=record.name, whole=True, remove=remove, prune=prune, at_least=at_least)


def superseded_generations(status: NetworkStatus, storage_spec: Storage, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations to remove from a node's volume under the retention policy."""
    return () if storage_spec.retention is Retention.KEEP_ALL else unneeded_generations(status, record)


def unneeded_generations(status: NetworkStatus, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations older than a node's own that neither its ledger nor any recovery decision needs."""
    volume = status.volume(record.volume)
    if volume is None or record.generation not in volume.lineage or uncompared_volumes(status):
        return ()
    needed = {*volume.lineage, *volume.possibly_opened, *(one.generation for one in volume.claimed)}
    needed.update(volume.kept_generations or ())
    for prior in status.prior_networks:
        needed.update(prior.lineages.get(volume.name, ()))
    return tuple(number for number in range(record.generation) if number not in needed)
