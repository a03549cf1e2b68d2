"""Builds the messages for a disaster recovery until the winner is chosen. `recovered_summary` builds the later ones."""

from collections.abc import Iterator, Sequence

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
from ccf_operator.domain.nodes.uncreated_pods import unadmitted_nodes
from ccf_operator.domain.obstacles.tracking import shorten
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.admission_advice import check_admission
from ccf_operator.domain.presentation.candidate_advice import advise_on_next_try
from ccf_operator.domain.presentation.consequences import describe_waiting
from ccf_operator.domain.presentation.leading_cause import (
    awaits_space,
    is_only_obstructed,
    leading_cause,
    obstacles_of_candidates,
)
from ccf_operator.domain.presentation.machine_advice import (
    advise_on_gone_pods,
    advise_on_machines,
    advise_on_unreported,
    is_stuck_terminating,
    release_machines,
)
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_decision,
    for_person,
    last_resorts,
    listed,
    optional,
)
from ccf_operator.domain.presentation.network_advice import check_isolated_operator, check_operator_network
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.presentation.silent_nodes_advice import advise_on_silent_nodes, describe_problems
from ccf_operator.domain.presentation.stopped_nodes_advice import advise_on_returned_nodes
from ccf_operator.domain.presentation.store_advice import repair_archive
from ccf_operator.domain.presentation.undecryptable_advice import advise_on_pin
from ccf_operator.domain.quorum.quorum_loss import Deadlock
from ccf_operator.domain.quorum.survivors import judge_deadlock
from ccf_operator.domain.recovery.data_loss.coverage import has_read_every_ledger
from ccf_operator.domain.recovery.fencing import STOPPING
from ccf_operator.domain.recovery.stakes import stakes_of
from ccf_operator.domain.recovery.two_services import is_old_service_discarded
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots
from ccf_operator.domain.sentences import join_sentences

EVERY_LEDGER_READ = "The ledger of every node was read, so starting a stopped Kubernetes node recovers nothing more."


def ending_nodes(context: ReadOnlyContext) -> Message:
    start = context.status.start
    assert start is not None
    purpose = f" for a switchover to site {start.to_site}" if start.to_site is not None else ""
    message = Message(f"Decision {start.decision} requested recovery attempt {start.attempt}{purpose}.")
    if start.ending_since is None:
        abort = decision_step(context, "To cancel the recovery, run:", Action.ABORT, start.token)
        detail = "The operator stops routing new clients to the service, and then terminates its nodes."
        return message.with_details(detail).with_advice(optional(abort))
    left = [
        record for record in context.status.nodes if may_be_running(record) and not context.status.is_removed(record)
    ]
    is_slow = context.now - start.ending_since > STOPPING
    return message.with_details(
        "The attempt begins when the operator has proof that enough nodes have terminated.",
        f"{listed('Node', [record.name for record in left])} may still be running." if left else None,
    ).with_advice(release_machines(context, left) if is_slow else None)


def awaiting_volume_snapshots(context: ReadOnlyContext, overdue: Sequence[str]) -> Message:
    awaited = awaited_volume_snapshots(context.attempt)
    snapshots = listed("VolumeSnapshot", [one.name for one in awaited])
    message = Message(f"Recovery attempt {context.attempt.number} is waiting for {snapshots}.").with_details(
        *(f"VolumeSnapshot {one.name} is not ready: {shorten(one.problem)}" for one in awaited if one.problem)
    )
    if not overdue:
        return message
    patch = '{"spec": {"recovery": {"snapshotBefore": {"policy": "BestEffort"}}}}'
    skip = offers.skip_volume_snapshots(context, patch)
    return message.with_advice(
        for_person(
            ActionKind.FIX_INPUTS,
            Step(
                "Fix what keeps the VolumeSnapshots from becoming ready. If you delete one, the operator recreates it."
            ),
            Step("A recovery does not modify the surviving ledgers. To continue without the snapshots, run:", skip),
            targets=[f"VolumeSnapshot {name}" for name in overdue],
            command=skip.command,
        )
    )


def fencing(context: ReadOnlyContext) -> Message:
    attempt = context.attempt
    left = [one.volume for one in attempt.candidates if one.node is None and one.result is None]
    volumes = listed("volume", left) if left else "the volumes"
    return (
        Message(f"Recovery attempt {attempt.number} is making sure that no node still writes to {volumes}.")
        .with_details(attempt.message)
        .with_advice(advise_on_doubt(context) if attempt.reason is Reason.LOSS_DOUBTED else None)
    )


