from typing import Any

from ccf_operator.ccf.governance.actions import (
    remove_node,
    set_all_nodes_certificate_validity,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.equivalence import are_equivalent


def test_equivalence_ignores_action_order_and_validity_start() -> None:
    today = [remove_node("a"), transition_node_to_trusted("b", "260101000000Z")]
    tomorrow = [transition_node_to_trusted("b", "260102000000Z"), remove_node("a")]
    assert are_equivalent(today, tomorrow)


def test_trust_proposals_with_different_validity_periods_are_not_equivalent() -> None:
    always, for_a_day = transition_node_to_trusted("b", "260101000000Z"), transition_node_to_trusted("b", "now", 1)
    assert not are_equivalent([always], [for_a_day])


def test_proposals_with_different_nodes_or_actions_are_not_equivalent() -> None:
    assert not are_equivalent([remove_node("a")], [remove_node("b")])
    assert not are_equivalent([remove_node("a")], [remove_node("a"), remove_node("b")])
    trusted = transition_node_to_trusted("a", "now")
    renewed = {**trusted, "name": "set_node_certificate_validity"}
    assert not are_equivalent([trusted], [renewed])


def test_renewals_with_different_validity_periods_are_not_equivalent() -> None:
    assert not are_equivalent(
        [set_all_nodes_certificate_validity("now", 30)], [set_all_nodes_certificate_validity("now", 90)]
    )


def test_equivalence_ignores_a_trailing_newline_in_a_certificate() -> None:
    assert are_equivalent([transition_service_to_open("PEM\n", "OLD")], [transition_service_to_open("PEM", "OLD\n")])
    assert not are_equivalent([transition_service_to_open("PEM", "OLD")], [transition_service_to_open("PEM")])


def test_actions_without_arguments_are_compared_by_name() -> None:
    assert are_equivalent([trigger_snapshot()], [{"name": "trigger_snapshot"}])
    assert not are_equivalent([trigger_snapshot()], [{"name": "trigger_ledger_chunk"}])
    assert are_equivalent([], [])


def test_malformed_arguments_compare_as_different_without_an_exception() -> None:
    deep: Any = []
    for _ in range(100_000):
        deep = [deep]
    assert not are_equivalent([{"name": "remove_node", "args": deep}], [remove_node("a")])
    assert not are_equivalent([{"name": "remove_node", "args": {"node_id": deep}}], [remove_node("a")])
    assert not are_equivalent([{"name": "remove_node", "args": "a"}], [remove_node("a")])
    assert not are_equivalent([{"name": None, "args": None}], [remove_node("a")])
