"""Polls the pods of each CCFArchive, and writes its status and its metrics.

The network's loop manages the pods. These workers read only the watch cache, and wake that loop only for news that it
must act on, so the network stays idle while the archive advances.
"""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial

from ccf_operator.api.archive import CCFArchiveSpec, CCFArchiveStatus
from ccf_operator.contract.archive import ArchiveReport, parse_report
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import is_deleting, oldest_archive, spec_of, status_of, to_wire
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.controller.observe.observer import Clock
from ccf_operator.controller.observe.stage_poller import read_json
from ccf_operator.domain.archive.health import ArchiveFacts, archive_status, measure_archive
from ccf_operator.domain.helper_pods.policy import CONTINUOUS, kind_of
from ccf_operator.domain.observation import PodView
from ccf_operator.kube.errors import Conflict, NotFound
from ccf_operator.kube.gateway import Raw
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels, names
from ccf_operator.runtime import logs

POLL_SECONDS = 2.0
REPORT_LIFETIME = timedelta(seconds=10)
"""How long a report stays valid if its pod does not respond."""
TX_ID_INTERVAL, LAG_INTERVAL = timedelta(seconds=5), timedelta(seconds=30)
"""The shortest times between status writes for a new TxID, and for a growing lag."""

_log = logs.get(__name__)


@dataclass
class Progress:
    """What a worker remembers. Its status can be newer than the stored one."""

    status: CCFArchiveStatus | None = None
    written_at: datetime | None = None
    polled_at: dict[str, datetime] = field(default_factory=dict)
    news: object = None


@dataclass
class Archives:
    """Runs one worker for each CCFArchive."""

    cached: CachedReads
    clock: Clock
    metrics: Metrics
    wake_network: Callable[[str, str], None]
    ask: Callable[[str, int], Awaitable[object]] = read_json
    reports: dict[str, ArchiveReport] = field(default_factory=dict)
    """The valid reports by pod UID. The observers of the networks read them."""
    _tasks: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("archive"))

    def on_archive(self, raw: Raw, *, deleted: bool) -> None:
        """Handle a watch event that is already in the cache. A change of the status alone is ignored."""
        key = ObjectKey.of(raw)
        reconcile = partial(self.reconcile, key, raw["spec"]["network"], Progress())
        log, message = _log.bind(namespace=key.namespace, archive=key.name), "failed to reconcile archive"
        worker = partial(PollingWorker, reconcile, POLL_SECONDS, log, message, interruptible=True)
        self._tasks.start_or_wake(key, worker, fingerprint=(raw["metadata"].get("generation"), deleted))

    async def close(self) -> None:
        """Stop all workers."""
        await self._tasks.close()

    async def reconcile(self, key: ObjectKey, network: str, progress: Progress) -> float | None:
        """Update one archive. Return the seconds until the next reconcile, or None if the archive is gone."""
        raw = await self.cached.shown(labels.ARCHIVE_KIND, key.namespace, key.name)
        if raw is None or raw["metadata"]["uid"] != key.uid or is_deleting(raw):
            await self._poll((), progress)
            self.metrics.archives.forget(*key)
            self.wake_network(key.namespace, network)
            return None
        stored = CCFArchiveStatus.model_validate(raw.get("status") or {})
        facts = await self._observe(raw, progress.status or stored, progress)
        status = progress.status = archive_status(facts)
        self.metrics.archives.store(*key, network, measure_archive(status))
        news = _summary(status), {name: _without_progress(report) for name, report in facts.reports.items()}
        if news != progress.news:
            progress.news = news
            self.wake_network(key.namespace, network)
        is_stuck = status.tx_id == stored.tx_id and status.lag_seconds and stored.lag_seconds
        interval = LAG_INTERVAL if is_stuck else TX_ID_INTERVAL
        is_due = progress.written_at is None or abs(facts.now - progress.written_at) >= interval
        if to_wire(status) != to_wire(stored) and (is_due or _summary(status) != _summary(stored)):
            with suppress(Conflict, NotFound):  # The cache is behind.
                await self.cached.gateway.write_status(labels.ARCHIVE_KIND, raw, to_wire(status))
                progress.written_at = facts.now
        return POLL_SECONDS

    async def _observe(self, raw: Raw, before: CCFArchiveStatus, progress: Progress) -> ArchiveFacts:
        (namespace, name, _), spec = ObjectKey.of(raw), CCFArchiveSpec.model_validate(raw["spec"])
        oldest = (oldest_archive(await self.cached.list_archives(namespace, spec.network)) or raw)["metadata"]["name"]
        network, pods = await self.cached.shown(labels.KIND, namespace, spec.network), []
        if network is not None and oldest == name:
            views = map(pod_view, await self.cached.list_pods(namespace, spec.network))
            pods = [pod for pod in views if kind_of(pod) in CONTINUOUS and pod.owner_uid == network["metadata"]["uid"]]
        reports = await self._poll([pod for pod in pods if pod.scanner.running and pod.ip], progress)
        return ArchiveFacts(
            now=self.clock(),
            generation=raw["metadata"]["generation"],
            spec=spec,
            status=before,
            older=oldest if oldest != name else None,
            network=status_of(network) if network is not None else None,
            access_mode=spec_of(network).storage.access_mode if network is not None else None,
            pods=pods,
            reports=reports,
        )

    async def _poll(self, pods: Sequence[PodView], progress: Progress) -> Mapping[str, ArchiveReport]:
        """Return the valid reports of these pods by name, and forget the worker's other reports."""
        answers = await asyncio.gather(*(self.ask(pod.ip or "", names.STAGE_PORT) for pod in pods))
        for pod, answer in zip(pods, answers, strict=True):
            if (report := parse_report(json.dumps(answer))) is not None:
                self.reports[pod.uid], progress.polled_at[pod.uid] = report, self.clock()
        for uid, polled_at in list(progress.polled_at.items()):
            if abs(self.clock() - polled_at) > REPORT_LIFETIME or all(pod.uid != uid for pod in pods):
                del progress.polled_at[uid]
                self.reports.pop(uid, None)
        return {pod.name: self.reports[pod.uid] for pod in pods if pod.uid in self.reports}


def _summary(status: CCFArchiveStatus) -> object:
    return status.observed_generation, status.active_site, [(one.type, one.reason) for one in status.conditions]


def _without_progress(report: ArchiveReport) -> object:
    free_percent = (report.free_bytes or 0) * 100 // report.size_bytes if report.size_bytes else None
    volume = report.service, report.tx_id is None, report.versions, free_percent
    return report.result, report.failure, report.ownership, report.silent_since, report.is_copy, volume
