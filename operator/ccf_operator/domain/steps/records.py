"""The steps that put on record what was observed of nodes, claims and images."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.attempt_status import Attempt, Start
from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.restore_status import Outdated
from ccf_operator.api.rollout_status import Fallback
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.changes import Change, Update
from ccf_operator.domain.cluster.claims import (
    accept_claim,
    claims_put_back,
    update_binding,
    why_not_accepted,
)
from ccf_operator.domain.cluster.expansion import grown_volumes
from ccf_operator.domain.cluster.newer_formats import updated_newer_layout
from ccf_operator.domain.context import Context, ReadOnlyContext, WorkingCopy
from ccf_operator.domain.membership.backfill import backfill_events, updated_backfill
from ccf_operator.domain.nodes.image_probe import image_events, probed_images, updated_images
from ccf_operator.domain.nodes.records import (
    unreached_ids,
    update_identity,
    update_pod,
    update_state,
)
from ccf_operator.domain.nodes.volume_use import updated_room
from ccf_operator.domain.restore.edited_status import (
    corrected_start,
    revoke_edited_termination,
)
from ccf_operator.domain.rollout.fallback import fallback_events, find_fallback
from ccf_operator.domain.spec_digests import storage_digest


class NodeAndClaimRecords(TypedDict):
    """The records of nodes and volumes; an edited start is taken back, and candidates follow their claims."""

    nodes: list[NodeRecord]
    volumes: list[VolumeRecord]
    start: Start | None
    attempt: Attempt | None


class ImageRecords(TypedDict):
    """The versions in images, and of which image new nodes are made for now."""

    images: list[ImageRecord]
    fallback: Fallback | None


def update_node_and_claim_records(
    context: ReadOnlyContext, outdated: Outdated | None
) -> Update[NodeAndClaimRecords] | None:
    """Bring the records of nodes and claims up to date, unless the status that holds them is out of date."""
    if outdated is not None:
        return None
    copy = WorkingCopy.over(context, NodeAndClaimRecords)
    status = copy.status
    status.start = copy.take(corrected_start(copy))
    for record in status.nodes:
        copy.apply(*revoke_edited_termination(copy, record))
    update_records(copy)
    update_claims(copy)
    for record in status.nodes:
        backfill = updated_backfill(copy, record)
        copy.apply(*backfill_events(record, backfill))
        record.backfill = backfill
    for volume in grown_volumes(copy):
        volume.storage = storage_digest(context.spec)
    for volume in status.volumes:
        if volume.storage_class is None:
            volume.storage_class = context.spec.storage.storage_class_name or ""
    records = NodeAndClaimRecords(
        nodes=status.nodes, volumes=status.volumes, start=status.start, attempt=status.attempt
    )
    return Update(records, copy.changes)


def update_records(context: Context) -> None:
    """Record which claim each volume has, which pod and id each node, and whether it has ended."""
    status = context.status
    for volume in status.volumes:
        claim = context.observation.claims.get(volume.name)
        if claim is not None and volume.uid is None:
            volume.uid = claim.uid
        volume.room = updated_room(context, volume)
        volume.newer_layout = updated_newer_layout(context, volume)
    for record in status.nodes:
        update_pod(context, record)
        used = status.volume(record.volume)
        if used is not None and record.machine is not None and record.ended is None:
            used.machine = record.machine.name
        update_identity(context, record)
    # Before the ends: who is part of a service has run, whatever its pod says.
    for record, node_id in unreached_ids(context):
        record.node_id = node_id
    for record in status.nodes:
        context.apply(*update_state(context, record))


def update_claims(context: Context) -> None:
    """Record which PersistentVolumes the claims have, and let claims that were put back stand for the old ones."""
    status = context.status
    for volume in status.volumes:
        update_binding(context, volume)
    for volume, claim in claims_put_back(context):
        volume.note = why_not_accepted(context, volume, claim)
        if volume.note is None:
            for candidate in status.attempt.candidates if status.attempt is not None else ():
                if (candidate.volume, candidate.claim_uid) == (volume.name, volume.uid):
                    candidate.claim_uid = claim.uid
            context.apply(accept_claim(volume, claim))


def update_image_records(context: ReadOnlyContext, outdated: Outdated | None) -> Update[ImageRecords] | None:
    """Record what nodes and images say of their versions, and of which image new nodes are made for now."""
    if outdated is not None:
        return None
    images = before = context.status.images
    events: list[Change] = []
    if not context.observation.deleting:
        images = probed_images(context.given(images=updated_images(context)))
        events += image_events(before, images)
    records = ImageRecords(images=images, fallback=find_fallback(context.given(images=images)))
    return Update(records, [*events, *fallback_events(context.given(**records), before=context.fallback)])
