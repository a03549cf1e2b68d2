"""Keeps a recovered service from opening with one node only because hosts, disks or images are late (rule 48).

One disk would then hold every new commit. From CCF 7.0.15, a single node can also report a commit before it has
written that commit.
"""

from ccf_operator.api.node_status import Ended, NeverRan, NodeRecord, PodState, TerminationEvidence
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import backoff_end
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS, has_start_error
from ccf_operator.domain.nodes.uncreated_pods import awaits_admission
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.recovery.fencing import is_machine_down
from ccf_operator.domain.recovery.recovered_network import joiners


def is_winner_alone(context: ReadOnlyContext) -> bool:
    """Return whether the spec asks for more than one node, and no running joiner has caught up."""
    return context.spec.nodes > 1 and all(record.joined_at is None for record in _wanted_joiners(context))


def joiners_without_place(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the joiners for which the vote waits without a limit: all of them, if each lacks only a place."""
    if were_members_asked(context.attempt) or not is_winner_alone(context):
        return []
    current = _wanted_joiners(context) or _joiners_being_replaced(context)
    return current if all(lacks_only_a_place(context, record) for record in current) else []


def lacks_only_a_place(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner waits for a host, a disk or an image, or did so until its pod was removed."""
    if record.ended is not None and _has_failed(record.ended):
        return False  # It started and failed between two reconciles.
    has_lost_host = record.state in UNTIL_IT_RUNS and is_machine_down(context.observation.machines, record)
    return has_lost_host or record.state in (PodState.UNSCHEDULED, PodState.ATTACHING) or is_pulling(context, record)


def is_pulling(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the kubelet prepares a joiner's next container and reports no error. A pull looks like that.

    A pod that is gone counts, because one with an error would have ended the wait when the operator stopped it.
    """
    if record.state not in (PodState.PULLING, PodState.STAGED) or awaits_admission(context, record):
        return False
    pod = context.pod(record)
    if pod is None:
        return True
    awaits_injected_container = any(one.running and not one.ready for one in pod.others.values())
    return not (pod.is_gated or has_start_error(pod) or awaits_injected_container)


def _has_failed(ended: Ended) -> bool:
    return ended.evidence is TerminationEvidence.CONTAINER_TERMINATED or ended.never_ran is NeverRan.STAGE_FAILED


def _wanted_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    return [it for it in joiners(context.status.nodes, context.attempt) if it.ended is None and it.stop is None]


def _joiners_being_replaced(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the last joiner that failed, while its successor waits for the backoff. That pause is no time limit."""
    failures = context.status.join_failures
    if failures is None or backoff_end(context, context.node_spec) is None:
        return []
    return [record for record in joiners(context.status.nodes, context.attempt) if record.name == failures.node]
