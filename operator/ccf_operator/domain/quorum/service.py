"""Tracks the certificate, configuration and high-water mark of the open service from its nodes' answers.

Only nodes that present the recorded service key count (CCF facts §0.4, §8.8). Candidates never count, because a
recovered service has a different key, which is recorded only when the attempt succeeds.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Configuration, HighWaterMark, ServiceStatus
from ccf_operator.api.spec import ServiceIdentity
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import Ack, ConsensusConfig, ConsensusDetails, NodeAnswers
from ccf_operator.ccf.states import MembershipState, ServiceState, StartupState
from ccf_operator.ccf.versions.upgrades import updated_versions
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ownership import UnrecordedNodes, classify_unrecorded
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.quorum.quorum_loss import NodeIds, Testimony, agreed_primary, majority
from ccf_operator.model.txid import TxID

MARK_INTERVAL = timedelta(seconds=5)
"""The minimum time between updates of a healthy service's high-water mark. A busy service commits constantly."""
REPLICATION = timedelta(seconds=2)
"""How long a healthy node may take to learn of a commit."""
CONFIRMATIONS_PER_RPO = 10
"""How many times the mark is confirmed within the RPO of a standing approval. Each time writes the status."""

RECENT_ACK_MS = 5_000
"""How recent a node's acknowledgement must be to show that the node is in contact with the primary."""


@dataclass(frozen=True)
class ServiceView:
    """The combined answers of the nodes that present one service key.

    `answers` holds the answers by node name. `primary` is the name of the node that a majority of every active
    configuration reports as primary, or None. The operator cannot query foreign nodes, so their acknowledgements count
    as such reports. `foreign_followers` holds the IDs of those that the primary has recently heard from.
    """

    key: str
    answers: Mapping[str, NodeAnswers]
    primary: str | None
    configs: tuple[ConsensusConfig, ...] = ()
    foreign_followers: frozenset[str] = frozenset()

    @property
    def trusted(self) -> frozenset[str]:
        """The node IDs in the newest configuration, which may be uncommitted. It is empty if none is known."""
        return self.configs[-1].nodes if self.configs else frozenset()

    @property
    def leader(self) -> NodeAnswers | None:
        """The answers of the agreed primary."""
        return self.answers.get(self.primary) if self.primary is not None else None

    def ack_of(self, node: str | None) -> Ack | None:
        """Return the last acknowledgement that the primary has received from another node, if it reports one."""
        leader = self.leader
        if leader is None or leader.consensus is None or node is None or node == leader.node_id:
            return None
        return leader.consensus.acks.get(node)

    def testimonies(self) -> tuple[Testimony, ...]:
        """Return each node's evidence for or against a quorum loss."""
        return tuple(
            Testimony(
                node_id=a.node_id,
                configurations=tuple(config.nodes for config in a.consensus.configs),
                primary=a.consensus.primary_id,
            )
            for a in self.answers.values()
            if a.consensus is not None and a.node_id is not None and a.consensus.membership != MembershipState.RETIRED
        )

    def commit(self) -> TxID | None:
        """Return the greatest committed TxID that any node reports."""
        return max((a.commit for a in self.answers.values() if a.commit is not None), default=None)

    def is_open(self) -> bool:
        """Return whether a quorum of every active configuration reports an open service and a ready application.

        `service_status` alone is not enough, because it is a local, uncommitted read (CCF facts §8.8). The operator
        cannot query foreign followers. They count once another node is ready, which shows that the opening committed.
        """
        if self.primary is None or not self.configs:
            return False
        serving = {
            a.node_id
            for a in self.answers.values()
            if a.ready_app and a.network is not None and a.network.service_status == ServiceState.OPEN
        }
        return bool(serving) and self.is_quorum(serving | self.foreign_followers)

    def is_quorum(self, nodes: Set[str | None]) -> bool:
        """Return whether these node IDs include a majority of every active configuration."""
        return all(len(config.nodes & nodes) >= majority(len(config.nodes)) for config in self.configs)


def view_service(context: ReadOnlyContext, key: str | None, records: Iterable[NodeRecord]) -> ServiceView:
    """Return the view of the service with this key from the answers of the given nodes.

    Within a reconcile, the view is recomputed only if the key or the nodes change. That happens when the status is
    corrected, a termination is recorded, or a decision is applied.
    """
    answered = []
    for record in records:
        answers = context.answers(record)
        if answers is not None and answers.network is not None and key and answers.network.service_key == key:
            answered.append(record.name)
    return context.compute_once(_view, key or "", tuple(answered))


