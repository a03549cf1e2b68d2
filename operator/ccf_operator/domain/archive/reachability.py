"""Notices that a serving site has lost its bucket, because its next recovery would then wait for an administrator."""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.site_status import SiteRole
from ccf_operator.domain.archive.archiver import has_service_to_archive
from ccf_operator.domain.archive.pods import final_report, site_name
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import PodView

WARN_AFTER = timedelta(minutes=15)

_USUAL_START = timedelta(minutes=1)
"""An archiver that is scheduled, but takes longer to start, probably lacks its Secret."""


def unreachable_since(context: ReadOnlyContext) -> datetime | None:
    """Return the new `status.archive.unreachableSince`. It outlasts the replacement of a failing archiver."""
    if site_name(context) is None or not has_service_to_archive(context.status):
        return None
    known = context.site.unreachable_since
    for pod in own_pods(context.observation, Kind.ARCHIVER):
        report = final_report(pod) or context.observation.archive_reports.get(pod.name)
        if report is None:
            if _cannot_start(pod, context.now):
                return known or pod.created_at
        elif report.failure is not None:
            return known or context.now - timedelta(seconds=min(report.lag_seconds or 0, WARN_AFTER.total_seconds()))
        elif report.ownership is not None:
            return None
    return known


def _cannot_start(pod: PodView, now: datetime) -> bool:
    return pod.phase == "Pending" and pod.machine is not None and now - pod.created_at > _USUAL_START


def has_lost_bucket(context: ReadOnlyContext) -> bool:
    """Return whether the bucket has been unusable for long enough to warn."""
    site = context.status.archive
    since = site.unreachable_since if site is not None and site.role is SiteRole.ACTIVE else None
    return since is not None and context.now - since >= WARN_AFTER
