"""Rebuilds a lost or outdated status from the running nodes and the PVC annotations.

This happens only if the evidence is clear: the network's own pods show one service that is open with a quorum, and no
PVC or pod suggests a later service. In all other cases, an administrator decides, as for orphaned volumes (see
`domain.adoption.orphaned_volumes`).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from ccf_operator.api.base import MalformedTxID
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Backfill, Command, LedgerHistory, NodeRecord, Staging
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus
from ccf_operator.api.status import Counters
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import NetworkInfo, NodeAnswers
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.orphaned_volumes import (
    annotated_first_key,
    annotated_high_water_mark,
    has_started_network,
    orphaned_claims,
)
from ccf_operator.domain.cluster.used_numbers import GAP, counters_above_all_seen
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import durability_of_pod
from ccf_operator.domain.observation import ClaimView, PodView, annotation_on, only_reads
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView, view_service
from ccf_operator.domain.status_repair.stale_status import describe_evidence, is_newer_than, read_reservations
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed
from ccf_operator.model.labels import BACKFILL, COMMAND, NETWORK_UID, ROLE, Role


def records_from_pods(pods: Iterable[PodView], owner_uid: str) -> list[NodeRecord]:
    """Return node records built from a network's pods. Skip pods that lack the labels of a node."""
    return [
        NodeRecord(
            name=pod.name,
            volume=pod.volume,
            generation=pod.generation,
            command=Command(pod.labels[COMMAND]),
            planned_at=pod.created_at,
            pod_uid=pod.uid,
            staging=Staging() if pod.follows_staging_pod else None,
            spec_digest=pod.spec_digest,
            image=pod.revision.image if pod.revision is not None else None,
            entrypoint=pod.revision.command if pod.revision is not None else [],
            revision=pod.revision.digest if pod.revision is not None else None,
            host_data=pod.revision.host_data if pod.revision is not None else None,
            join_port=pod.join_port,
            dns_suffix=pod.dns_suffix,
            awaits_dns=True if pod.dns_suffix is not None and pod.labels[COMMAND] == Command.JOIN.value else None,
            own_vm=pod.own_vm or None,
            has_one_worker=pod.has_one_worker or None,
            durability=durability_of_pod(pod),
            history=LedgerHistory(backfill=True) if BACKFILL in pod.labels else None,
            backfill=Backfill() if BACKFILL in pod.labels else None,
        )
        for pod in pods
        if pod.owner_uid == owner_uid
        and _can_run_ccf(pod)
        and pod.volume is not None
        and pod.generation is not None
        and COMMAND in pod.labels
    ]


def _can_run_ccf(pod: PodView) -> bool:
    """Return whether a pod can run CCF without the operator's help. A pod that cannot needs no rebuilt record."""
    return not (only_reads(pod) or pod.is_staging or pod.is_gated)


def runs_without_status(context: ReadOnlyContext) -> bool:
    """Return whether this network has running pods although its status is empty."""
    own = (pod for pod in context.observation.pods.values() if pod.owner_uid == context.uid and not only_reads(pod))
    return not has_started_network(context.status) and any(pod.ccf.running for pod in own)


@dataclass(frozen=True)
class RebuiltStatus:
    """The values that replace the status fields of the same names, and the event that reports the rebuild."""

    service: ServiceStatus
    recoveries: int
    volumes: list[VolumeRecord]
    nodes: list[NodeRecord]
    high_water_mark: HighWaterMark | None
    counters: Counters
    ignored: list[str]
    event: Event


def rebuild_status(context: ReadOnlyContext) -> RebuiltStatus | None:
    """Return the rebuilt status of a running network, or None if no rebuild is needed or the evidence is unclear.

    A rebuild is needed if the status is completely or partly lost, or if it is older than the running network.
    """
    if (
        (has_started_network(context.status) and context.status.outdated is None)
        or context.observation.name_taken
        or not orphaned_claims(context)
    ):
        return None
    records = _records(context)
    observed = _open_service(context, records)
    if (
        observed is None
        or observed.leader is None
        or observed.leader.network is None
        or _awaits_previous_identity(observed.leader)
    ):
        return None
    claims = _own_claims(context, records)
    annotated = {claim.name: known for claim in claims if (known := annotation_on(claim)) is not None}
    if not _matches_annotations(observed, annotated.values()) or is_newer_than(
        context, observed.leader.network.recovery_count, observed.key
    ):
        return None
    volumes = [_volume(context, claim, annotated.get(claim.name), records, observed) for claim in claims]
    if not _have_lineages(volumes, records, observed):
        return None
    return _rebuilt(context, observed, observed.leader.network, volumes, records, annotated)


def _awaits_previous_identity(leader: NodeAnswers) -> bool:
    """Return whether the primary of a recovered service has yet to answer the request for the previous certificate.

    The rebuild waits for that answer, because the operator must keep publishing the previous certificate to clients.
    """
    recovered = leader.network is not None and leader.network.recovery_count > 0
    return recovered and leader.previous_identity is None and leader.awaited


