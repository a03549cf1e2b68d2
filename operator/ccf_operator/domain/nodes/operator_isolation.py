"""This module detects that the operator, and not the nodes, has lost network connectivity.

An isolated operator reaches no node of any network. The nodes may still reach each other and serve clients, so the
operator does not recommend any action that would stop a node.
"""

from datetime import datetime, timedelta

from ccf_operator.domain.observation import OperatorView
from ccf_operator.model.plurals import counted

ISOLATED_AFTER = timedelta(seconds=30)
"""How long all nodes must be unreachable before the operator reports that it is isolated."""


def is_isolated(operator: OperatorView, now: datetime) -> bool:
    """Return whether the operator manages several networks and has reached none of their nodes for `ISOLATED_AFTER`."""
    return operator.networks > 1 and reaches_nobody(operator, now)


def reaches_nobody(operator: OperatorView, now: datetime) -> bool:
    """Return whether the operator has reached no node for `ISOLATED_AFTER`.

    If it manages only one network, the fault may be in that network instead of the operator.
    """
    since = operator.unreached_since
    return operator.pods > 0 and since is not None and now - since >= ISOLATED_AFTER


def describe_isolation(operator: OperatorView) -> str:
    """Describe how many ready pods the operator cannot reach."""
    where = f" on Kubernetes node {operator.machine}" if operator.machine else ""
    pods, networks = counted(operator.pods, "pod"), counted(operator.networks, "network")
    return f"The operator{where} cannot reach any pod, although Kubernetes reports {pods} in {networks} as ready."
