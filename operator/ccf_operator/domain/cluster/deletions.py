"""What is being taken away underneath a network: claims, volumes, machines, its namespace; and what stops it.

Only what a recovery would need counts: the volumes of the committed configuration, of nodes that live, and of the
candidates of an attempt; and what keeps a pod from being let go, whatever it holds. Kubernetes takes back no deletion
that was asked for: a claim that is being deleted goes with the last pod that uses it, and only the reclaim policy of
its volume decides whether its ledger goes along.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Set
from dataclasses import dataclass

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.deletion_status import DeletionReason, ReportedDeletion
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.cluster.pod_release import RETAIN, hinders_recreation, outlives_its_claim, pods_holding_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, Observation, PersistentVolumeView, scanner_name
from ccf_operator.domain.pending_events import Event
from ccf_operator.model.command_lines import kubectl_command

LOST = "Lost"
"""Kubernetes' phase of a claim whose PersistentVolume does not exist any more."""


_Kind = Callable[[ReadOnlyContext, list[VolumeRecord]], "Deletion | None"]


@dataclass(frozen=True)
class Deletion:
    """What is going or gone: the names of it, and of the volumes that go along; the same in a sentence; and the command
    that helps (empty: none does)."""

    reason: DeletionReason
    objects: frozenset[str]
    message: str
    remedy: str = ""

    def reported(self) -> ReportedDeletion:
        """The same for the status."""
        return ReportedDeletion(reason=self.reason, objects=sorted(self.objects))


def find_deletion(context: ReadOnlyContext) -> Deletion | None:
    """All that is being taken away, by the reason of the gravest; None: nothing is."""
    return _gravest(context, (*_OF_VOLUMES, _machines_terminating, _claims_made_anew_wait))


def _gravest(context: ReadOnlyContext, kinds: Iterable[_Kind]) -> Deletion | None:
    volumes = _that_matter(context.status)
    if (going := _namespace(context, volumes)) is not None:
        return going
    found = [taken for kind in kinds if (taken := kind(context, volumes)) is not None]
    if not found:
        return None
    remedies = dict.fromkeys(taken.remedy for taken in found if taken.remedy)
    return Deletion(
        found[0].reason,
        frozenset().union(*(taken.objects for taken in found)),
        "; ".join(taken.message for taken in found),
        " . Then ".join(remedies),
    )


def deletion_events(before: ReportedDeletion | None, taken: Deletion | None) -> Iterator[Event]:
    """What is being taken away, once, and again when it is something else."""
    if taken is not None and taken.reported() != before:
        yield Event(EventReason(taken.reason), f"{taken.message}. {taken.remedy}".rstrip(". "), warning=True)


def deletion_blocking_recovery(context: ReadOnlyContext, volumes: Iterable[str]) -> Deletion | None:
    """What keeps a recovery from these volumes from starting any candidate, where that goes or may come again."""
    taken = _gravest(context, (*_OF_VOLUMES, _claims_made_anew_wait))
    if taken is None or any(can_be_read(context, volume) for volume in volumes):
        return None
    return taken if taken.remedy or taken.reason is not DeletionReason.VOLUMES_MISSING else None


def in_the_way(context: ReadOnlyContext) -> list[str]:
    """Names of the pods that run on claims which cannot be made anew before they have gone; none while others come."""
    used = {record.volume for record in context.status.live_nodes()}
    if any(_comes_again(context.observation, volume) for volume in context.status.volumes if volume.name not in used):
        return []
    return sorted(
        pod.name
        for record in context.status.live_nodes()
        if (pod := context.pod(record)) is not None and hinders_recreation(context.observation, pod)
    )


def _comes_again(observation: Observation, volume: VolumeRecord) -> bool:
    """Whether a ledger may soon be used again without anybody's end: its claim goes, or is made, bound or read."""
    claim = observation.claims.get(volume.name)
    if not volume.lineage or volume_on_record(observation, volume) is None:
        return False
    if claim is None or claim.uid == volume.uid:
        return True
    reader = observation.pods.get(scanner_name(observation, claim.uid))
    is_read = reader is not None and reader.scanner.terminated is not None
    return claim.volume_name == volume.persistent_volume and not is_read


def can_be_read(context: ReadOnlyContext, volume: str) -> bool:
    """Whether a new pod could use the claim of a volume: it is the one on record, and stays, and so does its volume."""
    return why_not_readable(context, volume) is None


def why_not_readable(context: ReadOnlyContext, volume: str) -> str | None:
    """Why no new pod could use the claim of a volume; None: one could."""
    claim = context.claim(volume)
    if context.observation.namespace_terminating:
        return "its namespace is being deleted"
    if claim is None:
        return "its claim is gone"
    if claim.deleting:
        return "its claim is being deleted"
    if claim.phase == LOST:
        return f"its PersistentVolume {claim.volume_name or ''} is gone".replace("  ", " ")
    return None


