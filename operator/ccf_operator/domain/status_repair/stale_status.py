"""Whether the status is older than what volumes, claims and running pods show, and by what that is seen.

A restored etcd, an old status put back or one that somebody has edited: whatever is decided from such a status may end
healthy nodes or recover what clients have long gone beyond. The status is always written before anything is done on its
strength, so nothing of ours can be ahead of it unless it is not the newest there was.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.base import MalformedTxID
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.restore_status import Outdated, OutdatedEvidence
from ccf_operator.api.service_status import Configuration
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import ClaimedGeneration, VolumeRecord
from ccf_operator.ccf.states import ServiceState, StartupState
from ccf_operator.contract.stage_report import ExitCode, GenerationClaim, parse_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.orphaned_volumes import has_begun
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.records import relevant_node_ids
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, PodView, Terminated, annotation_on, only_reads
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service, view_service
from ccf_operator.model import names
from ccf_operator.model.labels import NETWORK_UID, ROLE, Role
from ccf_operator.model.plurals import counted
from ccf_operator.model.txid import TxID

SHOWN = 6
"""Pieces of evidence that are told in a sentence."""

KEPT = 50
"""Pieces of evidence that are kept in the status."""

_OUTSIDE = frozenset({StartupState.INITIALIZED, StartupState.PENDING})
"""States of a node that is no part of any service."""
_NOT_OPEN = frozenset(ServiceState) - {ServiceState.OPEN}
"""Known statuses only: a status that this operator does not know may be an open service."""


@dataclass(frozen=True)
class Evidence:
    """Something that is newer than the status: where it was found, and what."""

    where: str
    what: str


def staleness_events(before: Outdated | None, found: list[Evidence]) -> Iterator[Event]:
    """That the status is out of date, or is not any more."""
    if found and before is None:
        yield Event(
            EventReason.STATUS_OUTDATED, f"nothing is decided from it: {describe_evidence(found)}", warning=True
        )
    elif before is not None and not found:
        yield Event(EventReason.STATUS_CURRENT, "nothing is found any more that is newer than the status: it goes on")


def updated_staleness(status: NetworkStatus, found: list[Evidence], now: datetime) -> Outdated | None:
    """What shows that the status is out of date, and what it knew of numbers when that was found out; None: nothing."""
    if not found:
        return None
    known = status.outdated or Outdated(
        since=now,
        next_node=status.counters.next_node,
        next_volume=status.counters.next_volume,
        next_generations={volume.name: volume.next_generation for volume in status.volumes},
    )
    evidence = [OutdatedEvidence(where=one.where, what=one.what) for one in found[:KEPT]]
    return known.model_copy(update={"evidence": evidence})


def describe_evidence(found: list[Evidence] | list[OutdatedEvidence]) -> str:
    """The evidence in a sentence, the first of it."""
    said = [f"{one.where}: {one.what}" for one in found[:SHOWN]]
    more = len(found) - len(said)
    return "; ".join([*said, *([f"and {more} more"] if more > 0 else [])])


def find_evidence(context: ReadOnlyContext) -> list[Evidence]:
    """All that is newer than the status; nothing is where it knows of nothing that could be old."""
    known = has_begun(context.status) or context.status.nodes
    return list(dict.fromkeys(_evidence(context, view_recorded_service(context)))) if known else []


def _evidence(context: ReadOnlyContext, observed: ServiceView) -> Iterator[Evidence]:
    """`observed` is the service on record as its own nodes show it."""
    yield from _of_transaction_ids(context.status)
    yield from _of_pods(context)
    yield from _of_config_maps(context)
    yield from _of_volumes(context)
    yield from _of_services(context)
    yield from _of_nodes(context.status)
    yield from _of_an_attempt(context.status)
    if context.status.adopted is None:  # else a person has decided about just these
        yield from _of_claims(context, observed)
        yield from _of_the_identity(context, observed)
        yield from _of_missing_records(context.status, observed)
        yield from _of_members(context.status, observed)


# Pods and what belongs to them


def _of_pods(context: ReadOnlyContext) -> Iterator[Evidence]:
    next_node = _next_node(context.status)
    for name, pod in sorted(context.observation.pods.items()):
        if pod.owner_uid != context.uid or only_reads(pod):
            continue
        if is_on_record(context.status, pod):
            yield from _of_a_winner(context.status, pod)
            continue
        number = names.node_counter(name, context.name, context.uid)
        if number is not None and number >= next_node:
            yield Evidence(f"Pod {name}", f"a node of that number was never planned: the next is {next_node}")
        elif may_run_ccf(context.observation.machines, pod, context.now) and not _is_of_no_account(context, pod):
            yield Evidence(f"Pod {name}", "it runs, and no node of this pod is on record")
        elif (wrote := describe_written_ledger(context.status, pod)) is not None:
            yield Evidence(f"Pod {name}", f"it wrote {wrote}, which is on record, and no node of this pod is")


def is_on_record(status: NetworkStatus, pod: PodView) -> bool:
    """Whether this very pod is that of a node on record."""
    record = status.node(pod.name)
    return record is not None and record.pod_uid in (None, pod.uid)


def may_run_ccf(machines: Mapping[str, MachineView] | None, pod: PodView, now: datetime) -> bool:
    """Whether a pod's CCF has started, and its end is not proven."""
    started = pod.ccf.running or pod.ccf.started_at is not None
    return started and prove_pod_termination(None, pod, machines, now) is None


