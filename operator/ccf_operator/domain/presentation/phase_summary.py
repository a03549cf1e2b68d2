"""The status in words: phase, reason, message, and what somebody must do next."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import AwaitedProposal
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import Deletion, deletion_blocking_recovery, in_the_way
from ccf_operator.domain.cluster.pod_release import pods_holding_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.abandoned_rows import rows_for_members
from ccf_operator.domain.membership.first_node import first_node, is_tried_again, may_have_served
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.membership.trust_objections import trust_objection
from ccf_operator.domain.nodes import unreported
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.presentation.commands import decision_command
from ccf_operator.domain.presentation.image_summary import summarize_image
from ccf_operator.domain.presentation.member_instructions import (
    how_to_open,
    proposals_so_far,
)
from ccf_operator.domain.presentation.network_advice import check_node_network
from ccf_operator.domain.presentation.next_step import NextStep, for_decision, for_members, for_person
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles, obstacles_of
from ccf_operator.domain.presentation.reasons import is_documented
from ccf_operator.domain.presentation.recovery_summary import (
    summarize_recovery,
    summarize_start,
)
from ccf_operator.domain.presentation.restore_summary import summarize_orphaned_volumes
from ccf_operator.domain.presentation.rollout_summary import advise_on_rollout, describe_rollout, rollout_reason
from ccf_operator.domain.presentation.silent_nodes_advice import (
    advise_on_degraded_service,
    advise_on_silent_nodes,
    advise_on_suspected_loss,
    check_network_before_ending,
    describe_problems,
    release_machines,
    silent_nodes,
)
from ccf_operator.domain.presentation.summary import (
    PhaseSummary,
    describe_join_failures,
    plugin_of,
    summarize_isolation,
)
from ccf_operator.domain.presentation.volume_summary import advise_on_backfills, describe_backfills
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.unheard_by_primary import nodes_unheard_by_primary
from ccf_operator.domain.recovery.next_attempt import unfinished_start
from ccf_operator.domain.restore.from_backup import awaits_backup, describe_restore
from ccf_operator.model import labels, names
from ccf_operator.model.plurals import counted


def stands_by_last_summary(context: ReadOnlyContext) -> bool:
    """Whether no quorum is seen, but for less than `spec.recovery.quorumLossWindow`: nothing new is said so soon.

    Unless what stands there was edited, and was never said.
    """
    status = context.status
    return (
        status.phase is not Phase.CREATING
        and is_documented(status.phase, status.reason)
        and status.service.opened_at is not None
        and status.attempt is None
        and status.start is None
        and status.quorum.unseen_since is not None
        and status.quorum.verdict not in (Verdict.LOST, Verdict.SUSPECTED)
    )


def summarize(
    context: ReadOnlyContext, observed: ServiceView, recovering: ServiceView | None, governance: MembershipChanges
) -> PhaseSummary:
    """What has been decided in this pass, for people."""
    return (
        _obstacle(context)
        or summarize_image(context)
        or (summarize_recovery(context, recovering) if context.status.attempt is not None else None)
        or (summarize_start(context, context.status.start) if context.status.start is not None else None)
        or (_created(context, observed) if context.status.service.opened_at is None else None)
        or _open(context, observed, governance)
    )


def advise_on_deleted_network(context: ReadOnlyContext, taken: Deletion | None) -> NextStep | None:
    """What can be done about ledgers that would go with the last pods: keep them, or say that they may go."""
    if taken is None:
        return None
    kept = sorted(pods_holding_claims(context.observation))
    if not kept:
        return for_person(taken.remedy, ActionKind.KEEP_VOLUMES) if taken.remedy else None
    pods = f"kubectl -n {context.namespace} patch pod {' '.join(kept)} --type merge"
    release = f"""{pods} -p '{{"metadata":{{"finalizers":null}}}}'"""
    return for_person(f"{taken.remedy}. To let them go: {release}", ActionKind.KEEP_VOLUMES)


def add_deletion_advice(summary: PhaseSummary, taken: Deletion | None) -> PhaseSummary:
    """The summary with what stops something from being taken away; who else is asked stays asked, and first."""
    if taken is None or not taken.remedy or _asks_to_keep_volumes(summary):
        return summary
    keep = for_person(taken.remedy, ActionKind.KEEP_VOLUMES)
    if summary.step is None:
        return replace(summary, step=keep)
    both = NextStep(f"{summary.step.words} . Also {taken.remedy}", summary.step.required or keep.required)
    return replace(summary, step=both)


def _asks_to_keep_volumes(summary: PhaseSummary) -> bool:
    required = summary.step.required if summary.step is not None else None
    return required is not None and required.kind is ActionKind.KEEP_VOLUMES


def _obstacle(context: ReadOnlyContext) -> PhaseSummary | None:
    observation = context.observation
    if observation.name_taken and context.status.service.opened_at is None:
        return _name_taken(context)
    if context.status.service.public_key is not None:
        return None
    if context.status.orphaned_volumes is not None:
        return summarize_orphaned_volumes(context, context.status.orphaned_volumes)
    first = first_node(context)
    # A restored service has its members and its constitution in the ledger.
    needs_inputs = not awaits_backup(context) and (first is None or first.pod_uid is None or first.ended is not None)
    if observation.inputs.problems and needs_inputs:
        return PhaseSummary(
            Phase.CREATING,
            Reason.INPUTS_MISSING,
            "; ".join(observation.inputs.problems),
            for_person(
                "create or correct what the spec refers to; the operator checks again by itself", ActionKind.FIX_INPUTS
            ),
        )
    if awaits_backup(context):
        said, failed = describe_restore(context)
        step = for_person("correct what the message names; it is tried again by itself", ActionKind.FIX_INPUTS)
        return PhaseSummary(Phase.CREATING, Reason.RESTORING, said, step if failed else None)
    return None


def _name_taken(context: ReadOnlyContext) -> PhaseSummary:
    """Nobody else's objects are touched; what is left of an earlier network, and bears no UID, looks the same."""
    taken = ", ".join(context.observation.name_taken)
    paths = " ".join(one.lower().replace(" ", "/") for one in context.observation.name_taken)
    mark = f"{labels.NETWORK_UID}={context.uid}"
    ours = f"kubectl annotate {paths} {mark} --overwrite --namespace {context.namespace}"
    return PhaseSummary(
        Phase.BLOCKED,
        Reason.NAME_TAKEN,
        f"objects of these names exist and belong to someone else: {taken}",
        for_person(
            f"delete or rename {taken}, or give the network another name; what the operator has made for an earlier "
            f"network of this name can be handed over: {ours}",
            ActionKind.FREE_NAMES,
            context.observation.name_taken,
            ours,
        ),
    )


