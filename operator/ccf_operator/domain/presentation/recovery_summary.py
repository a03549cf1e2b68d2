"""The messages for a disaster recovery until the winner is chosen. `recovered_summary` has those that follow."""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes import unreported, unresponsive
from ccf_operator.domain.nodes.liveness import is_reported_running, is_running_unheard
from ccf_operator.domain.nodes.operator_isolation import is_isolated
from ccf_operator.domain.nodes.termination import may_be_running, may_have_run_unseen
from ccf_operator.domain.obstacles.tracking import obstacles_of, shorten
from ccf_operator.domain.presentation.machine_advice import (
    advise_on_gone_pods,
    advise_on_machines,
    advise_on_unreported,
    release_machines,
)
from ccf_operator.domain.presentation.message import Message, Step, commands_for, for_decision, for_person, optional
from ccf_operator.domain.presentation.network_advice import check_isolated_operator, check_operator_network
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.presentation.silent_nodes_advice import advise_on_silent_nodes, describe_problems
from ccf_operator.domain.quorum.quorum_loss import Deadlock
from ccf_operator.domain.quorum.survivors import judge_deadlock
from ccf_operator.domain.recovery.fencing import STOPPING
from ccf_operator.domain.recovery.replay import replay_limit, unmeasured_replay_time
from ccf_operator.domain.recovery.two_services import has_given_up_the_old
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots


def ending_nodes(context: ReadOnlyContext) -> Message:
    start = context.status.start
    assert start is not None
    title = f"attempt {start.attempt}, started by {start.decision}"
    if start.ending_since is None:
        abort = commands_for(context).decide(Action.ABORT, start.token)
        message = Message(f"{title}: the service gets no new clients; then its nodes are ended")
        return message.with_advice(optional(Step("to call it off", abort)))
    left = [record for record in context.status.nodes if may_be_running(record)]
    is_slow = context.now - start.ending_since > STOPPING
    return Message(
        f"{title}: it begins when the ends of enough nodes are proven; {', '.join(r.name for r in left)} may still run"
    ).with_advice(release_machines(context, left) if is_slow else None)


def awaiting_volume_snapshots(context: ReadOnlyContext, overdue: Sequence[str]) -> Message:
    awaited = awaited_volume_snapshots(context.attempt)
    named = ", ".join(f"{one.name} ({shorten(one.problem)})" if one.problem else one.name for one in awaited)
    message = Message(f"attempt {context.attempt.number}: candidates wait for VolumeSnapshots: {named}")
    if not overdue:
        return message
    skip = commands_for(context).patch('{"spec": {"recovery": {"snapshotBefore": {"policy": "BestEffort"}}}}')
    return message.with_advice(
        for_person(
            ActionKind.FIX_INPUTS,
            Step("correct what keeps them from becoming ready; one that you delete is made anew"),
            Step("Or go on without them, for a recovery changes no ledger that has survived", skip),
            targets=[f"VolumeSnapshot {name}" for name in overdue],
            command=skip,
        )
    )


def fencing(context: ReadOnlyContext) -> Message:
    attempt = context.attempt
    left = [one.volume for one in attempt.candidates if one.node is None and one.result is None]
    return (
        Message(f"attempt {attempt.number}: making sure that nothing writes to {', '.join(left)}")
        .with_details(attempt.message)
        .with_advice(advise_on_doubt(context) if attempt.reason is Reason.LOSS_DOUBTED else None)
    )


def reading_ledgers(context: ReadOnlyContext) -> Message:
    attempt = context.attempt
    done = sum(one.result is not None for one in attempt.candidates)
    failures = _describe_failures(attempt) if attempt.reason is Reason.TRYING_AGAIN else []
    is_doubted = attempt.reason is Reason.LOSS_DOUBTED
    message = (
        Message(f"attempt {attempt.number}: {done} of {len(attempt.candidates)} candidates have a result")
        .with_details(attempt.message, *failures, describe_problems(context, _candidate_nodes(context)))
        .with_advice(advise_on_doubt(context) if is_doubted else advise_on_silent_nodes(context))
    )
    return _add_long_replays(context, message)


def awaiting_approval(context: ReadOnlyContext) -> Message:
    """Put the advice to check the network first if candidates are running but do not answer."""
    attempt, operator, nodes = context.attempt, context.observation.operator, _candidate_nodes(context)
    advice = _offer_decisions(context)
    silent = [one for one in unresponsive.unresponsive_nodes(nodes, context.now) if is_reported_running(context, one)]
    if any(is_running_unheard(context, one) for one in nodes) and is_isolated(operator, context.now):
        otherwise = advice.with_preface("Else, ")
        advice = for_person(ActionKind.FIX_NETWORK, Step(check_isolated_operator(operator)), *otherwise.steps)
    elif silent:
        advice = advice.with_preface(f"{check_operator_network(context, silent)}. Or ")
    message = Message(f"attempt {attempt.number}: {attempt.message}")
    return message.with_details(*_describe_failures(attempt)).with_advice(advice)


