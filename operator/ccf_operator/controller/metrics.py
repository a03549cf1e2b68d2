"""Prometheus metrics for the operator itself, and for each network as of its last reconcile.

A scrape includes only the networks that are known at that time, so a deleted network leaves no series behind.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from ccf_operator.api.attempt_status import AttemptStep, AttemptSummary, Timeline
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.observe.node_poller import Ask
from ccf_operator.controller.replicas.sharding import ALL, Shard
from ccf_operator.domain.archive.health import ARCHIVE_METRICS
from ccf_operator.domain.backups.records import BackupRecord, newest
from ccf_operator.domain.backups.schedule_metrics import SCHEDULE_METRICS
from ccf_operator.domain.presentation.attempt_parts import TITLES, parts
from ccf_operator.domain.presentation.measurements import METRICS, Sample

_SECONDS = (0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 7200, 86400)
_TIMED_STEPS = tuple(step for step in TITLES if step is not AttemptStep.LOSERS_GONE)


@dataclass(frozen=True)
class _NetworkSamples:
    network: tuple[str, str]
    samples: list[Sample]
    first_key: str | None
    service_key: str | None

    @cached_property
    def lines(self) -> dict[str, bytes]:
        """The samples in the text format, by metric. They are cached to keep scrapes of idle networks cheap."""
        found = dict.fromkeys(METRICS, b"")
        for line in generate_latest(_Networks({"": self})).splitlines(keepends=True):
            if not line.startswith(b"#"):
                found[line.partition(b"{")[0].decode()] += line
        return found


class _Networks(Collector):
    """Collects the samples of all managed networks."""

    def __init__(self, samples: dict[str, _NetworkSamples]) -> None:
        self.samples = samples

    def describe(self) -> Iterable[Metric]:
        """Return the metric families without samples. They are the same for any set of networks."""
        return [GaugeMetricFamily(name, text) for name, text in METRICS.items()]

    def collect(self) -> Iterator[Metric]:
        """Yield the samples grouped by metric, as the text format requires."""
        families = {family.name: family for family in self.describe()}
        for measured in self.snapshot():
            namespace, network = measured.network
            for one in measured.samples:
                labels = {"namespace": namespace, "network": network, **one.labels}
                families[one.metric].add_sample(one.metric, labels, float(one.value))
        yield from families.values()

    def exposition(self) -> bytes:
        """Return the samples in the text format, using the lines cached since each network's last reconcile."""
        measured, pieces = self.snapshot(), list[bytes]()
        for line in generate_latest(_Networks({})).splitlines(keepends=True):
            pieces.append(line)
            if line.startswith(b"# TYPE "):
                name = line.split()[2].decode()
                pieces.extend(one.lines[name] for one in measured)
        return b"".join(pieces)

    def snapshot(self) -> list[_NetworkSamples]:
        """Return a copy of the current samples. A scrape runs in a thread while reconciles update them."""
        return list(self.samples.values())


class _Backups(Collector):
    """Collects the newest verified backup of each managed network from the status of the CCFBackups."""

    def __init__(self, networks: _Networks) -> None:
        self._networks = networks
        self.verified: dict[str, tuple[tuple[str, str], BackupRecord]] = {}

    def collect(self) -> Iterator[Metric]:
        """Yield the samples grouped by metric."""
        names = ["namespace", "network"]
        about = "the network's newest verified backup"
        completed = GaugeMetricFamily(
            "ccf_backup_verified_timestamp_seconds",
            f"Unix time at which {about} was completed",
            labels=names,
        )
        view = GaugeMetricFamily("ccf_backup_verified_view", f"View of the last TxID in {about}", labels=names)
        seqno = GaugeMetricFamily("ccf_backup_verified_seqno", f"Seqno of the last TxID in {about}", labels=names)
        lag = GaugeMetricFamily(
            "ccf_backup_lag_transactions", f"Number of committed transactions that are not in {about}", labels=names
        )
        measured = self._networks.snapshot()
        committed = {
            of.network: one.value
            for of in measured
            for one in of.samples
            if one.metric == "ccf_network_committed_seqno"
        }
        by_network: dict[tuple[str, str], list[BackupRecord]] = {}
        for network, backup in list(self.verified.values()):
            by_network.setdefault(network, []).append(backup)
        # Backups outlive their network, and some may belong to an earlier network with the same name.
        for network, of in {one.network: one for one in measured}.items():
            backups = by_network.get(network, [])
            own = (it for it in backups if not of.first_key or it.status.first_service_key in (None, of.first_key))
            status = found.status if (found := newest(own, of.service_key)) is not None else None
            if status is None or status.tx_id is None or status.completed_at is None:
                continue
            completed.add_metric(network, status.completed_at.timestamp())
            view.add_metric(network, status.tx_id.view)
            seqno.add_metric(network, status.tx_id.seqno)
            if network in committed:
                lag.add_metric(network, max(0, committed[network] - status.tx_id.seqno))
        yield from (completed, view, seqno, lag)


