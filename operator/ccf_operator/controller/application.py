"""Connects the operator's components and runs them: the watches, the reconcile loops and the health server."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from functools import partial
from typing import Any, cast

import kopf

from ccf_operator.ccf import node_client
from ccf_operator.ccf.connection_pool import ConnectionPool
from ccf_operator.ccf.governance.reader import ask_governance
from ccf_operator.controller import health
from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.namespace_rights import RoleBindingFinalizers
from ccf_operator.controller.networks.awaited_config_maps import AwaitedConfigMaps
from ccf_operator.controller.networks.loop import NetworkLoop
from ccf_operator.controller.networks.network_loops import NetworkLoops
from ccf_operator.controller.networks.node_monitor import NodeMonitor
from ccf_operator.controller.networks.reconcile import Decide, Reconciler
from ccf_operator.controller.networks.reconcile_queue import ReconcileQueue
from ccf_operator.controller.networks.wake_event import WakeEvent
from ccf_operator.controller.observe.constitution_poller import EvaluationQueues
from ccf_operator.controller.observe.observer import Clock, Observer, now
from ccf_operator.controller.observe.reachability import Reachability
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.controller.orphaned_pods import OrphanedPods
from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.controller.replicas.standby import Standby
from ccf_operator.controller.settings import Settings
from ccf_operator.controller.watches.kopf_handlers import CLUSTER_KINDS, registry
from ccf_operator.controller.watches.kopf_runner import KopfRunner, run_operator
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import OperatorView
from ccf_operator.kube.definitions import Definitions
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.watch_cache import CachedReads, WatchCache
from ccf_operator.model import labels
from ccf_operator.render.network_policy import OperatorPods
from ccf_operator.render.node_spec import Platform
from ccf_operator.runtime.cancellation import cancel_and_wait


@dataclass
class Operator:
    """Passes watch events to the reconcilers. It implements `controller.watches.kopf_handlers.Application`."""

    settings: Settings
    definitions: Definitions
    leadership: Leadership | None = None
    """The leader election, or None if the operator runs without a Lease."""
    decide: Decide = decide
    clock: Clock = now
    metrics: Metrics = field(default_factory=Metrics)
    gaps: WatchGaps = field(default_factory=WatchGaps)
    cache: WatchCache = field(default_factory=WatchCache)
    standby: Standby = field(default_factory=Standby)
    _started: asyncio.Event = field(default_factory=asyncio.Event)
    _closing: bool = False
    _queue: ReconcileQueue = field(init=False)
    _gateway: Gateway | None = None
    _loops: NetworkLoops = field(init=False)
    _orphans: OrphanedPods | None = None
    _backups: Backups | None = None
    _schedules: BackupSchedules | None = None
    _reachability: Reachability = field(init=False)
    _evaluations: EvaluationQueues = field(init=False, default_factory=EvaluationQueues)
    _awaited: AwaitedConfigMaps | None = None
    _config_map_polling: asyncio.Task[None] | None = None
    _rights: asyncio.Task[None] | None = None

    def __post_init__(self) -> None:
        settings = self.settings
        self._reachability = Reachability(
            OperatorView(pod=settings.pod_name, namespace=settings.pod_namespace, machine=settings.machine), self.clock
        )
        self._loops = NetworkLoops(self._build)
        self.cache.hosts.on_change = self._loops.hosts_changed

    async def start(self) -> None:
        """Connect to the API server."""
        self._gateway = await Gateway.connect(identity=self.settings.pod_name, answered=self.metrics.api_answered)
        self._queue = ReconcileQueue(is_api_busy=self._gateway.is_busy)
        self._orphans = OrphanedPods(self._gateway)
        self._backups = Backups(
            self._gateway,
            self.settings.image,
            self.clock,
            self.metrics,
            withheld=lambda: self.definitions.problem_of(labels.BACKUP_KIND),
        )
        self._schedules = BackupSchedules(
            self._gateway, self.clock, self.metrics, withheld=lambda: self.definitions.problem_of(labels.SCHEDULE_KIND)
        )
        self._awaited = AwaitedConfigMaps(self._gateway)
        self._config_map_polling = asyncio.create_task(self._awaited.run(), name="awaited ConfigMaps")
        self.definitions.listeners.add(self._loops.wake_all)
        self._started.set()

    async def lead(self, ended: asyncio.Event) -> None:
        """Wait for startup and for the Lease, if one is configured. Then manage the networks until cancelled.

        `ended` is set when another replica has the Lease.
        """
        await self._started.wait()
        await (self.leadership.lead(self._work, ended) if self.leadership is not None else self._work(ended))

    async def _work(self, ended: asyncio.Event) -> None:
        assert self._gateway is not None
        if ended.is_set() or self._closing:
            return
        if self.settings.role_binding:
            rights = RoleBindingFinalizers(self._gateway, self.settings.role_binding, self.settings.namespaces)
            self._rights = asyncio.create_task(rights.run(), name="rights")
        with self.metrics.leading():
            self.standby.take_over()
            await asyncio.Future()

    async def close(self) -> None:
        """Stop all loops, release the Lease so that another replica can take over, and disconnect."""
        self._closing = True
        self.definitions.listeners.discard(self._loops.wake_all)
        await cancel_and_wait(self._rights)
        await self._loops.close()
        await cancel_and_wait(self._config_map_polling)
        if self._orphans is not None:
            await self._orphans.close()
        if self._backups is not None:
            await self._backups.close()
        if self._schedules is not None:
            await self._schedules.close()
        # Release the Lease now and not when kopf exits, because kopf's shutdown can wait seconds for a node to answer.
        if self.leadership is not None:
            await self.leadership.give_back()
        if self._gateway is not None:
            await self._gateway.close()

    def on_network(self, raw: Raw) -> None:
        """Handle a CCFNetwork that was listed, created or changed."""
        self._loops.on_network(raw)

    def network_gone(self, namespace: str, network: str) -> None:
        """Handle the deletion of a CCFNetwork."""
        self._loops.wake(namespace, network)
        if self._orphans is not None:
            self._orphans.network_gone(namespace, network)

    def on_pod(self, raw: Raw) -> None:
        """Handle a pod of any network that was listed, created or changed."""
        self._loops.on_pod(raw)
        if self._orphans is not None:
            self._orphans.on_pod(raw)
        if self._backups is not None:
            self._backups.on_pod(raw)

    def on_backup(self, raw: Raw) -> None:
        """Handle a CCFBackup that was listed, created or changed."""
        if self._backups is not None:
            self._backups.on_backup(raw)
        if self._schedules is not None:
            self._schedules.on_backup(raw)

    def backup_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackup."""
        if self._backups is not None:
            self._backups.backup_gone(raw)
        if self._schedules is not None:
            self._schedules.on_backup(raw)

    def on_schedule(self, raw: Raw) -> None:
        """Handle a CCFBackupSchedule that was listed, created or changed."""
        if self._schedules is not None:
            self._schedules.on_schedule(raw)

    def schedule_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackupSchedule."""
        if self._schedules is not None:
            self._schedules.schedule_gone(raw)

    def listed(self) -> None:
        """Record that a watch has listed its objects.

        A watch lists when it starts or restarts, so it may have missed earlier events.
        """
        self.gaps.listed()

    def wake(self, namespace: str, network: str) -> None:
        """Wake a network's loop because one of its objects has changed."""
        self._loops.wake(namespace, network)

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """Handle an event about an object that a network owns."""
        self._loops.on_owned_object(raw, deleted=deleted)

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """Handle a relevant change to a Kubernetes node or a PersistentVolume."""
        self._loops.cluster_object_changed(kind, name)

    def watched(self) -> int:
        """Return how many networks the operator manages."""
        return len(self._loops)

    def _build(self, namespace: str, name: str, uid: str) -> NetworkLoop:
        assert self._gateway is not None, "a network event arrived before the operator started"
        settings, wake = self.settings, WakeEvent()
        operator_pods = OperatorPods(settings.pod_namespace, settings.pod_labels) if settings.pod_labels else None
        platform = Platform(settings.image, settings.cluster_domain, operator_pods, ipv6_first=":" in settings.pod_ip)
        member = OperatorMember(self._gateway.get_secret)
        observer = Observer(
            self._gateway,
            member=member,
            ask=self.metrics.counting_polls(partial(node_client.ask, pool=ConnectionPool())),
            ask_governance=partial(ask_governance, pool=ConnectionPool()),
            cluster_domain=settings.cluster_domain,
            stage_image=settings.image,
            clock=self.clock,
            notify=wake.set,
            reachability=self._reachability,
            inventory=self.cache.hosts,
            evaluations=self._evaluations,
        )
        reconciler = Reconciler(
            gateway=self._gateway,
            observer=observer,
            executor=Executor(self._gateway, platform, member, namespaces=settings.namespaces, gaps=self.gaps),
            decide=self.decide,
            namespace=namespace,
            name=name,
            uid=uid,
            monitor=NodeMonitor(
                wake.set_suspected,
                clock=self.clock,
                notify_routine=wake.set_routine,
                polled=self.metrics.node_polled,
                poll_sidecars=observer.sync_poller.refresh,
            ),
            withheld=lambda: self.definitions.problem_of(labels.KIND),
            gaps=self.gaps,
            metrics=self.metrics,
        )
        return NetworkLoop(
            reconciler,
            wake=wake,
            queue=self._queue,
            cached=CachedReads(self.cache, self._gateway),
            awaited=self._awaited,
            refresh_definitions=self.definitions.refresh,
        )


