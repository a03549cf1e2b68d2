"""Volumes of an earlier network of this name: shown to a person, and then recovered or left alone, as the person says.

No new service is ever started over them unasked: they may hold all that is left of what clients were told is committed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.base import MalformedTxID
from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.restore_status import Adopted, OrphanedVolume, OrphanedVolumes
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import Counters, NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.volume_scan import (
    describe_scan,
    is_scanned,
    pods_possibly_running,
    scan_changes,
    scan_failure,
    scan_progress,
)
from ccf_operator.domain.cluster.claims import claim_scanners
from ccf_operator.domain.cluster.newer_formats import newer_format
from ccf_operator.domain.cluster.pod_release import claim_held_by
from ccf_operator.domain.cluster.used_numbers import GAP, counters_above_all_seen
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, ReleasePod
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.observation import ClaimView, DecisionView, annotation_on
from ccf_operator.model import names
from ccf_operator.model.digests import digest
from ccf_operator.model.labels import NETWORK_UID, POD_FINALIZER, VOLUME_ANNOTATION
from ccf_operator.model.plurals import counted


def orphaned_claims(context: ReadOnlyContext) -> list[ClaimView]:
    """Claims that bear this network's name, that its status does not know and that nobody has said to ignore.

    Where the status is out of date, all of this very network's, for what it knows of them may not be so.
    """
    known = {volume.name for volume in context.status.volumes}
    outdated = context.status.outdated is not None
    return [
        claim
        for name, claim in sorted(context.observation.claims.items())
        if claim.uid not in context.status.ignored
        and ((name in known or _is_ours(context.uid, claim)) if outdated else name not in known)
    ]


def _is_ours(network_uid: str, claim: ClaimView) -> bool:
    annotation = annotation_on(claim)
    return claim.labels.get(NETWORK_UID) == network_uid or (
        annotation is not None and annotation.network_uid == network_uid
    )


def has_begun(status: NetworkStatus) -> bool:
    """Whether this network has a first node, or is the recovery of an earlier one."""
    return bool(status.volumes) or status.service.public_key is not None


def leftover_objects(context: ReadOnlyContext) -> list[str]:
    """Pods and configurations of nodes of this very network that its status never gave their names."""
    observation = context.observation
    own = [pod.name for pod in observation.pods.values() if pod.owner_uid == observation.uid]
    numbers = {
        name: names.node_counter(name, observation.name, observation.uid) for name in (*own, *observation.config_maps)
    }
    return sorted(
        n for n, number in numbers.items() if number is not None and number >= context.status.counters.next_node
    )


def service_without_volumes(context: ReadOnlyContext) -> str | None:
    """Key of a service of which only what clients were told is left: neither the status nor a claim knows of it.

    None once a person has given it up.
    """
    service, identity = context.status.service, context.observation.identity
    if identity is None or service.opened_at is not None or orphaned_claims(context):
        return None
    return identity.fingerprint if identity.fingerprint not in (service.public_key, *context.status.ignored) else None


def scans_of_orphaned_volumes(context: ReadOnlyContext) -> Iterator[Effect]:
    """The orphaned volumes are read, as long as they are to be decided about."""
    claims = orphaned_claims(context) if _is_to_be_decided(context.status) else []
    return scan_changes(context.observation, claims, claim_scanners(context))


def _is_to_be_decided(status: NetworkStatus) -> bool:
    """Whether what is found matters: the network has not begun, or its status is out of date."""
    return not has_begun(status) or status.outdated is not None


def updated_orphaned_volumes(context: ReadOnlyContext) -> OrphanedVolumes | None:
    """What was found, for a person to decide about; None where there is nothing, or the network goes on.

    The token is shown only once a decision can be made by it: each volume is read, or given up.
    """
    claims = orphaned_claims(context)
    found = claims or leftover_objects(context) or service_without_volumes(context)
    if not found or not _is_to_be_decided(context.status):
        return None
    known = _readings(context.status.orphaned_volumes)
    volumes = [_describe(context, claim, known.get(claim.uid)) for claim in claims]
    waits = pods_possibly_running(context.observation) or any(volume.being_read for volume in volumes)
    in_question = _in_question(_annotations_of(claims))
    return OrphanedVolumes(
        token=None if waits else _token(context, claims),
        volumes=volumes,
        to_choose_from=list(in_question.values()) if len(in_question) > 1 else [],
    )


def _readings(found: OrphanedVolumes | None) -> dict[str, OrphanedVolume]:
    """By the claims' UIDs, the volumes that are to be read, as they were last described."""
    volumes = found.volumes if found is not None else []
    return {volume.uid: volume for volume in volumes if volume.reading_since is not None}


