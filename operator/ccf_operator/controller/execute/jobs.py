"""Groups the effects of a reconcile into jobs, and decides which jobs start, wait or are cancelled (rule 44).

An admission webhook can delay each write by half a minute, so a job can outlast its reconcile. The functions here
compare the jobs that a plan wants with those that are still running. `job_runner.py` runs them.
"""

from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain import effects as fx
from ccf_operator.domain.effects import Effect, Order
from ccf_operator.model import labels

_BUDGET_LABELS = frozenset({labels.TRUSTED, labels.ROLE})
"""The labels that make the PodDisruptionBudget of the trusted nodes count a pod."""


@dataclass(frozen=True)
class Job:
    """Effects that are applied together. At most one job with the same `key` runs at a time."""

    key: Hashable
    order: Order
    effects: tuple[Effect, ...]

    @property
    def patches(self) -> tuple[fx.PatchPod, ...]:
        """The changes to one pod's metadata, which need a single request. Any other job has none."""
        return tuple(effect for effect in self.effects if isinstance(effect, fx.PatchPod))

    @property
    def label_changes(self) -> frozenset[tuple[str, str | None]]:
        """The labels that the job sets, and those that it removes with the value None."""
        return frozenset(change for patch in self.patches for change in patch.label_changes)

    @property
    def removed_labels(self) -> frozenset[str]:
        """The keys of the labels that the job removes."""
        return frozenset(key for key, value in self.label_changes if value is None)


def jobs_for(effects: Iterable[Effect]) -> list[Job]:
    """Return the jobs that apply these effects, in the order in which they start."""
    groups: dict[Hashable, list[Effect]] = {}
    deleted: set[str] = set()
    for effect in effects:
        groups.setdefault(_key_of(effect), []).append(effect)
        if isinstance(effect, fx.DeletePod):
            deleted.add(effect.uid)
    jobs = [Job(key, _order_of(group[0], deleted), without_delays(group)) for key, group in groups.items()]
    return sorted(jobs, key=lambda job: (job.order, job.order is Order.NORMAL and not job.patches))


def _key_of(effect: Effect) -> Hashable:
    if isinstance(effect, fx.PatchPod):
        return fx.PatchPod, effect.uid
    if isinstance(effect, fx.ApplyRecoveryBudget | fx.RemoveRecoveryBudget):
        return fx.ApplyRecoveryBudget
    kind: type = type(effect)
    return kind, effect.subject


def _order_of(effect: Effect, deleted: Collection[str]) -> Order:
    """A pod is deleted before it is patched.

    After any update of a pod, the kubelet waits for its next listing of the containers, which would delay the
    termination by up to a second.
    """
    return Order.NORMAL if isinstance(effect, fx.PatchPod) and effect.uid in deleted else effect.order


def without_delays(effects: list[Effect]) -> tuple[Effect, ...]:
    """Return the effects of one job, without those that could delay the removal of a label.

    A conditional label can cause a conflict, and a policy can refuse an annotation. A later reconcile applies both.
    """
    patches = [effect for effect in effects if isinstance(effect, fx.PatchPod)]
    if not any(patch.removes_label for patch in patches):
        return tuple(effects)
    return tuple(patch for patch in patches if patch.label_changes and not patch.is_conditional)


def is_outdated(running: Job, wanted: Job | None) -> bool:
    """Return whether to cancel a job. `wanted` is the job with the same key in the current plan, if there is one.

    A second patch of a pod would have to wait for the first, or repeat its admission. It therefore replaces the first.
    """
    if isinstance(running.effects[0], fx.AnnotateClaim | fx.RememberArchive):
        return False  # It records evidence, which a deleted network does not request again. It undoes no newer write.
    if wanted is None:
        return True
    if not running.patches:
        return not {it.retry_key for it in running.effects} <= {it.retry_key for it in wanted.effects}
    if wanted.removed_labels - running.removed_labels:
        return True
    if wanted.removed_labels:
        return False  # A new request would delay the removal.
    return wanted.label_changes != running.label_changes


def must_wait(job: Job, unfinished: Collection[Job], status: NetworkStatus) -> bool:
    """Return whether a job is left to a later reconcile, because it repeats or depends on an `unfinished` one."""
    return any(other.key == job.key or depends_on(job, other, status) for other in unfinished)


def depends_on(job: Job, other: Job, status: NetworkStatus) -> bool:
    """Return whether a job may start only after the other one has finished."""
    match job.effects[0], other.effects[0]:
        case fx.RemoveFinalizer(), effect:
            # Nothing writes the final annotations after the CCFNetwork is gone. A failing Event must not keep it.
            return not isinstance(effect, fx.PublishEvent)
        case fx.CreateNode(node), fx.CreateClaim(volume) | fx.RecreateClaim(volume):
            # A pod without its PVC is unschedulable, which placement would take for a lack of capacity.
            return any(record.name == node for record in status.nodes_on_volume(volume))
        case _, fx.ApplyTrustedBudget():
            # With its old number, the PodDisruptionBudget would allow one more eviction.
            is_counted = any(key in _BUDGET_LABELS for key, _ in job.label_changes)
            return is_counted and not job.removed_labels
        case _:
            return False
