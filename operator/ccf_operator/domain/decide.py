"""Makes the decision of one reconcile, which turns an observation into the next status and its effects.

`decide` lists the steps in order. Each step changes the same draft of the status, so it sees the results of the steps
before it. The comments explain why the order matters.
"""

from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.deletions import Deletion, find_deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.domain.requeue import BUSY, requeue_after
from ccf_operator.domain.steps import (
    clock,
    decisions,
    drill,
    first_node,
    kubernetes_objects,
    nodes,
    promotion,
    records,
    refused_labels,
    service,
    spec_trial,
    standby,
    status_repair,
    summary,
)


@dataclass(frozen=True)
class Plan:
    """The status to write, and the effects to apply afterwards.

    No effect may be applied before `status` is written. Each effect may be applied any number of times.
    """

    status: NetworkStatus
    effects: tuple[Effect, ...] = ()
    wake_after: float = 5.0
    """Seconds until the next reconcile, unless an event arrives first."""
    wording_errors: tuple[Exception, ...] = ()
    """The internal errors because of which the status lacks some of its wording."""


def decide(observation: Observation) -> Plan:
    """Return the status to write and the effects to apply after that write.

    The observation contains the stored status. The decision depends on nothing else, and it does not change the
    observation.
    """
    draft = Draft.of(observation)

    # Every later step compares the stored times with the current time.
    clock.correct_times(draft)

    # Events of earlier reconciles are published before the new ones.
    records.publish_pending_events(draft)

    # A restored network can wait long for a decision, so its copied pods are stopped before any step can return.
    kubernetes_objects.stop_copied_pods(draft)

    # No decision may rely on a status that is older than the volumes, PVCs or running pods.
    is_outdated = False
    if not observation.deleting:
        status_repair.repair_status(draft)
        standby.correct_role(draft)
        drill.reconcile_drill(draft)
        is_outdated = draft.status.outdated is not None
    # A restored or rebuilt status may not know that a node has outlived a taint.
    records.recall_sightings(draft)
    if not is_outdated:
        # Every quorum verdict counts terminated nodes, so terminations are recorded first.
        records.update_node_and_claim_records(draft)
        # The nodes have just reported their versions. A new node needs them to get the right image.
        records.update_image_records(draft)
        # A recovery attempt can begin or end a trial of the spec, and the fallback depends on that trial.
        spec_trial.update_spec_trial(draft)
        records.update_fallback(draft)
    else:
        # An adoption must not overlook a node that has outlived a taint.
        records.record_signs_of_life(draft)

    # Obstacles are also reported for a deleted network and for an outdated status.
    deletion = find_deletion(draft)
    records.update_obstacles(draft, deletion)
    if observation.deleting:
        kubernetes_objects.terminate_network(draft, deletion)
        return _finish(draft, deletion)

    # An administrator's decision can forbid the steps below, or answer the question about orphaned volumes.
    decisions.apply_decisions(draft)
    if draft.status.restore_drill is None:
        decisions.scan_orphaned_volumes(draft)
    elif draft.status.is_drill_finished:
        summary.write_summary(draft, Facts(draft, deletion))
        return _finish(draft, deletion)
    if is_outdated:
        # Stop even if a decision has just replaced the status, because the records were not updated above.
        decisions.report_outdated_status(draft, deletion)
        return _finish(draft, deletion)

    # A promotion adopts the volumes of a standby, so the steps below recover them.
    standby.reconcile_standby(draft)
    # The result of a search decides between a restore and a new service.
    first_node.search_for_backups(draft)
    # If a decision has just adopted orphaned volumes, no new service is created.
    first_node.ensure_first_node(draft)

    # The nodes and the identity of the service are settled now. All later steps share one view of it.
    service.identify_service(draft)
    view = view_recorded_service(draft)
    # Quorum loss is judged once, against the configuration that the view has just updated.
    service.update_service(draft, view)
    loss = service.detect_loss(draft, view)
    # A recovery attempt is measured against the high-water mark and the ledgers, so they are recorded before it begins.
    service.update_quorum_records(draft, view, loss)
    service.update_service_records(draft, view)
    # This must follow the verdict, which ends the probes of a lost service, and precede any offer to the members.
    records.update_open_join_ports(draft)

    # Exactly one of these manages the nodes: a recovery attempt, a manually started recovery, or scaling.
    outcome = nodes.reconcile_nodes(draft, view, loss)
    # Whether a node of an attempt can be spared depends on the attempt's state in this reconcile.
    refused_labels.stop_nodes_of_attempt(draft, outcome)
    # The proposals for the members follow from the plan for the nodes.
    nodes.reconcile_governance(draft, view, outcome)
    # A recovery attempt may have just replaced the service.
    kubernetes_objects.update_announcements(draft, view)
    promotion.offer_failover(draft)

    # Any step above may have added or stopped nodes.
    kubernetes_objects.ensure_pods(draft)
    # PodDisruptionBudgets and labels count the joiners that `ensure_pods` has just stopped.
    kubernetes_objects.ensure_other_objects(draft)
    # A record is dropped only after all effects that depend on it were requested.
    kubernetes_objects.drop_unneeded_records(draft, view, outcome)

    # The phase and the message describe the results of all other steps.
    summary.update_summary(draft, view, outcome, deletion)
    # The members get their address in the reconcile that asks them to act. The summary has just recorded any hold.
    kubernetes_objects.route_members(draft)
    # All label changes have been requested now.
    refused_labels.record_refused_labels(draft)
    return _finish(draft, deletion)


def _finish(draft: Draft, deletion: Deletion | None) -> Plan:
    """Derive the conditions, which every reconcile does last, and return the plan."""
    summary.update_conditions(draft, deletion)
    wake_after = BUSY if draft.observation.deleting else requeue_after(draft)
    return Plan(draft.status, tuple(draft.effects), wake_after, tuple(draft.wording.errors))