def _records(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the node records from the pods, merged with the status records of the same pods.

    Skip a pod whose `stage` init container exited because other nodes had already used its generation or a later one.
    Such a pod was planned from an outdated status and never ran CCF.
    """
    pods = [p for p in context.observation.pods.values() if not read_reservations(p.stage.terminated)]
    return [_merge_with_status(context, record) for record in records_from_pods(pods, context.uid)]


def _merge_with_status(context: ReadOnlyContext, found: NodeRecord) -> NodeRecord:
    known = context.status.node(found.name)
    if known is None or known.pod_uid != found.pod_uid:
        return found
    pod = context.observation.pods[found.name]
    stop = known.stop if pod.deleting else None
    return known.model_copy(update={"attempt": None, "serving": False, "released": False, "note": None, "stop": stop})


def _open_service(context: ReadOnlyContext, records: list[NodeRecord]) -> ServiceView | None:
    """Return the view of the service that the pods run, or None if the evidence is unclear.

    All responding nodes must report the same service, and it must be open with a quorum. Every node pod must have a
    record in `records`. Every pod of a recovery attempt must respond, because it could otherwise run another service.
    """
    keys = _reported_services(context, records)
    own = sum(p.owner_uid == context.uid and _can_run_ccf(p) for p in context.observation.pods.values())
    unlabelled = own - len(records)
    if len(keys) != 1 or unlabelled:
        return None
    # Without its status, the operator cannot tell its own silent nodes from foreign ones.
    observed = replace(view_service(context, next(iter(keys)), records), foreign_followers=frozenset())
    candidates = (r for r in records if context.observation.pods[r.name].labels.get(ROLE) != Role.NODE.value)
    return observed if observed.is_open() and all(record.name in observed.answers for record in candidates) else None


def _reported_services(context: ReadOnlyContext, records: list[NodeRecord]) -> set[str]:
    """Return the service keys that the nodes report. A deleted, removable node without a primary does not count."""
    responses = {record.name: answers for record in records if (answers := context.answers(record)) is not None}
    removable = {node for answers in responses.values() for node in answers.removable}
    keys = set()
    for name, answers in responses.items():
        is_removed = answers.node_id in removable and context.observation.pods[name].deleting
        if answers.network is not None and not (is_removed and answers.network.primary_id is None):
            keys.add(answers.network.service_key)
    return keys


def _own_claims(context: ReadOnlyContext, records: list[NodeRecord]) -> list[ClaimView]:
    """Return the PVCs that were created for this network or that it uses.

    The network is running, so an administrator must have chosen to ignore any other PVCs.
    """
    used = {record.volume for record in records} | {volume.name for volume in context.status.volumes}
    return [
        claim
        for claim in orphaned_claims(context)
        if claim.labels.get(NETWORK_UID) == context.uid
        or claim.name in used
        or ((known := annotation_on(claim)) is not None and known.network_uid == context.uid)
    ]


def _matches_annotations(observed: ServiceView, annotated: Iterable[VolumeAnnotation]) -> bool:
    """Return whether every annotation describes this service or one that it was recovered from."""
    leader = observed.leader
    if leader is None or leader.network is None:
        return False
    count = leader.network.recovery_count
    keys = {count: observed.key, count - 1: leader.previous_identity_key}
    return all(
        known.recovery_count <= count and keys.get(known.recovery_count, known.service_key) == known.service_key
        for known in annotated
    )


def _volume(
    context: ReadOnlyContext,
    claim: ClaimView,
    annotation: VolumeAnnotation | None,
    records: list[NodeRecord],
    observed: ServiceView,
) -> VolumeRecord:
    """Return the rebuilt record of a volume. A generation that may already be assigned is never assigned again."""
    written = [record.generation for record in records if record.volume == claim.name]
    known = context.status.volume(claim.name)
    lineage = _lineage(claim, annotation, records, observed)
    if known is not None and known.service == observed.key and known.lineage[-1:] > lineage[-1:]:
        lineage = list(known.lineage)
    beyond = [annotation.next_generation or 0] if annotation is not None else []
    given = known.next_generation if known is not None else 0
    return VolumeRecord(
        name=claim.name,
        uid=claim.uid,
        lineage=lineage,
        service=observed.key if lineage else None,
        next_generation=max(given, max([*written, *lineage, *beyond], default=0) + GAP),
        machine=known.machine if known is not None else None,
        set_aside=known.set_aside if known is not None else None,
        deferred_generation=_possibly_deferred(context, observed, max(written, default=0)),
    )


def _possibly_deferred(context: ReadOnlyContext, observed: ServiceView, generation: int) -> int | None:
    """Assume that a recovery left the older files of a reused volume to a scrub, because no record shows otherwise."""
    network = observed.leader.network if observed.leader is not None else None
    was_recovered = network is not None and network.recovery_count > 0
    return generation if was_recovered and generation > 0 and is_scrubbed(context.spec.storage) else None


def _lineage(
    claim: ClaimView, annotation: VolumeAnnotation | None, records: list[NodeRecord], observed: ServiceView
) -> list[int]:
    """Return the generations that hold the service's ledger on a PVC, or an empty list if they are not known.

    They come from the annotation. If the annotation describes the previous service, the generation of the winner that
    recovered it on this volume is added. A joiner's generation needs no handling here, because it is a complete copy
    that `volumes.lineage.updated_volumes` records later.
    """
    if annotation is None:
        return []
    if annotation.service_key == observed.key:
        return list(annotation.lineage)
    winner = [
        r for r in records if r.volume == claim.name and r.command is Command.RECOVER and r.name in observed.answers
    ]
    leader = observed.leader
    follows = leader is not None and leader.previous_identity_key == annotation.service_key
    return [*annotation.lineage, winner[0].generation] if winner and follows else []


def _have_lineages(volumes: list[VolumeRecord], records: list[NodeRecord], observed: ServiceView) -> bool:
    """Return whether the lineage is known for the volume of every responding node that recovered a ledger.

    The generation of such a node holds only the end of the ledger, so it is incomplete without the earlier generations.
    """
    known = {volume.name for volume in volumes if volume.lineage}
    return all(
        record.volume in known
        for record in records
        if record.command is Command.RECOVER and record.name in observed.answers
    )


def _rebuilt(
    context: ReadOnlyContext,
    observed: ServiceView,
    network: NetworkInfo,
    volumes: list[VolumeRecord],
    records: list[NodeRecord],
    annotated: dict[str, VolumeAnnotation],
) -> RebuiltStatus:
    status, was_lost = context.status, not has_started_network(context.status)
    without_pod = [
        record.model_copy(update={"attempt": None})
        for record in status.nodes
        if _must_keep_record(context.uid, record, records, annotated, observed)
    ]
    others = [claim.uid for claim in orphaned_claims(context) if claim.name not in {v.name for v in volumes}]
    counters = counters_above_all_seen(context)
    next_attempt = max(counters.next_attempt, network.recovery_count + GAP)
    annotated_mark = annotated_high_water_mark(observed.key, annotated.values(), context.now)
    found = describe_evidence(status.outdated.evidence) if status.outdated is not None else ""
    problem, evidence = ("lost", "") if was_lost else ("out of date", f" {found}")
    return RebuiltStatus(
        service=ServiceStatus(
            public_key=observed.key,
            certificate=network.service_certificate,
            opened_at=context.now,
            previous_certificate=observed.leader.previous_identity if observed.leader is not None else None,
            approved_loss=status.service.approved_loss if status.service.public_key == observed.key else None,
            first_public_key=annotated_first_key(observed.key, annotated.values()),
            versions=next((it.versions.model_copy() for it in annotated.values() if it.versions is not None), None),
        ),
        recoveries=network.recovery_count,
        volumes=volumes,
        nodes=[
            *(
                _completed(context.observation.pods, record, annotated.get(record.volume), observed)
                for record in records
            ),
            *without_pod,
        ],
        high_water_mark=_highest_mark(observed.key, annotated_mark, status.high_water_mark),
        counters=counters.model_copy(update={"next_attempt": next_attempt}),
        ignored=[*status.ignored, *others] if was_lost else status.ignored,
        event=Event(
            EventReason.STATUS_RESUMED,
            f"The status was {problem}, so the operator rebuilt it from the running nodes and their PVCs. The service "
            f"is open, and node {observed.primary} is the primary.{evidence}",
            warning=True,
        ),
    )


def _completed(
    pods: Mapping[str, PodView], found: NodeRecord, annotation: VolumeAnnotation | None, observed: ServiceView
) -> NodeRecord:
    """Return the record with the node ID from the PVC annotation, and with a join target if it is still joining."""
    record = found.model_copy()
    if record.node_id is None and annotation is not None and annotation.lineage[-1] == record.generation:
        record.node_id = annotation.node_id
    if record.command is Command.JOIN and record.name not in observed.answers:
        record.join_target = pods[record.name].join_target or observed.primary
    return record


def _must_keep_record(
    network_uid: str,
    old: NodeRecord,
    records: list[NodeRecord],
    annotated: dict[str, VolumeAnnotation],
    observed: ServiceView,
) -> bool:
    """Return whether the rebuilt status must keep `old`, the record of a node whose pod is gone.

    The record of a terminated node is kept while the node is in a configuration of the service. Any other record is
    kept unless a later node has received its volume, which happens only after a proven termination.
    """
    if any(record.name == old.name for record in records) or old.pod_uid is None:
        return False
    if old.ended is not None:
        return any(old.node_id in config.nodes for config in observed.configs)
    if old.alive_evidence is not None:  # It has disproved the termination after which its volume was given away.
        return True
    later = [record.generation for record in records if record.volume == old.volume]
    known = annotated.get(old.volume)
    if known is not None and known.network_uid == network_uid:
        later += [known.lineage[-1], (known.next_generation or 0) - 1]
    return max(later, default=-1) <= old.generation


def _highest_mark(key: str, *marks: HighWaterMark | None) -> HighWaterMark | None:
    """Return the highest valid high-water mark for the service with this key."""
    own = [mark for mark in marks if mark is not None and mark.service == key]
    return max((it for it in own if not isinstance(it.tx_id, MalformedTxID)), key=lambda it: it.tx_id, default=None)
