"""Collects and validates everything that is needed to render the objects of one node."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import Command, NodeRecord, TerminationEvidence
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.settings import version_problem
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.contract.stage_plan import FreshSnapshot, RecoveredLedger
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.membership.ledger_history import file_sources, may_fetch_snapshot
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.domain.recovery.joiner_ledgers import recovered_ledger
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.model import names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.network_policy import OperatorPods


@dataclass(frozen=True)
class Platform:
    """The settings of the operator's own installation that affect rendering."""

    stage_image: str
    """The operator's image, which also contains `stage`."""
    cluster_domain: str = "cluster.local"
    """The cluster's DNS domain."""
    operator_pods: OperatorPods | None = None
    """The only pods that may use the nodes' operator interface. If it is None, no NetworkPolicy is created."""
    ipv6_first: bool = False
    """Whether the primary address of a pod is an IPv6 address."""


@dataclass(frozen=True)
class NodeOrder:
    """All the inputs for rendering the objects of one node."""

    platform: Platform
    network: NetworkRef
    spec: EffectiveSpec
    """The spec from when the node was planned. The network's current spec may differ."""
    record: NodeRecord
    lineage: tuple[int, ...]
    """The generations that a `Recover` node reads. It is empty for other nodes."""
    recovery_count: int
    """The recovery count of the service that the node starts from."""
    configuration: tuple[str, ...]
    """The CCF node IDs in the last known consensus configuration."""
    inputs: SpecReferences
    possibly_opened: tuple[int, ...] = ()
    """The generations of failed attempts on a `Recover` node's volume, which `stage` must also inspect."""
    former: tuple[NodeRecord, ...] = ()
    """The earlier nodes whose termination no kubelet has reported.

    A `Recover` node starts only if none of them still writes to the volume or responds to a connection.
    """

    history_token: str = ""
    """The token with which a joiner and the sender of its ledger history authenticate each other."""
    snapshot_sources: tuple[str, ...] = ()
    """`host:port` of the nodes that a joiner may fetch a snapshot from."""
    fresh_snapshot: FreshSnapshot | None = None
    chunk_sources: tuple[str, ...] = ()
    """The addresses of the nodes to fetch ledger files from, for a backfill or up to a fresh snapshot.

    The node through which this node joins is last, because it is the busiest.
    """
    recovered: RecoveredLedger | None = None
    """For a joiner of a recovery, the ledger on its volume that it can copy entries from."""

    ccf_version: CCFVersion | None = None
    """The CCF version in the node's image, or None if it is unknown."""
    peer_versions: frozenset[CCFVersion] = frozenset()
    """The CCF versions of the other live nodes."""
    peer_suffixes: frozenset[str | None] = frozenset()
    """The DNS suffixes of the live nodes."""
    fills_vacancy: bool = False
    """Whether the node joins a service that has fewer healthy nodes than the spec requests."""

    @property
    def hands_over(self) -> bool:
        """Whether the node, if it is the primary, hands over to a successor when it is asked to stop.

        A candidate never does. That request crashes CCF while it reads the ledger (CCF facts §14.6), which would look
        like ledger damage.
        """
        wanted = self.spec.ignore_first_sigterm and self.record.command is not Command.RECOVER
        return wanted and supports(self.version, Capability.HANDOVER_ON_STOP)

    @property
    def is_synchronous(self) -> bool:
        """Whether each of the node's writes waits for the disk. That cannot work in a confidential pod."""
        return self.spec.durability is Durability.SYNCHRONOUS and not self.spec.is_confidential

    @property
    def host(self) -> str:
        """The DNS name that the node publishes."""
        network, domain = self.network, self.platform.cluster_domain
        return names.host(self.record.name, network.name, network.namespace, domain, self.record.dns_suffix)

    @property
    def node_domains(self) -> set[str]:
        """The DNS domains of the nodes that this node may contact. A redirect can lead to any of them."""
        network, suffixes = self.network, {self.record.dns_suffix, *self.peer_suffixes}
        return names.published_domains(network.name, network.namespace, self.platform.cluster_domain, suffixes)

    @property
    def security_policy(self) -> str | None:
        """The text of the node's security policy, or None if it has none or the text is not available."""
        return self.inputs.policy.texts.get(self.spec.host_data or "")

    @property
    def version(self) -> CCFVersion:
        """The CCF version to render the objects for."""
        return self.ccf_version if self.ccf_version is not None else ASSUMED


class NotRenderable(ValueError):
    """An object cannot be rendered, because required data is missing or the planned inputs no longer exist."""


