"""The steps that apply what people have decided."""

from __future__ import annotations

from ccf_operator.api.restore_status import Outdated
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import Context
from ccf_operator.domain.decisions.apply import apply_decisions
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.presentation.restore_summary import summarize_stale_status
from ccf_operator.domain.restore.orphaned_volumes import (
    scans_of_orphaned_volumes,
    updated_orphaned_volumes,
)
from ccf_operator.domain.steps.summary import write_summary


def decide_on_outdated_status(context: Context, outdated: Outdated | None, deletion: Deletion | None) -> Plan | None:
    """Of a network whose status is out of date, nothing but what people decide about that.

    The pass ends even where they have just settled it: the records are not up to date yet.
    """
    if outdated is None:
        return None
    apply_decisions_of_people(context)
    if not context.observation.namespace_terminating:
        # What runs tells more than the status, if the operator may ask it: it may be in another namespace by now.
        context.apply(wanted_network_policy(context))
    return write_summary(context, summarize_stale_status(context), deletion)


def apply_decisions_of_people(context: Context) -> None:
    """Apply what people have decided, and find out what they are to decide about volumes that nobody uses."""
    apply_decisions(context)
    context.apply(*scans_of_orphaned_volumes(context))
    context.status.orphaned_volumes = updated_orphaned_volumes(context)
