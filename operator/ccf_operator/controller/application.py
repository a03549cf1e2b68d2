"""The operator, put together."""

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
from ccf_operator.controller.namespace_rights import NamespaceRights
from ccf_operator.controller.networks.awaited_config_maps import AwaitedConfigMaps
from ccf_operator.controller.networks.loop import NetworkLoop
from ccf_operator.controller.networks.network_loops import NetworkLoops
from ccf_operator.controller.networks.node_monitor import NodeMonitor
from ccf_operator.controller.networks.reconcile import Decide, Reconciler
from ccf_operator.controller.networks.reconcile_queue import ReconcileQueue
from ccf_operator.controller.networks.wake_event import WakeEvent
from ccf_operator.controller.observe.observer import Clock, Observer, now
from ccf_operator.controller.observe.reachability import Reachability
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.controller.orphaned_pods import OrphanedPods
from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.controller.replicas.standby import Standby
from ccf_operator.controller.settings import Settings
from ccf_operator.controller.watches.kopf_handlers import CLUSTER_KINDS, registry
from ccf_operator.controller.watches.kopf_runner import KopfRunner
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import OperatorView
from ccf_operator.kube.definitions import Definitions
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.watch_cache import CachedReads, WatchCache
from ccf_operator.model import labels
from ccf_operator.model.cancellation import cancel_and_wait
from ccf_operator.render.network_policy import OperatorPods
from ccf_operator.render.node_spec import Platform


