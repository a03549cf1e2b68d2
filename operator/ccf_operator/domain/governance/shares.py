"""Counts the submitted recovery shares from the reports of the members' kubectl plugins.

CCF has no endpoint for this count. It returns the count only in the response to a submitted share (CCF facts §6). The
operator only displays the count and bases no decision on it.
"""

from collections.abc import Iterable, Mapping

from ccf_operator.api.governance_status import SharesStatus
from ccf_operator.domain.observation import ShareReport
from ccf_operator.model.identity import called


def update_shares(
    known: SharesStatus | None, reports: Iterable[ShareReport], threshold: int | None, names: Mapping[str, str]
) -> SharesStatus:
    """Return the new share status. The latest report wins, because CCF discards all shares if one of them is wrong.

    `reports` are the reports for this service that the API server still has. It keeps them only briefly, so `known`
    supplies the previous status. `names` maps member IDs to names.
    """
    known = known or SharesStatus()
    ordered = sorted(reports, key=lambda report: (report.at, report.submitted))
    if not ordered or (known.at is not None and ordered[-1].at < known.at):
        return known.model_copy(update={"threshold": threshold or known.threshold})
    last, members = ordered[-1], _current_submitters(ordered)
    remembered = set(known.reported_by) if known.submitted <= last.submitted else set()
    reported = {called(member, names) for member in members}
    everyone = reported | remembered
    return SharesStatus(
        submitted=last.submitted,
        threshold=threshold or last.threshold,
        reported_by=sorted(everyone if len(everyone) <= last.submitted else reported),
        at=last.at,
    )


def _current_submitters(reports: Iterable[ShareReport]) -> set[str]:
    members: set[str] = set()
    for report in reports:
        if len(members | {report.member}) > report.submitted:
            members = set()  # CCF has discarded the earlier shares.
        members.add(report.member)
    return members
