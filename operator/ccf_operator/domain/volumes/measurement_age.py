"""Decides whether the last measurement of a serving node's volume still describes that volume.

A scrub that fails keeps the sizes of the last one that worked, and the volume continues to fill.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import present_check
from ccf_operator.domain.volumes.growth import growth_of
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed

SCRUB_SLACK = timedelta(hours=1)
"""How late a scrub may be after two intervals. Volumes are scrubbed in turn, which can exceed a short interval."""


def is_current(context: ReadOnlyContext, check: LedgerCheck) -> bool:
    """Return whether the sizes in a check come from a recent scrub. One interruption is retried within minutes."""
    has_failed = check.problem is not None or (check.interruptions or 0) > 1
    return not has_failed and not _is_too_old(context, check.at)


def unmeasured_volumes(context: ReadOnlyContext) -> list[str]:
    """Return the volumes of serving nodes whose scrubs fail or are overdue, sorted by name."""
    if not is_scrubbed(context.spec.storage):
        return []
    return sorted({it.volume for it in context.status.live_nodes() if it.serving and _lacks_scrub(context, it)})


def _lacks_scrub(context: ReadOnlyContext, record: NodeRecord) -> bool:
    if (growth := growth_of(context, record)) is not None and growth.may_have_begun_to_fill:
        return True
    if (check := present_check(context.status, record)) is not None:
        return not is_current(context, check)
    return _is_too_old(context, record.joined_at or record.planned_at)


def _is_too_old(context: ReadOnlyContext, at: datetime) -> bool:
    return context.now - at > 2 * context.spec.storage.scrub_interval + SCRUB_SLACK
