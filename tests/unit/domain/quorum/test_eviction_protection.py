import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.domain.effects import ApplyRecoveryBudget, ApplyTrustedBudget, LabelPod
from ccf_operator.domain.observation import ContainerView, RefusedEffect
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.presentation.eviction_summary import summarize_evictions
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.quorum.disruption_budgets import budget_changes
from ccf_operator.model import labels
from support.cli.screens import reported
from support.domain import given


def refused(effect):
    return {"refusals": (RefusedEffect(effect, ObstacleSource.API_SERVER, "", "Forbidden", "", given.at(0)),)}


def serving_in(pod, **observed):
    pods = {"a": given.pod("a", **{"labels": {labels.TRUSTED: "true"}} | pod)}
    return given.context(given.status(given.record("a", serving=True)), pods=pods, **observed)


@pytest.mark.parametrize(
    ("pod", "observed", "reason"),
    [
        ({}, {}, "Protected"),
        ({"phase": "Pending"}, {}, "PodNotRunning"),
        ({"phase": "Failed"}, {}, "PodNotRunning"),
        ({"ready": False}, {}, "PodNotReady"),
        ({"sidecars": {"agent": given.ended_container()}}, {}, "PodNotReady"),
        ({}, refused(ApplyTrustedBudget(2)), "BudgetNotApplied"),
        ({}, {"name_taken": ("PodDisruptionBudget bank-trusted",)}, "BudgetNotApplied"),
        ({"labels": {}}, refused(LabelPod("a", "uid", ())), "BudgetNotApplied"),
    ],
)
def test_condition_names_why_a_serving_pod_is_unprotected(pod, observed, reason):
    assert summarize_evictions(serving_in(pod, **observed))[:2] == (reason == "Protected", reason)


@pytest.mark.parametrize(("phase", "result"), [("Running", Result.PASS), ("Pending", Result.WARNING)])
def test_check_reports_the_condition(phase, result):
    status = given.status(conditions=updated_conditions(serving_in({"phase": phase}), None))
    assert [finding.result for finding in reported(status) if finding.id == "placement.evictions"] == [result]


def test_advice_for_a_missing_sidecar_image_names_the_sidecars_field():
    [obstacle] = find_obstacles(serving_in({"sidecars": {"agent": ContainerView(waiting_reason="ErrImagePull")}}))
    assert "spec.pods.sidecars" in step_for(obstacle, "default").text


@pytest.mark.parametrize(
    ("pod", "observed", "least"),
    [({"ready": False}, {}, 1), ({"phase": "Pending"}, {}, 2), ({}, refused(ApplyRecoveryBudget()), 2)],
)
def test_budget_of_the_joiners_relies_only_on_a_protected_winner(pod, observed, least):
    network = given.configuration("winner", "b", "c")
    attempt = given.attempt(given.candidate("a"), winner=given.chosen_node("winner"), network=network)
    status = given.status(given.record("winner", attempt=1, command=Command.RECOVER), attempt=attempt)
    pods = {"winner": given.pod("winner", labels={labels.ROLE: "winner"}, **pod)}
    assert ApplyTrustedBudget(least) in budget_changes(given.context(status, pods=pods, **observed), 0)
