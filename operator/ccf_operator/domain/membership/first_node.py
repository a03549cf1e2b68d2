"""The first node, which makes the service: planned once, and again while none has come of it."""

from __future__ import annotations

from ccf_operator.api.node_status import Command, EndEvidence, NeverRan, NodeRecord, PodState
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import NODE_BACKOFF, PLACELESS, is_machine_available
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec, is_claim_unbound
from ccf_operator.domain.nodes.pod_progress import has_waited_too_long, may_have_started
from ccf_operator.domain.nodes.termination import describe_ccf_failure, may_have_run_unseen
from ccf_operator.domain.spec_digests import first_node_digest, storage_digest

STAGE_BROKE = frozenset({ExitCode.FAILED, ExitCode.NO_ROOM, 137, 143})
"""Exit codes of `stage` that tell of a disk that failed it, or of an end from outside, and not of what it found."""


def first_node(nodes: list[NodeRecord]) -> NodeRecord | None:
    """The last node that was started to make the service."""
    return next((record for record in reversed(nodes) if record.command is Command.START), None)


def identified_service(context: ReadOnlyContext) -> ServiceStatus:
    """What is known of the service: its identity is taken from its first node, once that leads it."""
    service, first = context.status.service, first_node(context.status.nodes)
    answers = context.answers(first) if first is not None and first.stop is None else None
    if service.public_key is not None or answers is None or answers.network is None or answers.consensus is None:
        return service
    if answers.consensus.primary_id != answers.node_id:
        return service
    return service.model_copy(
        update={
            "public_key": answers.network.service_key,
            "certificate": answers.network.service_certificate,
            "status": answers.network.service_status,
            "recovery_count": answers.network.recovery_count,
            "create_tx_id": answers.network.create_tx_id,
        }
    )


def may_have_served(first: NodeRecord) -> bool:
    """Whether a first node has run until something else ended it: one that gives up by itself has made no service."""
    if first.ended is None:
        return False
    if first.ended.evidence is EndEvidence.NEVER_STARTED:
        return may_have_run_unseen(first.ended)
    return describe_ccf_failure(first.ended) is None


def replaceable_first_node(context: ReadOnlyContext) -> NodeRecord | None:
    """Return the last first node if it has created no service and another one is allowed to start.

    A node that may have served is never replaced. The members may have opened its service, and clients may have used
    it, while the operator was down.
    """
    last = first_node(context.status.nodes)
    if not may_start_first_node(context):
        return None
    if last is None or context.status.service.public_key is not None or context.observation.inputs.problems:
        return None
    pod = context.pod(last)
    return None if may_have_served(last) or (last.ended is None and pod is not None and pod.ccf.running) else last


def will_free_volume(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the next first node should wait for this one's volume.

    Deleting an unscheduled pod immediately proves that its node has terminated.
    """
    return first.ended is None and first.state is PodState.UNSCHEDULED and not _has_lost_its_volume(context, first)


def is_corrected(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the spec or the inputs have changed since a first node was planned."""
    made_of_now = first_node_digest(context.spec, context.observation.inputs)
    return first.started_from not in (None, made_of_now) or has_outdated_spec(context, first)


def never_starts(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Whether a first node never started and never will, or is not waited for any longer: each try longer than the one
    before."""
    if first.ended is not None:
        wait = NODE_BACKOFF.delay(first.tries + 1)
        return is_tried_again(first) and context.now - first.ended.at >= wait
    if may_have_started(first, context.pod(first)):
        return False
    return _has_lost_its_volume(context, first) or has_waited_too_long(first, context.spec.recovery, context.now)


def is_tried_again(first: NodeRecord) -> bool:
    """Whether another first node follows one that has ended, by itself: it never started, and `stage` did not refuse.

    What `stage` refuses is a volume that shows more than the status knows: no service is started beside that.
    """
    if first.ended is None or first.ended.evidence is not EndEvidence.NEVER_STARTED:
        return False
    return first.ended.never_ran is not NeverRan.STAGE_FAILED or first.ended.exit_code in STAGE_BROKE


def _has_lost_its_volume(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Whether its claim is not there any more, or is bound to a machine that does not work."""
    volume = context.status.volume(first.volume)
    if volume is None or first.pod_uid is None or is_claim_unbound(context, first.volume):
        return False
    if context.claim(first.volume) is None:
        return True
    waits = first.state is PodState.UNSCHEDULED and context.now - first.planned_at > PLACELESS
    return (
        waits and volume.machine is not None and not is_machine_available(context.observation.machines, volume.machine)
    )


def reusable_volume(context: ReadOnlyContext, last: NodeRecord) -> VolumeRecord | None:
    """The volume of a node that provably never started, if nothing is wrong with it."""
    volume, claim, ended = context.status.volume(last.volume), context.claim(last.volume), last.ended
    if volume is None or ended is None or ended.evidence is not EndEvidence.NEVER_STARTED:
        return None
    seldom = (last.tries + 1).bit_count() == 1  # for it may not be the volumes
    may_keep_it_unplaced = ended.never_ran is NeverRan.NEVER_BOUND and not is_claim_unbound(context, volume.name)
    if (ended.never_ran is NeverRan.STAGE_FAILED or may_keep_it_unplaced) and seldom:
        return None
    if volume.storage not in (None, storage_digest(context.spec)):
        return None
    there = is_claim_unbound(context, volume.name) or (
        claim is not None and not claim.deleting and claim.phase == "Bound"
    )
    works = volume.machine is None or is_machine_available(context.observation.machines, volume.machine)
    return volume if there and works else None
