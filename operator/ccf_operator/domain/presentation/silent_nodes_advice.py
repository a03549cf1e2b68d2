"""Advises on nodes that do not answer.

If the nodes are reported as running, checking the network always comes before any command that terminates one.
"""

from collections.abc import Iterable, Sequence

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_state import JoinerState, judge_joiner, waits_for_ended_target
from ccf_operator.domain.membership.known_to_primary import (
    describe_unregistered,
    log_with_refused_tcb,
    unregistered_joiners,
)
from ccf_operator.domain.nodes import unresponsive
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running
from ccf_operator.domain.nodes.pod_progress import describe_state
from ccf_operator.domain.nodes.published_names import joiners_without_record
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.disk_advice import check_disks, check_disks_of_silent_nodes
from ccf_operator.domain.presentation.failed_nodes_advice import advise_on_failed_nodes
from ccf_operator.domain.presentation.machine_advice import advise_on_machines
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_person,
    last_resorts,
    listed,
    optional,
)
from ccf_operator.domain.presentation.network_advice import (
    check_node_names,
    check_node_network,
    check_operator_network,
)
from ccf_operator.domain.presentation.processor_advice import advise_on_refused_processor
from ccf_operator.domain.presentation.proxy_advice import advise_on_proxy
from ccf_operator.domain.quorum.quorum_loss import Deadlock, has_lost_majority
from ccf_operator.domain.quorum.service import ServiceView, terminated_nodes, unrecorded_nodes
from ccf_operator.domain.quorum.survivors import SETTLE_TIME, judge_deadlock, nodes_without_answer, read_survivor
from ccf_operator.domain.quorum.unheard_by_primary import (
    describe_unheard,
    nodes_unheard_by_primary,
)
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.names import NODE_PORT


def describe_problems(
    context: ReadOnlyContext, records: Iterable[NodeRecord], observed: ServiceView | None = None
) -> str:
    """Describe the nodes that do not answer, cannot join, or do not answer the primary of `observed`.

    The result is empty if there are none.
    """
    nodes = list(records)
    unheard = nodes_unheard_by_primary(context, observed, nodes) if observed is not None else []
    return join_sentences(
        unresponsive.describe_all_unresponsive(unresponsive.unresponsive_nodes(nodes, context.now)),
        describe_unregistered(context.observation, *unregistered_joiners(nodes, context.now)),
        *(f"Node {record.name} {describe_unheard(observed)}." for record in unheard if observed is not None),
    )


def describe_join_failures(status: NetworkStatus) -> str:
    """Describe the joiners that have failed in a row. The result is empty if there are none."""
    failures = status.join_failures
    if failures is None:
        return ""
    count = f"{failures.count} new nodes in a row failed to join." if failures.count > 1 else None
    return join_sentences(count, failures.message)


def advise_on_silent_nodes(context: ReadOnlyContext) -> Message | None:
    """Advise on nodes that do not answer or cannot join. Return None if there are none."""
    living = list(context.status.live_nodes())
    silent = [record for record in unresponsive.unresponsive_nodes(living, context.now) if record.stop is None]
    maybe_lost = [record for record in silent if not is_reported_running(context, record)]
    stuck = unregistered_joiners(living, context.now)
    stuck += [record for record in joiners_without_record(living, context.now) if record not in stuck]
    stuck = [record for record in stuck if log_with_refused_tcb(context.observation, record) is None]
    steps = [
        *(check_operator_network(context, silent) if len(maybe_lost) < len(silent) else ()),
        *(advise_on_machines(context, maybe_lost) if maybe_lost else ()),
        *(_check_joiners(context, stuck) if stuck else ()),
    ]
    return _require_checks(steps, maybe_lost, [*silent, *stuck]) if steps else advise_on_refused_processor(context)


def _check_joiners(context: ReadOnlyContext, stuck: Sequence[NodeRecord]) -> Sequence[Step]:
    """A proxy stops a join whatever the state of DNS and the NetworkPolicies, so its repair replaces those checks."""
    proxy = advise_on_proxy(context)
    if proxy is not None:
        return proxy.steps
    steps = check_node_names(context.observation, stuck)
    if pods := [record.name for record in unregistered_joiners(stuck, context.now)]:
        text = "A joiner retries automatically. If the cause is in its pod, replace the joiner:"
        steps.append(Step(text, offers.replace_stuck_joiners(context, pods)))
    return steps


