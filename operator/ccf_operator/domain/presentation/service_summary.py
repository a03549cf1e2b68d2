"""Builds the messages for a service that has been opened, while no recovery is in progress."""

from collections.abc import Sequence

from ccf_operator.api.decision import Action
from ccf_operator.api.operator_member_status import AwaitedProposal
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.adoption.orphaned_volumes import has_restored_status
from ccf_operator.domain.cluster.deletions import Deletion, in_the_way
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.abandoned_rows import rows_for_members
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.membership.trust_objections import trust_objection
from ccf_operator.domain.nodes.unexpected_answers import as_unusable, overdue_answers, shows_overload
from ccf_operator.domain.nodes.unreported import describe_excluded, excluded_from_service
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.aftermath import describe_aftermath
from ccf_operator.domain.presentation.failed_nodes_advice import (
    advise_on_room,
    advise_on_silent_joiners,
    advise_on_stopping_nodes,
    describe_removed_nodes,
)
from ccf_operator.domain.presentation.lag_advice import advise_on_lag, describe_lags
from ccf_operator.domain.presentation.loss_summary import describe_last_recovery
from ccf_operator.domain.presentation.machine_advice import advise_replacement
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_decision,
    for_members,
    for_person,
    listed,
)
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.processor_advice import advise_on_refused_processor
from ccf_operator.domain.presentation.rollout_summary import advise_on_rollout, describe_rollout
from ccf_operator.domain.presentation.silent_nodes_advice import (
    advise_on_degraded_service,
    advise_on_silent_nodes,
    advise_on_suspected_loss,
    describe_join_failures,
    describe_problems,
    start_recovery,
)
from ccf_operator.domain.presentation.stuck_quorum_advice import advise_on_stuck_quorum, describe_hangs
from ccf_operator.domain.presentation.volume_summary import advise_on_backfills, describe_backfills
from ccf_operator.domain.quorum.service import ServiceView, unrecorded_nodes
from ccf_operator.domain.rollout.failures import is_stopped_by_joiners
from ccf_operator.model import labels
from ccf_operator.model.plurals import counted

QUORUM_UNSEEN = Message(
    "The operator sees no quorum, and at most half of the nodes serve clients.",
    (Step("If the quorum does not return within spec.recovery.quorumLossWindow, the operator reports what to do."),),
)


def running(context: ReadOnlyContext, service: ServiceView, membership: MembershipChanges) -> Message:
    status, nodes = context.status, context.status.service_nodes()
    excluded = excluded_from_service(context, nodes)
    message = Message("The service is open.").with_details(
        describe_last_recovery(context),
        *describe_aftermath(context),
        status.quorum.message,
        describe_problems(context, nodes),
        describe_excluded(context, excluded),
        describe_removed_nodes(context),
        describe_lags(context, service),
        describe_backfills(status),
        describe_rollout(status.rollout),
        None if is_stopped_by_joiners(context) else describe_join_failures(status),
    )
    return message.with_advice(
        _ask_members(context, membership)
        or advise_on_backfills(context)
        or advise_on_rollout(context)
        or advise_on_room(context)
        or advise_on_stopping_nodes(context)
        or advise_on_silent_joiners(context)
        or advise_on_silent_nodes(context)
        or advise_replacement(context, excluded, service.primary)
        or advise_on_lag(context, service)
        or ask_to_remove_rows(context, membership)
    )


def nodes_ended(
    context: ReadOnlyContext, service: ServiceView, membership: MembershipChanges, ended: Sequence[str]
) -> Message:
    is_held_up = any(trust_objection(context.status, joiner) for joiner in membership.waiting)
    advice = _ask_members(context, membership) or (advise_on_degraded_service(context, service) if is_held_up else None)
    if (refused := advise_on_refused_processor(context)) is not None:
        advice = advice.followed_by(refused) if advice is not None else refused
    return (
        Message(f"{listed('Node', ended)} terminated. The service still has a quorum.")
        .with_details(describe_backfills(context.status), describe_join_failures(context.status))
        .with_advice(advice)
    )


def nodes_silent(context: ReadOnlyContext, service: ServiceView, membership: MembershipChanges) -> Message:
    """Report unresponsive nodes, including own nodes without a known pod, as after the status was lost."""
    status = context.status
    is_replacing = membership.replacement.failed is not None
    advice = _ask_members(context, membership) if is_replacing else None
    advice = advice or advise_on_degraded_service(context, service) or advise_on_refused_processor(context)
    if unknown := sorted(unrecorded_nodes(context, service).own):
        remove = _list_actions(
            f"The operator knows no pod for {counted(len(unknown), 'node')} of the service. If you are sure that "
            "no such node is running anywhere, ask the members to propose:",
            [f"remove_node {node}" for node in unknown],
        )
        others = advice.steps if advice is not None else ()
        advice = for_person(ActionKind.TRUST_OR_REMOVE_NODES, remove, *others, targets=unknown)
    progress = describe_rollout(status.rollout) if is_replacing else None
    return Message(status.quorum.message).with_details(progress, describe_join_failures(status)).with_advice(advice)


def quorum_suspected(context: ReadOnlyContext, service: ServiceView) -> Message:
    advice = advise_on_stuck_quorum(context, service)
    advice = advice or advise_on_suspected_loss(context, service).preceded_by(*describe_hangs(context, service))
    return Message(context.status.quorum.message).with_advice(advice)


def recovery_disabled(context: ReadOnlyContext) -> Message:
    enable = offers.recover_automatically(context)
    message = Message("The quorum is permanently lost, and spec.recovery.mode is Disabled.")
    return message.with_details(context.status.quorum.message).with_advice(
        for_decision(
            Action.START,
            start_recovery(context, "To recover the service this one time, run:"),
            Step("To recover automatically from this and every later loss of quorum, run:", enable),
        )
    )


