"""What a member sees of a proposal or a ballot, and which of them the plugin refuses to sign."""

import hashlib
import json
import re

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.ccf.governance import messages
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.governance.confirmation import show_request
from ccf_operator.cli.governance.proposal_file import check_prepared, checked_actions, read_ballot
from ccf_operator.cli.governance.proposal_messages import is_vote_against
from ccf_operator.cli.governance.proposal_review import review_proposal
from ccf_operator.cli.governance.signing import SigningRequest
from support.cli.saved_forms import seeded
from support.consortium.members import generate_operator_member

pytestmark = pytest.mark.component


def prompt(proposal, width=80, full=False):
    content = (proposal if isinstance(proposal, str) else json.dumps(proposal)).encode()
    lines = review_proposal(content, {}, "proposal.json", full=full)
    out = plain(width)
    with out.capture() as captured:
        show_request(out, SigningRequest("Title", tuple(lines), messages.proposal([], 0)), "a" * 64)
    return "\n".join(line.rstrip() for line in captured.get().splitlines())


def proposing(name, args, **others):
    return {"actions": [{"name": name, "args": args, **others}]}


TEXT = st.text(' a\u0430.:"\\\n\r\x1b\u200b\u202e[]0', max_size=4) | st.sampled_from(["[red]", "1", "null", "\ud800"])
LONG_TEXT = st.builds(lambda start, end: start + end, st.sampled_from(["ab" * 32, " " * 90, "x" * 1100]), TEXT)
VALUES = st.recursive(
    st.sampled_from([None, True, False, 0, 1, 1.0, 2**53, 2**53 + 1]) | TEXT | LONG_TEXT,
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(TEXT, inner, max_size=2),
    max_leaves=4,
)


@seeded
@given(
    st.sampled_from(["remove_node", "trigger_snapshot", "set_member", "custom"]),
    st.lists(VALUES, min_size=2, max_size=3),
    st.integers(30, 120),
)
@example("custom", [1, "1", 1.0, True, [1], {"0": 1}, {}, [], None, {"a.b": 1}, {"a": {"b": 1}}], 80)
@example("remove_node", ["x" * 1100 + "a", "x" * 1100 + "b", " " * 90, " " * 91, "a\u200b", "a\nb", "a\rb"], 40)
def test_different_proposals_never_show_the_same_prompt(name, values, width):
    seen: dict[str, str] = {}
    for value in values:
        for proposal in (
            proposing(name, value),
            proposing(name, {"node_id": value}),
            proposing(name, {}, node_id=value),
            proposing(name, {}) | {"node_id": value},
            proposing(str(value), {}),
        ):
            # The digest of the whole proposal would make any two prompts differ.
            shown = prompt(proposal, width).rpartition("SHA-256:")[0]
            assert all(line.isprintable() for line in shown.split("\n"))
            assert seen.setdefault(shown, json.dumps(proposal)) == json.dumps(proposal)


def test_a_recovery_owner_is_shown_with_its_complete_id_and_warnings(wording):
    member = generate_operator_member("dave")
    args = {"cert": member.certificate_pem, "recovery_role": "Owner", "member_data": {"is_operator": True}}
    shown = prompt(proposing("set_member", args))
    assert member.member_id in shown
    assert re.sub(r"[0-9a-f]{8,}|\d+(?= characters)", "...", shown) == wording


@pytest.mark.parametrize(
    ("name", "warning"),
    [
        ("remove_member", "who can vote"),
        ("set_constitution", "future proposals"),
        ("set_recovery_threshold", "how many members"),
        ("add_snp_measurement", "can join"),
        ("set_js_app", "application code"),
        ("set_jwt_issuer", "tokens"),
        ("set_member\u200b", "does not know"),
    ],
)
def test_an_action_that_moves_power_has_a_warning(name, warning):
    assert warning in prompt(proposing(name, None), 200).partition("!")[2]


def test_a_routine_action_has_no_warning():
    shown = prompt(proposing("remove_node", {"node_id": "ab" * 32}))
    assert "ab" * 32 in shown
    assert "!" not in shown


def test_json_that_javascript_reads_differently_has_warnings(wording):
    assert prompt('{"actions": [{"name": "trigger_snapshot", "args": {"n": 1, "n": 9007199254740993}}]}') == wording


def test_a_large_value_is_a_digest_unless_it_is_requested():
    code = "first\n" * 100 + "last"
    proposal = proposing("custom", {"code": code})
    assert hashlib.sha256(code.encode()).hexdigest() in prompt(proposal)
    assert "proposal.json" in prompt(proposal)
    assert "last" not in prompt(proposal)
    assert "last" in prompt(proposal, full=True)


READS_TABLES = (
    "const n = ccf.kv['public:ccf.gov.x'].get(new ArrayBuffer(8)).byteLength; export const vote = () => n > 0"
)


@pytest.mark.parametrize("script", [f"// Yes\n{messages.YES}", READS_TABLES])
def test_a_ballot_is_read_as_a_module_or_as_json(script, tmp_path):
    wrapped = json.dumps({"ballot": script}, indent=2)
    for text in (script, wrapped, wrapped.replace("\\n", "\\n\n")):
        (tmp_path / "ballot").write_text(text)
        assert read_ballot(tmp_path / "ballot") == script


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        ("", "does not export"),
        ("function vote() { return true }", "does not export"),
        ("export const vote = true", "does not export"),
        ("export function vote() { ccf.kv", "SyntaxError"),
        (f"throw Error('early'); {messages.YES}", "early"),
        (f"import 'missing'; {messages.YES}", "missing"),
        (f"{messages.YES}\0", "NUL"),
        (f"{messages.YES} // \ud800", "Unicode"),
        (True, "no string"),
    ],
)
def test_a_bad_ballot_is_refused_in_a_file_and_in_a_prepared_message(script, cause, tmp_path):
    request = messages.ballot("a", "b", script, 0)
    (tmp_path / "ballot").write_bytes(request.payload)
    with pytest.raises(Failure, match=cause):
        read_ballot(tmp_path / "ballot")
    with pytest.raises(Failure, match=cause):
        check_prepared(request, "message")


@pytest.mark.parametrize("body", ["return false;", "return false || true", "return false }; { vote = () => true"])
def test_only_a_ballot_that_just_returns_false_is_a_vote_against(body):
    request = messages.ballot("a", "b", f"export function vote(rawProposal, proposer_id) {{\n{body}\n}}\n", 0)
    assert is_vote_against(request) is ("true" not in body)


def test_an_incomplete_constitution_is_not_proposed():
    actions = proposing("set_constitution", {"constitution": "export function validate(input) {}"})["actions"]
    with pytest.raises(Failure, match="resolve"):
        checked_actions(actions, "the proposal")
    with pytest.raises(Failure, match="resolve"):
        check_prepared(messages.proposal(actions, 0), "message")