def reading_ledgers(context: ReadOnlyContext) -> Message:
    attempt = context.attempt
    done = sum(one.result is not None for one in attempt.candidates)
    failures = _describe_failures(context) if attempt.reason is Reason.TRYING_AGAIN else []
    is_doubted = attempt.reason is Reason.LOSS_DOUBTED
    return (
        Message(
            f"Recovery attempt {attempt.number} is reading the ledgers. {done} of {len(attempt.candidates)} "
            "candidates have a result."
        )
        .with_details(attempt.message, *failures, describe_problems(context, _candidate_nodes(context)))
        .with_advice(advise_on_doubt(context) if is_doubted else advise_on_silent_nodes(context))
    )


def awaiting_approval(context: ReadOnlyContext) -> Message:
    """Offer the possible decisions. If candidates are running but do not answer, the network checks come first."""
    attempt, operator, nodes = context.attempt, context.observation.operator, _candidate_nodes(context)
    advice = _offer_decisions(context)
    silent = [one for one in unresponsive.unresponsive_nodes(nodes, context.now) if is_reported_running(context, one)]
    otherwise = Step("If the network is not the cause, continue below.")
    if any(is_running_unheard(context, one) for one in nodes) and is_isolated(operator, context.now):
        advice = for_person(ActionKind.FIX_NETWORK, *check_isolated_operator(operator), otherwise, *advice.steps)
    elif silent:
        advice = advice.preceded_by(*check_operator_network(context, silent), otherwise)
    if is_only_obstructed(context.status):
        message = Message(f"Recovery attempt {attempt.number} cannot read the ledgers yet.")
    elif awaits_space(context.status):
        message = Message(f"Recovery attempt {attempt.number} cannot read all ledgers yet.")
    else:
        message = Message(f"Recovery attempt {attempt.number} {_why_blocked(attempt)}.").with_details(attempt.message)
    message = message.with_details(*_describe_failures(context))
    if attempt.claim is not None and (problem := attempt.claim.latest_problem):
        advice = advice.preceded_by(repair_archive(context, attempt.claim.failure))
        message = message.with_details("The operator could not read the archive, and keeps trying.", problem)
    return message.with_advice(advice)


def _why_blocked(attempt: Attempt) -> str:
    """Return a verb phrase that explains why an attempt waits for a decision."""
    match attempt.reason:
        case Reason.APPROVAL_REQUIRED if attempt.possible_loss:
            return "requires approval, because committed transactions may be missing"
        case Reason.APPROVAL_REQUIRED:
            return "requires approval"
        case Reason.MAY_HAVE_OPENED:
            return "requires approval, because the service of an earlier attempt may have been opened and used"
        case Reason.LEDGER_UNDECRYPTABLE:
            return "requires you to choose a ledger, because an earlier attempt could not decrypt its ledger"
        case _:
            return "is blocked"


def advise_on_doubt(context: ReadOnlyContext) -> Message:
    """Advise on an attempt that waits because new observations contradict the proof of quorum loss."""
    nodes = context.status.service_nodes()
    if is_old_service_discarded(context.attempt, context.uid):
        return release_machines(context, nodes).preceded_by(Step("If the attempt stays in this state, continue below."))
    fenced = [r for r in nodes if r.stop is not None and r.ended is None]
    cannot_exit = any(is_stuck_terminating(context, record) for record in fenced)
    if fenced and context.attempt.winner is None and (cannot_exit or judge_deadlock(context) is Deadlock.CONFIRMED):
        return release_machines(context, fenced)
    unclear = unreported.unreported_nodes(context, nodes)
    unclear += [r for r in nodes if r.ended is not None and may_have_run_unseen(r.ended)]
    if unclear:
        abort = _abort(context, "Alternatively, abort this attempt:")
        return for_decision(Action.ABORT, *advise_on_unreported(context, unclear), abort)
    if alive := [record for record in context.status.current_nodes() if record.alive_evidence is not None]:
        return advise_on_returned_nodes(context, alive)
    abort = _abort(
        context,
        "If the attempt stays in this state, abort it. If the old service then does not come back, resume recovery to "
        "start a new attempt. To abort, run:",
    )
    gone = unreported.nodes_without_pods(context, nodes)
    return for_decision(Action.ABORT, abort, *(advise_on_gone_pods(context, gone) if gone else ()))


