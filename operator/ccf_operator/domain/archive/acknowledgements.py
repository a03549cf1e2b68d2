"""Judges the destination of a switchover by the acknowledgements that the archiver has read.

A standby of release 0.3.0 writes none. Neither does a missing or read-only one, so other evidence must tell them apart.
"""

from datetime import timedelta

from ccf_operator.contract.site_signals import Standbys, StandbyState
from ccf_operator.domain.archive.pods import site_name
from ccf_operator.domain.context import ReadOnlyContext

LIFETIME = timedelta(minutes=1)

_PROBLEMS = {
    StandbyState.BEHIND: "has not caught up with the archive",
    StandbyState.UNUSABLE_IMAGE: "has not shown that its image can recover the service",
}
_ADVICE = "Check that it has spec.standby, is Ready and may write to the bucket. A change takes up to 90 seconds."


def standby_obstacle(context: ReadOnlyContext, standbys: Standbys, to_site: str) -> str | None:
    """Return why a site cannot take over, or None if it can, or if it may run release 0.3.0."""
    fresh = {site for site, entry in standbys.sites.items() if abs(context.now - entry.at) <= LIFETIME}
    if to_site in fresh:
        problem = _PROBLEMS.get(standbys.sites[to_site].state)
        return f"Standby {to_site} {problem}. See its status." if problem else None
    if (stale := standbys.sites.get(to_site)) is not None:
        return f"Standby {to_site} has not acknowledged the archive since {stale.at:%Y-%m-%dT%H:%M:%SZ}. {_ADVICE}"
    missing = f"No standby named {to_site} has acknowledged the archive"
    if others := sorted(fresh - {site_name(context)}):
        return f"{missing}, but {others[0][:63]} has. {_ADVICE}"
    return f"{missing}. {_ADVICE} It also needs operator 0.4.0 or later." if standbys.are_required else None


def standby_warning(context: ReadOnlyContext, to_site: str) -> str | None:
    """Return a warning if a switchover proceeds without an acknowledgement."""
    reports = context.observation.archive_reports.values()
    if any(report.standbys is not None and to_site in report.standbys.sites for report in reports):
        return None
    return (
        f"Warning: site {to_site} has not shown that it can take over, which is expected with operator 0.3.0 or "
        "immutable storage. If it does not exist, is not Ready or cannot write, the service stays down."
    )
