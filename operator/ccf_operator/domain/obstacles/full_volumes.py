"""Finds the volumes whose lack of disk space is an obstacle."""

from collections.abc import Iterator
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import ExpansionState, Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.failure_log import is_out_of_space, suggests_full_disk
from ccf_operator.domain.cluster.expansion import describe_expansion, expansion_of
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure, found_no_room
from ccf_operator.domain.observation import ClaimView
from ccf_operator.domain.obstacles.tracking import NO_SPACE
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.disk_space import (
    describe_use,
    has_started_since_measured,
    is_measured_without_node,
    volume_use,
)
from ccf_operator.domain.volumes.reuse import unused_volumes
from ccf_operator.domain.volumes.room import missing_room

_TOO_FULL = "The volume has too little free space (ENOSPC)"


def full_volumes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the volumes that lack disk space, each with the state of its expansion if it has one."""
    for source in (_full_candidates, _full_spare_volumes, _full_backfills, _nodes_without_space):
        yield from (_with_expansion(context, found) for found in source(context))


def full_claims_of_candidates(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the PVCs for which it matters whether they can expand. Outside a recovery, a new PVC can replace one."""
    attempt = context.status.attempt
    if attempt is None or attempt.winner is not None:
        return []
    full = {one.object_name for one in context.status.obstacles if one.reason in NO_SPACE}
    claims = (context.claim(one.volume) for one in attempt.candidates if one.volume in full)
    return [claim for claim in claims if claim is not None]


def _fixed_size_volumes(context: ReadOnlyContext) -> set[str]:
    """Return the full volumes of candidates that Kubernetes is known not to expand."""
    fixed = context.observation.fixed_size_claims
    return {claim.name for claim in full_claims_of_candidates(context) if claim.uid in fixed}


def _with_expansion(context: ReadOnlyContext, found: Obstacle) -> Obstacle:
    if found.object_name in _fixed_size_volumes(context):
        return found.model_copy(update={"expansion": ExpansionState.NOT_ALLOWED})
    if (expansion := expansion_of(context, found.object_name)) is None:
        return found
    message = join_sentences(found.message, describe_expansion(expansion))
    return found.model_copy(update={"expansion": expansion.state, "message": message})


def _full_candidates(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the volumes that lack the disk space for a recovery, until a winner is chosen."""
    attempt = context.status.attempt
    for candidate in attempt.candidates if attempt is not None and attempt.winner is None else ():
        if candidate.missing_bytes is not None:
            message = f"{_TOO_FULL}. Recovering its ledger needs {candidate.missing_bytes:,} more bytes."
            yield _too_full(candidate.volume, message, candidate.missing_bytes, context.now)


def _full_spare_volumes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield obstacles for the volumes that are too full for a new node, while the network has too few nodes."""
    if len(context.status.joined_nodes()) >= context.spec.nodes:
        return
    failures = context.status.join_failures
    if failures is not None and failures.full_volume is not None:
        message = f"The volume has no space left (ENOSPC). {failures.message}"
        yield _too_full(failures.full_volume, message, failures.missing_bytes, context.now)
    for volume in unused_volumes(context):
        if (missing := missing_room(context, volume)) > 0:
            message = f"{_TOO_FULL}. A node on it would need {missing:,} more bytes."
            yield _too_full(volume.name, message, missing, context.now)


def _full_backfills(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the volumes of running nodes that lack the disk space for a backfill."""
    for record in context.status.live_nodes():
        if (backfill := record.backfill) is not None and backfill.no_room and record.stop is None:
            message = f"{_TOO_FULL} to backfill the ledger: {backfill.message}"
            yield _too_full(record.volume, message, backfill.missing_bytes, context.now)


def _too_full(volume: str, message: str, missing_bytes: int | None, now: datetime) -> Obstacle:
    return _obstacle(volume, ObstacleReason.VOLUME_TOO_FULL, message, now, missing_bytes)


def _obstacle(volume: str, reason: str, message: str, now: datetime, missing_bytes: int | None = None) -> Obstacle:
    return Obstacle(
        source=ObstacleSource.STORAGE,
        object=f"PersistentVolumeClaim {volume}",
        reason=reason,
        message=message,
        missing_bytes=missing_bytes,
        since=now,
    )


def _nodes_without_space(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield obstacles for the full volumes of candidates and aborted nodes, and nearly full ones of serving nodes."""
    full: dict[str, str] = {}
    for record in context.status.nodes:
        message = (
            _describe_failed_staging(context.status.attempt, record)
            or _describe_failed_write(context.status, record)
            or _describe_measured_shortage(context, record)
        )
        if message is not None:
            full[record.volume] = message
    for name, message in sorted(full.items()):
        yield _obstacle(name, ObstacleReason.VOLUME_FULL, message, context.now)


def _describe_failed_staging(attempt: Attempt | None, record: NodeRecord) -> str | None:
    """Describe a candidate that found no space and did not report how much it lacks, or return None."""
    if attempt is None or attempt.winner is not None or record.ended is None:
        return None
    is_unmeasured = any(one.node == record.name and one.missing_bytes is None for one in attempt.candidates)
    if is_unmeasured and found_no_room(record.ended):
        return f"Node {record.name} found no space left on the volume (ENOSPC)."
    return None


def _describe_failed_write(status: NetworkStatus, record: NodeRecord) -> str | None:
    """Describe a node whose last message suggests a full disk, or return None.

    The operator uses the message only until it has measured the volume. In a recovery, the `stage` init container does.
    """
    volume = status.volume(record.volume)
    if status.attempt is not None or (volume is not None and is_measured_without_node(volume)):
        return None
    message = (record.ended.message or "") if record.ended is not None else ""
    if not _is_in_configuration(status, record) or not suggests_full_disk(message):
        return None
    if is_out_of_space(message):
        return f"Node {record.name} could not write its ledger, because the volume is full (ENOSPC)."
    return f"Node {record.name} could not write its ledger. The volume may be full (ENOSPC), or its disk may be faulty."


def _describe_measured_shortage(context: ReadOnlyContext, record: NodeRecord) -> str | None:
    """Describe a serving or aborted node whose volume was measured as nearly full, or return None."""
    volume = context.status.volume(record.volume)
    if volume is None:
        return None
    use = volume_use(context, volume)
    if use is None or not use.is_nearly_full or has_started_since_measured(record, volume):
        return None
    if record.ended is None:
        return f"The volume will soon be full (ENOSPC). {describe_use(use)}" if record.serving else None
    if describe_ccf_failure(record.ended) is None or not _is_in_configuration(context.status, record):
        return None
    if is_measured_without_node(volume):
        message = f"Node {record.name} aborted, and the volume is out of disk space or inodes (ENOSPC)."
    else:
        message = f"Node {record.name} aborted, probably on a full volume (ENOSPC). This was measured earlier."
    return f"{message} {describe_use(use)}"


def _is_in_configuration(status: NetworkStatus, record: NodeRecord) -> bool:
    return status.configuration is not None and record.node_id in status.configuration.nodes
