"""Observes to which Kubernetes nodes the disks of a namespace are attached."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

from e2e.harness.kubectl import Kubectl

POLL_INTERVAL = 1.0
"""A detach of the test cluster's disks takes ten times as long, so the polls miss none."""


@dataclass(frozen=True)
class Attachment:
    """One VolumeAttachment. If a disk returns to a host, the new attachment has the same name but another UID."""

    name: str
    uid: str
    claim: str
    host: str
    is_detaching: bool = field(compare=False)


def attachments(kubectl: Kubectl) -> list[Attachment]:
    """Return the attachments of the namespace's volumes, including those whose PVC was deleted."""
    references = {one["metadata"]["name"]: one["spec"].get("claimRef", {}) for one in kubectl.list("pv")}
    found = []
    for one in kubectl.list("volumeattachments"):
        metadata, spec = one["metadata"], one["spec"]
        claim = references.get(spec["source"].get("persistentVolumeName"), {})
        if claim.get("namespace") == kubectl.namespace:
            is_detaching = "deletionTimestamp" in metadata
            found.append(Attachment(metadata["name"], metadata["uid"], claim["name"], spec["nodeName"], is_detaching))
    return found


@contextmanager
def recording_detaches(kubectl: Kubectl) -> Iterator[set[Attachment]]:
    """Yield a set that gets each attachment whose detach begins during the block. It is complete after the block."""
    earlier = {one for one in attachments(kubectl) if one.is_detaching}
    detached: set[Attachment] = set()
    finished = threading.Event()

    def record() -> None:
        detached.update(one for one in attachments(kubectl) if one.is_detaching and one not in earlier)

    def poll() -> None:
        while not finished.wait(POLL_INTERVAL):
            record()
        record()

    with ThreadPoolExecutor(1) as pool:
        polling = pool.submit(poll)
        try:
            yield detached
        finally:
            finished.set()
        polling.result()
