"""The order in which a pass decides: from an observation to a status, and the effects that it licenses once written."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, get_type_hints

from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.plan import Plan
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
    # Every verdict counts ends of nodes, so they are on record before any.
    records.update_node_and_claim_records,
    # Nodes have just told their versions, and none is planned before it is known of which image.
    records.update_image_records,
    # What is being deleted concerns networks that are deleted, too, and those whose status is out of date.
    obstacles.update_obstacles,
    # Of a network that goes, nothing of what follows is wanted any more.
    network_deletion.terminate_deleted_network,
    # All that follows acts on the strength of the status.
    decisions.decide_on_outdated_status,
    # What people decide may forbid what would be done next.
    decisions.apply_decisions_of_people,
    # People may just have decided that the network goes on from orphaned volumes: then no service is made.
    nodes.ensure_first_node,
    # The service is viewed once its nodes and its identity are settled: all that follows rests on the same answers.
    service.view_open_service,
    # A loss is judged by the configuration that the view has brought up to date, and once for all who ask.
    service.judge_loss_of_quorum,
    # The marks of the service are on record before an attempt begins that is measured by them.
    service.update_service_records,
    # One alone takes care of the nodes: an attempt, a recovery that a person has started, or scaling.
    nodes.reconcile_nodes,
    # What members are asked for follows from what the nodes are to become.
    governance.reconcile_governance,
    # Last of all that acts, for every step before may have planned or stopped nodes.
    kubernetes_objects.ensure_kubernetes_objects,
    # People read what all the other steps have decided.
    summary.summarize_for_people,
)
"""What a pass does, one after the other. The first step that returns a plan is its last.

A step is given what earlier ones have returned, by the types in its signature.
"""

_SIGNATURES = {step: tuple(get_type_hints(step).values()) for step in STEPS}
"""The types of each step's parameters, and last that of what it returns."""


def decide(observation: Observation) -> Plan:
    """What should be true of the status, and what to do once it is written.

    The observation carries the persisted status: nothing else is remembered between two passes.
    """
    context = Context.of(observation)
    results: dict[Any, Any] = {Context: context, ReadOnlyContext: context}
    for step, (*inputs, output) in _SIGNATURES.items():
        result = results[output] = step(*(results[needed] for needed in inputs))
        if isinstance(result, Plan):
            return result
    raise AssertionError("the last step returns a plan")
