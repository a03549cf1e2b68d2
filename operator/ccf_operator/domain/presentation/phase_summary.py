"""Chooses the message for a phase and reason, and adds the notes that can accompany any reason."""

from dataclasses import replace
from http import HTTPStatus
from typing import assert_never

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.status import Phase
from ccf_operator.domain.archive.readiness import probe_failure
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.cluster.pod_release import pods_holding_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.network_deletion import helpers_holding_claims
from ccf_operator.domain.nodes.operator_isolation import describe_isolation
from ccf_operator.domain.nodes.unexpected_answers import overdue_answers
from ccf_operator.domain.obstacles.services import service_problems
from ccf_operator.domain.obstacles.tracking import obstacles_of, shorten
from ccf_operator.domain.phase.rules import PhaseState
from ccf_operator.domain.presentation import (
    active_site_summary,
    creation_summary,
    first_opening_summary,
    foreign_node_summary,
    hold_summary,
    image_summary,
    join_port_summary,
    offers,
    platform_summary,
    recovered_summary,
    recovery_summary,
    restore_summary,
    service_summary,
    takeover_summary,
)
from ccf_operator.domain.presentation.crash_summary import add_crashes
from ccf_operator.domain.presentation.deadline_advice import add_deadlines
from ccf_operator.domain.presentation.fallbacks import describe_fallbacks
from ccf_operator.domain.presentation.held_disk_advice import add_held_disks
from ccf_operator.domain.presentation.kept_volumes_summary import describe_kept_volumes
from ccf_operator.domain.presentation.label_advice import add_refused_labels
from ccf_operator.domain.presentation.long_waits import add_long_wait
from ccf_operator.domain.presentation.machine_advice import is_stuck_terminating, restart_machines
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    for_person,
)
from ccf_operator.domain.presentation.network_advice import check_isolated_operator
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.presentation.obstacles import QUOTED, add_obstacles, advise_on_obstacles
from ccf_operator.domain.presentation.operator_member_advice import add_unusable_member
from ccf_operator.domain.presentation.proxy_advice import advise_on_proxy
from ccf_operator.domain.presentation.rollout_summary import add_stopped_rollout
from ccf_operator.domain.presentation.second_node_advice import add_wait_for_second_node, add_wait_for_third_node
from ccf_operator.domain.presentation.stall_summary import add_stall
from ccf_operator.domain.presentation.standby_summary import awaiting_takeover, describe_standby
from ccf_operator.domain.presentation.stopped_nodes_advice import add_signs_of_life
from ccf_operator.domain.presentation.write_check_summary import (
    describe_unchecked,
    ledger_not_on_volume,
    survivors_kept,
)
from ccf_operator.domain.protection.unopened_service import describe_exposure
from ccf_operator.domain.recovery.fencing import STOPPING
from ccf_operator.domain.volumes.held_disks import held_disks
from ccf_operator.model import names

DELETING = "The operator is terminating the nodes. The volumes are kept."


def describe_phase(state: PhaseState) -> Message:
    """Return the message for a phase and reason. `with_obstacles` completes it for the status."""
    context, message = state.facts.context, _describe_reason(state)
    if state.reason is Reason.DELETED:
        return message
    if state.reason is not Reason.STATUS_OUTDATED:
        message = image_summary.add_fallback(context.status, image_summary.add_image_refusal(context, message))
        message = message.with_details(*describe_fallbacks(context.status))
    return add_deletion_advice(message, state.facts.deletion)


