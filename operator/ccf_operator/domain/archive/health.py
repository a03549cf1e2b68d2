"""Derives the status and the metrics of a CCFArchive from its network and from the reports of its pods."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.archive import ArchiveCondition, ArchiveReason, CCFArchiveSpec, CCFArchiveStatus
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.restore_status import SearchResult
from ccf_operator.api.site_status import SiteRole
from ccf_operator.api.spec import AccessMode
from ccf_operator.api.status import Condition, NetworkStatus, transition_time
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.archiver import has_service_to_archive
from ccf_operator.domain.archive.foreign_owner import describe_foreign_owner
from ccf_operator.domain.archive.pods import final_report
from ccf_operator.domain.archive.standby import (
    describe_handover,
    describe_silence,
    describe_vacancy,
    latest_ownership,
    name_conflict,
    reported_silence,
)
from ccf_operator.domain.archive.store_access import RETRIES, describe_repair
from ccf_operator.domain.clock.future_times import without_future_times
from ccf_operator.domain.helper_pods.outcome import describe_exit
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.names import STAGE_PORT

TOLERATED_LAG = timedelta(seconds=30)
"""The lag, in addition to `spec.interval`, up to which an archive is Ready."""
START_DEADLINE = timedelta(minutes=10)
"""How long a network, a report or an active site may be missing before the archive is Stalled."""

ARCHIVE_METRICS = {
    "ccf_archive_lag_seconds": "How long a transaction has been waiting to be archived, or to be applied by a standby",
    "ccf_archive_seqno": "Seqno of the last archived transaction, or of the last one that a standby has applied",
    "ccf_archive_failing": "Whether the CCFArchive has the Stalled condition (1) or not (0)",
}

_READY = (ArchiveReason.ARCHIVING, ArchiveReason.FOLLOWING)


@dataclass(frozen=True)
class ArchiveFacts:
    """What is known about a CCFArchive. `status` is its previous status, and `older` another archive that applies."""

    now: datetime
    generation: int
    spec: CCFArchiveSpec
    status: CCFArchiveStatus
    older: str | None
    network: NetworkStatus | None
    access_mode: AccessMode | None
    pods: Sequence[PodView]
    reports: Mapping[str, ArchiveReport]

    @property
    def role(self) -> SiteRole:
        """The role of the network."""
        return self.network.archive.role if self.network and self.network.archive else SiteRole.ACTIVE


def archive_status(facts: ArchiveFacts) -> CCFArchiveStatus:
    """Return the new status. It keeps the last known TxID while no pod reports one."""
    facts = replace(facts, status=without_future_times(facts.status, facts.now))
    status = _known_to_network(facts).model_copy(update={"lag_seconds": None, "behind_since": None})
    if (unused := _why_unused(facts)) is not None:
        return _with_conditions(facts, status, *unused)

    kind = Kind.ARCHIVER if facts.role is SiteRole.ACTIVE else Kind.FOLLOWER
    pods = [(pod, _report(facts, pod)) for pod in facts.pods if kind_of(pod) is kind and not pod.deleting]
    reports = [report for _, report in pods if report is not None]
    status = _with_reported_position(status, reports)
    problem = _failure_in_network(facts) or _problem(facts, pods)
    if (latest := latest_ownership(reports)) is not None:
        status.active_site = latest.active_site if latest.owner.name else None
        if facts.role is SiteRole.STANDBY:
            problem = problem or _owner_problem(facts, latest)

    since = _behind_since(facts, status, reports, is_working=problem is None)
    lag = facts.now - since
    status.lag_seconds = int(lag.total_seconds())
    status.behind_since = since if status.lag_seconds or problem is not None else None
    reason, message = problem or _judge_progress(facts, reports, status.active_site, lag)
    return _with_conditions(facts, status, reason, message)


def _with_reported_position(status: CCFArchiveStatus, reports: Sequence[ArchiveReport]) -> CCFArchiveStatus:
    """Return the status with the TxID of the pod that is furthest behind, if any pod reports one."""
    ends = [(report.tx_id, report.service or "") for report in reports if report.tx_id is not None]
    if not ends:
        return status
    status = status.model_copy()
    status.tx_id, status.service_key = min(ends)
    status.archived_at = next((report.archived_at for report in reports if report.archived_at), None)
    return status


def _judge_progress(
    facts: ArchiveFacts, reports: Sequence[ArchiveReport], active_site: str | None, lag: timedelta
) -> tuple[str, str]:
    """Return the reason and the message for a site whose pods work."""
    note = next((f" {report.problem}" for report in reports if report.problem), "")
    if facts.role is SiteRole.STANDBY and (silence := reported_silence(reports)) is not None:
        return ArchiveReason.NO_HEARTBEAT, describe_silence(active_site, silence) + note
    if lag > facts.spec.interval + TOLERATED_LAG:
        return ArchiveReason.LAGGING, f"This site is behind. See status.lagSeconds.{note}"
    if facts.role is SiteRole.ACTIVE:
        return ArchiveReason.ARCHIVING, f"This site is writing the archive.{note}"
    return ArchiveReason.FOLLOWING, f"This site is following the archive.{note}"


def _known_to_network(facts: ArchiveFacts) -> CCFArchiveStatus:
    """Return the previous status, with the owner and the end that the network has read itself."""
    status = facts.status.model_copy()
    site = facts.network.archive if facts.network is not None else None
    if site is not None:
        status.active_site = site.active_site or status.active_site
    if site is not None and site.foreign is not None:
        status.tx_id = site.foreign.tx_id
        status.service_key = site.foreign.service
        status.archived_at = site.foreign.archived_at
    return status


def measure_archive(status: CCFArchiveStatus) -> dict[str, float]:
    """Return the values of those `ARCHIVE_METRICS` that are known."""
    values = {
        "ccf_archive_lag_seconds": status.lag_seconds,
        "ccf_archive_seqno": status.tx_id.seqno if status.tx_id is not None else None,
        "ccf_archive_failing": status.condition(HealthCondition.STALLED) is not None,
    }
    return {metric: float(value) for metric, value in values.items() if value is not None}


def _why_unused(facts: ArchiveFacts) -> tuple[str, str] | None:
    network = f"CCFNetwork {facts.spec.network}"
    if facts.older is not None:
        return ArchiveReason.DUPLICATE, f"The older CCFArchive {facts.older} applies to {network}. Delete one of them."
    if facts.network is None:
        return ArchiveReason.NO_NETWORK, f"{network} does not exist in this namespace."
    if facts.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return ArchiveReason.VOLUMES_NOT_SHARED, (
            f"The volumes of {network} are ReadWriteOncePod, so an archiver cannot mount them alongside a node. Use a "
            "network with ReadWriteOnce volumes, or back up to VolumeSnapshots."
        )
    if facts.role is SiteRole.SUPERSEDED:
        return ArchiveReason.SUPERSEDED, f"{describe_foreign_owner(facts.network)} See the status of {network}."
    if facts.network.is_unclaimed:
        not_owned = ArchiveReason.NOT_OWNED, f"{describe_foreign_owner(facts.network)} See the status of {network}."
        return _failure_in_network(facts) or not_owned
    if facts.role is SiteRole.ACTIVE and not has_service_to_archive(facts.network):
        waiting = ArchiveReason.WAITING, f"Archiving starts when the new or recovered service of {network} opens."
        return _failure_in_network(facts) or waiting
    return None


def _failure_in_network(facts: ArchiveFacts) -> tuple[str, str] | None:
    """Return the reason and the message if a takeover, a recovery or a new network cannot use the archive.

    Their pods exit and are replaced, so only the network's status has a lasting record of the failure.
    """
    network = facts.network
    if network is None:
        return None
    if (promotion := network.promotion) is not None and promotion.problem is not None:
        return _describe_failure(facts, promotion.failure or Result.FAILED, promotion.problem)
    claim = network.attempt.claim if network.attempt is not None else None
    if claim is not None and claim.latest_problem is not None:
        return _describe_failure(facts, claim.failure or Result.FAILED, claim.latest_problem)
    for search in network.backup_searches or ():
        if search.archive is not None and search.result is SearchResult.FAILED:
            # A search reports no kind of failure, and a wrong Secret is a likely cause.
            return Result.FAILED, join_sentences(search.message, describe_repair(facts.spec.destination, None))
    return None


def _describe_failure(facts: ArchiveFacts, reason: str, problem: str) -> tuple[str, str]:
    """Return the reason and the message for a failure. A refused login also gets its repair."""
    if reason != Failure.ACCESS_DENIED:
        return reason, problem
    return reason, join_sentences(problem, describe_repair(facts.spec.destination, reason), RETRIES)


def _report(facts: ArchiveFacts, pod: PodView) -> ArchiveReport | None:
    if (ended := pod.scanner.terminated) is None:
        return facts.reports.get(pod.name)
    return final_report(pod) or ArchiveReport(result=Result.FAILED, problem=describe_exit(ended, 300))


def _problem(facts: ArchiveFacts, pods: Sequence[tuple[PodView, ArchiveReport | None]]) -> tuple[str, str] | None:
    """Return the reason and the message if a pod has failed or has no position in the archive yet."""
    for pod, report in pods:
        if report is not None and report.error is not None:
            return _describe_failure(facts, report.failure or report.result, f"Pod {pod.name}: {report.error}")
    for pod, report in pods:
        if report is None and pod.scanner.running:
            return ArchiveReason.STARTING, f"Pod {pod.name} does not respond to the operator on port {STAGE_PORT}."
        if report is None:
            hint = "If this lasts, check that the Secrets in spec.destination exist."
            why = pod.unschedulable or pod.scanner.waiting_message or pod.message or hint
            return ArchiveReason.STARTING, f"Pod {pod.name} is not running. {why}"
        if report.tx_id is None:
            is_empty = report.ownership is None and facts.role is SiteRole.STANDBY
            state = "No archive was found at spec.destination." if is_empty else "The first copy is not complete yet."
            return ArchiveReason.LAGGING, f"Pod {pod.name}: {report.problem or state}"
    missing = f"No pod is using the archive. If this persists, see the status of CCFNetwork {facts.spec.network}."
    return None if pods else (ArchiveReason.STARTING, missing)


def _owner_problem(facts: ArchiveFacts, ownership: Ownership) -> tuple[str, str] | None:
    """Return the reason and the message if a standby has no other active site to follow."""
    if ownership.handed_to is not None:
        return ArchiveReason.AWAITING_TAKEOVER, describe_handover(ownership.handed_to)
    if (vacancy := describe_vacancy(ownership, facts.pods[0].owner_uid)) is not None:
        return ArchiveReason.NO_ACTIVE_SITE, vacancy
    conflict = name_conflict(ownership, facts.spec.site, facts.pods[0].owner_uid)
    return (ArchiveReason.DUPLICATE_SITE, conflict) if conflict is not None else None


def _behind_since(
    facts: ArchiveFacts, status: CCFArchiveStatus, reports: Sequence[ArchiveReport], *, is_working: bool
) -> datetime:
    """Return the start of the lag. A pod knows neither its predecessor's lag nor the commits that its node lacks."""
    reported = max([0, *(report.lag_seconds or 0 for report in reports)])
    since = facts.now - timedelta(seconds=min(reported, 1e9))  # A wrong report must not overflow the date.
    mark = facts.network.high_water_mark if facts.network is not None and facts.role is SiteRole.ACTIVE else None
    if mark is not None and status.tx_id is not None and status.tx_id < mark.tx_id:
        since = min(since, mark.seen_at)
        is_working &= status.tx_id != facts.status.tx_id
    return since if is_working else min(since, facts.status.behind_since or since)


