"""The loop of one network: reconcile, wait, and repeat until the network is gone.

`reconcile` contains a single reconcile, and `loop_state` decides how long to wait after it. This
module does the waiting and reports errors. No error stops the loop, because that would leave a network unmanaged.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import structlog

from ccf_operator.controller.network_object import Unreadable
from ccf_operator.controller.networks import idle
from ccf_operator.controller.networks.awaited_config_maps import AwaitedConfigMaps
from ccf_operator.controller.networks.dropped_status_fields import StatusNotPersisted
from ccf_operator.controller.networks.loop_state import LoopState, Outcome, State, transition
from ccf_operator.controller.networks.reconcile import Reconciler, Result, Withheld
from ccf_operator.controller.networks.reconcile_queue import ReconcileQueue, Urgency
from ccf_operator.controller.networks.wake_event import WakeEvent
from ccf_operator.domain.requeue import STEADY
from ccf_operator.domain.spec_references import needed_config_maps
from ccf_operator.domain.steady_state import LastReconcile, SteadyNetwork
from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import KubeError, NotServed, retry_after
from ccf_operator.kube.request_queue import Priority
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.runtime import logs, tracing
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

FAILURES_BEFORE_EVENT = 3
"""Consecutive failed reconciles before an Event reports them. A transient error does not need an Event."""

_log = logs.get(__name__)


@dataclass
class NetworkLoop:
    """Runs the reconciles of one network object."""

    reconciler: Reconciler
    wake: WakeEvent = field(default_factory=WakeEvent)
    queue: ReconcileQueue = field(default_factory=ReconcileQueue)
    cached: CachedReads | None = None
    """The watch cache. Without it, every reconcile reads from the API server."""
    awaited: AwaitedConfigMaps | None = None
    """Wakes the loop when a ConfigMap that the network is waiting for changes."""
    refresh_definitions: Callable[[], None] = lambda: None
    """Called when an error suggests that a CRD is missing or outdated."""
    low_priority: bool = True
    """Whether the network is believed to be only waiting, for example for a missing ConfigMap.

    If so, the reconciles and API requests of other networks take priority.
    """
    is_healthy: bool = False
    """Whether the last reconcile found no work in progress.

    If so, the next reconcile has a low urgency, unless something about the network changes.
    """
    _current: LoopState = field(default_factory=LoopState)
    _steady: tuple[SteadyNetwork, LastReconcile] | None = None
    """What the loop monitors in the state `IDLE`."""
    _reported: set[str] = field(default_factory=set)
    """Reasons of the warnings that were published since the last successful reconcile."""
    _trace_log: Any = field(default_factory=lambda: _log)
    """Logs with the trace ID of the last reconcile, even after its span has ended."""

    def on_version(self, version: str) -> None:
        """Record that the watch has delivered the network object at this resourceVersion."""
        self.reconciler.watched_version = version
        if self._current.state is State.IDLE and version != self.reconciler.read_version:
            self.wake.set()  # an idle loop writes nothing, so another writer changed the object

    def urgency(self) -> Urgency:
        """Return how urgent the next reconcile is."""
        if self.is_healthy and self.wake.urgent:
            return Urgency.CHANGED
        if self.is_healthy:
            return Urgency.SUSPECTED if self.wake.suspected else Urgency.ROUTINE
        return Urgency.ROUTINE if self.low_priority and not self.wake.urgent else Urgency.UNHEALTHY

    async def run(self) -> None:
        """Run until the network object is gone. Only cancellation stops the loop earlier."""
        network = self.reconciler
        structlog.contextvars.clear_contextvars()
        structlog.contextvars.bind_contextvars(
            namespace=network.namespace, network=network.name, attempt=None, node=None
        )
        _log.info("started managing network")
        try:
            while self._current.state is not State.GONE:
                request_queue.priority.set(Priority.LOW if self.low_priority else Priority.HIGH)
                try:
                    await self._reconcile()
                except Exception as error:
                    await self._handle_error(error)
                await self._wait()
        finally:
            await network.executor.runner.close()  # No write may continue after the operator has lost its Lease.
        self._trace_log.info("network was deleted")
        network.metrics.network_gone(network.uid)
        if self.awaited is not None:
            self.awaited.forget(network.uid)

    async def _reconcile(self) -> None:
        reconciler, metrics = self.reconciler, self.reconciler.metrics
        if self._may_be_idle():
            # Wait for the lists before taking a turn in the queue. Otherwise all loops that hold a turn would finish
            # waiting and start in the same instant.
            metrics.woken(self.wake.take())
            await idle.wait_for_lists(reconciler.gaps, self.wake)
        async with self.queue.turn(self.urgency):
            cached = self.cached if self._may_be_idle() else None
            self.is_healthy = False  # if this reconcile fails, the retry must not lose its urgency
            metrics.woken(self.wake.take())
            attributes = {"k8s.namespace.name": reconciler.namespace, "ccf.network": reconciler.name}
            with metrics.measure_reconcile(), tracing.span("reconcile", attributes):
                self._trace_log = logs.of_this_trace(_log)
                result = await idle.confirm_idle(reconciler, cached) if cached is not None else None
                self._apply(result or await reconciler.reconcile())

    def _may_be_idle(self) -> bool:
        has_news = self.wake.urgent or self.wake.suspected
        return self._current.state is State.MAYBE_IDLE and self.is_healthy and not has_news

    def _apply(self, result: Result) -> None:
        """Enter the state that follows a successful reconcile.

        No other task may run between the reconcile's last check of the watched version and this call. Otherwise
        `on_version` could miss a change, because the loop would not be idle yet.
        """
        if (observation := result.observation) is not None:
            lacks_inputs = bool(observation.inputs.problems)
            is_new = observation.status.service.public_key is None
            self.is_healthy = result.requeue_after == STEADY
            self.low_priority = result.requeue_after > STEADY or (is_new and lacks_inputs)
            if self.awaited is not None:
                needed = needed_config_maps(observation.spec) if lacks_inputs else frozenset[str]()
                self.awaited.expect(self.reconciler.uid, self.reconciler.namespace, needed, self.wake.set)
        self._reported.clear()
        self._steady = result.steady
        self._advance(result.outcome, result.requeue_after)

    async def _handle_error(self, error: Exception) -> None:
        """Enter the state that follows a failed reconcile, and report the error."""
        if isinstance(error, StatusNotPersisted | Unreadable | NotServed):
            self.refresh_definitions()
        match error:
            case Withheld():
                self._advance(Outcome.BLOCKED)
                self._trace_log.warning("skipping network until its CRD is up to date", why=str(error))
                await self._warn_once("DefinitionOutdated", str(error))
            case Unreadable():
                self._advance(Outcome.BLOCKED)
                self._trace_log.error("skipping network until it can be parsed", error=str(error))
            case StatusNotPersisted():
                self._advance(Outcome.NOT_PERSISTED)
                self._trace_log.error("API server did not store the status intact", error=str(error))
                await self._warn_once("StatusNotKept", str(error))
            case _:
                self._advance(Outcome.FAILED, retry_after(error))
                await self._report_failure(error)

    async def _wait(self) -> None:
        """Wait for as long as the current state requires."""
        state, delay = self._current.state, self._current.delay
        if state is State.IDLE:
            assert self._steady is not None
            self._advance(await idle.stay_idle(self.reconciler, self.wake, *self._steady))
            self._steady = None
        elif delay is not None:
            await (asyncio.sleep(delay) if state is State.BACKING_OFF else interruptible_sleep(self.wake, delay))

    def _advance(self, outcome: Outcome, requested_delay: float = 0.0) -> None:
        self._current = transition(self._current, outcome, requested_delay)

    async def _report_failure(self, error: Exception) -> None:
        if isinstance(error, KubeError):
            self._trace_log.warning("reconcile failed", error=str(error), status=error.status)
        else:
            self._trace_log.error("reconcile failed", exc_info=error)
        if self._current.failures >= FAILURES_BEFORE_EVENT:
            what = str(error) if isinstance(error, KubeError) else f"{type(error).__name__}: {error}"
            await self._warn_once(
                "ReconcileFailed", f"The operator cannot manage this network until this error is resolved: {what}"
            )

    async def _warn_once(self, reason: str, note: str) -> None:
        """Publish at most one warning for each reason until a reconcile succeeds, even if the text changes."""
        network = self.reconciler
        metadata = {"name": network.name, "namespace": network.namespace, "uid": network.uid}
        if reason not in self._reported and await network.warn({"metadata": metadata}, reason, note):
            self._reported.add(reason)
