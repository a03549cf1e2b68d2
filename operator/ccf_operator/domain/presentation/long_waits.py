"""Names a next step for each wait of a recovery that normally ends automatically, once it is long (rule 28).

The step says when the wait ends, if a timer ends it, and what an administrator can do before that.
"""

from collections.abc import Sequence

from ccf_operator.api.attempt_status import AttemptResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.uncreated_pods import unadmitted_nodes
from ccf_operator.domain.phase.rules import PhaseState
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.admission_advice import check_admission
from ccf_operator.domain.presentation.candidate_advice import add_slow_candidates
from ccf_operator.domain.presentation.message import Message, Step, clock_time, listed, optional
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.silent_nodes_advice import start_recovery
from ccf_operator.domain.protection.opening_hold import nodes_to_check
from ccf_operator.domain.recovery.awaited_joiners import awaited_joiners, vote_deadline
from ccf_operator.domain.recovery.next_attempt import next_attempt_time
from ccf_operator.domain.recovery.stalled_candidates import LONG_WAIT
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model import labels
from ccf_operator.model.command_lines import ReadOnlyCommand, one_per_line

_AWAITS_CANDIDATES = (Reason.FENCING, Reason.CANDIDATES, Reason.TRYING_AGAIN, Reason.BEST_IS_SILENT)


def add_long_wait(state: PhaseState, message: Message) -> Message:
    """Add the advice for a long wait. Except for candidates, it is added only if the message has no other steps."""
    context = state.facts.context
    if state.reason is Reason.BETWEEN_ATTEMPTS:
        return message.with_advice(_advise_on_backoff(context))
    if state.reason in _AWAITS_CANDIDATES:
        message = add_slow_candidates(context, message)
    elif not message.steps and _has_waited_long(context):
        message = message.with_advice(optional(*_steps_for(context, state.reason)))
    return message.with_advice(_advise_on_repetition(context))


def _has_waited_long(context: ReadOnlyContext) -> bool:
    """Return whether a takeover, or an attempt since its last step, has taken at least `LONG_WAIT`."""
    status = context.status
    if status.attempt is not None:
        since = max((at for _, at in status.attempt.timeline.reached()), default=None)
    else:
        since = status.phase_since if status.is_standby and status.promotion is not None else None
    return since is not None and context.now - since >= LONG_WAIT


def _steps_for(context: ReadOnlyContext, reason: Reason) -> list[Step]:
    match reason:
        case Reason.PROBING_IMAGE:
            return [_check_pods(context, "The probe has no deadline. Check that its pod can pull and start the image.")]
        case Reason.TAKING_VOLUME_SNAPSHOTS:
            return _await_volume_snapshots(context)
        case Reason.CLAIMING_ARCHIVE | Reason.PROMOTING:
            return [_check_pods(context, "Check that the pods for the archive can start and can reach the bucket.")]
        case Reason.JOINING:
            return _await_joiners(context)
        case Reason.CHECKING_NODES:
            return [_check_pods(context, "Check that the nodes respond, and that their write checker pods can start.")]
        case Reason.FOREIGN_NODE:
            return [_check_pods(context, "Check why the pods of the discarded service do not terminate.")]
        case Reason.ELECTING | Reason.OPENING | Reason.DEAD_END_SUSPECTED:
            text = "This step has no deadline. A majority of the nodes must reach each other and write to their disks."
            return _check_recovered_nodes(context, text)
        case Reason.DECRYPTING:
            text = "Decryption has no deadline, and takes longer for a large ledger. Check that it advances."
            return _check_recovered_nodes(context, text)
        case _:
            return []


def _check_pods(context: ReadOnlyContext, text: str) -> Step:
    command = commands_for(context).kubectl("get", "pods", "-l", f"{labels.NETWORK}={context.name}", "-o", "wide")
    return Step(f"{text} To list the pods, run:", command)


def _advise_on_backoff(context: ReadOnlyContext) -> Message | None:
    begins_at = next_attempt_time(context.status, context.now)
    if begins_at <= context.now:
        return None
    text = (
        f"Several attempts have failed, so the next one begins at {clock_time(begins_at)}. If you can, fix what ended "
        "the last attempt before then."
    )
    return optional(
        Step(text), start_recovery(context, "To try again now, run this command. If this wait returns, run it again:")
    )


def _advise_on_repetition(context: ReadOnlyContext) -> Message | None:
    """Explain a series of attempts that takes long, even though no single step does."""
    status = context.status
    if status.attempt is None or not status.history or status.history[0].result is not AttemptResult.SUPERSEDED:
        return None
    if context.now - (status.quorum.unseen_since or context.now) < LONG_WAIT:
        return None
    last = status.history[0]
    repeats = f"This attempt continues automatically. It replaces attempt {last.number}, which ended as follows."
    return optional(Step(join_sentences(repeats, last.message, "If that cause can recur, fix it.")))


def _await_volume_snapshots(context: ReadOnlyContext) -> list[Step]:
    wanted, awaited = context.spec.recovery.snapshot_before, awaited_volume_snapshots(context.attempt)
    if wanted is None or not awaited:
        return []
    deadline = max(record.requested_at for record in awaited) + wanted.deadline
    text = (
        f"The deadline for the VolumeSnapshots is {clock_time(deadline)}. A recovery does not modify the surviving "
        "ledgers. To continue without the snapshots, and to take none in later recoveries, run:"
    )
    return [Step(text, offers.skip_volume_snapshots(context, '{"spec":{"recovery":{"snapshotBefore":null}}}'))]


def _await_joiners(context: ReadOnlyContext) -> list[Step]:
    awaited = awaited_joiners(context)
    if not awaited:
        return [_check_pods(context, "The operator retries automatically. Check that new nodes can start.")]
    unadmitted = unadmitted_nodes(context, awaited)
    admitted = [record for record in awaited if record not in unadmitted]
    return [*check_admission(context, unadmitted), *([_check_joiners(context, admitted)] if admitted else ())]


def _check_joiners(context: ReadOnlyContext, awaited: Sequence[NodeRecord]) -> Step:
    text = (
        f"If nothing changes, the operator stops waiting for {listed('node', [record.name for record in awaited])} at "
        f"{clock_time(vote_deadline(context))}. A node that copies a large ledger needs no action. Otherwise, "
        "repair its storage or its Kubernetes node. To look for the cause, run:"
    )
    return Step(text, commands_for(context).kubectl("describe", "pod", *(record.pod_name for record in awaited)))


def _check_recovered_nodes(context: ReadOnlyContext, text: str) -> list[Step]:
    warning = Step("Do not delete the pods while they work. The members would have to repeat their steps.")
    return [Step(f"{text} To read the logs, run:", _logs(context, nodes_to_check(context.status))), warning]


def _logs(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> ReadOnlyCommand:
    kubectl = commands_for(context).kubectl
    return one_per_line(kubectl("logs", "--tail=20", record.name, "-c", "ccf") for record in nodes)
