"""The starting policy for nodes on SEV-SNP."""

from dataclasses import replace

import pytest

from ccf_operator.agent.policy_draft import draft
from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.attestation import endorsements
from ccf_operator.attestation.evidence import Evidence
from ccf_operator.member.errors import Untrusted
from ccf_operator.member.node_checks import check_nodes
from support.attestation.generated import NOW, evidence, pin_test_root
from support.attestation.generated_uvm import endorsement

A, B, C = (digit * 64 for digit in "abc")


def test_draft_accepts_every_node_and_has_the_lowest_versions(monkeypatch):
    pin_test_root(monkeypatch)
    monkeypatch.setattr(endorsements, "check_vcek", lambda *_: "")  # the generated VCEK has a fixed TCB
    nodes = {
        A: replace(evidence(A, changes={0x180: b"\3"}), uvm_endorsement=endorsement(version="101")),
        B: replace(evidence(B, changes={0x186: b"\7"}), uvm_endorsement=endorsement(version="102")),
        C: evidence(C, "Turin", changes={0x90: bytes(48), 0xC0: bytes(32)}),
    }
    text = draft(nodes, A, NOW)
    policy = parse_agent_policy(text.encode(), "draft").attestation
    assert {one.result for one in check_nodes(nodes, A, policy, NOW)} == {"Passed"}
    assert policy.minimum_tcb["Milan"] == {"bootLoader": 3, "tee": 2, "snp": 7, "microcode": 219}
    assert [one.version for one in policy.utility_vms] == [101]
    assert (policy.measurements, policy.accept_virtual) == ({bytes(48)}, False)
    assert text.count("# Taken on trust") == 4


def test_no_policy_is_drafted_from_missing_copied_or_malformed_reports(monkeypatch):
    pin_test_root(monkeypatch)
    for other in (None, evidence(A), replace(evidence(B), report=b""), Evidence("Insecure_Virtual", b"{}")):
        with pytest.raises(Untrusted):
            draft({A: evidence(A), B: other}, A, NOW)