def _view(observation: Observation, key: str, nodes: tuple[str, ...]) -> ServiceView:
    """Build the view from `nodes`, the names of the service's nodes that responded."""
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
        foreign = _foreign_followers(observation, consensus, answered.values())
        all_opinions = {**dict.fromkeys(foreign, opinions[answers.node_id]), **opinions}
        if agreed_primary([config.nodes for config in consensus.configs], all_opinions) == answers.node_id:
            return ServiceView(key, answered, name, consensus.configs, foreign)
    return ServiceView(key, answered, None)


def recently_heard(primary: ConsensusDetails) -> list[str]:
    """Return the IDs of the nodes that have recently replied to this primary's entries. A rejection also counts.

    CCF resets the time of every acknowledgement when a node becomes the primary, but it also resets the seqno to zero.
    """
    return [node for node, ack in primary.acks.items() if ack.seqno > 0 and ack.last_received_ms < RECENT_ACK_MS]


def _foreign_followers(observation: Observation, primary: ConsensusDetails, answers: Iterable[NodeAnswers]) -> NodeIds:
    """Return the foreign nodes that this primary has recently heard from."""
    heard = recently_heard(primary)
    return frozenset(classify_unrecorded(observation.status, observation.name, observation.uid, heard, answers).foreign)


def unrecorded_nodes(context: ReadOnlyContext, observed: ServiceView) -> UnrecordedNodes:
    """Classify the trusted nodes that have no record. Without a primary, use the recorded configuration."""
    known = context.status.configuration
    trusted = observed.trusted or (known.nodes if known is not None else ())
    return classify_unrecorded(context.status, context.name, context.uid, trusted, observed.answers.values())


def view_recorded_service(context: ReadOnlyContext) -> ServiceView:
    """Return the view of the service in the status from the answers of its own nodes."""
    return view_service(context, context.status.service.public_key, context.status.service_nodes())


def updated_service(context: ReadOnlyContext, observed: ServiceView) -> ServiceStatus:
    """Return the service record with the certificate, status, versions and opening that the primary reports."""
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
    """Return the known CCF versions of the nodes in all active configurations."""
    trusted = frozenset[str]().union(*(config.nodes for config in observed.configs))
    versions = (version_or_none(record.ccf_version) for record in nodes if record.node_id in trusted)
    return {version for version in versions if version is not None}


def updated_configuration(current: Configuration | None, observed: ServiceView, now: datetime) -> Configuration | None:
    """Return the last committed configuration, with the pending ones that may have replaced it.

    An agreed primary reports both. Without one, add every configuration that any node reports, and remove none.
    """
    known = current if current is not None and current.service == observed.key else None
    if observed.primary is not None and observed.configs:
        return _as_configuration(known, observed.configs, observed.key, now)
    if known is None:
        return current
    reported = {
        (config.seqno, tuple(sorted(config.nodes)))
        for answers in observed.answers.values()
        if answers.consensus is not None
        for config in answers.consensus.configs
    }
    pending = [list(p) for p in known.pending]
    for seqno, nodes in sorted(reported):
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
    """Return the greatest TxID that was seen committed since the service opened.

    For a healthy service, the mark advances at most once per `MARK_INTERVAL`, and whenever it is confirmed.
    """
    mark, commit, due = context.status.high_water_mark, observed.commit(), next_confirmation(context)
    if due is not None and context.now >= due and shows_latest_commit(observed):
        mark = raised_high_water_mark(context, observed)
        answered_at = context.now - context.observation.answer_age
        return mark.model_copy(update={"confirmed_at": answered_at}) if mark is not None else None
    if mark is not None and commit is not None and mark.service == context.status.service.public_key:
        healthy = observed.primary is not None and mark.tx_id.view == commit.view
        if healthy and context.now - mark.seen_at < MARK_INTERVAL:
            return mark
    return raised_high_water_mark(context, observed)


def next_confirmation(context: ReadOnlyContext) -> datetime | None:
    """Return when the operator must confirm that the high-water mark is current, or None if nothing relies on that.

    A standing approval measures the possible loss from the last confirmation. The status must hold a recent one even if
    the service commits nothing, because the operator can fail together with the nodes.
    """
    standing, mark = context.spec.recovery.standing_approval, context.status.high_water_mark
    if standing is None or standing.out_of_service is None:
        return None
    if mark is None or mark.confirmed_at is None or mark.confirmed_at > context.now:
        return context.now
    interval = max(MARK_INTERVAL, standing.out_of_service.rpo / CONFIRMATIONS_PER_RPO)
    return mark.confirmed_at + context.observation.answer_age + interval


