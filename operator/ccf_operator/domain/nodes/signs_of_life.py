"""Decides when the operator remembers that a node was running after its Kubernetes node was declared lost.

While `aliveEvidence` is set, no taint and no deleted Node proves that the node has terminated. The evidence ends in
only three ways: the kubelet reports the termination, the node is an ordinary running node again, or an administrator
names the node as stopped (`decisions/stopped_nodes.py`).

Each time the evidence begins is a numbered sighting. The PVC annotations keep a copy, which counts only if its number
is higher than the record's. An older status therefore gets the evidence back, but a status that has ended it does not.
"""

from __future__ import annotations

from ccf_operator.api.node_status import Ended, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import Sighting
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.termination import MACHINE_EVIDENCE
from ccf_operator.domain.observation import annotation_on


def responds(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has just answered the operator, in its pod or at its last address."""
    if record.name in context.observation.responding_without_pod:
        return True
    answers = context.observation.answers.get(record.name)
    return answers is not None and answers.reached and context.pod(record) is not None


def updated_alive_evidence(context: ReadOnlyContext, record: NodeRecord, proof: Ended | None) -> str | None:
    """Return the evidence that a node runs. `proof` is what would otherwise prove its termination."""
    if proof is not None and proof.evidence not in MACHINE_EVIDENCE:
        return None
    if not responds(context, record):
        return record.alive_evidence
    if context.pod(record) is None:
        return f"Node {record.name} responded at {record.pod_ip} with its own key."
    if proof is not None:
        return f"Node {record.name} responded with its own key while its Kubernetes node was declared lost."
    return None if _is_kept_by_its_kubelet(context, record) else record.alive_evidence


def _is_kept_by_its_kubelet(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the declaration is known to be withdrawn, and the node runs in a pod that stays."""
    pod = context.pod(record)
    if pod is None or pod.deleting or context.observation.machines is None:
        return False
    return is_reported_running(context, record)


def nodes_seen_alive(status: NetworkStatus) -> list[NodeRecord]:
    """Return the nodes whose termination no declaration about their Kubernetes nodes can prove."""
    return [record for record in status.live_nodes() if record.alive_evidence is not None]


def annotated_sightings(context: ReadOnlyContext) -> dict[str, Sighting]:
    """Return the latest sighting of each node on any PVC. It has ended only if all of its copies agree."""
    annotations = filter(None, map(annotation_on, context.observation.claims.values()))
    copies = [entry for annotation in annotations for entry in (annotation.sightings or {}).items()]
    return dict(sorted(copies, key=lambda entry: (entry[1].number, not entry[1].ended)))


def describe_signs_of_life(status: NetworkStatus) -> str:
    """Describe the nodes that were seen alive. The result is empty if there are none."""
    names = [record.name for record in nodes_seen_alive(status)]
    if not names:
        return ""
    return (
        "These nodes were still running after their Kubernetes nodes were declared lost, so a taint or a deleted Node "
        f"does not prove that they have terminated: {', '.join(names)}."
    )
