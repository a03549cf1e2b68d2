"""Tracks the effects (requested actions) that the API server or CCF refused, and decides when to retry each one.

The state is kept only in memory, so a restarted operator retries everything. The delay grows after each refusal. It
ends immediately if the effect's inputs or target object change, or if another effect of the same kind succeeds.
"""

import time
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field, replace
from datetime import timedelta

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused
from ccf_operator.ccf.unusable_answer import RequestFailed
from ccf_operator.controller.execute.effect_checks import SecondService
from ccf_operator.domain.effects import Effect, NodeRequest, NodeRequestEffect
from ccf_operator.domain.observation import Observation, RefusedEffect, RequestFailure
from ccf_operator.kube.errors import KubeError, SpecMismatch
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.refused_updates import helpful_part
from ccf_operator.model.text import quoted

FIRST, LONGEST, URGENT = 1.0, 30.0, 5.0
"""Retry delays in seconds: the first, the longest, and the longest during a recovery attempt or the first start."""

FIRST_TRANSIENT_DELAY = 0.25
"""Seconds before the third attempt after a transient error. The second attempt is immediate."""


@dataclass
class _Refused:
    refusal: RefusedEffect
    dependencies: object
    tries: int
    due: float
    reason_since: float
    """When the tries began to be refused for the current reason."""


@dataclass
class RefusedEffects:
    """The currently refused effects of one network. `clock` returns monotonic seconds."""

    clock: Callable[[], float] = time.monotonic
    _refused: dict[Hashable, _Refused] = field(default_factory=dict)
    request_failures: dict[NodeRequest, RequestFailure | None] = field(default_factory=dict)
    """For each kind of request to a CCF node, how the last one failed, or None if it succeeded.

    `keep` does not clear these entries. Snapshots and signed messages are not requested in every reconcile, so their
    failures would otherwise be forgotten immediately.
    """

    @property
    def standing(self) -> tuple[RefusedEffect, ...]:
        """The effects that are still requested and whose last attempt was refused."""
        return tuple(one.refusal for one in self._refused.values())

    def keep(self, effects: Iterable[Effect]) -> None:
        """Forget the refusals of all effects except these."""
        wanted = {effect.retry_key for effect in effects}
        self._refused = {key: one for key, one in self._refused.items() if key in wanted}

    def is_due(self, effect: Effect, dependencies: object) -> bool:
        """Return whether to attempt an effect now. `dependencies` holds its current inputs."""
        known = self._refused.get(effect.retry_key)
        return known is None or known.dependencies != dependencies or self.clock() >= known.due

    def refuse(self, refusal: RefusedEffect, dependencies: object, *, urgent: bool, least_pause: float = 0.0) -> None:
        """Record a refusal and schedule the retry, at least `least_pause` seconds from now."""
        if (key := refusal.effect.retry_key) is None:
            return
        known = self._refused.get(key)
        tries = known.tries + 1 if known is not None and known.dependencies == dependencies else 1
        now = self.clock()
        reason_since = known.reason_since if known is not None and known.refusal.reason == refusal.reason else now
        if known is not None:
            since = min(known.refusal.since, refusal.since)
            refusal = replace(refusal, since=since, repeated_for=timedelta(seconds=now - reason_since))
        longest = URGENT if urgent else LONGEST
        pause = _retry_delay(tries, longest, passing=refusal.passing)
        self._refused[key] = _Refused(refusal, dependencies, tries, now + max(pause, least_pause), reason_since)

    def record_answer(self, effect: Effect, error: Exception) -> None:
        """Record how a node answered a request that failed. Other errors change nothing."""
        if isinstance(error, RequestFailed) and error.answer is not None and isinstance(effect, NodeRequestEffect):
            self.request_failures[effect.request] = RequestFailure(effect.through, error.answer)

    def forget(self, effect: Effect) -> None:
        """Forget the refusal of an effect, if there is one."""
        self._refused.pop(effect.retry_key, None)

    def done(self, effect: Effect) -> None:
        """Record that an effect succeeded, and make refused effects of the same kind due immediately."""
        self.forget(effect)
        if isinstance(effect, NodeRequestEffect):
            self.request_failures[effect.request] = None
        for other in self._refused.values():
            if type(other.refusal.effect) is type(effect):
                other.due = self.clock()

    def next_due(self) -> float | None:
        """Return the seconds until the next retry, or None if no effect is refused."""
        now = self.clock()
        return min((max(0.0, one.due - now) for one in self._refused.values()), default=None)


def _retry_delay(tries: int, longest: float, *, passing: bool) -> float:
    if not passing:
        return Backoff(FIRST, longest).delay(tries)
    return Backoff(FIRST_TRANSIENT_DELAY, longest).delay(tries - 1) if tries > 1 else 0.0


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
    """Return the record for an effect that failed with this error."""
    about = error.about if isinstance(error, KubeError) else None
    kind, name = effect.subject or ("CCFNetwork", observation.name)
    source, reason = _source_and_reason(error)
    return RefusedEffect(
        effect,
        source,
        about or f"{kind} {name}",
        reason,
        quoted(helpful_part(str(error))),
        observation.now,
        passing,
        has_different_inputs=isinstance(error, SpecMismatch),
        ledger_used_by=error.other if isinstance(error, SecondService) else None,
    )


def _source_and_reason(error: Exception) -> tuple[ObstacleSource, str]:
    if isinstance(error, KubeError):
        return ObstacleSource.API_SERVER, reason_of(error)
    if isinstance(error, (RemoveRefused, SnapshotRefused)):
        return ObstacleSource.CCF, "Refused"
    return ObstacleSource.API_SERVER, "NotRenderable"
