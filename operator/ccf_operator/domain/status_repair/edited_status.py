"""Detects edits to the status that contradict what the nodes and the kubelets report, so that they can be reverted.

Such edits are dangerous. A false record that a node terminated, or must stop, allows destructive actions. A high-water
mark that no node has reached prevents a recovery from choosing any ledger.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import STARTING_ACTIONS, DecisionState
from ccf_operator.api.node_status import Command, Ended, NodeRecord, StopReason
from ccf_operator.api.service_status import Configuration, HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.records import ids_in_rows
from ccf_operator.domain.nodes.termination import MACHINE_EVIDENCE
from ccf_operator.domain.observation import MachineView, PodView, annotation_on
from ccf_operator.domain.protection.unopened_service import is_discarded
from ccf_operator.domain.quorum.rekey_stall import primary_to_stop
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.tokens import numbered_token
from ccf_operator.model.txid import TxID

SETTLED = timedelta(seconds=10)
"""How old a recorded high-water mark or configuration must be before a lower commit point can disprove it.

The responses in one reconcile are from slightly different times.
"""


def is_without_service_and_nodes(status: NetworkStatus) -> bool:
    """Return whether the status has volumes or work in progress, but no service and no nodes.

    Such a status is treated as lost. A valid status records the first node at least until it records the service.
    """
    in_progress = (status.attempt, status.start, status.paused, status.configuration)
    left = bool(status.volumes or status.prior_networks) or any(one is not None for one in in_progress)
    return left and status.service.public_key is None and not status.nodes


def corrected_lineage(context: ReadOnlyContext, volume: VolumeRecord) -> list[int]:
    """Return the corrected list of the generations that make up a volume's ledger.

    The result is in ascending order. The list in the PVC's annotation replaces the recorded one in two cases. One is
    that the last recorded generation was never assigned to a node. The other is that the list has only the generation
    of a node that recovered the ledger, which is incomplete without the earlier generations.
    """
    lineage, claim = sorted({*volume.lineage}), context.claim(volume.name)
    annotation = annotation_on(claim) if claim is not None else None
    if annotation is None or annotation.service_key != volume.service or not lineage:
        return lineage
    never_assigned = lineage[-1] >= max(volume.next_generation, annotation.next_generation or 0)
    lacks_ancestors = annotation.lineage[-1] == lineage[-1] and _lacks_ancestors(context.status, volume.name, lineage)
    return list(annotation.lineage) if never_assigned or lacks_ancestors else lineage


def _lacks_ancestors(status: NetworkStatus, volume: str, lineage: list[int]) -> bool:
    writers = (record for record in status.nodes_on_volume(volume) if record.generation == lineage[-1])
    return len(lineage) == 1 and any(record.command is Command.RECOVER for record in writers)


def why_adoption_is_over(status: NetworkStatus) -> str | None:
    """Return why `status.adopted` is obsolete and must be removed, or None if it is absent or may still apply.

    An adoption lasts until its service is open again, and until then all nodes belong to recovery attempts. A node
    outside any attempt therefore shows that the adoption is over.

    An obsolete adoption could make the operator stop healthy nodes. During an adoption, the operator treats any absence
    of a primary as proven quorum loss, and does not check the status against the PVC annotations.
    """
    nodes = sorted(record.name for record in status.nodes if record.attempt is None)
    if status.adopted is None or not nodes:
        return None
    return (
        f"The operator removed the adoption by decision {status.adopted.decision} from the status. The adopted "
        f"service has already been reopened and has these nodes: {', '.join(nodes)}."
    )


def corrected_node_ids(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, str]]:
    """Yield each node whose recorded ID is wrong or missing, with the ID that CCF or the PVC annotation has for it.

    With a wrong ID, the operator would permanently reject the node's responses and treat the node as outside its
    service.

    A missing ID is normal for a node that has not responded yet, so it is restored only from the PVC annotation. An ID
    there shows that the node did respond. Without the ID, the node's termination would not count toward quorum loss.
    """
    relevant = context.status.relevant_node_ids()
    unknown = [record for record in context.status.nodes if record.node_id not in relevant]
    if not unknown:
        return
    on_claims = _ids_on_claims(context)
    ids = {**on_claims, **ids_in_rows(context)}
    taken = {record.node_id for record in context.status.nodes}
    for record in unknown:
        node_id = (ids if record.node_id is not None else on_claims).get(record.name)
        if node_id is not None and node_id in relevant and node_id not in taken:
            yield record, node_id


def _ids_on_claims(context: ReadOnlyContext) -> dict[str, str]:
    """Return the node IDs in the PVC annotations by node name. Only one node writes each generation."""
    found = dict[str, str]()
    for record in context.status.nodes:
        claim = context.claim(record.volume)
        annotation = annotation_on(claim) if claim is not None else None
        if annotation is None or annotation.node_id is None or annotation.network_uid != context.uid:
            continue
        if annotation.lineage[-1] == record.generation:
            found[record.name] = annotation.node_id
    return found


def why_not_to_start(status: NetworkStatus, network_uid: str, start: Start) -> str | None:
    """Return why a recorded manual start must not stop the nodes of the service.

    A start needs an applied decision, and it is valid for one attempt to recover one service key.
    """
    decided = ((one.name, one.action, one.state) for one in status.decisions)
    if {(start.decision, action, DecisionState.APPLIED) for action in STARTING_ACTIONS}.isdisjoint(decided):
        return f"The status has no applied decision that started attempt {start.attempt}."
    done = start.attempt in {past.number for past in status.history}
    if done or start.token != numbered_token(network_uid, start.attempt, status.service.public_key or ""):
        return f"Attempt {start.attempt}, which decision {start.decision} started, is already over."
    return None


def evidence_of_running(context: ReadOnlyContext, record: NodeRecord, ended: Ended) -> str | None:
    """Return a sentence that shows that a node with a recorded termination is still running, or None.

    Either the node responds, or the kubelet reports that its pod is running. Both disprove the record, because a
    terminated container never runs again. If the termination was inferred from the state of the Kubernetes node, that
    Kubernetes node must be ready again and must not have rebooted.
    """
    pod, answers = context.pod(record), context.observation.answers.get(record.name)
    if pod is None or pod.ccf.terminated is not None:
        return None
    if ended.evidence in MACHINE_EVIDENCE:
        back = pod.ccf.running and _is_ready_without_reboot(context.observation.machines, record, pod)
        return "Its Kubernetes node is ready, has not rebooted, and reports that the pod is running." if back else None
    if answers is not None and answers.reached:
        return "The node responds to requests."
    return "The kubelet reports that its pod is running." if pod.ccf.running else None


def _is_ready_without_reboot(machines: Mapping[str, MachineView] | None, record: NodeRecord, pod: PodView) -> bool:
    known, machine = record.machine, (machines or {}).get(pod.machine or "")
    if known is None or machine is None or known.boot_id is None:
        return False
    available = machine.ready and not machine.out_of_service
    return available and (machine.uid, machine.boot_id) == (known.uid, known.boot_id)


def mistaken_stops(context: ReadOnlyContext, observed: ServiceView) -> Iterator[tuple[NodeRecord, StopReason]]:
    """Yield the nodes that are marked to stop although the service needs them, each with the recorded reason.

    A node of the service may stop only after the members remove it, an administrator requests it, or quorum loss is
    proven. Its primary may also stop while a rekey stalls the commits. A node of a recovering network may not stop
    while it is in that network's configuration, unless its labels are refused before the members accept the service. A
    service that is discarded for a foreign node needs no node.

    The check uses the last recorded configuration, even if there is no primary. If that cancels a justified stop, a
    later step marks the node again. Nodes whose pods are already being deleted are skipped, because a deletion cannot
    be undone.
    """
    needed, attempt = _needed(context.status, observed), context.status.attempt
    for record in context.status.live_nodes():
        pod = context.pod(record)
        is_current = record.attempt == (attempt.number if attempt is not None else None)
        if record.stop is None or not is_current or record.node_id is None or record.node_id not in needed:
            continue
        is_unaccepted = attempt is not None and attempt.timeline.accepted_at is None
        if record.stop is StopReason.LABELS_REFUSED and is_unaccepted:
            continue  # Rule 45. No step would mark the same node again, because a stopping node gets no labels.
        if record.stop is StopReason.REKEY_STALLED and record is primary_to_stop(context, observed):
            continue
        if pod is not None and not pod.deleting:
            yield record, record.stop


def _needed(status: NetworkStatus, observed: ServiceView) -> set[str]:
    """Return the CCF node IDs of the nodes in the service, or in the service that is being recovered."""
    known = status.configuration
    if is_discarded(status):
        return set()
    if status.attempt is not None:
        network = status.attempt.network
        return set(network.nodes).union(*network.pending) if network is not None else set()
    if status.start is not None or status.is_superseded or known is None or known.service != observed.key:
        return set()
    removable = observed.leader.removable if observed.leader is not None else frozenset()
    return set(known.nodes).union(*known.pending) - removable


def commit_below_mark(
    configuration: Configuration | None, observed: ServiceView, mark: HighWaterMark, now: datetime
) -> TxID | None:
    """Return the service's last committed TxID if it proves that the high-water mark is too high, or else None.

    The proof needs a primary and an answer from every node of the configuration, all below the mark. A mark that was
    recorded less than `SETTLED` ago is never disproved.
    """
    commit = observed.commit()
    if commit is None or mark.service != observed.key or not _all_answer(configuration, observed):
        return None
    return None if timedelta(0) <= now - mark.seen_at < SETTLED or mark.tx_id <= commit else commit


def why_configuration_is_wrong(configuration: Configuration | None, observed: ServiceView, now: datetime) -> str | None:
    """Return why the recorded configuration cannot be committed: it is beyond the agreed primary's commit point."""
    leader = observed.leader
    if configuration is None or configuration.service != observed.key:
        return None
    if leader is None or leader.commit is None or not observed.configs:
        return None
    age = now - configuration.seen_at
    if has_committed(leader) and configuration.seqno > leader.commit.seqno and not timedelta(0) <= age < SETTLED:
        return (
            f"The recorded configuration cannot have been committed at seqno {configuration.seqno}, because the "
            f"primary has only committed up to {leader.commit}."
        )
    return None


def has_committed(leader: NodeAnswers) -> bool:
    """Return whether a primary has committed in its own view. Only then does it know all earlier commits."""
    consensus, commit = leader.consensus, leader.commit
    return consensus is not None and commit is not None and commit.view == consensus.view


def _all_answer(configuration: Configuration | None, observed: ServiceView) -> bool:
    leader = observed.leader
    if leader is None or configuration is None or not has_committed(leader):
        return False
    responding = {answers.node_id for answers in observed.answers.values() if answers.commit is not None}
    return set(configuration.nodes).union(*configuration.pending) <= responding
