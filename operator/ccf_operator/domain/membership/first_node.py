"""This module manages the first node, which creates the service. It is replaced only until a service exists."""

from ccf_operator.api.node_status import Command, NeverRan, NodeRecord, PodState, TerminationEvidence
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import NODE_BACKOFF
from ccf_operator.domain.new_service import why_subject_is_refused
from ccf_operator.domain.nodes.futile_starts import why_start_is_futile
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.nodes.machines import is_machine_available
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec, is_claim_unbound
from ccf_operator.domain.nodes.pod_progress import has_waited_too_long, may_have_started
from ccf_operator.domain.nodes.termination import AMBIGUOUS_EXIT_CODE, describe_ccf_failure, may_have_run_unseen
from ccf_operator.domain.placement.host_wait import SCHEDULER_WAIT
from ccf_operator.domain.spec_digests import first_node_digest, storage_digest

STAGE_BROKE = frozenset({ExitCode.FAILED, ExitCode.NO_ROOM, ExitCode.DISK_ERROR, 137, 143})
"""The exit codes of `stage` that indicate a disk problem or an external stop, and not a refusal of the volume's data.
"""


def first_node(nodes: list[NodeRecord]) -> NodeRecord | None:
    """Return the most recent node that was started to create the service."""
    return next((record for record in reversed(nodes) if record.command is Command.START), None)


def identified_service(context: ReadOnlyContext) -> ServiceStatus:
    """Return the service status, with the identity that the first node reports once it is the primary."""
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
    """Return whether a terminated first node may have created a service that clients could use.

    It may have if it ran until something stopped it, or if it may have run unobserved. A node whose CCF process exited
    with its own error counts as having created no service.
    """
    if first.ended is None:
        return False
    if first.ended.evidence is TerminationEvidence.NEVER_STARTED:
        return may_have_run_unseen(first.ended)
    # Only text distinguishes CCF's own exit with this code from a power cut, and a second service must not rest on it.
    return first.ended.exit_code == AMBIGUOUS_EXIT_CODE or describe_ccf_failure(first.ended) is None


def replaceable_first_node(context: ReadOnlyContext) -> NodeRecord | None:
    """Return the latest first node if it created no service and another first node may start, or else None.

    A node that may have served is never replaced. The members may have opened its service, and clients may have used
    it, while the operator was down.
    """
    last = first_node(context.status.nodes)
    if not may_start_first_node(context):
        return None
    if last is None or context.status.service.public_key is not None or context.observation.inputs.problems:
        return None
    if why_subject_is_refused(context.spec, context.version_of(context.spec)) is not None:
        return None
    pod = context.pod(last)
    return None if may_have_served(last) or (last.ended is None and pod is not None and pod.ccf.running) else last


def will_free_volume(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the next first node should wait until this one has terminated, and then reuse its volume.

    It should if this node's pod is still unscheduled. The wait is short, because deleting an unscheduled pod
    immediately proves that its node has terminated.
    """
    return first.ended is None and first.state is PodState.UNSCHEDULED and not _has_lost_its_volume(context, first)


def is_corrected(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the spec or the inputs have changed since a first node was planned."""
    current_digest = first_node_digest(context.spec, context.observation.inputs)
    return first.started_from not in (None, current_digest) or has_outdated_spec(context, first)


def never_starts(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the operator should stop waiting for a first node that has not started, and replace it.

    It should if the node has lost its volume or missed its start deadline. A node that terminated without starting is
    replaced after a backoff, which grows with each retry.
    """
    if first.ended is not None:
        wait = NODE_BACKOFF.delay(first.tries + 1)
        return is_tried_again(first) and context.now - first.ended.at >= wait
    if may_have_started(first, context.pod(first)):
        return False
    is_hopeless = _has_lost_its_volume(context, first) or why_start_is_futile(context, first) is not None
    return is_hopeless or has_waited_too_long(first, context.spec.recovery, context.now)


def is_tried_again(first: NodeRecord) -> bool:
    """Return whether a terminated first node is replaced automatically: it never started, and `stage` did not refuse.

    `stage` refuses a volume that holds data unknown to the status. The operator must not create a new service then.
    """
    if first.ended is None or first.ended.evidence is not TerminationEvidence.NEVER_STARTED:
        return False
    return first.ended.never_ran is not NeverRan.STAGE_FAILED or first.ended.exit_code in STAGE_BROKE


def _has_lost_its_volume(context: ReadOnlyContext, first: NodeRecord) -> bool:
    """Return whether the node's PVC is gone or is bound to an unavailable Kubernetes node."""
    volume = context.status.volume(first.volume)
    if volume is None or first.pod_uid is None or is_claim_unbound(context, first.volume):
        return False
    if context.claim(first.volume) is None:
        return True
    # The volume has no ledger yet, so it is not worth a wait for a new Kubernetes node in its zone.
    waits = first.state is PodState.UNSCHEDULED and context.now - first.planned_at > SCHEDULER_WAIT
    return (
        waits and volume.machine is not None and not is_machine_available(context.observation.machines, volume.machine)
    )


def reusable_volume(context: ReadOnlyContext, last: NodeRecord) -> VolumeRecord | None:
    """Return the volume of a node that is proven never to have started, if the next first node can use it."""
    volume, claim, ended = context.status.volume(last.volume), context.claim(last.volume), last.ended
    if volume is None or ended is None or ended.evidence is not TerminationEvidence.NEVER_STARTED:
        return None
    is_power_of_two = (last.tries + 1).bit_count() == 1  # Switch volumes rarely: the cause may be elsewhere.
    may_keep_it_unplaced = ended.never_ran is NeverRan.NEVER_BOUND and not is_claim_unbound(context, volume.name)
    if (ended.never_ran is NeverRan.STAGE_FAILED or may_keep_it_unplaced) and is_power_of_two:
        return None
    if volume.storage not in (None, storage_digest(context.spec)):
        return None
    there = is_claim_unbound(context, volume.name) or (
        claim is not None and not claim.deleting and claim.phase == "Bound"
    )
    works = volume.machine is None or is_machine_available(context.observation.machines, volume.machine)
    return volume if there and works else None
