"""Rules for the site that a switchover leaves (rule 36).

A switchover is a manually started recovery that ends differently. Once the candidates prove that nothing is missing,
the attempt stops them and hands the best ledger over through the archive. An abort starts an ordinary attempt. The
archive accepts either that attempt's claim or the handover, whichever comes first.
"""

from collections.abc import Iterator
from dataclasses import replace

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.contract.archive import ArchiveReport, Result, Task
from ccf_operator.domain.archive.acknowledgements import standby_obstacle
from ccf_operator.domain.archive.claim import archive_claim_hold
from ccf_operator.domain.archive.leaving import location_to_close
from ccf_operator.domain.archive.pods import ArchivePod, archive_pod, has_moved, site_name
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss
from ccf_operator.domain.recovery.data_loss.sentences import describe_assessment
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.sentences import join_sentences

MAX_LAG_SECONDS = 90
"""The service is down while the handover catches up. This limit is above the longest interval of an archive."""

NEEDS_SITE = "A switchover requires a CCFArchive that sets spec.site."


def switchover_obstacle(context: ReadOnlyContext, to_site: str) -> str | None:
    """Return why the service, its archive or the standby is not ready for a switchover, or None."""
    observation, status = context.observation, context.status
    if observation.archive is None or site_name(context) is None:
        return NEEDS_SITE
    if to_site == site_name(context):
        return f"This is site {to_site}. Name the site of the standby."
    if view_recorded_service(context).primary is None or status.prior_networks:
        return "A switchover requires a service that has a primary and no unresolved recovery."
    if has_moved(context) or location_to_close(context) is not None:
        return "The archive is being moved. Wait until its previous location is closed, which can take 15 minutes."
    for report in _reports_of_working_archivers(context):
        is_current = report.service == status.service.public_key and (report.lag_seconds or 0) <= MAX_LAG_SECONDS
        if is_current and report.standbys is not None:
            return standby_obstacle(context, report.standbys, to_site)
    return f"The archive is not up to date. See the status of CCFArchive {observation.archive.name}."


def _reports_of_working_archivers(context: ReadOnlyContext) -> Iterator[ArchiveReport]:
    for pod in own_pods(context.observation, Kind.ARCHIVER):
        report = context.observation.archive_reports.get(pod.name)
        if report is None or not pod.scanner.running:
            continue  # The last report of a stopped archiver says nothing about the present.
        if report.result is Result.WORKING and not report.problem:
            yield report


def handover_hold(context: ReadOnlyContext) -> AttemptState | None:
    """Return what a switchover waits for once its candidates have results. No approval can replace the proof."""
    if site_name(context) is None:
        return switchover_blocked(NEEDS_SITE)
    if (hold := archive_claim_hold(context)) is not None:
        return hold if hold.reason is Reason.CLAIMING_ARCHIVE else switchover_blocked(hold.message)
    if loss := describe_assessment(assess_data_loss(context.status, context.attempt)):
        return switchover_blocked(join_sentences("Committed transactions may be missing.", *loss))
    return None


def switchover_blocked(why: str) -> AttemptState:
    """Return the state in which an administrator can wait or abort."""
    return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.SWITCHOVER_BLOCKED, why)


def handover_pod(context: ReadOnlyContext) -> ArchivePod:
    """Describe the handover pod. It starts only when no candidate is left whose service the members could open."""
    status, attempt, best = context.status, context.attempt, best_candidate(context.attempt)
    assert best is not None
    found = archive_pod(
        context,
        Task.HANDOVER,
        attempt=attempt.number,
        service=attempt.base_service,
        volume=best.volume,
        generation=best.lineage[-1],
        node_id=next((node for node, volume in attempt.node_volumes.items() if volume == best.volume), None),
        versions=status.service.versions,
        to_site=attempt.to_site,
        tx_id=best.tx_id,
    )
    has_live_candidate = any(record.attempt is not None for record in status.live_nodes())
    may_start = status.quorum.verdict is Verdict.LOST and not has_live_candidate
    return found if may_start else replace(found, wanted=replace(found.wanted, create=None))
