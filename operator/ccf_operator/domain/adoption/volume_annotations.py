"""What each volume's claim should say of its ledger, so that the network can be recovered from its volumes alone.

Written while the service is well and once more when the network is deleted; never while an attempt is in progress, for
what an attempt makes is no base of anything before it has succeeded. But what a claim says is not the last word any
more then: the members may open the service that the attempt makes.
"""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.node_status import EndEvidence, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.contract.volume_annotation import VolumeAnnotation, write_annotation
from ccf_operator.domain.cluster.newer_formats import newer_annotation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import AnnotateClaim
from ccf_operator.domain.observation import annotation_on


def annotation_changes(context: ReadOnlyContext) -> Iterator[AnnotateClaim]:
    """What the claims are to say now; that the high-water mark has grown, as it always does, is no reason to."""
    for volume in context.status.volumes:
        known = _known(context, volume)
        if context.status.attempt is None:
            wanted = annotation_of(context, volume)
        else:
            wanted = known.model_copy(update={"final": False}) if known is not None else None
        if wanted is not None and (known is None or _without_mark(wanted) != _without_mark(known)):
            yield from _write(context, volume, wanted)


def final_annotations(context: ReadOnlyContext) -> Iterator[AnnotateClaim]:
    """What the claims are to say of all that is known at the end of the network object's life.

    That is the last word unless a recovered network may have been opened that is not on record as the service.
    """
    status = context.status
    settled = status.attempt is None and not status.prior_networks and status.outdated is None
    for volume in status.volumes:
        current, known = annotation_of(context, volume), _known(context, volume)
        if current is None:
            continue
        wanted = current.model_copy(update={"final": settled})
        if known is None or write_annotation(wanted) != write_annotation(known):
            yield from _write(context, volume, wanted)


def annotation_of(context: ReadOnlyContext, volume: VolumeRecord) -> VolumeAnnotation | None:
    """What is known of a volume that holds the ledger of the last open service; None for any other."""
    status = context.status
    service, mark = status.service, status.high_water_mark
    if service.opened_at is None or service.certificate is None or not volume.lineage:
        return None
    if volume.service != service.public_key:
        return None
    known = _known(context, volume)
    if known is not None and (known.lineage, known.service_key) != (volume.lineage, volume.service):
        known = None
    writers = (it for it in status.nodes_on_volume(volume.name) if it.generation == volume.lineage[-1])
    writer = next(writers, None)
    current = status.configuration
    return VolumeAnnotation(
        network_uid=context.uid,
        lineage=list(volume.lineage),
        next_generation=volume.next_generation,
        next_node=status.counters.next_node,
        next_volume=status.counters.next_volume,
        service_certificate=service.certificate,
        service_key=service.public_key,
        first_service_key=service.first_public_key,
        recovery_count=service.recovery_count,
        node_id=writer.node_id if writer is not None else known.node_id if known is not None else None,
        disk_kept=_disk_kept(writer) if writer is not None else known is not None and known.disk_kept,
        configuration=current if current is not None and current.service == service.public_key else None,
        versions=service.versions,
        high_water_mark=mark.tx_id if mark is not None and mark.service == service.public_key else None,
    )


def _disk_kept(record: NodeRecord) -> bool:
    ended = record.ended
    return ended is not None and ended.evidence is EndEvidence.CONTAINER_TERMINATED and ended.disk_kept


def _known(context: ReadOnlyContext, volume: VolumeRecord) -> VolumeAnnotation | None:
    claim = context.claim(volume.name)
    return annotation_on(claim) if claim is not None else None


def _without_mark(annotation: VolumeAnnotation) -> str:
    return annotation.model_dump_json(exclude={"high_water_mark"})


def _write(context: ReadOnlyContext, volume: VolumeRecord, annotation: VolumeAnnotation) -> Iterator[AnnotateClaim]:
    claim, known = context.claim(volume.name), _known(context, volume)
    if claim is None or newer_annotation(claim):
        return
    if known is None or not is_older(context.status, annotation, known):
        yield AnnotateClaim(volume=volume.name, uid=claim.uid, annotation=write_annotation(annotation))


def is_older(status: NetworkStatus, annotation: VolumeAnnotation, known: VolumeAnnotation) -> bool:
    """Whether the claim tells of something later: what is older never takes its place.

    Unless a person has decided what it is to be, in the knowledge of it.
    """
    if status.adopted is not None or known.network_uid != annotation.network_uid:
        return False
    if known.recovery_count != annotation.recovery_count:
        return known.recovery_count > annotation.recovery_count
    if known.service_key != annotation.service_key:
        return False
    return known.lineage[-1] > annotation.lineage[-1] or (known.next_generation or 0) > (
        annotation.next_generation or 0
    )
