"""Judges the security policy of a confidential network. It does not evaluate the policy's rules."""

from __future__ import annotations

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.members import checked_data
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.domain.security_policy import resolve_policy

POLICY = "confidential.policy"


def judge_policy(spec: CCFNetworkSpec, config_map: Object | Refused | None) -> tuple[Finding, PolicyInputs]:
    """Return the finding, and the policy for the dry runs. A missing ConfigMap is None."""
    if isinstance(config_map, Refused):
        return config_map.finding(POLICY), PolicyInputs()
    policy = resolve_policy(spec, (checked_data(config_map) or {}) if config_map is not None else None)
    if policy.problem:
        return Finding(POLICY, Result.FAILURE, policy.problem, "Create or correct the security policy."), policy
    return Finding(POLICY, Result.PASS, f"The security policy has the host data {policy.given}."), policy