def _that_matter(status: NetworkStatus) -> list[VolumeRecord]:
    """Volumes that a recovery needs, or may need; those whose claims were never seen are only being made."""
    attempt = status.attempt
    members = set(status.configuration.nodes) if status.configuration is not None else set()
    needed = {r.volume for r in status.nodes if r.node_id in members or (r.ended is None and r.stop is None)}
    for candidate in attempt.candidates if attempt is not None else ():
        if candidate.result is not CandidateResult.EXCLUDED:
            needed.add(candidate.volume)
    if status.outdated is not None:  # what it says of nodes may not be so
        needed |= {volume.name for volume in status.volumes if volume.lineage}
    return [volume for volume in status.volumes if volume.name in needed and volume.uid is not None]


def _namespace(context: ReadOnlyContext, volumes: list[VolumeRecord]) -> Deletion | None:
    if not context.observation.namespace_terminating:
        return None
    dying = _dying(context.observation, [claim for v in volumes if (claim := context.claim(v.name)) is not None])
    goes = f", and with them the ledgers on {', '.join(dying)}" if dying else "; the ledgers stay on their volumes"
    return Deletion(
        DeletionReason.NAMESPACE_TERMINATING,
        frozenset({context.namespace, *dying}),
        f"the namespace {context.namespace} is being deleted: nothing is started in it. Its claims go{goes}",
        _retain(dying, "to keep these ledgers"),
    )


def _claims_terminating(context: ReadOnlyContext, volumes: list[VolumeRecord]) -> Deletion | None:
    going = {v.name: claim for v in volumes if (claim := context.claim(v.name)) is not None and claim.deleting}
    going |= {claim.name: claim for claim in pods_holding_claims(context.observation).values()}
    claims = [going[name] for name in sorted(going)]
    if not claims:
        return None
    dying = _dying(context.observation, claims)
    fate = (
        f"the ledgers on {', '.join(dying)} would go along" if dying else "their volumes stay (reclaim policy Retain)"
    )
    held = "; the pods that hold them are not let go before that is stopped" if dying else ""
    return Deletion(
        DeletionReason.CLAIMS_TERMINATING,
        frozenset({*going, *dying}),
        f"being deleted: {', '.join(sorted(claim.name for claim in claims))}. "
        f"A claim goes when the last pod that uses it goes; {fate}{held}",
        _retain(dying, "to keep these ledgers; the operator then makes the claims anew"),
    )


def _volumes_terminating(context: ReadOnlyContext, volumes: list[VolumeRecord]) -> Deletion | None:
    going = sorted(name for v in volumes if (name := _bound_to(context, v)) and _is_deleting(context.observation, name))
    if not going:
        return None
    return Deletion(
        DeletionReason.VOLUMES_TERMINATING,
        frozenset(going),
        f"being deleted: PersistentVolume {', '.join(going)}. Each goes when the claim bound to it goes",
        f"keep the claims; replace the nodes on {', '.join(v.name for v in volumes if v.persistent_volume in going)}, "
        "one after the other, as the members replace any node, and only then let the claims go",
    )


def _claims_replaced(context: ReadOnlyContext, volumes: list[VolumeRecord]) -> Deletion | None:
    """Claims of the right name that are not the ones on record, and not yet known to be as good."""
    found = [v for v in volumes if (claim := context.observation.claims.get(v.name)) is not None and claim.uid != v.uid]
    if not found:
        return None
    said = (f"{v.name}: {v.note or 'another claim of its name is there'}" for v in found)
    remedies = [remedy for v in found if (remedy := _rebind(context.observation, v))]
    objects = frozenset(v.name for v in found)
    return Deletion(DeletionReason.CLAIMS_REPLACED, objects, "; ".join(said), "; ".join(remedies))


def _claims_made_anew_wait(context: ReadOnlyContext, _: list[VolumeRecord]) -> Deletion | None:
    """Claims that were made anew for volumes of which the status, gone, older or edited, does not know that."""
    waiting = []
    for name, claim in sorted(context.observation.claims.items()):
        record = context.status.volume(name)
        unknown = claim.uid not in context.status.ignored if record is None else record.uid in (None, claim.uid)
        found = context.observation.persistent_volumes.get(claim.volume_name or "")
        if unknown and claim.phase != "Bound" and not claim.deleting and found is not None:
            named = found.claim == (context.namespace, name) and found.claim_uid not in (None, claim.uid)
            waiting += [(name, found.name)] if named and not found.deleting else []
    if not waiting:
        return None
    said = (f"{name} waits for {volume}, which is still bound to the claim that is gone" for name, volume in waiting)
    objects = frozenset(name for pair in waiting for name in pair)
    remedies = (_give_again(*pair) for pair in waiting)
    return Deletion(DeletionReason.CLAIMS_REPLACED, objects, "; ".join(said), "; ".join(remedies))


