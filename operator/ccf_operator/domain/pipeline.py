"""The order in which a pass decides: from an observation to a status, and the effects that it licenses once written."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, get_args, get_origin, get_type_hints

from ccf_operator.domain.changes import FinalUpdate, Update
from ccf_operator.domain.cluster.deletions import Deletion, find_deletion
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.domain.quorum.verdict import judge_service_loss
from ccf_operator.domain.requeue import BUSY, requeue_after
from ccf_operator.domain.steps import (
    decisions,
    events,
    governance,
    kubernetes_objects,
    network_deletion,
    nodes,
    obstacles,
    records,
    service,
    status_repair,
    summary,
)

STEPS: tuple[Callable[..., object], ...] = (
    # Events of earlier passes come before those of this one.
    events.publish_pending_events,
    # Nothing may be decided from a status that volumes, claims or running pods prove old.
    status_repair.repair_status,
    # What could not be repaired holds back most of what follows.
    status_repair.find_outdated,
    # Every verdict counts ends of nodes, so they are on record before any.
    records.update_node_and_claim_records,
    # Nodes have just told their versions, and none is planned before it is known of which image.
    records.update_image_records,
    # What is being deleted concerns networks that are deleted, too, and those whose status is out of date.
    find_deletion,
    obstacles.update_obstacles,
    # Of a network that goes, nothing of what follows is wanted any more.
    network_deletion.terminate_deleted_network,
    # What people decide may forbid what would be done next, and settles what they are asked about volumes.
    decisions.apply_decisions_of_people,
    decisions.scan_orphaned_volumes,
    # All that follows acts on the strength of the status.
    decisions.summarize_outdated_status,
    # People may just have decided that the network goes on from orphaned volumes: then no service is made.
    nodes.ensure_first_node,
    # The service is viewed once its nodes and its identity are settled: all that follows rests on the same answers.
    service.identify_service,
    view_recorded_service,
    # A loss is judged by the configuration that the view has brought up to date, and once for all who ask.
    service.update_service,
    judge_service_loss,
    # The marks of the service are on record before an attempt begins that is measured by them.
    service.update_quorum_records,
    service.update_service_records,
    # One alone takes care of the nodes: an attempt, a recovery that a person has started, or scaling.
    nodes.reconcile_nodes,
    # What members are asked for follows from what the nodes are to become.
    governance.reconcile_governance,
    # An attempt may just have replaced the service.
    kubernetes_objects.update_announcements,
    # Last of all that acts, for every step before may have planned or stopped nodes.
    kubernetes_objects.ensure_pods,
    # Budgets and labels count the joiners that were just stopped.
    kubernetes_objects.ensure_other_objects,
    # A record goes only after all that it licenses was asked for.
    kubernetes_objects.drop_unneeded_records,
    # People read what all the other steps have decided.
    summary.summarize_for_people,
)
"""What a pass does, one after the other, until a step returns a `FinalUpdate`. Conditions are derived in any case.

No step changes what it is given. It returns an `Update` of the status, a list of changes, or what it has found out,
which later steps are given by the types in their signatures; or an update and a finding.
"""


def _signature(step: Callable[..., object]) -> tuple[list[Any], Any]:
    """The types of a step's parameters, and that of what it finds out."""
    *inputs, output = get_type_hints(step).values()
    return inputs, get_args(output)[1] if get_origin(output) is tuple else output


_SIGNATURES = [(step, *_signature(step)) for step in STEPS]


def decide(observation: Observation) -> Plan:
    """What should be true of the status, and what to do once it is written.

    The observation carries the persisted status: nothing else is remembered between two passes.
    """
    context = Context.of(observation)
    found: dict[Any, Any] = {ReadOnlyContext: context}
    for step, inputs, output in _SIGNATURES:
        match step(*[found[needed] for needed in inputs]):
            case Update() as update:
                context.record(update)
                if isinstance(update, FinalUpdate):
                    break
            case list() as changes:
                context.apply(*changes)
            case (Update() as update, finding):
                context.record(update)
                found[output] = finding
            case finding:
                found[output] = finding
    context.record(summary.update_conditions(context, found[Deletion | None]))
    return Plan(context.status, tuple(context.effects), BUSY if observation.deleting else requeue_after(context))