def _created(context: ReadOnlyContext, observed: ServiceView) -> PhaseSummary:
    status = context.status
    if status.service.public_key is None:
        first = first_node(context)
        if first is not None and is_tried_again(first) and not may_have_served(first):
            return PhaseSummary(
                Phase.CREATING,
                Reason.START_FAILED,
                f"{first.name} never started{_how(first)}; another takes its place",
                for_person("if it keeps failing, correct the spec or what it refers to", ActionKind.FIX_INPUTS),
            )
        if first is not None and first.ended is not None:
            return PhaseSummary(
                Phase.BLOCKED,
                Reason.START_FAILED,
                f"{first.name} ended before it had made a service{_how(first)}",
                _begin_again(context, short_of_memory=first.ended.out_of_memory)
                if may_have_served(first)
                else for_person(
                    "correct the spec or what it refers to: the operator then starts anew. If nothing is wrong with "
                    f"it: {_begin_again(context).words}",
                    ActionKind.FIX_INPUTS,
                ),
            )
        step = advise_on_silent_nodes(context)
        if step is None and first is not None and unreported.unreported_end(context, first) is not None:
            step = release_machines(context, [first])
        return PhaseSummary(Phase.CREATING, Reason.STARTING, _waits_for(context, observed, first), step)
    if status.quorum.verdict is Verdict.LOST:
        return PhaseSummary(
            Phase.BLOCKED,
            Reason.LOST_BEFORE_OPEN,
            "the majority ended, and the operator has not seen the members open the service: if they have not, there "
            "are no recovery shares and nothing to recover",
            _begin_again(context),
        )
    joined = sum(1 for record in context.live_nodes() if record.joined_at is not None)
    if status.quorum.verdict is Verdict.SUSPECTED:
        return summarize_isolation(context, status.phase, status.quorum.message) or _suspected_before_open(
            context, observed
        )
    if joined < context.spec.nodes:
        waiting = next((r for r in context.live_nodes() if r.joined_at is None and r.stop is None), None)
        so_far_joined = f"{joined} of {context.spec.nodes} nodes have joined"
        return PhaseSummary(
            Phase.CREATING,
            Reason.JOINING,
            f"{so_far_joined}; {_waits_for(context, observed, waiting)}{describe_join_failures(context)}",
            advise_on_silent_nodes(context) or _advise_on_unheard(context, observed),
        )
    identity = f"next_service_identity = service_cert.pem of ConfigMap {names.identity_config_map(context.name)}"
    return PhaseSummary(
        Phase.AWAITING_OPEN,
        Reason.MEMBERS_MUST_OPEN,
        f"the service runs and waits for its members to open it{proposals_so_far(status.governance)}",
        for_members(
            f"members: {how_to_open(plugin_of(context), status.governance, identity)}",
            ActionKind.OPEN_SERVICE,
            plugin_of(context).does("open"),
        ),
    )


