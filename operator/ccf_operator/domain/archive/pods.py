"""Describes the pods that write, claim and follow an archive, and reads their reports.

A pod's name depends only on its task and its volume, so a replacement waits until its predecessor is gone.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, KnownArchive, Result, Site, Task, parse_report
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, RunArchivePod
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, own_pod
from ccf_operator.domain.helper_pods.outcome import classify, describe_exit
from ccf_operator.domain.helper_pods.policy import KIND_BY_TASK, kind_of
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.store_location import location
from ccf_operator.model import names
from ccf_operator.model.digests import digest

IDENTITY_RETRY = timedelta(minutes=10)
"""The age at which a pod without access is replaced. Only a new pod gets the changed role of its ServiceAccount."""


@dataclass(frozen=True)
class ArchivePod:
    """A pod to pass to `helper_pod_changes`, and what exists of it. A pod with another order does not count."""

    wanted: WantedPod[Effect]
    pod: PodView | None
    final: ArchiveReport | None
    """The report in the termination message."""
    latest: ArchiveReport | None
    """The final report or else the polled one, which is not authenticated."""

    @property
    def store_failure(self) -> Failure | None:
        """The failure of the object storage in the latest report, if there is one."""
        return self.latest.failure if self.latest is not None else None

    @property
    def done_at(self) -> datetime | None:
        """When the pod completed its task, if it did."""
        if self.pod is None or self.final is None or self.final.result is not Result.DONE:
            return None
        ended = self.pod.scanner.terminated
        return (ended.finished_at if ended is not None else None) or self.pod.created_at


def archive_pod(
    context: ReadOnlyContext,
    task: Task,
    former: CCFArchiveSpec | None = None,
    *,
    only_reads: bool = False,
    **fields: Any,
) -> ArchivePod:
    """Describe a pod of a network that has an archive. `fields` are the task's own fields of `ArchiveOrder`.

    A pod with a `node` runs alongside that node. A pod that ends as Done or Superseded stays until its order changes.
    Any other pod is retried, and is also replaced when its settings or the operator's image change. A claim pod
    that `only_reads` gets no site name, so it checks the owner without claiming. `former` replaces the CCFArchive.
    """
    observation = context.observation
    archive, place, where, settings = _settings(observation, former) if former else context.compute_once(_settings)
    order = ArchiveOrder(
        location=place,
        network=context.name,
        namespace=context.namespace,
        site=Site(uid=context.uid, name=None if only_reads else archive.site),
        interval=archive.interval.total_seconds(),
        former_uids=tuple(context.status.service.inherited_from or ()),
        **fields,
    )
    name = names.archive_pod(context.name, context.uid, task, order.volume)
    text = order.model_dump_json(by_alias=True, exclude_defaults=True)
    # This is not part of `text`, so that what a site learns from a pod does not discard that pod's result.
    order.known = _known_archive(context, order.site, where)
    stable = f"{digest(text)}-{settings}"
    inputs = f"{stable}-{order.known.epoch}@{where}"
    create = RunArchivePod(
        name, task, order.model_dump_json(by_alias=True, exclude_defaults=True), inputs, archive.destination
    )

    pod = own_pod(observation, KIND_BY_TASK[task], name)
    if pod is None or not (pod.spec_digest or "").startswith(digest(text)):
        return ArchivePod(WantedPod(name, create, outdated=pod is not None), None, None, None)
    final = final_report(pod)
    keep = final is not None and final.result in (Result.DONE, Result.SUPERSEDED)
    latest = final or observation.archive_reports.get(name)
    is_denied = place.workload_identity and latest is not None and latest.failure is Failure.ACCESS_DENIED
    needs_epoch = task is Task.ARCHIVE or (latest is not None and latest.result is Result.WRONG_ARCHIVE)
    is_outdated = not (pod.spec_digest or "").startswith(inputs if needs_epoch else stable)
    is_outdated |= is_denied and context.now - pod.created_at > IDENTITY_RETRY
    return ArchivePod(WantedPod(name, create, keep=keep, outdated=is_outdated and not keep), pod, final, latest)


class _Settings(NamedTuple):
    archive: CCFArchiveSpec
    location: Location
    location_digest: str
    pod_digest: str


def _settings(observation: Observation, archive: CCFArchiveSpec | None = None) -> _Settings:
    if archive is None:
        assert observation.archive is not None, "the network must have an archive"
        archive = observation.archive.spec
    spec = observation.spec
    found = location(archive.destination, names.NetworkRef(observation.name, observation.namespace, observation.uid))
    where = digest([found.provider, found.endpoint, found.storage_account, found.bucket, found.prefix])
    inputs = [model.model_dump_json() for model in (archive, spec.pods, *spec.image_pull_secrets)]
    return _Settings(archive, found, where, digest([observation.stage_image, inputs]))


def _known_archive(context: ReadOnlyContext, site: Site, where: str) -> KnownArchive:
    status = context.status
    memory = current_memory(context)
    left_in = next((it.epoch for it in memory.others if it.location == where and site.departure), None)
    has_archived = memory.owned_service is not None or (was_site(context) and not memory.owners)
    is_familiar = bool(memory.owners) and (where == memory.location or left_in is not None)
    return KnownArchive(
        owners=tuple(memory.owners) or original_uids(context),
        epoch=memory.epoch if left_in is None else left_in,
        recovery_count=max(memory.recovery_count, status.service.recovery_count),
        is_familiar=is_familiar or _knows_no_location(context),
        active_site=memory.active_site,
        has_archived=has_archived and (is_familiar or site.departure is None),
    )


def original_uids(context: ReadOnlyContext) -> tuple[str, ...]:
    """Return the networks from which the volumes were restored. They identify an archive that is not remembered."""
    original = current_memory(context).original
    return tuple(filter(None, (context.status.copied_from, original.uid if original is not None else None)))


def _knows_no_location(context: ReadOnlyContext) -> bool:
    """Return whether the network cannot tell an older location from its own, so that it must obey any of them."""
    memory = current_memory(context)
    is_copy_without_memory = context.status.copied_from is not None and not memory.owners
    return is_copy_without_memory or memory.original is not None or not context.status.is_site


def was_site(context: ReadOnlyContext) -> bool:
    """Return whether the spec shows that adopted volumes come from a site. Old or recreated PVCs remember nothing."""
    return context.status.adopted is not None and not context.status.adopted.backups and bool(context.spec.standby)


def location_of(pod: PodView) -> str | None:
    """Return the digest of the location that a pod uses. Release 0.3.0 did not record it."""
    return (pod.spec_digest or "").partition("@")[2] or None


def final_report(pod: PodView) -> ArchiveReport | None:
    """Return the report in a pod's termination message, if it has one."""
    ended = pod.scanner.terminated
    return parse_report(ended.message) if ended is not None else None


