"""Tests `kubectl ccf constitution check` with the test constitution and with broken variants."""

import json
from pathlib import Path

import pytest

from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.app import run
from ccf_operator.cli.constitution.sample_service import SampleService, make_sample
from ccf_operator.cli.constitution.trial import Finding, Verdict, try_constitution
from ccf_operator.cli.errors import Exit
from support.cli import phases
from support.cli.kubectl_stub import Stub, stub
from support.docs.pages import ROOT, blocks

pytestmark = pytest.mark.component

FILES = [
    *(ROOT / f"tests/fixtures/ccf/constitution/{name}.js" for name in ("validate", "apply", "resolve", "actions")),
    ROOT / "tests/fixtures/ccf/without_rekey.js",
]
CONSTITUTION = "\n".join(file.read_text() for file in FILES)
OLD, NEW = CCFVersion(7, 0, 6), CCFVersion(7, 0, 22)
UVM = "add_snp_uvm_endorsement"
Found = set[tuple[str | None, str | None]]


@pytest.fixture(scope="module")
def sample() -> SampleService:
    return make_sample()


def with_verdict(findings: list[Finding], verdict: Verdict) -> Found:
    assert all(bool(one.fix) is (one.verdict is not Verdict.WORKS) for one in findings)
    return {(one.action, one.situation) for one in findings if one.verdict is verdict}


def changed(before: str, after: str) -> str:
    assert CONSTITUTION.count(before) >= 1
    return CONSTITUTION.replace(before, after)


def guarded() -> str:
    """Return the constitution with the guard that the governance page adds to `apply`."""
    [guard] = [
        it.text
        for it in blocks("operate/operator-member.md")
        if it.language == "js" and "checkRecoveryMembers" in it.text
    ]
    called = "export function apply(proposal, proposalId) {\n"
    return guard + changed(called, f"{called}  checkRecoveryMembers(JSON.parse(proposal).actions);\n")


def test_membership_changes_must_be_refused_during_recovery(sample: SampleService) -> None:
    changes = {(name, "recovered service") for name in ("set_member", "remove_member", "set_recovery_threshold")}
    assert with_verdict(try_constitution(CONSTITUTION, OLD, sample), Verdict.FAILS) == set()
    assert with_verdict(try_constitution(CONSTITUTION, NEW, sample), Verdict.FAILS) == changes
    assert with_verdict(try_constitution(guarded(), NEW, sample), Verdict.FAILS) == set()


SHARES_FOR_EACH_ACTION = """
handlers.trigger_ledger_rekey = handlers.remove_member = () => ccf.node.triggerLedgerRekey();
handlers.trigger_recovery_shares_refresh = () => ccf.node.triggerRecoverySharesRefresh();
handlers.set_service_configuration = handlers.set_recovery_threshold;
"""


def test_shares_after_a_rekey_fail_the_check(sample: SampleService) -> None:
    found = try_constitution(CONSTITUTION + SHARES_FOR_EACH_ACTION, OLD, sample)
    failed = {one.action: one.why for one in found if one.verdict is Verdict.FAILS}
    assert failed.keys() == {"set_recovery_threshold", "set_service_configuration", "trigger_recovery_shares_refresh"}
    assert all("remove_member or trigger_ledger_rekey" in why for why in failed.values())


@pytest.mark.parametrize(("first", "second", "fails"), [("Refresh", "Rekey", False), ("Rekey", "Refresh", True)])
def test_one_action_must_rekey_last(sample: SampleService, first: str, second: str, fails: bool) -> None:
    calls = {"Rekey": "ccf.node.triggerLedgerRekey();", "Refresh": "ccf.node.triggerRecoverySharesRefresh();"}
    source = f"{CONSTITUTION} handlers.set_member_data = () => {{ {calls[first]} {calls[second]} }};"
    assert bool(with_verdict(try_constitution(source, OLD, sample), Verdict.FAILS)) is fails


def test_documented_guard_prevents_shares_after_a_rekey(sample: SampleService) -> None:
    [guard] = [it.text for it in blocks("reference/constitution.md") if "checkShareOrder" in it.text]
    called = "export function apply(proposal, proposalId) {\n"
    source = guard + changed(called, f"{called}  checkShareOrder(JSON.parse(proposal).actions);\n")
    assert with_verdict(try_constitution(source + SHARES_FOR_EACH_ACTION, OLD, sample), Verdict.FAILS) == set()