def describe_written_ledger(status: NetworkStatus, pod: PodView) -> str | None:
    """What a pod has written of the ledger of the service on record: its node is on record for as long as it is there.

    However it ended: that is proof of a node's end only where a record keeps it. Where a person has adopted the volumes
    of a network whose status was gone, nodes of before are on no record.
    """
    volume = status.volume(pod.volume or "")
    if status.adopted is not None or volume is None or not _may_have_run(pod):
        return None
    if volume.service != status.service.public_key or pod.generation not in volume.lineage:
        return None
    return f"gen-{pod.generation} of {volume.name}"


def _may_have_run(pod: PodView) -> bool:
    """Whether its kubelet says that a pod has run, or has given it up without a word of its containers."""
    said = pod.ccf.running or pod.ccf.started_at is not None or pod.ccf.terminated is not None
    return said or (pod.phase in FINAL_PHASES and pod.stage.terminated is None)


def _is_of_no_account(context: ReadOnlyContext, pod: PodView) -> bool:
    """Whether a node says itself that it is no part of any service that counts.

    A node that is forgotten may be created late, by an operator that was held up; then it is outside of its service for
    good, or has recovered a ledger for an attempt that is over.
    """
    answers = context.observation.answers.get(pod.name)
    if answers is None or not answers.reached or answers.node_id in relevant_node_ids(context.status):
        return False
    attempt = context.status.attempt
    if attempt is not None and pod.name in {candidate.node for candidate in attempt.candidates}:
        return False
    if answers.startup_state(Command.JOIN if pod.join_target is not None else None) in _OUTSIDE:
        return True
    return answers.network is not None and answers.network.service_status in _NOT_OPEN and answers.ready_app is False


def _of_a_winner(status: NetworkStatus, pod: PodView) -> Iterator[Evidence]:
    """A candidate is marked as the winner once that is written, and then stays so."""
    attempt, record = status.attempt, status.node(pod.name)
    if attempt is None or record is None or pod.labels.get(ROLE) != Role.WINNER.value:
        return
    chosen = attempt.winner.node if attempt.winner is not None else None
    if pod.name in {candidate.node for candidate in attempt.candidates} and pod.name != chosen:
        yield Evidence(f"Pod {pod.name}", f"it was chosen in attempt {attempt.number}, which knows nothing of that")


def _of_config_maps(context: ReadOnlyContext) -> Iterator[Evidence]:
    next_node = _next_node(context.status)
    for name in sorted(context.observation.config_maps):
        number = names.node_counter(name, context.name, context.uid)
        if number is not None and number >= next_node and context.status.node(name) is None:
            yield Evidence(f"ConfigMap {name}", f"a node of that number was never planned: the next is {next_node}")


# Volumes and their claims


def _of_volumes(context: ReadOnlyContext) -> Iterator[Evidence]:
    for volume in context.status.volumes:
        for claimed in volume.claimed:
            who = claimed.node or "whoever left no manifest"
            yield Evidence(f"volume of {volume.name}", f"gen-{claimed.generation} is claimed by {who}, of no record")
    known = {volume.name for volume in context.status.volumes}
    for name, claim in sorted(context.observation.claims.items()):
        ours = claim.labels.get(NETWORK_UID) == context.uid
        if ours and name not in known and claim.uid not in context.status.ignored:
            yield Evidence(f"PersistentVolumeClaim {name}", "it was made for this network, and is not on record")


