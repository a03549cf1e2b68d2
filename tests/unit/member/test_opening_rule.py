"""The plugin and the member agent apply the same rule to a proposal that opens a service."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.ccf.governance.actions import add_snp_host_data, transition_service_to_open
from ccf_operator.ccf.governance.messages import MessageType
from ccf_operator.cli.governance import proposal_messages
from ccf_operator.cli.governance.proposal_check import proposal_problem
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.service import Expected
from ccf_operator.member.findings import CheckName
from ccf_operator.member.proposal_checks import check_proposals
from support.consortium.views import identity, opening, proposal, view, witnessed

NEW, OLD = identity("new"), identity("old")
RECOVERED = Expected(NEW.certificate, NEW.key, OLD.key)
FIRST = transition_service_to_open(NEW.certificate)
SET_USER = {"name": "set_user", "args": {"cert": OLD.certificate}}
SAFE = {
    "as the plugin, the agent and the operator propose it": [opening()],
    "certificate from before a renewal": [transition_service_to_open(identity("new", 1).certificate, OLD.certificate)],
    "no final line breaks": [transition_service_to_open(NEW.certificate.strip(), OLD.certificate.strip())],
}
UNSAFE = {
    "fork": [opening("fork", "old")],
    "wrong previous service": [opening("new", "foreign")],
    "no previous service": [FIRST],
    "also allows new code": [opening(), add_snp_host_data("ab" * 32)],
    "adds a user first": [SET_USER, opening()],
    "opens twice": [opening(), opening()],
    "extra argument": [opening() | {"args": opening()["args"] | {"force": True}}],
    "extra key": [opening() | {"force": True}],
    "invalid arguments": [opening() | {"args": [1]}],
}


@pytest.mark.parametrize("case", SAFE | UNSAFE)
def test_plugin_and_agent_agree_on_the_opening_of_a_recovered_service(case):
    actions = (SAFE | UNSAFE)[case]
    agent_accepts = check_proposals(view(proposals=(proposal(*actions),)), witnessed()).result == "Passed"
    plugin_accepts = not proposal_problem(actions, RECOVERED, ())
    assert agent_accepts == plugin_accepts == (case in SAFE)


@pytest.mark.parametrize(
    ("actions", "is_safe"),
    [
        ([SET_USER, FIRST], True),
        ([FIRST | {"args": FIRST["args"] | {"previous_service_identity": None}}], True),
        ([FIRST, transition_service_to_open(OLD.certificate)], False),
    ],
)
def test_opening_of_a_new_service_only_has_to_name_that_service(actions, is_safe):
    assert (not proposal_problem(actions, Expected(NEW.certificate, NEW.key), ())) == is_safe


@pytest.mark.parametrize(
    ("action", "is_supported"), [(opening(), True), (opening("fork", "old"), False), (opening("new", "foreign"), False)]
)
def test_member_can_accept_another_action_but_not_a_wrong_identity(action, is_supported):
    known = Knowledge(accepted=frozenset({CheckName.PROPOSALS}))
    assert (not proposal_problem([SET_USER, action], RECOVERED, (), known)) == is_supported


def test_recovered_service_that_hides_its_predecessor_is_not_treated_as_new():
    assert check_proposals(view(previous=None, proposals=(proposal(SET_USER, FIRST),)), witnessed()).result == "Failed"


async def test_plugin_proposes_its_own_opening_when_an_equivalent_proposal_is_unsafe(monkeypatch):
    monkeypatch.setattr(proposal_messages, "proposals", AsyncMock(return_value=[proposal(*UNSAFE["opens twice"])]))
    access = Mock(node_names={}, proposal_problem=lambda actions, expected, _: proposal_problem(actions, expected, ()))
    session = SimpleNamespace(
        access=access, expected=RECOVERED, known=Knowledge(), now=lambda: 0, find=AsyncMock(return_value=None)
    )
    signing = await proposal_messages.propose_or_vote(session, [opening()], "alice")
    assert signing.request.type is MessageType.PROPOSAL
