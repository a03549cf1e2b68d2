"""This module ensures that node, volume, generation and attempt numbers are never reused, even after status loss."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.status import Counters, NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.model import names

GAP = 100
"""How many numbers to skip when some used numbers may be unknown, as with a lost status or an unreadable volume."""


def counters_above_records(context: ReadOnlyContext) -> Counters:
    """Return the counters, raised above every number in the status records.

    A counter can be too low only if someone edited the status. Other numbers may then have been used without a record,
    so the counter is set `GAP` above the highest recorded number.
    """
    status, counters, observation = context.status, context.status.counters, context.observation
    nodes = (names.node_counter(record.name, observation.name, observation.uid) for record in status.nodes)
    volumes = (names.volume_counter(record.name, observation.name, observation.uid) for record in status.volumes)
    attempts = [*(past.number for past in status.history), *([status.attempt.number] if status.attempt else [])]
    return counters.model_copy(
        update={
            "next_node": _above(counters.next_node, nodes),
            "next_volume": _above(counters.next_volume, volumes),
            "next_attempt": _above(counters.next_attempt, attempts),
        }
    )


def counters_above_all_seen(context: ReadOnlyContext) -> Counters:
    """Return the counters, raised above every number that appears in an object name or a PVC annotation."""
    observation, counters = context.observation, context.status.counters
    volumes = [names.volume_counter(name, observation.name, observation.uid) for name in observation.claims]
    nodes = [
        names.node_counter(name, observation.name, observation.uid)
        for name in (*observation.pods, *observation.config_maps)
    ]
    greatest = max((number for number in (*volumes, *nodes) if number is not None), default=-1)
    shown = greatest + GAP if greatest >= min(counters.next_node, counters.next_volume) else 0
    annotated = [
        annotation for claim in observation.claims.values() if (annotation := annotation_on(claim)) is not None
    ]
    own = [annotation for annotation in annotated if annotation.network_uid == observation.uid]
    return counters.model_copy(
        update={
            "next_node": max(counters.next_node, shown, *(annotation.next_node or 0 for annotation in own)),
            "next_volume": max(counters.next_volume, shown, *(annotation.next_volume or 0 for annotation in own)),
        }
    )


def generation_above_records(status: NetworkStatus, volume: VolumeRecord) -> int:
    """Return a volume's next generation, raised above every generation in the status records."""
    written = (record.generation for record in status.nodes_on_volume(volume.name))
    return _above(volume.next_generation, [*written, *volume.lineage, *volume.possibly_opened])


def generation_above_all_seen(context: ReadOnlyContext, volume: VolumeRecord) -> int:
    """Return a volume's next generation, raised above those that `stage` found and those in the PVC annotation."""
    annotation = annotation_on(claim) if (claim := context.claim(volume.name)) is not None else None
    generations = [*annotation.lineage, (annotation.next_generation or 0) - 1] if annotation is not None else []
    return _above(volume.next_generation, [*(claimed.generation for claimed in volume.claimed), *generations])


def _above(known: int, used: Iterable[int | None]) -> int:
    greatest = max((number for number in used if number is not None), default=-1)
    return known if known > greatest else greatest + GAP
