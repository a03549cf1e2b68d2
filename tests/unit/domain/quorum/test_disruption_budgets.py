import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.effects import ApplyRecoveryBudget, ApplyTrustedBudget, Effect, RemoveRecoveryBudget
from ccf_operator.domain.nodes.records import label_changes
from ccf_operator.domain.quorum.disruption_budgets import budget_changes, min_available
from ccf_operator.model import labels
from support.domain.given import (
    answers,
    attempt,
    candidate,
    chosen_node,
    config,
    configuration,
    context,
    node_id,
    pod,
    quorum,
    record,
    service,
    spec,
    status,
    terminated,
)


def budget_effects(of: NetworkStatus, evictable: int = 0) -> list[Effect]:
    return list(budget_changes(context(of), evictable))


@pytest.mark.parametrize(
    ("nodes", "held", "let_go"), [("a", 1, 1), ("ab", 2, 2), ("abc", 3, 2), ("abcd", 4, 3), ("abcde", 5, 4)]
)
def test_budget_allows_one_eviction_only_with_at_least_three_nodes(nodes: str, held: int, let_go: int) -> None:
    of = context(status(*map(record, nodes), configuration=configuration(*nodes)), spec=spec(nodes=len(nodes)))

    assert (min_available(of.status, 0), min_available(of.status, 1)) == (held, let_go)


@pytest.mark.parametrize(("nodes", "least"), [("a", 1), ("ab", 2), ("abc", 2)])
@pytest.mark.parametrize("in_spec", [1, 2, 3, 5])
def test_budget_keeps_a_majority_regardless_of_the_desired_size(nodes: str, least: int, in_spec: int) -> None:
    of = context(status(*map(record, nodes), configuration=configuration(*nodes)), spec=spec(nodes=in_spec))

    assert ApplyTrustedBudget(least) in budget_changes(of, 1)


@pytest.mark.parametrize(
    ("label", "deleting", "least"),
    [("true", False, 4), ("true", True, 3), ("", False, 3)],
    ids=["it is retired", "it is being stopped", "it was never trusted"],
)
def test_retired_node_that_still_runs_raises_min_available(label: str, deleting: bool, least: int) -> None:
    of = status(*map(record, "abcd"), configuration=configuration(*"abc"))
    leaving = pod("d", labels={labels.TRUSTED: label, labels.ROLE: "node"}, deleting=deleting)

    assert ApplyTrustedBudget(least) in budget_changes(context(of, pods={"d": leaving}), 0)


def test_a_service_that_is_not_open_yet_keeps_its_quorum() -> None:
    of = status(record("a"), configuration=configuration("a"), service=service(opened_at=None))

    assert min_available(of, 0) == 1


def test_no_budget_is_applied_without_a_known_configuration() -> None:
    assert budget_effects(status(record("a"))) == [RemoveRecoveryBudget()]


def test_recovery_budget_exists_only_during_an_attempt() -> None:
    tried = attempt(candidate("a"))
    of = status(record("a"), record("r-a", attempt=1), configuration=configuration("a"), attempt=tried)

    assert budget_effects(of) == [ApplyTrustedBudget(1), ApplyRecoveryBudget()]
    assert budget_effects(of.model_copy(update={"attempt": None})) == [ApplyTrustedBudget(1), RemoveRecoveryBudget()]


@pytest.mark.parametrize(("joiners", "least"), [([], 0), (["j1"], 1), (["j1", "j2"], 1), (["j1", "j2", "j3", "j4"], 2)])
def test_winner_counts_toward_the_majority_although_it_has_its_own_budget(joiners: list[str], least: int) -> None:
    recovering = attempt(candidate("a"), winner=chosen_node("r-a"), network=configuration("r-a", *joiners))
    nodes = [record("r-a", attempt=1, command=Command.RECOVER), *(record(j, attempt=1) for j in joiners)]

    assert min_available(status(*nodes, attempt=recovering), 0) == least


def test_a_winner_that_is_not_part_of_the_configuration_is_not_counted() -> None:
    recovering = attempt(candidate("a"), winner=chosen_node("r-a"), network=configuration("j1", "j2", "j3"))
    winner = record("r-a", attempt=1, node_id=node_id("r-a"))

    assert min_available(status(winner, attempt=recovering), 0) == 2


def test_a_winner_that_has_terminated_is_not_counted() -> None:
    recovering = attempt(candidate("a"), winner=chosen_node("r-a"), network=configuration("r-a", "j1", "j2"))

    assert min_available(status(record("r-a", attempt=1, ended=terminated()), attempt=recovering), 0) == 2


@pytest.mark.parametrize(("role", "kept"), [("winner", True), ("candidate", True), ("node", False)])
def test_the_winner_is_protected_until_its_role_label_changes(role: str, kept: bool) -> None:
    of = context(
        status(record("a"), configuration=configuration("a")), pods={"a": pod("a", labels={labels.ROLE: role})}
    )

    assert (ApplyRecoveryBudget() in budget_changes(of, 1)) is kept


@pytest.mark.parametrize(("committed", "pending"), [("a", "ab"), ("abc", "abcd"), ("abc", "ab"), ("abc", "abd")])
def test_no_node_is_evicted_while_the_configuration_changes(committed: str, pending: str) -> None:
    nodes = sorted({*committed, *pending})
    of = context(status(*map(record, nodes), configuration=configuration(*committed, pending=[pending])))

    assert ApplyTrustedBudget(len(nodes)) in budget_changes(of, 1)
    assert [one.pod for one in label_changes(of, ()) if (labels.TRUSTED, "true") in one.labels] == nodes


@pytest.mark.parametrize("response", [NodeAnswers(), answers("c", configs=[config(*"abc")])], ids=["silent", "cut off"])
@pytest.mark.parametrize("ready", [True, False])
def test_no_eviction_is_allowed_while_a_node_does_not_vote(response: NodeAnswers, ready: bool) -> None:
    of = status(*map(record, "abc"), configuration=configuration(*"abc"))
    responses = {**quorum("a", "b", members="abc"), "c": response}
    pods = {name: pod(name, labels={labels.TRUSTED: "true"}, ready=ready or name != "c") for name in "abc"}

    assert ApplyTrustedBudget(sum(one.ready for one in pods.values())) in budget_changes(
        context(of, pods=pods, answers=responses), 1
    )