def test_an_untestable_action_does_not_count_as_refused(sample: SampleService) -> None:
    source = changed("set_recovery_threshold(args) {", "set_recovery_threshold(args) { ccf.node.look();")
    found = try_constitution(source, NEW, sample)
    assert ("set_recovery_threshold", "recovered service") in with_verdict(found, Verdict.DOUBTFUL)


CHECKS_KEY = """set_member(args) {
  if (args.encryption_pub_key) {
    const jwk = ccf.crypto.pubRsaPemToJwk(args.encryption_pub_key);
    if (jwk.kty !== "RSA" || jwk.e !== "AQAB" || !/^[\\w-]{342}$/.test(jwk.n)) throw new Error("weak key");
    if (ccf.crypto.pubRsaJwkToPem({ kty: "RSA", n: jwk.n, e: jwk.e }) !== args.encryption_pub_key)
      throw new Error("another key");
  }"""
"""A check of a member's encryption key. CCF's default constitution has one from 7.0.5."""


def test_a_constitution_can_check_the_encryption_key_of_a_member(sample: SampleService) -> None:
    found = try_constitution(changed("set_member(args) {", CHECKS_KEY), NEW, sample)
    assert found == try_constitution(CONSTITUTION, NEW, sample)


@pytest.mark.parametrize("call", ["pubRsaPemToJwk(args.cert)", 'pubRsaJwkToPem({ kty: "RSA", n: "AQAB", e: "AQAB" })'])
def test_converting_something_that_is_not_the_rsa_key_fails(sample: SampleService, call: str) -> None:
    found = try_constitution(changed("set_member(args) {", f"set_member(args) {{ ccf.crypto.{call};"), OLD, sample)
    assert ("set_member", "open service") in with_verdict(found, Verdict.FAILS)


def test_findings_report_which_actions_the_operator_can_pass_alone(sample: SampleService) -> None:
    alone = {
        one.action for one in try_constitution(CONSTITUTION, NEW, sample) if "if the operator proposes it" in one.why
    }
    assert alone == {
        "transition_node_to_trusted",
        "remove_node",
        "set_all_nodes_certificate_validity",
        "trigger_snapshot",
    }


@pytest.mark.parametrize(
    ("before", "after", "action", "error"),
    [
        ("remove_node(args)", "retire_node(args)", "remove_node", ""),
        ("transition_service_to_open(args)", "open(args)", "transition_service_to_open", ""),
        ('table("nodes.virtual.host_data").set', "missing", "add_virtual_host_data", "ReferenceError"),
        ("triggerSnapshot()", "makeSnapshot()", "trigger_snapshot", None),
        ('write("nodes.info", id, node);', "missing();", "remove_node", "ReferenceError"),
        ("const id = ccf.strToBuf(args.node_id);", "const id = args.node_id;", "remove_node", "TypeError"),
        ("unknown.length === 0", '!input.includes("remove_node")', "remove_node", "validate"),
        ("set_member_data(args) {", "set_member_data(args) { missing();", "set_member_data", "ReferenceError"),
        ("remove_node(args)", f"{UVM}(args) {{ missing(); }}, remove_node(args)", UVM, "ReferenceError"),
    ],
    ids=[
        "missing",
        "no opening",
        "no new code",
        "unknown to the sample",
        "broken",
        "wrong type",
        "refused",
        "member data",
        "utility VM",
    ],
)
def test_broken_action_is_reported_as_failing_or_doubtful(
    sample: SampleService, before: str, after: str, action: str, error: str | None, wording
) -> None:
    [found, *_] = [
        one
        for one in try_constitution(changed(before, after), OLD, sample)
        if one.action == action and one.verdict is not Verdict.WORKS
    ]
    assert found.verdict is (Verdict.DOUBTFUL if error is None else Verdict.FAILS)
    if error and error.endswith("Error"):
        assert error in found.why  # the rest of the text comes from the JavaScript engine
    else:
        assert found.why == wording


@pytest.mark.parametrize(
    "source",
    [
        CONSTITUTION + "}",
        changed("export function validate", "function validate"),
        changed("apply(proposal, proposalId)", "apply(proposal)"),
        CONSTITUTION + "for (;;);",
    ],
    ids=["syntax", "export", "parameters", "endless"],
)
def test_an_unusable_constitution_fails(
    sample: SampleService, monkeypatch: pytest.MonkeyPatch, source: str, wording
) -> None:
    monkeypatch.setattr("ccf_operator.constitution.engine.SECONDS", 1)
    [found] = try_constitution(source, NEW, sample)
    assert found.verdict is Verdict.FAILS
    assert found.fix
    assert found.why.partition("SyntaxError")[0] == wording


