"""Advises on a service that shows no quorum while some of its nodes seem to hang."""

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.timed_fencing import (
    end_of_wait,
    fencing_obstacle,
    joiner_obstacle,
    obstacle_to_resolve_first,
)
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.unresponsive import unresponsive_nodes
from ccf_operator.domain.presentation.failed_nodes_advice import diagnose
from ccf_operator.domain.presentation.join_port_summary import NO_TEST_WITHOUT_QUORUM
from ccf_operator.domain.presentation.message import Message, Step, clock_time, for_decision
from ccf_operator.domain.presentation.network_advice import check_node_network
from ccf_operator.domain.presentation.silent_nodes_advice import advise_on_suspected_loss, silent_nodes, start_recovery
from ccf_operator.domain.protection.policy_check import open_port_obstacle
from ccf_operator.domain.quorum.absence import cause_of_silence
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stuck_quorum import is_quorum_stuck, leaderless_nodes


def advise_on_stuck_quorum(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """Advise on a service whose responding nodes show that it cannot commit. Return None for any other service.

    A node that is not reported as running needs the advice about its Kubernetes node instead.
    """
    silent = silent_nodes(context, observed)
    if not is_quorum_stuck(context, observed):
        return None
    finding = _describe_plan(context)
    if not all(is_reported_running(context, record) for record in silent):
        return advise_on_suspected_loss(context, observed).preceded_by(*finding)
    wait = Step("The service continues if the unresponsive nodes return.")
    start = start_recovery(context, "To terminate all nodes and recover the service now, run:")
    checks = describe_hangs(context, observed) or check_node_network(context.observation)
    return for_decision(Action.START, *finding, *checks, wait, start)


def _describe_plan(context: ReadOnlyContext) -> list[Step]:
    finding = "The responding nodes show that the service has no quorum, so no write succeeds."
    if (blocker := obstacle_to_resolve_first(context)) is not None:
        return [Step(finding), Step(f"A recovery may not finish. {blocker} Resolve that before you start one.")]
    if open_port_obstacle(context) is not None and joiner_obstacle(context) is None:
        held = (
            "The operator does not start a recovery automatically, because the join port was open in the last test. "
            "A recovered service stays closed until you close that port or accept the risk."
        )
        return [Step(f"{finding} {held}"), Step(NO_TEST_WITHOUT_QUORUM)]
    if (obstacle := joiner_obstacle(context) or fencing_obstacle(context)) is not None:
        return [Step(f"{finding} The operator does not start a recovery automatically. {obstacle}")]
    end = end_of_wait(context)
    when = f"at {clock_time(end)}" if end is not None else "after spec.recovery.fenceStuckQuorumAfter"
    return [Step(f"{finding} The operator starts a recovery {when}. Waiting for that loses no data.")]


def describe_hangs(context: ReadOnlyContext, observed: ServiceView) -> list[Step]:
    """Return the diagnosis of the nodes that seem to hang. Silence counts only if another node reports no primary."""
    silent = unresponsive_nodes(silent_nodes(context, observed), context.now) if leaderless_nodes(context) else []
    steps = []
    for record in context.status.service_nodes():
        if record not in silent and not is_sync_stuck(context, record):
            continue
        cause = cause_of_silence(context, record)
        if cause in (AbsenceCause.HUNG, AbsenceCause.DISK_HUNG):
            steps += diagnose(context, record, cause)
    return steps