def _of_claims(context: ReadOnlyContext, observed: ServiceView) -> Iterator[Evidence]:
    for record in context.status.volumes:
        claim = context.claim(record.name)
        annotation = annotation_on(claim) if claim is not None else None
        if annotation is not None and annotation.network_uid == context.uid:
            for what in _ahead(context.status, record, annotation, observed):
                yield Evidence(f"PersistentVolumeClaim {record.name}", what)


def _ahead(
    status: NetworkStatus, record: VolumeRecord, annotation: VolumeAnnotation, observed: ServiceView
) -> Iterator[str]:
    """What a claim says of its volume that the status does not know.

    Another service of the same time is not believed over the one that serves in this very pass.
    """
    key = annotation.service_key or ""
    service, count = status.service, annotation.recovery_count
    if service.public_key is None:
        yield f"service {key[:8]} was open, and no service is on record"
    elif not (record.service == key and record.lineage == annotation.lineage):
        another = count == service.recovery_count and key != service.public_key and not observed.is_open()
        if count > service.recovery_count or another:
            yield (
                f"service {key[:8]}, recovered {counted(count, 'time')}, was open; on record is "
                f"{service.public_key[:8]}, recovered {counted(service.recovery_count, 'time')}"
            )
        elif key == service.public_key and annotation.lineage[-1] > max(record.lineage, default=-1):
            yield f"the ledger goes on in gen-{annotation.lineage[-1]}; on record it does not"
    edited = observed.primary is None and key == service.public_key
    if edited and count != service.recovery_count:
        yield (
            f"service {key[:8]} was recovered {counted(count, 'time')}; on record it was "
            f"{counted(service.recovery_count, 'time')}"
        )
    if edited and service.opened_at is None:
        yield f"service {key[:8]} was open; on record it was not"
    unused = _next_generation(status, record)
    if not annotation.final and (annotation.next_generation or 0) > unused:
        yield f"generations below {annotation.next_generation} were given away; on record those below {unused} are"
    if (annotation.next_node or 0) > _next_node(status):
        yield f"nodes below number {annotation.next_node} were planned; on record those below {_next_node(status)} are"
    if (annotation.next_volume or 0) > _next_volume(status):
        known = _next_volume(status)
        yield f"volumes below number {annotation.next_volume} were planned; on record those below {known} are"
    if observed.primary is None and _is_later(annotation.configuration, status.configuration, service.public_key):
        yield "a configuration is told of that was committed later than the one on record"
    if observed.primary is None and _contradicts(annotation.configuration, status.configuration):
        yield "another configuration is told of than the one on record, which was committed at the same seqno"


def _is_later(reported: Configuration | None, known: Configuration | None, service: str | None) -> bool:
    """Whether a configuration was committed later in the service with this key than the one on record."""
    if reported is None or reported.service != service:
        return False
    return known is None or (known.service == service and reported.seqno > known.seqno)


def _contradicts(reported: Configuration | None, known: Configuration | None) -> bool:
    """Whether two configurations are told of that cannot both have been committed: there is one at each seqno."""
    if reported is None or known is None or (reported.service, reported.seqno) != (known.service, known.seqno):
        return False
    return {*reported.nodes} != {*known.nodes}


def _of_the_identity(context: ReadOnlyContext, observed: ServiceView) -> Iterator[Evidence]:
    """What clients were told of the service.

    It is not believed over a service that serves them in this very pass, nor where a person has given that one up.
    """
    identity, service = context.observation.identity, context.status.service
    if identity is None or identity.fingerprint in context.status.ignored or observed.is_open():
        return
    key, same_count = identity.fingerprint, identity.recovery_count == service.recovery_count
    if identity.recovery_count > service.recovery_count or (same_count and key not in (None, service.public_key)):
        yield Evidence(
            f"ConfigMap {names.identity_config_map(context.name)}",
            f"clients were told of service {(key or '')[:8]}, recovered {counted(identity.recovery_count, 'time')}; on "
            f"record is {(service.public_key or 'none')[:8]}, recovered {counted(service.recovery_count, 'time')}",
        )


# The status against itself, and against what nodes say


