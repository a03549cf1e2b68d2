"""Rules for a network that runs although another one owns its archive (rule 41).

This happens when a lost cluster is rebuilt. Without volumes, the network creates an empty service. With restored
volumes and no access to the bucket, it opens their service without a claim. Neither writes to the archive, and both
offer a failover.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import ArchiveClaimState
from ccf_operator.api.site_status import Original
from ccf_operator.contract.archive import ArchiveReport, Result
from ccf_operator.contract.site_signals import CLOCK_SKEW
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.pods import final_report, location_digest, location_of
from ccf_operator.domain.archive.site_changes import FoundUnclaimed, NoLongerUnclaimed
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted


def is_empty_network(context: ReadOnlyContext) -> bool:
    """Return whether the network has nothing to keep: its service has never opened, and no volume can be adopted."""
    status = context.status
    if status.service.opened_at is not None or status.is_standby or context.spec.standby:
        return False
    if (found := status.orphaned_volumes) is None:
        return status.service.public_key is not None
    return found.token is not None and not any(volume.service for volume in found.volumes)


def unclaimed_original(context: ReadOnlyContext) -> Original | None:
    """Return what to remember if an administrator has approved the recovery of copied volumes without a claim."""
    attempt = context.status.attempt
    uid = context.status.copied_from
    if uid is None or attempt is None or attempt.winner is None or attempt.approval is None or attempt.claim is None:
        return None
    if attempt.claim.state is ArchiveClaimState.WAIVED:
        return Original(uid=uid, replaced_at=max(attempt.approval.at, attempt.claim.since))
    if attempt.claim.state is ArchiveClaimState.FAILED:
        return Original(uid=uid, replaced_at=attempt.approval.at)
    return None


def may_run_unclaimed(context: ReadOnlyContext, report: ArchiveReport) -> bool:
    """Return whether the network may continue although this report shows another owner."""
    status = context.status
    if not is_dormant_original(context, report):
        return False
    if status.copied_from is None:
        return True
    # Until the members accept the restored service, a takeover is better, because it also ranks the archive.
    return status.attempt is not None and status.attempt.winner is not None and may_have_been_accepted(context)


def is_dormant_original(context: ReadOnlyContext, report: ArchiveReport) -> bool:
    """Return whether the owner is the network that this one has replaced, and has neither claimed nor served since."""
    original = current_memory(context).original
    found = report.ownership
    if original is None or found is None or found.handed_to is not None:
        return False
    if found.owner.uid != original.uid:
        return False
    # The names are compared only the first time, because this network can get a site name later.
    is_same_claim = found.active_site == context.site.name if original.epoch is None else found.epoch <= original.epoch
    if not is_same_claim:
        return False
    signs_of_life = filter(None, (report.claimed_at, report.served_at))
    return all(at <= original.replaced_at + CLOCK_SKEW for at in signs_of_life)


def ownership_news(context: ReadOnlyContext) -> FoundUnclaimed | NoLongerUnclaimed | None:
    """Return how the owner of the archive has changed, for a network that no report has superseded."""
    is_empty = is_empty_network(context)
    was_restored = current_memory(context).original is not None and context.status.copied_from is None
    shown = context.site.unclaimed if context.status.archive is not None else None
    if shown is not None and (shown.location != location_digest(context) or not (is_empty or was_restored)):
        return NoLongerUnclaimed()
    if not (is_empty or was_restored) or context.status.promotion is not None:
        return None
    if (report := _owner_report(context)) is None:
        return None
    if report.tx_id is not None and (is_empty or report.result is Result.SUPERSEDED):
        return FoundUnclaimed(report)
    is_owner = report.result is Result.DONE and report.ownership is not None and was_restored
    return NoLongerUnclaimed(is_owner) if is_owner or shown is not None else None


def _owner_report(context: ReadOnlyContext) -> ArchiveReport | None:
    """Return the result of a claim pod that could read the current destination."""
    answers = (Result.DONE, Result.SUPERSEDED, Result.WRONG_ARCHIVE)
    for pod in own_pods(context.observation, Kind.ARCHIVE_CLAIMER):
        report = final_report(pod)
        if report is not None and report.result in answers and location_of(pod) == location_digest(context):
            return report
    return None
