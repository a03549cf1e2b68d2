"""This module finds nodes that never started and whose pods no longer match the spec.

A node's ConfigMap and pod are only ever created from the spec that the node was planned with, so a name always
identifies one configuration. If the spec changes before the node's process has run, a node with a new name replaces it.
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
    """Return whether a node has not started and its configuration has changed since it was planned."""
    if record.ended is not None or record.stop is not None or may_have_started(record, context.pod(record)):
        return False
    refused = context.observation.refusal(CreateNode, of=record.name)
    if refused is not None and refused.has_different_inputs:  # For example, another operator release created it.
        return True
    return _differs_from_spec(context, record) or _has_outdated_stage_image(context, record)


def _differs_from_spec(context: ReadOnlyContext, record: NodeRecord) -> bool:
    spec, pod = context.node_spec, context.pod(record)
    if record.spec_digest is None:  # A previous operator release planned the node and recorded no digest.
        if pod is None:
            return record.name in context.observation.config_maps
        return pod.images.get(CCF, spec.image) != spec.image
    return (
        not matches_wanted_spec(context, record)
        or wants_another_claim(context, record)
        or _belongs_to_another_node(context.observation, record, pod)
    )


def matches_wanted_spec(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node was planned from a spec that new nodes may still use.

    That is `context.node_spec`, which may contain a fallback revision. The user's own spec also counts, because a
    rollout may be trying it. It does not count during a recovery or after that spec has failed.
    """
    fallback = context.status.fallback
    tries = context.status.attempt is None and (fallback is None or fallback.reason is not FallbackReason.FAILED)
    wanted = [context.node_spec, context.spec] if tries else [context.node_spec]
    return any(record.spec_digest == pod_spec_digest(spec) for spec in wanted)


def _belongs_to_another_node(observation: Observation, record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether the pod or ConfigMap with this name was created for another node, whose record has been lost."""
    if pod is not None:
        return pod.spec_digest not in (None, record.spec_digest)
    return observation.config_map_digests.get(record.name) not in (None, node_digest(record))


def wants_another_claim(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node waits for an unbound PVC that would get other settings if it were created now."""
    volume = context.status.volume(record.volume)
    return (
        volume is not None
        and is_claim_unbound(context, volume.name)
        and volume.storage not in (None, storage_digest(context.spec))
    )


def is_claim_unbound(context: ReadOnlyContext, volume: str) -> bool:
    """Return whether a volume's PVC has not been created yet or was never bound. Such a volume holds no data."""
    claim, known = context.observation.claims.get(volume), context.status.volume(volume)
    if claim is None:
        return known is not None and known.uid is None
    return claim.phase == "Pending" and claim.volume_name is None


def _has_outdated_stage_image(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the node is waiting for a `stage` image that differs from the one that the operator now uses."""
    if record.state not in (PodState.PULLING, PodState.CREATING) or not context.observation.stage_image:
        return False
    pod = context.pod(record)
    has_staged = pod is not None and pod.stage.terminated is not None
    return not has_staged and record.stage_image not in (None, context.observation.stage_image)
