"""Finds the foreign nodes that a service trusted when it opened. They can read its private data (rule 46).

An open service identifies the operator's unreached joiners by their published names, and a foreign node can publish
any name. These rules therefore believe a name only if that joiner may have run.
"""

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.machines import is_machine_available
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.quorum.service import ServiceView, may_have_run, unrecorded_nodes


def foreign_nodes_at_opening(context: ReadOnlyContext, observed: ServiceView) -> set[str]:
    """Return the IDs of the foreign nodes that a service trusts, in the reconcile that first sees it open."""
    nodes = [record for record in context.status.nodes if _may_have_started_ccf(context, record)]
    found = set(observed.trusted) - {record.node_id for record in nodes}
    if any(record.command is Command.JOIN and record.node_id is None for record in nodes):
        found -= unrecorded_nodes(context, observed).unidentified  # Their names were not read.
    found |= observed.trusted & discarded_for(context.observation.status, observed.key)
    return found - {answers.node_id for answers in observed.answers.values()}


def discarded_for(status: NetworkStatus, service: str) -> set[str]:
    """Return the IDs of the nodes because of which the operator has discarded the service with this key."""
    return {node.node_id for node in status.unknown_nodes or () if node.is_foreign and node.service == service}


def _may_have_started_ccf(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return False only if the pod has no host, or a working kubelet reports that it is still starting."""
    pod = context.pod(record)
    if record.started_at is not None or record.ended is not None:
        return True
    if pod is None or pod.machine is None:
        return may_have_run(record, pod)
    is_starting = record.state in UNTIL_IT_RUNS and not pod.has_lost_sandbox
    return not (is_starting and is_machine_available(context.observation.machines, pod.machine))
