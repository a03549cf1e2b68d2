"""The loop of one network: observe, decide, write the status, act, again until nothing changes, then sleep.

Nothing ends it but the end of its network: an exception that did would leave a network unattended.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto
from typing import Any

import structlog

from ccf_operator.api.compatibility import needs_rewrite, to_stored
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.attempt_trace import trace_attempt
from ccf_operator.controller.awaited_config_maps import AwaitedConfigMaps
from ccf_operator.controller.dropped_status_fields import StatusNotPersisted, StatusPersistence
from ccf_operator.controller.executor import Executor, Failure
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import Unreadable, is_deleting, status_json, to_wire
from ccf_operator.controller.node_monitor import NodeMonitor
from ccf_operator.controller.observer import Observer
from ccf_operator.controller.pass_queue import PassQueue, Urgency
from ccf_operator.controller.spec_references import needed_config_maps
from ccf_operator.controller.wake_event import WakeEvent
from ccf_operator.controller.watch_gaps import WatchGaps
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.requeue import STEADY
from ccf_operator.domain.steady_state import LONGEST_REST, LastPass, SteadyNetwork, only_maintains, steady_network
from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import Conflict, KubeError, NotFound, NotServed, retry_after
from ccf_operator.kube.gateway import Gateway, Outcome, Raw
from ccf_operator.kube.request_queue import Priority
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels, logs, tracing
from ccf_operator.model.interruptible_sleep import interruptible_sleep

FIRST_BACKOFF = 0.25
LONGEST_BACKOFF = 10.0
"""Seconds to wait after a pass that failed; doubled each time."""
PASSES_WITHOUT_PAUSE = 20
"""Passes without a pause, after which one is made all the same: a plan that never settles must not busy the API."""
PAUSE = 1.0
UNREADABLE_SECONDS = 30.0
LONGEST_WAIT = 30.0
"""Seconds between two passes that only show that what is written is not kept; the first wait is short."""
FAILURES_BEFORE_EVENT = 3
"""Passes that fail one after the other before an event says so: what passes by itself is not worth one."""
LISTS_OVER_AFTER, LONGEST_LISTS = 0.5, 30.0
"""Seconds without a listed object after which the watches' lists pass for complete, and for how long that is awaited.
A pass that comes too early costs requests, or is followed by another."""
_SWAPS = 20
"""Tries to write a status while others write what does not matter to it."""

_log = logs.get(__name__)

Decide = Callable[[Observation], Plan]


class Withheld(Exception):
    """Nothing may be done for any network now; it says why."""


class PassResult(Enum):
    """What a pass came to."""

    GONE = auto()
    """The network object is not there any more, or is another of its name."""
    AGAIN = auto()
    """Something has changed: reconcile at once."""
    SETTLED = auto()
    """There was nothing to do that had not been done."""


@dataclass
class NetworkLoop:
    """Looks after one network object."""

    gateway: Gateway
    observer: Observer
    executor: Executor
    decide: Decide
    namespace: str
    name: str
    uid: str
    wake: WakeEvent = field(default_factory=WakeEvent)
    """Set by whoever has seen something happen."""
    withheld: Callable[[], str | None] = lambda: None
    """Why nothing may be done for any network now, if it may not."""
    refresh_definitions: Callable[[], None] = lambda: None
    """Called when the API server does not behave as one that serves our kinds whole."""
    unhurried: bool = True
    """Whether the network only waits, as far as is known, so that others go first."""
    is_well: bool = False
    """Whether nothing was going on in the last pass, so that others go first unless something happens."""
    pass_queue: PassQueue = field(default_factory=PassQueue)
    monitor: NodeMonitor | None = None
    """Watches the nodes while nothing is going on; without one a pass does."""
    gaps: WatchGaps = field(default_factory=WatchGaps)
    """When the watches may have missed something."""
    awaited: AwaitedConfigMaps | None = None
    """Where the ConfigMaps are named that the network waits for."""
    metrics: Metrics = field(default_factory=Metrics)
    cached: CachedReads | None = None
    """What the watches have shown; without it every pass reads from the API server."""
    _may_be_at_rest: bool = True
    """Whether the last pass, if there was one, has found nothing to do, and the nodes have said nothing new since."""
    _pass_log: Any = field(default_factory=lambda: _log)
    """For what is said of the last pass once its span has ended."""
    _published: set[str] = field(default_factory=set)
    _kept: StatusPersistence = field(default_factory=StatusPersistence)
    _drops_deprecated_fields: bool = False
    """Whether the API server dropped deprecated fields from the last write, so that another write would not help."""
    _last: tuple[dict[str, Any], tuple[Effect, ...]] | None = None
    _wake_after: float = PAUSE
    _steady: tuple[SteadyNetwork, LastPass] | None = None
    _read_version: str = ""
    _shown_version: str = ""
    """Versions of the network object: the one that the last pass has left, and the one that the watch has shown."""

    def network_shown(self, version: str) -> None:
        """The watch has shown the network object at this version."""
        self._shown_version = version
        if self._steady is not None and version != self._read_version:
            self.wake.set()  # while nothing is going on, whoever has changed the status was somebody else

    def cluster_object_changed(self, kind: str, name: str) -> None:
        """A machine or a PersistentVolume has changed in a way that matters."""
        if self.observer.cluster_object_changed(kind, name):
            self.wake.set()

    def urgency(self) -> Urgency:
        """In which hurry the next pass is."""
        if self.is_well and self.wake.urgent:
            return Urgency.CHANGED
        if self.is_well:
            return Urgency.SUSPECTED if self.wake.suspected else Urgency.ROUTINE
        return Urgency.ROUTINE if self.unhurried and not self.wake.urgent else Urgency.UNWELL

    async def run(self) -> None:
        """Until the network object is gone. Only cancellation ends it earlier."""
        structlog.contextvars.clear_contextvars()
        structlog.contextvars.bind_contextvars(namespace=self.namespace, network=self.name, attempt=None, node=None)
        _log.info("watching over the network")
        backoff, passes, failed = FIRST_BACKOFF, 0, 0
        while True:
            request_queue.priority.set(Priority.LOW if self.unhurried else Priority.HIGH)
            try:
                step = await self._reconcile_in_turn()
            except Withheld as error:
                self._pass_log.warning("nothing is done for this network", why=str(error))
                await self._report_once("DefinitionOutdated", str(error))
                await interruptible_sleep(self.wake, LONGEST_WAIT)
                continue
            except StatusNotPersisted as error:
                self._pass_log.error("the status is not kept", error=str(error))
                self.refresh_definitions()
                await self._report_once("StatusNotKept", str(error))
                await asyncio.sleep(backoff)
                backoff = min(2 * backoff, LONGEST_WAIT)
                continue
            except Unreadable as error:
                self._pass_log.error("nothing is done for this network until it can be read", error=str(error))
                self.refresh_definitions()
                await interruptible_sleep(self.wake, UNREADABLE_SECONDS)
                continue
            except Exception as error:
                failed += 1
                await self._failed(error, failed)
                await asyncio.sleep(max(backoff, retry_after(error)))
                backoff = min(2 * backoff, LONGEST_BACKOFF)
                continue
            backoff, failed = FIRST_BACKOFF, 0
            self._published.clear()
            if step is PassResult.GONE:
                self._pass_log.info("the network is gone")
                self.metrics.network_gone(self.uid)
                if self.awaited is not None:
                    self.awaited.forget(self.uid)
                return
            if step is PassResult.AGAIN and passes < PASSES_WITHOUT_PAUSE:
                passes += 1
                continue
            passes = 0
            if step is PassResult.SETTLED and self._steady is not None:
                await self._rest(*self._steady)
            else:
                await interruptible_sleep(self.wake, PAUSE if step is PassResult.AGAIN else self._wake_after)

    async def _reconcile_in_turn(self) -> PassResult:
        if self._is_nothing_going_on():
            await self._until_listed()  # not in its turn: all that had one would begin in the same instant
        async with self.pass_queue.turn(self.urgency):
            cached = self.cached if self._is_nothing_going_on() else None
            self._may_be_at_rest = False
            self.is_well = False  # a pass that fails must not lose the hurry that it was woken in
            self.metrics.woken(self.wake.take())
            about = {"k8s.namespace.name": self.namespace, "ccf.network": self.name}
            with self.metrics.reconcile_pass(), tracing.span("reconcile", about):
                self._pass_log = logs.of_this_trace(_log)
                result = await self._confirm_rest(cached) if cached is not None else None
                return result or await self.reconcile()

    def _is_nothing_going_on(self) -> bool:
        return self._may_be_at_rest and self.is_well and not (self.wake.urgent or self.wake.suspected)

    async def _until_listed(self) -> None:
        """Until the watches are through with their lists, or something happens."""
        self.metrics.woken(self.wake.take())
        began = time.monotonic()
        while not self.wake.is_set() and self.gaps.since((now := time.monotonic()) - LISTS_OVER_AFTER):
            if now - began > LONGEST_LISTS:
                return
            await interruptible_sleep(self.wake, max(LISTS_OVER_AFTER, now - began) / 3)  # a thousand may be waiting

    async def _confirm_rest(self, cached: CachedReads) -> PassResult | None:
        """A pass on the watch cache, which writes nothing. None unless it finds a steady network with nothing to do.

        So no status and no effect rests on the cache. Raises KubeError and StatusNotPersisted.
        """
        began = time.monotonic()
        raw = await cached.shown(labels.KIND, self.namespace, self.name) if self.withheld() is None else None
        if raw is None or raw["metadata"]["uid"] != self.uid:
            return None
        version = str(raw["metadata"]["resourceVersion"])
        is_held = labels.NETWORK_FINALIZER in (raw["metadata"].get("finalizers") or ())
        if not is_held or self._read_version not in ("", version) or self._needs_rewrite(raw):
            return None
        try:
            with self.observer.reading_from(cached):
                observation = await self._observe(raw)
        except Unreadable:
            return None
        with tracing.span("decide"):
            plan = self.decide(observation)
        steady = steady_network(ReadOnlyContext(observation, plan.status))
        if steady is None or to_wire(plan.status) != to_wire(observation.status):
            return None
        for effect in plan.effects:
            if not await self.executor.is_shown_done(effect, observation, cached):
                return None
        if self._shown_version != version:
            return None
        self._kept.read(version, status_json(raw))
        self._measure(observation, plan.status)
        self._read_version, self._wake_after, self.is_well = version, plan.wake_after, True
        self._wait_for(observation)
        if self._may_have_missed(began):
            self._may_be_at_rest = True
            return PassResult.AGAIN
        self._steady = steady, LastPass(observation, plan.effects)
        return PassResult.SETTLED

    async def _observe(self, raw: Raw) -> Observation:
        with tracing.span("observe"):
            return await self.observer.observe(
                raw,
                await self.executor.objects.names_taken(),
                self.executor.published,
                self.executor.refusals,
                self.monitor.committed if self.monitor is not None else None,
                self.executor.request_failures,
            )

    async def _rest(self, network: SteadyNetwork, last: LastPass) -> None:
        """Until something has changed. Only a pass finds out what, and does anything about it."""
        assert self.monitor is not None
        began = time.monotonic()
        watching = self.monitor.watching(network, lambda: self.gaps.since(began))
        with self.observer.reachability.at_rest(self.uid):
            async with watching:
                while True:
                    await interruptible_sleep(self.wake, random.uniform(0.8, 1.0) * LONGEST_REST.total_seconds())
                    if self.wake.is_set() or _is_pass_due(last, self.monitor.clock()):
                        break
        self._steady, self._may_be_at_rest = None, not self.monitor.is_mark_old(network.mark)

    async def reconcile(self) -> PassResult:
        """One pass on fresh reads, and all it led to. Raises KubeError, Unreadable, Withheld and StatusNotPersisted."""
        began = time.monotonic()
        if (why := self.withheld()) is not None:
            self._kept.withheld()
            raise Withheld(why)
        raw = await self.gateway.get_network(self.namespace, self.name)
        if raw is None or raw["metadata"]["uid"] != self.uid:
            return PassResult.GONE
        finalizers = raw["metadata"].get("finalizers") or []
        if labels.NETWORK_FINALIZER not in finalizers:
            if is_deleting(raw):
                return PassResult.GONE  # ours is off: nothing is left for us to do
            if await self.gateway.add_network_finalizer(self.namespace, self.name, self.uid) is not Outcome.DONE:
                return PassResult.GONE
            return PassResult.AGAIN
        raw = await self._restored(raw)
        self._kept.read(str(raw["metadata"]["resourceVersion"]), status_json(raw))
        try:
            observation = await self._observe(raw)
        except Unreadable as error:
            await self._publish(raw, f"{error.part.capitalize()}Unreadable", str(error))
            raise
        before = to_wire(observation.status)
        attempt = observation.status.attempt
        structlog.contextvars.bind_contextvars(attempt=attempt.number if attempt else None)
        with tracing.span("decide"):
            plan = self.decide(observation)
        after = to_wire(plan.status)
        must_write = after != before or self._needs_rewrite(raw)
        if must_write:
            try:
                with tracing.span("write status"):
                    raw = await self._write(raw, after)
            except (Conflict, NotFound):
                return PassResult.AGAIN  # someone else wrote: nothing that was decided may be done
            self._verify_kept(raw, after)
            _log_change(before, after)
        self._measure(observation, plan.status)
        failures = await self.executor.execute(plan.effects, raw, observation, plan.status)
        await self._report(failures, raw)
        settled = (after, plan.effects) == self._last
        self._last = (after, plan.effects)
        self._wake_after = min(plan.wake_after, self.executor.next_try())
        self.is_well = self._wake_after == STEADY
        self._wait_for(observation)
        if must_write:
            return PassResult.AGAIN
        self._read_version = str(raw["metadata"]["resourceVersion"])
        may_rest = self.is_well and not failures and not self._may_have_missed(began)
        if may_rest and (settled or only_maintains(plan.effects)):
            steady = steady_network(ReadOnlyContext(observation, plan.status))
            if steady is not None:
                self._steady, self._last = (steady, LastPass(observation, plan.effects)), None
                return PassResult.SETTLED
        return PassResult.SETTLED if settled or not plan.effects else PassResult.AGAIN

    def _may_have_missed(self, began: float) -> bool:
        """Whether the watches are not known to show all that has happened since a pass began, or will happen."""
        return self.monitor is None or self._shown_version != self._read_version or self.gaps.since(began)

    def _measure(self, observation: Observation, status: NetworkStatus) -> None:
        samples = measure(ReadOnlyContext(observation, status))
        self.metrics.network_measured(self.uid, self.namespace, self.name, samples, status.service.first_key)
        known = {past.number for past in observation.status.history}
        for past in status.history:
            if past.number not in known:
                self.metrics.recovery_ended(past)
                trace_attempt(self.namespace, self.name, past)

    def _wait_for(self, observation: Observation) -> None:
        """Let others go first while there is nothing to do before a person has done something."""
        unmade = observation.status.service.public_key is None
        self.unhurried = self._wake_after > STEADY or (unmade and bool(observation.inputs.problems))
        if self.awaited is not None:
            needed = needed_config_maps(observation.spec) if observation.inputs.problems else frozenset[str]()
            self.awaited.expect(self.uid, self.namespace, needed, self.wake.set)

    async def _restored(self, raw: Raw) -> Raw:
        """The network, with what its status has lost written back. Raises KubeError and StatusNotPersisted."""
        lost = self._kept.to_restore(status_json(raw))
        if lost is None:
            return raw
        written = await self.gateway.replace_status(
            self.namespace, self.name, raw["metadata"]["resourceVersion"], to_stored(lost), self.uid
        )
        self._verify_kept(written, lost)
        _log.warning("what the status had lost is written back")
        return written

    def _verify_kept(self, raw: Raw, wrote: dict[str, Any]) -> None:
        """See that the status came back as it was written: one that was not kept licenses nothing.

        Raises StatusNotPersisted.
        """
        self._kept.written(str(raw["metadata"]["resourceVersion"]), wrote, status_json(raw))
        self._drops_deprecated_fields = needs_rewrite(raw.get("status") or {})

    def _needs_rewrite(self, raw: Raw) -> bool:
        """Whether an unchanged status must be written for older plugins, as after an upgrade of the operator."""
        return not self._drops_deprecated_fields and needs_rewrite(raw.get("status") or {})

    async def _write(self, raw: Raw, status: dict[str, Any]) -> Raw:
        """The swap. It is lost if anything has changed of what was decided on; annotations are no such thing.

        Whoever keeps writing annotations would else keep every status from being written. Raises Conflict, NotFound.
        """
        for _ in range(_SWAPS):
            try:
                return await self.gateway.replace_status(
                    self.namespace, self.name, raw["metadata"]["resourceVersion"], to_stored(status), self.uid
                )
            except Conflict:
                now = await self.gateway.get_network(self.namespace, self.name)
                if now is None or _decided_on(now) != _decided_on(raw):
                    raise
                raw = now
        raise Conflict("somebody else always wrote first")

    async def _report(self, failures: list[Failure], raw: Raw) -> None:
        """Tell people what could not be done and will not mend by itself."""
        for failure in failures:
            if not failure.passing:
                await self._publish(raw, "EffectFailed", f"{type(failure.effect).__name__}: {failure.why}")

    async def _failed(self, error: Exception, times: int) -> None:
        """A pass that failed: a line each time, and an event once for each text if it goes on."""
        if isinstance(error, NotServed):
            self.refresh_definitions()
        if isinstance(error, KubeError):
            self._pass_log.warning("the pass failed", error=str(error), status=error.status)
        else:
            self._pass_log.error("the pass failed", exc_info=error)
        if times >= FAILURES_BEFORE_EVENT:
            what = str(error) if isinstance(error, KubeError) else f"{type(error).__name__}: {error}"
            await self._report_once("ReconcileFailed", f"nothing is done for this network while this lasts: {what}")

    async def _report_once(self, reason: str, note: str) -> None:
        """A warning about the network, once until a pass succeeds again, whatever words come with it later."""
        metadata = {"name": self.name, "namespace": self.namespace, "uid": self.uid}
        if reason not in self._published and await self._publish({"metadata": metadata}, reason, note):
            self._published.add(reason)

    async def _publish(self, raw: Raw, reason: str, note: str) -> bool:
        """A warning, once for each text while the API server remembers it; whether the API server has it."""
        try:
            await self.gateway.publish_event(raw, reason=reason, note=note, warning=True, key="loop")
        except KubeError:
            return False
        return True


def _is_pass_due(last: LastPass, now: datetime) -> bool:
    try:
        return not last.stays_steady(now)
    except Exception:  # a pass meets the same, and reports it; here it would end the loop
        return True


def _decided_on(raw: Raw) -> tuple[Any, ...]:
    """All of a network object that a decision rests on."""
    metadata = raw["metadata"]
    return (
        metadata["uid"],
        metadata.get("generation"),
        metadata.get("deletionTimestamp"),
        sorted(metadata.get("finalizers") or ()),
        raw.get("spec"),
        raw.get("status"),
    )


def _log_change(before: dict[str, Any], after: dict[str, Any]) -> None:
    """Log what a person would want to know of a change of status."""
    old = (before.get("phase"), before.get("reason"), (before.get("attempt") or {}).get("phase"))
    new = (after.get("phase"), after.get("reason"), (after.get("attempt") or {}).get("phase"))
    if old != new:
        attempt = after.get("attempt") or {}
        structlog.contextvars.bind_contextvars(attempt=attempt.get("number"))
        _log.info(
            "status",
            phase=after.get("phase"),
            reason=after.get("reason"),
            message=after.get("message"),
            step=attempt.get("phase"),
            verdict=(after.get("quorum") or {}).get("verdict"),
        )


__all__ = ["NetworkLoop", "PassResult"]
