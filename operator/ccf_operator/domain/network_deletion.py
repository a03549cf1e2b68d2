"""Removes the pods of a deleted network and keeps its volumes.

The operator waits for pods on healthy Kubernetes nodes, so that it observes their termination. It releases other pods
immediately. That is safe because no node starts on their volumes without new proof of their termination.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime

from ccf_operator.domain.adoption.volume_annotations import final_annotations
from ccf_operator.domain.cluster.pod_release import pods_holding_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod, Effect, ReleasePod, RemoveFinalizer
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, Observation, PodView
from ccf_operator.model.labels import POD_FINALIZER


def termination_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that delete all pods, and then remove the finalizer of the CCFNetwork."""
    protecting_ledgers = pods_holding_claims(context.observation)
    own_pods = [pod for pod in context.observation.pods.values() if pod.owner_uid == context.uid]
    with_finalizer = [pod for pod in own_pods if POD_FINALIZER in pod.finalizers]
    for pod in with_finalizer:
        if not pod.deleting:
            yield DeletePod(pod=pod.name, uid=pod.uid)
        if pod.name in protecting_ledgers:
            continue  # Without this pod, Kubernetes would delete its terminating PVC and the ledger.
        if may_release(pod, context.observation.machines, context.now):
            yield ReleasePod(pod=pod.name, uid=pod.uid)
    yield from final_annotations(context)
    # After the CCFNetwork is gone, nothing releases the remaining pods, and Kubernetes deletes the helper pods.
    if not with_finalizer and not helpers_holding_claims(context.observation):
        yield RemoveFinalizer()


def helpers_holding_claims(observation: Observation) -> list[str]:
    """Return the pods without a finalizer that protect a ledger. Kubernetes deletes them with the CCFNetwork."""
    pods = (observation.pods[name] for name in sorted(pods_holding_claims(observation)))
    return [pod.name for pod in pods if POD_FINALIZER not in pod.finalizers and pod.machine and not pod.deleting]


def may_release(pod: PodView, machines: Mapping[str, MachineView] | None, now: datetime) -> bool:
    """Return whether the operator can remove its finalizer from a deleted pod instead of waiting for it to terminate.

    The operator waits only while a ready Kubernetes node can still report the termination. `machines` is None if the
    Kubernetes nodes could not be read, and the operator then does not wait.
    """
    if pod.machine is None or machines is None or prove_pod_termination(None, pod, machines, now) is not None:
        return True
    if pod.phase in FINAL_PHASES and not pod.ccf.running and not pod.stage.running:
        return True  # The kubelet rejected the pod and will report nothing more about it.
    machine = machines.get(pod.machine)
    return machine is None or not machine.ready
