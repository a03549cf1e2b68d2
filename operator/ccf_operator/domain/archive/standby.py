"""Rules for the volumes of a standby, and for the pods that follow the archive onto them.

A standby's PVCs are named after the attempt that will recover them. They are not in the status, and have no annotation,
until the promotion adopts them. The PVCs alone therefore show that a network with a lost status was a standby.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from functools import partial

from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.site_status import Absence, Promotion, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result, Task
from ccf_operator.contract.site_signals import SILENCE
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.archive.pods import ArchivePod, archive_pod, failure_of, may_follow, site_name
from ccf_operator.domain.archive.readiness import awaits_probe, image_problem, is_probed
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import only_reads
from ccf_operator.domain.volumes.disk_space import VolumeUse
from ccf_operator.model import names
from ccf_operator.model.labels import VOLUME_ANNOTATION


def latest_volume_set(context: ReadOnlyContext) -> tuple[int, bool]:
    """Return the attempt number of the newest standby PVCs, or 0, and whether they still await their promotion."""
    claims = context.observation.claims
    numbers = {name: names.standby_attempt(name, context.name, context.uid) for name in claims}
    latest = max(filter(None, numbers.values()), default=0)
    newest = [claims[name] for name, number in numbers.items() if number == latest]
    were_used = any(VOLUME_ANNOTATION in one.annotations or one.uid in context.status.ignored for one in newest)
    return latest, bool(newest) and not were_used and not any(context.status.volume(it.name) for it in newest)


def has_node_pods(context: ReadOnlyContext) -> bool:
    """Return whether any pod of a CCF node exists, even a terminated one."""
    return any(pod.owner_uid == context.uid and not only_reads(pod) for pod in context.observation.pods.values())


def standby_volumes(context: ReadOnlyContext) -> list[str]:
    """Return the names of the PVCs that follow the archive, one for each future node."""
    if not context.status.is_standby or not may_follow(context) or context.observation.namespace_terminating:
        return []
    attempt = context.status.counters.next_attempt
    return [names.standby_volume(context.name, context.uid, attempt, index) for index in range(context.spec.nodes)]


def followers(context: ReadOnlyContext) -> dict[str, ArchivePod]:
    """Return the followers by volume. A deleted PVC has none, so that Kubernetes removes it and it can be replaced."""
    return {
        volume: _follower(context, volume)
        for volume in standby_volumes(context)
        if (claim := context.claim(volume)) is not None and not claim.deleting
    }


def _follower(context: ReadOnlyContext, volume: str) -> ArchivePod:
    """Describe a follower. A new verdict on the image replaces it, unless that could disturb a takeover."""
    describe = partial(archive_pod, context, Task.FOLLOW, volume=volume, attempt=context.status.counters.next_attempt)
    is_unusable = image_problem(context) is not None
    current = describe(has_unusable_image=is_unusable)
    is_deciding = any(decision.state is None for decision in context.observation.decisions)
    is_just_upgraded = not is_probed(context) and not awaits_probe(context)
    if current.pod is not None or not (is_deciding or context.status.promotion or is_just_upgraded):
        return current
    earlier = describe(has_unusable_image=not is_unusable)
    return earlier if earlier.pod is not None else current


def promotion_pod(context: ReadOnlyContext) -> ArchivePod | None:
    """Return the pod that claims the archive, while a promotion waits for it."""
    status = context.status
    promotion = status.promotion
    if promotion is None or promotion.claimed_at is not None or not may_follow(context):
        return None
    attempt = status.counters.next_attempt
    if promotion.aborted_by is not None:
        return archive_pod(context, Task.CLAIM, only_reads=True, attempt=attempt)
    decision = status.decision(promotion.decision)
    fenced_at = promotion.fenced_at or (decision.at if decision is not None else None)
    epoch = promotion.fenced_epoch
    if epoch is None and site_name(context) is None:  # Without a site, a pod writes only if it has an epoch to end.
        epoch = context.site.epoch
    describe = partial(archive_pod, context, Task.CLAIM, fenced_epoch=epoch, fenced_at=fenced_at)
    # The claim for a serving ledger belongs to no attempt, so it does not stop the next archiver.
    return describe(service=status.service.public_key) if status.is_unclaimed else describe(attempt=attempt)


def finished_volumes(context: ReadOnlyContext, promotion: Promotion) -> dict[str, VolumeAnnotation]:
    """Return the annotations of the volumes whose followers have exited at exactly the claimed end of the archive."""
    assert context.status.archive is not None
    return {
        volume: found
        for volume, one in followers(context).items()
        if one.final is not None and one.final.result is Result.DONE and (found := one.final.annotation) is not None
        if (found.service_key, found.high_water_mark) == (promotion.service, context.status.archive.tx_id)
    }


def host_problem(context: ReadOnlyContext, follower: ArchivePod) -> str | None:
    """Return why a follower's volume seems to have lost its Kubernetes node."""
    pod = follower.pod
    if pod is None or follower.latest is not None or (claim := context.claim(pod.claim or "")) is None:
        return None
    machines = context.observation.machines
    if pod.machine and machines is not None and not (pod.machine in machines and machines[pod.machine].ready):
        return f"PVC {claim.name} is on Kubernetes node {pod.machine}, which is not ready or was deleted."
    is_late = context.now - pod.created_at > context.spec.recovery.start_deadline
    if pod.unschedulable is not None and claim.phase != "Pending" and is_late:
        return f"No Kubernetes node can run the follower of PVC {claim.name}: {pod.unschedulable}"
    return None


