"""Keeping the record of nodes true: which pod, which machine, which CCF node id, whether it has ended.

A record is dropped only when its node has provably ended, its pod is gone and no configuration that still matters
names it. Pods are created once, stopped by UID, and released from our finalizer only when their end is on record.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.node_status import (
    Command,
    Ended,
    EndEvidence,
    NeverRan,
    NodeRecord,
    PodState,
    StopReason,
)
from ccf_operator.api.service_status import Configuration
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import NodeStatus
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
)
from ccf_operator.domain.nodes.liveness import is_selected_by_service
from ccf_operator.domain.nodes.pod_progress import pod_state
from ccf_operator.domain.nodes.termination import (
    MACHINE_EVIDENCE,
    may_have_run_unseen,
    prove_pod_termination,
)
from ccf_operator.domain.observation import MachineView, Observation, PodView, is_refused_for_its_code
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.model import labels, names

_MOUNTS_LATER = frozenset({PodState.UNSCHEDULED, PodState.ATTACHING})
"""States of a pod whose volumes may not be there yet."""

LOSER_GRACE_SECONDS = 2
"""How long a losing candidate has to end by itself. The members are asked only after its end, nothing that it writes is
ever read, and CCF 7.0.0-dev7 was seen not to end when it was told to while it replayed a ledger."""

LOG_AWAITED = timedelta(seconds=10)
"""For how long the pod of a refused joiner is kept at most, so that its log can be read."""


def describe_removed_pod(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> str:
    """Return the note for a node whose pod disappeared before the operator saw it terminate."""
    problem = "its pod was removed before its end was seen"
    found = (machines or {}).get(record.machine.name) if record.machine is not None else None
    if found is not None and found.ready:
        return f"{problem}; look on its machine {found.name}, which is Ready, whether the process still runs"
    return (
        f"{problem}; if its machine is down for good, taint it node.kubernetes.io/out-of-service or delete the "
        "Kubernetes Node"
    )


def end_of_never_created(record: NodeRecord, pod: PodView | None, now: datetime) -> Ended | None:
    """Treat a node that was stopped before its pod was created as terminated, unless the pod appears after all.

    Any other recorded termination is returned unchanged.
    """
    ended = record.ended
    if ended is None:
        if record.stop is not None and record.pod_uid is None:
            return Ended(evidence=EndEvidence.NEVER_STARTED, at=now, never_ran=NeverRan.NEVER_CREATED)
        return None
    return None if ended.never_ran is NeverRan.NEVER_CREATED and pod is not None else ended


def unreached_ids(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, str]]:
    """Nodes the operator never reached itself, with their ids from the rows of the service's trusted nodes."""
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
    """The ids of the service's trusted nodes, by the names at which they are published."""
    by_host = dict[str, str]()
    for answers in _of_service(context):
        for row in answers.nodes:
            if row.status == NodeStatus.TRUSTED:
                by_host.setdefault(row.node_name, row.node_id)
    return by_host


def _of_service(context: ReadOnlyContext) -> list[NodeAnswers]:
    """What nodes of the service say, and of the one that is being recovered."""
    attempt = context.status.attempt
    recovering = attempt.winner.public_key if attempt is not None and attempt.winner is not None else None
    keys = {context.status.service.public_key, recovering}
    found = (context.answers(record) for record in context.status.live_nodes())
    return [a for a in found if a is not None and a.network is not None and a.network.service_key in keys]


def pod_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """The pods that should be, the end of those that should not, and the release of those that have ended."""
    for record in context.status.nodes:
        pod = context.pod(record)
        if record.ended is None and pod is not None and _has_lost_its_finalizer(context.observation, pod):
            yield HoldPod(pod=pod.name, uid=pod.uid)
        if record.ended is not None:
            if pod is not None and _may_be_released(context.observation, record, pod):
                yield ReleasePod(pod=pod.name, uid=pod.uid)
        elif record.stop is not None:
            if pod is not None and not pod.deleting:
                grace = LOSER_GRACE_SECONDS if record.stop is StopReason.LOSER else None
                yield DeletePod(pod=pod.name, uid=pod.uid, grace_seconds=grace)
        elif context.observation.namespace_terminating:
            continue  # nothing can be made there any more
        elif not would_read_beside_writer(context, record):
            volume = context.status.volume(record.volume)
            if volume is not None and volume.uid is None:
                yield CreateClaim(volume=record.volume)
            unmade = record.pod_uid is None or _lacks_its_configuration(context.observation, record, pod)
            if unmade and not _cannot_be_made(context, record):
                yield CreateNode(node=record.name)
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


