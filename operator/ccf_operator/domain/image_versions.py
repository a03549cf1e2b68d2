"""Looks up the CCF version of an image in the spec and the status, and applies the limits of that version."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.upgrades import Refused, least_snapshot, mistakes_earlier_service, refused_candidate
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none


def record_of(images: Iterable[ImageRecord], image: str) -> ImageRecord | None:
    """Return the record of an image, matched by its name or else by its digest."""
    known = list(images)
    digest = image.partition("@")[2]
    by_digest = (one for one in known if digest and one.digest == digest and one.version is not None)
    return next((one for one in known if one.image == image), None) or next(by_digest, None)


def version_of_image(spec: CCFNetworkSpec, images: Iterable[ImageRecord]) -> CCFVersion | None:
    """Return the CCF version of the spec's image. `spec.ccfVersion` overrides the detected version."""
    if spec.ccf_version is not None:
        return CCFVersion.parse(spec.ccf_version)
    known = record_of(images, spec.image)
    return version_or_none(known.version) if known is not None else None


def refused_return(status: NetworkStatus, image: str) -> Refused | None:
    """Return why the network cannot go back to an earlier image after newer nodes have run, or None if it can.

    The result is also None if either version is unknown.
    """
    known, written = record_of(status.images, image), status.service.versions
    version = version_or_none(known.version) if known is not None else None
    newest = version_or_none(written.newest) if written is not None else None
    return refused_candidate(version, newest) if version is not None and newest not in (None, version) else None


def least_snapshot_of_joiners(spec: CCFNetworkSpec, status: NetworkStatus) -> int:
    """Return the lowest snapshot seqno that joiners with the spec's image may start from.

    The limit depends on which CCF versions wrote the ledger. Zero means that there is no limit, so joiners may also
    copy the entire ledger. The result is always zero during a recovery, because a recovering network creates no
    snapshots.
    """
    image, written = version_of_image(spec, status.images), status.service.versions
    if image is None or written is None or status.attempt is not None:
        return 0
    oldest, running = version_or_none(written.oldest), version_or_none(written.running)
    return least_snapshot(image, oldest, running, written.running_since) if oldest and running else 0


def safe_start_of_joiners(spec: CCFNetworkSpec, status: NetworkStatus) -> int:
    """Return the seqno before which a joiner can mistake an earlier service for its own (CCF facts §14.7), or zero."""
    image = version_of_image(spec, status.images)
    created = status.service.create_tx_id if status.service.recovery_count and status.attempt is None else None
    return created.seqno if created is not None and image is not None and mistakes_earlier_service(image) else 0
