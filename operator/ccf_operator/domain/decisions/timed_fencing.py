"""Decides whether the operator fences a stuck quorum without an administrator (rule 40).

Fencing cannot be undone, whereas a hung node may return. The operator therefore fences only if it expects the recovery
to finish without the unresponsive nodes and without any approval.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import ArchiveClaimState
from ccf_operator.api.node_status import AbsenceCause, NodeRecord
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import INTERNAL_ERROR, NetworkStatus
from ccf_operator.api.volume_status import ScrubFailure
from ccf_operator.ccf.failure_log import is_disk_error
from ccf_operator.domain.archive.claim import archive_claim_obstacle, owner_check_pod
from ccf_operator.domain.archive.pods import failure_of, site_name
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.effects import CreateNode, DeletePod, ReleasePod, UngatePod
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.nodes.ledger_sources import is_known_as_damaged, present_check
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.machines import accepts_pods
from ccf_operator.domain.nodes.records import voting_node_ids
from ccf_operator.domain.protection.opening_hold import nodes_to_check
from ccf_operator.domain.protection.platform import nodes_not_on_snp, requires_snp
from ccf_operator.domain.protection.policy_check import open_port_obstacle
from ccf_operator.domain.quorum.quorum_loss import Deadlock, QuorumLoss, deciding_minority
from ccf_operator.domain.quorum.stuck_quorum import leaderless_nodes, silent_or_stuck_nodes
from ccf_operator.domain.quorum.survivors import is_being_fenced
from ccf_operator.domain.recovery.data_loss.assessment import doubt_about_runtime
from ccf_operator.domain.recovery.fencing import may_still_answer
from ccf_operator.domain.recovery.next_attempt import is_latest_generation, survivors_to_keep

ELECTIONS_AWAITED = 3
"""The shortest wait, in election timeouts. A node also reports no primary during an election."""

_REQUIRED_CONDITIONS = ("Recoverable", "ServicesReady")


def with_stuck_quorum(context: ReadOnlyContext, loss: QuorumLoss) -> QuorumLoss:
    """Return `loss`, or a deadlock if the quorum has been stuck for the configured time and may be fenced."""
    if loss.permits_fencing or context.status.quorum.stuck is None:
        return loss
    why = (
        "The responding nodes have had no quorum for the time in spec.recovery.fenceStuckQuorumAfter, so the operator "
        "no longer waits for the unresponsive ones."
    )
    if is_wait_over(context) and fencing_obstacle(context) is None and is_archive_checked(context):
        return QuorumLoss(proven=False, why=why, deadlock=Deadlock.CONFIRMED)
    if any(is_being_fenced(context, record) for record in leaderless_nodes(context)):
        # Fencing has begun. This verdict permits no more of it.
        return QuorumLoss(proven=False, why=why, deadlock=Deadlock.EXPECTED)
    return loss


def end_of_wait(context: ReadOnlyContext) -> datetime | None:
    """Return when the quorum will have been stuck for long enough, or None if no timer runs."""
    stuck, wait = context.status.quorum.stuck, context.spec.recovery.fence_stuck_quorum_after
    if stuck is None or wait is None:
        return None
    return stuck.since + max(wait, ELECTIONS_AWAITED * context.spec.consensus.election_timeout)


def is_wait_over(context: ReadOnlyContext) -> bool:
    """Return whether the quorum has been stuck for long enough, and no slow answer is still awaited."""
    if (end := end_of_wait(context)) is None:
        return False
    if any(may_still_answer(context.observation, record) for record in context.status.service_nodes()):
        return False
    return context.now >= end


def fencing_obstacle(context: ReadOnlyContext) -> str | None:
    """Return why the operator leaves a stuck quorum to an administrator, or None if it knows no reason."""
    return (
        policy_obstacle(context) or joiner_obstacle(context) or ledger_obstacle(context) or recovery_obstacle(context)
    )


def recovery_obstacle(context: ReadOnlyContext) -> str | None:
    """Return what would block a recovery, its archive claim or its opening, even if an administrator started it."""
    return obstacle_to_resolve_first(context) or open_port_obstacle(context)


def obstacle_to_resolve_first(context: ReadOnlyContext) -> str | None:
    """Return such an obstacle, except an open join port. Without a quorum, only a recovery tests that port again."""
    return (
        start_recovery.obstacle(context)
        or _pod_obstacle(context)
        or _archive_obstacle(context)
        or _opening_obstacle(context)
    )


def joiner_obstacle(context: ReadOnlyContext) -> str | None:
    """Return an obstacle if the quorum may only be waiting for a new node to load its snapshot."""
    voters = voting_node_ids(context.status)
    for record in silent_or_stuck_nodes(context):
        is_new_voter = record.joined_at is None and record.node_id in voters
        if is_new_voter and is_reported_running(context, record):
            return f"Node {record.name} has never caught up, and may be loading a snapshot."
    return None


def policy_obstacle(context: ReadOnlyContext) -> str | None:
    """Return why the spec or the state of the network leaves a recovery to an administrator, or None."""
    recovery, status = context.spec.recovery, context.status
    if recovery.fence_stuck_quorum_after is None:
        return "The field spec.recovery.fenceStuckQuorumAfter is not set."
    if recovery.mode is not RecoveryMode.AUTOMATIC:
        return f"The field spec.recovery.mode is {recovery.mode}."
    if status.paused is not None:
        return "An administrator has paused recovery."
    if status.service.opened_at is None or status.is_superseded:
        return "This network has no open service."
    has_winner = status.attempt is not None and status.attempt.winner is not None
    if status.prior_networks or has_winner:
        return "The members may have opened a recovered service."
    return None


def ledger_obstacle(context: ReadOnlyContext) -> str | None:
    """Return an obstacle unless the ledgers of the terminated and responding nodes overlap every quorum."""
    known = context.status.configuration
    assert known is not None
    terminated = [record for record in context.status.service_nodes() if record.ended is not None]
    stoppable = [record for record in leaderless_nodes(context) if _can_be_stopped(context, record)]
    readable = {record.node_id for record in (*terminated, *stoppable) if _is_ledger_usable(context, record)}
    configurations = (known.nodes, *known.pending)
    overlaps_every_quorum = all(
        len(readable.intersection(nodes)) >= deciding_minority(len(nodes)) for nodes in configurations
    )
    # The writes of a survivor to keep do not reach its volume, so stopping it would destroy its ledger.
    if not overlaps_every_quorum or survivors_to_keep(context):
        return "Without the unresponsive nodes, too few ledgers are known to be complete and readable."
    return None


def _can_be_stopped(context: ReadOnlyContext, record: NodeRecord) -> bool:
    return is_reported_running(context, record) and not is_sync_stuck(context, record)


def _is_ledger_usable(context: ReadOnlyContext, record: NodeRecord) -> bool:
    return _has_whole_ledger(context.status, record) and _can_run_candidate(context, record)


def _has_whole_ledger(status: NetworkStatus, record: NodeRecord) -> bool:
    """Return whether a node's volume provably holds the whole ledger."""
    if record.node_id is None or record.joined_at is None:
        return False  # The node has never caught up.
    if record.backfill is not None:
        return False  # Its older ledger files are still being copied.
    if is_known_as_damaged(status, record.volume):
        return False
    if not is_latest_generation(status, record.volume, record.generation):
        return False  # Another node has used the volume since.
    if doubt_about_runtime(status, record.node_id) is not None:
        return False  # The node had its own VM, or failed the write check.
    return start_recovery.will_have_all_writes(record)


