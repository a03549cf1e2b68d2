from dataclasses import replace

import pytest
from cryptography import x509

from ccf_operator.attestation.policy import parse_policy
from ccf_operator.attestation.report import BadEvidence
from ccf_operator.attestation.utility_vm import endorsed_vm
from ccf_operator.attestation.verifier import Check, Outcome, verify
from ccf_operator.member.node_checks import check_nodes
from support.attestation import generated
from support.attestation.generated import MEASUREMENT, NOW
from support.attestation.generated_uvm import CA, EKU, USAGE, certificate, chain, did, endorsement, policy

NODE = "ab" * 32
EC_KEY = "VCEK"


def result(raw, text):
    evidence = replace(generated.evidence(NODE), uvm_endorsement=raw)
    results = verify(evidence, NODE, text and parse_policy(text.encode(), "policy"), NOW).results
    return next(one for one in results if one.check is Check.MEASUREMENT)


@pytest.mark.parametrize(
    "options", [{}, {"version": "101"}, {"version": "1000"}, {"cwt": True}, {"signer": EC_KEY, "header": {1: -35}}]
)
def test_member_checks_accept_an_endorsed_vm_whose_measurement_is_not_listed(options, monkeypatch):
    generated.pin_test_root(monkeypatch)
    nodes = {NODE: replace(generated.evidence(NODE), uvm_endorsement=endorsement(**options))}
    findings = check_nodes(nodes, NODE, parse_policy(policy().encode(), "policy"), NOW)
    assert {one.result for one in findings} == {"Passed"}


@pytest.mark.parametrize("cwt", [False, True])
@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ({"version": "99"}, "No item"),
        ({"version": 100}, "No item"),
        ({"feed": "other"}, "No item"),
        ({"measurement": bytes(48)}, "another measurement"),
        ({"issuer": "did:web:example.com"}, "not a supported"),
        *(({"header": {1: algorithm}}, "signature") for algorithm in (-39, -35, None, [])),
        *(({"version": version}, "malformed") for version in (True, -1, 101.5, "101a", None)),
        *(({"header": {33: value}}, "malformed") for value in (None, [], [1], [b"x"])),
        ({"feed": "a\x1b[2J"}, "malformed"),
        ({"issuer": 1}, "malformed"),
    ],
)
def test_an_unacceptable_endorsement_fails_with_its_cause(options, cause, cwt):
    found = result(endorsement(cwt=cwt, **options), policy())
    assert found.outcome is Outcome.FAILED
    assert cause in found.detail


def test_a_valid_endorsement_from_another_issuer_fails():
    own = [certificate("UVM signer", "other", EKU), certificate("other", "other", CA)]
    raw = endorsement(issuer=did(root=own[1]), header={33: own})
    assert result(raw, policy(did(root=own[1]))).outcome is Outcome.PASSED
    assert result(raw, policy()).outcome is Outcome.FAILED


SIGNATURES_ONLY = x509.KeyUsage(True, *[False] * 8)
UNKNOWN = x509.UnrecognizedExtension(x509.ObjectIdentifier("1.2.3"), b"\5\0")


@pytest.mark.parametrize(
    ("position", "arguments", "signer", "cause"),
    [
        (0, ("UVM signer", "CA", EKU), "other", "do not lead"),
        (0, ("UVM signer", "CA"), None, "lacks the key usage"),
        (0, ("UVM signer", "CA", EKU, UNKNOWN), None, "critical"),
        (0, ("other", "CA", EKU), None, "signature"),
        (1, ("CA", "root", CA), "other", "do not lead"),
        (1, ("CA", "root"), None, "do not lead"),
        (1, ("CA", "root", x509.BasicConstraints(ca=False, path_length=None)), None, "do not lead"),
        (1, ("CA", "root", CA, SIGNATURES_ONLY), None, "do not lead"),
        (2, ("root", "root", x509.BasicConstraints(ca=True, path_length=0)), None, "do not lead"),
    ],
)
def test_a_wrong_certificate_is_refused(position, arguments, signer, cause):
    certificates = chain()
    certificates[position] = certificate(*arguments, signer=signer)
    with pytest.raises(BadEvidence, match=cause):
        endorsed_vm(endorsement(issuer=did(root=certificates[2]), header={33: certificates}), MEASUREMENT)


def test_the_issuer_must_name_an_authority_of_the_chain_and_all_its_predicates_must_hold():
    for issuer in (did(root=chain()[1]), did("subject:CN:UVM%20signer")):
        assert endorsed_vm(endorsement(issuer=issuer), MEASUREMENT).issuer == issuer
    for issuer in (did(root=chain()[0]), did(root=b"other"), did(f"eku:{USAGE}1"), did(f"eku:{USAGE}::subject:CN:CA")):
        with pytest.raises(BadEvidence):
            endorsed_vm(endorsement(issuer=issuer), MEASUREMENT)


def test_a_damaged_endorsement_is_refused():
    raw = endorsement()
    for position in range(0, len(raw), 11):
        with pytest.raises(BadEvidence):
            endorsed_vm(raw[:position] + bytes([raw[position] ^ 1 << position % 8]) + raw[position + 1 :], MEASUREMENT)


def test_a_measurement_must_be_either_listed_or_endorsed():
    assert result(b"damaged", generated.POLICY).outcome is Outcome.PASSED
    assert result(b"", policy()).outcome is Outcome.FAILED
    assert result(endorsement(), generated.POLICY.replace("2222", "3333")).outcome is Outcome.FAILED


def test_the_endorsed_vm_is_shown_without_a_policy():
    found = result(endorsement(), None)
    assert found.outcome is Outcome.NOT_CHECKED
    assert did() in found.detail
