"""Advice for nodes that do not answer.

If the nodes are reported as running, checking the network always comes before any command that terminates one.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_state import JoinerState, judge_joiner, waits_for_ended_target
from ccf_operator.domain.membership.known_to_primary import describe_unregistered, unregistered_joiners
from ccf_operator.domain.nodes import unresponsive
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.presentation.machine_advice import advise_on_machines
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    commands_for,
    for_person,
    optional,
)
from ccf_operator.domain.presentation.network_advice import (
    check_node_names,
    check_node_network,
    check_operator_network,
)
from ccf_operator.domain.quorum.quorum_loss import Deadlock, cannot_form_again
from ccf_operator.domain.quorum.service import ServiceView, terminated_nodes
from ccf_operator.domain.quorum.survivors import SETTLE_TIME, judge_deadlock, nodes_without_answer, read_survivor
from ccf_operator.domain.quorum.unheard_by_primary import (
    describe_unheard,
    nodes_unheard_by_primary,
    nodes_without_primary,
)


def describe_problems(
    context: ReadOnlyContext, records: Iterable[NodeRecord], observed: ServiceView | None = None
) -> str:
    """Which of these nodes run and do not answer, or cannot join, or are not heard by the primary of `observed`, and
    why; empty if none."""
    those = list(records)
    stuck = [
        f"{record.name} {describe_unregistered(context.observation, record)}"
        for record in unregistered_joiners(those, context.now)
    ]
    if observed is not None:
        stuck += [
            f"{record.name} {describe_unheard(observed)}"
            for record in nodes_unheard_by_primary(context, observed, those)
        ]
    return "; ".join(
        filter(
            None, (unresponsive.describe_all_unresponsive(unresponsive.unresponsive_nodes(those, context.now)), *stuck)
        )
    )


def describe_join_failures(status: NetworkStatus) -> str:
    """Describe the joiners that have failed in a row. The result is empty if there are none."""
    failures = status.join_failures
    return f"{failures.count} in a row could not join, last {failures.message}" if failures is not None else ""


def advise_on_silent_nodes(context: ReadOnlyContext) -> Message | None:
    """What to look at where nodes run and do not answer, or cannot join; None if there are none."""
    living = list(context.status.live_nodes())
    silent = [record for record in unresponsive.unresponsive_nodes(living, context.now) if record.stop is None]
    dark = [record for record in silent if not is_reported_running(context, record)]
    stuck = unregistered_joiners(living, context.now)
    said = [
        check_operator_network(context, silent) if len(dark) < len(silent) else "",
        advise_on_machines(context, dark) if dark else "",
        check_node_names(context.observation, stuck) if stuck else "",
    ]
    steps = [Step(text) for text in said if text]
    return _look_into(steps, dark, [*silent, *stuck]) if steps else None


def _look_into(steps: Iterable[Step], dark: Sequence[NodeRecord], others: Sequence[NodeRecord]) -> Message:
    """Require a check of the Kubernetes nodes of `dark`, which may be lost. Without any, require a network check."""
    kind = ActionKind.RELEASE_MACHINES if dark else ActionKind.FIX_NETWORK
    return for_person(kind, *steps, targets=[record.name for record in dark or others])


def advise_on_suspected_loss(context: ReadOnlyContext, observed: ServiceView, start: str) -> Message:
    """What to do while no quorum is seen and no loss is proven; `start` is the command that has all nodes ended."""
    if judge_deadlock(context) is not Deadlock.NOT_SHOWN:
        wait = Step(
            "No action is needed yet. The surviving nodes cannot complete a reconfiguration. The operator reports the "
            f"quorum as lost if that is still true {SETTLE_TIME.seconds} seconds after the last node terminated"
        )
        return optional(wait)
    if blocked := _blocked_nodes(context, observed):
        return _end_blocked(context, blocked)
    waits = [
        record
        for record in service_joiners(context.status)
        if judge_joiner(context, record, observed, frozenset())[0] is JoinerState.STARTING
    ]
    silent = [record for record in silent_nodes(context, observed) if record not in waits]
    if waits and not silent and not observed.answers:
        return _end_starting(context, waits)
    if silent and not observed.answers and all(waits_for_ended_target(context, record) for record in silent):
        return _end_pending(context, silent)
    living = [record for record in silent if is_reported_running(context, record)]
    dark = [record for record in silent if record not in living]
    if living:
        checks = [Step(check_network_before_ending(context, living))]
        checks += [Step(advise_on_machines(context, dark))] if dark else []
    elif observed.answers and not dark:
        checks = [Step(check_node_network(context.observation))]
    else:
        return for_person(
            ActionKind.RELEASE_MACHINES,
            Step(advise_on_machines(context, dark)),
            Step("To have all nodes ended, and the service recovered when they have", start),
            targets=[record.name for record in dark],
        )
    recover = Step(
        "Only if the service is of no use to clients either: to have all nodes ended, and it recovered when they have",
        start,
    )
    return _look_into([*checks, recover], dark, living)


def _blocked_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[str]:
    """Return the nodes that wait for a dead configuration, unless another node may be able to free them.

    That may be a node that does not answer, or one that knows of a later committed configuration.
    """
    if any(record.stop is None for record in nodes_without_answer(context)):
        return []
    survivors = {
        record.name: survivor
        for record in context.status.service_nodes()
        if record.name in observed.answers and (survivor := read_survivor(context, record)) is not None
    }
    committed = max((survivor.configs[0].seqno for survivor in survivors.values() if survivor.configs), default=0)
    ended = terminated_nodes(context.status.nodes)
    return [
        name
        for name, survivor in survivors.items()
        if any(config.seqno >= committed and cannot_form_again(config.nodes, ended) for config in survivor.configs)
    ]


def _end_blocked(context: ReadOnlyContext, names: Sequence[str]) -> Message:
    step = Step(
        f"A reconfiguration on {', '.join(names)} needs a majority of nodes that have terminated. The operator cannot "
        "prove that this is permanent, because the nodes may still roll the reconfiguration back. If no primary is "
        "elected, delete these pods so that the service can be recovered",
        commands_for(context).delete_pods(names),
    )
    return for_person(ActionKind.END_NODES, step, targets=names, command=step.command)


def _end_starting(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> Message:
    names = [record.name for record in found]
    states = ", ".join(f"{record.name} ({describe_state(record.state)})" for record in found)
    step = Step(
        f"{states} has not started, and counts as one that might vote until it is given up, "
        f"{context.spec.recovery.start_deadline} after it came to that or when the spec is corrected; to give it up "
        "now",
        commands_for(context).delete_pods(names),
    )
    return for_person(ActionKind.END_NODES, step, targets=names)


def _end_pending(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> Message:
    names = [record.name for record in found]
    step = Step(
        f"{', '.join(names)} can never join, for a joiner asks one node only, and that has ended. Until it ends, it "
        "counts as one that might vote, and may keep the loss of quorum from being proven",
        commands_for(context).delete_pods(names),
    )
    return for_person(ActionKind.END_NODES, step, targets=names, command=step.command)


def advise_on_degraded_service(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """What to do about silent nodes of a service that has its quorum; None if there are none."""
    known = set(context.status.configuration.nodes) if context.status.configuration is not None else set()
    silent = [record for record in silent_nodes(context, observed) if record.node_id in known]
    living = [record for record in silent if is_reported_running(context, record)]
    dark = [record for record in silent if record not in living]
    unheard = nodes_unheard_by_primary(context, observed, context.status.service_nodes())
    unheard += [
        record for record in nodes_without_primary(context.status, observed, context.now) if record not in unheard
    ]
    said = (
        check_network_before_ending(context, living) if living else "",
        advise_on_machines(context, dark) if dark else "",
        f"{check_node_network(context.observation)}. {_replace_astray(context, unheard[0])}" if unheard else "",
    )
    steps = [Step(text) for text in said if text]
    return _look_into(steps, dark, [*living, *unheard]) if steps else None


def _replace_astray(context: ReadOnlyContext, record: NodeRecord) -> str:
    """A node that nothing keeps from the primary may still never follow it again; the others are a quorum."""
    delete = commands_for(context).delete_pods([record.name])
    return f"If nothing keeps them apart, {record.name} may not come back by itself: {delete} ; another takes its place"


def silent_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Nodes of the service whose end is not known and that have not answered.

    One that was told to stop is among them where it counts in the quorum and no kubelet is about to report its end.
    """
    known = context.status.configuration.nodes if context.status.configuration is not None else ()
    silent = (r for r in context.status.service_nodes() if r.ended is None and r.name not in observed.answers)
    return [r for r in silent if r.stop is None or (r.node_id in known and not is_reported_running(context, r))]


def check_network_before_ending(context: ReadOnlyContext, living: list[NodeRecord]) -> str:
    """Where to look for what keeps the operator from nodes that live, and why they are to be left alone meanwhile."""
    names = ", ".join(record.name for record in living)
    return (
        f"{check_operator_network(context, living)}. Nothing is to be tainted or deleted for {names} while "
        f"{evidence_of_life(context, living)}"
    )