@dataclass(frozen=True)
class AdoptVolumes:
    """Orphaned volumes become the network's own. `newest`: the last that any of them says of the service they show; the
    other fields are those of the status."""

    newest: VolumeAnnotation
    first_public_key: str | None
    high_water_mark: HighWaterMark | None
    volumes: list[VolumeRecord]
    adopted: Adopted
    counters: Counters


@dataclass(frozen=True)
class IgnoreVolumes:
    """Orphaned volumes are left alone. `ignored`: what is added to the status's."""

    ignored: list[str]
    counters: Counters


def adopt_volumes(context: ReadOnlyContext, decision: DecisionView) -> tuple[AdoptVolumes, str]:
    """Take the orphaned volumes for this network's own: the service they show is lost, and is to be recovered."""
    _check(context, decision)
    claims = orphaned_claims(context)
    for claim in claims:
        if newer := newer_format(context, claim):
            raise RefusedDecision(f"{claim.name} may hold the newest ledger: {newer}")
    annotated = _annotations_of(claims)
    key = _service_meant(annotated, decision)
    of_service = {name: known for name, known in annotated.items() if known.service_key == key}
    given = {volume.name: volume.next_generation for volume in context.status.volumes}
    newest = max(of_service.values(), key=lambda known: known.configuration.seqno if known.configuration else -1)
    node_volumes = _node_volumes(of_service)
    adopted = Adopted(
        decision=decision.name,
        at=context.now,
        network_uids=sorted({known.network_uid for known in annotated.values() if known.network_uid is not None}),
        node_volumes=node_volumes,
        possible_loss=_later_than(context, key, max(it.recovery_count for it in of_service.values())),
        disks_kept=sorted(node for node, name in node_volumes.items() if of_service[name].disk_kept),
    )
    counters = counters_above_all_seen(context)
    if context.uid in adopted.network_uids:  # only the status was lost: tokens of its attempts are about
        counters = counters.model_copy(update={"next_attempt": max(counters.next_attempt, newest.recovery_count + GAP)})
    adoption = AdoptVolumes(
        newest=newest.model_copy(deep=True),
        first_public_key=annotated_first_key(key, of_service.values()),
        high_water_mark=annotated_high_water_mark(key, of_service.values(), context.now),
        volumes=[_record(claim, annotated.get(claim.name), given.get(claim.name, 0)) for claim in claims],
        adopted=adopted,
        counters=counters,
    )
    return adoption, f"the service with public key {key[:16]}… is recovered from {', '.join(sorted(of_service))}"


def annotated_first_key(service: str, annotated: Iterable[VolumeAnnotation]) -> str | None:
    """Key of the service that began the ledger of the one with this key, where claims tell of it."""
    return next((it.first_service_key for it in annotated if it.service_key == service and it.first_service_key), None)


def annotated_high_water_mark(
    service: str, annotated: Iterable[VolumeAnnotation], now: datetime
) -> HighWaterMark | None:
    """The high-water mark of the service with this key, where claims tell of one."""
    on_claims = [known.high_water_mark for known in annotated if known.service_key == service]
    marks = [mark for mark in on_claims if mark is not None and not isinstance(mark, MalformedTxID)]
    return HighWaterMark(tx_id=max(marks), service=service, seen_at=now) if marks else None


