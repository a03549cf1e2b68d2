"""Effects that were refused: what is known of them, and when each is tried again.

In memory only: another operator finds out for itself. The pauses grow, and end at once when the cause has changed: what
the effect is made of, the object it is about, or that another effect of its kind is done again.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field, replace

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused
from ccf_operator.ccf.unusable_answer import RequestFailed
from ccf_operator.domain.effects import Effect, NodeRequest, NodeRequestEffect
from ccf_operator.domain.observation import Observation, RefusedEffect, RequestFailure
from ccf_operator.kube.errors import KubeError, MadeOtherwise
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model.backoff import Backoff

FIRST, LONGEST, URGENT = 1.0, 30.0, 5.0
"""Seconds until the next try: after the first, at most, and at most while an attempt to recover is under way."""

FIRST_OF_PASSING = 0.25
"""Seconds until the third try of what may pass; the second is made at once."""


@dataclass
class _Refused:
    refusal: RefusedEffect
    dependencies: object
    tries: int
    due: float


@dataclass
class RefusedEffects:
    """What stands refused of one network's effects. `clock` gives seconds that never go back."""

    clock: Callable[[], float] = time.monotonic
    _standing: dict[Hashable, _Refused] = field(default_factory=dict)
    request_failures: dict[NodeRequest, RequestFailure | None] = field(default_factory=dict)
    """The outcome of the last request of each kind to a node. It outlives `keep`, because snapshots and signed messages
    are not asked for in every reconcile."""

    @property
    def standing(self) -> tuple[RefusedEffect, ...]:
        """All that was refused at its last try and is still asked for."""
        return tuple(one.refusal for one in self._standing.values())

    def keep(self, effects: Iterable[Effect]) -> None:
        """Forget what is not asked for any more."""
        wanted = {effect.retry_key for effect in effects}
        self._standing = {key: one for key, one in self._standing.items() if key in wanted}

    def is_due(self, effect: Effect, dependencies: object) -> bool:
        """Whether an effect is to be tried now; `dependencies` is what it depends on."""
        known = self._standing.get(effect.retry_key)
        return known is None or known.dependencies != dependencies or self.clock() >= known.due

    def refuse(self, refusal: RefusedEffect, dependencies: object, *, urgent: bool, least_pause: float = 0.0) -> None:
        """Note that an effect was refused just now; `least_pause` is in seconds."""
        if (key := refusal.effect.retry_key) is None:
            return
        known = self._standing.get(key)
        tries = known.tries + 1 if known is not None and known.dependencies == dependencies else 1
        if known is not None:
            refusal = replace(refusal, since=known.refusal.since)
        longest = URGENT if urgent else LONGEST
        pause = _pause(tries, longest, passing=refusal.passing)
        self._standing[key] = _Refused(refusal, dependencies, tries, self.clock() + max(pause, least_pause))

    def record_answer(self, effect: Effect, error: Exception) -> None:
        """Record how a node answered a request that failed. Other errors change nothing."""
        if isinstance(error, RequestFailed) and error.answer is not None and isinstance(effect, NodeRequestEffect):
            self.request_failures[effect.request] = RequestFailure(effect.through, error.answer)

    def forget(self, effect: Effect) -> None:
        """Note that an effect is not refused (any more)."""
        self._standing.pop(effect.retry_key, None)

    def done(self, effect: Effect) -> None:
        """Note that an effect has changed something: others of its kind may, too, and are tried at once."""
        self.forget(effect)
        if isinstance(effect, NodeRequestEffect):
            self.request_failures[effect.request] = None
        for other in self._standing.values():
            if type(other.refusal.effect) is type(effect):
                other.due = self.clock()

    def next_due(self) -> float | None:
        """Seconds until the next try; None where nothing is refused."""
        now = self.clock()
        return min((max(0.0, one.due - now) for one in self._standing.values()), default=None)


def _pause(tries: int, longest: float, *, passing: bool) -> float:
    if not passing:
        return Backoff(FIRST, longest).delay(tries)
    return Backoff(FIRST_OF_PASSING, longest).delay(tries - 1) if tries > 1 else 0.0


def dependencies(effect: Effect, observation: Observation) -> object:
    """Return the inputs of an effect. If they change, a refused effect is retried immediately."""
    attempt = observation.status.attempt.number if observation.status.attempt is not None else None
    subject: object = None
    match effect.subject:
        case ("Pod", name):
            subject = observation.pods.get(name)
        case ("PersistentVolumeClaim", name):
            subject = observation.claims.get(name)
    return effect, observation.generation, observation.inputs, attempt, subject


def refusal(effect: Effect, error: Exception, observation: Observation, *, passing: bool) -> RefusedEffect:
    """What is to be known of an effect that failed with this error."""
    about = error.about if isinstance(error, KubeError) else None
    kind, name = effect.subject or ("CCFNetwork", observation.name)
    source, reason = _whose(error)
    return RefusedEffect(
        effect,
        source,
        about or f"{kind} {name}",
        reason,
        str(error),
        observation.now,
        passing,
        made_otherwise=isinstance(error, MadeOtherwise),
    )


def _whose(error: Exception) -> tuple[ObstacleSource, str]:
    if isinstance(error, KubeError):
        return ObstacleSource.API_SERVER, reason_of(error)
    if isinstance(error, (RemoveRefused, SnapshotRefused)):
        return ObstacleSource.CCF, "Refused"
    return ObstacleSource.API_SERVER, "NotRenderable"