def _require_checks(steps: Iterable[Step], maybe_lost: Sequence[NodeRecord], others: Sequence[NodeRecord]) -> Message:
    """Return `steps` as advice that an administrator must follow.

    If `maybe_lost` has nodes, the required action is to check their Kubernetes nodes. Otherwise it is to check the
    network for the nodes in `others`.
    """
    kind = ActionKind.RELEASE_MACHINES if maybe_lost else ActionKind.FIX_NETWORK
    return for_person(kind, *steps, targets=[record.name for record in maybe_lost or others])


def start_recovery(context: ReadOnlyContext, text: str) -> Step:
    """Return the step that starts a recovery, which first terminates any nodes that still run."""
    return decision_step(context, text, Action.START, context.status.recovery_token or "")


def advise_on_suspected_loss(context: ReadOnlyContext, observed: ServiceView) -> Message:
    """Advise on a service that shows no quorum, while the loss of the quorum is not proven."""
    if judge_deadlock(context) is not Deadlock.NOT_SHOWN:
        wait = Step(
            "No action is needed yet. The surviving nodes cannot complete a reconfiguration. The operator reports the "
            f"quorum as lost if that is still true {SETTLE_TIME.seconds} seconds after the last node terminated."
        )
        return optional(wait)
    if blocked := _blocked_nodes(context, observed):
        return _end_blocked(context, blocked)
    followed = {testimony.primary for testimony in observed.testimonies()}
    if primaries := [node for node in unrecorded_nodes(context, observed).foreign if node in followed]:
        return _move_foreign_primary(context, primaries[0])
    return _advise_on_possible_voters(context, observed)


def _advise_on_possible_voters(context: ReadOnlyContext, observed: ServiceView) -> Message:
    """Advise on the nodes that may still vote. If only joiners remain, it is enough to terminate those."""
    starting = [
        record
        for record in service_joiners(context.status)
        if judge_joiner(context, record, observed, frozenset())[0] is JoinerState.STARTING
    ]
    silent = [record for record in silent_nodes(context, observed) if record not in starting]
    if starting and not silent and not observed.answers:
        return _end_starting(context, starting)
    if silent and not observed.answers and all(waits_for_ended_target(context, record) for record in silent):
        return _end_pending(context, silent)
    return _check_before_recovery(context, observed, silent)


def _check_before_recovery(context: ReadOnlyContext, observed: ServiceView, silent: Sequence[NodeRecord]) -> Message:
    """Advise on what to check before starting a recovery: the network, the Kubernetes nodes, or both."""
    living = [record for record in silent if is_reported_running(context, record)]
    maybe_lost = [record for record in silent if record not in living]
    if living:
        checks = check_network_before_ending(context, living)
        checks += advise_on_machines(context, maybe_lost) if maybe_lost else []
    elif observed.answers and not maybe_lost:
        checks = [*check_node_network(context.observation), *check_disks(context, context.status.service_nodes())]
    else:
        start = start_recovery(context, "To terminate all nodes and recover the service after they have stopped, run:")
        return for_person(
            ActionKind.RELEASE_MACHINES,
            *advise_on_machines(context, maybe_lost),
            *last_resorts(start),
            targets=[record.name for record in maybe_lost],
        )
    recover = start_recovery(
        context,
        "Only if clients cannot use the service either, start a recovery. The operator terminates all nodes and "
        "recovers the service after they have stopped:",
    )
    return _require_checks([*checks, recover], maybe_lost, living)