def ignore_volumes(context: ReadOnlyContext, decision: DecisionView) -> tuple[IgnoreVolumes, str]:
    """Leave the orphaned volumes alone for ever: they are none of this network's, and a new service is started."""
    _check(context, decision)
    known = {volume.name for volume in context.status.volumes}
    claims = [claim for claim in orphaned_claims(context) if claim.name not in known]
    ignored = [claim.uid for claim in claims]
    identity = context.observation.identity
    if identity is not None and identity.fingerprint is not None and context.status.service.opened_at is None:
        ignored.append(identity.fingerprint)  # another service takes the place of the one that clients know
    ruling = IgnoreVolumes(ignored, counters_above_all_seen(context))
    left = f"{', '.join(claim.name for claim in claims) or 'no volumes'} are left alone"
    if context.status.outdated is not None:
        return ruling, left
    restored = names.restored_volume(context.name, context.uid)
    backup_follows = context.spec.restore is not None and restored not in {claim.name for claim in claims}
    return ruling, f"{left}; {'the backup is restored' if backup_follows else 'a new service is started'}"


def releases_of_adopted_pods(context: ReadOnlyContext) -> Iterator[ReleasePod]:
    """Pods of an adopted network are let go that have provably ended: nobody else takes the finalizer off them."""
    adopted = context.status.adopted
    for pod in context.observation.pods.values() if adopted is not None else ():
        theirs = adopted is not None and pod.owner_uid in adopted.network_uids and pod.owner_uid != context.uid
        ended = prove_pod_termination(None, pod, context.observation.machines, context.now) is not None
        if theirs and ended and POD_FINALIZER in pod.finalizers and claim_held_by(context.observation, pod) is None:
            yield ReleasePod(pod=pod.name, uid=pod.uid)


def _later_than(context: ReadOnlyContext, key: str, recoveries: int) -> list[str]:
    """Services that were open later than the one that is adopted, as far as something else than a volume tells of."""
    identity = context.observation.identity
    if identity is None or context.status.outdated is None or identity.fingerprint in (None, key):
        return []
    if identity.recovery_count < recoveries:
        return []
    return [
        f"service {(identity.fingerprint or '')[:8]}, recovered {counted(identity.recovery_count, 'time')}, was open, "
        f"as ConfigMap {names.identity_config_map(context.name)} says, and its ledger is on none of these volumes"
    ]


def _annotations_of(claims: Iterable[ClaimView]) -> dict[str, VolumeAnnotation]:
    """What is known of volumes, by their claims' names."""
    return {claim.name: known for claim in claims if (known := annotation_on(claim)) is not None}


def _node_volumes(annotated: dict[str, VolumeAnnotation]) -> dict[str, str]:
    """Volume of each node; of one that several claims name none: one of them may be an older copy of the other."""
    named = Counter(known.node_id for known in annotated.values())
    return {k.node_id: name for name, k in annotated.items() if k.node_id is not None and named[k.node_id] == 1}


def _in_question(annotated: dict[str, VolumeAnnotation]) -> dict[str, str]:
    """The services that may be meant, by their keys, with a volume of each.

    One is out of the question only if it has been recovered: another of the same network counts more recoveries.
    """
    networks = defaultdict[str, set[str | None]](set)
    counts, volumes = dict[str, int](), dict[str, str]()
    for name, known in sorted(annotated.items()):
        key = known.service_key or ""
        networks[key].add(known.network_uid)
        counts[key] = max(counts.get(key, 0), known.recovery_count)
        volumes.setdefault(key, name)

    def follows(later: str, key: str) -> bool:
        return counts[later] > counts[key] and None not in networks[key] and networks[key] <= networks[later]

    return {key: volume for key, volume in volumes.items() if not any(follows(later, key) for later in volumes)}


def _check(context: ReadOnlyContext, decision: DecisionView) -> None:
    found = context.status.orphaned_volumes
    if found is None:
        raise RefusedDecision("no volumes of an earlier network were found, or it has been decided about them")
    if running := pods_possibly_running(context.observation):
        raise RefusedDecision(
            f"pods of that network may still run: {', '.join(running)}; end them first, or their machines"
        )
    claims, known = orphaned_claims(context), _readings(found)
    if unread := [claim.name for claim in claims if _is_being_read(context, claim, known.get(claim.uid))]:
        raise RefusedDecision(
            f"{', '.join(unread)}: being read; wait, and decide by status.orphaned_volumes.token once it is there"
        )
    current = _token(context, claims)
    if decision.spec.token != current:
        raise RefusedDecision(f"this token does not stand for what is found now; that is {current}")