def _lacks_its_configuration(observation: Observation, record: NodeRecord, pod: PodView | None) -> bool:
    """Whether somebody has deleted the ConfigMap that a pod is still to mount: made again, it lets the pod go on.

    The pods of a backfill mount it, too.
    """
    absent = record.name not in observation.config_maps
    is_mounted_later = pod_state(pod) in _MOUNTS_LATER or record.backfill is not None
    return absent and pod is not None and not pod.deleting and is_mounted_later


def _has_lost_its_finalizer(observation: Observation, pod: PodView) -> bool:
    """Whether somebody has taken our finalizer off; a pod that is being deleted takes none."""
    return not (pod.deleting or observation.namespace_terminating or labels.POD_FINALIZER in pod.finalizers)


def joiners_without_spec(context: ReadOnlyContext) -> list[NodeRecord]:
    """Joiners to give up, whoever leads, or nobody: they cannot be made, and would hold their volumes for nothing."""
    unmade = (record for record in context.status.live_nodes() if record.stop is None and record.pod_uid is None)
    return [record for record in unmade if _cannot_be_made(context, record)]


def _cannot_be_made(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether the spec that a joiner was planned from is not known any more."""
    if record.command is not Command.JOIN or context.observation.namespace_terminating:
        return False
    return spec_of_node(context.spec, context.observation.inputs, record, context.status.current_revision) is None


def _may_be_released(observation: Observation, record: NodeRecord, pod: PodView) -> bool:
    """Of a node that has ended: whether nothing rests on its pod any more, and nothing would go with it."""
    wanted = record.stop is not None or pod.deleting or hinders_recreation(observation, pod)
    unread = is_refused_for_its_code(pod) and pod.uid not in observation.probes
    if unread and record.ended is not None and observation.now - record.ended.at < LOG_AWAITED:
        return False
    return wanted and claim_held_by(observation, pod) is None


def would_read_beside_writer(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node runs, or may again, on the volume of a candidate that was planned when it was said to be gone."""
    others = (other for other in context.status.nodes_on_volume(record.volume) if other is not record)
    return record.command is Command.RECOVER and any(o.ended is None or may_return(o, context.pod(o)) for o in others)


def may_return(record: NodeRecord, pod: PodView | None) -> bool:
    """Whether a kubelet that comes back goes on with a node that is said to be gone: its pod has not been let go."""
    if record.ended is None or record.ended.evidence not in MACHINE_EVIDENCE or pod is None:
        return False
    return not pod.deleting or labels.POD_FINALIZER in pod.finalizers


def _foreign_pods(context: ReadOnlyContext) -> Iterator[PodView]:
    """Pods of nodes that are forgotten, or that came after their node's own: a creation that took effect late."""
    owners = {record.name: record for record in context.status.nodes}
    for pod in context.observation.pods.values():
        owner = owners.get(pod.name)
        known = owner is not None and owner.pod_uid in (None, pod.uid)
        if not known and pod.owner_uid == context.uid and _is_forgotten(context, pod.name):
            yield pod


def _is_forgotten(context: ReadOnlyContext, name: str) -> bool:
    """Whether a node of this name, of no record, was once planned; a status that knows of nothing says so of none."""
    number = names.node_counter(name, context.name, context.uid)
    knows = bool(context.status.volumes) or context.status.service.public_key is not None
    return knows and number is not None and number < context.status.counters.next_node


def label_changes(context: ReadOnlyContext) -> Iterator[LabelPod]:
    """The labels that Services and disruption budgets select by, and those of its creation that others have changed."""
    trusted = trusted_node_ids(context.status)
    winner = context.status.attempt.winner if context.status.attempt else None
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if pod is None or (record.stop is not None and pod.deleting):
            continue
        wanted: dict[str, str | None] = {
            **_lasting_labels(context.observation, record, pod),
            labels.TRAFFIC: "true" if record.serves_whole_ledger and record.stop is None else None,
            labels.BACKFILL: "true" if record.backfill is not None else None,
        }
        # It is never taken away: see `quorum.disruption_budgets`.
        if record.node_id in trusted:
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


def _lasting_labels(observation: Observation, record: NodeRecord, pod: PodView) -> dict[str, str]:
    """What a node's pod is found by: by Services, by whoever resolves the name of its node, and by the operator.

    What it says beyond that is evidence, should the status be lost: it is put back, and never overwritten.
    """
    network = names.NetworkRef(observation.name, observation.namespace, observation.uid)
    created = labels.node_labels(network, record.name, record.volume, record.generation, record.command.value)
    found_by = labels.network_labels(network)
    return {key: value for key, value in created.items() if key in found_by or key not in pod.labels}


def receives_traffic(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether clients reach a node through the Service: it is serving, and its pod bears the label and is Ready."""
    pod = context.pod(record)
    return record.serving and pod is not None and is_selected_by_service(pod) and pod.ready


def current_configuration(status: NetworkStatus) -> Configuration | None:
    """The consensus configuration of the service, or of the one that is being recovered once there is one."""
    attempt = status.attempt
    return attempt.network if attempt is not None and attempt.network is not None else status.configuration


def trusted_node_ids(status: NetworkStatus) -> frozenset[str]:
    """CCF ids of the nodes of the current configuration; none while that is not known."""
    configuration = current_configuration(status)
    return frozenset(configuration.nodes if configuration is not None else ())


def needed_records(context: ReadOnlyContext, *, led: bool) -> list[NodeRecord]:
    """The records of nodes without those that are gone and that nothing depends on any more.

    `led`: whether the service, or the one that is being recovered once a winner is chosen, has a primary.
    """
    matters, needed = relevant_node_ids(context.status), _names_needed(context.status)
    return [
        record
        for record in context.status.nodes
        if not record.released
        or record.name in context.observation.config_maps
        or record.node_id in matters
        or record.name in needed
        or _may_be_trusted(context.status.attempt, record, led=led)
    ]


def relevant_node_ids(status: NetworkStatus) -> set[str | None]:
    """Ids of the nodes of every configuration that a quorum may still be counted in."""
    attempt = status.attempt
    configurations = [
        status.configuration,
        attempt.network if attempt is not None else None,
        *(prior.configuration for prior in status.prior_networks),
    ]
    matters: set[str | None] = set()
    for configuration in configurations:
        if configuration is not None:
            matters |= set(configuration.nodes).union(*configuration.pending)
    if attempt is not None:
        matters |= set(attempt.configuration).union(*attempt.pending)
    return matters


def _names_needed(status: NetworkStatus) -> set[str | None]:
    """Candidates, and the last first node of a service that was never met: how that ended tells what is to be done."""
    attempt = status.attempt
    needed: set[str | None] = {candidate.node for candidate in attempt.candidates} if attempt is not None else set()
    if status.service.public_key is None:
        needed |= {record.name for record in [r for r in status.nodes if r.command is Command.START][-1:]}
    return needed


def _may_be_trusted(attempt: Attempt | None, record: NodeRecord, *, led: bool) -> bool:
    """A joiner that ran may be in a configuration that no primary has told of yet; its end then counts."""
    ended = record.ended
    ran = ended is not None and (ended.evidence is not EndEvidence.NEVER_STARTED or may_have_run_unseen(ended))
    if record.command is not Command.JOIN or not ran:
        return False
    if record.attempt is None:
        return attempt is not None or not led
    return attempt is not None and record.attempt == attempt.number and not led
