"""Decides when a network must stop, because the archive belongs to another network or a later service (rule 34)."""

from __future__ import annotations

from ccf_operator.api.service_status import Verdict
from ccf_operator.api.site_status import UNNAMED_SITE, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Result
from ccf_operator.domain.archive.claim import archive_claim_obstacle, archive_claim_pod
from ccf_operator.domain.archive.fetching import has_chosen_ledger
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.pods import final_report, location_of, may_follow, site_name
from ccf_operator.domain.archive.site_changes import GaveWay
from ccf_operator.domain.archive.unclaimed import may_run_unclaimed
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind, kind_of


def find_takeover(context: ReadOnlyContext) -> GaveWay | None:
    """Return the final report of a pod which shows that the recorded service must not run here, and its location.

    The pod of an earlier attempt counts too, unless an administrator has since fenced the owner that it found.
    """
    fenced = context.status.promotion.fenced_epoch if context.status.promotion is not None else None
    for pod in own_pods(context.observation, Kind.HANDOVER, Kind.ARCHIVE_CLAIMER, Kind.ARCHIVER):
        report = final_report(pod)
        if report is None or report.ownership is None or (fenced is not None and report.ownership.epoch <= fenced):
            continue
        is_replaced = report.result is Result.SUPERSEDED and _obeys(context, report)
        is_handed_over = report.result is Result.DONE and kind_of(pod) is Kind.HANDOVER
        if is_replaced or is_handed_over or (report.has_successor and _prefers_successor(context, report)):
            return GaveWay(report, location_of(pod))
    return None


def _obeys(context: ReadOnlyContext, report: ArchiveReport) -> bool:
    """Return whether the network must give way to the other owner in this report."""
    status = context.status
    if may_run_unclaimed(context, report):
        return False
    is_down = status.attempt is not None or status.quorum.verdict is Verdict.LOST
    if status.archive is not None or site_name(context) is not None or is_down:
        return True
    # A serving network without a site stops only if the archive was its own.
    return not {context.uid, *(status.service.inherited_from or ())}.isdisjoint(report.former_owners)


def is_stopped_copy(context: ReadOnlyContext) -> bool:
    """Return whether the network gave way only because its volumes were restored. It has never run their service."""
    return context.status.is_superseded and current_memory(context).stopped_copy == context.uid


def may_leave_archive(context: ReadOnlyContext) -> bool:
    """Return whether a stopped copy may continue at another destination, where its approval warns of a fork."""
    status = context.status
    return is_stopped_copy(context) and status.copied_from is not None and status.promotion is None


def _prefers_successor(context: ReadOnlyContext, report: ArchiveReport) -> bool:
    """Return whether this is the attempt's own claim, and no administrator has chosen the earlier service."""
    if context.status.attempt is None or has_chosen_ledger(context):
        return False
    may_write = may_follow(context) and archive_claim_obstacle(context) is None
    return may_write and archive_claim_pod(context).final == report


def describe_takeover(site: SiteStatus) -> str:
    """Return why a site is superseded."""
    if site.handed_over:
        end = f" up to {site.tx_id}" if site.tx_id is not None else ""
        return f"The service was handed over to site {site.active_site} with all transactions{end}."
    if site.promotion is not None and site.promotion.decision is None:
        return "The archive has a later service than these volumes, so the operator recovers that service instead."
    if site.promotion is not None:
        return f"Decision {site.promotion.decision} takes the archive over, so the operator stops the nodes here."
    owner = (
        f"Site {site.active_site}" if site.active_site not in (None, site.site, UNNAMED_SITE) else "Another CCFNetwork"
    )
    return f"{owner} owns the archive, so running the service here would fork its ledger."