def _advise_on_unheard(context: ReadOnlyContext, observed: ServiceView) -> NextStep | None:
    """What to look at where nodes answer the operator and the primary does not hear them."""
    unheard = [record.name for record in nodes_unheard_by_primary(context, observed, context.live_nodes())]
    return for_person(check_node_network(context), ActionKind.FIX_NETWORK, unheard) if unheard else None


def _begin_again(context: ReadOnlyContext, *, short_of_memory: bool = False) -> NextStep:
    """The volumes stay: members may have opened the service, and clients used it, while no operator observed it."""
    delete = f"kubectl -n {context.namespace} delete ccf {context.name}"
    corrected = " with more in spec.pods.resources.limits.memory" if short_of_memory else ""
    return for_person(
        f"{delete}; then create it again{corrected}: it reads what the volumes hold, recovers them if the service had "
        "been opened after all, and else starts anew, as you decide then",
        ActionKind.RECREATE_NETWORK,
        command=delete,
    )


def _waits_for(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord | None) -> str:
    if record is None:
        return "the next node is planned"
    pod = context.pod(record)
    if pod is None:
        return f"{record.name} is being created"
    if pod.unschedulable:
        return f"{record.name} cannot be placed: {pod.unschedulable}"
    container = pod.ccf if pod.stage.terminated is not None else pod.stage
    if container.waiting_reason not in (None, "PodInitializing", "ContainerCreating"):
        return f"{record.name} waits: {container.waiting_reason} {container.waiting_message or ''}".rstrip()
    return describe_problems(context, [record], observed) or f"{record.name} is starting"


def _how(record: NodeRecord) -> str:
    if record.ended is None:
        return ""
    ended = record.ended
    why = f" ({ended.reason})" if ended.reason else ""
    if ended.exit_code is not None:
        why = f" with exit code {ended.exit_code}"
    return why + (f": {ended.message}" if ended.message else "")


