"""When the next pass is due, where no event comes first: the sooner, the sooner something may change without one."""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.backfill import receiving_pod
from ccf_operator.domain.observation import Observation

PATIENT, STEADY, WAITING, BUSY, EAGER = 30.0, 5.0, 2.0, 0.5, 0.1
"""Seconds between passes: where a network has long been unable to start, where nothing is going on, where people or
doubts are waited for, where work is under way, and where a node that has just started may be ready any moment."""

JUST_STARTED = timedelta(seconds=10)
"""How long a node's first words are waited for eagerly; one that needs longer has much to read, and makes no haste."""


SIGNED = timedelta(seconds=10)
"""How long the effect of what the operator's member has signed is looked for."""


def requeue_after(context: ReadOnlyContext) -> float:
    """Seconds until the next pass."""
    status = context.status
    if any(_may_be_ready_soon(context, record) for record in status.live_nodes()):
        return EAGER
    own = status.operator_member
    if own is not None and own.last_signed is not None and context.now - own.last_signed.at < SIGNED:
        return BUSY
    if _is_blocked_on_input(context):
        return _blocked_interval(status, context.now)
    attempt = status.attempt
    if attempt is not None:
        waits = attempt.phase in (AttemptPhase.AWAITING_APPROVAL, AttemptPhase.AWAITING_MEMBERS)
        return WAITING if waits and attempt.timeline.accepted_at is None else BUSY
    if status.phase is Phase.CREATING or status.start is not None or _is_rolling_out(status):
        return BUSY
    if any(_awaits_sender(context.observation, record) for record in status.live_nodes()):
        return BUSY
    if status.phase is Phase.RUNNING and status.quorum.unseen_since is None and status.required_action is None:
        return STEADY
    return WAITING


def _awaits_sender(observation: Observation, record: NodeRecord) -> bool:
    """Whether the pod of a backfill runs and has received nothing: that it listens shows only by asking it."""
    pod, read = receiving_pod(observation, record), record.backfill.read if record.backfill is not None else None
    return pod is not None and pod.scanner.running and (read is None or read.done == 0)


def _is_rolling_out(status: NetworkStatus) -> bool:
    """Whether nodes are being replaced, and nobody is waited for."""
    rollout = status.rollout
    return rollout is not None and rollout.is_progressing and status.required_action is None


def _is_blocked_on_input(context: ReadOnlyContext) -> bool:
    """Whether the network cannot start before a person has done something, which is noticed when it happens."""
    status, observation = context.status, context.observation
    if status.service.public_key is not None or status.attempt is not None or any(status.live_nodes()):
        return False
    decidable = status.orphaned_volumes is not None and status.orphaned_volumes.token is not None
    return bool(observation.inputs.problems or observation.name_taken or decidable)


def _blocked_interval(status: NetworkStatus, now: datetime) -> float:
    """The longer it has been so, the more."""
    since = status.phase_since or now
    return min(PATIENT, max(WAITING, (now - since).total_seconds() / 10))


def _may_be_ready_soon(context: ReadOnlyContext, record: NodeRecord) -> bool:
    pod = context.pod(record)
    if record.stop is not None or record.joined_at is not None or pod is None or not pod.ccf.running:
        return False
    attempt = context.status.attempt
    results = {c.node: c.result for c in attempt.candidates} if attempt is not None else {}
    started = pod.ccf.started_at or context.now
    return results.get(record.name) is None and context.now - started < JUST_STARTED
