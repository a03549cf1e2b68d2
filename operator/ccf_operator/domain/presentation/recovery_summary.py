"""The summary of a disaster recovery: how far it is, and what members or a person must do."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, CandidateResult, Start
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import expiring_certificates
from ccf_operator.domain.nodes import unreported, unresponsive
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.operator_isolation import is_isolated
from ccf_operator.domain.nodes.termination import may_be_running, may_have_run_unseen
from ccf_operator.domain.presentation.commands import decision_command
from ccf_operator.domain.presentation.long_replays import with_long_replays
from ccf_operator.domain.presentation.member_instructions import (
    how_to_open,
    how_to_submit_shares,
    proposals_so_far,
    shares_so_far,
)
from ccf_operator.domain.presentation.network_advice import (
    check_isolated_operator,
    check_operator_network,
)
from ccf_operator.domain.presentation.next_step import NextStep, for_decision, for_members, for_person
from ccf_operator.domain.presentation.obstacle_advice import advice
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles, obstacles_of, shorten
from ccf_operator.domain.presentation.silent_nodes_advice import (
    advise_on_machines,
    advise_on_silent_nodes,
    describe_problems,
    release_machines,
)
from ccf_operator.domain.presentation.summary import (
    PhaseSummary,
    describe_join_failures,
    is_running_unheard,
    plugin_of,
    summarize_isolation,
)
from ccf_operator.domain.quorum.loss import Deadlock
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.survivors import judge_deadlock
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step, decryption_progress
from ccf_operator.domain.recovery.fencing import STOPPING
from ccf_operator.domain.recovery.recovered_network import (
    awaited_joiners,
    joiners,
    losers,
    may_have_been_accepted,
    snapshot_that_joiners_lack,
)
from ccf_operator.domain.recovery.two_services import has_given_up_the_old
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots, is_overdue
from ccf_operator.model import names


def summarize_start(context: ReadOnlyContext, start: Start) -> PhaseSummary:
    who = f"attempt {start.attempt}, started by {start.decision}"
    if start.ending_since is None:
        return PhaseSummary(
            Phase.RECOVERING,
            Reason.ENDING_NODES,
            f"{who}: the service gets no new clients; then its nodes are ended",
            NextStep(f"to call it off: {decision_command(context.observation, Action.ABORT, start.token)}"),
        )
    left = [record for record in context.status.nodes if may_be_running(record)]
    slow = context.now - start.ending_since > STOPPING
    return PhaseSummary(
        Phase.RECOVERING,
        Reason.ENDING_NODES,
        f"{who}: it begins when the ends of enough nodes are proven; {', '.join(r.name for r in left)} may still run",
        release_machines(context, left) if slow else None,
    )


def summarize_recovery(context: ReadOnlyContext, recovering: ServiceView | None) -> PhaseSummary:
    attempt = context.attempt
    number = f"attempt {attempt.number}"
    match attempt.phase:
        case AttemptPhase.AWAITING_APPROVAL:
            return PhaseSummary(
                Phase.BLOCKED,
                attempt.reason or Reason.APPROVAL_REQUIRED,
                f"{number}: {attempt.message}{_why_not_recovered(attempt)}",
                _next_step_of_attempt(context),
            )
        case AttemptPhase.FENCING if attempt.reason is None and awaited_volume_snapshots(attempt):
            return _awaiting_volume_snapshots(context)
        case AttemptPhase.FENCING:
            left = [c.volume for c in attempt.candidates if c.node is None and c.result is None]
            waits = f"; {attempt.message}" if attempt.message else ""
            reason = attempt.reason or Reason.FENCING
            step = _out_of_doubt(context) if reason is Reason.LOSS_DOUBTED else None
            said = f"{number}: making sure that nothing writes to {', '.join(left)}{waits}"
            return PhaseSummary(Phase.RECOVERING, reason, said, step)
        case AttemptPhase.RECOVERING:
            done = sum(c.result is not None for c in attempt.candidates)
            counted = f"{number}: {done} of {len(attempt.candidates)} candidates have a result"
            waits = f"; {attempt.message}" if attempt.message else ""
            if attempt.reason is Reason.TRYING_AGAIN:
                waits += _why_not_recovered(attempt)
            wrong = describe_problems(context, _candidates(context))
            reason = attempt.reason or Reason.CANDIDATES
            step = _out_of_doubt(context) if reason is Reason.LOSS_DOUBTED else advise_on_silent_nodes(context)
            message = counted + waits + (f"; {wrong}" if wrong else "")
            return with_long_replays(context, PhaseSummary(Phase.RECOVERING, reason, message, step))
    assert attempt.winner is not None
    chosen = f"{number}: {attempt.winner.volume} with {attempt.winner.tx_id} was chosen"
    if attempt.reason is Reason.LOSS_DOUBTED:
        step = _out_of_doubt(context)
        return PhaseSummary(Phase.RECOVERING, Reason.LOSS_DOUBTED, f"{chosen}; {attempt.message}", step)
    if attempt.reason is Reason.TWO_SERVICES:
        return PhaseSummary(
            Phase.BLOCKED,
            Reason.TWO_SERVICES,
            f"{chosen}; {attempt.message}",
            _choose_between_services(context),
        )
    if _is_leaderless(context):
        return _leaderless(context)
    if attempt.phase is AttemptPhase.JOINING:
        return _offer_replay(context, _joining(context, chosen))
    if recovering is None or recovering.primary is None:
        return PhaseSummary(
            Phase.AWAITING_MEMBERS,
            Reason.ELECTING,
            f"{chosen}; its nodes elect a primary; then the members go on with it",
        )
    return _offer_replay(context, _awaiting_members(context, recovering))


def _offer_replay(context: ReadOnlyContext, summary: PhaseSummary) -> PhaseSummary:
    """Add the way out where joiners get no snapshot, as long as the attempt can be aborted."""
    seqno = snapshot_that_joiners_lack(context)
    if seqno is None or may_have_been_accepted(context):
        return summary
    said = (
        f"{summary.message}; the winner admits nobody who starts before its snapshot at {seqno}, and a joiner got "
        "none: opened so, the service may stay short of nodes"
    )
    words = (
        "if the pod <joiner>-history cannot be made to run, or sends what proves nothing, abort this attempt before "
        "the members vote, and then resume: the next one starts from no snapshot, so that joiners need none: "
        f"{decision_command(context.observation, Action.ABORT, context.attempt.token)}"
    )
    step = summary.step or advise_on_obstacles(context.status.obstacles, context.namespace)
    offered = NextStep(words) if step is None else replace(step, words=f"{step.words} . But {words}")
    return replace(summary, message=said, step=offered)


def _awaiting_volume_snapshots(context: ReadOnlyContext) -> PhaseSummary:
    awaited = awaited_volume_snapshots(context.attempt)
    named = ", ".join(f"{one.name} ({shorten(one.problem)})" if one.problem else one.name for one in awaited)
    said = f"attempt {context.attempt.number}: candidates wait for VolumeSnapshots: {named}"
    overdue = [f"VolumeSnapshot {one.name}" for one in awaited if is_overdue(context, one)]
    if not overdue:
        return PhaseSummary(Phase.RECOVERING, Reason.TAKING_VOLUME_SNAPSHOTS, said)
    patch = '{"spec": {"recovery": {"snapshotBefore": {"policy": "BestEffort"}}}}'
    command = f"kubectl -n {context.namespace} patch ccf {context.name} --type merge -p '{patch}'"
    words = (
        "correct what keeps them from becoming ready; one that you delete is made anew. Or go on without them, for a "
        f"recovery changes no ledger that has survived: {command}"
    )
    step = for_person(words, ActionKind.FIX_INPUTS, overdue, command)
    return PhaseSummary(Phase.BLOCKED, Reason.VOLUME_SNAPSHOT_REQUIRED, said, step)


def _why_not_recovered(attempt: Attempt) -> str:
    """What became of candidates that were to recover a ledger and have not, each cause once."""
    volumes: dict[str, list[str]] = {}
    for candidate in attempt.candidates:
        if candidate.result not in (None, CandidateResult.RECOVERED, CandidateResult.EXCLUDED) and candidate.detail:
            volumes.setdefault(candidate.detail, []).append(candidate.volume)
    return "".join(f"; {', '.join(them)}: {why}" for why, them in volumes.items())


def _keep_volumes_unread(context: ReadOnlyContext) -> list[NodeRecord]:
    """Nodes whose ends nobody reports any more, and which may still write to a volume that is to be read."""
    without_node = (one for one in context.attempt.candidates if one.node is None)
    unread = {one.volume for one in without_node if one.result is CandidateResult.UNREACHABLE}
    return [r for r in context.live_nodes() if r.volume in unread and unreported.unreported_end(context, r) is not None]


def _candidates(context: ReadOnlyContext) -> list[NodeRecord]:
    """The nodes of its candidates."""
    found = (context.status.node(candidate.node or "") for candidate in context.attempt.candidates)
    return [record for record in found if record is not None]


def _next_step_of_attempt(context: ReadOnlyContext) -> NextStep:
    """What a person can do about an attempt that waits for one: the network first, where candidates are not heard."""
    step = _decisions_about(context)
    unheard_of = any(is_running_unheard(context, record) for record in _candidates(context))
    if unheard_of and is_isolated(context.observation.operator, context.now):
        words = f"{check_isolated_operator(context.observation.operator)}. Else, {step.words}"
        return for_person(words, ActionKind.FIX_NETWORK)
    silent = [
        record
        for record in unresponsive.unresponsive_nodes(context, _candidates(context))
        if is_reported_running(context, record)
    ]
    return replace(step, words=f"{check_operator_network(context, silent)}. Or {step.words}") if silent else step


def _decisions_about(context: ReadOnlyContext) -> NextStep:
    attempt = context.attempt
    approve = decision_command(context.observation, Action.APPROVE, attempt.token)
    if attempt.reason is Reason.APPROVAL_REQUIRED and not attempt.possible_loss:
        return for_decision(f"to go on: {approve}", Action.APPROVE, approve)
    names = {name for one in attempt.candidates for name in (one.volume, one.node) if name is not None}
    mend = advice(obstacles_of(context.status.obstacles, names), context.namespace)
    if not mend:
        ended = ", or mend what has ended the candidates" if _why_not_recovered(attempt) else ""
        mend = f"bring back a volume or a machine that is missing{ended}"
        if doubtful := _keep_volumes_unread(context):
            mend = f"{advise_on_machines(context, doubtful)}. Or {mend}"
    wait = f"{mend}: the operator checks again by itself, and nothing is lost by waiting"
    match attempt.reason:
        case Reason.APPROVAL_REQUIRED:
            words = f"{wait}. To recover without what may be missing: {approve}"
            return for_decision(words, Action.APPROVE, approve)
        case Reason.MAY_HAVE_OPENED:
            words = f"{wait}. If that service was never used, or all that it committed may be given up: {approve}"
            return for_decision(words, Action.APPROVE, approve)
        case Reason.TWO_SERVICES:
            return _choose_between_services(context)
        case _:
            end = decision_command(context.observation, Action.ABORT, attempt.token)
            return for_decision(f"{wait}. To end this attempt: {end}", Action.ABORT, end)


def _out_of_doubt(context: ReadOnlyContext) -> NextStep:
    if has_given_up_the_old(context):
        step = release_machines(context, context.service_nodes())
        return replace(step, words=f"if it stays so, {step.words}")
    fenced = [r for r in context.service_nodes() if r.stop is not None and r.ended is None]
    if fenced and context.attempt.winner is None and judge_deadlock(context) is Deadlock.CONFIRMED:
        return release_machines(context, fenced)
    end = decision_command(context.observation, Action.ABORT, context.attempt.token)
    unclear = unreported.unreported_nodes(context, context.service_nodes())
    unclear += [r for r in context.service_nodes() if r.ended is not None and may_have_run_unseen(r.ended)]
    if unclear:
        words = f"{unreported.advise_on_unreported(context, unclear)} . Or end this attempt: {end}"
    elif alive := [record.name for record in context.live_nodes() if record.alive_evidence is not None]:
        words = (
            f"{', '.join(alive)} still runs, whatever was said of its machine: if its service is to go on, take that "
            "back (remove the taint, let its kubelet register). Else end its process where it runs; then end this "
            f"attempt, and another follows after a Resume: {end}"
        )
    else:
        words = f"if it stays so, end this attempt, and start another where the service does not come back: {end}"
        if gone := unreported.nodes_without_pods(context, context.service_nodes()):
            words += f" . {unreported.advise_on_gone_pods(gone)}"
    return for_decision(words, Action.ABORT, end)


def _choose_between_services(context: ReadOnlyContext) -> NextStep:
    attempt = context.attempt
    keep_new = decision_command(context.observation, Action.APPROVE, attempt.token)
    keep_old = decision_command(context.observation, Action.ABORT, attempt.token)
    return for_decision(
        "find out which of the two clients have used since. To go on with the recovered one, giving up "
        f"{'; '.join(attempt.possible_loss)}: {keep_new} . To go on with the other, giving up all that the recovered "
        f"one may have committed: {keep_old}",
        Action.APPROVE,
        keep_new,
    )


def _is_leaderless(context: ReadOnlyContext) -> bool:
    """Whether the recovering network has had no primary for so long that it may stay so."""
    attempt = context.attempt
    window = context.spec.recovery.quorum_loss_window
    return attempt.leaderless_since is not None and context.now - attempt.leaderless_since >= window


def _leaderless(context: ReadOnlyContext) -> PhaseSummary:
    attempt, winner = context.attempt, context.winner
    living = [r for r in (context.status.node(winner.node), *joiners(context)) if r and may_be_running(r)]
    said = (
        f"attempt {attempt.number}: {winner.volume} with {winner.tx_id} was chosen, but its network shows no primary "
        f"since {_moment(attempt.leaderless_since)}"
    )
    gone = [record for record in living if context.pod(record) is None]
    there = [record for record in living if record not in gone]
    delete = f"kubectl -n {context.namespace} delete pod {' '.join(r.name for r in there)}" if there else None
    ends = filter(None, (delete, advise_on_machines(context, gone) if gone else None))
    end = f"end the nodes that hang, and a new attempt follows: {' ; '.join(ends)}"
    unheard_of = [record for record in living if is_running_unheard(context, record)]
    if unclear := unreported.unreported_nodes(context, living):
        step = release_machines(context, unclear)
    elif unheard_of:
        words = f"{check_operator_network(context, unheard_of)}. Only if they hang: {end}"
        step = for_person(words, ActionKind.FIX_NETWORK, [record.name for record in unheard_of])
    else:
        step = for_person(f"if it stays so, {end}", ActionKind.END_NODES, [record.name for record in living], delete)
    return summarize_isolation(context, Phase.RECOVERING, said) or PhaseSummary(
        Phase.RECOVERING, Reason.NO_PRIMARY, said, step
    )


def _joining(context: ReadOnlyContext, chosen: str) -> PhaseSummary:
    if waiting := [r.name for r in awaited_joiners(context)]:
        wrong = describe_problems(context, joiners(context))
        said = f"{chosen}; {', '.join(waiting)} join it{describe_join_failures(context)}" + (
            f"; {wrong}" if wrong else ""
        )
        return PhaseSummary(Phase.RECOVERING, Reason.JOINING, said, advise_on_silent_nodes(context))
    left = [r.name for r in losers(context) if r.ended is None]
    if left:
        return PhaseSummary(
            Phase.RECOVERING,
            Reason.LOSERS_REMAIN,
            f"{chosen}; {', '.join(left)} must have ended before the members are asked, so that no two are offered",
            release_machines(context, losers(context)),
        )
    return PhaseSummary(
        Phase.RECOVERING, Reason.JOINING, f"{chosen}; nodes are joining it{describe_join_failures(context)}"
    )


def _awaiting_members(context: ReadOnlyContext, recovering: ServiceView) -> PhaseSummary:
    awaits = awaited_step(recovering) or AwaitedStep.ACCEPT_SERVICE
    where = f"{recovering.primary}.{names.nodes_service(context.name)}.{context.namespace}"
    message, step = _about_members(context, recovering, awaits, where)
    return PhaseSummary(Phase.AWAITING_MEMBERS, Reason(awaits.value), message + _who_is_missing(context, awaits), step)


def _who_is_missing(context: ReadOnlyContext, awaits: AwaitedStep) -> str:
    """What to add where the recovered service has fewer nodes than it should."""
    there = [r for r in context.live_nodes() if r.attempt == context.attempt.number and r.stop is None]
    joined = sum(r.joined_at is not None for r in there)
    said = "" if joined >= context.spec.nodes else f"; {joined} of {context.spec.nodes} nodes have joined"
    late = [r.name for r in there if r.command is Command.JOIN and r.joined_at is None]
    if late and awaits is not AwaitedStep.ACCEPT_SERVICE:
        said += f"; {', '.join(late)} came too late: members trust such nodes once the service is open"
    if any(one.at <= context.now for one in expiring_certificates(context)):
        said += "; nobody can join for certificates have run out: condition CertificatesExpiring says how to renew them"
    return said


def _about_members(
    context: ReadOnlyContext, recovering: ServiceView, awaits: AwaitedStep, where: str
) -> tuple[str, NextStep | None]:
    plugin, governance = plugin_of(context), context.status.governance
    identities = (
        "next_service_identity = the certificate in /node/network and previous_service_identity = the one in "
        f"/node/service/previous_identity, at {where}"
    )
    match awaits:
        case AwaitedStep.ACCEPT_SERVICE:
            return (
                f"recovered {context.winner.tx_id}; the members must accept the new service"
                f"{proposals_so_far(governance)}; nothing times out",
                for_members(
                    f"members: {how_to_open(plugin, governance, identities)}; then recovery members: "
                    f"{plugin.does('submit-share')}",
                    ActionKind.ACCEPT_SERVICE,
                    plugin.does("open"),
                ),
            )
        case AwaitedStep.RECOVERY_SHARES:
            return (
                "the members have accepted the recovered service; recovery shares are needed to decrypt its ledger"
                f"{shares_so_far(governance.shares if governance is not None else None)}",
                for_members(
                    f"recovery members: {how_to_submit_shares(plugin, governance)} (submit recovery shares at "
                    f"{where}), again if the primary has changed since",
                    ActionKind.SUBMIT_SHARES,
                    plugin.does("submit-share"),
                ),
            )
        case AwaitedStep.DECRYPTING:
            far = decryption_progress(recovering)
            seen = f" (seqno {far.done} of {far.target})" if far is not None else ""
            return (
                "enough recovery shares were submitted; the ledger is being decrypted"
                f"{seen} and the service opens by itself",
                None,
            )
        case AwaitedStep.OPENING:
            return "the ledger is decrypted; the service opens once that has committed", None
        case AwaitedStep.DEAD_END:
            return (
                "the shares were submitted, but whoever was to open the service has ended: it awaits shares that it "
                f"cannot take any more, since {_moment(context.attempt.stuck_since)}; if it stays so, a new attempt "
                "follows, for which the members vote and submit shares once more",
                None,
            )


def _moment(when: datetime | None) -> str:
    return f"{when:%H:%M:%S} UTC" if when is not None else "now"
