"""Admission webhooks that delay, refuse or change the operator's writes. The chart's patch guard is installed."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum, auto
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute import jobs
from ccf_operator.controller.execute.job_runner import SLOW_WRITE_REPORTED_FOR
from ccf_operator.controller.execute.pod_patches import requests_after
from ccf_operator.controller.execute.refused_effects import dependencies
from ccf_operator.domain import effects as fx
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.admission import SLOW_WRITE
from ccf_operator.kube.errors import Conflict, Forbidden, Invalid, KubeError
from ccf_operator.model import patch_guard
from model.placement_rules import PlacementRule, admitted_pod

if TYPE_CHECKING:
    from model.history import History

_HELPER_CREATIONS = (
    fx.ScanVolume
    | fx.ProbeImage
    | fx.ScrubVolume
    | fx.ScrubSpareVolume
    | fx.CheckWrites
    | fx.CompareLedger
    | fx.RunArchivePod
)
_POD_CREATIONS = fx.CreateNode | _HELPER_CREATIONS
_POD_UPDATES = fx.PatchPod | fx.ReleasePod | fx.HoldPod | fx.UngatePod | fx.StopSidecars
_CHANGES = fx.CreateClaim | fx.AnnotateClaim | fx.DeletePod | fx.DeleteConfigMap | fx.AnswerDecision
"""The other effects that always write. Events are left out, because they expire if a history skips an hour."""
_DENIED = "ValidatingAdmissionPolicy 'patch-guard' with binding 'patch-guard' denied request"

REFUSED_UPDATE = (Path(__file__).parents[1] / "fixtures/refused_pod_update.txt").read_text()
"""How Kubernetes 1.34 refuses an update that changes a pod's `env`, `dnsConfig` and `sizeLimit`."""


class Policy(Enum):
    """What a webhook that responds does to the creation and the update of a pod."""

    DENIES = auto()
    MIRRORS = auto()
    """It redirects images to a mirror. That changes only a pod that was created without it."""
    PREFIXES = auto()
    """It adds a prefix to the images each time."""
    SETS_IMMUTABLE_FIELD = auto()
    """The API server then refuses every update of a pod that was created without it, even after the pod has exited."""


@dataclass
class SlowWrite:
    """A job that waits for a silent webhook."""

    job: jobs.Job
    observation: Observation
    status: NetworkStatus
    sent_at: datetime
    lands_at: datetime
    effects: tuple[fx.Effect, ...]
    """The effects in the current request."""
    is_abandoned: bool = False
    """Whether the operator has crashed, or has cancelled the write too late."""