def _of_missing_records(status: NetworkStatus, observed: ServiceView) -> Iterator[Evidence]:
    """A network that was open has nodes, volumes, certificate and configuration on record for as long as it lives.

    Certificate and configuration are written anew from what a primary says, where there is one.
    """
    if status.service.opened_at is None:
        return
    known = status.configuration
    is_recorded = known is not None and bool(known.nodes) and known.service == status.service.public_key
    if not is_recorded and observed.primary is None:
        yield Evidence("status.configuration", "the service was open, and no configuration of it is on record")
    if status.service.certificate is None and observed.primary is None:
        yield Evidence("status.service.certificate", "the service was open, and its certificate is not on record")
    if not status.nodes and status.attempt is None:
        yield Evidence("status.nodes", "the service was open, and no node of it is on record")
    if not status.volumes and status.attempt is None:
        yield Evidence("status.volumes", "the service was open, and no volume of it is on record")


def _of_members(status: NetworkStatus, observed: ServiceView) -> Iterator[Evidence]:
    """So few nodes of the configuration are on record that their ends could never prove a loss of quorum.

    A node that has not told its id may be one of the others. While a primary leads, the members can be asked to remove
    those that nobody knows.
    """
    known = status.configuration
    if known is None or known.service != status.service.public_key or status.attempt is not None or observed.primary:
        return
    unknown = sum(status.by_node_id(node) is None for node in known.nodes)
    nameless = sum(record.node_id is None for record in status.nodes)
    if len(known.nodes) - unknown + nameless <= len(known.nodes) - majority(len(known.nodes)):
        yield Evidence("status.nodes", f"{unknown} of {counted(len(known.nodes), 'member')} are not on record")


def _of_nodes(status: NetworkStatus) -> Iterator[Evidence]:
    """What is on record of nodes, and cannot be so together.

    With the end of an attempt its nodes are told to stop, or are those of the service; a generation is given to one
    node.
    """
    in_progress = {None, status.attempt.number if status.attempt is not None else None}
    given = dict[tuple[str, int], str]()
    for record in status.nodes:
        if record.attempt not in in_progress and record.stop is None:
            yield Evidence("status.nodes", f"{record.name} is of attempt {record.attempt}, which is not in progress")
        other = given.setdefault((record.volume, record.generation), record.name)
        if other != record.name:
            yield Evidence(
                "status.nodes",
                f"{other} and {record.name} are both said to write gen-{record.generation} of {record.volume}",
            )


def _of_an_attempt(status: NetworkStatus) -> Iterator[Evidence]:
    """What an attempt is made of is on record for as long as it is in progress."""
    attempt = status.attempt
    if attempt is None:
        return
    if attempt.winner is not None and attempt.winner.volume not in {c.volume for c in attempt.candidates}:
        yield Evidence("status.attempt.candidates", f"{attempt.winner.volume} was chosen, and is not among them")
    for candidate in attempt.candidates:
        if not _is_lineage([*candidate.lineage, *([] if candidate.generation is None else [candidate.generation])]):
            found = ", ".join(map(str, candidate.lineage))
            yield Evidence(
                f"status.attempt.candidates[{candidate.volume}].lineage",
                f"generations {found} do not follow one another up to gen-{candidate.generation}",
            )
    nodes = {candidate.node for candidate in attempt.candidates} | {attempt.winner.node if attempt.winner else None}
    for node in sorted(name for name in nodes if name is not None and status.node(name) is None):
        yield Evidence("status.nodes", f"{node} is of attempt {attempt.number}, and not on record")
    if status.adopted is None and attempt.base_attempt is None:  # else their nodes need not be on record
        for node in sorted(node for node in attempt.node_volumes if status.by_node_id(node) is None):
            yield Evidence("status.nodes", f"node {node[:8]} is of attempt {attempt.number}, and not on record")
    for volume in sorted(c.volume for c in attempt.candidates if status.volume(c.volume) is None):
        yield Evidence("status.volumes", f"{volume} is of attempt {attempt.number}, and not on record")


def _is_lineage(generations: list[int]) -> bool:
    """Whether each was given away after the one before it."""
    return generations == sorted({*generations})


def _of_services(context: ReadOnlyContext) -> Iterator[Evidence]:
    """Nodes on record that are an open service which is not the one on record."""
    own, known = context.status.service_nodes(), context.status.service.public_key
    if known is None:
        return
    said = (context.answers(record) for record in own)
    keys = {a.network.service_key for a in said if a is not None and a.network is not None} - {known}
    for key in sorted(keys):
        observed = view_service(context, key, own)
        if observed.is_open():
            yield Evidence(
                f"nodes {', '.join(sorted(observed.answers))}",
                f"they serve as service {key[:8]}; on record is {known[:8]}",
            )