def with_obstacles(state: PhaseState, message: Message) -> Message:
    """Add the obstacles to a message, and the advice for the first one if there is no better advice."""
    context = state.facts.context
    if message.required is not None and message.required.actor is Actor.MEMBERS:
        for one in obstacles_of(service_problems(context), {names.governance_service(context.name)}):
            message = message.with_details(shorten(one.message), "Members who use this Service may fail to connect.")
            message = message.preceded_by(step_for(one, context.namespace))
    message = add_unusable_member(context, message)
    message = add_refused_labels(context, message)
    if state.reason is Reason.DELETED:
        return replace(message, problem=add_obstacles(message.problem, context.status.obstacles))
    held = held_disks(context)
    obstacles = [one for one in context.status.obstacles if all(one != disk.obstacle for disk in held)]
    # A pod that is not scheduled does not keep the members from opening the service.
    is_aside = state.phase is Phase.AWAITING_MEMBERS and all(
        one.source is ObstacleSource.SCHEDULER for one in obstacles
    )
    problem = add_obstacles(message.problem, obstacles, quoted=0 if is_aside else QUOTED)
    message = _advise_on_answers(context, message) or message
    message = message.with_advice(advise_on_proxy(context) or advise_on_obstacles(obstacles, context.namespace))
    message = add_held_disks(context, held, replace(message, problem=problem))
    # These come last, because their steps would otherwise hide the advice for an obstacle.
    message = add_stopped_rollout(context, message)
    if state.reason is Reason.JOINING:
        message = add_wait_for_second_node(context, message)
    if state.phase is Phase.RUNNING:
        message = add_wait_for_third_node(context, message, state.facts.service, state.facts.membership)
    message = add_long_wait(state, message)
    message = active_site_summary.add_missing_archive(context, message)
    message = message.with_details(active_site_summary.describe_lost_bucket(context), describe_kept_volumes(context))
    message = message.with_details(describe_exposure(context.status))
    message = add_stall(state.facts, message)
    message = add_crashes(context, message)
    message = add_deadlines(context, message)
    message = add_signs_of_life(context, message)
    message = restore_summary.add_unrestored_backups(context, message)
    return takeover_summary.add_unclaimed_archive(context, message)


