"""This module verifies recreated PVCs before they are used, and finds unused PVCs.

A PVC with the right name proves nothing. It replaces the recorded PVC only if it is bound to the same PersistentVolume
and a scan finds the expected generations of this network's volume on it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime

from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import UnusedClaims, VolumeRecord
from ccf_operator.contract.scan_report import parse_report
from ccf_operator.domain.cluster.deletions import volume_on_record
from ccf_operator.domain.cluster.newer_formats import newer_format
from ccf_operator.domain.cluster.pod_release import outlives_its_claim
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ScanVolume
from ccf_operator.domain.observation import ClaimView, PersistentVolumeView, scanner_name
from ccf_operator.model.command_lines import kubectl_command
from ccf_operator.model.labels import VOLUME_ANNOTATION


def bound_volume(context: ReadOnlyContext, volume: VolumeRecord) -> PersistentVolumeView | None:
    """Return the PersistentVolume that a volume's PVC is bound to."""
    claim = context.claim(volume.name)
    if claim is None or claim.phase != "Bound":
        return None
    return context.observation.persistent_volumes.get(claim.volume_name or "")


def retained_since(context: ReadOnlyContext, volume: VolumeRecord) -> datetime | None:
    """Return when the operator first saw that a volume's PVC is terminating and its PersistentVolume is retained.

    Return None if neither the PVC nor its namespace is terminating, or if the PersistentVolume would be deleted too.
    """
    claim = context.claim(volume.name)
    terminating = claim is not None and (claim.deleting or context.observation.namespace_terminating)
    stays = terminating and outlives_its_claim(volume_on_record(context.observation, volume))
    return (volume.retained_since or context.now) if stays else None


def claim_scanners(context: ReadOnlyContext) -> dict[str, ScanVolume | None]:
    """Return the scanner pods that verify recreated PVCs, keyed by pod name.

    Each value is the effect that creates the pod, or None if the pod may not be created yet.
    """
    may_create = context.status.outdated is None and not context.observation.namespace_terminating
    scanners = {}
    for volume, claim in claims_put_back(context.status, context.observation.claims):
        is_ready = may_create and _why_not_read(context, volume, claim) is None
        scanners[scanner_name(context.observation, claim.uid)] = ScanVolume(claim.name, claim.uid) if is_ready else None
    return scanners


def claims_put_back(status: NetworkStatus, claims: Mapping[str, ClaimView]) -> Iterator[tuple[VolumeRecord, ClaimView]]:
    """Yield each recorded volume whose PVC has the right name but a different UID, together with that PVC."""
    for volume in status.volumes:
        claim = claims.get(volume.name)
        if claim is not None and volume.uid is not None and claim.uid != volume.uid:
            yield volume, claim


def _why_not_read(context: ReadOnlyContext, volume: VolumeRecord, claim: ClaimView) -> str | None:
    if claim.deleting:
        return f"The recreated PVC {claim.name} is also being deleted."
    known = volume.persistent_volume
    if known is None:
        return f"PVC {claim.name} was recreated, but the operator does not know which PersistentVolume it had before."
    if claim.volume_name not in (None, known):
        return (
            f"PVC {claim.name} was recreated for PersistentVolume {claim.volume_name} instead of {known}, so the "
            "operator does not use it."
        )
    if claim.phase != "Bound":
        return f"The recreated PVC {claim.name} is waiting to be bound to PersistentVolume {known}."
    if volume_on_record(context.observation, volume) is None:
        return f"The recreated PVC {claim.name} is bound to a PersistentVolume named {known} that is not the original."
    if alive := [record.name for record in context.status.nodes_on_volume(volume.name) if record.ended is None]:
        return (
            f"PVC {claim.name} was recreated. The operator scans it after it has proof that these nodes have "
            f"terminated: {', '.join(alive)}."
        )
    return None


def why_not_accepted(context: ReadOnlyContext, volume: VolumeRecord, claim: ClaimView) -> str | None:
    """Return why a recreated PVC cannot replace the recorded one, or None if it can."""
    if (why := _why_not_read(context, volume, claim)) is not None:
        return why
    pod = context.observation.pods.get(scanner_name(context.observation, claim.uid))
    ended = pod.scanner.terminated if pod is not None and pod.owner_uid == context.uid else None
    if ended is None:
        return f"The operator is scanning the recreated PVC {claim.name}."
    if newer := newer_format(context, claim):
        return f"The operator cannot use the recreated PVC {claim.name}: {newer}"
    report = parse_report(ended.message)
    if report is None:
        return f"The scan of the recreated PVC {claim.name} failed. The operator will scan it again."
    shown = report.manifests
    ours = {context.uid, *(context.status.adopted.network_uids if context.status.adopted is not None else ())}
    if not shown.networks or not set(shown.networks) <= ours:
        return f"The recreated PVC {claim.name} does not hold this network's data, so the operator does not use it."
    if shown.volumes != (volume.name,):
        owner = ", ".join(shown.volumes) or "an unknown volume"
        return f"The recreated PVC {claim.name} holds data that belongs to {owner}."
    there = set(shown.generations)
    if absent := sorted(set(volume.lineage) - there):
        return f"The recreated PVC {claim.name} is missing these generations: {', '.join(map(str, absent))}."
    if beyond := sorted(number for number in there if number >= volume.next_generation):
        return f"The recreated PVC {claim.name} holds generation {beyond[0]}, which the operator never planned."
    return None


def find_unused_claims(context: ReadOnlyContext) -> UnusedClaims | None:
    """Return the PVCs that have neither a ledger nor a node, but only while the network has all the nodes it needs.

    The operator keeps and reports them. A PVC with any ledger is not unused, because a recovery or joiner may need it.
    """
    status = context.status
    joined = [record for record in status.live_nodes() if record.stop is None and record.serving]
    if status.phase is not Phase.RUNNING or status.attempt is not None or len(joined) < context.spec.nodes:
        return None
    used = {record.volume for record in status.live_nodes()}
    names = []
    for volume in status.volumes:
        claim = context.claim(volume.name)
        if claim is None or claim.deleting or volume.name in used:
            continue
        if not (volume.lineage or volume.possibly_opened or volume.claimed or VOLUME_ANNOTATION in claim.annotations):
            names.append(volume.name)
    if not names:
        return None
    return UnusedClaims(names=names, command=kubectl_command("delete", "pvc", *names, namespace=context.namespace))