def standby_failure(context: ReadOnlyContext, one: ArchivePod) -> str | None:
    """Like `failure_of`, but an archive that allows no standby also counts."""
    if one.latest is None or (ownership := one.latest.ownership) is None:
        return host_problem(context, one) or failure_of(context, one)
    if context.status.promotion is not None:
        return failure_of(context, one)
    if ownership.owner.name is None and context.spec.standby:
        return "The active site's CCFArchive has no spec.site, so no standby can take over."
    if None in (ownership.owner.name, site_name(context)):
        return failure_of(context, one) or "This network runs no service until it takes the archive over."
    if one.latest.is_copy:
        return "The location is a copy, to which the active site has not written. Correct spec.destination."
    return (
        failure_of(context, one)
        or name_conflict(ownership, site_name(context), context.uid)
        or describe_vacancy(ownership, context.uid)
    )


def describe_vacancy(ownership: Ownership, uid: str | None) -> str | None:
    """Return a message if the log shows that no other site writes to a standby's location."""
    if ownership.owner.departure is Absence.MOVED:
        return f"Site {ownership.active_site} has moved the archive. Set spec.destination to its new location."
    if ownership.owner.departure is Absence.STOPPED:
        return f"Site {ownership.active_site} has stopped archiving here. Check its CCFArchive."
    if ownership.owner.uid == uid and ownership.handed_to is None:
        return (
            "This standby was the last site to write to this location. Check spec.destination. If no site runs the "
            "service, fail over, and name this site as the fenced one."
        )
    return None


def name_conflict(ownership: Ownership, site: str | None, uid: str | None) -> str | None:
    """Return a message if another network owns the archive under the name of this standby."""
    if ownership.handed_to is not None or ownership.active_site != site or ownership.owner.uid == uid:
        return None
    return (
        f"Another CCFNetwork owns the archive with the same site name, {site}. If that network is lost, fail over. "
        "Otherwise, recreate this CCFArchive with another spec.site."
    )


def latest_ownership(reports: Iterable[ArchiveReport | None]) -> Ownership | None:
    """Return the newest state of the archive's ownership that any pod reports."""
    return max((one.ownership for one in reports if one and one.ownership), key=lambda it: it.epoch, default=None)


def describe_handover(to_site: str | None) -> str:
    """Describe the time between a handover and the claim of its destination."""
    return f"No site runs the service. It was handed over to site {to_site}, which has not taken over yet."


def working_reports(context: ReadOnlyContext) -> list[ArchiveReport]:
    """Return the reports of the followers that have a verified ledger and no problem."""
    reports = (one.latest for one in followers(context).values() if not standby_failure(context, one))
    return [report for report in reports if report is not None and report.tx_id is not None]


def silent_since(context: ReadOnlyContext) -> datetime | None:
    """Return when the active site last showed that it archives here, if that is more than two minutes ago."""
    return reported_silence(working_reports(context))


def ended_silence(context: ReadOnlyContext, site: SiteStatus) -> datetime | None:
    """Return the start of the latest silence after which the active site's primary has confirmed a quorum."""
    began = site.last_silence
    confirmations = filter(None, (report.served_at for report in working_reports(context)))
    return began if began is not None and any(at > began + SILENCE for at in confirmations) else site.ended_silence


def reported_silence(reports: Iterable[ArchiveReport]) -> datetime | None:
    """Like `silent_since`, for these followers. One is enough, because a new one may not have read the heartbeat."""
    return max((report.silent_since for report in reports if report.silent_since), default=None)


def describe_silence(site: str | None, since: datetime) -> str:
    """Describe an active site whose heartbeat has stopped."""
    return (
        f"Site {site} has not archived here since {since:%Y-%m-%dT%H:%M:%SZ}. It may be down or recovering, or it may "
        "still serve clients while its archive is failing, stopped or moved."
    )


def is_archive_damaged(context: ReadOnlyContext) -> bool:
    """Return whether damage or a wrong location stops every follower that reports."""
    results = {one.latest.result for one in followers(context).values() if one.latest}
    return bool(results) and results <= {Result.DAMAGED, Result.WRONG_ARCHIVE}


def standby_reason(context: ReadOnlyContext) -> Reason:
    """Return the state of a standby. One working follower is enough for a failover."""
    ownership = latest_ownership(one.latest for one in followers(context).values() if not failure_of(context, one))
    if ownership is not None and ownership.handed_to is not None:
        return Reason.AWAITING_TAKEOVER
    if reports := working_reports(context):
        return Reason.NOT_FOLLOWING if reported_silence(reports) else Reason.FOLLOWING
    lacks_site = context.observation.archive is not None and not may_follow(context)
    is_failing = lacks_site or any(standby_failure(context, one) for one in followers(context).values())
    return Reason.NOT_FOLLOWING if is_failing else Reason.AWAITING_ARCHIVE


def archived_versions(context: ReadOnlyContext) -> LedgerVersions | None:
    """Return a standby's `status.service.versions`, which the follower that is furthest ahead reports."""
    furthest = max(
        working_reports(context), key=lambda report: (report.recovery_count or 0, report.tx_id), default=None
    )
    return (furthest.versions if furthest is not None else None) or context.status.service.versions


def followed_volumes(context: ReadOnlyContext) -> dict[str, VolumeUse | None]:
    """Return the disk usage of a standby's volumes, or None for each one whose follower does not report it."""
    reports = {volume: follower.latest for volume, follower in followers(context).items()}
    return {
        volume: VolumeUse(volume, report.free_bytes or 0, report.size_bytes) if report and report.size_bytes else None
        for volume, report in reports.items()
    }
