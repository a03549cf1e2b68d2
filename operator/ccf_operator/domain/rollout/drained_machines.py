"""Machines that are drained: whose nodes are replaced for that, and what an eviction may take meanwhile.

`kubectl drain`, autoscalers and cluster upgrades mark a machine, and then try to evict its pods until they succeed.
Once the operator has seen the mark, the budget refuses that until another node has taken the place of the machine's.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.spec import Evictions
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import is_cordoned, service_joiners
from ccf_operator.domain.nodes.image_refusals import joiner_refusal
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.nodes.records import trusted_node_ids
from ccf_operator.domain.observation import MachineView, PodView
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.rollout.failures import describe_failure_to_join, has_way_back

PATIENCE = timedelta(minutes=3)
"""How long a new node may wait for its machine, or for what it needs there, before a drain no longer waits for it.

Autoscalers add a machine for a pod that waits, which takes minutes.
"""

TRIES = 3
"""How many new nodes in a row may fail before a drain no longer waits for the next."""

_STANDS_STILL = UNTIL_IT_RUNS - {PodState.STAGING} | {PodState.NOT_CREATED, PodState.UNSCHEDULED}
"""States in which nothing of a long ledger is read."""


def drained_machine(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> str | None:
    """The machine of a node, if that is being drained."""
    machine = record.machine.name if record.machine is not None else None
    return machine if machine is not None and is_cordoned(machines, machine) else None


def drained_machines(status: NetworkStatus, machines: Mapping[str, MachineView] | None) -> list[str]:
    """Those on which nodes of the network run."""
    joined = status.joined_nodes()
    return sorted({machine for record in joined if (machine := drained_machine(machines, record)) is not None})


def evictable_nodes(context: ReadOnlyContext) -> int:
    """How many nodes of an open service may be evicted before others have taken their place, while all are well.

    None where a drain goes on by itself as soon as its node is replaced. One where nothing would replace it, for else
    no machine could ever be drained; and while none is, unless the spec says otherwise: tools that upgrade clusters do
    not begin under a budget that allows nothing. A network of one or two nodes can spare none, nor can one
    in which a trusted node has not caught up: the budget counts it, though it may not have heard of its trust yet.
    """
    trusted = trusted_node_ids(context.status)
    if any(record.node_id in trusted for record in _coming(context.status)):
        return 0
    rollout, wanted = context.status.rollout, context.spec.rollout
    has_stopped = wanted.paused or (rollout is not None and rollout.failure is not None and not has_way_back(context))
    if has_stopped or context.observation.machines is None or not _do_new_nodes_come(context):
        return 1
    if joiner_refusal(context) is not None:
        return 1
    can_spare_one = context.spec.nodes - 1 >= majority(context.spec.nodes)
    return int(
        can_spare_one
        and wanted.evictions is Evictions.ONE_AT_A_TIME
        and not drained_machines(context.status, context.observation.machines)
    )


def describe_obstructed_drain(context: ReadOnlyContext) -> str | None:
    """Why a drain does not go on, and what becomes of it; None where a new node is on its way."""
    machines, joiner = drained_machines(context.status, context.observation.machines), _unplaced_joiner(context)
    come = _do_new_nodes_come(context)
    if not machines or (joiner is None and come):
        return None
    why = f"no other machine can take {joiner.name} ({joiner.unschedulable})" if joiner else "no new node comes to run"
    wait = f"unless that changes within {PATIENCE.seconds // 60} minutes, " if come else ""
    return (
        f"{', '.join(machines)} is being drained, and {why}; {wait}the drain may take its node away, as long as all "
        "others are well"
    )


def _do_new_nodes_come(context: ReadOnlyContext) -> bool:
    """Whether a new node can be expected: none has waited too long, nor have too many failed in a row."""
    failures = context.status.join_failures
    if has_way_back(context):  # new nodes are made as before: how those of the spec have failed says nothing of them
        if describe_failure_to_join(context.status.join_failures, context.node_spec) is not None:
            return False
    elif failures is not None and failures.count >= TRIES:
        return False
    return not any(_waits_in_vain(record, context.now) for record in _coming(context.status))


def _waits_in_vain(record: NodeRecord, now: datetime) -> bool:
    """Whether a new node has waited too long for what it needs to start, or for the primary to know it."""
    since = record.state_since if record.state in _STANDS_STILL else record.unregistered_since
    return since is not None and now - since >= PATIENCE


def _unplaced_joiner(context: ReadOnlyContext) -> PodView | None:
    """The pod of a new node that the scheduler has found no machine for."""
    pods = (context.pod(record) for record in _coming(context.status))
    return next((pod for pod in pods if pod is not None and pod.machine is None and pod.unschedulable), None)


def _coming(status: NetworkStatus) -> list[NodeRecord]:
    return [r for r in service_joiners(status) if r.ended is None and r.stop is None and r.joined_at is None]