def recovery_paused(context: ReadOnlyContext) -> Message:
    paused, quorum = context.status.paused, context.status.quorum
    assert paused is not None
    reason = f" with this reason: {paused.reason}" if paused.reason else "."
    resume = decision_step(context, "To resume recovery, run:", Action.RESUME, paused.token)
    return (
        Message("The quorum is permanently lost, and recovery is paused.")
        .with_details(quorum.message, f"Decision {paused.decision} aborted attempt {paused.attempt}{reason}")
        .with_advice(for_decision(Action.RESUME, resume))
    )


def volumes_taken(context: ReadOnlyContext, deletion: Deletion) -> Message:
    advice = for_person(ActionKind.KEEP_VOLUMES, Step(deletion.remedy)) if deletion.remedy else _free_claims(context)
    if has_restored_status(context):
        recreate = "If you restored this CCFNetwork with its status, delete it, and apply it again without the status."
        advice = advice.preceded_by(Step(f"{recreate} You can then adopt the volumes."))
    message = Message("The quorum is permanently lost, and no volume is available to recover from.")
    return message.with_details(context.status.quorum.message, deletion.message).with_advice(advice)


def between_attempts(status: NetworkStatus) -> Message:
    message = Message("The quorum is permanently lost. The operator starts a recovery attempt shortly.")
    if not status.history:
        return message.with_details(status.quorum.message)
    past = status.history[0]
    return message.with_details(f"Attempt {past.number} ended with the result {past.result.value}.", past.message)


def _free_claims(context: ReadOnlyContext) -> Message:
    """Advise on PVCs whose volumes are retained, but that are still in use by nodes that can never commit again."""
    commands = commands_for(context)
    about_namespace = obstacles_of(context.status.obstacles, {context.namespace})
    if (advice := advise_on_obstacles(about_namespace, context.namespace)) is not None:
        return advice
    if pods := in_the_way(context):
        delete = offers.delete_pods(context, pods)
        step = Step("Delete the pods that still use the PVCs, so that the operator can recreate the PVCs:", delete)
        return for_person(ActionKind.END_NODES, step, targets=pods, command=delete.command)
    step = Step(
        "Wait while the operator recreates the PVCs and reads their volumes. Bring back any other missing volumes. To "
        "see the PVCs, run:",
        commands.kubectl("get", "pvc", "-l", f"{labels.NETWORK}={context.name}"),
    )
    return for_person(ActionKind.KEEP_VOLUMES, step)


def ask_to_remove_rows(context: ReadOnlyContext, membership: MembershipChanges) -> Message | None:
    """Ask the members to remove the rows of terminated joiners, unless the operator member proposes that."""
    own, rows = context.status.operator_member, rows_for_members(membership.abandoned)
    if not rows or membership.waiting or (own is not None and own.usable):
        return None
    trust = offers.govern(context, "trust")
    step = Step(
        f"The node table has {counted(len(rows), 'Pending row')} for nodes that terminated before they were trusted. "
        "This is not urgent. To clean up the table, each member runs:",
        trust,
    )
    return for_members(ActionKind.TRUST_OR_REMOVE_NODES, step, targets=rows, command=trust.command)


def _ask_members(context: ReadOnlyContext, membership: MembershipChanges) -> Message | None:
    """Ask the members to trust or remove nodes. If the operator member proposes that, ask only for missing votes."""
    own = context.status.operator_member
    if own is not None and own.usable:
        if own.proposal is not None:
            return _ask_for_votes(context, own.proposal)
        if not _are_proposals_unreadable(context):
            return None
    actions = [
        *(f"transition_node_to_trusted {r.node_id} ({r.name})" for r in membership.trust),
        *(f"remove_node {node} ({context.status.node_title(node)})" for node in membership.remove),
    ]
    if not actions:
        return None
    what = "these actions in one proposal" if len(actions) > 1 else "this action"
    trust = offers.govern(context, "trust") if membership.trust or membership.ended or membership.replaced else None
    return for_members(
        ActionKind.TRUST_OR_REMOVE_NODES,
        _list_actions(f"The members must propose and vote for {what}:", actions),
        *([Step("To do that with the plugin, each member runs:", trust)] if trust else ()),
        targets=[*(record.name for record in membership.trust), *map(context.status.node_title, membership.remove)],
        command=trust.command if trust else None,
    )


def _are_proposals_unreadable(context: ReadOnlyContext) -> bool:
    """Return whether the governance state has been unreadable for long. The operator member then proposes nothing.

    Overload does not count, because the operator retries, and CCF would refuse the members too.
    """
    answers = map(as_unusable, overdue_answers(context.status, context.now))
    endpoints = (answer.endpoint for answer in answers if not shows_overload(answer))
    return context.observation.open_proposals is None and any(it.startswith("GET /gov/") for it in endpoints)


def _list_actions(text: str, actions: Sequence[str]) -> Step:
    """Return a step that lists governance actions, one on each line."""
    return Step("\n".join([text, *actions]))


def _ask_for_votes(context: ReadOnlyContext, proposal: AwaitedProposal) -> Message:
    vote = offers.govern(context, "vote", proposal.id[:8], "yes")
    step = Step(
        f"The members must vote on the operator's proposal {proposal.id} to {'; '.join(proposal.what)}. It has "
        f"{counted(proposal.ballots, 'ballot')} so far. To vote for it, each member runs:",
        vote,
    )
    return for_members(ActionKind.VOTE_ON_PROPOSAL, step, targets=[proposal.id], command=vote.command)
