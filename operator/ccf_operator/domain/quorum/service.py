"""What is known of the open service, kept while it is healthy: certificate, configuration, high-water mark.

Only nodes that show the known service key are believed, never candidates (CCF facts §0.4, §8.8): the service a
recovery makes has another key until the attempt has succeeded.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import Configuration, HighWaterMark, ServiceStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import ConsensusConfig, NodeAnswers
from ccf_operator.ccf.states import LeadershipState, MembershipState, ServiceState, StartupState
from ccf_operator.ccf.versions.ledger_versions import updated_versions
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.quorum.quorum_loss import NodeIds, Testimony, agreed_primary, majority
from ccf_operator.model.txid import TxID

MARK_INTERVAL = timedelta(seconds=5)
"""Least time between two writes of the high-water mark of a service that is well: a busy one commits all the time."""


@dataclass(frozen=True)
class ServiceView:
    """What the nodes of one service (by its key) say together.

    `answers` maps the names of its nodes that answered to their answers; `primary` is the name of the node that a
    majority of every active configuration agrees on, None if there is none.
    """

    key: str
    answers: Mapping[str, NodeAnswers]
    primary: str | None
    configs: tuple[ConsensusConfig, ...] = ()

    @property
    def trusted(self) -> frozenset[str]:
        """CCF ids of the nodes of the newest configuration, which need not be committed; none where none is seen."""
        return self.configs[-1].nodes if self.configs else frozenset()

    @property
    def leader(self) -> NodeAnswers | None:
        """What the agreed primary said."""
        return self.answers.get(self.primary) if self.primary is not None else None

    def testimonies(self) -> tuple[Testimony, ...]:
        """What each of its nodes can say for or against a loss of quorum."""
        return tuple(
            Testimony(
                node_id=a.node_id,
                configurations=tuple(config.nodes for config in a.consensus.configs),
                primary=a.consensus.primary_id,
                leads=a.consensus.leadership == LeadershipState.LEADER,
            )
            for a in self.answers.values()
            if a.consensus is not None and a.node_id is not None and a.consensus.membership != MembershipState.RETIRED
        )

    def commit(self) -> TxID | None:
        """The greatest committed TxID that one of its nodes knows."""
        return max((a.commit for a in self.answers.values() if a.commit is not None), default=None)

    def is_open(self) -> bool:
        """Open on a quorum of every active configuration: the application answers, and the service says so.

        `service_status` alone is a local, uncommitted read (CCF facts §8.8).
        """
        if self.primary is None or not self.configs:
            return False
        serving = {
            a.node_id
            for a in self.answers.values()
            if a.ready_app and a.network is not None and a.network.service_status == ServiceState.OPEN
        }
        return all(len(config.nodes & serving) >= majority(len(config.nodes)) for config in self.configs)


def view_service(context: ReadOnlyContext, key: str | None, records: Iterable[NodeRecord]) -> ServiceView:
    """The service with this key, as the given nodes show it.

    It is made anew in a pass only where another key or other nodes are meant by then: the status that says so is
    corrected, nodes turn out to have ended, and people decide.
    """
    answered = []
    for record in records:
        answers = context.answers(record)
        if answers is not None and answers.network is not None and key and answers.network.service_key == key:
            answered.append(record.name)
    return context.compute_once(_view, key or "", tuple(answered))


def _view(observation: Observation, key: str, nodes: tuple[str, ...]) -> ServiceView:
    """`nodes` are the names of those of the service that have answered."""
    answered = {name: observation.answers[name] for name in nodes}
    opinions = {
        a.node_id: (a.consensus.primary_id, a.consensus.view)
        for a in answered.values()
        if a.consensus is not None and a.node_id is not None
    }
    for name, answers in answered.items():
        consensus = answers.consensus
        if consensus is None or answers.node_id is None or consensus.primary_id != answers.node_id:
            continue
        if agreed_primary([config.nodes for config in consensus.configs], opinions) == answers.node_id:
            return ServiceView(key, answered, name, consensus.configs)
    return ServiceView(key, answered, None)


def view_recorded_service(context: ReadOnlyContext) -> ServiceView:
    """The service on record, as its own nodes show it."""
    return view_service(context, context.status.service.public_key, context.status.service_nodes())


def updated_service(context: ReadOnlyContext, observed: ServiceView) -> ServiceStatus:
    """What is known of the service, with what it shows: its certificate after a renewal, its status, its opening."""
    service, leader = context.status.service, observed.leader
    if leader is None or leader.network is None:
        return service
    status, opened_at = service.status, service.opened_at
    if opened_at is None:
        status, opened_at = leader.network.service_status, context.now if observed.is_open() else None
    elif leader.network.service_status == ServiceState.OPEN:
        status = ServiceState.OPEN.value
    trusted_versions = _trusted_versions(context.status.nodes, observed)
    return service.model_copy(
        update={
            "certificate": leader.network.service_certificate,
            "recovery_count": leader.network.recovery_count,
            "create_tx_id": leader.network.create_tx_id or service.create_tx_id,
            "versions": updated_versions(service.versions, trusted_versions, observed.commit()),
            "status": status,
            "opened_at": opened_at,
        }
    )


def _trusted_versions(nodes: list[NodeRecord], observed: ServiceView) -> set[CCFVersion]:
    """The versions of the nodes of every active configuration, as far as these have ever told them."""
    trusted = frozenset[str]().union(*(config.nodes for config in observed.configs))
    versions = (version_or_none(record.ccf_version) for record in nodes if record.node_id in trusted)
    return {version for version in versions if version is not None}


def updated_configuration(current: Configuration | None, observed: ServiceView, now: datetime) -> Configuration | None:
    """The last committed configuration, and those that may have replaced it.

    An agreed primary knows both; without one, whatever any node has heard of is added, and nothing forgotten.
    """
    known = current if current is not None and current.service == observed.key else None
    if observed.primary is not None and observed.configs:
        return _as_configuration(known, observed.configs, observed.key, now)
    if known is None:
        return current
    heard = {
        (config.seqno, tuple(sorted(config.nodes)))
        for answers in observed.answers.values()
        if answers.consensus is not None
        for config in answers.consensus.configs
    }
    pending = [list(p) for p in known.pending]
    for seqno, nodes in sorted(heard):
        if seqno > known.seqno and list(nodes) != known.nodes and list(nodes) not in pending:
            pending.append(list(nodes))
    return known.model_copy(update={"pending": pending})


def _as_configuration(
    known: Configuration | None, configs: tuple[ConsensusConfig, ...], key: str, now: datetime
) -> Configuration:
    committed, *pending = sorted(configs, key=lambda config: config.seqno)
    if known is not None and known.seqno > committed.seqno:
        return known
    same = known is not None and known.seqno == committed.seqno and set(known.nodes) == committed.nodes
    return Configuration(
        seqno=committed.seqno,
        nodes=sorted(committed.nodes),
        pending=[sorted(config.nodes) for config in pending],
        service=key,
        seen_at=known.seen_at if known is not None and same else now,
    )


def updated_high_water_mark(context: ReadOnlyContext, observed: ServiceView) -> HighWaterMark | None:
    """The greatest TxID that was seen committed, once the service has been seen open; of a healthy one not at every
    pass."""
    mark, commit = context.status.high_water_mark, observed.commit()
    if mark is not None and commit is not None and mark.service == context.status.service.public_key:
        healthy = observed.primary is not None and mark.tx_id.view == commit.view
        if healthy and context.now - mark.seen_at < MARK_INTERVAL:
            return mark
    return raised_high_water_mark(context, observed)


def raised_high_water_mark(context: ReadOnlyContext, observed: ServiceView) -> HighWaterMark | None:
    """The same, with what is seen committed now, and what was since the last pass: its witnesses may have ended."""
    service, mark = context.status.service, context.status.high_water_mark
    commits = (observed.commit(), committed_before(context))
    commit = max((tx_id for tx_id in commits if tx_id is not None), default=None)
    if service.opened_at is None or commit is None or service.public_key is None:
        return mark
    if mark is not None and mark.service == service.public_key and mark.tx_id >= commit:
        return mark
    return HighWaterMark(tx_id=commit, service=service.public_key, seen_at=context.now)


def committed_before(context: ReadOnlyContext) -> TxID | None:
    """The greatest TxID that nodes of the service have said to be committed between this pass and the last."""
    heard = context.observation.committed
    return heard.tx_id if heard is not None and heard.service == context.status.service.public_key else None


def updated_volumes(status: NetworkStatus) -> list[VolumeRecord]:
    """The volumes, with the generations that hold the ledger: of a node that is part of the open service, or may be.

    The generation a joiner writes is a whole copy; a winner's is whole only with its ancestors. What a node of a
    configuration that is under way has acknowledged may be committed by that.
    """
    service, known = status.service, status.configuration
    if service.opened_at is None or known is None:
        return status.volumes
    trusted = set(known.nodes).union(*known.pending)
    return [_with_ledger(status, volume, trusted) for volume in status.volumes]


def _with_ledger(status: NetworkStatus, volume: VolumeRecord, trusted: Set[str]) -> VolumeRecord:
    key = status.service.public_key
    for record in status.nodes_on_volume(volume.name):
        if record.node_id not in trusted or record.generation <= max(volume.lineage, default=-1):
            continue
        holds_a_copy = bool(volume.lineage) and volume.service == key
        if record.command is Command.RECOVER or (holds_a_copy and record.joined_at is None):
            continue
        volume = volume.model_copy(update={"lineage": [record.generation], "service": key})
    return volume


def id_or_name(record: NodeRecord) -> str:
    """What stands for a node in a set of node ids: its name until its id is known. No name is an id, which is hex."""
    return record.node_id or record.name


def possibly_trusted(
    context: ReadOnlyContext, observed: ServiceView, known: Set[str], joiners: Iterable[NodeRecord]
) -> NodeIds:
    """Living joiners that may be part of a configuration that nobody has told of yet.

    `known` are the nodes of the configurations that were told of. One that was not told of is in force only if a
    majority of it has it in its ledger, and then one that lives does, as long as a majority of it could still form. So
    where all of them that live answer, in this very pass, and none names a joiner, no joiner is part of any.
    """
    living = [r for r in joiners if may_be_running(r) and r.node_id not in known and may_have_run(r, context.pod(r))]
    ids = frozenset(id_or_name(r) for r in living)
    named = any(ids & nodes for testimony in observed.testimonies() for nodes in testimony.configurations)
    all_testified = all(_has_testified(context.status, observed, node) for node in known)
    all_answer = all_testified and all(is_pending(context, r) for r in living)
    return frozenset() if all_answer and not named else ids


def may_have_run(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node's pod was created and may have been scheduled."""
    return record.pod_uid is not None and (pod is None or pod.machine is not None)


def _has_testified(status: NetworkStatus, observed: ServiceView, node: str) -> bool:
    record = status.by_node_id(node) or status.node(node)
    if record is None or record.ended is not None:
        return record is not None
    answers = observed.answers.get(record.name)
    return answers is not None and answers.consensus is not None


def is_pending(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner says in this pass that it still waits to be let in."""
    return context.startup_state(record) == StartupState.PENDING


def terminated_nodes(nodes: list[NodeRecord]) -> NodeIds:
    """Ids of the nodes that have provably ended."""
    return frozenset(id_or_name(record) for record in nodes if not may_be_running(record))
