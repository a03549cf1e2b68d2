"""Checks with dry runs that the operator can change the labels of the running nodes without stopping them."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from dataclasses import replace

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.admission import DryRunContext, judge_dry_run
from ccf_operator.cli.preflight.findings import Finding, Outcome, Refused, Result
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.domain.presentation.message import listed
from ccf_operator.model import labels, patch_guard
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.refused_updates import helpful_part

NODE_UPDATE = "admission.node-update"

_FIX = "Limit the mutating webhook or policy that makes this change to CREATE requests."
_INVALID_SPEC = re.compile(r"is invalid: .*\bspec\b")


async def check_node_updates(cluster: Cluster, network: NetworkRef, user: str | None) -> list[Finding]:
    """Return a finding for each running node. The dry runs impersonate `user` if that is set."""
    pods = await cluster.items("pods", network.namespace, labels.selector_of(network.name))
    if isinstance(pods, Refused):
        return [pods.finding(NODE_UPDATE)]
    nodes = [pod for pod in pods if patch_guard.is_guarded(pod)]
    responses = await asyncio.gather(*(cluster.try_patch(pod, _label_patch(pod), user) for pod in nodes))
    context = DryRunContext(as_operator=user is not None)
    judged = (judge_update(pod, response, context) for pod, response in zip(nodes, responses, strict=True))
    return [finding for finding in judged if finding is not None]


def _label_patch(pod: Object) -> Object:
    """Return the patch that follows an election. A policy may ignore a patch that changes nothing."""
    is_primary = labels.PRIMARY in pod["metadata"]["labels"]
    return {"metadata": {"labels": {labels.PRIMARY: None if is_primary else "true"}}}


def describe_update(nodes: Sequence[str]) -> str:
    """Name the patches of these nodes in a message."""
    return f"a label change of {listed('pod', nodes)}"


def judge_update(pod: Object, response: Object | Refused, context: DryRunContext) -> Finding | None:
    """Return the finding for the dry run of a patch, or None if the node has stopped since its pod was read."""
    node = pod["metadata"]["name"]
    what = describe_update([node])
    if not isinstance(response, Refused):
        if response["metadata"].get("uid") != pod["metadata"].get("uid") or not patch_guard.is_guarded(response):
            return None
        if changes := patch_guard.harmful_changes(pod, response):
            detail = f"{', and '.join(changes)}. That would stop the node."
            outcome = Outcome("In {}, admission also changes ", detail, node)
            return outcome.finding(NODE_UPDATE, what, Result.FAILURE, _FIX)
    elif response.message.startswith("Error from server (NotFound): pods "):
        return None
    elif patch_guard.REFUSAL in response.message:
        reason = patch_guard.without_policy_name(response.message)
        return Outcome("The patch guard refuses {}: ", reason, node).finding(NODE_UPDATE, what, Result.FAILURE, _FIX)
    elif response.reason in (None, ObstacleReason.POD_REWRITTEN) and _INVALID_SPEC.search(response.message):
        outcome = Outcome("The API server refuses {}: ", helpful_part(response.message), node)
        return outcome.finding(NODE_UPDATE, what, Result.FAILURE, _FIX)
    finding = judge_dry_run(NODE_UPDATE, what, response, context)
    return replace(finding, outcome=finding.outcome and replace(finding.outcome, node=node))
