"""The step that puts on record what is in the way, and what is being deleted underneath the network."""

from __future__ import annotations

from ccf_operator.domain.cluster.deletions import Deletion, deletion_events, find_deletion
from ccf_operator.domain.context import Context
from ccf_operator.domain.presentation.obstacle_sources import find_obstacles, refusal_events
from ccf_operator.domain.presentation.obstacles import (
    updated_obstacles,
)


def update_obstacles(context: Context) -> Deletion | None:
    """Record what is in the way; returns what is being deleted underneath the network, if anything is."""
    status = context.status
    deletion = find_deletion(context)
    context.apply(*deletion_events(status.deletion, deletion))
    status.deletion = deletion.reported() if deletion is not None else None
    context.apply(*refusal_events(context))
    status.obstacles = updated_obstacles(status.obstacles, find_obstacles(context))
    return deletion