def _blocked_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[str]:
    """Return the nodes that wait for a configuration whose majority has terminated.

    The result is empty while any node does not answer, because that node may be able to unblock the others. A
    configuration also does not count if another node knows of a later committed one.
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
        if any(config.seqno >= committed and has_lost_majority(config.nodes, ended) for config in survivor.configs)
    ]


def _end_blocked(context: ReadOnlyContext, names: Sequence[str]) -> Message:
    cause = Step(
        f"A reconfiguration on {listed('node', names)} needs votes from nodes that have terminated. The operator "
        "cannot prove that this is permanent, because the nodes may still roll the reconfiguration back."
    )
    text = "If no primary is elected, delete these pods so that the service can be recovered:"
    step = Step(text, offers.delete_pods(context, names))
    return for_person(ActionKind.END_NODES, cause, step, targets=names, command=step.command)


def _move_foreign_primary(context: ReadOnlyContext, node: str) -> Message:
    title = context.status.node_title(node)
    step = Step(
        f"The nodes follow the foreign {title} as their primary, so clients can probably use the service. The operator "
        "cannot query a foreign node, and does not add or replace nodes until one of its own is the primary. Do not "
        "start a recovery. If the foreign node is no longer needed, ask the members to remove it."
    )
    return for_person(ActionKind.FIX_NETWORK, step, targets=[title])


def _end_starting(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> Message:
    names = [record.name for record in found]
    states = " ".join(f"Node {record.name} has not started. {describe_state(record.state)}" for record in found)
    cause = Step(
        f"{states} Such a node counts as a possible voter until the operator abandons it. That happens after "
        f"{context.spec.recovery.start_deadline} in this state, or when you correct the spec."
    )
    step = Step("To abandon it now, run:", offers.delete_pods(context, names))
    return for_person(ActionKind.END_NODES, cause, step, targets=names)


def _end_pending(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> Message:
    names = [record.name for record in found]
    cause = Step(
        f"{listed('Node', names)} can never join, because a joiner contacts only one node and that node has "
        "terminated. A running joiner counts as a possible voter, which can keep the operator from proving the loss "
        "of quorum."
    )
    step = Step("To terminate it, run:", offers.delete_pods(context, names))
    return for_person(ActionKind.END_NODES, cause, step, targets=names, command=step.command)


def advise_on_degraded_service(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """Advise on the failed or unresponsive nodes of a service that has a quorum. Return None if there are none."""
    if (advice := advise_on_failed_nodes(context, observed)) is not None:
        return advice
    known = set(context.status.configuration.nodes) if context.status.configuration is not None else set()
    silent = [record for record in silent_nodes(context, observed) if record.node_id in known]
    living = [record for record in silent if is_reported_running(context, record)]
    maybe_lost = [record for record in silent if record not in living]
    steps = [
        *(check_network_before_ending(context, living) if living else ()),
        *(advise_on_machines(context, maybe_lost) if maybe_lost else ()),
    ]
    return _require_checks(steps, maybe_lost, living) if steps else _check_foreign_nodes(context, observed)


def _check_foreign_nodes(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """Advise on the foreign nodes that the primary does not hear from. Return None if there are none."""
    unheard = sorted(unrecorded_nodes(context, observed).foreign.keys() - observed.foreign_followers)
    titles = [context.status.node_title(node) for node in unheard]
    step = Step(
        f"The primary does not hear from the foreign {', '.join(titles)}, so the service tolerates fewer failures and "
        f"scaling may wait. Ask the owner to check the node and its connection to port {NODE_PORT} of the other nodes."
    )
    return for_person(ActionKind.FIX_NETWORK, step, targets=titles) if unheard else None


def silent_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Return the nodes of the service that have not answered and are not known to have terminated.

    A node that the operator is stopping is included if it counts towards the quorum and is not reported as running,
    because then no kubelet is about to report its termination.
    """
    known = context.status.configuration.nodes if context.status.configuration is not None else ()
    silent = (r for r in context.status.service_nodes() if r.ended is None and r.name not in observed.answers)
    return [r for r in silent if r.stop is None or (r.node_id in known and not is_reported_running(context, r))]


def check_network_before_ending(context: ReadOnlyContext, living: list[NodeRecord]) -> list[Step]:
    """Return the checks for running nodes that do not answer, and a warning against terminating them."""
    nodes = listed("node", [record.name for record in living])
    warning = f"Do not delete or taint anything for {nodes} while the following is true."
    checks = [*check_operator_network(context, living), *check_disks_of_silent_nodes(context, living)]
    return [*checks, Step(join_sentences(warning, evidence_of_life(context, living)))]
