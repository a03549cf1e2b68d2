"""Decides when to reconcile again if no watch event arrives.

The delay is shorter when a change without a watch event is more likely.
"""

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.backfill import receiving_pod
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.traffic import seconds_until_hung

PATIENT, STEADY, WAITING, BUSY, EAGER = 30.0, 5.0, 2.0, 0.5, 0.1
"""The delays between reconciles, in seconds.

`PATIENT` is for a network that has long been unable to start, and `STEADY` is for an idle one. `WAITING` applies while
the operator waits for users or for evidence. `BUSY` applies while work is in progress, and `EAGER` while a node that
has just started may become ready, or the opening of a recovered service may commit.
"""

JUST_STARTED = timedelta(seconds=10)
"""How long a new node is polled at the shortest interval. A slower node is replaying a long ledger."""


SIGNED = timedelta(seconds=10)
"""How long the operator reconciles frequently after its member has signed a message, to see the result."""

ELECTION = timedelta(seconds=15)
"""How long the operator reconciles frequently after the primary is lost, so that the Services follow the election."""


def requeue_after(context: ReadOnlyContext) -> float:
    """Return the number of seconds until the next reconcile."""
    delay, until_hung = _regular_delay(context), seconds_until_hung(context)
    return delay if until_hung is None else min(delay, max(EAGER, until_hung))


def _regular_delay(context: ReadOnlyContext) -> float:
    status = context.status
    if any(_may_be_ready_soon(context, record) for record in status.live_nodes()) or _is_opening(context):
        return EAGER
    if _has_just_signed(status, context.now):
        return BUSY
    if status.is_standby:
        return STEADY if status.promotion is None else BUSY
    if _is_blocked_on_input(context):
        return _blocked_interval(status, context.now)
    if status.opening_hold is not None and status.phase is Phase.BLOCKED:
        return WAITING
    if status.attempt is not None:
        return WAITING if _awaits_users(status.attempt) else BUSY
    if _has_work_in_progress(context) or _may_be_electing(status, context.now):
        return BUSY
    return STEADY if _is_idle(status) else WAITING


def _is_opening(context: ReadOnlyContext) -> bool:
    """Return whether the clients wait only for the opening to commit. A slow recovery gains little from haste."""
    attempt = context.status.attempt
    accepted_at = attempt.timeline.accepted_at if attempt is not None else None
    is_quick = accepted_at is not None and context.now - accepted_at < JUST_STARTED
    return is_quick and context.status.service.status == ServiceState.OPEN


def _has_just_signed(status: NetworkStatus, now: datetime) -> bool:
    member = status.operator_member
    return member is not None and member.last_signed is not None and now - member.last_signed.at < SIGNED


def _awaits_users(attempt: Attempt) -> bool:
    waits = attempt.phase in (AttemptPhase.AWAITING_APPROVAL, AttemptPhase.AWAITING_MEMBERS)
    return waits and attempt.timeline.accepted_at is None


def _has_work_in_progress(context: ReadOnlyContext) -> bool:
    status = context.status
    if status.phase is Phase.CREATING or status.start is not None or _is_rolling_out(status):
        return True
    return any(_awaits_sender(context.observation, record) for record in status.live_nodes())


def _may_be_electing(status: NetworkStatus, now: datetime) -> bool:
    return status.quorum.unseen_since is not None and now - status.quorum.unseen_since < ELECTION


def _is_idle(status: NetworkStatus) -> bool:
    return status.phase is Phase.RUNNING and status.quorum.unseen_since is None and status.required_action is None


def _awaits_sender(observation: Observation, record: NodeRecord) -> bool:
    """Return whether the pod that receives a node's backfill is running but has received no ledger data yet.

    The operator must then reconcile frequently, because no watch event shows when that pod starts to listen.
    """
    pod, read = receiving_pod(observation, record), record.backfill.read if record.backfill is not None else None
    return pod is not None and pod.scanner.running and (read is None or read.done == 0)


def _is_rolling_out(status: NetworkStatus) -> bool:
    """Return whether a rollout is progressing and requires no manual action."""
    rollout = status.rollout
    return rollout is not None and rollout.is_progressing and status.required_action is None


def _is_blocked_on_input(context: ReadOnlyContext) -> bool:
    """Return whether the network cannot start until a user acts.

    The user must fix the files that the spec refers to, resolve a name conflict, or decide about orphaned volumes. The
    operator notices those actions when they happen, so it does not need to reconcile frequently.
    """
    status, observation = context.status, context.observation
    if status.service.public_key is not None or status.attempt is not None or any(status.live_nodes()):
        return False
    decidable = status.orphaned_volumes is not None and status.orphaned_volumes.token is not None
    return bool(observation.inputs.problems or observation.name_taken or decidable)


def _blocked_interval(status: NetworkStatus, now: datetime) -> float:
    """Return a delay that grows with the time that the network has been blocked."""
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