def advise_on_two_services(context: ReadOnlyContext) -> Message:
    """Offer the choice between the recovered service and the old one, which has returned."""
    return for_decision(
        Action.APPROVE,
        _approve(context, "To keep the recovered service, run:"),
        _abort(context, "To keep the old service, run:"),
    )


def _approve(context: ReadOnlyContext, text: str) -> Step:
    return decision_step(context, text, Action.APPROVE, context.attempt.token)


def _abort(context: ReadOnlyContext, text: str) -> Step:
    return decision_step(context, text, Action.ABORT, context.attempt.token)


def _offer_decisions(context: ReadOnlyContext) -> Message:
    match context.attempt.reason:
        case Reason.TWO_SERVICES:
            return advise_on_two_services(context)
        case Reason.APPROVAL_REQUIRED if not context.attempt.possible_loss:
            return for_decision(Action.APPROVE, _approve(context, "To approve the recovery, run:"))
        case Reason.APPROVAL_REQUIRED:
            step = _approve(context, "To recover anyway, run:")
            if has_read_every_ledger(context.status):
                return for_decision(Action.APPROVE, Step(EVERY_LEDGER_READ), step)
            give_up = last_resorts(step) if awaits_space(context.status) else [step]
            return for_decision(Action.APPROVE, *_repair_and_wait(context), *give_up)
        case Reason.MAY_HAVE_OPENED:
            step = _approve(context, "If that service was never used, or you accept this loss, run:")
            return for_decision(Action.APPROVE, *_repair_and_wait(context), step)
        case Reason.LEDGER_UNDECRYPTABLE if has_read_every_ledger(context.status):
            return advise_on_pin(context)
        case Reason.LEDGER_UNDECRYPTABLE:
            return advise_on_pin(context).preceded_by(*_repair_and_wait(context))
        case _:
            abort = _abort(context, "To abort this attempt, run:")
            give_up = last_resorts(abort) if is_only_obstructed(context.status) else [abort]
            return for_decision(Action.ABORT, *_repair_and_wait(context), *give_up)


def _repair_and_wait(context: ReadOnlyContext) -> list[Step]:
    attempt = context.attempt
    wait = [Step(describe_waiting(stakes_of(context))), *advise_on_next_try(context), *_undo_decisions(attempt)]
    if cause := leading_cause(context.status):
        return [step_for(cause[0], context.namespace, cause[1:]), *wait]
    unadmitted = unadmitted_nodes(context, _candidate_nodes(context))
    unread = {one.volume for one in attempt.candidates if one.result is not CandidateResult.RECOVERED}
    if unadmitted and unread <= {record.volume for record in unadmitted}:
        return [*check_admission(context, unadmitted), *wait]
    repair = "If you can, bring back the missing volumes or Kubernetes nodes"
    if context.status.recovers_copies:  # The old nodes stay fenced.
        repair = "If you have a later backup or later disk snapshots, restore those instead"
    if _failed_candidates(attempt):
        repair += ", or fix what made the candidates fail"
    writers = _unreported_writers(context)
    return [
        *check_admission(context, unadmitted),
        *(advise_on_machines(context, writers) if writers else ()),
        Step(f"{repair}."),
        *wait,
    ]


def _undo_decisions(attempt: Attempt) -> Iterator[Step]:
    undo = "To undo that, abort it and resume recovery."
    if attempt.excluded:
        yield Step(f"This attempt ignores the excluded {listed('volume', attempt.excluded)}. {undo}")
    if attempt.pinned:
        yield Step(f"This attempt uses only the pinned volume {attempt.pinned}. {undo}")


def _failed_candidates(attempt: Attempt) -> list[Candidate]:
    not_failed = (None, CandidateResult.RECOVERED, CandidateResult.EXCLUDED)
    return [one for one in attempt.candidates if one.result not in not_failed and one.detail]


def _describe_failures(context: ReadOnlyContext) -> list[str]:
    """Name each cause of failed candidates once. A candidate that is retried is left to its obstacle, if it has one."""
    volumes: dict[str, list[str]] = {}
    for one in _failed_candidates(context.attempt):
        if one.result is not CandidateResult.UNREACHABLE or not obstacles_of_candidates(context.status, [one]):
            volumes.setdefault(one.detail or "", []).append(one.volume)
    return [
        join_sentences(f"No usable ledger was recovered from {listed('volume', alike)}.", cause)
        for cause, alike in volumes.items()
    ]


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
