import json
import re

import pytest

from ccf_operator.attestation.policy import Policy, parse_policy
from ccf_operator.attestation.report import Product
from ccf_operator.inputs.user_text import BadInput
from support.attestation.generated import HOST_DATA, MEASUREMENT, POLICY
from support.docs.pages import ROOT

HOST = f"hostData: [{HOST_DATA.hex()}]\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_a_policy_is_read_in_every_supported_encoding(encoding):
    policy = parse_policy(POLICY.replace("\n", "\r\n").encode(encoding), "policy.yaml")
    assert (policy.host_data, policy.measurements, policy.accept_virtual) == ({HOST_DATA}, {MEASUREMENT}, False)
    assert policy.minimum_tcb[Product.TURIN] == {"fmc": 1, "bootLoader": 4, "tee": 2, "snp": 24, "microcode": 219}


def test_a_policy_can_be_json_with_upper_case_digits():
    content = json.dumps({"hostData": ["AB" * 32], "acceptVirtual": True}).encode()
    assert parse_policy(content, "policy.json") == Policy(frozenset([b"\xab" * 32]), frozenset(), {}, True)


def test_the_documented_policy_is_valid():
    [example] = re.findall("```yaml\n(.*?)```", (ROOT / "docs/operate/verify-attestation.md").read_text(), re.S)
    assert set(parse_policy(example.encode(), "example").minimum_tcb) == set(Product)


VM = f"- {{issuer: 'did:x509:0:sha256:{'A' * 43}::eku:1.2', feed: aci, minimumVersion: 101}}\n"
WITH_VM = f"{POLICY}utilityVms:\n{VM}"
INVALID = {
    "no VM": POLICY.replace("measurements", "#"),
    "empty list of VMs": POLICY + "utilityVms: []",
    "VM without a TCB": f"{HOST}acceptVirtual: true\nutilityVms:\n{VM}",
    "VM without a version": WITH_VM.replace(", minimumVersion: 101", ""),
    "negative VM version": WITH_VM.replace("101", "-1"),
    "issuer without a predicate": WITH_VM.replace("::eku:1.2", ""),
    "unsupported predicate": WITH_VM.replace("eku:1.2", "eku:1.2::san:dns:a"),
    "empty feed": WITH_VM.replace("aci", "''"),
    "repeated feed": WITH_VM + VM.replace("101", "1"),
    "empty": "# nothing\n",
    "list": "- a",
    "no keys": "{}",
    "only host data": HOST,
    "only acceptVirtual": "acceptVirtual: true",
    "virtual not accepted": HOST + "acceptVirtual: false",
    "measurements without a TCB": HOST + f"acceptVirtual: true\nmeasurements: [{MEASUREMENT.hex()}]",
    "empty list": POLICY.replace(HOST, "hostData: []\n"),
    "null list": POLICY.replace(HOST, "hostData:\n"),
    "wildcard": POLICY.replace(HOST, "hostData: ['*']\n"),
    "short digest": POLICY.replace("2222]", "]"),
    "empty TCB": POLICY.partition("minimumTcb")[0] + "minimumTcb: {}",
    "unknown product": POLICY.replace("Milan", "milan"),
    "missing component": POLICY.replace("fmc: 1, ", ""),
    "component of another product": POLICY.replace("Milan: {", "Milan: {fmc: 1, "),
    "version too large": POLICY.replace("219", "256"),
    "octal version": POLICY.replace("24", "024"),
    "roots": POLICY + "roots: [a]",
    "repeated key": POLICY + HOST,
    "quoted yes": POLICY + "acceptVirtual: 'yes'",
    "alias": POLICY.replace("Milan: ", "Milan: &a ") + "x: *a",
    "tag": POLICY + "acceptVirtual: !!bool true",
    "two documents": POLICY + "---\n" + POLICY,
    "syntax": "hostData: [",
    "control character": POLICY + "\x01",
    "invalid escape": 'a: "\\UFFFFFFFF"',
    "deep": "[" * 2000,
    "large": POLICY + "#" * 300_000,
}


def test_invalid_policies_are_refused(wording):
    messages = []
    for case, text in INVALID.items():
        with pytest.raises(BadInput) as refused:
            parse_policy(text.encode(), "policy.yaml")
        messages.append(f"{case}: {refused.value}")
    assert "\n".join(messages) == wording