async def serve(settings: Settings, stop: asyncio.Event | None = None, clock: Clock = now) -> None:
    """Run the operator until it receives a signal or `stop` is set.

    Raises `kubernetes.aio.config.ConfigException` if there is no configuration for reaching the API server.
    """
    metrics = Metrics(settings.shard)
    async with await Gateway.connect(identity=settings.pod_name, answered=metrics.api_answered) as gateway:
        definitions = Definitions(gateway)
        runner = KopfRunner(definitions, stop if stop is not None else asyncio.Event())
        operator = Operator(settings, definitions, clock=clock, metrics=metrics)
        leadership = None
        if settings.lease:
            # The operator's reconciles use another gateway, so Lease requests never wait in their queue.
            leadership = Leadership(
                gateway, settings.pod_namespace, settings.lease, settings.pod_name, times=settings.lease_times
            )

        async def run_kopf(ended: asyncio.Event) -> None:
            nonlocal operator
            operator = Operator(settings, definitions, leadership, clock=clock, metrics=metrics)
            allowed = await asyncio.gather(*map(gateway.may_list, CLUSTER_KINDS))
            listable = frozenset(kind for kind, may in zip(CLUSTER_KINDS, allowed, strict=True) if may)
            handlers = registry(operator, operator.standby, operator.cache, settings.shard, listable)

            @kopf.on.startup(registry=handlers, id="signals")
            async def handle_signals(**_: Any) -> None:
                # Reinstall our signal handlers, because kopf replaces them during its startup.
                asyncio.get_running_loop().call_soon(runner.handle_signals)

            # Create this task before kopf starts. kopf waits for all tasks that are created later.
            leading = asyncio.create_task(operator.lead(ended), name="leading")
            leading.add_done_callback(lambda done: None if done.cancelled() else ended.set())
            try:
                await run_operator(
                    registry=handlers,
                    standalone=True,
                    # Without an identity, kopf would look up the user name, and the image's user has none.
                    identity=cast(Any, settings.pod_name),  # kopf's type for it is not public
                    clusterwide=not settings.namespaces,
                    namespaces=settings.namespaces,
                    stop_flag=ended,
                )
                if leading.done():
                    leading.result()
            finally:
                await cancel_and_wait(leading)

        async with health.serving(
            settings.health_port,
            lambda: operator.watched(),
            metrics.networks_measured,
            lambda: runner.problems,
            metrics.exposition,
        ):
            await runner.run(run_kopf)