@dataclass
class Admission:
    """The webhooks of a cluster, and the writes that wait for them."""

    delay: float = 0
    """The seconds for which a silent webhook delays the creation and the update of a pod."""
    delays_other_writes: bool = False
    cancels_too_late: bool = False
    """Whether a write lands although the operator has cancelled it."""
    policy: Policy | None = None
    placement_rule: PlacementRule | None = None
    admitted_specs: dict[str, dict] = field(default_factory=dict)
    """By node, the spec of the pod that the placement rule admitted last."""
    changes: list[tuple[int, dict]] = field(default_factory=list)
    """Future values of these fields, each with the number of the reconcile that first meets them."""
    writes: list[SlowWrite] = field(default_factory=list)
    _created_with: dict[str, Policy | None] = field(default_factory=dict)
    _slow_write_at: datetime | None = None

    def repair(self) -> None:
        self.delay, self.policy, self.placement_rule, self.changes = 0, None, None, []

    def apply_changes(self, reconcile: int) -> None:
        for _, values in [change for change in self.changes if change[0] <= reconcile]:
            vars(self).update(values)
        self.changes = [change for change in self.changes if change[0] > reconcile]

    @property
    def is_delaying(self) -> bool:
        return bool(self.delay or self.writes)

    def are_writes_slow(self, now: datetime) -> bool:
        if any(now - write.sent_at > SLOW_WRITE for write in self._awaited()):
            return True
        return self._slow_write_at is not None and (now - self._slow_write_at).total_seconds() < SLOW_WRITE_REPORTED_FOR

    def record_creation(self, uid: str) -> None:
        self._created_with[uid] = self.policy

    def error_for(self, history: History, effect: fx.Effect) -> KubeError | None:
        """Return how the API server refuses an effect, or None if it admits it."""
        if self.policy is Policy.DENIES and isinstance(effect, _POD_CREATIONS | _POD_UPDATES):
            return Forbidden('admission webhook "policy.example" denied the request: no', status=403)
        if isinstance(effect, fx.CreateNode):
            return self._apply_placement_rule(history, effect.node)
        pod = history.cluster.pods.get(effect.pod) if isinstance(effect, _POD_UPDATES) else None
        if pod is None or self.policy is None:
            return None
        if self.policy is not Policy.PREFIXES and self._created_with.get(pod.uid) is self.policy:
            return None
        if self.policy is Policy.SETS_IMMUTABLE_FIELD:
            return Invalid(REFUSED_UPDATE.replace("bank-0f1e2-0", pod.name), status=422)
        is_stopping = pod.deleting or isinstance(effect, fx.ReleasePod) or pod.seen.terminated is not None
        is_guarded = not (pod.is_staging or pod.is_gated or is_stopping)
        return Forbidden(f"{_DENIED}: {patch_guard.REFUSAL}", status=403) if is_guarded else None

    def _apply_placement_rule(self, history: History, node: str) -> KubeError | None:
        self.admitted_specs.pop(node, None)
        try:
            if self.placement_rule is not None and (pod := admitted_pod(history, node, self.placement_rule)):
                self.admitted_specs[node] = pod["spec"]
        except KubeError as error:
            return error
        return None

    def submit(self, history: History, effects: tuple[fx.Effect, ...], observation: Observation) -> None:
        """Start and cancel jobs with the operator's own rules. Those that no webhook delays finish immediately."""
        due = [effect for effect in effects if history.refusals.is_due(effect, dependencies(effect, observation))]
        for request in (effect for effect in due if isinstance(effect, fx.NodeRequestEffect)):
            history.try_effect(request, observation)
        wanted = {job.key: job for job in jobs.jobs_for(it for it in due if not isinstance(it, fx.NodeRequestEffect))}
        for write in self._awaited():
            write.is_abandoned = jobs.is_outdated(write.job, wanted.get(write.job.key))
            if write.is_abandoned and not self.cancels_too_late:
                self.writes.remove(write)
        for job in wanted.values():
            if jobs.must_wait(job, [write.job for write in self._awaited()], history.status):
                continue
            if delay := self._delay_of(history, job.effects[0]):
                now = history.now
                self.writes.append(SlowWrite(job, observation, history.status, now, now + delay, job.effects))
            else:
                for effect in job.effects:
                    history.try_effect(effect, observation)

    def abandon_writes(self) -> None:
        """The operator has crashed or lost its Lease. Its writes still land, under the next operator."""
        for write in self.writes:
            write.is_abandoned = True

    def land_writes(self, history: History) -> None:
        for write in sorted(self.writes, key=lambda write: write.lands_at):
            if write.lands_at <= history.now:
                self.writes.remove(write)
                self._slow_write_at = write.lands_at
                self._land(history, write)

    def _land(self, history: History, write: SlowWrite) -> None:
        if _has_conflict(history, write):
            again = requests_after(Conflict("changed"), write.job.patches)
            if again and not write.is_abandoned:
                write.effects, write.lands_at = tuple(again[0]), history.now + timedelta(seconds=self.delay)
                self.writes.append(write)
            return
        for effect in write.effects:
            if isinstance(effect, fx.DeletePod) and history.cluster.would_destroy_volume(effect.pod):
                continue  # The PVC was deleted after the request. A prompt deletion would not have protected it either.
            error = self.error_for(history, effect)
            if error is None and isinstance(effect, fx.SetServiceLabel):  # The status was read before the delay.
                history.cluster.label(effect.pod, effect.uid, effect.label_changes)
            elif error is None:
                history.carry_out(effect, write.status)
            if not write.is_abandoned:
                history.record_result(effect, error, write.observation)

    def _awaited(self) -> list[SlowWrite]:
        return [write for write in self.writes if not write.is_abandoned]

    def _delay_of(self, history: History, effect: fx.Effect) -> timedelta:
        if isinstance(effect, fx.ReleasePod) and not getattr(history.cluster.pods.get(effect.pod), "finalizer", False):
            return timedelta()
        if isinstance(effect, _HELPER_CREATIONS):
            return timedelta(seconds=2 * self.delay)  # A second write confirms the pod.
        is_delayed = isinstance(effect, _POD_CREATIONS | _POD_UPDATES)
        is_delayed |= self.delays_other_writes and isinstance(effect, _CHANGES)
        return timedelta(seconds=self.delay if is_delayed else 0)


def _has_conflict(history: History, write: SlowWrite) -> bool:
    """Return whether a write requires the resourceVersion of an object that has changed since."""
    effect, before = write.effects[0], write.observation
    if isinstance(effect, fx.AnnotateClaim):
        return history.cluster.claim_views().get(effect.volume) != before.claims.get(effect.volume)
    if any(isinstance(one, fx.PatchPod) and one.is_conditional for one in write.effects):
        return history.cluster.pod_views().get(effect.pod) != before.pods.get(effect.pod)
    return False
