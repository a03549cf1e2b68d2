"""The operator's metrics: of each network as its last pass left it, and of the operator itself.

A scrape shows the networks that are known then, so that one that is gone leaves no series.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from ccf_operator.api.attempt_status import AttemptStep, AttemptSummary, Timeline
from ccf_operator.api.backup_schedule import VerifiedBackup
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.observe.node_poller import Ask
from ccf_operator.controller.replicas.sharding import ALL, Shard
from ccf_operator.domain.presentation.attempt_parts import TITLES, parts
from ccf_operator.domain.presentation.measurements import METRICS, Sample

_SECONDS = (0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 7200, 86400)
_TIMED_STEPS = tuple(step for step in TITLES if step is not AttemptStep.LOSERS_GONE)


@dataclass(frozen=True)
class _Measured:
    network: tuple[str, str]
    samples: list[Sample]
    first_key: str | None

    @cached_property
    def lines(self) -> dict[str, bytes]:
        """Its samples in the text format, by metric. Written at each scrape they would cost much at rest."""
        found = dict.fromkeys(METRICS, b"")
        for line in generate_latest(_Networks({"": self})).splitlines(keepends=True):
            if not line.startswith(b"#"):
                found[line.partition(b"{")[0].decode()] += line
        return found


class _Networks(Collector):
    """The samples of every network that is looked after."""

    def __init__(self, samples: dict[str, _Measured]) -> None:
        self.samples = samples

    def describe(self) -> Iterable[Metric]:
        """Names alone: they do not depend on which networks there are."""
        return [GaugeMetricFamily(name, text) for name, text in METRICS.items()]

    def collect(self) -> Iterator[Metric]:
        """All samples of one metric after the other, as the text format wants them."""
        families = {family.name: family for family in self.describe()}
        for measured in self.snapshot():
            namespace, network = measured.network
            for one in measured.samples:
                labels = {"namespace": namespace, "network": network, **one.labels}
                families[one.metric].add_sample(one.metric, labels, float(one.value))
        yield from families.values()

    def exposition(self) -> bytes:
        """The same in the text format, of the lines that each network has had since its last pass."""
        measured, pieces = self.snapshot(), list[bytes]()
        for line in generate_latest(_Networks({})).splitlines(keepends=True):
            pieces.append(line)
            if line.startswith(b"# TYPE "):
                name = line.split()[2].decode()
                pieces.extend(one.lines[name] for one in measured)
        return b"".join(pieces)

    def snapshot(self) -> list[_Measured]:
        """What there is now. It is collected in a thread, while passes go on."""
        return list(self.samples.values())


class _Backups(Collector):
    """The newest verified backup of every network that is looked after, by what the CCFBackups say."""

    def __init__(self, networks: _Networks) -> None:
        self._networks = networks
        self.verified: dict[str, tuple[tuple[str, str], VerifiedBackup]] = {}

    def collect(self) -> Iterator[Metric]:
        """All samples of one metric after the other."""
        names = ["namespace", "network"]
        about = "of the newest verified backup of a network"
        completed = GaugeMetricFamily(
            "ccf_backup_verified_timestamp_seconds",
            f"When the copy {about} was there, in seconds since 1970",
            labels=names,
        )
        view = GaugeMetricFamily("ccf_backup_verified_view", f"View of the last TxID {about}", labels=names)
        seqno = GaugeMetricFamily("ccf_backup_verified_seqno", f"Seqno of the last TxID {about}", labels=names)
        lag = GaugeMetricFamily(
            "ccf_backup_lag_transactions", f"Transactions that were committed after the last {about}", labels=names
        )
        measured = self._networks.snapshot()
        committed = {
            of.network: one.value
            for of in measured
            for one in of.samples
            if one.metric == "ccf_network_committed_seqno"
        }
        newest: dict[tuple[str, str], VerifiedBackup] = {}
        first_keys = {one.network: one.first_key for one in measured}
        for network, backup in list(self.verified.values()):
            if network not in first_keys:
                continue  # backups outlive their network
            if backup.first_service_key and first_keys[network] not in (None, backup.first_service_key):
                continue  # of another network that had the name before
            if network not in newest or newest[network].completed_at < backup.completed_at:
                newest[network] = backup
        for network, backup in newest.items():
            completed.add_metric(network, backup.completed_at.timestamp())
            view.add_metric(network, backup.tx_id.view)
            seqno.add_metric(network, backup.tx_id.seqno)
            if network in committed:
                lag.add_metric(network, max(0, committed[network] - backup.tx_id.seqno))
        yield from (completed, view, seqno, lag)


class Metrics:
    """What one operator counts. `registry` has everything that `/metrics` shows."""

    def __init__(self, shard: Shard = ALL) -> None:
        self.registry, self._own = CollectorRegistry(), CollectorRegistry()
        self._networks = _Networks({})
        self._backups = _Backups(self._networks)
        self.registry.register(self._networks)
        self.registry.register(self._own)
        self._own.register(self._backups)
        self._passes = Counter(
            "ccf_operator_reconcile",
            "Reconcile passes by result, success or error",
            ["result"],
            registry=self._own,
        )
        self._pass_seconds = Histogram(
            "ccf_operator_reconcile_duration_seconds", "Duration of reconcile passes", registry=self._own
        )
        self._queue_seconds = Histogram(
            "ccf_operator_queue_duration_seconds",
            "Time from when something has changed about a network to the pass that looks at it",
            registry=self._own,
        )
        self._polls = Counter(
            "ccf_operator_node_polls",
            "Times that a CCF node was asked for its state, by result, answered or silent",
            ["result"],
            registry=self._own,
        )
        self._requests = Counter(
            "ccf_operator_api_requests",
            "Requests to the API server, by method and status code; code 0: no answer. The watches, and the lists "
            "that they begin with, are not counted",
            ["method", "code"],
            registry=self._own,
        )
        self._steps = Histogram(
            "ccf_recovery_step_duration_seconds",
            "Time that recoveries took from the step before to this one; accepted is up to the members",
            ["step"],
            buckets=_SECONDS,
            registry=self._own,
        )
        self._leader = Gauge(
            "ccf_operator_leader",
            "Whether this operator is the one that looks after the networks of its shard",
            ["shard"],
            registry=self._own,
        ).labels(str(shard.index))
        shards = Gauge("ccf_operator_shards", "Among how many operators networks are split", registry=self._own)
        shards.set(shard.count)
        # From 0 on: Prometheus sees no increase in the first sample of a series, and recoveries are rare.
        for step in _TIMED_STEPS:
            self._steps.labels(step.value)
        for result in ("success", "error"):
            self._passes.labels(result)
        for result in ("answered", "silent"):
            self._polls.labels(result)

    def exposition(self) -> bytes:
        """All of `registry` in Prometheus' text format 0.0.4."""
        return self._networks.exposition() + generate_latest(self._own)

    @contextmanager
    def leading(self) -> Iterator[None]:
        """This operator looks after the networks meanwhile; what it knew of them is another's to show then."""
        self._leader.set(1)
        try:
            yield
        finally:
            self._leader.set(0)
            self._networks.samples.clear()
            self._backups.verified.clear()

    @contextmanager
    def measure_reconcile(self) -> Iterator[None]:
        """Count a reconcile and measure its duration."""
        with self._pass_seconds.time():
            try:
                yield
            except Exception:
                self._passes.labels("error").inc()
                raise
        self._passes.labels("success").inc()

    def woken(self, waited: float | None) -> None:
        """A pass begins, so many seconds after what it was woken by; None: nothing had happened."""
        if waited is not None:
            self._queue_seconds.observe(waited)

    def counting_polls(self, ask: Ask) -> Ask:
        """The same way of asking nodes, counted."""

        async def counted(*where: Any, **how: Any) -> NodeAnswers:
            answers = await ask(*where, **how)
            self.node_polled(answers.reached)
            return answers

        return counted

    def node_polled(self, answered: bool) -> None:
        """A node was asked for its state, in a pass or between two."""
        self._polls.labels("answered" if answered else "silent").inc()

    def api_answered(self, method: str, code: int) -> None:
        """The API server has answered a request with this status code; 0: it did not."""
        self._requests.labels(method, str(code)).inc()

    def network_measured(
        self, uid: str, namespace: str, name: str, samples: Iterable[Sample], first_key: str | None = None
    ) -> None:
        """A pass has left a network like this. `first_key` is of the service that began its ledger."""
        self._networks.samples[uid] = _Measured((namespace, name), list(samples), first_key)

    def networks_measured(self) -> int:
        """Of how many networks a pass has told."""
        return len(self._networks.samples)

    def network_gone(self, uid: str) -> None:
        """A network is not looked after any more."""
        self._networks.samples.pop(uid, None)

    def backup_verified(self, uid: str, namespace: str, network: str, backup: VerifiedBackup) -> None:
        """There is a CCFBackup with this UID whose copy is whole."""
        self._backups.verified[uid] = (namespace, network), backup

    def backup_gone(self, uid: str) -> None:
        """The CCFBackup with this UID is not there any more, or its copy is not whole."""
        self._backups.verified.pop(uid, None)

    def recovery_ended(self, past: AttemptSummary) -> None:
        """An attempt has ended: count how long its steps took."""
        for step, seconds in step_durations(past.timeline):
            self._steps.labels(step.value).observe(seconds)


def step_durations(timeline: Timeline) -> Iterator[tuple[AttemptStep, float]]:
    """The steps that were reached, each with the seconds since the one before it that was."""
    for part in parts(timeline):
        if part.ended is not None and part.step in _TIMED_STEPS:
            yield part.step, max(0.0, (part.ended - part.begun).total_seconds())
