"""Finds the Pending PVCs whose StorageClass is no longer the cluster's default.

Kubernetes writes the default into a PVC once, so a PVC of a broken class stays Pending after an administrator has made
another class the default. The operator may not read StorageClasses, so it finds the default with a dry run.
"""

from collections.abc import Iterator

from ccf_operator.api.node_status import Command
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.outdated_pods import is_claim_unbound
from ccf_operator.domain.observation import ClaimView
from ccf_operator.domain.spec_digests import storage_digest


def claims_awaiting_default_class(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the unbound PVCs that a first node or a joiner waits for, if their class was the default.

    A PVC without a class is left out, because Kubernetes gives it the next default.
    """
    if context.spec.storage.storage_class_name is not None:
        return []
    waiting = (it for it in context.status.live_nodes() if it.stop is None and it.command is not Command.RECOVER)
    claims = (context.claim(record.volume) for record in waiting if is_claim_unbound(context, record.volume))
    return [claim for claim in claims if claim is not None and claim.storage_class]


def volumes_of_former_default(context: ReadOnlyContext) -> Iterator[tuple[VolumeRecord, str]]:
    """Yield each awaited volume that would get another class now, with the digest of the settings that it has."""
    for claim in claims_awaiting_default_class(context):
        volume, default = context.status.volume(claim.name), context.observation.default_classes.get(claim.uid)
        if volume is not None and default not in (None, claim.storage_class):
            storage = context.spec.storage.model_copy(update={"storage_class_name": claim.storage_class})
            yield volume, storage_digest(context.spec.model_copy(update={"storage": storage}))
