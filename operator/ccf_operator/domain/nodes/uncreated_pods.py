"""Finds the nodes that wait only for the API server to admit their pod.

This does not depend on a known refusal. The operator forgets its refusals when it restarts, and knows none yet for a
node that replaces an earlier try.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain import staging_pods
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import has_run


def awaits_admission(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node's pod has not been created, or still has the operator's scheduling gate."""
    if record.stop is not None or record.ended is not None or has_run(record):
        return False
    if any(it.ended is None and it.name != record.name for it in context.status.nodes_on_volume(record.volume)):
        return False  # The node waits for an earlier node on its volume.
    pod = context.pod(record)
    if pod is None:
        return record.pod_uid is None
    return staging_pods.awaits_own_pod(record, pod) or staging_pods.may_remove_gate(record, pod)


def unadmitted_nodes(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Return those of `records` that await admission."""
    return [record for record in records if awaits_admission(context, record)]
