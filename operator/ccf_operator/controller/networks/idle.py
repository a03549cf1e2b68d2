"""Avoids API requests for a steady network, which is a healthy network with no work in progress.

The loop of such a network is idle: it does not reconcile, and only the node monitor runs. When the loop wakes up
without a known change, or the operator starts, `confirm_idle` first reconciles with objects from the watch cache. That
reconcile writes nothing and executes nothing, so no status and no action ever depends on the cache. If it finds any
work, a normal reconcile follows, which reads from the API server.
"""

import math
import random
import time
from datetime import datetime

from ccf_operator.controller.network_object import Unreadable, to_wire
from ccf_operator.controller.networks.loop_state import Outcome
from ccf_operator.controller.networks.reconcile import Reconciler, Result, has_finalizer
from ccf_operator.controller.networks.status_writer import resource_version
from ccf_operator.controller.networks.wake_event import WakeEvent
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import OperatorMemberView
from ccf_operator.domain.steady_state import (
    IDLE_CHECK_INTERVAL,
    MEMBER_CHECK_INTERVAL,
    LastReconcile,
    SteadyNetwork,
    steady_network,
)
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels
from ccf_operator.runtime import tracing
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

LISTS_COMPLETE_AFTER, LISTS_TIMEOUT = 0.5, 30.0
"""Two durations in seconds for `wait_for_lists`.

The watches' initial lists count as complete when no object has been listed for `LISTS_COMPLETE_AFTER`. `LISTS_TIMEOUT`
is the longest wait. A reconcile that starts before the lists are complete costs API requests, or has to be repeated.
"""


async def wait_for_lists(gaps: WatchGaps, wake: WakeEvent) -> None:
    """Wait until the watches have finished listing, or until the loop is woken."""
    began = time.monotonic()
    while not wake.is_set() and gaps.since((now := time.monotonic()) - LISTS_COMPLETE_AFTER):
        if now - began > LISTS_TIMEOUT:
            return
        # The interval grows, because a thousand loops may be waiting.
        await interruptible_sleep(wake, max(LISTS_COMPLETE_AFTER, now - began) / 3)


async def confirm_idle(reconciler: Reconciler, cached: CachedReads) -> Result | None:
    """Check with objects from the watch cache whether the network is steady and needs no work. Nothing is written.

    Return the result for the loop if so, or None if a normal reconcile is needed. Raises KubeError and
    StatusNotPersisted.
    """
    began = time.monotonic()
    if reconciler.withheld() is not None:
        return None  # A normal reconcile reports why no network may be reconciled.
    raw = await cached.shown(labels.KIND, reconciler.namespace, reconciler.name)
    if raw is None or raw["metadata"]["uid"] != reconciler.uid:
        return None  # The cache may lag, so only the API server can tell that the network is gone.
    if not has_finalizer(raw):
        return None  # Adding the finalizer is a write.
    version = resource_version(raw)
    if reconciler.read_version not in ("", version):
        return None  # The network has changed since the last reconcile, or the cache is behind that reconcile.
    try:
        with reconciler.observer.reading_from(cached):
            observation = await reconciler.observe(raw)
    except Unreadable:
        return None  # A normal reconcile reports what cannot be read.
    with tracing.span("decide"):
        plan = reconciler.decide(observation)
    steady = steady_network(ReadOnlyContext(observation, plan.status))
    if steady is None:
        return None  # The network is unhealthy or has work in progress, which the node monitor alone would not advance.
    if to_wire(plan.status) != to_wire(observation.status):
        return None  # The status must change, and no written status may depend on the cache.
    for effect in plan.effects:
        if not await reconciler.executor.is_cached_as_done(effect, observation, cached):
            return None  # The effect may have to be executed, and no action may depend on the cache.
    if reconciler.watched_version != version:
        return None  # The watch has delivered another version, for example while this check was waiting.
    reconciler.status_writer.check_read(raw)
    reconciler.record_metrics(observation, plan.status)
    reconciler.read_version = version
    if reconciler.may_miss_changes(began):
        return Result(Outcome.WATCH_GAP, observation, plan.wake_after)
    return Result(Outcome.STEADY, observation, plan.wake_after, (steady, LastReconcile(observation, plan.effects)))


async def stay_idle(reconciler: Reconciler, wake: WakeEvent, network: SteadyNetwork, last: LastReconcile) -> Outcome:
    """Monitor the nodes until the loop is woken or a reconcile is due, and return why the idle period ended.

    The result is MARK_OUTDATED if the status needs a newer high-water mark, and WOKEN otherwise. The next reconcile
    finds out what has changed.
    """
    monitor, began = reconciler.monitor, time.monotonic()
    assert monitor is not None
    with reconciler.observer.reachability.while_idle(reconciler.uid):
        async with monitor.watching(network, lambda: reconciler.gaps.since(began)):
            while True:
                await _sleep(reconciler, wake, network.member, IDLE_CHECK_INTERVAL.total_seconds())
                if wake.is_set() or _is_reconcile_due(last, monitor.clock()):
                    break
    return Outcome.MARK_OUTDATED if monitor.is_mark_old(network) else Outcome.WOKEN


async def _sleep(reconciler: Reconciler, wake: WakeEvent, member: OperatorMemberView | None, seconds: float) -> None:
    """Sleep for a little less than `seconds`. Wake the loop if the operator member changes during that time."""
    checks = math.ceil(seconds / MEMBER_CHECK_INTERVAL.total_seconds()) if member is not None else 1
    for _ in range(checks):
        await interruptible_sleep(wake, random.uniform(0.8, 1.0) * seconds / checks)
        if wake.is_set():
            return
        if member is not None and not await reconciler.observer.is_member_unchanged(reconciler.namespace, member):
            wake.set_routine()


def _is_reconcile_due(last: LastReconcile, now: datetime) -> bool:
    try:
        return not last.stays_steady(now)
    except Exception:  # here the error would stop the loop; the reconcile meets the same error and reports it
        return True
