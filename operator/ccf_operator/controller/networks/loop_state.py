"""The state machine of a network's loop: what the loop does between two reconciles.

Each reconcile ends with an `Outcome`, and so does each idle period. `transition` turns the outcome into the next state
and the delay before the next reconcile. It is pure: `controller.networks.loop` does the waiting.
"""

from dataclasses import dataclass, replace
from enum import Enum, auto

from ccf_operator.model.backoff import Backoff

ERROR_BACKOFF = Backoff(0.25, 10.0)
"""Seconds before the next reconcile after one has failed."""
NOT_PERSISTED_BACKOFF = Backoff(0.25, 30.0)
"""Seconds before the next reconcile after the API server has dropped a part of the status."""
BLOCKED_DELAY = 30.0
"""Seconds before the next reconcile while the CRD is outdated or the object is unreadable."""
MAX_REPEATS, THROTTLE_DELAY = 20, 1.0
"""After this many immediate reconciles the loop pauses for this many seconds, so that a plan that never settles cannot
overload the API server."""


class State(Enum):
    """What a loop is doing."""

    MAYBE_IDLE = auto()
    """No work is known. Only in this state may the next reconcile try the watch cache before the API server."""
    CHANGING = auto()
    """Something has changed, and the next reconcile follows immediately."""
    WAITING = auto()
    """The loop sleeps for as long as the plan requested."""
    IDLE = auto()
    """The network is steady. The loop does not reconcile until the watches or the node monitor report a change."""
    BLOCKED = auto()
    """The CRD is outdated or the object is unreadable."""
    BACKING_OFF = auto()
    """The last reconcile failed. This is the only state in which a change does not end the delay early."""
    GONE = auto()
    """The network no longer exists, and the loop exits."""


class Outcome(Enum):
    """How a reconcile or an idle period ended."""

    CHANGED = auto()
    """The reconcile changed something, or another writer changed the object first."""
    SETTLED = auto()
    """The reconcile found nothing new to do."""
    STEADY = auto()
    """The reconcile found nothing to do, and the watches and the node monitor will report any change."""
    WATCH_GAP = auto()
    """The watch cache shows a steady network, but a watch restarted during the reconcile."""
    GONE = auto()
    """The object was deleted, or another object has taken its name."""
    BLOCKED = auto()
    """The reconcile could not start, because the CRD is outdated or the object is unreadable."""
    NOT_PERSISTED = auto()
    """The API server did not keep the status as it was written."""
    FAILED = auto()
    """The reconcile raised any other error."""
    WOKEN = auto()
    """The idle period ended because something may have changed, or because a reconcile is due."""
    MARK_OUTDATED = auto()
    """The idle period ended, and the status needs a newer high-water mark."""


@dataclass(frozen=True)
class LoopState:
    """A state, its delay, and the counters from which later delays are computed."""

    state: State = State.MAYBE_IDLE
    delay: float | None = None
    """Seconds before the next reconcile, or None if no timer applies."""
    repeats: int = 0
    """Immediate reconciles since the last pause."""
    failures: int = 0
    """Reconciles that ended with `FAILED` since the last successful one."""
    lost_writes: int = 0
    """Reconciles that ended with `NOT_PERSISTED` since the last successful one."""


def transition(current: LoopState, outcome: Outcome, requested_delay: float = 0.0) -> LoopState:
    """Return the state that follows an outcome.

    `requested_delay` is the plan's requeue time for `SETTLED`, and the API server's Retry-After for `FAILED`.
    """
    match outcome:
        case Outcome.CHANGED:
            return _repeat(current, State.CHANGING)
        case Outcome.WATCH_GAP:
            return _repeat(current, State.MAYBE_IDLE)
        case Outcome.SETTLED:
            return LoopState(State.WAITING, requested_delay)
        case Outcome.STEADY:
            return LoopState(State.IDLE)
        case Outcome.WOKEN:
            return LoopState(State.MAYBE_IDLE)
        case Outcome.MARK_OUTDATED:
            return LoopState(State.CHANGING)
        case Outcome.GONE:
            return LoopState(State.GONE)
        case Outcome.BLOCKED:
            return replace(current, state=State.BLOCKED, delay=BLOCKED_DELAY)
        case Outcome.NOT_PERSISTED:
            delay = NOT_PERSISTED_BACKOFF.delay(current.lost_writes + 1)
            return replace(current, state=State.BACKING_OFF, delay=delay, lost_writes=current.lost_writes + 1)
        case Outcome.FAILED:
            delay = max(ERROR_BACKOFF.delay(current.failures + 1), requested_delay)
            return replace(current, state=State.BACKING_OFF, delay=delay, failures=current.failures + 1)


def _repeat(current: LoopState, state: State) -> LoopState:
    if current.repeats < MAX_REPEATS:
        return LoopState(state, repeats=current.repeats + 1)
    return LoopState(state, THROTTLE_DELAY)
