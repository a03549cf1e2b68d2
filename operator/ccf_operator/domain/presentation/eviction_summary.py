"""Reports whether the PodDisruptionBudgets protect the serving nodes."""

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.sidecars import describe_idle_containers
from ccf_operator.domain.presentation.message import ConditionState, listed
from ccf_operator.domain.quorum.eviction_protection import EvictionRisk, eviction_risk, runs_in_pending_pod
from ccf_operator.domain.sentences import join_sentences

_CAUSES = {
    EvictionRisk.POD_NOT_RUNNING: "Kubernetes ignores budgets for a pod that is Pending or has failed.",
    EvictionRisk.BUDGET_NOT_APPLIED: "The operator cannot apply the budget, or the label that it selects.",
    EvictionRisk.POD_NOT_READY: "A budget does not count a pod that is not Ready.",
}


def summarize_evictions(context: ReadOnlyContext) -> ConditionState:
    """Return the EvictionProtected condition. It names all unprotected pods, and explains the most serious cause."""
    is_recovering = context.status.attempt is not None  # Its nodes serve the members.
    serving = [
        record
        for record in context.status.live_nodes()
        if record.stop is None and (record.serving or (is_recovering and runs_in_pending_pod(context, record)))
    ]
    risks = {record.name: risk for record in serving if (risk := eviction_risk(context, record)) is not None}
    if not risks:
        return ConditionState(True, "Protected") if serving else ConditionState(None, "NotServing")
    worst = min(risks, key=lambda name: list(EvictionRisk).index(risks[name]))
    message = join_sentences(
        f"No PodDisruptionBudget protects {listed('pod', sorted(risks))}.",
        _CAUSES[risks[worst]],
        describe_idle_containers(context.observation.pods[worst]),
        "Correct the cause before you drain a Kubernetes node.",
    )
    return ConditionState(False, risks[worst].value, message)
