"""Decides whether a replica is active, and when it may take the Lease. This module has no I/O and no clock.

The Lease only avoids duplicate work, because each status is written by compare-and-swap. Two active replicas cost API
requests, but without an active replica no network is recovered. The rules therefore prefer two to none:

1. An active replica stops only when it sees that another replica has the Lease. Failed requests never stop it.
2. A passive replica takes the Lease when it has not changed for the Lease duration. The duration grows with the delays
   that either replica measures, so a slow API server does not make the leader look dead.
3. A replica that can reach the API server but cannot use the Lease becomes active without it.

Clocks differ between Kubernetes nodes, so each replica measures the age of the Lease with its own clock.
"""

from dataclasses import dataclass, replace
from enum import Enum, auto

MAX_DURATION = 300
"""The longest Lease duration that can be configured, in seconds."""
MAX_DELAY = 10.0
"""The longest delay that is recorded, in seconds. It equals the gateway's request timeout."""
MAX_UNOBSERVED = 2 * MAX_DELAY
"""The most seconds between two reads that count towards the age of the Lease. The leader may have been cut off too."""
DELAY_FACTOR = 3
"""How many delays are added to the Lease duration. A renewal that must be retried takes three requests."""
REMEMBERED_DELAYS = 24
"""How many of the latest delays are considered. After an outage, so many polls outlast a renewal that still hangs."""
MAX_EXTENSION = DELAY_FACTOR * MAX_DELAY
"""The most seconds that are added to the Lease duration."""
LOSS_WINDOW = 600.0
"""A replica that lost the Lease twice within this many seconds waits `MAX_EXTENSION` longer before it takes it back."""
UNUSABLE_DURATIONS = 3
"""For how many Lease durations a replica tolerates an unusable Lease if it last saw another replica hold it."""


@dataclass(frozen=True)
class LeaseTimes:
    """The times of the election on a healthy API server, in seconds."""

    duration: int = 7
    """How long the Lease must be unchanged before another replica may take it."""
    renew_interval: float = 1.0
    """The pause between two renewals."""
    poll_interval: float = 0.5
    """The pause between two reads by a passive replica. This bounds the takeover after a clean shutdown."""


@dataclass(frozen=True)
class LeaseView:
    """The fields of a Lease that the election uses. The defaults describe a Lease that does not exist."""

    version: str = ""
    holder: str = ""
    duration: int = 0


class Role(Enum):
    """What a replica is doing."""

    PASSIVE = auto()
    LEADER = auto()
    ACTIVE_WITHOUT_LEASE = auto()


@dataclass(frozen=True)
class Election:
    """What one replica knows about the election. The methods for events return the next state."""

    identity: str
    times: LeaseTimes
    answered_at: float = 0.0
    """When the replica last renewed the Lease, saw another holder, or started to wait."""
    role: Role = Role.PASSIVE
    lease: LeaseView | None = None
    """The Lease as it was last read, or None if it was never read."""
    unchanged_for: float = 0.0
    """Seconds for which another replica's Lease has not changed."""
    delays: tuple[float, ...] = ()
    """How long each of the latest reads or renewals took, including the attempts that failed before it."""
    unusable_since: float | None = None
    """Since when Lease requests have failed although the API server answered other requests."""
    lost_at: tuple[float, ...] = ()
    """The last two times when another replica took the Lease from this one."""

    @property
    def is_active(self) -> bool:
        """Whether the replica should manage the networks."""
        return self.role is not Role.PASSIVE

    @property
    def pause(self) -> float:
        """The seconds to wait before the next request."""
        return self.times.renew_interval if self.role is Role.LEADER else self.times.poll_interval

    @property
    def duration_to_publish(self) -> int:
        """The duration to write to the Lease, which tells the other replicas how slow this replica's renewals are.

        The longest delay is ignored, so that one outage does not slow down a later takeover.
        """
        usual = max(sorted(self.delays)[:-1], default=0.0)
        return self.times.duration + int(DELAY_FACTOR * usual)

    def may_take(self, now: float) -> bool:
        """Return whether the replica may write its name to the Lease that it has just read."""
        if self.lease is None:
            return False
        if not self._is_other(self.lease):
            return True
        extension = DELAY_FACTOR * max(self.delays, default=0.0)
        if len(self.lost_at) > 1 and now - self.lost_at[0] < LOSS_WINDOW:
            # The leader's own load can delay its renewals. Without this, the replicas would keep taking turns.
            extension = MAX_EXTENSION
        published = min(self.lease.duration, MAX_DURATION + MAX_EXTENSION)
        return self.unchanged_for >= max(self.times.duration + extension, published)

    def started(self, now: float) -> Election:
        """Record that the replica has started to wait for the Lease, possibly after it was active."""
        return replace(self, role=Role.PASSIVE, answered_at=now)

    def read(self, lease: LeaseView, now: float) -> Election:
        """Record a successful read of the Lease."""
        if not self._is_other(lease):
            return replace(self, lease=lease)
        after = replace(self._answered(now), lease=lease, unchanged_for=0.0)
        if self.role is Role.LEADER:
            return replace(after, role=Role.PASSIVE, lost_at=(*self.lost_at[-1:], now))
        if self.lease is None:  # One read does not show whether the holder is alive.
            return replace(after, unusable_since=None)
        if lease.version != self.lease.version:
            return replace(after, role=Role.PASSIVE, unusable_since=None)
        longest = self.pause + MAX_UNOBSERVED
        after = replace(after, unchanged_for=self.unchanged_for + min(now - self.answered_at, longest))
        # Reading an expired Lease does not show that it is usable, because writes may still fail.
        return after if after.may_take(now) else replace(after, unusable_since=None)

    def written(self, now: float) -> Election:
        """Record that the replica has acquired or renewed the Lease."""
        lease = LeaseView(holder=self.identity)
        return replace(self._answered(now), role=Role.LEADER, lease=lease, unusable_since=None)

    def unusable(self, now: float) -> Election:
        """Record that a passive replica's Lease request failed, and that the API server answered another request."""
        if self.unusable_since is None:
            return replace(self, unusable_since=now)
        durations = UNUSABLE_DURATIONS if self.lease is not None and self._is_other(self.lease) else 1
        if now - self.unusable_since < durations * self.times.duration:
            return self
        return replace(self, role=Role.ACTIVE_WITHOUT_LEASE)

    def _is_other(self, lease: LeaseView) -> bool:
        return lease.holder not in ("", self.identity)

    def _answered(self, now: float) -> Election:
        delay = min(max(now - self.answered_at - self.pause, 0.0), MAX_DELAY)
        return replace(self, answered_at=now, delays=(*self.delays, delay)[-REMEMBERED_DELAYS:])
