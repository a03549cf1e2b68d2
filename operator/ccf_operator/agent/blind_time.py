"""Implements `maxBlindTime`, which limits how many seconds of transactions a recovery can lose unnoticed.

The agent cannot tell when an outage began, because a blocked connection looks like a service that is down. So it counts
from its last confirmed record until it first sees the recovered service, whose ledger is fixed by then.
"""

from dataclasses import replace
from datetime import datetime

from ccf_operator.member.agent_state import State, WitnessTimes
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.model.clock_skew import OWN_SKEW, is_in_future


def note_confirmed(state: State, limit: float | None, now: datetime) -> State:
    """Record that the witnessed state is current. Without a limit, an idle agent does not write to its disk."""
    return replace(state, times=None if limit is None else WitnessTimes(confirmed_at=now))


def forget_future_times(state: State, now: datetime) -> State:
    """Drop the times after the clock was set back. They would give too short a blind time once it has caught up."""
    times = state.times
    if times is not None and any(is_in_future(at, now, OWN_SKEW) for at in (times.confirmed_at, times.offered_at)):
        return replace(state, times=None)
    return state


def note_offered(state: State, key: str, now: datetime) -> State:
    """Record when the recovered service with this key appeared."""
    if state.times is None or state.times.offered == key:
        return state
    return replace(state, times=WitnessTimes(confirmed_at=state.times.confirmed_at, offered=key, offered_at=now))


def find_excess(times: WitnessTimes | None, limit: float | None) -> Finding | None:
    """Return a failed `NoRollback` check, unless there is no limit or the blind time is known to be within it."""
    if limit is None:
        return None
    if times is None or times.offered_at is None:
        cause = "The agent has no record of when it last witnessed the service, or its clock was set back."
    elif (blind := (times.offered_at - times.confirmed_at).total_seconds()) < 0:
        cause = "The clock was set back after the agent last witnessed the service."
    elif blind > limit:
        cause = f"The agent last witnessed the service {blind:.0f}s before it saw this recovery."
    else:
        return None
    message = f"{cause} The ledger could lack later transactions, and your maxBlindTime is {limit:.10g}s."
    return Finding(CheckName.NO_ROLLBACK, Result.FAILED, message)
