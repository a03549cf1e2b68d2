"""This module keeps node records in sync with pods: the Kubernetes node, the CCF node ID and the termination.

A record is dropped only when the node is proven terminated, its pod is gone, and no consensus configuration that may
still count toward a quorum contains the node. Each pod is created once and deleted by UID. The operator releases a pod,
which means that it removes the pod's finalizer, only after it has recorded the termination.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.node_status import (
    Command,
    Ended,
    NeverRan,
    NodeRecord,
    PodState,
    StopReason,
    TerminationEvidence,
)
from ccf_operator.api.service_status import Configuration
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import NodeStatus, ServiceState
from ccf_operator.domain import staging_pods
from ccf_operator.domain.cluster.pod_release import claim_held_by, hinders_recreation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import (
    CreateClaim,
    CreateNode,
    DeleteConfigMap,
    DeletePod,
    Effect,
    HoldPod,
    LabelPod,
    ReleasePod,
    UngatePod,
)
from ccf_operator.domain.nodes.abort_causes import is_cause_of_abort_awaited
from ccf_operator.domain.nodes.durability import is_synchronous
from ccf_operator.domain.nodes.liveness import is_selected_by_service
from ccf_operator.domain.nodes.pod_progress import may_have_started, pod_state
from ccf_operator.domain.nodes.termination import (
    MACHINE_EVIDENCE,
    may_have_run_unseen,
    prove_pod_termination,
    was_lost_with_its_host,
)
from ccf_operator.domain.nodes.unidentified_joiners import LOG_AWAITED, is_log_awaited, never_identified_joiners
from ccf_operator.domain.observation import (
    MachineView,
    Observation,
    PodView,
    is_attestation_refused,
)
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.model import labels, names

_MOUNTS_LATER = frozenset({PodState.UNSCHEDULED, PodState.ATTACHING})
"""The states in which a pod may not have mounted its volumes yet."""

LOSER_GRACE_SECONDS = 2
"""The grace period of a losing candidate.

It is short because members are asked to act only after the candidate has exited, and nothing that it writes is ever
read. CCF 7.0.0-dev7 was also seen to ignore the stop signal while it replayed a ledger.
"""

SURVIVOR_GRACE_SECONDS = 5
"""The grace period of a node that a recovery fences, if its commits are on its disk.

A backup node cannot exit while it asks a dead primary for a snapshot (CCF facts §5). This is long enough for a slow
disk to finish its last writes.
"""


def describe_removed_pod(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> str:
    """Return the note for a node whose pod disappeared before the operator saw it terminate."""
    problem = f"Pod {record.pod_name} was removed before the operator saw it terminate."
    found = (machines or {}).get(record.machine.name) if record.machine is not None else None
    if found is not None and found.ready:
        return f"{problem} Kubernetes node {found.name} is Ready. Check whether the CCF process is still running there."
    return (
        f"{problem} Only if its Kubernetes node is off and stays off, add the taint node.kubernetes.io/out-of-service. "
        "Otherwise, the ledger can fork."
    )


def end_of_never_created(record: NodeRecord, pod: PodView | None, now: datetime) -> Ended | None:
    """Return a node's termination record, adjusted for a pod that was never created. None means not terminated.

    A node that was stopped before its pod was created counts as terminated. If the pod appears after all, that
    termination is withdrawn. Any other recorded termination is returned unchanged.
    """
    ended = record.ended
    if ended is None:
        if record.stop is not None and record.pod_uid is None:
            return Ended(evidence=TerminationEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_CREATED)
        return None
    return None if ended.never_ran is NeverRan.NEVER_CREATED and pod is not None else ended


def unreached_ids(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, str]]:
    """Yield each node that the operator never reached, with its ID from the service's list of trusted nodes."""
    unknown = [record for record in context.status.nodes if record.node_id is None]
    if not unknown:
        return
    ids = ids_in_rows(context)
    known = {record.node_id for record in context.status.nodes}
    for record in unknown:
        if record.name in ids and ids[record.name] not in known:
            known.add(ids[record.name])
            yield record, ids[record.name]


def ids_in_rows(context: ReadOnlyContext) -> dict[str, str]:
    """Return the IDs of the service's trusted nodes, keyed by the node names in their published addresses.

    An unopened service gives none, because it trusts any joiner, and a joiner can publish any name (rule 46).
    """
    by_host = dict[str, str]()
    for answers in _service_answers(context):
        if answers.network is None or answers.network.service_status != ServiceState.OPEN:
            continue
        for row in answers.nodes:
            if row.status == NodeStatus.TRUSTED:
                by_host.setdefault(row.node_name, row.node_id)
    return by_host


