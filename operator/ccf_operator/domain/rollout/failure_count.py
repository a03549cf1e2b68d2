"""Counts the nodes that leave the service because they failed, and not because of a rollout, a drain or scaling.

The status keeps the count, because the record of a failed node can disappear between two scrapes of the metrics.
"""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Configuration
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.rollout.drained_machines import drained_machine

_EVICTED_BY_DRAIN = "EvictionByEvictionAPI"


def updated_failure_count(context: ReadOnlyContext, previous: Configuration | None) -> int | None:
    """Return `status.failedNodesRemoved`, including the nodes that have left since the `previous` configuration."""
    status = context.status
    if previous is None or status.configuration is None:
        return status.failed_nodes_removed
    removed = set(previous.nodes).difference(status.configuration.nodes)
    failed = [record for record in status.nodes if record.node_id in removed and _has_failed(context, record)]
    if not failed:
        return status.failed_nodes_removed
    return (status.failed_nodes_removed or 0) + len(failed)


def _has_failed(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node that has just left the configuration had failed. A healthy one is stopped only later."""
    rollout = context.status.rollout
    if rollout is not None and record.name in rollout.unhealthy_nodes:
        return True
    if record.ended is None or record.ended.disruption == _EVICTED_BY_DRAIN:
        return False
    return drained_machine(context.observation.machines, record) is None