def _service_meant(annotated: dict[str, VolumeAnnotation], decision: DecisionView) -> str:
    """The key of the service to recover: what the named volume shows, else the only one that can be meant."""
    if not annotated:
        raise RefusedDecision("none of the volumes is known to hold the ledger of a service that was open")
    if decision.spec.volume is not None:
        named = annotated.get(decision.spec.volume)
        if named is None or named.service_key is None:
            raise RefusedDecision(f"{decision.spec.volume} is not known to hold the ledger of a service that was open")
        return named.service_key
    in_question = _in_question(annotated)
    if len(in_question) > 1:
        raise RefusedDecision(
            "the volumes are of several services; name one that holds the right one, such as volume: "
            + " or ".join(in_question.values())
        )
    (key,) = in_question
    return key


def _token(context: ReadOnlyContext, claims: list[ClaimView]) -> str:
    what = [[claim.name, claim.uid, claim.annotations.get(VOLUME_ANNOTATION)] for claim in claims]
    if (key := service_without_volumes(context)) is not None:
        what.append([key])
    return f"found-{digest([context.uid, what], length=8)}"


def _describe(context: ReadOnlyContext, claim: ClaimView, known: OrphanedVolume | None) -> OrphanedVolume:
    since, read = (known.reading_since if known is not None else None), scan_progress(context.observation, claim, known)
    annotation = annotation_on(claim)
    shows = [*_in_words(annotation)] if annotation is not None else []
    given_up = None
    if is_scanned(claim):
        since = None
    elif pods_possibly_running(context.observation):
        since = None
        shows.append("not read while pods may still write to it")
    else:
        since = since or context.now
        given_up = scan_failure(context, claim, since, read)
        shows.append(given_up or describe_scan(read))
    return OrphanedVolume(
        name=claim.name,
        uid=claim.uid,
        service=annotation.service_key if annotation is not None else None,
        recovery_count=annotation.recovery_count if annotation is not None else None,
        shows="; ".join(shows),
        reading_since=since,
        read=read if since is not None else None,
        being_read=since is not None and given_up is None,
    )


def _is_being_read(context: ReadOnlyContext, claim: ClaimView, known: OrphanedVolume | None) -> bool:
    since = known.reading_since if known is not None else None
    return (
        not is_scanned(claim)
        and scan_failure(context, claim, since, scan_progress(context.observation, claim, known)) is None
    )


def _in_words(annotation: VolumeAnnotation) -> Iterator[str]:
    lineage = "generation" if len(annotation.lineage) == 1 else "generations"
    yield f"a ledger in {lineage} {', '.join(map(str, annotation.lineage))}"
    yield f"of service {(annotation.service_key or '')[:8]}…, recovered {counted(annotation.recovery_count, 'time')}"
    if annotation.configuration is not None:
        yield f"one of {counted(len(annotation.configuration.nodes), 'node')}"
    if annotation.high_water_mark is not None:
        yield f"{annotation.high_water_mark} was seen committed"


def _record(claim: ClaimView, annotation: VolumeAnnotation | None, given: int) -> VolumeRecord:
    """The record of a volume that is adopted; `given`: below that its generations are known to have been given away."""
    if annotation is None:
        unknown = "it is not known what it holds"
        return VolumeRecord(name=claim.name, uid=claim.uid, next_generation=given, set_aside=unknown)
    beyond = annotation.lineage[-1] + 1
    unused = max(beyond, given, (annotation.next_generation or beyond) + (0 if annotation.final else GAP))
    return VolumeRecord(
        name=claim.name,
        uid=claim.uid,
        lineage=list(annotation.lineage),
        service=annotation.service_key,
        next_generation=unused,
        possibly_opened=list(range(beyond, unused)),  # an attempt may have been under way, and its service opened
    )
