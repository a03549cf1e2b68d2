"""The timers that the agent keeps between polls. A restart resets them, which only makes the agent wait again."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from ccf_operator.agent.observation import Observation


@dataclass(frozen=True)
class Attempts:
    """How often the agent tried to send one message, and when it last did."""

    count: int
    last_at: float


@dataclass(frozen=True)
class Memory:
    """Holds times of the monotonic clock. A process starts with `Memory()`."""

    silent_since: Mapping[str, float] = field(default_factory=dict)
    """For the key of each service that does not answer, the first of the consecutive probes that did not find it.

    It moves forward by any time in which the agent did not poll.
    """
    situation: tuple[str, str] | None = None
    """The key and status of the service at the URL, or None if there is none."""
    situation_since: float | None = None
    service: str | None = None
    """The key of the last service at the URL. The next two fields belong to it."""
    ready_since: float | None = None
    """When the service first passed every check."""
    attempts: Mapping[tuple[str, str | None], Attempts] = field(default_factory=dict)
    """The attempts for each kind of message and proposal ID."""

    def silent_for(self, key: str, at: float) -> float | None:
        """Return for how long the service has not answered, or None if it answered or was not probed."""
        return at - self.silent_since[key] if key in self.silent_since else None


def note_probes(memory: Memory, observation: Observation) -> Memory:
    """Start the timer of each service that did not answer, unless it is running. Reset all other timers."""
    at, summary = observation.at, observation.latest_summary
    key = summary.identity.key if summary else None
    silent = (each for each, addresses in observation.answering.items() if not addresses and each != key)
    asked_at = at - observation.probed_for
    since = {each: min(memory.silent_since.get(each, asked_at) + observation.unobserved, at) for each in silent}
    return replace(memory, silent_since=since)


def remember(memory: Memory, observation: Observation) -> Memory:
    """Advance the timers by one poll."""
    at, summary = observation.at, observation.latest_summary
    key = summary.identity.key if summary else None
    memory = note_probes(memory, observation)
    situation = (summary.identity.key, summary.status) if summary else None
    if situation != memory.situation or memory.situation_since is None:
        memory = replace(memory, situation=situation, situation_since=at)
    if key not in (None, memory.service):
        memory = replace(memory, service=key, ready_since=None, attempts={})
    return memory