def advise_on_doubt(context: ReadOnlyContext) -> Message:
    """Advise on an attempt that waits because new observations contradict the proof of quorum loss."""
    nodes = context.status.service_nodes()
    if has_given_up_the_old(context.attempt, context.uid):
        return release_machines(context, nodes).with_preface("if it stays so, ")
    fenced = [r for r in nodes if r.stop is not None and r.ended is None]
    if fenced and context.attempt.winner is None and judge_deadlock(context) is Deadlock.CONFIRMED:
        return release_machines(context, fenced)
    abort = commands_for(context).decide(Action.ABORT, context.attempt.token)
    unclear = unreported.unreported_nodes(context, nodes)
    unclear += [r for r in nodes if r.ended is not None and may_have_run_unseen(r.ended)]
    if unclear:
        step = Step(f"{advise_on_unreported(context, unclear)} . Or end this attempt", abort)
        return for_decision(Action.ABORT, step)
    if alive := [record.name for record in context.status.live_nodes() if record.alive_evidence is not None]:
        step = Step(
            f"{', '.join(alive)} still runs, whatever was said of its machine: if its service is to go on, take that "
            "back (remove the taint, let its kubelet register). Else end its process where it runs; then end this "
            "attempt, and another follows after a Resume",
            abort,
        )
        return for_decision(Action.ABORT, step)
    steps = [Step("if it stays so, end this attempt, and start another where the service does not come back", abort)]
    if gone := unreported.nodes_without_pods(context, nodes):
        steps.append(Step(advise_on_gone_pods(gone)))
    return for_decision(Action.ABORT, *steps)


def advise_on_two_services(context: ReadOnlyContext) -> Message:
    """Offer the choice between the recovered service and the old one, which has returned."""
    attempt, commands = context.attempt, commands_for(context)
    return for_decision(
        Action.APPROVE,
        Step("find out which of the two clients have used since"),
        Step(
            f"To go on with the recovered one, giving up {'; '.join(attempt.possible_loss)}",
            commands.decide(Action.APPROVE, attempt.token),
        ),
        Step(
            "To go on with the other, giving up all that the recovered one may have committed",
            commands.decide(Action.ABORT, attempt.token),
        ),
    )


def _offer_decisions(context: ReadOnlyContext) -> Message:
    attempt, commands = context.attempt, commands_for(context)
    approve = commands.decide(Action.APPROVE, attempt.token)
    match attempt.reason:
        case Reason.TWO_SERVICES:
            return advise_on_two_services(context)
        case Reason.APPROVAL_REQUIRED if not attempt.possible_loss:
            return for_decision(Action.APPROVE, Step("to go on", approve))
        case Reason.APPROVAL_REQUIRED:
            step = Step("To recover without what may be missing", approve)
            return for_decision(Action.APPROVE, _repair_and_wait(context), step)
        case Reason.MAY_HAVE_OPENED:
            step = Step("If that service was never used, or all that it committed may be given up", approve)
            return for_decision(Action.APPROVE, _repair_and_wait(context), step)
        case _:
            step = Step("To end this attempt", commands.decide(Action.ABORT, attempt.token))
            return for_decision(Action.ABORT, _repair_and_wait(context), step)


def _repair_and_wait(context: ReadOnlyContext) -> Step:
    attempt = context.attempt
    names = {name for one in attempt.candidates for name in (one.volume, one.node) if name is not None}
    if obstacles := obstacles_of(context.status.obstacles, names):
        repair = str(step_for(obstacles[0], context.namespace))
    else:
        repair = "bring back a volume or a machine that is missing"
        if _failed_volumes(attempt):
            repair = "bring back a volume or a machine that is missing, or mend what has ended the candidates"
        if writers := _unreported_writers(context):
            repair = f"{advise_on_machines(context, writers)}. Or {repair}"
    return Step(f"{repair}: the operator checks again by itself, and nothing is lost by waiting")


def _failed_volumes(attempt: Attempt) -> dict[str, list[str]]:
    """Return the volumes whose candidates did not recover a ledger, grouped by cause."""
    volumes: dict[str, list[str]] = {}
    for candidate in attempt.candidates:
        if candidate.result not in (None, CandidateResult.RECOVERED, CandidateResult.EXCLUDED) and candidate.detail:
            volumes.setdefault(candidate.detail, []).append(candidate.volume)
    return volumes


def _describe_failures(attempt: Attempt) -> list[str]:
    return [f"{', '.join(volumes)}: {cause}" for cause, volumes in _failed_volumes(attempt).items()]


def _unreported_writers(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes that may still write to a candidate's volume, and whose termination no kubelet will report."""
    without_node = (one for one in context.attempt.candidates if one.node is None)
    unread = {one.volume for one in without_node if one.result is CandidateResult.UNREACHABLE}
    return [
        r
        for r in context.status.live_nodes()
        if r.volume in unread and unreported.unreported_end(r, context.answers(r), context.pod(r)) is not None
    ]


def _candidate_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    found = (context.status.node(candidate.node or "") for candidate in context.attempt.candidates)
    return [record for record in found if record is not None]


def _add_long_replays(context: ReadOnlyContext, message: Message) -> Message:
    """Add the candidates that have replayed for longer than `candidateDeadline` without reporting progress."""
    candidates = [candidate for candidate in context.attempt.candidates if _is_long_replay(context, candidate)]
    if not candidates:
        return message
    deadline, first = context.spec.recovery.candidate_deadline, candidates[0]
    waits = ", ".join(f"{one.node} (limit {replay_limit(one, deadline)})" for one in candidates)
    step = Step(
        f"No action is required. The log of pod {first.node} shows whether the replay advances. If you exclude a "
        "volume, the operator requires approval where committed transactions may be missing. If the node hangs, "
        "exclude its volume",
        commands_for(context).plugin("recovery exclude", first.volume),
    )
    detail = f"still replaying the ledger, and this CCF release reports no progress: {waits}"
    return message.with_details(detail).with_advice(optional(step))


def _is_long_replay(context: ReadOnlyContext, candidate: Candidate) -> bool:
    record = context.status.node(candidate.node or "")
    if candidate.result is not None or record is None:
        return False
    elapsed = unmeasured_replay_time(candidate, context.answers(record), context.now)
    return elapsed > context.spec.recovery.candidate_deadline
