"""Steps that record the observed nodes, PVCs, images and obstacles, before any decision relies on them."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.domain.archive.standby import archived_versions
from ccf_operator.domain.cluster.claims import bound_volume, claims_put_back, retained_since, why_not_accepted
from ccf_operator.domain.cluster.deletions import Deletion, deletion_events
from ccf_operator.domain.cluster.newer_formats import updated_newer_layout
from ccf_operator.domain.cluster.storage_limits import storage_status
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.backfill import backfill_events, updated_backfill
from ccf_operator.domain.nodes.durability import updated_durability, with_disk_evidence
from ccf_operator.domain.nodes.image_probe import image_events, probed_images, updated_images
from ccf_operator.domain.nodes.readers import updated_boot_doubt
from ccf_operator.domain.nodes.records import unreached_ids
from ccf_operator.domain.nodes.signs_of_life import annotated_sightings
from ccf_operator.domain.nodes.workers import has_one_worker
from ccf_operator.domain.obstacles.answer_tracking import updated_unexpected_answers
from ccf_operator.domain.obstacles.sources import find_obstacles, refusal_events
from ccf_operator.domain.obstacles.tracking import updated_obstacles
from ccf_operator.domain.pending_events import Event, publication, still_pending
from ccf_operator.domain.placement.topology import domain_of
from ccf_operator.domain.protection.policy_check import updated_open_join_ports
from ccf_operator.domain.protection.write_check import updated_write_check
from ccf_operator.domain.rollout.fallback import fallback_events, find_fallback
from ccf_operator.domain.steps import corrections, node_records
from ccf_operator.domain.steps.volume_settings import update_volume_settings
from ccf_operator.domain.volumes.disk_space import updated_room
from ccf_operator.domain.volumes.dropped import updated_kept_generations
from ccf_operator.domain.volumes.redundancy import updated_continuation
from ccf_operator.model.labels import ZONE


def publish_pending_events(draft: Draft) -> None:
    """Request the publication of the events from earlier reconciles that are not known to be published yet."""
    status = draft.status
    status.pending_events = still_pending(status.pending_events, draft.observation.published, draft.now)
    draft.add(*(publication(event) for event in status.pending_events))


def update_node_and_claim_records(draft: Draft) -> None:
    """Update the records of the nodes and their volumes."""
    status = draft.status
    corrections.correct_start(draft)
    corrections.correct_terminations(draft)
    update_records(draft)
    update_claims(draft)
    for record in status.nodes:
        backfill = updated_backfill(draft.observation, record)
        draft.add(*backfill_events(record, backfill))
        record.backfill = backfill
        record.write_check = updated_write_check(draft, record)
    status.storage = storage_status(draft)
    update_volume_settings(draft)


def update_records(draft: Draft) -> None:
    """Record the PVC of each volume, and the pod, node ID and termination of each node."""
    status = draft.status
    for volume in status.volumes:
        claim = draft.observation.claims.get(volume.name)
        if claim is not None and volume.uid is None:
            volume.uid = claim.uid
        volume.zone = domain_of(draft.observation, volume.machine, ZONE) or volume.zone
        volume.continued_by = updated_continuation(draft, volume)
        volume.kept_generations = updated_kept_generations(draft, volume)
        volume.room = updated_room(draft, volume)
        volume.newer_layout = updated_newer_layout(draft, volume)
    for record in status.nodes:
        node_records.update_pod(draft, record)
        used = status.volume(record.volume)
        if used is not None and record.machine is not None and record.ended is None:
            used.machine = record.machine.name
        node_records.update_identity(draft, record)
    # Record node IDs before terminations. A node that has an ID in a service has run, so it must not be recorded as
    # never started, whatever its pod shows.
    for record, node_id in unreached_ids(draft):
        record.node_id = node_id
    live = list(status.live_nodes())
    for record in status.nodes:
        record.durability = updated_durability(record, draft.pod(record), draft.observation.syncs.get(record.name))
        record.has_one_worker = has_one_worker(draft.spec, record) or None
        node_records.update_state(draft, record)
        record.ended = with_disk_evidence(draft, record)
        if record.joined_at and record.ended and (used := status.volume(record.volume)):
            used.left_at = record.ended.at
    for record in status.nodes:
        record.may_share_boot = updated_boot_doubt(status, record)
    # This precedes the decisions, because a report counts even if its candidate is excluded or its attempt aborted.
    for record in live:
        node_records.record_active_writers(draft, record)


def recall_sightings(draft: Draft) -> None:
    """Record the signs of life that only the PVC annotations have. This is safe even with an outdated status."""
    for name, sighting in annotated_sightings(draft).items():
        if (record := draft.status.node(name)) is not None:
            node_records.recall_sighting(draft, record, sighting)


def record_signs_of_life(draft: Draft) -> None:
    """Record the nodes that respond although they were declared lost. This is safe even with an outdated status."""
    for record in draft.status.nodes:
        node_records.record_sign_of_life(draft, record)


def update_claims(draft: Draft) -> None:
    """Record the PersistentVolume of each PVC, and accept recreated PVCs that prove to hold the original volume."""
    status = draft.status
    for volume in status.volumes:
        if (bound := bound_volume(draft, volume)) is not None:
            volume.persistent_volume, volume.persistent_volume_uid = bound.name, bound.uid
        volume.retained_since = retained_since(draft, volume)
    for volume, claim in claims_put_back(status, draft.observation.claims):
        volume.note = why_not_accepted(draft, volume, claim)
        if volume.note is None:
            for candidate in status.attempt.candidates if status.attempt is not None else ():
                if (candidate.volume, candidate.claim_uid) == (volume.name, volume.uid):
                    candidate.claim_uid = claim.uid
            volume.uid = claim.uid
            draft.add(
                Event(
                    EventReason.CLAIM_ACCEPTED,
                    f"The operator accepted the recreated PVC {volume.name}, because it holds the original volume.",
                )
            )


def update_image_records(draft: Draft) -> None:
    """Record the CCF version in each image, and the spec's host data."""
    status, images_before = draft.status, draft.status.images
    if not draft.observation.deleting:
        status.images = updated_images(draft)
        status.images = probed_images(draft)
        draft.add(*image_events(images_before, status.images))
        status.host_data = draft.spec.host_data
    if status.is_standby and status.service.public_key is None:
        status.service.versions = archived_versions(draft)


def update_fallback(draft: Draft) -> None:
    """Record the revision that new nodes use if they cannot use the spec."""
    draft.status.fallback = find_fallback(draft)
    draft.add(*fallback_events(draft.status, before=draft.observation.status.active_fallback))


def update_open_join_ports(draft: Draft) -> None:
    """Record the last result of the test whether the cluster enforces the NetworkPolicy."""
    draft.status.open_join_ports = updated_open_join_ports(draft)


def update_obstacles(draft: Draft, deletion: Deletion | None) -> None:
    """Record the current obstacles, and add events for the new ones."""
    status = draft.status
    status.unexpected_answers = updated_unexpected_answers(draft)
    draft.add(*deletion_events(status.deletion, deletion))
    status.deletion = deletion.reported() if deletion is not None else None
    draft.add(*refusal_events(draft))
    status.obstacles = updated_obstacles(status.obstacles, find_obstacles(draft))
