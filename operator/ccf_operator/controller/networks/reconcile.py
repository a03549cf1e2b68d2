"""One reconcile of a network: observe, decide, write the status by compare-and-swap, then execute the effects.

This order is what makes the operator safe. No effect runs before the status that records it is stored, so a crash at
any line leaves a state from which the next reconcile continues. If another writer changed the object first, the whole
plan is discarded. `controller.networks.loop` decides when a reconcile runs.
"""

import asyncio
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import structlog

from ccf_operator.api.attempt_status import AttemptSummary
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute.executor import Executor, Failure
from ccf_operator.controller.member_secrets import MemberSecretReader
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import Unreadable, is_deleting, to_wire
from ccf_operator.controller.networks.loop_state import Outcome
from ccf_operator.controller.networks.node_monitor import NodeMonitor
from ccf_operator.controller.networks.status_writer import StatusWriter, resource_version
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.presentation.attempt_parts import TITLES, parts
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.requeue import STEADY
from ccf_operator.domain.steady_state import LastReconcile, SteadyNetwork, only_maintains, steady_network
from ccf_operator.kube.errors import Conflict, KubeError, NotFound
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.gateway import Outcome as WriteOutcome
from ccf_operator.model import deletion_policy, labels
from ccf_operator.runtime import logs, tracing
from ccf_operator.runtime.tracing import FinishedSpan

_log = logs.get(__name__)

Decide = Callable[[Observation], Plan]

POLICY_PROBE_INTERVAL = 600.0
"""The minimum seconds between two tests of whether the cluster enforces a network's deletion protection."""


class Withheld(Exception):
    """No network may be reconciled now. The message gives the reason."""


@dataclass(frozen=True)
class Result:
    """What the loop needs to know about a finished reconcile."""

    outcome: Outcome
    observation: Observation | None = None
    """None if the reconcile ended before it executed a plan."""
    requeue_after: float = 0.0
    steady: tuple[SteadyNetwork, LastReconcile] | None = None
    """What the loop monitors while it is idle. It is set if the outcome is `STEADY`."""