def test_obsolete_action_names_are_reported(sample: SampleService) -> None:
    """CCF's sample lets operators pass only actions that do not exist (CCF facts §6.5)."""
    source = changed('  "transition_node_to_trusted",\n  "remove_node",\n', '  "trust_node",\n  "retire_node",\n')
    found = try_constitution(source, OLD, sample)
    assert with_verdict(found, Verdict.FAILS) == {("trust_node", "open service"), ("retire_node", "open service")}


def test_a_proposal_that_stays_open_is_only_a_warning(sample: SampleService) -> None:
    found = try_constitution(changed('return "Accepted"', 'return "Open"'), OLD, sample)
    assert with_verdict(found, Verdict.FAILS) == set()
    assert ("remove_node", "open service") in with_verdict(found, Verdict.DOUBTFUL)


@pytest.mark.parametrize(
    ("rule", "warning"),
    [
        ("true", "every proposal from any member"),
        ("isOperator(proposerId)", "every proposal from the operator member"),
        ('actions[0].name === "set_member"', "set_member from any member"),
    ],
)
def test_control_without_a_vote_is_a_warning(sample: SampleService, rule: str, warning: str) -> None:
    source = changed("let voters = 0;", f'if ({rule}) return "Accepted"; let voters = 0;')
    [found] = [one for one in try_constitution(source, OLD, sample) if one.action is None]
    assert (found.verdict, warning in found.why, bool(found.fix)) == (Verdict.DOUBTFUL, True, True)


@pytest.mark.parametrize(("flag", "data"), [("isOperator", None), ("robot", {"robot": True})])
def test_operator_flag_can_have_another_spelling(sample: SampleService, flag: str, data) -> None:
    found = try_constitution(changed("is_operator", flag), OLD, make_sample(data))
    assert found == try_constitution(CONSTITUTION, OLD, sample)
    assert all(one.action for one in found)


def test_ccf_6_cannot_validate_constitutions(sample: SampleService) -> None:
    setting = "set_constitution(args) { ccf.gov.validateConstitution(args.constitution); }, set_member(args) {"
    source = changed("set_member(args) {", setting)
    assert with_verdict(try_constitution(source, CCFVersion(6, 0, 28), sample), Verdict.FAILS) == {
        ("set_constitution", "open service")
    }
    assert with_verdict(try_constitution(source, OLD, sample), Verdict.FAILS) == set()


@pytest.fixture
def kubectl(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stub:
    created = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", created.program)
    return created


def check(*options: str) -> int:
    return run(["constitution", "check", *map(str, FILES), *options])


def test_the_command_fails_if_an_action_fails(kubectl: Stub, capsys: pytest.CaptureFixture[str], wording) -> None:
    assert check("--ccf-version", "7.0.6") == Exit.DONE
    assert check() == Exit.USAGE
    output = capsys.readouterr()
    assert "✗  set_member" in output.out
    assert "3" in output.err
    assert output.err == wording
    assert not (kubectl.root / "calls").exists()


@pytest.mark.parametrize("version", ["8.0.0", "5.0.0", "seven"])
def test_an_unsupported_version_is_refused(kubectl: Stub, version: str) -> None:
    assert check("--ccf-version", version) == Exit.USAGE


@pytest.mark.parametrize(("data", "code"), [("{}", Exit.DONE), ("{", Exit.USAGE), ("[]", Exit.USAGE)])
def test_operator_data_must_be_a_json_object(kubectl: Stub, data: str, code: Exit) -> None:
    assert check("--ccf-version", "7.0.6", "--operator-data", data) == code


def test_the_version_comes_from_the_network(kubectl: Stub, capsys: pytest.CaptureFixture[str], wording) -> None:
    raw = phases.network_object(phases.running())
    for node in raw["status"]["nodes"]:
        del node["ccfVersion"]
    kubectl.put("ccfnetworks", raw)
    assert check("--network", "bank") == Exit.NOT_NOW
    for node, version in zip(raw["status"]["nodes"], ["ccf-6.0.28", "ccf-7.0.3", "ccf-6.0.28"], strict=False):
        node["ccfVersion"] = version
    kubectl.put("ccfnetworks", raw)
    capsys.readouterr()
    assert check("--network", "bank", "-o", "json") == Exit.DONE
    document = json.loads(capsys.readouterr().out)
    assert (document["ccfVersion"], document["fails"]) == ("7.0.3", 0)
    assert document["findings"][0].pop("reason") == wording
    assert document["findings"][0] == {
        "action": "transition_service_to_open",
        "proposedBy": "members",
        "service": "new service",
        "verdict": "works",
        "fix": None,
    }