def failure_of(context: ReadOnlyContext, found: ArchivePod) -> str | None:
    """Return why a pod cannot do its task at the moment, or None if no reason is known."""
    pod, name = found.pod, found.wanted.name
    if pod is None or (kind := kind_of(pod)) is None:
        refused = context.observation.refusal(RunArchivePod, of=name)
        return f"Pod {name} was refused ({refused.reason})." if refused is not None and not refused.passing else None
    if (report := found.latest) is not None:
        return report.error
    outcome = classify(kind, pod, context.now, context.spec.recovery)
    if outcome.exit is not None:
        return f"Pod {name} failed: {describe_exit(outcome.exit, 200)}"
    return f"Pod {name} was evicted or has timed out." if outcome.is_over else None


def site_name(context: ReadOnlyContext) -> str | None:
    """Return the name of this site, or None if the network shares no archive with other sites."""
    return context.observation.archive.spec.site if context.observation.archive is not None else None


def may_follow(context: ReadOnlyContext) -> bool:
    """Return whether the network may follow its archive. Without a site, it does so only in order to take over."""
    return site_name(context) is not None or (context.observation.archive is not None and not context.spec.standby)


def location_digest(context: ReadOnlyContext) -> str | None:
    """Identify the archive that the CCFArchive points to. Credentials and other access settings do not count."""
    return context.compute_once(_settings).location_digest if context.observation.archive is not None else None


def is_open_location(context: ReadOnlyContext) -> bool:
    """Return whether the archiver may use the destination. A site must record it first, so that it can close it."""
    site = context.status.archive
    if site is None or site.memory is None or site_name(context) is None:
        return True
    return location_digest(context) in site.memory.locations


def has_moved(context: ReadOnlyContext) -> bool:
    """Return whether the CCFArchive points to another archive than the one in which this site has its role."""
    site = context.status.archive
    return site is not None and site.location is not None and location_digest(context) not in (None, site.location)