@dataclass(frozen=True)
class _ObjectSamples:
    uid: str
    network: str
    values: Mapping[str, float]


class ObjectMetrics(Collector):
    """Collects the samples of all schedules or of all archives. `label` holds the name of the object."""

    def __init__(self, label: str, metrics: Mapping[str, str]) -> None:
        self._label, self._metrics = label, metrics
        self.samples: dict[tuple[str, str], _ObjectSamples] = {}

    def store(self, namespace: str, name: str, uid: str, network: str, values: Mapping[str, float]) -> None:
        """Store the samples of an object. They replace those of an earlier object with the same name."""
        self.samples[namespace, name] = _ObjectSamples(uid, network, values)

    def forget(self, namespace: str, name: str, uid: str) -> None:
        """Drop the samples of a deleted object, unless another object has taken its name."""
        if (known := self.samples.get((namespace, name))) is not None and known.uid == uid:
            del self.samples[namespace, name]

    def collect(self) -> Iterator[Metric]:
        """Yield the samples grouped by metric."""
        measured = self.samples.copy()
        for metric, text in self._metrics.items():
            family = GaugeMetricFamily(metric, text, labels=["namespace", "network", self._label])
            for (namespace, name), one in measured.items():
                if metric in one.values:
                    family.add_metric([namespace, one.network, name], one.values[metric])
            yield family