def _of_transaction_ids(status: NetworkStatus) -> Iterator[Evidence]:
    for where, tx_id in _recorded_transaction_ids(status):
        if isinstance(tx_id, MalformedTxID):
            yield Evidence(where, f"{tx_id.text[:40]!r} is no transaction id (view.seqno)")


def _recorded_transaction_ids(status: NetworkStatus) -> Iterator[tuple[str, TxID | None]]:
    """All that the status has, by their paths."""
    mark, attempt = status.high_water_mark, status.attempt
    yield "status.highWaterMark.txID", mark.tx_id if mark is not None else None
    if attempt is not None:
        yield "status.attempt.baseHighWaterMark", attempt.base_high_water_mark
        yield "status.attempt.winner.txID", attempt.winner.tx_id if attempt.winner is not None else None
        for candidate in attempt.candidates:
            where, read = f"status.attempt.candidates[{candidate.volume}]", candidate.survey
            yield f"{where}.txID", candidate.tx_id
            yield f"{where}.survey.lastSigned", read.last_signed if read is not None else None
        yield "status.attempt.stuckAt", attempt.stuck_at
    for prior in status.prior_networks:
        yield f"status.priorNetworks[{prior.attempt}].baseHighWaterMark", prior.base_high_water_mark


# Numbers


def _next_node(status: NetworkStatus) -> int:
    """The next node's number as the status had it when it was found to be out of date."""
    outdated = status.outdated
    return outdated.next_node if outdated is not None else status.counters.next_node


def _next_volume(status: NetworkStatus) -> int:
    outdated = status.outdated
    return outdated.next_volume if outdated is not None else status.counters.next_volume


def _next_generation(status: NetworkStatus, volume: VolumeRecord) -> int:
    outdated = status.outdated
    known = outdated.next_generations.get(volume.name) if outdated is not None else None
    return known if known is not None else volume.next_generation


# What `stage` has found


def foreign_claims(context: ReadOnlyContext, volume: VolumeRecord) -> list[ClaimedGeneration]:
    """Generations of a volume that `stage` has found to be claimed by nodes which the status does not know."""
    known = list(volume.claimed)
    for record in context.status.nodes_on_volume(volume.name):
        pod = context.pod(record)
        for claimed in read_claims(pod.stage.terminated) if pod is not None else ():
            if _is_unknown(context.status, record, volume, claimed) and claimed not in known:
                known.append(claimed)
    return sorted(known, key=lambda it: it.generation)


def read_claims(terminated: Terminated | None) -> list[ClaimedGeneration]:
    """The claims of others that `stage` has found to be at or above its plan's; none where it has not ended so."""
    if terminated is None or terminated.exit_code != ExitCode.OUTDATED:
        return []
    report = parse_report(terminated.message)
    return [_claimed(claim) for claim in report.claims] if report is not None else []


def _claimed(found: GenerationClaim) -> ClaimedGeneration:
    recoveries = found.recovery_count
    if recoveries is not None and found.command == Command.RECOVER:
        recoveries += 1
    return ClaimedGeneration(generation=found.generation, node=found.node, recoveries=recoveries)


def _is_unknown(status: NetworkStatus, record: NodeRecord, volume: VolumeRecord, claimed: ClaimedGeneration) -> bool:
    """Whether this status knows nothing of a claim: each generation is given to one node, once."""
    if any(
        other.generation == claimed.generation and other.name == claimed.node and other is not record
        for other in status.nodes_on_volume(volume.name)
    ):
        return False
    return claimed.generation == record.generation or claimed.generation >= _next_generation(status, volume)


def is_newer_than(context: ReadOnlyContext, recoveries: int, key: str) -> bool:
    """Whether anything found may be of a later service than the one with this key, after so many recoveries."""
    identity = context.observation.identity
    if identity is not None:
        if identity.recovery_count > recoveries:
            return True
        if identity.recovery_count == recoveries and identity.fingerprint not in (None, key):
            return True
    claimed = [it for volume in context.status.volumes for it in volume.claimed]
    return any(it.recoveries is None or it.recoveries > recoveries for it in claimed)