def _service_answers(context: ReadOnlyContext) -> list[NodeAnswers]:
    """Return the answers of the nodes that belong to the current service or to the service being recovered."""
    attempt = context.status.attempt
    recovering = attempt.winner.public_key if attempt is not None and attempt.winner is not None else None
    keys = {context.status.service.public_key, recovering}
    found = (context.answers(record) for record in context.status.live_nodes())
    return [a for a in found if a is not None and a.network is not None and a.network.service_key in keys]


def pod_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that create missing pods, delete unwanted pods and release terminated pods."""
    for record in context.status.nodes:
        pod = context.pod(record)
        if record.ended is None and pod is not None and _has_lost_its_finalizer(context.observation, pod):
            yield HoldPod(pod=pod.name, uid=pod.uid)
        if record.ended is not None:
            if pod is not None and _may_be_released(context, record, pod):
                yield ReleasePod(pod=pod.name, uid=pod.uid)
        elif record.stop is not None:
            if pod is not None and not pod.deleting:
                yield DeletePod(pod=pod.name, uid=pod.uid, grace_seconds=_grace_seconds(context.status, record))
        elif context.observation.namespace_terminating:
            continue  # Nothing can be created in a terminating namespace.
        elif not would_read_beside_writer(context, record):
            yield from _creations(context, record, pod)
    yield from _leftover_changes(context)


def _creations(context: ReadOnlyContext, record: NodeRecord, pod: PodView | None) -> Iterator[Effect]:
    """Yield the effects that create a node's objects and let its pod be scheduled."""
    volume = context.status.volume(record.volume)
    if volume is not None and volume.uid is None:
        yield CreateClaim(volume=record.volume)
    uncreated = _lacks_a_pod(record, pod) or _lacks_its_configuration(context.observation, record, pod)
    if uncreated and not _has_lost_its_spec(context, record):
        yield CreateNode(node=record.name)
    if pod is not None and staging_pods.may_remove_gate(record, pod) and context.claim(record.volume):
        yield UngatePod(pod=pod.name, uid=pod.uid)


def _leftover_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that remove the pods and ConfigMaps that no node needs."""
    for pod in _foreign_pods(context):
        if prove_pod_termination(None, pod, context.observation.machines, context.now) is not None:
            if claim_held_by(context.observation, pod) is None:
                yield ReleasePod(pod=pod.name, uid=pod.uid)
        elif not pod.deleting:
            yield DeletePod(pod=pod.name, uid=pod.uid)
    for name in sorted(context.observation.config_maps):
        owner = context.status.node(name)
        if owner.released if owner is not None else _is_forgotten(context, name):
            yield DeleteConfigMap(name=name)


def _grace_seconds(status: NetworkStatus, record: NodeRecord) -> int | None:
    """Return a short grace period if nothing needs a node's last writes and it may ignore the stop signal."""
    has_winner = status.attempt is not None and status.attempt.winner is not None
    is_obsolete = status.is_removed(record) or (record.stop is StopReason.FENCED and has_winner)
    may_hang = is_obsolete and record.silence is not None
    if record.stop is StopReason.LOSER or may_hang:
        return LOSER_GRACE_SECONDS
    holds_up_recovery = record.stop is StopReason.FENCED and status.attempt is not None
    return SURVIVOR_GRACE_SECONDS if holds_up_recovery and _syncs_before_commits(status, record) else None


def _syncs_before_commits(status: NetworkStatus, record: NodeRecord) -> bool:
    """Return whether killing a node loses no commit. A node that is alone in a configuration commits first."""
    known = status.configuration
    return is_synchronous(record) and known is not None and [record.node_id] not in (known.nodes, *known.pending)


def _lacks_a_pod(record: NodeRecord, pod: PodView | None) -> bool:
    return record.pod_uid is None or staging_pods.awaits_own_pod(record, pod)


