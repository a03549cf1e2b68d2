"""Nodes that never started, and that the spec would make otherwise by now.

A node's name stands for one way of making it: its ConfigMap and its pod are made from the spec of the pass that planned
it, or not at all. One whose process never ran is replaced as soon as that is corrected, under another name.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.rollout_status import FallbackReason
from ccf_operator.contract.layout import CCF
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateNode
from ccf_operator.domain.nodes.pod_progress import may_have_started
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.spec_digests import node_digest, pod_spec_digest, storage_digest


def has_outdated_spec(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node has not started, and what it is made of has been corrected since it was planned."""
    if record.ended is not None or record.stop is not None or may_have_started(record, context.pod(record)):
        return False
    refused = context.observation.refusal(CreateNode, of=record.name)
    if refused is not None and refused.made_otherwise:  # by an operator of another version, for one
        return True
    return _is_of_another_spec(context, record) or _is_of_another_stage(context, record)


def _is_of_another_spec(context: ReadOnlyContext, record: NodeRecord) -> bool:
    spec, pod = context.node_spec, context.pod(record)
    if record.spec_digest is None:  # planned by an operator that did not note it
        if pod is None:
            return record.name in context.observation.config_maps
        return pod.images.get(CCF, spec.image) != spec.image
    return (
        not _is_made_as_wanted(context, record)
        or _wants_another_claim(context, record)
        or _is_anothers(context.observation, record, pod)
    )


def _is_made_as_wanted(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether it is made of what new nodes are made of; while the service is open, a rollout may try the spec's."""
    fallback = context.status.fallback
    tries = context.status.attempt is None and (fallback is None or fallback.reason is not FallbackReason.FAILED)
    wanted = [context.node_spec, context.spec] if tries else [context.node_spec]
    return any(record.spec_digest == pod_spec_digest(spec) for spec in wanted)


def _is_anothers(observation: Observation, record: NodeRecord, pod: PodView | None) -> bool:
    """Whether what bears its name was made for another node: one that a status knew which was lost since."""
    if pod is not None:
        return pod.spec_digest not in (None, record.spec_digest)
    return observation.config_map_digests.get(record.name) not in (None, node_digest(record))


def _wants_another_claim(context: ReadOnlyContext, record: NodeRecord) -> bool:
    volume = context.status.volume(record.volume)
    return (
        volume is not None
        and is_claim_unbound(context, volume.name)
        and volume.storage not in (None, storage_digest(context.spec))
    )


def is_claim_unbound(context: ReadOnlyContext, volume: str) -> bool:
    """Whether nothing can have been written to a volume: its claim is still to be made, or was never bound."""
    claim, known = context.observation.claims.get(volume), context.status.volume(volume)
    if claim is None:
        return known is not None and known.uid is None
    return claim.phase == "Pending" and claim.volume_name is None


def _is_of_another_stage(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether the image of `stage` keeps it from starting, and the operator is given another by now."""
    if record.state not in (PodState.PULLING, PodState.CREATING) or not context.observation.stage_image:
        return False
    pod = context.pod(record)
    has_staged = pod is not None and pod.stage.terminated is not None
    return not has_staged and record.stage_image not in (None, context.observation.stage_image)