@dataclass
class Reconciler:
    """Reconciles one network object."""

    gateway: Gateway
    observer: Observer
    executor: Executor
    decide: Decide
    namespace: str
    name: str
    uid: str
    withheld: Callable[[], str | None] = lambda: None
    """Returns the reason why no network may be reconciled now, if there is one."""
    monitor: NodeMonitor | None = None
    """Polls the nodes while the network is idle. Without a monitor the network never becomes idle."""
    gaps: WatchGaps = field(default_factory=WatchGaps)
    metrics: Metrics = field(default_factory=Metrics)
    read_version: str = ""
    """The CCFNetwork's resourceVersion in the most recent reconcile that did not have to write the status."""
    watched_version: str = ""
    """The resourceVersion that the watch delivered last."""
    status_writer: StatusWriter = field(init=False)
    _member_secrets: MemberSecretReader = field(init=False)
    _last_plan: tuple[dict[str, Any], tuple[Effect, ...]] | None = None
    _next_policy_probe: float = 0.0

    def __post_init__(self) -> None:
        self.status_writer = StatusWriter(self.gateway)
        self._member_secrets = MemberSecretReader(self.gateway)

    async def reconcile(self) -> Result:
        """Reconcile once, with objects from the API server and not from the watch cache.

        Raises KubeError, Unreadable, Withheld and StatusNotPersisted.
        """
        began = time.monotonic()
        if (why := self.withheld()) is not None:
            self.status_writer.persistence.withheld()
            raise Withheld(why)
        raw = await self.gateway.get_network(self.namespace, self.name)
        if raw is None or raw["metadata"]["uid"] != self.uid:
            return Result(Outcome.GONE)
        if not has_finalizer(raw):
            return Result(Outcome.GONE if is_deleting(raw) else await self._add_finalizer())
        raw = await self.status_writer.restore_lost_fields(raw)
        self.status_writer.check_read(raw)

        # 1. Observe.
        try:
            observation = await self.observe(raw)
        except Unreadable as error:
            await self.warn(raw, f"{error.part.capitalize()}Unreadable", str(error))
            raise
        before, attempt = to_wire(observation.status), observation.status.attempt
        structlog.contextvars.bind_contextvars(attempt=attempt.number if attempt else None)

        # 2. Decide.
        plan = self._plan(observation)

        # 3. Write the status.
        after = to_wire(plan.status)
        must_write = after != before
        if must_write:
            write_began = asyncio.get_running_loop().time()
            try:
                with tracing.span("write status"):
                    raw = await self.status_writer.compare_and_swap(raw, after)
            except Conflict, NotFound:
                return Result(Outcome.CHANGED)  # the plan is based on an outdated object, so none of it may run
            if not only_maintains(plan.effects):  # Otherwise, the write that withdraws the report would renew it.
                self.executor.runner.record_write(write_began)
            _log_change(before, after)
        self._try_to_record_metrics(observation, plan.status)

        # 4. Execute the effects.
        failures = await self.executor.execute(plan.effects, raw, observation, plan.status)
        await self._warn_if_needed(raw, observation, failures, began)

        # 5. Tell the loop what comes next.
        is_repeated, self._last_plan = (after, plan.effects) == self._last_plan, (after, plan.effects)
        requeue_after = min(plan.wake_after, self.executor.next_try())
        if must_write:
            return Result(Outcome.CHANGED, observation, requeue_after)
        self.read_version = resource_version(raw)
        may_idle = requeue_after == STEADY and self._is_nothing_pending(observation, failures, began)
        if may_idle and (is_repeated or only_maintains(plan.effects)):
            steady = steady_network(ReadOnlyContext(observation, plan.status))
            if steady is not None:
                self._last_plan = None
                last = LastReconcile(observation, plan.effects)
                return Result(Outcome.STEADY, observation, requeue_after, (steady, last))
        outcome = Outcome.SETTLED if is_repeated or not plan.effects else Outcome.CHANGED
        return Result(outcome, observation, requeue_after)

    async def observe(self, raw: Raw) -> Observation:
        """Observe the network whose object was just read. Raises KubeError and Unreadable."""
        with tracing.span("observe"):
            self.executor.prepare_observation()
            observation = await self.observer.observe(
                raw,
                await self.executor.objects.names_taken(),
                self.executor.published,
                self.executor.refusals,
                self.monitor.committed if self.monitor is not None else None,
                self.executor.request_failures,
            )
            observation = await self._member_secrets.with_member_secrets(observation)
            return self.executor.with_unfinished_writes(observation)

    def _plan(self, observation: Observation) -> Plan:
        """Decide, and log the errors because of which the status lacks some of its wording."""
        with tracing.span("decide"):
            plan = self.decide(observation)
        for error in plan.wording_errors:
            _log.error("wording failed", exc_info=error)
        return plan

    def _try_to_record_metrics(self, observation: Observation, status: NetworkStatus) -> None:
        try:
            self.record_metrics(observation, status)
        except Exception:  # The effects must run without the metrics.
            _log.exception("could not record metrics")

    def _is_nothing_pending(self, observation: Observation, failures: Sequence[Failure], began: float) -> bool:
        """Return whether every write has been observed, and the loop would notice any later change."""
        are_writes_done = not (failures or self.executor.runner.unobserved or observation.are_writes_slow)
        return are_writes_done and not self.may_miss_changes(began)

    def may_miss_changes(self, began: float) -> bool:
        """Return whether the loop could miss a change if it became idle now. `began` is when the reconcile started.

        That is the case if there is no node monitor, if the watch and the reconcile saw different versions of the
        CCFNetwork, or if a watch has restarted since `began`.
        """
        return self.monitor is None or self.watched_version != self.read_version or self.gaps.since(began)

    def record_metrics(self, observation: Observation, status: NetworkStatus) -> None:
        """Update the network's metrics, and emit a trace for each recovery attempt that has just ended."""
        samples = measure(ReadOnlyContext(observation, status))
        keys = status.service.first_key, status.service.public_key
        self.metrics.network_measured(self.uid, self.namespace, self.name, samples, *keys)
        known = {past.number for past in observation.status.history}
        for past in status.history:
            if past.number not in known:
                self.metrics.recovery_ended(past)
                trace_attempt(self.namespace, self.name, past)

    async def warn(self, raw: Raw, reason: str, note: str) -> bool:
        """Publish a warning Event unless the same one exists. Return whether the Event exists now."""
        try:
            await self.gateway.publish_event(raw, reason=reason, note=note, warning=True, key="loop")
        except KubeError:
            return False
        return True

    async def _warn_if_needed(
        self, raw: Raw, observation: Observation, failures: Sequence[Failure], began: float
    ) -> None:
        """Report refused effects, and test the deletion protection if that is due. No slow write is awaited."""
        refused = [failure for failure in failures if not failure.passing]
        must_probe = observation.spec.is_deletion_protected and began >= self._next_policy_probe
        if refused or must_probe:
            await self.executor.runner.run_optional(partial(self._send_warnings, raw, refused, must_probe=must_probe))

    async def _send_warnings(self, raw: Raw, refused: Sequence[Failure], *, must_probe: bool) -> None:
        for failure in refused:
            await self.warn(raw, "EffectFailed", f"The action {type(failure.effect).__name__} failed: {failure.why}")
        if must_probe:
            await self._probe_deletion_policy(raw)

    async def _probe_deletion_policy(self, raw: Raw) -> None:
        """Warn if the cluster would delete this network although it is protected."""
        self._next_policy_probe = time.monotonic() + POLICY_PROBE_INTERVAL
        try:
            await self.gateway.try_annotate_network(self.namespace, self.name, deletion_policy.probe_for(raw))
        except KubeError as error:
            if not deletion_policy.is_refusal(error.message):
                _log.warning("could not test deletion protection", error=error.message)
        else:
            note = f"The cluster does not protect this network from deletion. {deletion_policy.INSTALL}"
            await self.warn(raw, "DeletionProtectionNotEnforced", note)

    async def _add_finalizer(self) -> Outcome:
        added = await self.gateway.add_network_finalizer(self.namespace, self.name, self.uid)
        return Outcome.CHANGED if added is WriteOutcome.DONE else Outcome.GONE