def _describe_reason(state: PhaseState) -> Message:
    facts, context = state.facts, state.facts.context
    match state.reason:
        case Reason.DELETED:
            return _deleted(context, facts.deletion)
        case Reason.STATUS_OUTDATED:
            return restore_summary.status_outdated(context)
        case Reason.VOLUMES_FOUND:
            return restore_summary.volumes_found(context)
        case Reason.PROBING_IMAGE:
            return image_summary.probing_image(context.observation)
        case Reason.IMAGE_REFUSED if (failure := probe_failure(context)) is not None:
            return image_summary.image_unusable(context, failure)
        case Reason.IMAGE_REFUSED:
            assert facts.image_refusal is not None
            return image_summary.image_refused(context, facts.image_refusal)
        case Reason.OPERATOR_ISOLATED:
            return _operator_isolated(context)
        case Reason.CHECKING_NODES:
            return hold_summary.checking_nodes(context)
        case Reason.PLATFORM_MISMATCH:
            return platform_summary.platform_mismatch(context)
        case Reason.LEDGER_NOT_ON_VOLUME if facts.was_opened and facts.status.attempt is None:
            return survivors_kept(context, facts.kept_survivors)
        case Reason.LEDGER_NOT_ON_VOLUME:
            return ledger_not_on_volume(context)
        case Reason.FOREIGN_NODE:
            return foreign_node_summary.foreign_node(context)
        case Reason.POLICY_NOT_ENFORCED:
            return join_port_summary.policy_not_enforced(context)
        case Reason.SYNCHRONOUS_FAILED:
            return first_opening_summary.synchronous_failed(context)

        case Reason.NAME_TAKEN:
            return creation_summary.name_taken(context.observation)
        case Reason.INPUTS_MISSING:
            return creation_summary.inputs_missing(facts.input_problems)
        case Reason.RESTORING:
            return creation_summary.restoring(context)
        case Reason.DRILL_FINISHED:
            return creation_summary.drill_finished(context)
        case Reason.AWAITING_ARCHIVE | Reason.FOLLOWING | Reason.NOT_FOLLOWING | Reason.PROMOTING:
            return describe_standby(context, state.reason)
        case Reason.AWAITING_TAKEOVER:
            return awaiting_takeover(context)
        case Reason.START_FAILED:
            assert facts.first_node is not None
            if state.phase is Phase.CREATING:
                return creation_summary.first_node_retried(facts.first_node)
            return creation_summary.first_node_ended(context, facts.first_node)
        case Reason.STARTING:
            return creation_summary.starting(context, facts.service, facts.first_node)
        case Reason.LOST_BEFORE_OPEN:
            return creation_summary.lost_before_open(context)
        case Reason.QUORUM_SUSPECTED if not facts.was_opened:
            return creation_summary.quorum_suspected(context, facts.service)
        case Reason.JOINING if state.phase is Phase.CREATING:
            return creation_summary.joining(context, facts.service, facts.joined_nodes)
        case Reason.MEMBERS_MUST_OPEN:
            return creation_summary.members_must_open(context).with_details(describe_unchecked(context))

        case (
            Reason.RUNNING
            | Reason.ROLLING_OUT
            | Reason.ROLLOUT_STOPPED
            | Reason.COMMITS_STALLED
            | Reason.CONNECTION_LIMIT_REACHED
            | Reason.NODES_MISSING
            | Reason.SERVICE_UNAVAILABLE
        ):
            return service_summary.running(context, facts.service, facts.membership)
        case Reason.NODES_ENDED:
            return service_summary.nodes_ended(context, facts.service, facts.membership, facts.ended_nodes)
        case Reason.NODES_SILENT if facts.lacks_serving_majority:
            return service_summary.QUORUM_UNSEEN
        case Reason.NODES_SILENT:
            return service_summary.nodes_silent(context, facts.service, facts.membership)
        case Reason.QUORUM_SUSPECTED:
            return service_summary.quorum_suspected(context, facts.service)
        case Reason.RECOVERY_DISABLED:
            return service_summary.recovery_disabled(context)
        case Reason.RECOVERY_PAUSED:
            return service_summary.recovery_paused(context)
        case Reason.VOLUMES_TAKEN:
            assert facts.blocking_deletion is not None
            return service_summary.volumes_taken(context, facts.blocking_deletion)
        case Reason.BETWEEN_ATTEMPTS:
            return service_summary.between_attempts(context.status)

        case Reason.ENDING_NODES:
            return recovery_summary.ending_nodes(context)
        case Reason.TAKING_VOLUME_SNAPSHOTS | Reason.VOLUME_SNAPSHOT_REQUIRED:
            return recovery_summary.awaiting_volume_snapshots(context, facts.overdue_volume_snapshots)
        case Reason.LOSS_DOUBTED if facts.is_attempt_in(AttemptPhase.JOINING, AttemptPhase.AWAITING_MEMBERS):
            return recovered_summary.loss_doubted(context)
        case Reason.FENCING | Reason.CANDIDATES | Reason.TRYING_AGAIN | Reason.BEST_IS_SILENT | Reason.LOSS_DOUBTED:
            if facts.is_attempt_in(AttemptPhase.FENCING):
                return recovery_summary.fencing(context)
            return recovery_summary.reading_ledgers(context)
        case Reason.TWO_SERVICES if not facts.is_attempt_in(AttemptPhase.AWAITING_APPROVAL):
            return recovered_summary.two_services(context)
        case (
            Reason.APPROVAL_REQUIRED
            | Reason.NOTHING_RECOVERED
            | Reason.MAY_HAVE_OPENED
            | Reason.LEDGER_UNDECRYPTABLE
            | Reason.TWO_SERVICES
        ):
            return recovery_summary.awaiting_approval(context)

        case Reason.CLAIMING_ARCHIVE | Reason.ARCHIVE_UNREACHABLE | Reason.FETCHING_ARCHIVE:
            return active_site_summary.awaiting_archive(context)
        case Reason.HANDING_OVER | Reason.SWITCHOVER_BLOCKED:
            return active_site_summary.switching_over(context)
        case Reason.HANDED_OVER | Reason.SUPERSEDED:
            return takeover_summary.superseded(context)

        case Reason.NO_PRIMARY:
            return recovered_summary.no_primary(context)
        case Reason.JOINING:
            return recovered_summary.joining(context, facts.awaited_joiners)
        case Reason.LOSERS_REMAIN:
            return recovered_summary.losers_remain(context, facts.remaining_losers)
        case Reason.ELECTING:
            return recovered_summary.electing(context)
        case (
            Reason.ACCEPT_SERVICE
            | Reason.RECOVERY_SHARES
            | Reason.DECRYPTING
            | Reason.OPENING
            | Reason.DEAD_END_SUSPECTED
        ):
            assert facts.recovered_service is not None
            assert facts.awaited_step is not None
            message = recovered_summary.awaiting_members(context, facts.recovered_service, facts.awaited_step)
            return message.with_details(describe_unchecked(context))
        case _:
            assert_never(state.reason)


