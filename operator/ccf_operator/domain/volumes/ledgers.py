"""Reads from the records and their checks which ledger each volume holds, and whether it is intact."""

from __future__ import annotations

import math
from collections.abc import Iterable

from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import check_of, present_check


def spare_volumes(context: ReadOnlyContext) -> list[VolumeRecord]:
    """Return the volumes that hold a ledger of the service but have no node. A candidate or a joiner can reuse them."""
    used, service = {record.volume for record in context.status.live_nodes()}, context.status.service.public_key
    return [
        volume
        for volume in context.status.volumes
        if volume.lineage and service in (volume.service, volume.continued_by) and volume.name not in used
        if (claim := context.claim(volume.name)) is not None and claim.phase == "Bound" and not claim.deleting
    ]


def spare_checks(context: ReadOnlyContext) -> dict[str, LedgerCheck]:
    """Return the checks that were made on spare volumes after their nodes terminated, keyed by volume."""
    checks = {volume.name: check_of(volume, volume.lineage[-1]) for volume in spare_volumes(context)}
    return {name: check for name, check in checks.items() if check is not None and check.without_node}


def damaged_spare_volumes(context: ReadOnlyContext) -> dict[str, str]:
    """Return the damage on spare volumes, keyed by volume.

    Damage that was found while a node used the volume is left out. It was already reported, and it caused that node's
    replacement.
    """
    return {name: check.damage for name, check in spare_checks(context).items() if check.damage is not None}


def damaged_volumes(status: NetworkStatus) -> dict[str, str]:
    """Return the damage in the ledgers of live nodes, keyed by volume."""
    checks = {record.volume: present_check(status, record) for record in status.current_nodes()}
    return {volume: it.damage for volume, it in checks.items() if it is not None and it.damage is not None}


def is_known_damaged(volume: VolumeRecord) -> bool:
    """Return whether a scrubber or a copier found damage in a generation of the ledger on this volume.

    A joiner must not reuse such a ledger, and it may not notice the damage itself. It checks only samples of the files
    that a checkpoint marks as verified, and the pod that found the damage may have left that checkpoint unchanged.
    """
    return volume.check is not None and volume.check.damage is not None and volume.check.generation in volume.lineage


def most_complete_first(status: NetworkStatus, volumes: Iterable[VolumeRecord]) -> list[VolumeRecord]:
    """Sort spare volumes by how little of the service's ledger they lack."""
    attempt = status.attempt
    current = set(map(attempt.node_volumes.get, attempt.configuration)) if attempt is not None else ()

    def completeness(volume: VolumeRecord) -> tuple[float, ...]:
        is_intact = bool(volume.lineage) and not is_known_damaged(volume)
        left_at = volume.left_at.timestamp() if volume.left_at else 0  # Release 0.3.0 did not record it.
        verified = volume.check.up_to.seqno if volume.check and volume.check.up_to else 0
        recency = (math.inf,) if volume.name in current else (left_at, verified)
        return is_intact, volume.service == status.service.public_key, *recency

    return sorted(volumes, key=completeness, reverse=True)
