"""This module builds the records of new nodes and volumes. They take effect when a step calls `Draft.add_node`."""

from __future__ import annotations

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.nodes.durability import planned_durability
from ccf_operator.domain.nodes.join_interface import endpoints_to_close
from ccf_operator.domain.nodes.preferred_hosts import preferred_host
from ccf_operator.domain.nodes.workers import gets_one_worker
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest, storage_digest
from ccf_operator.domain.staging_pods import staging_for
from ccf_operator.model import names
from ccf_operator.model.durations import milliseconds

LEAST_SNAPSHOT_LIMIT = 3
"""A node keeps at least this many snapshots. The newest can be unfinished, and a joiner can be reading the next."""


def new_volume(context: ReadOnlyContext) -> VolumeRecord:
    """Return the record of a new volume, with a name that was never used before."""
    return VolumeRecord(
        name=names.volume_name(context.name, context.uid, context.status.counters.next_volume),
        storage=storage_digest(context.spec),
        storage_class=context.spec.storage.storage_class_name or "",
    )


def new_node(context: ReadOnlyContext, volume: VolumeRecord, command: Command, spec: EffectiveSpec) -> NodeRecord:
    """Return the record of a new node on the volume's next generation, with a name that was never used before."""
    version = context.version_of(spec)
    return NodeRecord(
        name=names.node_name(context.name, context.uid, context.status.counters.next_node),
        volume=volume.name,
        generation=volume.next_generation,
        command=command,
        join_port=names.JOIN_PORT,
        dns_suffix=spec.dns_suffix,
        awaits_dns=True if spec.dns_suffix is not None and command is Command.JOIN else None,
        own_vm=spec.is_confidential or None,
        has_one_worker=gets_one_worker(spec) or None,
        durability=planned_durability(spec, context.status.nodes),
        closed_endpoints=endpoints_to_close(context.status, version),
        planned_at=context.now,
        preferred_host=preferred_host(context, volume, command),
        staging=staging_for(spec),
        image=spec.image,
        entrypoint=spec.command,
        host_data=spec.host_data,
        image_version=str(version) if version is not None else None,
        snapshot_interval_ms=_snapshot_interval_ms(spec, version),
        snapshot_limit=_snapshot_limit(spec, version),
        spec_digest=pod_spec_digest(spec),
        revision=revision_digest(spec),
        stage_image=context.observation.stage_image or None,
    )


def _snapshot_interval_ms(spec: CCFNetworkSpec, version: CCFVersion | None) -> int | None:
    """Return the interval of CCF's own timed snapshots, or None if they are off or the operator must propose them."""
    interval = spec.snapshots.time_interval
    return milliseconds(interval) if interval and supports(version or ASSUMED, Capability.TIMED_SNAPSHOTS) else None


def _snapshot_limit(spec: CCFNetworkSpec, version: CCFVersion | None) -> int | None:
    """Return how many snapshots the node keeps, or None if its CCF version deletes none."""
    can_delete = supports(version or ASSUMED, Capability.SNAPSHOT_CLEANUP)
    return max(spec.snapshots.keep, LEAST_SNAPSHOT_LIMIT) if can_delete else None
