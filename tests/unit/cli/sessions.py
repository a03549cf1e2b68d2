"""Builds a member's session from a modelled network, without a cluster."""

from typing import Any

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.connections.cluster_access import ClusterAccess
from ccf_operator.cli.sessions.session import Session


def cluster_session(network, expected: Any = None, *, checks=(), client: Any = None, answers=None):
    """Return a session that can send requests only through `client`."""
    access = ClusterAccess(Kubectl(), network, answers or NodeAnswers(), "node:8080")
    return Session(access, expected, "bank-0", "a" * 64, checks, client)
