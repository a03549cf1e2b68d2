"""Finds the running nodes that their PodDisruptionBudget does not protect.

The eviction API (Kubernetes 1.29 and 1.34) ignores budgets for a pod that is Pending, Failed or Succeeded. A pod is
Pending until all of its containers have started, even while CCF serves. Any other pod that is not Ready is evicted
whenever the Ready pods satisfy the budget. A budget counts neither kind of pod as available.
"""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ApplyRecoveryBudget, ApplyTrustedBudget, LabelPod
from ccf_operator.domain.observation import FINAL_PHASES, PodView
from ccf_operator.model import labels, names


class EvictionRisk(StrEnum):
    """Why a PodDisruptionBudget does not protect a pod. The most serious cause is first."""

    POD_NOT_RUNNING = "PodNotRunning"
    BUDGET_NOT_APPLIED = "BudgetNotApplied"
    POD_NOT_READY = "PodNotReady"


def has_recovery_role(pod: PodView) -> bool:
    """Return whether a pod belongs to the PodDisruptionBudget of a recovery."""
    return pod.labels.get(labels.ROLE) in (labels.Role.CANDIDATE, labels.Role.WINNER)


def runs_in_pending_pod(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has responded although another container of its pod has not started."""
    pod = context.pod(record)
    return record.node_id is not None and pod is not None and pod.phase == "Pending"


def eviction_risk(context: ReadOnlyContext, record: NodeRecord) -> EvictionRisk | None:
    """Return why a trusted node's pod is unprotected. Return None if it is protected, or is already deleted."""
    pod = context.pod(record)
    if pod is None or pod.deleting:
        return None
    if pod.phase == "Pending" or pod.phase in FINAL_PHASES:
        return EvictionRisk.POD_NOT_RUNNING
    if has_recovery_role(pod):  # This budget is never satisfied, so it also protects a pod that is not Ready.
        is_refused = _is_refused(context, ApplyRecoveryBudget, names.recovery_budget(context.name))
        return EvictionRisk.BUDGET_NOT_APPLIED if is_refused else None
    lacks_label = pod.labels.get(labels.TRUSTED) != "true" and context.observation.refusal(LabelPod, of=pod.name)
    if lacks_label or _is_refused(context, ApplyTrustedBudget, names.trusted_budget(context.name)):
        return EvictionRisk.BUDGET_NOT_APPLIED
    is_ready = pod.ready and all(sidecar.running for sidecar in pod.sidecars.values())
    return None if is_ready else EvictionRisk.POD_NOT_READY


def _is_refused(context: ReadOnlyContext, effect: type, budget: str) -> bool:
    is_taken = f"PodDisruptionBudget {budget}" in context.observation.name_taken
    return is_taken or any(isinstance(refusal.effect, effect) for refusal in context.observation.refusals)
