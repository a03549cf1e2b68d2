"""Holds back the rollout of a new security policy until the members have allowed its host data.

Without this check, every refused joiner would cost a confidential VM and a copy of the ledger. The check only saves
work: CCF enforces the join policy, so the operator starts a joiner whenever it does not know the answer.
"""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.service import view_recorded_service


def join_policy_target(observation: Observation) -> NodeRecord | None:
    """Return the primary if the operator needs to read the join policy from it, and otherwise None."""
    context = ReadOnlyContext(observation, observation.status)
    if not _has_new_host_data(context):
        return None
    primary = view_recorded_service(context).primary
    return context.status.node(primary) if primary is not None else None


def awaits_host_data(context: ReadOnlyContext) -> bool:
    """Return whether the service is known to refuse the host data of the spec's policy.

    A service that lists no SEV-SNP host data runs on the Virtual platform, where the policy is not attested.
    """
    allowed = context.observation.allowed_host_data
    return _has_new_host_data(context) and bool(allowed) and context.spec.host_data not in allowed


def _has_new_host_data(context: ReadOnlyContext) -> bool:
    """Return whether no node has joined with the spec's host data, and it can join only if the join policy lists it."""
    spec, status = context.spec, context.status
    return (
        spec.host_data is not None
        and spec.attestation.host_data_transparent_statement_path is None
        and status.service.opened_at is not None
        and status.attempt is None
        and all(record.host_data != spec.host_data for record in status.joined_nodes())
    )
