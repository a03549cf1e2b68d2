"""Finds the images and the sidecars that nodes of the network have already run."""

from collections.abc import Iterator

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutPhase
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.spec_digests import without_new_sidecars

RECOVERED_RESULTS = frozenset({CandidateResult.RECOVERED, CandidateResult.SURPASSED})


def made_of(source: CCFNetworkSpec | Revision) -> Revision:
    """Return only the image, the command and the security policy, so that comparisons ignore the other settings."""
    return Revision(image=source.image, command=source.command, host_data=source.host_data)


def has_spec_image_joined(context: ReadOnlyContext) -> bool:
    """Return whether a node has joined with the spec's image.

    A confidential node must also have the spec's settings, because a security policy can deny a change of any of them.
    """
    if context.spec.is_confidential:
        return any(record.revision == context.revision for record in _joined_nodes(context.status))
    return made_of(context.spec) in _joined_revisions(context.status)


def has_untried_sidecar(context: ReadOnlyContext, current: CurrentRevision) -> bool:
    """Return whether the spec adds or changes a sidecar or its volumes, and no node has joined with it running.

    If it cannot start, its pods are Pending. Drains can evict them, and members cannot forward their ports.
    """
    if current.digest == context.revision or without_new_sidecars(context.spec, current) is context.spec:
        return False
    joined = [context.pod(record) for record in _joined_nodes(context.status) if record.revision == context.revision]
    if joined and context.status.fallback is None:  # An earlier reconcile saw one of these pods running.
        return False
    return not any(pod is not None and pod.phase == "Running" for pod in joined)


def known_revisions(status: NetworkStatus) -> Iterator[Revision]:
    """Yield the revisions that the status shows the network to have run."""
    yield from _joined_revisions(status)
    rollout, before = status.rollout, status.fallback
    if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE and not rollout.rollback:
        yield made_of(rollout.previous)
    if before is not None:
        yield before.made_of


def _joined_revisions(status: NetworkStatus) -> list[Revision]:
    """Return the revisions of `_joined_nodes`."""
    return [
        Revision(image=record.image, command=record.entrypoint, host_data=record.host_data)
        for record in _joined_nodes(status)
        if record.image is not None
    ]


def _joined_nodes(status: NetworkStatus) -> list[NodeRecord]:
    """Return the nodes that joined the network or recovered its ledger.

    The newest nodes come first, but nodes that crashed come after all others.
    """
    attempt = status.attempt
    recovered = (
        {one.node for one in attempt.candidates if one.result in RECOVERED_RESULTS} if attempt is not None else set()
    )
    joined = [record for record in status.nodes if record.joined_at is not None or record.name in recovered]
    joined.sort(key=lambda record: (not has_crashed(record), record.planned_at), reverse=True)
    return joined


def has_crashed(record: NodeRecord) -> bool:
    """Return whether the CCF process of a node exited with an error of its own."""
    return record.ended is not None and describe_ccf_failure(record.ended) is not None
