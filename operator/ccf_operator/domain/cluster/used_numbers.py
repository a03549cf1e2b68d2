"""Numbers of nodes, volumes, generations and attempts that were given away: none is given twice, whatever a status has
lost."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.status import Counters, NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import annotation_on
from ccf_operator.model import names

GAP = 100
"""Numbers left out above those seen where what is left may not show all that were given: by a network that has lost its
status, by a volume that does not read."""


def counters_above_records(context: ReadOnlyContext) -> Counters:
    """The counters, above what the records themselves show; those below were edited, and what else was given away is
    not known."""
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
    """The counters, above every number that a name or a claim's annotation shows to have been given away."""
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
    """The next generation of a volume, above what the records show to have been written on it."""
    written = (record.generation for record in status.nodes_on_volume(volume.name))
    return _above(volume.next_generation, [*written, *volume.lineage, *volume.possibly_opened])


def generation_above_all_seen(context: ReadOnlyContext, volume: VolumeRecord) -> int:
    """The next generation of a volume, above what `stage` has found there and what its claim tells of."""
    annotation = annotation_on(claim) if (claim := context.claim(volume.name)) is not None else None
    generations = [*annotation.lineage, (annotation.next_generation or 0) - 1] if annotation is not None else []
    return _above(volume.next_generation, [*(claimed.generation for claimed in volume.claimed), *generations])


def _above(known: int, used: Iterable[int | None]) -> int:
    greatest = max((number for number in used if number is not None), default=-1)
    return known if known > greatest else greatest + GAP