class Metrics:
    """The metrics of one operator process. `registry` contains everything that `/metrics` serves."""

    def __init__(self, shard: Shard = ALL) -> None:
        self.registry, self._own = CollectorRegistry(), CollectorRegistry()
        self._networks = _Networks({})
        self._backups = _Backups(self._networks)
        self.registry.register(self._networks)
        self.registry.register(self._own)
        self._own.register(self._backups)
        self.schedules = ObjectMetrics("schedule", SCHEDULE_METRICS)
        self._own.register(self.schedules)
        self.archives = ObjectMetrics("archive", ARCHIVE_METRICS)
        self._own.register(self.archives)
        self._reconciles = Counter(
            "ccf_operator_reconcile",
            "Number of reconciles, by result (success or error)",
            ["result"],
            registry=self._own,
        )
        self._reconcile_seconds = Histogram(
            "ccf_operator_reconcile_duration_seconds", "Duration of reconciles", registry=self._own
        )
        self._queue_seconds = Histogram(
            "ccf_operator_queue_duration_seconds",
            "Time from a change to a network until the reconcile that handles it starts",
            registry=self._own,
        )
        self._polls = Counter(
            "ccf_operator_node_polls",
            "Number of times the operator polled a CCF node, by result (answered or silent)",
            ["result"],
            registry=self._own,
        )
        self._requests = Counter(
            "ccf_operator_api_requests",
            "Number of requests to the API server, by method and status code. Code 0 means no response. Watches and "
            "their initial lists are not counted",
            ["method", "code"],
            registry=self._own,
        )
        self._steps = Histogram(
            "ccf_recovery_step_duration_seconds",
            "Time from the previous recovery step to this step. The step accepted depends on when the members vote",
            ["step"],
            buckets=_SECONDS,
            registry=self._own,
        )
        self._leader = Gauge(
            "ccf_operator_leader",
            "Whether this replica is the leader that manages the networks of its shard (1) or not (0)",
            ["shard"],
            registry=self._own,
        ).labels(str(shard.index))
        shards = Gauge("ccf_operator_shards", "Number of shards that the networks are split across", registry=self._own)
        shards.set(shard.count)
        # Start each series at 0. Prometheus cannot see an increase in a first sample, and recoveries are rare.
        for step in _TIMED_STEPS:
            self._steps.labels(step.value)
        for result in ("success", "error"):
            self._reconciles.labels(result)
        for result in ("answered", "silent"):
            self._polls.labels(result)

    def exposition(self) -> bytes:
        """Return all metrics of `registry` in the Prometheus text format 0.0.4."""
        return self._networks.exposition() + generate_latest(self._own)

    @contextmanager
    def leading(self) -> Iterator[None]:
        """Report this replica as the leader within this context.

        On exit, the metrics of all managed objects are dropped, because the next leader reports them.
        """
        self._leader.set(1)
        try:
            yield
        finally:
            self._leader.set(0)
            self._networks.samples.clear()
            self._backups.verified.clear()
            self.schedules.samples.clear()
            self.archives.samples.clear()

    @contextmanager
    def measure_reconcile(self) -> Iterator[None]:
        """Count a reconcile and measure its duration."""
        with self._reconcile_seconds.time():
            try:
                yield
            except Exception:
                self._reconciles.labels("error").inc()
                raise
        self._reconciles.labels("success").inc()

    def woken(self, waited: float | None) -> None:
        """Record how many seconds a reconcile waited after its loop was woken. None means it was not woken."""
        if waited is not None:
            self._queue_seconds.observe(waited)

    def counting_polls(self, ask: Ask) -> Ask:
        """Wrap `ask` so that each poll is counted."""

        async def counted(*where: Any, **how: Any) -> NodeAnswers:
            answers = await ask(*where, **how)
            self.node_polled(answers.reached)
            return answers

        return counted

    def node_polled(self, answered: bool) -> None:
        """Count a poll of a node, made during a reconcile or between reconciles."""
        self._polls.labels("answered" if answered else "silent").inc()

    def api_answered(self, method: str, code: int) -> None:
        """Count a request to the API server. A status code of 0 means that there was no response."""
        self._requests.labels(method, str(code)).inc()

    def network_measured(
        self,
        uid: str,
        namespace: str,
        name: str,
        samples: Iterable[Sample],
        first_key: str | None = None,
        service_key: str | None = None,
    ) -> None:
        """Store a network's samples after a reconcile, with the keys of its first and its current service."""
        self._networks.samples[uid] = _NetworkSamples((namespace, name), list(samples), first_key, service_key)

    def networks_measured(self) -> int:
        """Return how many networks have samples from a reconcile."""
        return len(self._networks.samples)

    def network_gone(self, uid: str) -> None:
        """Drop the samples of a network that the operator no longer manages."""
        self._networks.samples.pop(uid, None)

    def backup_verified(self, namespace: str, backup: BackupRecord) -> None:
        """Record that a CCFBackup is verified and intact."""
        self._backups.verified[backup.uid] = (namespace, backup.spec.network), backup

    def backup_gone(self, uid: str) -> None:
        """Forget the CCFBackup with this UID, because it was deleted or is not verified as intact."""
        self._backups.verified.pop(uid, None)

    def recovery_ended(self, past: AttemptSummary) -> None:
        """Record the step durations of a finished recovery attempt."""
        for step, seconds in step_durations(past.timeline):
            self._steps.labels(step.value).observe(seconds)


def step_durations(timeline: Timeline) -> Iterator[tuple[AttemptStep, float]]:
    """Yield each step that was reached, with the seconds since the previous step that was reached."""
    for part in parts(timeline):
        if part.ended is not None and part.step in _TIMED_STEPS:
            yield part.step, max(0.0, (part.ended - part.begun).total_seconds())
