"""What people are told to do about nodes that are not heard: the network first, where nodes run by all that is known.

What would end a node is told after that, and together with what speaks against it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_state import JoinerState, judge_joiner, waits_for_ended_target
from ccf_operator.domain.membership.known_to_primary import describe_unregistered, unregistered_joiners
from ccf_operator.domain.nodes import unresponsive
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.nodes.unreported import (
    advise_on_gone_pods,
    advise_on_unreported,
    nodes_without_pods,
    unreported_nodes,
)
from ccf_operator.domain.presentation.network_advice import (
    check_node_names,
    check_node_network,
    check_operator_network,
)
from ccf_operator.domain.presentation.next_step import NextStep, for_person
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles, obstacles_of
from ccf_operator.domain.quorum.loss import Deadlock, cannot_form_again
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
        f"{record.name} {describe_unregistered(context, record)}" for record in unregistered_joiners(context, those)
    ]
    if observed is not None:
        stuck += [
            f"{record.name} {describe_unheard(observed)}"
            for record in nodes_unheard_by_primary(context, observed, those)
        ]
    return "; ".join(
        filter(None, (unresponsive.describe_all_unresponsive(unresponsive.unresponsive_nodes(context, those)), *stuck))
    )


def advise_on_silent_nodes(context: ReadOnlyContext) -> NextStep | None:
    """What to look at where nodes run and do not answer, or cannot join; None if there are none."""
    living = list(context.live_nodes())
    silent = [record for record in unresponsive.unresponsive_nodes(context, living) if record.stop is None]
    dark = [record for record in silent if not is_reported_running(context, record)]
    stuck = unregistered_joiners(context, living)
    said = [
        check_operator_network(context, silent) if len(dark) < len(silent) else "",
        advise_on_machines(context, dark) if dark else "",
        check_node_names(context, stuck) if stuck else "",
    ]
    words = ". ".join(filter(None, said))
    return _look_into(words, dark, [*silent, *stuck]) if words else None


def _look_into(words: str, dark: Sequence[NodeRecord], others: Sequence[NodeRecord]) -> NextStep:
    """The words as a step. `dark` are silent nodes whose machines may be gone; without any it is the network."""
    kind = ActionKind.RELEASE_MACHINES if dark else ActionKind.FIX_NETWORK
    return for_person(words, kind, [record.name for record in dark or others])


def release_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> NextStep:
    """What to do about nodes whose ends are awaited: `advise_on_machines`, unless it is refused to end them."""
    those = [record for record in records if may_be_running(record)]
    refused = {r.name for r in those if r.stop is not None and context.refusal(DeletePod, of=r.name) is not None}
    if (step := advise_on_obstacles(obstacles_of(context.status.obstacles, refused), context.namespace)) is not None:
        return step
    return for_person(
        advise_on_machines(context, those), ActionKind.RELEASE_MACHINES, [record.name for record in those]
    )


def advise_on_suspected_loss(context: ReadOnlyContext, observed: ServiceView, start: str) -> NextStep:
    """What to do while no quorum is seen and no loss is proven; `start` is the command that has all nodes ended."""
    if judge_deadlock(context) is not Deadlock.NOT_SHOWN:
        return NextStep(
            "No action is needed yet. The surviving nodes cannot complete a reconfiguration. The operator reports the "
            f"quorum as lost if that is still true {SETTLE_TIME.seconds} seconds after the last node terminated"
        )
    if blocked := _blocked_nodes(context, observed):
        return _end_blocked(context, blocked)
    waits = [
        record
        for record in service_joiners(context)
        if judge_joiner(context, record, observed, frozenset())[0] is JoinerState.STARTING
    ]
    silent = [record for record in silent_nodes(context, observed) if record not in waits]
    if waits and not silent and not observed.answers:
        return _end_starting(context, waits)
    if silent and not observed.answers and all(waits_for_ended_target(context, record) for record in silent):
        return _end_pending(context, silent)
    living = [record for record in silent if is_reported_running(context, record)]
    dark = [record for record in silent if record not in living]
    if not living and observed.answers and not dark:
        first = f"{check_node_network(context)}. "
    elif not living:
        ends = "To have all nodes ended, and the service recovered when they have"
        words = f"{advise_on_machines(context, dark)}. {ends}: {start}"
        return for_person(words, ActionKind.RELEASE_MACHINES, [record.name for record in dark])
    else:
        machines = f"{advise_on_machines(context, dark)}. " if dark else ""
        first = f"{check_network_before_ending(context, living)}. {machines}"
    return _look_into(
        f"{first}Only if the service is of no use to clients either: to have all nodes ended, and it recovered when "
        f"they have: {start}",
        dark,
        living,
    )


def _blocked_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[str]:
    """Return the nodes that wait for a dead configuration, unless another node may be able to free them.

    That may be a node that does not answer, or one that knows of a later committed configuration.
    """
    if any(record.stop is None for record in nodes_without_answer(context)):
        return []
    survivors = {
        record.name: survivor
        for record in context.service_nodes()
        if record.name in observed.answers and (survivor := read_survivor(context, record)) is not None
    }
    committed = max((survivor.configs[0].seqno for survivor in survivors.values() if survivor.configs), default=0)
    ended = terminated_nodes(context)
    return [
        name
        for name, survivor in survivors.items()
        if any(config.seqno >= committed and cannot_form_again(config.nodes, ended) for config in survivor.configs)
    ]


def _end_blocked(context: ReadOnlyContext, names: Sequence[str]) -> NextStep:
    delete = f"kubectl -n {context.namespace} delete pod {' '.join(names)}"
    return for_person(
        f"A reconfiguration on {', '.join(names)} needs a majority of nodes that have terminated. The operator cannot "
        "prove that this is permanent, because the nodes may still roll the reconfiguration back. If no primary is "
        f"elected, delete these pods so that the service can be recovered: {delete}",
        ActionKind.END_NODES,
        names,
        delete,
    )


def _end_starting(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> NextStep:
    names = [record.name for record in found]
    said = ", ".join(f"{record.name} ({describe_state(record.state)})" for record in found)
    return for_person(
        f"{said} has not started, and counts as one that might vote until it is given up, "
        f"{context.spec.recovery.start_deadline} after it came to that or when the spec is corrected; to give it up "
        f"now: kubectl -n {context.namespace} delete pod {' '.join(names)}",
        ActionKind.END_NODES,
        names,
    )


def _end_pending(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> NextStep:
    names = [record.name for record in found]
    delete = f"kubectl -n {context.namespace} delete pod {' '.join(names)}"
    return for_person(
        f"{', '.join(names)} can never join, for a joiner asks one node only, and that has ended. Until it ends, it "
        f"counts as one that might vote, and may keep the loss of quorum from being proven: {delete}",
        ActionKind.END_NODES,
        names,
        delete,
    )


def advise_on_degraded_service(context: ReadOnlyContext, observed: ServiceView) -> NextStep | None:
    """What to do about silent nodes of a service that has its quorum; None if there are none."""
    known = set(context.status.configuration.nodes) if context.status.configuration is not None else set()
    silent = [record for record in silent_nodes(context, observed) if record.node_id in known]
    living = [record for record in silent if is_reported_running(context, record)]
    dark = [record for record in silent if record not in living]
    unheard = nodes_unheard_by_primary(context, observed, context.service_nodes())
    unheard += [record for record in nodes_without_primary(context, observed) if record not in unheard]
    said = (
        check_network_before_ending(context, living) if living else "",
        advise_on_machines(context, dark) if dark else "",
        f"{check_node_network(context)}. {_replace_astray(context, unheard[0])}" if unheard else "",
    )
    words = ". ".join(filter(None, said))
    return _look_into(words, dark, [*living, *unheard]) if words else None


def _replace_astray(context: ReadOnlyContext, record: NodeRecord) -> str:
    """A node that nothing keeps from the primary may still never follow it again; the others are a quorum."""
    return (
        f"If nothing keeps them apart, {record.name} may not come back by itself: kubectl -n {context.namespace} "
        f"delete pod {record.name} ; another takes its place"
    )


def silent_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Nodes of the service whose end is not known and that have not answered.

    One that was told to stop is among them where it counts in the quorum and no kubelet is about to report its end.
    """
    known = context.status.configuration.nodes if context.status.configuration is not None else ()
    silent = (r for r in context.service_nodes() if r.ended is None and r.name not in observed.answers)
    return [r for r in silent if r.stop is None or (r.node_id in known and not is_reported_running(context, r))]