def _can_run_candidate(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a candidate is expected to start on a node's volume, and to read it."""
    status = context.status
    full_volumes = {one.object_name for one in status.obstacles if one.reason == ObstacleReason.VOLUME_FULL}
    if record.volume in full_volumes:
        return False
    if _has_disk_failed(status, record) or why_not_readable(context, record.volume):
        return False
    # The volume may be usable only on this Kubernetes node.
    return record.machine is not None and accepts_pods(context.observation, record.machine.name)


def _has_disk_failed(status: NetworkStatus, record: NodeRecord) -> bool:
    check = present_check(status, record)
    if check is not None and check.failure is ScrubFailure.DISK_ERROR:
        return True
    if record.ended is not None and is_disk_error(record.ended.message or ""):
        return True
    return record.absence is not None and record.absence.cause is AbsenceCause.DISK_HUNG


def _pod_obstacle(context: ReadOnlyContext) -> str | None:
    fallback = context.status.fallback
    has_fallback_failed = fallback is not None and fallback.failure is not None
    if not may_start_candidate(context) or has_fallback_failed:
        return "The operator has no usable image or security policy for the candidates."
    for refusal in context.observation.refusals:
        if isinstance(refusal.effect, CreateNode | UngatePod | DeletePod | ReleasePod):
            return f"The API server refuses a request for {refusal.about}."
    return None


def _archive_obstacle(context: ReadOnlyContext) -> str | None:
    if not context.status.is_site:
        return None
    if problem := archive_claim_obstacle(context):
        return problem
    check = owner_check_pod(context)
    failure = failure_of(context, check) if check is not None else None
    return f"The archive cannot be claimed: {failure}" if failure else None


def is_archive_checked(context: ReadOnlyContext) -> bool:
    """Return whether a site has just found that it still owns its archive. Other networks need no claim."""
    attempt = context.status.attempt
    if site_name(context) is None:
        return True
    if attempt is not None:
        return attempt.claim is not None and attempt.claim.state is ArchiveClaimState.CONFIRMED
    check = owner_check_pod(context)
    return check is not None and check.done_at is not None and not check.wanted.outdated


def _opening_obstacle(context: ReadOnlyContext) -> str | None:
    for condition in context.status.conditions:
        may_be_false = condition.status == "False" or condition.reason == INTERNAL_ERROR
        if condition.type in _REQUIRED_CONDITIONS and may_be_false:
            return f"The condition {condition.type} is {condition.status}."
    if requires_snp(context.spec) and nodes_not_on_snp(nodes_to_check(context.status), context.now):
        return "The recovered service could not open, because its nodes would not run on SEV-SNP."
    return None
