import re

import pytest

from ccf_operator.ccf.governance.action_descriptions import describe_action, key_in
from ccf_operator.ccf.governance.actions import (
    remove_node,
    set_all_nodes_certificate_validity,
    set_js_app,
    set_member,
    set_recovery_threshold,
    set_service_certificate_validity,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_ledger_rekey,
)
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.model.identity import key_fingerprint
from support.consortium.members import generate_operator_member

A, B = (generate_operator_member(name).certificate_pem for name in "ab")
NAMES = {"ab" * 32: "bank-0"}


@pytest.mark.parametrize(
    ("action", "facts"),
    [
        pytest.param(remove_node("ab" * 32), ["bank-0", "abababab"], id="remove"),
        pytest.param(remove_node("cd" * 32), ["cdcdcdcd"], id="remove unknown"),
        pytest.param(transition_node_to_trusted("ab" * 32, "now"), ["bank-0", "now"], id="trust"),
        pytest.param(transition_node_to_trusted("ab" * 32, "now", 1), ["bank-0", "now", "1"], id="trust for a day"),
        pytest.param(set_recovery_threshold(3), ["3"], id="threshold"),
        pytest.param(trigger_ledger_rekey(), [], id="rekey"),
        pytest.param(set_js_app({"endpoints": {"/x": {}}}, {"x.js": ""}), ["1"], id="application"),
        pytest.param(set_all_nodes_certificate_validity("260101", 30), ["260101", "30"], id="node certificates"),
        pytest.param(
            set_service_certificate_validity("260102030405Z", 9),
            ["2026-01-02 03:04:05 UTC", "9"],
            id="service certificate",
        ),
        pytest.param({"name": "something_new", "args": {"x": 1}}, ['something_new {"x": 1}'], id="unknown action"),
        pytest.param({"name": "remove_node", "args": {"wrong": 1}}, ['remove_node {"wrong": 1}'], id="wrong argument"),
        pytest.param({"name": "remove_node", "args": "text"}, ['remove_node "text"'], id="text as arguments"),
    ],
)
def test_action_description_includes_its_arguments(action: Action, facts: list[str], wording) -> None:
    description = describe_action(action, NAMES)
    assert all(fact in description for fact in facts)
    assert description == wording


def test_a_new_member_is_described_with_or_without_a_recovery_share(wording) -> None:
    with_share, without = (describe_action(set_member(A, key), NAMES) for key in ("key", None))
    assert with_share != without
    assert [re.sub("[0-9a-f]{8,}", "<id>", description) for description in (with_share, without)] == wording


def nested(depth: int) -> list[object]:
    """Return a list that is nested `depth` levels deep."""
    value: list[object] = []
    for _ in range(depth):
        value = [value]
    return value


@pytest.mark.parametrize(
    "action",
    [
        {"name": "remove_node", "args": {"node_id": nested(200_000)}},
        {"name": "something_new", "args": nested(5000)},
        {"name": "set_recovery_threshold", "args": {"recovery_threshold": float("inf")}},
        {"name": "set_member", "args": {"cert": "no certificate"}},
    ],
    ids=lambda action: action["name"],
)
def test_action_with_malformed_arguments_is_described_by_its_name(action: Action) -> None:
    assert describe_action(action, {}).startswith(action["name"])


def test_opening_description_includes_both_service_keys() -> None:
    description = describe_action(transition_service_to_open(A, B), {})
    assert key_fingerprint(A)[:8] in description
    assert key_fingerprint(B)[:8] in description


@pytest.mark.parametrize("named", [None, "", "no certificate", 7, nested(5000), {"PEM": A}])
def test_invalid_certificate_value_yields_no_key(named: object) -> None:
    assert key_in(named) is None
