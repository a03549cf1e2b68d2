import re

from ccf_operator.ccf.governance.actions import (
    remove_node,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.governance.proposal_check import opening_problem, proposal_problem
from ccf_operator.cli.sessions.service import Expected
from ccf_operator.model.identity import key_fingerprint
from support.consortium.members import generate_operator_member

A, B, C = (generate_operator_member(name).certificate_pem for name in "abc")


def without_keys(text: str) -> str:
    return re.sub("[0-9a-f]{8,}", "<key>", text)


def expected(recovered_from: str | None = None) -> Expected:
    return Expected(A, key_fingerprint(A), recovered_from)


def test_opening_another_service_is_a_fork(wording) -> None:
    assert opening_problem([transition_service_to_open(A)], expected()) == ""
    for action in (transition_service_to_open(B), {"name": "transition_service_to_open", "args": None}):
        problem = opening_problem([action], expected())
        assert problem
        assert without_keys(problem) == wording
    assert opening_problem([trigger_snapshot()], expected()) == ""


def test_opening_a_recovered_service_must_name_the_previous_service(wording) -> None:
    after = expected(key_fingerprint(C))
    assert opening_problem([transition_service_to_open(A, C)], after) == ""
    for action in (transition_service_to_open(A, B), transition_service_to_open(A)):
        problem = opening_problem([action], after)
        assert problem
        assert without_keys(problem) == wording


def test_a_fork_is_detected_after_harmless_actions() -> None:
    assert opening_problem([trigger_snapshot(), transition_service_to_open(B)], expected())


def test_trusting_an_unknown_node_is_a_problem(wording) -> None:
    known, stranger = "a" * 64, "b" * 64

    def problem(*actions: Action) -> str:
        return proposal_problem(actions, expected(), {known})

    trusted = transition_node_to_trusted(known, "230101000000Z")
    assert problem(trusted, remove_node(stranger)) == ""
    found = problem(trusted, transition_node_to_trusted(stranger, "230101000000Z"))
    assert "bbbbbbbb" in found
    assert found == wording
    assert problem({"name": "transition_node_to_trusted", "args": None})
    fork = transition_service_to_open(B)
    assert problem(trusted, fork) == opening_problem([fork], expected())
