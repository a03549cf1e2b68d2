"""Advises on the candidates that a recovery has long waited for, and on when to continue without their volumes."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from ccf_operator.api.attempt_status import Candidate, CandidateResult
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.nodes.uncreated_pods import awaits_admission
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.admission_advice import check_admission
from ccf_operator.domain.presentation.consequences import describe_waiting
from ccf_operator.domain.presentation.leading_cause import lacks_space, obstacles_of_candidates
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    clock_time,
    for_decision,
    for_person,
    last_resorts,
    listed,
    optional,
)
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.recovery.fencing import TRIES, is_next_node_awaited
from ccf_operator.domain.recovery.replay import replay_limit, unmeasured_replay_time
from ccf_operator.domain.recovery.stakes import stakes_of
from ccf_operator.domain.recovery.stalled_candidates import (
    LONG_WAIT,
    Stall,
    has_other_ledger,
    stalled_candidates,
    working_candidates,
)
from ccf_operator.domain.recovery.waiting import awaited_candidates
from ccf_operator.domain.sentences import join_sentences


def add_slow_candidates(context: ReadOnlyContext, message: Message) -> Message:
    """Add the candidates that hold the attempt up. Any other advice stays first, because a repair keeps the volume."""
    if stalls := stalled_candidates(context):
        message = message.with_details(*_describe_stalls(context, stalls))
        unadmitted = [stall for stall in stalls if _awaits_admission(context, stall.candidate)]
        if unadmitted:
            message = message.followed_by(_advise_on_admission(context, unadmitted, given=message.steps))
        if admitted := [stall for stall in stalls if stall not in unadmitted]:
            message = message.followed_by(_advise_on_stalls(context, admitted))
    return _add_long_replays(context, message).with_advice(_advise_on_retries(context))


def _node_of(context: ReadOnlyContext, candidate: Candidate) -> NodeRecord | None:
    return context.status.node(candidate.node or "")


def _awaits_admission(context: ReadOnlyContext, candidate: Candidate) -> bool:
    record = _node_of(context, candidate)
    return record is not None and awaits_admission(context, record)


def _advise_on_admission(context: ReadOnlyContext, stalls: Sequence[Stall], given: Sequence[Step]) -> Message:
    """Advise on candidates without a pod. Nothing is known about their volumes, so no exclusion is offered."""
    nodes = [record for stall in stalls if (record := _node_of(context, stall.candidate)) is not None]
    steps = (step for step in check_admission(context, nodes) if step not in given)
    return for_person(ActionKind.OTHER, *steps, targets=[f"Pod {record.pod_name}" for record in nodes])


def _describe_stalls(context: ReadOnlyContext, stalls: Sequence[Stall]) -> Iterator[str]:
    """Describe the candidates that have stalled in the same position together, unless an obstacle explains them."""
    by_position: dict[str, list[Stall]] = {}
    for stall in stalls:
        if not obstacles_of_candidates(context.status, [stall.candidate]):
            by_position.setdefault(_describe_position(context, stall.candidate), []).append(stall)
    for position, alike in by_position.items():
        volumes = listed("volume", [stall.candidate.volume for stall in alike])
        since = clock_time(max(stall.since for stall in alike))
        yield join_sentences(f"The recovery of {volumes} has shown no progress since {since}.", position)


def _describe_position(context: ReadOnlyContext, candidate: Candidate) -> str:
    record = _node_of(context, candidate)
    if record is None:
        return "An earlier pod may still write to the volume."
    if candidate.result is CandidateResult.RECOVERED:
        return f"It recovered the ledger up to {candidate.tx_id}, and then stopped responding."
    volume, machines = context.status.volume(candidate.volume), context.observation.machines
    host = volume.machine if volume is not None else None
    if record.state is PodState.UNSCHEDULED and host is not None and machines is not None and host not in machines:
        return f"Its pod is not scheduled, and the volume was last used on Kubernetes node {host}, which was deleted."
    return describe_state(record.state)


def _advise_on_stalls(context: ReadOnlyContext, stalls: Sequence[Stall]) -> Message:
    stalled = [stall.candidate for stall in stalls]
    volumes = [candidate.volume for candidate in stalled]
    is_explained = all(obstacles_of_candidates(context.status, [candidate]) for candidate in stalled)
    repair = [*([] if is_explained else [_check_storage(context, stalled)]), *_deadline(stalls)]
    if others := working_candidates(context, stalled):
        state = "have not started" if all(_awaits_admission(context, it) for it in others) else "are still working"
        return optional(*repair, Step(f"Other candidates {state}. They may make these volumes unnecessary."))
    if context.status.restore_drill is not None or not has_other_ledger(context, stalled):
        last = Step("No other ledger is available, so the recovery cannot continue without a repair.")
        return for_person(ActionKind.OTHER, *repair, last, targets=[f"PersistentVolumeClaim {it}" for it in volumes])
    exclusions = (
        Step(f"To continue without volume {volume}, run:", offer)
        for volume, offer in zip(volumes, offers.exclusions(context, volumes), strict=True)
    )
    give_up = [*_pods_to_terminate(context, stalled), *exclusions]
    ends_by_itself = all(stall.deadline is not None for stall in stalls)
    return for_decision(Action.EXCLUDE, *repair, *(_wait_or(context, *give_up) if ends_by_itself else give_up))


def _wait_or(context: ReadOnlyContext, *give_up: Step) -> list[Step]:
    """Say what waiting for a deadline can lose, which the reader must see even without the last resorts."""
    return [Step(describe_waiting(stakes_of(context))), *last_resorts(*give_up)]


def _check_storage(context: ReadOnlyContext, stalled: Sequence[Candidate]) -> Step:
    volumes = listed("volume", [candidate.volume for candidate in stalled])
    text = f"If you can, repair the storage of {volumes}, or bring back a missing Kubernetes node."
    pods = [record.pod_name for candidate in stalled if (record := _node_of(context, candidate)) is not None]
    if not pods:
        return Step(text)
    return Step(f"{text} To look for the cause, run:", commands_for(context).kubectl("describe", "pod", *pods))


def _deadline(stalls: Sequence[Stall]) -> Iterator[Step]:
    if deadlines := {stall.candidate.node or "": stall.deadline for stall in stalls if stall.deadline is not None}:
        nodes, last = listed("node", list(deadlines)), clock_time(max(deadlines.values()))
        yield Step(f"If nothing changes, the operator stops waiting for {nodes} by {last}.")


def _pods_to_terminate(context: ReadOnlyContext, excluded: Sequence[Candidate]) -> Iterator[Step]:
    records = (_node_of(context, candidate) for candidate in excluded)
    if hosts := {one.pod_name: one.machine.name for one in records if one is not None and one.machine is not None}:
        yield Step(
            f"After an exclusion, {listed('pod', list(hosts))} must still terminate before the members vote. If that "
            f"fails, you may have to restart {listed('Kubernetes node', sorted(set(hosts.values())))}."
        )


def _add_long_replays(context: ReadOnlyContext, message: Message) -> Message:
    """Add the candidates whose CCF release does not show whether their replay advances or hangs."""
    replaying = [candidate for candidate in awaited_candidates(context) if _is_long_replay(context, candidate)]
    if not replaying:
        return message
    deadline, first = context.spec.recovery.candidate_deadline, replaying[0]
    waits = ", ".join(f"{one.node} (limit {replay_limit(one, deadline)})" for one in replaying)
    detail = f"This CCF release reports no progress during a replay. These candidates are still replaying: {waits}."
    steps = [
        Step(
            f"A long replay needs no action. Node {first.node} times out at "
            f"{clock_time((first.started_at or context.now) + replay_limit(first, deadline))}. To see whether its "
            "replay advances, run:",
            commands_for(context).kubectl("logs", "--tail=5", first.node or "", "-c", "ccf"),
        )
    ]
    if context.status.restore_drill is None and has_other_ledger(context, [first]):
        [exclude] = offers.exclusions(context, [first.volume])
        give_up = Step(f"Only if node {first.node} hangs, exclude its volume:", exclude)
        steps += _wait_or(context, *_pods_to_terminate(context, [first]), give_up)
    return message.with_details(detail).followed_by(optional(*steps))


def _is_long_replay(context: ReadOnlyContext, candidate: Candidate) -> bool:
    record = _node_of(context, candidate)
    return record is not None and unmeasured_replay_time(candidate, context.answers(record), context.now) >= LONG_WAIT


def _advise_on_retries(context: ReadOnlyContext) -> Message | None:
    """Explain a series of tries that takes long, even though no single try stalls."""
    attempt = context.attempt
    if context.now - (attempt.timeline.proven_at or context.now) < LONG_WAIT:
        return None
    steps = []
    for candidate in attempt.candidates:
        is_open = candidate.result is None or candidate.retry_at is not None
        if candidate.tries and is_open and is_next_node_awaited(candidate):
            when = f"begins at {clock_time(candidate.retry_at)}" if candidate.retry_at is not None else "has begun"
            steps.append(Step(f"Try {candidate.tries + 1} of {TRIES} for volume {candidate.volume} {when}."))
    if not steps:
        return None
    causes = Step(
        "After the last try, the attempt stops waiting for the volume. If you can, fix what made the earlier tries "
        "fail. To see the causes, run:",
        commands_for(context).kubectl("events", "--for", f"ccfnetwork/{context.name}", "--types=Warning"),
    )
    return optional(*steps, causes, *(_try_now(context) if _next_try(context) is not None else ()))


def advise_on_next_try(context: ReadOnlyContext) -> list[Step]:
    """Say when the backoff of a candidate ends, and how to try again sooner. The list is empty without a backoff."""
    retry_at = _next_try(context)
    if retry_at is None:
        return []
    return [Step(f"The operator starts the next candidate at {clock_time(retry_at)}."), *_try_now(context)]


def _next_try(context: ReadOnlyContext) -> datetime | None:
    planned = (one.retry_at for one in context.attempt.candidates if one.retry_at is not None)
    return min((at for at in planned if at > context.now), default=None)


def _try_now(context: ReadOnlyContext) -> Iterator[Step]:
    """Offer a new attempt, unless it would undo a decision or forget which ledgers have failed."""
    status, attempt = context.status, context.attempt
    is_decided = attempt.start or attempt.approval or attempt.pinned or attempt.excluded or status.promotion
    if not is_decided and not attempt.tried and status.restore_drill is None:
        # Its warning about a loss would mislead, because full volumes keep their ledgers.
        text = "After a repair, you can try again now with a new attempt:"
        yield Step(text, offers.new_attempt(context), is_last_resort=lacks_space(status))
