"""Reports whether the chart's patch guard applies to the operator (see `model.patch_guard`)."""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.cli.cluster.kubectl import Object, is_missing_kind
from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.installation import RUNNING
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.model import deletion_policy, patch_guard

GUARD = "operator.guard"

_POLICIES = "validatingadmissionpolicies.admissionregistration.k8s.io"
_BINDINGS = "validatingadmissionpolicybindings.admissionregistration.k8s.io"
_UNKNOWN = "It is unknown whether the patch guard is installed"


async def check_guard(cluster: Cluster, operator: OperatorPod | None) -> Finding:
    """Return whether a bound policy protects the nodes from the operator's updates. What is unreadable is unknown."""
    if isinstance(policies := await cluster.items(_POLICIES, ""), Refused):
        return _absent(operator) if is_missing_kind(policies.message) else _unread(policies)
    guards = [policy for policy in policies if _is_guard(policy)]
    if not guards:
        return _absent(operator)
    if operator is None:
        message = f"{_UNKNOWN} for this operator, because its ServiceAccount is unknown."
        return Finding(GUARD, Result.SKIPPED, message, f"Resolve {RUNNING}.")
    names = {policy["metadata"]["name"] for policy in guards if _matches(policy, operator.user)}
    bindings: Sequence[Object] | Refused = await cluster.items(_BINDINGS, "") if names else []
    if isinstance(bindings, Refused):
        return _unread(bindings)
    for binding in (one["spec"] for one in bindings):
        if binding["policyName"] in names and "Deny" in binding["validationActions"]:
            return Finding(GUARD, Result.PASS, f"The patch guard {binding['policyName']} is installed.")
    return _absent(operator)


def _is_guard(policy: Object) -> bool:
    return any(one.get("message", "").startswith(patch_guard.REFUSAL) for one in policy["spec"].get("validations", ()))


def _matches(policy: Object, user: str) -> bool:
    return any(f"'{user}'" in one["expression"] for one in policy["spec"].get("matchConditions", ()))


def _unread(refused: Refused) -> Finding:
    return Finding(GUARD, Result.SKIPPED, f"{_UNKNOWN}: {refused.message}", refused.finding(GUARD).fix)


def _absent(operator: OperatorPod | None) -> Finding:
    message = "The patch guard is not installed, so a mutating webhook can stop a node when the operator labels it."
    if operator is not None and operator.relies_on_patch_guard:
        message += " The operator expects the guard, and does not try its updates in a dry run first."
    return Finding(GUARD, Result.WARNING, message, deletion_policy.INSTALL)
