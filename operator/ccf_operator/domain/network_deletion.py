"""Taking a network down: its pods end, its volumes stay.

Pods on machines that work are waited for, so that their end is seen; pods on others are let go at once, since nothing
of this network will ever start on their volumes unless their end is proven anew.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime

from ccf_operator.domain.adoption.volume_annotations import final_annotations
from ccf_operator.domain.cluster.pod_release import pods_holding_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod, Effect, ReleasePod, RemoveFinalizer
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, PodView
from ccf_operator.model.labels import POD_FINALIZER


def termination_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """The end of every pod of the network, and the network's own once none is held by us."""
    kept = pods_holding_claims(context.observation)
    held = [
        p for p in context.observation.pods.values() if p.owner_uid == context.uid and POD_FINALIZER in p.finalizers
    ]
    for pod in held:
        if not pod.deleting:
            yield DeletePod(pod=pod.name, uid=pod.uid)
        if pod.name not in kept and may_release(pod, context.observation.machines, context.now):
            yield ReleasePod(pod=pod.name, uid=pod.uid)
    yield from final_annotations(context)
    if not held:
        yield RemoveFinalizer()


def may_release(pod: PodView, machines: Mapping[str, MachineView] | None, now: datetime) -> bool:
    """Whether a pod that is to end is not waited for any longer; `machines` is None where they could not be read."""
    if pod.machine is None or machines is None or prove_pod_termination(None, pod, machines, now) is not None:
        return True
    if pod.phase in FINAL_PHASES and not pod.ccf.running and not pod.stage.running:
        return True  # rejected: its kubelet has said its last word of it
    machine = machines.get(pod.machine)
    return machine is None or not machine.ready
