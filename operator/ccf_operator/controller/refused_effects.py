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
from ccf_operator.domain.effects import (
    AcknowledgeState,
    AnnotateClaim,
    AnswerDecision,
    ApplyTrustedBudget,
    BackfillVolume,
    CompareLedger,
    CreateClaim,
    CreateNode,
    CreateSnapshot,
    DeleteConfigMap,
    DeletePod,
    DeleteRetiredNode,
    Effect,
    ExpandClaim,
    FillVolume,
    HoldPod,
    LabelPod,
    ProbeImage,
    Propose,
    PublishEvent,
    RecreateClaim,
    ReleasePod,
    ScanVolume,
    ScrubSpareVolume,
    ScrubVolume,
    SendHistory,
    SetOwnerReference,
    ShowVolume,
    Withdraw,
)
from ccf_operator.domain.observation import NodeRequest, Observation, RefusedEffect, RequestFailure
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
        wanted = {_key(effect) for effect in effects if not _has_its_own_backoff(effect)}
        self._standing = {key: one for key, one in self._standing.items() if key in wanted}

    def is_due(self, effect: Effect, dependencies: object) -> bool:
        """Whether an effect is to be tried now; `dependencies` is what it depends on."""
        known = None if _has_its_own_backoff(effect) else self._standing.get(_key(effect))
        return known is None or known.dependencies != dependencies or self.clock() >= known.due

    def refuse(self, refusal: RefusedEffect, dependencies: object, *, urgent: bool, least_pause: float = 0.0) -> None:
        """Note that an effect was refused just now; `least_pause` is in seconds."""
        if _has_its_own_backoff(refusal.effect):
            return
        key = _key(refusal.effect)
        known = self._standing.get(key)
        tries = known.tries + 1 if known is not None and known.dependencies == dependencies else 1
        if known is not None:
            refusal = replace(refusal, since=known.refusal.since)
        longest = URGENT if urgent else LONGEST
        pause = _pause(tries, longest, passing=refusal.passing)
        self._standing[key] = _Refused(refusal, dependencies, tries, self.clock() + max(pause, least_pause))

    def record_answer(self, effect: Effect, error: Exception) -> None:
        """Record how a node answered a request that failed. Other errors change nothing."""
        if isinstance(error, RequestFailed) and error.answer is not None and (sent := _request(effect)) is not None:
            self.request_failures[sent[0]] = RequestFailure(sent[1], error.answer)

    def forget(self, effect: Effect) -> None:
        """Note that an effect is not refused (any more)."""
        if not _has_its_own_backoff(effect):
            self._standing.pop(_key(effect), None)

    def done(self, effect: Effect) -> None:
        """Note that an effect has changed something: others of its kind may, too, and are tried at once."""
        self.forget(effect)
        if (sent := _request(effect)) is not None:
            self.request_failures[sent[0]] = None
        for other in self._standing.values():
            if type(other.refusal.effect) is type(effect):
                other.due = self.clock()

    def next_due(self) -> float | None:
        """Seconds until the next try; None where nothing is refused."""
        now = self.clock()
        return min((max(0.0, one.due - now) for one in self._standing.values()), default=None)


def _request(effect: Effect) -> tuple[NodeRequest, str] | None:
    """Return the request that an effect sends to a node, and the name of that node."""
    match effect:
        case DeleteRetiredNode():
            return NodeRequest.REMOVE_ROW, effect.through
        case CreateSnapshot():
            return NodeRequest.CREATE_SNAPSHOT, effect.through
        case AcknowledgeState() | Propose() | Withdraw():
            return NodeRequest.SIGN, effect.through
    return None


def _pause(tries: int, longest: float, *, passing: bool) -> float:
    if not passing:
        return Backoff(FIRST, longest).delay(tries)
    return Backoff(FIRST_OF_PASSING, longest).delay(tries - 1) if tries > 1 else 0.0


def _has_its_own_backoff(effect: Effect) -> bool:
    """Events, and what a member signs, are asked for again by rules of their own."""
    return isinstance(effect, PublishEvent | AcknowledgeState | Propose | Withdraw)


def _key(effect: Effect) -> Hashable:
    """What stays the same of an effect where what it writes changes."""
    match effect:
        case LabelPod(pod, uid):
            return LabelPod, pod, uid
        case AnnotateClaim(volume, uid):
            return AnnotateClaim, volume, uid
        case AnswerDecision(_, uid):
            return AnswerDecision, uid
        case ApplyTrustedBudget():
            return ApplyTrustedBudget
    return effect


def dependencies(effect: Effect, observation: Observation) -> object:
    """What an effect depends on, as far as it may change: with something else in it a refused one is tried at once."""
    attempt = observation.status.attempt.number if observation.status.attempt is not None else None
    return effect, observation.generation, observation.inputs, attempt, _about(effect, observation)


def _about(effect: Effect, observation: Observation) -> object:
    match effect:
        case CreateNode(node=pod) | DeletePod(pod=pod) | ReleasePod(pod=pod) | LabelPod(pod=pod) | HoldPod(pod=pod):
            return observation.pods.get(pod)
        case (
            CreateClaim(volume=volume)
            | RecreateClaim(volume=volume)
            | AnnotateClaim(volume=volume)
            | ScanVolume(volume=volume)
        ):
            return observation.claims.get(volume)
    return None


def refusal(effect: Effect, error: Exception, observation: Observation, *, passing: bool) -> RefusedEffect:
    """What is to be known of an effect that failed with this error."""
    about = error.about if isinstance(error, KubeError) else None
    source, reason = _whose(error)
    return RefusedEffect(
        effect,
        source,
        about or _object(effect, observation.name),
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


def _object(effect: Effect, network: str) -> str:
    """What an effect is about, as `Kind name`."""
    match effect:
        case (
            CreateClaim(name)
            | RecreateClaim(name)
            | AnnotateClaim(name)
            | ExpandClaim(name)
            | ScanVolume(name)
            | ScrubSpareVolume(name)
            | FillVolume(name)
            | ShowVolume(name)
        ):
            return f"PersistentVolumeClaim {name}"
        case (
            CreateNode(name)
            | SendHistory(name)
            | BackfillVolume(pod=name)
            | CompareLedger(name)
            | ScrubVolume(name)
            | DeletePod(name)
            | ReleasePod(name)
            | LabelPod(name)
            | HoldPod(name)
            | ProbeImage(name)
            | DeleteRetiredNode(name)
            | CreateSnapshot(name)
        ):
            return f"Pod {name}"
        case DeleteConfigMap(name):
            return f"ConfigMap {name}"
        case SetOwnerReference(kind, name):
            return f"{kind} {name}"
        case AnswerDecision(name):
            return f"CCFRecoveryDecision {name}"
    return f"CCFNetwork {network}"