def _open(context: ReadOnlyContext, observed: ServiceView, governance: MembershipChanges) -> PhaseSummary:
    status = context.status
    verdict, message = status.quorum.verdict, status.quorum.message
    if verdict is Verdict.LOST:
        return _lost(context, message)
    if verdict is Verdict.SUSPECTED:
        return summarize_isolation(context, Phase.DEGRADED, message) or PhaseSummary(
            Phase.DEGRADED,
            Reason.QUORUM_SUSPECTED,
            message,
            advise_on_suspected_loss(context, observed, _start(context)),
        )
    ended = _ended_members(context)
    if ended:
        is_held_up = any(trust_objection(status, joiner) for joiner in governance.waiting)
        return PhaseSummary(
            Phase.DEGRADED,
            Reason.NODES_ENDED,
            "; ".join(filter(None, (f"{', '.join(ended)} ended; quorum holds", describe_backfills(context))))
            + describe_join_failures(context),
            ask_members(context, governance) or (advise_on_degraded_service(context, observed) if is_held_up else None),
        )
    if verdict is Verdict.DEGRADED:
        silent = advise_on_degraded_service(context, observed)
        return PhaseSummary(
            Phase.DEGRADED,
            Reason.NODES_SILENT,
            message + describe_join_failures(context),
            _about_unknown_nodes(context, silent),
        )
    out = unreported.excluded_from_service(context, context.service_nodes())
    wrong = "; ".join(
        filter(None, (describe_problems(context, context.service_nodes()), unreported.describe_excluded(context, out)))
    )
    parts = "the service is open", message, wrong, describe_backfills(context), status.service.approved_loss
    serves = "; ".join(filter(None, parts))
    serves += describe_rollout(context)
    step = (
        ask_members(context, governance)
        or advise_on_backfills(context)
        or advise_on_rollout(context)
        or advise_on_silent_nodes(context)
        or _advise_replacement(context, out, observed.primary)
        or ask_to_remove_rows(context, governance)
    )
    return PhaseSummary(Phase.RUNNING, rollout_reason(context), serves + describe_join_failures(context), step)


def _advise_replacement(context: ReadOnlyContext, out: Sequence[NodeRecord], primary: str | None) -> NextStep | None:
    words = unreported.advise_replacement(context, out, primary)
    return for_person(words, ActionKind.END_NODES, [record.name for record in out]) if words else None


def _suspected_before_open(context: ReadOnlyContext, observed: ServiceView) -> PhaseSummary:
    living = [record for record in silent_nodes(context, observed) if is_reported_running(context, record)]
    step = _begin_again(context)
    if living:
        first = check_network_before_ending(context, living)
        words = f"{first}. Only if that is of no use, and the service was never opened: {step.words}"
        step = for_person(words, ActionKind.FIX_NETWORK, [record.name for record in living])
    return PhaseSummary(context.status.phase, Reason.QUORUM_SUSPECTED, context.status.quorum.message, step)


def _about_unknown_nodes(context: ReadOnlyContext, silent: NextStep | None) -> NextStep | None:
    """What to do about members of the service of which no pod is known, as after a loss of the status; `silent`: about
    others that do not answer."""
    nodes = context.status.configuration.nodes if context.status.configuration else []
    unknown = [node for node in nodes if context.by_node_id(node) is None]
    if not unknown:
        return silent
    actions = "; ".join(f"remove_node {node}" for node in unknown)
    words = f"{len(unknown)} node(s) of the service have no known pod; if they run nowhere, members propose: {actions}"
    both = f"{words}. {silent.words}" if silent is not None else words
    return for_person(both, ActionKind.TRUST_OR_REMOVE_NODES, unknown)


def _lost(context: ReadOnlyContext, message: str) -> PhaseSummary:
    if context.spec.recovery.mode is RecoveryMode.DISABLED and unfinished_start(context) is None:
        return PhaseSummary(
            Phase.BLOCKED,
            Reason.RECOVERY_DISABLED,
            f"quorum is lost for good ({message}) and spec.recovery.mode is Disabled",
            for_decision(
                f"to have it recovered once: {_start(context)} . To have every loss recovered: "
                f"kubectl -n {context.namespace} patch ccf {context.name} --type merge "
                """-p '{"spec":{"recovery":{"mode":"Automatic"}}}'""",
                Action.START,
                _start(context),
            ),
        )
    if (paused := context.status.paused) is not None:
        why = f": {paused.reason}" if paused.reason else ""
        resume = decision_command(context.observation, Action.RESUME, paused.token)
        return PhaseSummary(
            Phase.BLOCKED,
            Reason.RECOVERY_PAUSED,
            f"quorum is lost for good ({message}); attempt {paused.attempt} was ended by {paused.decision}{why}",
            for_decision(f"to have it recovered: {resume}", Action.RESUME, resume),
        )
    volumes = [volume.name for volume in context.status.volumes if volume.lineage]
    if (taken := deletion_blocking_recovery(context, volumes)) is not None:
        return PhaseSummary(
            Phase.BLOCKED,
            Reason.VOLUMES_TAKEN,
            f"quorum is lost for good ({message}), and no volume is left to recover from: {taken.message}",
            for_person(taken.remedy, ActionKind.KEEP_VOLUMES) if taken.remedy else _make_way(context),
        )
    past = context.status.history[0].message if context.status.history else message
    return PhaseSummary(
        Phase.RECOVERING, Reason.BETWEEN_ATTEMPTS, f"quorum is lost for good; a new attempt follows shortly ({past})"
    )


