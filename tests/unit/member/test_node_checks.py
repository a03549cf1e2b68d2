from dataclasses import replace

import pytest

from ccf_operator.attestation.evidence import Evidence
from ccf_operator.attestation.policy import Policy, parse_policy
from ccf_operator.attestation.report import parse_report
from ccf_operator.member.node_checks import check_nodes
from support.attestation import generated
from support.consortium.views import NOW, POLICY, id_of, not_passed, virtual
from unit.attestation.real_reports import PRODUCTS, needs_real_reports, real

PEER, OTHER = id_of("node-0"), id_of("node-1")
SNP_POLICY = parse_policy(generated.POLICY.encode(), "policy")
DEBUG, FOREIGN_CODE = {0x0A: b"\x0b"}, {0xDF: b"\0"}


@pytest.fixture(autouse=True)
def _test_root(monkeypatch, request):
    if "real" not in request.node.name:
        generated.pin_test_root(monkeypatch)


def snp(changes=None, other=None):
    return {PEER: generated.evidence(PEER, changes=changes), OTHER: generated.evidence(OTHER, changes=other)}


def both_virtual():
    return {PEER: virtual("node-0"), OTHER: virtual("node-1")}


CASES = {
    "snp": (snp, SNP_POLICY, []),
    "peer allows debugging": (lambda: snp(DEBUG), SNP_POLICY, ["Code", "TrustedNodes"]),
    "other node runs foreign code": (lambda: snp(other=FOREIGN_CODE), SNP_POLICY, ["TrustedNodes"]),
    "peer copied a report": (lambda: snp() | {PEER: snp()[OTHER]}, SNP_POLICY, ["Channel", "TrustedNodes"]),
    "other node copied a report": (lambda: snp() | {OTHER: snp()[PEER]}, SNP_POLICY, ["TrustedNodes"]),
    "other node has no report": (lambda: snp() | {OTHER: None}, SNP_POLICY, ["TrustedNodes"]),
    "peer has no report": (lambda: snp() | {PEER: None}, SNP_POLICY, ["Code", "Channel", "TrustedNodes"]),
    "peer is not trusted": (lambda: {OTHER: snp()[OTHER]}, SNP_POLICY, ["Code", "Channel", "TrustedNodes"]),
    "no nodes": (dict, SNP_POLICY, ["Platform", "Code", "Channel", "TrustedNodes"]),
    "mixed": (lambda: snp() | {OTHER: virtual("node-1")}, replace(SNP_POLICY, accept_virtual=True), ["Platform"]),
    "virtual accepted": (both_virtual, POLICY, []),
    "virtual not accepted": (both_virtual, SNP_POLICY, ["Platform"]),
    "virtual foreign code": (lambda: both_virtual() | {OTHER: virtual("node-1", bytes(32))}, POLICY, ["TrustedNodes"]),
    "unsupported": (lambda: {PEER: Evidence("SGX\x1b", b"")}, POLICY, ["Platform", "Code", "Channel", "TrustedNodes"]),
}


@pytest.mark.parametrize("case", CASES)
def test_each_problem_fails_the_checks_that_cover_it(case, wording):
    nodes, policy, failed = CASES[case]
    findings = check_nodes(nodes(), PEER, policy, generated.NOW)
    assert not_passed(findings) == dict.fromkeys(failed, "Failed")
    assert [one.message for one in findings if not failed or one.check in failed] == wording


def test_code_checks_are_unknown_without_a_policy(wording):
    unknown = {"Code": "Unknown", "TrustedNodes": "Unknown"}
    assert not_passed(check_nodes(snp(), PEER, None, generated.NOW)) == unknown
    findings = check_nodes(both_virtual(), PEER, None, NOW)
    assert not_passed(findings) == unknown | {"Platform": "Unknown"}
    assert [one.message for one in findings] == wording


def test_debugging_fails_even_without_a_policy():
    assert not_passed(check_nodes(snp(DEBUG), PEER, None, generated.NOW)) == {
        "Code": "Failed",
        "TrustedNodes": "Failed",
    }


def test_the_message_stays_short_with_many_failing_nodes():
    nodes = both_virtual() | {id_of(str(number)): None for number in range(500)}
    assert max(len(one.message) for one in check_nodes(nodes, PEER, POLICY, NOW)) < 1000


@needs_real_reports
@pytest.mark.parametrize("product", PRODUCTS)
def test_a_real_report_passes_only_for_its_own_key_and_code(product):
    evidence, node = real(product), "00" * 32  # CCF did not request these reports, so their report data is zero
    report = parse_report(evidence.report)
    policy = Policy(frozenset([report.host_data]), frozenset([report.measurement]), {report.product: report.tcb})
    assert not_passed(check_nodes({node: evidence}, node, policy, NOW)) == {}
    assert not_passed(check_nodes({PEER: evidence}, PEER, policy, NOW)).keys() == {"Channel", "TrustedNodes"}
    other_code = replace(policy, measurements=frozenset([bytes(48)]))
    assert not_passed(check_nodes({node: evidence}, node, other_code, NOW)).keys() == {"Code", "TrustedNodes"}