def shows_latest_commit(observed: ServiceView) -> bool:
    """Return whether the observed commit includes every transaction that was committed before the nodes answered.

    Only a primary with a quorum knows that, and only after it has committed in its own view. Any other node can lag.
    """
    leader = observed.leader
    if leader is None or leader.consensus is None or leader.commit is None:
        return False
    return leader.commit.view == leader.consensus.view


def raised_high_water_mark(context: ReadOnlyContext, observed: ServiceView) -> HighWaterMark | None:
    """Return the high-water mark, raised immediately to the latest observed commit.

    Commits seen between reconciles count too, because the nodes that reported them may have terminated since.
    """
    service, mark = context.status.service, context.status.high_water_mark
    commits = (observed.commit(), committed_before(context))
    commit = max((tx_id for tx_id in commits if tx_id is not None), default=None)
    if service.opened_at is None or commit is None or service.public_key is None:
        return mark
    if mark is None or mark.service != service.public_key:
        return HighWaterMark(tx_id=commit, service=service.public_key, seen_at=context.now)
    return mark if mark.tx_id >= commit else mark.model_copy(update={"tx_id": commit, "seen_at": context.now})


def committed_before(context: ReadOnlyContext) -> TxID | None:
    """Return the greatest committed TxID that the service's nodes reported since the previous reconcile."""
    reported = context.observation.committed
    return reported.tx_id if reported is not None and reported.service == context.status.service.public_key else None


def id_or_name(record: NodeRecord) -> str:
    """Return a node's ID, or its name until the ID is known. A name never equals an ID, which is hexadecimal."""
    return record.node_id or record.name


def possibly_trusted(
    context: ReadOnlyContext, observed: ServiceView, known: Set[str], joiners: Iterable[NodeRecord]
) -> NodeIds:
    """Return the running joiners that the members may have trusted without the operator seeing it.

    `known` holds the nodes of the configurations that the operator has seen. The result is either all running joiners
    outside `known`, or none of them. It is empty if every node in `known` has answered or terminated, every joiner
    reports that it is pending, and no node lists a joiner in a configuration.

    That check is enough because an unseen configuration is active only if a majority has it in its ledger. If a
    majority can still form, at least one running node would therefore report that configuration.
    """
    living = [r for r in joiners if may_be_running(r) and r.node_id not in known and may_have_run(r, context.pod(r))]
    ids = frozenset(id_or_name(r) for r in living)
    named = any(ids & nodes for testimony in observed.testimonies() for nodes in testimony.configurations)
    all_accounted_for = all(_has_answered_or_terminated(context.status, observed, node) for node in known)
    all_answer = all_accounted_for and all(is_pending(context, r) for r in living)
    return frozenset() if all_answer and not named else ids


def may_have_run(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node's pod was created and may have been scheduled."""
    return record.pod_uid is not None and (pod is None or pod.machine is not None)


def _has_answered_or_terminated(status: NetworkStatus, observed: ServiceView, node: str) -> bool:
    record = status.by_node_id(node) or status.node(node)
    if record is None or record.ended is not None:
        return record is not None
    answers = observed.answers.get(record.name)
    return answers is not None and answers.consensus is not None


def is_pending(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner reports in this reconcile that it is still waiting to be trusted."""
    return context.startup_state(record) == StartupState.PENDING


def terminated_nodes(nodes: list[NodeRecord]) -> NodeIds:
    """Return the IDs of the nodes that have provably terminated."""
    return frozenset(id_or_name(record) for record in nodes if not may_be_running(record))


def previous_certificate(service: ServiceStatus, observed: ServiceView) -> str | None:
    """Return the previous service certificate. If none is recorded, use the one that the primary reports."""
    known, leader = service.previous_certificate, observed.leader
    if service.opened_at is None or known is not None or leader is None or leader.network is None:
        return known
    return leader.previous_identity if observed.key == service.public_key and leader.network.recovery_count else None


def is_overlap_over(service: ServiceStatus, service_identity_spec: ServiceIdentity, now: datetime) -> bool:
    """Return whether the time in which clients should also trust the previous service certificate has passed.

    That time is `spec.serviceIdentity.overlap`, counted from the opening of the recovered service. If the field is not
    set, there is no such time.
    """
    overlap = service_identity_spec.overlap
    if service.previous_certificate is None:
        return False
    if not overlap:
        return True
    return service.opened_at is not None and now - service.opened_at >= overlap