def check_network_before_ending(context: ReadOnlyContext, living: list[NodeRecord]) -> str:
    """Where to look for what keeps the operator from nodes that live, and why they are to be left alone meanwhile."""
    names = ", ".join(record.name for record in living)
    return (
        f"{check_operator_network(context, living)}. Nothing is to be tainted or deleted for {names} while "
        f"{evidence_of_life(context, living)}"
    )


_GIVE_UP = (
    "kubectl taint node NAME node.kubernetes.io/out-of-service=nodeshutdown:NoExecute, or delete the Kubernetes Node"
)


def advise_on_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> str:
    """What to do about machines of nodes whose ends are not known; what is Ready is nobody's to give up."""
    those = [record for record in records if may_be_running(record)]
    unclear, gone = unreported_nodes(context, those), nodes_without_pods(context, those)
    others = [record for record in those if record not in unclear and record not in gone]
    said = (
        advise_on_unreported(context, unclear) if unclear else "",
        advise_on_gone_pods(gone) if gone else "",
        _advise_on_giving_up(context, others) if others or not those else "",
    )
    return ". ".join(filter(None, said))


def _advise_on_giving_up(context: ReadOnlyContext, those: Sequence[NodeRecord]) -> str:
    living = [record for record in those if is_reported_running(context, record)]
    find_out = "find out whether the silent nodes' machines still run; for one that is down for good"
    if not living:
        return f"{find_out}: {_GIVE_UP}"
    where = "; ".join(f"{r.name} is reported running on {_machine(context, r)}, which is Ready" for r in living)
    describe = f"kubectl -n {context.namespace} describe pod {' '.join(r.name for r in living)}"
    spared = f"{where}: see what the kubelet says ({describe}), and do not give up a machine while that is so"
    if len(living) == len(those):
        return f"{spared}. Only of one that has been switched off since: {_GIVE_UP}"
    return f"{find_out}: {_GIVE_UP}. But {spared}"


def _machine(context: ReadOnlyContext, record: NodeRecord) -> str:
    pod = context.pod(record)
    return pod.machine if pod is not None and pod.machine is not None else "its machine"
