"""Judges the responses to server-side dry runs."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Outcome, Refused, Result

_QUOTA_WARNING_FIXES = {
    **dict.fromkeys(
        ("pod.first-node", "pod.restorer"),
        "Raise the ResourceQuota before you create or restore a network in this namespace.",
    ),
    **dict.fromkeys(
        ("pod.joiner", "pod.staging", "storage.pvc"),
        "Raise the ResourceQuota, so that rollouts work. The quota checks show whether a recovery fits.",
    ),
    **dict.fromkeys(
        ("pod.candidate", "pod.winner", "pod.comparer", "pod.scanner"),
        "Raise the ResourceQuota if quota.recovery fails. A recovery can use the quota of the nodes that it stops.",
    ),
    **dict.fromkeys(
        ("object.node-config", "object.security-policy", "storage.restored-pvc"),
        "Raise the ResourceQuota, so that new nodes can start. The quota checks show whether a recovery fits.",
    ),
    "service.governance": "Raise the ResourceQuota, so that members and their agents can use --url.",
    "service.primary": "Raise the ResourceQuota, so that clients can connect directly to the primary.",
}
"""The objects for which a full quota is only a warning, because it does not show that a recovery would fail."""

_MISSING = re.compile(
    r'(?P<namespace>namespaces "[^"]+" not found)|(?P<serviceaccount>serviceaccount "[^"]+" not found)'
    r'|(?P<priorityclass>no PriorityClass with name \S+ was found)|(?P<runtimeclass>RuntimeClass "[^"]+" not found)'
)

_TIMEOUT = re.compile(r"\(Timeout\)|request did not complete within")

_ADD_METADATA = (
    "To add a required label or annotation, use spec.objectMetadata. For an object that you apply yourself, set it in "
    "that manifest or in kustomization.yaml."
)

_FIXES: dict[ObstacleReason | None, str] = {
    ObstacleReason.QUOTA_EXCEEDED: "Raise the ResourceQuota, or set requests and limits that fit it: "
    "spec.pods.resources for a node, or spec.pods.helperResources for a helper pod.",
    ObstacleReason.POD_SECURITY: "The pods meet the Pod Security level restricted. Check spec.pods and any webhook "
    "that changes pods.",
    ObstacleReason.ADMISSION_DENIED: "Change the spec to satisfy the webhook, or ask its owner for an exception. "
    + _ADD_METADATA,
    ObstacleReason.POLICY_DENIED: "Change the spec to satisfy the policy, or ask its owner for an exception. "
    + _ADD_METADATA,
    ObstacleReason.WEBHOOK_FAILED: "Repair the webhook. While it fails, it blocks a recovery.",
    ObstacleReason.NAMESPACE_TERMINATING: "Use another namespace, because this one is being deleted.",
    ObstacleReason.LIMIT_RANGE_VIOLATED: "Change the LimitRange, or spec.pods.resources for a node, "
    "spec.pods.helperResources for a helper pod, or spec.storage.size for a PVC.",
    ObstacleReason.SECURITY_CONTEXT_CONSTRAINTS: "For a new network, set spec.pods.userAssignment to Platform. For an "
    "existing service, allow the user ID in status.runAsUser in this namespace.",
}
_OTHER_FIX = "Correct what the message names in the spec, or change the policy that refuses it."


@dataclass(frozen=True)
class DryRunContext:
    """How the dry runs differ from the operator's real requests."""

    as_operator: bool = False
    """Whether the requests impersonate the operator's ServiceAccount."""
    unapplied: Collection[tuple[str, str]] = ()
    """The lowercase kind and the name of each object in the manifest."""
    unread_limit_ranges: Refused | None = None
    """Why the pod's resources could not be fitted to the LimitRanges, as the operator would fit them."""


def judge_dry_run(check: str, what: str, response: Object | Refused, context: DryRunContext) -> Finding:
    """Return the finding for one dry run. `what` names the object in messages."""
    # The API server looks for a name conflict only after admission has accepted the object.
    if not isinstance(response, Refused) or "(AlreadyExists)" in response.message:
        return Outcome("The API server accepts {}.").finding(check, what, Result.PASS)
    error = response.message
    refused = Outcome("The API server refuses {}: ", error)
    if response.lacks_permission:
        if not context.as_operator or "cannot impersonate" in error:
            return response.finding(check)
        fix = "Upgrade the chart to restore the operator's RBAC permissions. Check its value watchNamespaces."
        return refused.finding(check, what, Result.FAILURE, fix)
    if context.unread_limit_ranges is not None and response.reason is ObstacleReason.LIMIT_RANGE_VIOLATED:
        return context.unread_limit_ranges.finding(check)
    if "strict decoding error" in error:
        fix = "Correct the field's name or indentation. kubectl explain lists the fields that this cluster accepts."
        return refused.finding(check, what, Result.FAILURE, fix)
    if "does not support dry run" in error:
        return refused.finding(check, what, Result.SKIPPED, "Ask the webhook's owner to support dry runs.")
    if response.reason is None and _TIMEOUT.search(error):
        fix = "Find the webhooks that do not respond. Repair them, or lower their timeoutSeconds."
        return Outcome("The dry run of {} timed out: ", error).finding(check, what, Result.FAILURE, fix)
    if (missing := _MISSING.search(error)) is not None:
        words = re.split(r'[\s"]+', missing.group())
        if any(kind == missing.lastgroup and name in words for kind, name in context.unapplied):
            fix = "Apply that object from the manifest first, and run the check again."
            return refused.finding(check, what, Result.SKIPPED, fix)
        return refused.finding(
            check, what, Result.FAILURE, "Create the object that the message names, or correct its name."
        )
    if "exceeded quota" in error and check in _QUOTA_WARNING_FIXES:
        # Quota is the last admission step, so every other policy has accepted the object.
        fix = _QUOTA_WARNING_FIXES[check]
        return Outcome("No quota is left for {} at the moment: ", error).finding(check, what, Result.WARNING, fix)
    return refused.finding(check, what, Result.FAILURE, _FIXES.get(response.reason, _OTHER_FIX))