def _operator_isolated(context: ReadOnlyContext) -> Message:
    operator, status = context.observation.operator, context.status
    known = status.quorum.message if status.attempt is None else recovered_summary.no_primary(context).problem
    message = Message(describe_isolation(operator)).with_details(
        "The operator therefore cannot tell whether this network is healthy.", known
    )
    return message.with_advice(for_person(ActionKind.FIX_NETWORK, *check_isolated_operator(operator)))


def _deleted(context: ReadOnlyContext, deletion: Deletion | None) -> Message:
    """Explain how to keep, or how to release, the ledgers that would be deleted with the last pods."""
    if deletion is None:
        return Message(DELETING).with_advice(_advise_on_slow_deletion(context))
    message = Message("The operator is terminating the nodes.").with_details(deletion.message)
    held = sorted(pods_holding_claims(context.observation))
    if not held:
        return add_deletion_advice(message, deletion)
    helpers = helpers_holding_claims(context.observation)
    release = offers.discard_ledgers(context, [name for name in held if name not in helpers], helpers)
    discard = Step("To delete the pods without keeping the ledgers, which cannot be undone, run:", release)
    return message.with_advice(for_person(ActionKind.KEEP_VOLUMES, Step(deletion.remedy), discard))


def _advise_on_slow_deletion(context: ReadOnlyContext) -> Message | None:
    stuck = [record for record in context.status.live_nodes() if is_stuck_terminating(context, record)]
    status = context.status
    if not stuck or status.phase is not Phase.DELETING or context.now - (status.phase_since or context.now) <= STOPPING:
        return None
    return for_person(ActionKind.RELEASE_MACHINES, restart_machines(stuck), targets=[record.name for record in stuck])


def add_deletion_advice(message: Message, deletion: Deletion | None) -> Message:
    """Add the remedy for a deletion after any other advice."""
    is_advised = message.required is not None and message.required.kind is ActionKind.KEEP_VOLUMES
    if deletion is None or not deletion.remedy or is_advised:
        return message
    return message.followed_by(for_person(ActionKind.KEEP_VOLUMES, Step(deletion.remedy)))


def _advise_on_answers(context: ReadOnlyContext, message: Message) -> Message | None:
    """Return advice about CCF's errors to use instead of the network checks in `message`, or None to keep those checks.

    The checks are replaced if every node that they name responds with errors, which shows that the node is reachable. A
    404 does not count, because a trusted joiner returns 404 while the primary cannot reach it.
    """
    required = message.required
    if required is None or required.kind is not ActionKind.FIX_NETWORK:
        return None
    failing = {
        one.node
        for one in overdue_answers(context.status, context.now)
        if one.status_code not in (None, HTTPStatus.NOT_FOUND)
    }
    about = [
        one for one in obstacles_of(context.status.obstacles, required.targets) if one.source is ObstacleSource.CCF
    ]
    return advise_on_obstacles(about, context.namespace) if failing.issuperset(required.targets) else None
