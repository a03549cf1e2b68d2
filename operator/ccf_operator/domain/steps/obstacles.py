"""The step that records what blocks the network, and which of its Kubernetes objects are being deleted."""

from __future__ import annotations

from ccf_operator.domain.cluster.deletions import Deletion, deletion_events
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.obstacles.answer_tracking import updated_unexpected_answers
from ccf_operator.domain.obstacles.sources import find_obstacles, refusal_events
from ccf_operator.domain.obstacles.tracking import updated_obstacles


def update_obstacles(draft: Draft, deletion: Deletion | None) -> None:
    """Record the current obstacles, and add events for the new ones."""
    status = draft.status
    status.unexpected_answers = updated_unexpected_answers(draft)
    draft.add(*deletion_events(status.deletion, deletion))
    status.deletion = deletion.reported() if deletion is not None else None
    draft.add(*refusal_events(draft))
    status.obstacles = updated_obstacles(status.obstacles, find_obstacles(draft))
