"""Describes the network of an attempt that has a winner, so that a later attempt can recover it (rule 14)."""

from __future__ import annotations

from ccf_operator.api.attempt_status import Opening, PriorNetwork
from ccf_operator.api.node_status import Command, NodeRecord, TerminationEvidence
from ccf_operator.api.service_status import Configuration
from ccf_operator.domain.context import ReadOnlyContext


def as_prior_network(context: ReadOnlyContext, opening: Opening) -> PriorNetwork:
    """Return the record of the current attempt's network for `status.priorNetworks`."""
    attempt, winner = context.attempt, context.winner
    started = [record for record in winner_and_joiners(context) if not _never_started(record)]
    return PriorNetwork(
        attempt=attempt.number,
        public_key=winner.public_key,
        certificate=winner.service_certificate,
        recovery_count=winner.recovery_count,
        opening=opening,
        configuration=attempt.network or _configuration_of_winner_alone(context),
        lineages=_lineages(context, started),
        node_volumes=_volumes_by_last_writer(started),
        base_high_water_mark=max(winner.tx_id, attempt.base_high_water_mark or winner.tx_id),
    )


def winner_and_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes of the attempt's network, including those that have terminated."""
    of_attempt = (record for record in context.status.nodes if record.attempt == context.attempt.number)
    return [record for record in of_attempt if record.name == context.winner.node or record.command is Command.JOIN]


def _never_started(record: NodeRecord) -> bool:
    return record.ended is not None and record.ended.evidence is TerminationEvidence.NEVER_STARTED


def _configuration_of_winner_alone(context: ReadOnlyContext) -> Configuration:
    """Return the configuration with which every recovered network starts."""
    winner = context.winner
    record = context.status.node(winner.node)
    nodes = [record.node_id] if record is not None and record.node_id is not None else []
    return Configuration(seqno=0, nodes=nodes, service=winner.public_key, seen_at=winner.chosen_at)


def _lineages(context: ReadOnlyContext, nodes: list[NodeRecord]) -> dict[str, list[int]]:
    """Return the generations that hold the network's ledger, by volume.

    The winner extends the lineage that it recovered. A joiner has the whole ledger in its own generation.
    """
    chosen = next(candidate for candidate in context.attempt.candidates if candidate.volume == context.winner.volume)
    lineages = {chosen.volume: list(chosen.lineage)}
    if chosen.generation is not None:
        lineages[chosen.volume].append(chosen.generation)
    for record in nodes:
        if record.command is Command.JOIN:
            lineages[record.volume] = [record.generation]
    return lineages


def _volumes_by_last_writer(nodes: list[NodeRecord]) -> dict[str, str]:
    """Return the volumes by CCF node ID. If several nodes have used a volume, only the last one counts."""
    last_writers = {record.volume: record.node_id for record in nodes if record.node_id is not None}
    return {node_id: volume for volume, node_id in last_writers.items()}