@dataclass
class Operator:
    """What kopf's handlers drive (`controller.watches.kopf_handlers.Application`)."""

    settings: Settings
    definitions: Definitions
    leadership: Leadership | None = None
    """What it holds, of several operators."""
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
    _watchers: NetworkLoops = field(init=False)
    _orphans: OrphanedPods | None = None
    _backups: Backups | None = None
    _schedules: BackupSchedules | None = None
    _reachability: Reachability = field(init=False)
    _awaited: AwaitedConfigMaps | None = None
    _awaiting: asyncio.Task[None] | None = None
    _rights: asyncio.Task[None] | None = None

    def __post_init__(self) -> None:
        settings = self.settings
        self._reachability = Reachability(
            OperatorView(pod=settings.pod_name, namespace=settings.pod_namespace, machine=settings.machine), self.clock
        )
        self._watchers = NetworkLoops(self._build)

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
            self._gateway, self.clock, withheld=lambda: self.definitions.problem_of(labels.SCHEDULE_KIND)
        )
        self._awaited = AwaitedConfigMaps(self._gateway)
        self._awaiting = asyncio.create_task(self._awaited.run(), name="awaited ConfigMaps")
        self.definitions.listeners.add(self._watchers.wake_all)
        self._started.set()

    async def lead(self, ended: asyncio.Event) -> None:
        """Look after the networks once it has started and holds the Lease, if there is one, until cancelled.

        `ended` is set when the Lease is lost.
        """
        await self._started.wait()
        await (self.leadership.lead(self._work, ended) if self.leadership is not None else self._work(ended))

    async def _work(self, ended: asyncio.Event) -> None:
        assert self._gateway is not None
        if ended.is_set() or self._closing:
            return
        if self.settings.role_binding:
            rights = NamespaceRights(self._gateway, self.settings.role_binding, self.settings.namespaces)
            self._rights = asyncio.create_task(rights.run(), name="rights")
        with self.metrics.leading():
            self.standby.take_over()
            await asyncio.Future()

    async def close(self) -> None:
        """End every loop, let another operator go on, and disconnect."""
        self._closing = True
        self.definitions.listeners.discard(self._watchers.wake_all)
        await cancel_and_wait(self._rights)
        await self._watchers.close()
        await cancel_and_wait(self._awaiting)
        if self._orphans is not None:
            await self._orphans.close()
        if self._backups is not None:
            await self._backups.close()
        if self._schedules is not None:
            await self._schedules.close()
        if self.leadership is not None:  # now, for kopf may wait for seconds until the last node has answered
            await self.leadership.give_back()
        if self._gateway is not None:
            await self._gateway.close()

    def on_network(self, raw: Raw) -> None:
        """A CCFNetwork exists or has changed."""
        self._watchers.on_network(raw)

    def network_gone(self, namespace: str, network: str) -> None:
        """A CCFNetwork is not there any more."""
        self._watchers.wake(namespace, network)
        if self._orphans is not None:
            self._orphans.network_gone(namespace, network)

    def on_pod(self, raw: Raw) -> None:
        """A pod of some network exists."""
        self._watchers.on_pod(raw)
        if self._orphans is not None:
            self._orphans.on_pod(raw)
        if self._backups is not None:
            self._backups.on_pod(raw)

    def on_backup(self, raw: Raw) -> None:
        """A CCFBackup exists, or has changed."""
        if self._backups is not None:
            self._backups.on_backup(raw)
        if self._schedules is not None:
            self._schedules.on_backup(raw)

    def backup_gone(self, raw: Raw) -> None:
        """A CCFBackup is not there any more."""
        if self._backups is not None:
            self._backups.backup_gone(raw)
        if self._schedules is not None:
            self._schedules.on_backup(raw)

    def on_schedule(self, raw: Raw) -> None:
        """A CCFBackupSchedule exists, or has changed."""
        if self._schedules is not None:
            self._schedules.on_schedule(raw)

    def listed(self) -> None:
        """A watch has begun with a list: it may have missed something before."""
        self.gaps.listed()

    def wake(self, namespace: str, network: str) -> None:
        """Something of this network has changed."""
        self._watchers.wake(namespace, network)

    def on_owned_object(self, raw: Raw, *, deleted: bool) -> None:
        """An object that a network owns exists, has changed or is gone."""
        self._watchers.on_owned_object(raw, deleted=deleted)

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """A machine or a PersistentVolume has changed in a way that matters."""
        self._watchers.cluster_object_changed(kind, name)

    def watched(self) -> int:
        """How many networks are looked after."""
        return len(self._watchers)

    def _build(self, namespace: str, name: str, uid: str) -> NetworkLoop:
        assert self._gateway is not None, "a network is seen before the operator has started"
        settings, wake = self.settings, WakeEvent()
        operator_pods = OperatorPods(settings.pod_namespace, settings.pod_labels) if settings.pod_labels else None
        platform = Platform(settings.image, settings.cluster_domain, operator_pods)
        member = OperatorMember(self._gateway.get_secret)
        reconciler = Reconciler(
            gateway=self._gateway,
            observer=Observer(
                self._gateway,
                member=member,
                ask=self.metrics.counting_polls(partial(node_client.ask, pool=ConnectionPool())),
                ask_governance=partial(ask_governance, pool=ConnectionPool()),
                cluster_domain=settings.cluster_domain,
                stage_image=settings.image,
                clock=self.clock,
                notify=wake.set,
                reachability=self._reachability,
            ),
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
    """Run the operator until it is told to stop, by a signal or by `stop`.

    Raises `kubernetes.aio.config.ConfigException` where nothing says how to reach the API server.
    """
    metrics = Metrics(settings.shard)
    async with await Gateway.connect(identity=settings.pod_name, answered=metrics.api_answered) as gateway:
        definitions = Definitions(gateway)
        lives = KopfRunner(definitions, stop if stop is not None else asyncio.Event())
        operator = Operator(settings, definitions, clock=clock, metrics=metrics)
        leadership = (
            Leadership(gateway, settings.pod_namespace, settings.lease, settings.pod_name) if settings.lease else None
        )

        async def live(ended: asyncio.Event) -> None:
            nonlocal operator
            operator = Operator(settings, definitions, leadership, clock=clock, metrics=metrics)
            allowed = await asyncio.gather(*map(gateway.may_list, CLUSTER_KINDS))
            listable = frozenset(kind for kind, may in zip(CLUSTER_KINDS, allowed, strict=True) if may)
            handlers = registry(operator, operator.standby, operator.cache, settings.shard, listable)

            @kopf.on.startup(registry=handlers, id="signals")
            async def handle_signals(**_: Any) -> None:
                asyncio.get_running_loop().call_soon(lives.handle_signals)  # kopf takes them over once this has begun

            leading = asyncio.create_task(operator.lead(ended), name="leading")  # before kopf, which would wait for it
            leading.add_done_callback(lambda done: None if done.cancelled() else ended.set())
            try:
                await kopf.operator(
                    registry=handlers,
                    standalone=True,
                    # Named here, for kopf would look for the name of a user that the image does not have.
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
            lambda: lives.problems,
            metrics.exposition,
        ):
            await lives.run(live)
