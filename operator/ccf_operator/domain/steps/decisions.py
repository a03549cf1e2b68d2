"""The steps that apply what people have decided."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.restore_status import OrphanedVolumes, Outdated
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.changes import FinalUpdate, Update
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import ReadOnlyContext, WorkingCopy
from ccf_operator.domain.decisions.apply import apply_decisions
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.presentation.phase_summary import (
    add_deletion_advice,
)
from ccf_operator.domain.presentation.restore_summary import summarize_stale_status
from ccf_operator.domain.restore.orphaned_volumes import (
    scans_of_orphaned_volumes,
    updated_orphaned_volumes,
)
from ccf_operator.domain.steps.summary import Summary, updated_summary


class Orphans(TypedDict):
    """The volumes that nobody uses, for people to decide about."""

    orphaned_volumes: OrphanedVolumes | None


def apply_decisions_of_people(context: ReadOnlyContext) -> Update[NetworkStatus] | None:
    """Apply what people have decided: one that ends an attempt, or adopts volumes, changes nearly all of the status."""
    if not context.observation.decisions and not context.status.decisions:
        return None
    copy = WorkingCopy.over(context)
    apply_decisions(copy)
    return Update(copy.status, copy.changes)


def scan_orphaned_volumes(context: ReadOnlyContext) -> Update[Orphans]:
    """Find out what people are to decide about volumes that nobody uses."""
    scans = list(scans_of_orphaned_volumes(context))
    return Update(Orphans(orphaned_volumes=updated_orphaned_volumes(context)), scans)


def summarize_outdated_status(
    context: ReadOnlyContext, outdated: Outdated | None, deletion: Deletion | None
) -> FinalUpdate[Summary] | None:
    """Of a network whose status is out of date, nothing but what people are to decide about that.

    The pass ends even where they have just settled it: the records are not up to date yet.
    """
    if outdated is None:
        return None
    # What runs tells more than the status, if the operator may ask it: it may be in another namespace by now.
    policy = [] if context.observation.namespace_terminating else [wanted_network_policy(context)]
    summary = updated_summary(context, add_deletion_advice(summarize_stale_status(context), deletion))
    return FinalUpdate(summary.value, [*policy, *summary.changes])