def has_finalizer(raw: Raw) -> bool:
    """Return whether a network object has the operator's finalizer."""
    return labels.NETWORK_FINALIZER in (raw["metadata"].get("finalizers") or ())


def trace_attempt(namespace: str, network: str, past: AttemptSummary) -> None:
    """Send the trace of a finished attempt, and log its trace ID.

    The timeline is stored in the status, so the trace is complete even if the operator restarted during the attempt.
    """
    if (trace := tracing.record(attempt_span(namespace, network, past))) is not None:
        _log.info("recovery attempt finished", attempt=past.number, result=past.result.value, trace_id=trace)


def attempt_span(namespace: str, network: str, past: AttemptSummary) -> FinishedSpan:
    """Return the span of a finished attempt, with a child span for each step."""
    about: dict[str, str | int] = {
        "k8s.namespace.name": namespace,
        "ccf.network": network,
        "ccf.attempt": past.number,
        "ccf.result": past.result.value,
    }
    found = tuple(
        FinishedSpan(TITLES[part.step], part.begun, part.ended or past.ended_at) for part in parts(past.timeline)
    )
    begun = found[0].begun if found else past.ended_at
    return FinishedSpan("recovery", begun, past.ended_at, about, found)


def _log_change(before: dict[str, Any], after: dict[str, Any]) -> None:
    """Log the status if its phase, its reason or the step of its recovery attempt has changed."""
    old = (before.get("phase"), before.get("reason"), (before.get("attempt") or {}).get("phase"))
    new = (after.get("phase"), after.get("reason"), (after.get("attempt") or {}).get("phase"))
    if old != new:
        attempt = after.get("attempt") or {}
        structlog.contextvars.bind_contextvars(attempt=attempt.get("number"))
        _log.info(
            "status changed",
            phase=after.get("phase"),
            reason=after.get("reason"),
            message=after.get("message"),
            step=attempt.get("phase"),
            verdict=(after.get("quorum") or {}).get("verdict"),
        )