def _lacks_its_configuration(observation: Observation, record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node's ConfigMap was deleted although a pod still has to mount it.

    That pod is either the node's own pod, if it has not mounted its volumes yet, or the node's backfill pod. Recreating
    the ConfigMap lets the pod continue.
    """
    absent = record.name not in observation.config_maps
    is_mounted_later = pod_state(pod) in _MOUNTS_LATER or record.backfill is not None
    return absent and pod is not None and not pod.deleting and is_mounted_later


def _has_lost_its_finalizer(observation: Observation, pod: PodView) -> bool:
    """Return whether the operator's finalizer was removed and can be restored. A terminating pod accepts no new one."""
    return not (pod.deleting or observation.namespace_terminating or labels.POD_FINALIZER in pod.finalizers)


def joiners_without_spec(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the joiners whose pods cannot be created because their spec is no longer known.

    They would only block their volumes, so the operator abandons them even if there is no primary.
    """
    wanted = (record for record in context.status.live_nodes() if record.stop is None)
    return [it for it in wanted if _lacks_a_pod(it, context.pod(it)) and _has_lost_its_spec(context, it)]


def _has_lost_its_spec(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the spec that a joiner was planned with is no longer known."""
    if record.command is not Command.JOIN or context.observation.namespace_terminating:
        return False
    return spec_of_node(context.spec, context.observation.inputs, record, context.status.current_revision) is None


def _may_be_released(context: ReadOnlyContext, record: NodeRecord, pod: PodView) -> bool:
    """Return whether the pod of a terminated node is no longer needed and can be removed without losing a ledger."""
    observation = context.observation
    wanted = record.stop is not None or pod.deleting or hinders_recreation(observation, pod)
    unread = is_attestation_refused(pod) and pod.uid not in observation.probes
    if unread and record.ended is not None and observation.now - record.ended.at < LOG_AWAITED:
        return False
    if is_cause_of_abort_awaited(context, record):
        return False
    return wanted and not is_log_awaited(context, record) and claim_held_by(observation, pod) is None


def would_read_beside_writer(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether another node is running, or may run again, on the volume of a candidate.

    This happens if the candidate was planned while that node was declared lost.
    """
    others = (other for other in context.status.nodes_on_volume(record.volume) if other is not record)
    return record.command is Command.RECOVER and any(o.ended is None or may_return(o, context.pod(o)) for o in others)


def candidates_staged_too_early(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the candidates that have not started, and whose staging pod may have run alongside a writer.

    An earlier node on the volume has turned out to be running. Even if it terminates again, the ledger may differ from
    the one that was staged, so the candidate needs a new node.
    """
    return [
        record
        for record in context.status.live_nodes()
        if record.command is Command.RECOVER
        and record.staging is not None
        and record.pod_uid is not None
        and not may_have_started(record, context.pod(record))
        and any(it.ended is None for it in context.status.nodes_on_volume(record.volume) if it is not record)
    ]


def has_unfinished_staging_pod(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a staging pod that is not the node's current pod may still write to the node's volume.

    Such a pod comes from a create request that took effect late.
    """
    observation, current = context.observation, context.pod(record)
    pod = staging_pods.staging_pod(record, observation.pods, context.uid)
    if pod is None or (current is not None and current.uid == pod.uid):
        return False
    return prove_pod_termination(None, pod, observation.machines, context.now) is None


def may_return(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a returning kubelet could resume a node that was declared lost but not released."""
    if record.ended is None or record.ended.evidence not in MACHINE_EVIDENCE or pod is None:
        return False
    return not pod.deleting or labels.POD_FINALIZER in pod.finalizers


def _foreign_pods(context: ReadOnlyContext) -> Iterator[PodView]:
    """Yield the pods that no node needs.

    These are pods whose node record was dropped, duplicates from a create request that took effect late, and staging
    pods whose node has moved on to its own pod.
    """
    owners = {record.name: record for record in context.status.nodes}
    for pod in context.observation.pods.values():
        owner = owners.get(names.node_of_pod(pod.name))
        current = context.pod(owner) if owner is not None else None
        is_current = current is not None and current.uid == pod.uid
        known = is_current or (owner is not None and staging_pods.still_protects_claim(owner, pod, current))
        if not known and pod.owner_uid == context.uid and _is_forgotten(context, pod.name):
            yield pod


def _is_forgotten(context: ReadOnlyContext, name: str) -> bool:
    """Return whether the node counter in the status shows that this network once planned a node with this name.

    Callers use this to recognize leftover objects that are safe to delete. The result is False if the status has no
    volume and no service, because such a status may have been lost.
    """
    number = names.node_counter(name, context.name, context.uid)
    knows = bool(context.status.volumes) or context.status.service.public_key is not None
    return knows and number is not None and number < context.status.counters.next_node


def label_changes(context: ReadOnlyContext, with_clients: Container[str]) -> Iterator[LabelPod]:
    """Yield the effects that correct the labels on the pods of live nodes.

    Services and PodDisruptionBudgets select pods by these labels. Identifying labels that someone removed are restored
    too. `with_clients` names the nodes that the client Service should select.
    """
    voters = voting_node_ids(context.status)
    winner = context.status.attempt.winner if context.status.attempt else None
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if pod is None or (record.stop is not None and pod.deleting):
            continue
        wanted: dict[str, str | None] = {
            **_permanent_labels(context.observation, record, pod),
            labels.TRAFFIC: "true" if record.name in with_clients else None,
            labels.BACKFILL: "true" if record.backfill is not None else None,
        }
        # This label is never removed. See `quorum.disruption_budgets`.
        if record.node_id in voters:
            wanted[labels.TRUSTED] = "true"
        if winner is not None and winner.node == record.name:
            wanted[labels.ROLE] = labels.Role.WINNER.value
        elif context.status.attempt is None:
            wanted[labels.ROLE] = labels.Role.NODE.value
        elif labels.ROLE not in pod.labels:
            reads = record.command is Command.RECOVER and record.attempt is not None
            wanted[labels.ROLE] = (labels.Role.CANDIDATE if reads else labels.Role.NODE).value
        changes = tuple((key, value) for key, value in sorted(wanted.items()) if pod.labels.get(key) != value)
        if changes:
            yield LabelPod(pod=pod.name, uid=pod.uid, labels=changes)


def _permanent_labels(observation: Observation, record: NodeRecord, pod: PodView) -> dict[str, str]:
    """Return the labels from a pod's creation that the operator must enforce now.

    The labels that identify the network are always included, because Services, DNS and the operator use them to find
    the pod. The other labels are included only if the pod lacks them. They are never overwritten, because they are
    evidence for rebuilding a lost status.
    """
    network = names.NetworkRef(observation.name, observation.namespace, observation.uid)
    created = labels.node_labels(network, record.name, record.volume, record.generation, record.command.value)
    found_by = labels.network_labels(network)
    return {key: value for key, value in created.items() if key in found_by or key not in pod.labels}


def receives_traffic(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the client Service routes to a node: the node is serving, and its pod is selected and Ready."""
    pod = context.pod(record)
    return record.serving and pod is not None and is_selected_by_service(pod) and pod.ready


def current_configuration(status: NetworkStatus) -> Configuration | None:
    """Return the consensus configuration of the service being recovered if it has one, or else the current one."""
    attempt = status.attempt
    return attempt.network if attempt is not None and attempt.network is not None else status.configuration


def trusted_node_ids(status: NetworkStatus) -> frozenset[str]:
    """Return the CCF node IDs in the current configuration. The set is empty while the configuration is unknown."""
    configuration = current_configuration(status)
    return frozenset(configuration.nodes if configuration is not None else ())


def voting_node_ids(status: NetworkStatus) -> frozenset[str]:
    """Return the CCF node IDs that count toward a quorum: those in the current configuration or in a pending one."""
    configuration = current_configuration(status)
    return trusted_node_ids(status).union(*(configuration.pending if configuration is not None else ()))


def needed_records(context: ReadOnlyContext, *, led: bool) -> list[NodeRecord]:
    """Return the node records to keep, leaving out released nodes that nothing depends on.

    A released node has terminated, and the finalizer of its pod has been removed. `led` is whether the service has a
    primary. After a recovery has chosen a winner, `led` refers to the recovered service.
    """
    matters, needed = context.status.relevant_node_ids(), _names_needed(context.status)
    return [
        record
        for record in context.status.nodes
        if not record.released
        or record.name in context.observation.config_maps
        or record.node_id in matters
        or record.name in needed
        or _may_be_trusted(context.status.attempt, record, led=led)
    ]


def _names_needed(status: NetworkStatus) -> set[str | None]:
    """Return the names of the nodes whose records must be kept because a later decision reads them.

    These are the candidates of the current attempt, its last failed joiner, and its nodes that were lost with their
    hosts, because Kubernetes may still have their disks attached. The joiners that were never identified tell the next
    attempt which hosts to avoid. Until the service identity is known, they also include the latest first node, because
    the way it terminated decides whether the operator starts another.
    """
    attempt = status.attempt
    needed: set[str | None] = {candidate.node for candidate in attempt.candidates} if attempt is not None else set()
    if attempt is not None:
        own = (record for record in status.nodes if record.attempt == attempt.number)
        needed |= {it.name for it in own if was_lost_with_its_host(it)}
        needed |= {status.join_failures.node} if status.join_failures is not None else set()
    needed |= {record.name for record in never_identified_joiners(status)}
    if status.service.public_key is None:
        needed |= {record.name for record in [r for r in status.nodes if r.command is Command.START][-1:]}
    return needed


def _may_be_trusted(attempt: Attempt | None, record: NodeRecord, *, led: bool) -> bool:
    """Return whether a joiner that ran may be in a configuration that no primary has reported yet.

    If so, its termination still counts when the operator evaluates the quorum.
    """
    ended = record.ended
    ran = ended is not None and (ended.evidence is not TerminationEvidence.NEVER_STARTED or may_have_run_unseen(ended))
    if record.command is not Command.JOIN or not ran:
        return False
    if record.attempt is None:
        return attempt is not None or not led
    return attempt is not None and record.attempt == attempt.number and not led
