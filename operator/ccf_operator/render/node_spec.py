"""What is to be known of one node before its objects can be rendered."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ccf_operator.api.node_status import Command, EndEvidence, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import ASSUMED, support
from ccf_operator.ccf.versions.settings import unsupported_settings
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.membership.ledger_history import file_sources, may_fetch_snapshot
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.model import names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.network_policy import OperatorPods


@dataclass(frozen=True)
class Platform:
    """What the operator knows about where it runs."""

    stage_image: str
    """Image of the operator, which also holds `stage`."""
    cluster_domain: str = "cluster.local"
    """The cluster's DNS domain."""
    operator_pods: OperatorPods | None = None
    """Who alone may use the nodes' operator interface; None: no network policy says so."""


@dataclass(frozen=True)
class NodeOrder:
    """One node, as decided: all that its objects are rendered from."""

    platform: Platform
    network: NetworkRef
    spec: CCFNetworkSpec
    """The one that it was planned from, whatever the network's says by now."""
    record: NodeRecord
    lineage: tuple[int, ...]
    """The generations a `Recover` node reads; empty for others."""
    recovery_count: int
    """CCF's count of recoveries of the service it starts from."""
    configuration: tuple[str, ...]
    """The consensus configuration known when it was decided: CCF node ids."""
    inputs: SpecReferences
    possibly_opened: tuple[int, ...] = ()
    """Generations of failed attempts on the volume of a `Recover` node, to be looked at too."""
    former: tuple[NodeRecord, ...] = ()
    """Nodes whose ends no kubelet has reported: a `Recover` node starts only if none of them writes or answers."""

    history_token: str = ""
    """What a joiner and whoever sends it the history of the ledger know each other by."""
    snapshot_sources: tuple[str, ...] = ()
    """`host:port` of the nodes that a joiner may fetch a snapshot from."""
    chunk_sources: tuple[str, ...] = ()
    """Those that its volume may be backfilled from; last whom it joins through, which has most to do."""

    ccf_version: CCFVersion | None = None
    """Of the CCF in its image; None if nobody knows it."""
    peer_versions: frozenset[CCFVersion] = frozenset()
    """Of the CCF of other nodes that run."""

    @property
    def hands_over(self) -> bool:
        """Whether the node, if it leads, names its successor when it is asked to end.

        No candidate does: asked to while it reads its ledger it crashes (CCF facts §14.6), as if that were damaged.
        """
        wanted = self.spec.ignore_first_sigterm and self.record.command is not Command.RECOVER
        return wanted and supports(self.version, Capability.HANDOVER_ON_STOP)

    @property
    def host(self) -> str:
        """The DNS name it is published under."""
        return names.host(self.record.name, self.network.name, self.network.namespace, self.platform.cluster_domain)

    @property
    def version(self) -> CCFVersion:
        """The version that its objects are made for."""
        return self.ccf_version if self.ccf_version is not None else ASSUMED


class NotRenderable(ValueError):
    """The record lacks what its command needs, or what the node was planned from is no more."""


def order(
    platform: Platform,
    network: NetworkRef,
    spec: CCFNetworkSpec,
    status: NetworkStatus,
    inputs: SpecReferences,
    node: str,
    history_token: str = "",
) -> NodeOrder:
    """The order for the node of this name, from the status that licenses it. Raises NotRenderable."""
    record = status.node(node)
    if record is None:
        raise NotRenderable(f"{node} is not on record")
    lineage: tuple[int, ...] = ()
    possibly_opened: tuple[int, ...] = ()
    former: tuple[NodeRecord, ...] = ()
    configuration = tuple(status.configuration.nodes) if status.configuration else ()
    if record.command is Command.RECOVER:
        attempt = status.attempt
        candidate = next((c for c in attempt.candidates if c.node == node), None) if attempt else None
        if attempt is None or candidate is None or not candidate.lineage:
            raise NotRenderable(f"{node} is no candidate of the attempt in progress, or has no lineage to recover")
        lineage, possibly_opened = tuple(candidate.lineage), tuple(candidate.possibly_opened)
        former = tuple(one for one in status.nodes if one.attempt != record.attempt and _may_write_still(one))
        configuration = tuple(attempt.configuration)
        recovery_count = attempt.base_recovery_count
    else:
        recovery_count = status.service.recovery_count
    if record.command is not Command.START and not record.service_certificate:
        raise NotRenderable(f"{node} has no service certificate to {record.command.value.lower()} with")
    if record.command is Command.JOIN and not record.join_address:
        raise NotRenderable(f"{node} has no address to join through")
    if record.command is Command.START and (inputs.problems or not inputs.members or not inputs.constitution):
        raise NotRenderable(f"{node} cannot start a service: {'; '.join(inputs.problems) or 'nothing to start from'}")
    planned = spec_of_node(spec, inputs, record, status.current_revision)
    if planned is None:
        raise NotRenderable(f"what {node} is made of has been corrected since it was planned")
    if record.image is not None and record.stage_image is not None:
        platform = replace(platform, stage_image=record.stage_image)
    version = version_or_none(record.image_version or planned.ccf_version)
    _check_version(planned, version)
    sources = file_sources(status, record) if record.command is Command.JOIN else []
    backfill_sources = reversed(sources) if record.backfill is not None else ()
    with_chunks = (one for one in backfill_sources if supports(_reported_version(one), Capability.LEDGER_CHUNKS))
    return NodeOrder(
        platform=platform,
        network=network,
        spec=planned,
        record=record,
        lineage=lineage,
        recovery_count=recovery_count,
        configuration=configuration,
        inputs=inputs,
        possibly_opened=possibly_opened,
        former=former,
        history_token=history_token,
        snapshot_sources=tuple(map(_serves_files_at, sources)) if may_fetch_snapshot(status, record) else (),
        chunk_sources=tuple(map(_serves_files_at, with_chunks)),
        ccf_version=version,
        peer_versions=frozenset(
            (version if one.image == record.image else None) or _reported_version(one)
            for one in status.nodes
            if one is not record and one.ended is None
        ),
    )


def _check_version(spec: CCFNetworkSpec, version: CCFVersion | None) -> None:
    """Raises NotRenderable if nodes of a version are not run, or not with all that the spec sets."""
    if version is not None and not support(version).runs:
        raise NotRenderable(f"the operator does not run nodes of CCF {version}: use an image of another version")
    if unsupported := unsupported_settings(spec, version or ASSUMED):
        unknown = f"; the image counts as {ASSUMED} until spec.ccfVersion says what it holds" if version is None else ""
        raise NotRenderable("; ".join(map(str, unsupported)) + unknown)


def _serves_files_at(record: NodeRecord) -> str:
    """By its address: the name of a pod that is new, or ends, may not be known to the DNS."""
    return names.authority(record.pod_ip or "", record.join_port or names.OPERATOR_PORT)


def _reported_version(record: NodeRecord) -> CCFVersion:
    """What a node has said of itself, or its image before; one of which neither is known counts as old."""
    return version_or_none(record.ccf_version) or version_or_none(record.image_version) or ASSUMED


def _may_write_still(record: NodeRecord) -> bool:
    """Whether a node is gone by somebody's word and no report, and it is known whom to call and where."""
    ended = record.ended
    by_word = ended is not None and ended.evidence is not EndEvidence.CONTAINER_TERMINATED
    return by_word and record.node_id is not None and record.pod_ip is not None