def _missing(context: ReadOnlyContext, volumes: list[VolumeRecord]) -> Deletion | None:
    without = [v for v in volumes if v.name not in context.observation.claims]
    lost = [v for v in volumes if (claim := context.claim(v.name)) is not None and claim.phase == LOST]
    if not without and not lost:
        return None
    said = [f"no claim for {', '.join(v.name for v in without)}"] if without else []
    said += [f"the volumes of {', '.join(v.name for v in lost)} are gone"] if lost else []
    remedies = [remedy for v in without if (remedy := _rebind(context.observation, v))]
    if replaced := _replace_nodes(context.status, {v.name for v in lost}):
        remedies.append(replaced)
    objects = frozenset(v.name for v in (*without, *lost))
    return Deletion(DeletionReason.VOLUMES_MISSING, objects, "; ".join(said), "; ".join(remedies))


def _replace_nodes(status: NetworkStatus, lost: Set[str]) -> str:
    """What to do about nodes that run on volumes which are gone, while there are members who can replace them."""
    if status.attempt is not None or status.quorum.verdict is Verdict.LOST:
        return ""
    nodes = [record.name for record in status.live_nodes() if record.volume in lost and record.stop is None]
    if not nodes:
        return ""
    return (
        f"what {', '.join(nodes)} writes is lost when it ends: one after the other, have the members replace it, as "
        "any node"
    )


def _machines_terminating(context: ReadOnlyContext, _: list[VolumeRecord]) -> Deletion | None:
    """Nodes whose Node objects are being deleted: whoever holds these ends what runs there, and then the machine."""
    on: dict[str, list[str]] = {}
    for record in context.status.live_nodes() if not context.observation.deleting else ():
        pod = context.pod(record)
        machine = (context.observation.machines or {}).get((pod.machine if pod is not None else None) or "")
        if machine is not None and machine.deleting:
            on.setdefault(machine.name, []).append(record.name)
    if not on:
        return None
    said = (f"Node {machine} with {', '.join(on[machine])}" for machine in sorted(on))
    return Deletion(
        DeletionReason.MACHINES_TERMINATING,
        frozenset(on).union(*on.values()),
        f"being deleted: {'; '.join(said)}. A volume that is on the machine itself goes with it",
        "one after the other, as the members replace any node, replace the nodes there before they go; see what "
        f"deletes and what still holds the machines: {kubectl_command('get', 'node', *sorted(on), '-o', 'yaml')}",
    )


_OF_VOLUMES = (_claims_terminating, _volumes_terminating, _claims_replaced, _missing)


def _rebind(observation: Observation, volume: VolumeRecord) -> str:
    """The command that lets a claim of the same name have its volume again."""
    found = volume_on_record(observation, volume)
    if found is None or found.claim_uid is None or found.deleting:
        return ""
    claim = observation.claims.get(volume.name)
    if claim is not None and (claim.uid == found.claim_uid or claim.volume_name != found.name):
        return ""
    return _give_again(volume.name, found.name)


def _give_again(claim: str, volume: str) -> str:
    patch = '[{"op":"remove","path":"/spec/claimRef/uid"}]'
    return f"to give {claim} its volume again: {kubectl_command('patch', 'pv', volume, '--type', 'json', '-p', patch)}"


def volume_on_record(observation: Observation, volume: VolumeRecord) -> PersistentVolumeView | None:
    """The PersistentVolume that a volume's claim was bound to, if it is there and the very one."""
    found = observation.persistent_volumes.get(volume.persistent_volume or "")
    if found is None or volume.persistent_volume_uid not in (None, found.uid):
        return None
    return found


def _dying(observation: Observation, claims: Iterable[ClaimView]) -> list[str]:
    """Names of the PersistentVolumes that go with these claims, or may."""
    known = observation.persistent_volumes
    bound = (claim.volume_name for claim in claims if claim.volume_name is not None)
    return sorted(name for name in bound if not outlives_its_claim(known.get(name)))


def _retain(volumes: list[str], why: str) -> str:
    if not volumes:
        return ""
    patch = f'{{"spec":{{"persistentVolumeReclaimPolicy":"{RETAIN}"}}}}'
    return f"{why}: {kubectl_command('patch', 'pv', *volumes, '-p', patch)}"


def _bound_to(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    claim = context.claim(volume.name)
    return claim.volume_name if claim is not None else None


def _is_deleting(observation: Observation, name: str) -> bool:
    found = observation.persistent_volumes.get(name)
    return found is not None and found.deleting
