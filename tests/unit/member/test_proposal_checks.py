from dataclasses import replace

import pytest

from ccf_operator.ccf.governance import actions
from ccf_operator.domain.governance.proposals import OPERATOR_ACTIONS
from ccf_operator.member.opening import opening_actions, opening_proposals
from ccf_operator.member.proposal_checks import check_proposals, opening_problem
from support.consortium.views import id_of, identity, opening, proposal, summary, view, witnessed

SINCE = "261201000000Z"
NEW, OLD = identity("new").certificate, identity("old").certificate
ADD_CODE = actions.add_snp_host_data("ab" * 32)


def trust(node):
    return actions.transition_node_to_trusted(id_of(node), SINCE)


def offering(*proposed):
    return view(proposals=(proposal(*proposed),), retired_nodes=frozenset([id_of("retired")]))


HARMLESS = {
    "opening before a renewal": [actions.transition_service_to_open(identity("new", 1).certificate, OLD)],
    "opening without line breaks": [actions.transition_service_to_open(NEW.strip(), OLD.strip())],
    "first opening of the previous service": [actions.transition_service_to_open(OLD)],
    "recovery of the previous service": [opening("old", "older")],
    "opening of a verified successor": [opening("unopened", "old")],
    "renewals": [actions.set_service_certificate_validity(SINCE), actions.set_all_nodes_certificate_validity(SINCE)],
    "replacement before the loss": [trust("retired"), actions.remove_node(id_of("dead"))],
    "trusted node": [trust("node-1")],
    "snapshot": [actions.trigger_snapshot()],
    "empty": [],
}
HARMFUL = {
    "extra action": [opening(), ADD_CODE],
    "extra action first": [ADD_CODE, opening()],
    "harmless extra action": [opening(), actions.trigger_snapshot()],
    "opening twice": [opening(), opening()],
    "extra argument": [opening() | {"args": opening()["args"] | {"force": True}}],
    "extra key": [opening() | {"force": True}],
    "swapped": [opening("old", "new")],
    "other previous service": [opening("new", "foreign")],
    "no previous service": [actions.transition_service_to_open(NEW)],
    "fork": [opening("fork", "old")],
    "invalid identities": [actions.transition_service_to_open("x", "\ud800")],
    "invalid arguments": [opening() | {"args": [1]}],
    "leftover with an extra action": [opening("old", "older"), ADD_CODE],
    "new code": [ADD_CODE],
    "unchecked node": [trust("stranger"), actions.remove_node(id_of("node-1"))],
    "invalid node": [trust("x") | {"args": {"node_id": []}}],
    "unknown action": [{"name": "set\x1b[2J\nx"}],
}


@pytest.mark.parametrize("case", HARMLESS)
def test_a_harmless_proposal_is_tolerated_but_gets_no_vote(case):
    found = offering(*HARMLESS[case])
    assert check_proposals(found, witnessed(), [identity("unopened").key]).result == "Passed"
    assert opening_proposals(found) == ()


def test_every_action_of_the_operator_member_is_among_the_harmless_cases():
    assert {action["name"] for case in HARMLESS.values() for action in case} >= OPERATOR_ACTIONS


@pytest.mark.parametrize("case", HARMFUL)
def test_harmful_proposal_fails_the_check_even_alongside_the_correct_opening(case, wording):
    right = proposal(opening(), name="right")
    found = view(proposals=(right, proposal(*HARMFUL[case])))
    finding = check_proposals(found, witnessed(), [identity("new").key])
    assert finding.result == "Failed"
    assert opening_proposals(found) == (right,)
    assert opening_problem(HARMFUL[case], identity("new").key, identity("old").key)
    assert finding.message == wording


def test_a_proposal_from_before_the_recovery_is_tolerated_unless_it_names_the_new_service():
    known = witnessed(open_proposals=frozenset([id_of("proposal")]))
    assert check_proposals(offering(ADD_CODE), known).result == "Passed"
    assert check_proposals(offering(opening(), ADD_CODE), known).result == "Failed"


@pytest.mark.parametrize("known", [None, witnessed(governance=None)], ids=["nothing", "identity"])
def test_only_a_wrong_opening_fails_without_witnessed_governance(known, wording):
    assert check_proposals(offering(opening()), known).result == "Passed"
    assert check_proposals(offering(opening(), ADD_CODE), known).result == "Failed"
    finding = check_proposals(offering(ADD_CODE), known)
    assert finding.result == "Unknown"
    assert finding.message == wording


def test_the_opening_names_the_certificates_that_the_service_has_now():
    new, old = identity("new", 1), identity("old", 1)
    args = {"next_service_identity": new.certificate, "previous_service_identity": old.certificate}
    renewed = replace(view(summary=summary(identity=new)), previous=old)
    assert opening_actions(renewed) == ({"name": "transition_service_to_open", "args": args},)


def test_a_new_service_has_no_opening_to_sign():
    new = view(previous=None, proposals=(proposal(), proposal(actions.transition_service_to_open(NEW), name="first")))
    assert opening_actions(new) == opening_proposals(new) == ()


def test_all_members_find_the_open_proposals_in_the_same_order():
    found = (*(proposal(opening(), name=name) for name in "abc"), proposal(opening(), state="Withdrawn"))
    expected = tuple(sorted(found[:3], key=lambda one: one.proposal_id))
    assert opening_proposals(view(proposals=found)) == opening_proposals(view(proposals=found[::-1])) == expected
