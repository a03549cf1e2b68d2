"""Decides how long the operator waits to learn why a node aborted.

The kubelet reports only the end of the log, which a stack trace can fill. The operator then reads more of the log in
the background, and replaces the message in the node's record.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unidentified_joiners import LOG_AWAITED
from ccf_operator.domain.observation import is_abort_unexplained


def is_cause_of_abort_awaited(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the log of an aborted node is still being read. A restarted operator gets the full time."""
    pod = context.pod(record)
    if record.ended is None or pod is None or not is_abort_unexplained(pod) or pod.uid in context.observation.probes:
        return False
    since = max(record.ended.at, context.observation.watched_since or record.ended.at)
    return context.now - since < LOG_AWAITED
