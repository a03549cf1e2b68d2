"""Creates and connects the reconcilers of all kinds. They are recreated whenever the watches restart."""

import asyncio
from functools import partial

from ccf_operator.ccf import node_client
from ccf_operator.ccf.connection_pool import ConnectionPool
from ccf_operator.ccf.governance.reader import ask_governance
from ccf_operator.controller.archives import Archives
from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.execute.job_runner import PATIENCE, JobRunner
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.namespace_rights import RoleBindingFinalizers
from ccf_operator.controller.networks.awaited_config_maps import AwaitedConfigMaps
from ccf_operator.controller.networks.loop import NetworkLoop
from ccf_operator.controller.networks.network_loops import NetworkLoops
from ccf_operator.controller.networks.node_monitor import NodeMonitor
from ccf_operator.controller.networks.reconcile import Reconciler
from ccf_operator.controller.networks.reconcile_queue import ReconcileQueue
from ccf_operator.controller.networks.wake_event import WakeEvent
from ccf_operator.controller.observe.constitution_poller import EvaluationQueues
from ccf_operator.controller.observe.observer import Clock, Observer
from ccf_operator.controller.observe.reachability import Reachability
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.controller.orphaned_pods import OrphanedPods
from ccf_operator.controller.replicas.event_buffer import EventBuffer
from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.controller.settings import Settings
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import OperatorView
from ccf_operator.kube.definitions import Definitions
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.watch_cache import CachedReads, WatchCache
from ccf_operator.model import labels
from ccf_operator.render.network_policy import OperatorPods
from ccf_operator.render.node_spec import Platform
from ccf_operator.runtime.cancellation import cancel_and_wait


class Operator:
    """Starts and stops the reconcilers, to which `watches.kopf_handlers` passes the watch events."""

    def __init__(
        self,
        gateway: Gateway,
        settings: Settings,
        definitions: Definitions,
        leadership: Leadership | None,
        clock: Clock,
        metrics: Metrics,
    ) -> None:
        """`leadership` is None if the operator runs without a Lease."""
        self.settings, self.definitions, self.leadership = settings, definitions, leadership
        self._gateway, self.clock, self.metrics = gateway, clock, metrics
        self.gaps = WatchGaps()
        self.event_buffer = EventBuffer()
        self.loops = NetworkLoops(self._build)
        self.cache = WatchCache()
        self.cache.hosts.on_change = self.loops.hosts_changed
        self.orphans = OrphanedPods(gateway)
        self.backups = Backups(
            gateway,
            settings.image,
            clock,
            metrics,
            withheld=lambda: definitions.problem_of(labels.BACKUP_KIND),
            allowed_secrets=settings.allowed_secrets,
        )
        self.schedules = BackupSchedules(
            gateway, clock, metrics, withheld=lambda: definitions.problem_of(labels.SCHEDULE_KIND)
        )
        self.archives = Archives(CachedReads(self.cache, gateway), clock, metrics, self.loops.wake)
        self._queue = ReconcileQueue(is_api_busy=gateway.is_busy)
        self._reachability = Reachability(
            OperatorView(pod=settings.pod_name, namespace=settings.pod_namespace, machine=settings.machine), clock
        )
        self._evaluations = EvaluationQueues()
        self._awaited = AwaitedConfigMaps(gateway)
        self._started = asyncio.Event()
        self._closing = False
        self._config_map_polling: asyncio.Task[None] | None = None
        self._rights: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Start the background work, and let `lead` continue."""
        self._config_map_polling = asyncio.create_task(self._awaited.run(), name="awaited ConfigMaps")
        self.definitions.listeners.add(self.loops.wake_all)
        self._started.set()

    async def lead(self, ended: asyncio.Event) -> None:
        """Wait for startup and for the Lease, if one is configured. Then manage the networks until cancelled.

        `ended` is set when another replica has the Lease.
        """
        await self._started.wait()
        await (self.leadership.lead(self._work, ended) if self.leadership is not None else self._work(ended))

    async def _work(self, ended: asyncio.Event) -> None:
        if ended.is_set() or self._closing:
            return
        if self.settings.role_binding:
            rights = RoleBindingFinalizers(self._gateway, self.settings.role_binding, self.settings.namespaces)
            self._rights = asyncio.create_task(rights.run(), name="rights")
        with self.metrics.leading():
            self.event_buffer.take_over()
            await asyncio.Future()

    async def close(self) -> None:
        """Stop all loops, release the Lease so that another replica can take over, and disconnect."""
        self._closing = True
        self.definitions.listeners.discard(self.loops.wake_all)
        await cancel_and_wait(self._rights)
        await self.loops.close()
        await cancel_and_wait(self._config_map_polling)
        await self.orphans.close()
        await self.backups.close()
        await self.schedules.close()
        await self.archives.close()
        # Release the Lease now and not when kopf exits, because kopf's shutdown can wait seconds for a node to answer.
        if self.leadership is not None:
            await self.leadership.give_back()
        await self._gateway.close()

    def _build(self, namespace: str, name: str, uid: str) -> NetworkLoop:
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
            allowed_secrets=settings.allowed_secrets,
            clock=self.clock,
            notify=wake.set,
            reachability=self._reachability,
            inventory=self.cache.hosts,
            evaluations=self._evaluations,
            archive_reports=self.archives.reports,
            creates_policies=operator_pods is not None,
        )
        reconciler = Reconciler(
            gateway=self._gateway,
            observer=observer,
            executor=Executor(
                self._gateway, platform, member, settings.namespaces, self.gaps, JobRunner(PATIENCE, wake.set)
            ),
            decide=decide,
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