def _with_conditions(facts: ArchiveFacts, status: CCFArchiveStatus, reason: str, message: str) -> CCFArchiveStatus:
    before, now = facts.status, facts.now
    stalled, was = before.condition(HealthCondition.STALLED), before.condition(ArchiveCondition.READY)
    is_retry = reason == ArchiveReason.STARTING and before.observed_generation == facts.generation
    if is_retry and stalled is not None and stalled.reason != reason and before.behind_since is not None:
        reason, message = stalled.reason, stalled.message  # A failure stays until the next pod reports.
    value = str(reason in _READY)
    since = transition_time(was, value, now)
    conditions = [
        Condition(type=ArchiveCondition.READY, status=value, reason=reason, message=message, last_transition_time=since)
    ]
    is_progressing = reason in (ArchiveReason.WAITING, ArchiveReason.LAGGING)
    if reason in (ArchiveReason.STARTING, ArchiveReason.NO_NETWORK, ArchiveReason.AWAITING_TAKEOVER):
        is_progressing = now - max(since, status.behind_since or since) < START_DEADLINE
    health = HealthCondition.RECONCILING if is_progressing else HealthCondition.STALLED
    return status.model_copy(update={"conditions": conditions}).with_health(
        None if reason in _READY else health.because(reason, message, now), before, facts.generation
    )