def _make_way(context: ReadOnlyContext) -> NextStep:
    """What frees claims whose volumes stay, where nodes that can never commit again still use them."""
    going = obstacles_of(context.status.obstacles, {context.namespace})
    if (step := advise_on_obstacles(going, context.namespace)) is not None:
        return step
    if pods := in_the_way(context):
        delete = f"kubectl -n {context.namespace} delete pod {' '.join(pods)}"
        return for_person(f"to have the claims made anew: {delete}", ActionKind.END_NODES, pods, delete)
    return for_person(
        "wait: the operator makes claims anew and reads their volumes by itself; bring back what else is missing: "
        f"kubectl -n {context.namespace} get pvc -l {labels.NETWORK}={context.name}",
        ActionKind.KEEP_VOLUMES,
    )


def _start(context: ReadOnlyContext) -> str:
    return decision_command(context.observation, Action.START, context.status.recovery_token or "")


def _ended_members(context: ReadOnlyContext) -> list[str]:
    nodes = context.status.configuration.nodes if context.status.configuration else []
    return [
        record.name for node in nodes if (record := context.by_node_id(node)) is not None and record.ended is not None
    ]


def _about_vote(context: ReadOnlyContext, proposal: AwaitedProposal) -> NextStep:
    vote = plugin_of(context).does("vote", proposal.id[:8], "yes")
    return for_members(
        f"members: vote for proposal {proposal.id} ({vote}), {counted(proposal.ballots, 'ballot')} in, to "
        f"{'; '.join(proposal.what)}",
        ActionKind.VOTE_ON_PROPOSAL,
        vote,
        [proposal.id],
    )


def ask_to_remove_rows(context: ReadOnlyContext, governance: MembershipChanges) -> NextStep | None:
    """Ask the members to remove the rows of terminated joiners, unless the operator member proposes that."""
    own, rows = context.status.operator_member, rows_for_members(governance.abandoned)
    if not rows or governance.waiting or (own is not None and own.usable):
        return None
    command = plugin_of(context).does("trust")
    return for_members(
        f"The node table has {len(rows)} Pending rows of nodes that terminated before they were trusted. This is not "
        f"urgent. To remove the rows, each member runs: {command}",
        ActionKind.TRUST_OR_REMOVE_NODES,
        command,
        rows,
    )


def ask_members(context: ReadOnlyContext, governance: MembershipChanges) -> NextStep | None:
    """What members should propose about nodes; None if nothing, or if the operator does it.

    Where the constitution leaves what the operator has proposed to them, they vote.
    """
    own = context.status.operator_member
    if own is not None and own.usable:
        return _about_vote(context, own.proposal) if own.proposal is not None else None
    actions = [
        *(f"transition_node_to_trusted {r.node_id} ({r.name})" for r in governance.trust),
        *(f"remove_node {node} ({context.node_title(node)})" for node in governance.remove),
    ]
    if not actions:
        return None
    together = " in one proposal" if len(actions) > 1 else ""
    return for_members(
        f"members: propose and vote{together}: {'; '.join(actions)}",
        ActionKind.TRUST_OR_REMOVE_NODES,
        plugin_of(context).does("trust") if governance.trust or governance.ended or governance.replaced else None,
        [*(record.name for record in governance.trust), *(context.node_title(node) for node in governance.remove)],
    )