def order(
    platform: Platform,
    network: NetworkRef,
    spec: EffectiveSpec,
    status: NetworkStatus,
    inputs: SpecReferences,
    node: str,
    history_token: str = "",
) -> NodeOrder:
    """Return the rendering inputs for the named node from the status that planned it. Raises NotRenderable."""
    record = status.node(node)
    if record is None:
        raise NotRenderable(f"Node {node} is not in the status.")
    _check_command(record, inputs)
    planned = _planned_spec(spec, inputs, record, status)
    if record.image is not None and record.stage_image is not None:
        platform = replace(platform, stage_image=record.stage_image)
    version = version_or_none(record.image_version or planned.ccf_version)
    if problem := version_problem(planned, version):
        raise NotRenderable(problem)
    common = NodeOrder(
        platform=platform,
        network=network,
        spec=planned,
        record=record,
        lineage=(),
        recovery_count=status.service.recovery_count,
        configuration=tuple(status.configuration.nodes) if status.configuration else (),
        inputs=inputs,
        history_token=history_token,
        ccf_version=version,
        peer_versions=frozenset(
            (version if one.image == record.image else None) or _reported_version(one)
            for one in status.current_nodes()
            if one is not record
        ),
        peer_suffixes=status.dns_suffixes(),
    )
    match record.command:
        case Command.START:
            return common
        case Command.JOIN:
            return _for_joiner(common, status, wanted_nodes=spec.nodes)
        case Command.RECOVER:
            return _for_candidate(common, status)


def _check_command(record: NodeRecord, inputs: SpecReferences) -> None:
    """Raise NotRenderable if something is missing that the node's command needs."""
    node = record.name
    if record.command is not Command.START and not record.service_certificate:
        raise NotRenderable(
            f"Node {node} cannot {record.command.value.lower()} the service because the service certificate is missing."
        )
    if record.command is Command.JOIN and not record.join_address:
        raise NotRenderable(f"Node {node} cannot join because it has no target address.")
    if record.command is Command.START and (inputs.problems or not inputs.members or not inputs.constitution):
        problems = " ".join(inputs.problems) or "The members or the constitution are missing."
        raise NotRenderable(f"Node {node} cannot start a service. {problems}")


def _planned_spec(
    spec: EffectiveSpec, inputs: SpecReferences, record: NodeRecord, status: NetworkStatus
) -> EffectiveSpec:
    """Return the spec with which the node was planned. Raises NotRenderable."""
    node = record.name
    planned = spec_of_node(spec, inputs, record, status.current_revision)
    if planned is None:
        raise NotRenderable(f"Node {node} cannot be created, because the spec changed after the node was planned.")
    if planned.is_confidential and planned.host_data not in inputs.policy.texts:
        raise NotRenderable(f"The security policy of node {node} is not available. {inputs.policy.problem}".rstrip())
    return planned


def _for_joiner(common: NodeOrder, status: NetworkStatus, wanted_nodes: int) -> NodeOrder:
    record = common.record
    sources = file_sources(status, record)
    fresh = _fresh_snapshot(status, record)
    chunk_sources = reversed(sources) if record.backfill is not None or fresh is not None else ()
    with_chunks = (one for one in chunk_sources if supports(_reported_version(one), Capability.LEDGER_CHUNKS))
    healthy = sum(peer.unhealthy is None and peer.absence is None for peer in status.joined_nodes())
    return replace(
        common,
        snapshot_sources=tuple(map(_file_server_address, sources)) if may_fetch_snapshot(status, record) else (),
        fresh_snapshot=fresh,
        chunk_sources=tuple(map(_file_server_address, with_chunks)),
        fills_vacancy=healthy < wanted_nodes,
        recovered=recovered_ledger(status, record),
    )


def _fresh_snapshot(status: NetworkStatus, joiner: NodeRecord) -> FreshSnapshot | None:
    seqno = joiner.history.fresh_snapshot if joiner.history is not None else None
    target = status.node(joiner.join_target or "")
    if seqno is None or target is None or target.pod_ip is None:
        return None
    return FreshSnapshot(seqno, _file_server_address(target))


def _for_candidate(common: NodeOrder, status: NetworkStatus) -> NodeOrder:
    record, attempt = common.record, status.attempt
    candidate = attempt.candidate_of(record.name) if attempt else None
    if attempt is None or candidate is None or not candidate.lineage:
        raise NotRenderable(
            f"Node {record.name} is not a candidate of the current attempt, or it has no ledger to recover."
        )
    return replace(
        common,
        lineage=tuple(candidate.lineage),
        possibly_opened=tuple(candidate.possibly_opened),
        former=tuple(one for one in status.nodes if one.attempt != record.attempt and _may_still_write(one)),
        configuration=tuple(attempt.configuration),
        recovery_count=attempt.base_recovery_count,
    )


def _file_server_address(record: NodeRecord) -> str:
    """Return the `ip:port` address at which a node serves snapshots and ledger files.

    The address uses the IP, because DNS may not resolve the name of a new or terminating pod.
    """
    return names.authority(record.pod_ip or "", record.join_port or names.OPERATOR_PORT)


def _reported_version(record: NodeRecord) -> CCFVersion:
    """Return the version that the node or its image reported. If neither is known, assume an old version."""
    return version_or_none(record.ccf_version) or version_or_none(record.image_version) or ASSUMED


def _may_still_write(record: NodeRecord) -> bool:
    """Return whether a node that counts as terminated could still be running, and can be contacted to check that.

    It could be running if its termination was inferred or declared, and not reported by a kubelet. Contacting it
    requires its node ID and its IP address.
    """
    ended = record.ended
    inferred = ended is not None and ended.evidence is not TerminationEvidence.CONTAINER_TERMINATED
    return inferred and record.node_id is not None and record.pod_ip is not None
