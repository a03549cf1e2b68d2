import base64
import itertools
import json
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache

import pytest
from cryptography import x509

from ccf_operator.attestation import endorsements
from ccf_operator.attestation.evidence import Evidence
from ccf_operator.attestation.policy import parse_policy
from ccf_operator.attestation.report import Product, parse_report
from ccf_operator.attestation.responses import parse_node_evidence, parse_quotes
from ccf_operator.attestation.verifier import Check, Outcome, verify
from ccf_operator.ccf.response_parsing import Unreadable
from support.attestation import generated
from support.attestation.generated import NOW, authority, pem, vcek
from support.recorded_node import RECORDINGS
from unit.attestation.real_reports import PRODUCTS, needs_real_reports, real

NODE = "ab" * 32
POLICY = parse_policy(generated.POLICY.encode(), "policy")


@pytest.fixture
def test_root(monkeypatch):
    generated.pin_test_root(monkeypatch)


def failed(evidence, policy=POLICY, node=NODE, now=NOW):
    verdict = verify(evidence, node, policy, now)
    assert verdict.passed == (not verdict.failures)
    return {one.check for one in verdict.failures}


def flipped(raw, position, bit):
    return raw[:position] + bytes([raw[position] ^ 1 << bit]) + raw[position + 1 :]


@pytest.mark.parametrize("product", PRODUCTS)
def test_a_valid_report_passes_every_check(test_root, product, recwarn):
    results = verify(generated.evidence(NODE, product), NODE, POLICY, NOW).results
    assert {one.check: one.outcome for one in results} == dict.fromkeys(
        set(Check) - {Check.EVIDENCE, Check.PLATFORM}, Outcome.PASSED
    )
    assert not [one for one in recwarn if "serial" in str(one.message)]


def test_a_vcek_is_verified_if_the_library_rejects_the_serial_number_zero(test_root, monkeypatch):
    load = x509.load_der_x509_certificate

    def load_strictly(der):
        if load(der).serial_number <= 0:
            raise ValueError("the serial number is not positive")
        return load(der)

    monkeypatch.setattr(x509, "load_der_x509_certificate", load_strictly)
    good = generated.evidence(NODE)
    assert failed(good) == set()
    downloaded = endorsements.load_certificates(vcek() + authority("ASK") + authority("ARK"), "a DER file")
    found = endorsements.find_endorsements(parse_report(good.report), downloaded)
    assert failed(replace(good, endorsements=found)) == set()


def test_chain_with_an_untrusted_root_fails():
    assert failed(generated.evidence(NODE)) == {Check.CHAIN}


@pytest.mark.parametrize(
    ("offset", "value", "checks"),
    [
        (0x00, b"\2", {Check.FORMAT}),
        (0x00, b"\5", set()),
        (0x00, b"\6", {Check.FORMAT}),
        (0x0A, b"\x0b", {Check.DEBUG}),
        (0x0A, b"\x07", {Check.MIGRATION}),
        (0x30, b"\1", {Check.VMPL}),
        (0x30, b"\xff" * 4, {Check.VMPL}),
        (0x34, b"\2", {Check.SIGNATURE}),
        (0x48, b"\1", set()),
        (0x48, b"\2", {Check.SIGNING_KEY}),
        (0x48, b"\4", {Check.SIGNING_KEY}),
        (0x48, b"\x1c", {Check.SIGNING_KEY}),
        (0x50, b"\0", {Check.KEY_BINDING}),
        (0x8F, b"\1", {Check.KEY_BINDING}),
        (0xBF, b"\0", {Check.MEASUREMENT}),
        (0xDF, b"\0", {Check.HOST_DATA}),
        (0x186, b"\x19", {Check.CHIP}),
        (0x186, b"\x17", {Check.CHIP, Check.TCB}),
        (0x189, b"\x99", {Check.FORMAT}),
        (0x1DF, b"\0", {Check.CHIP}),
    ],
)
def test_each_field_of_a_correctly_signed_report_is_checked(test_root, offset, value, checks):
    assert failed(generated.evidence(NODE, changes={offset: value})) == checks


@pytest.mark.parametrize("product", list(Product))
def test_each_tcb_component_must_reach_the_minimum(test_root, product):
    evidence, exact = generated.evidence(NODE, product), POLICY.minimum_tcb[product]
    for name in exact:
        minimum = dict.fromkeys(exact, 0) | {name: exact[name] + 1}
        assert failed(evidence, replace(POLICY, minimum_tcb={product: minimum})) == {Check.TCB}
    assert failed(evidence, replace(POLICY, minimum_tcb={product: dict.fromkeys(exact, 0)})) == set()


def test_virtual_only_policy_rejects_an_snp_node(test_root):
    policy = parse_policy(f"acceptVirtual: true\nhostData: [{generated.HOST_DATA.hex()}]".encode(), "policy")
    assert failed(generated.evidence(NODE), policy) == {Check.TCB, Check.MEASUREMENT}


@pytest.mark.parametrize(
    ("change", "checks"),
    [
        (lambda v, s, r: [vcek(signer="other"), s, r], {Check.CHAIN}),
        (lambda v, s, r: [v, authority("ASK", signer="other"), r], {Check.CHAIN}),
        (lambda v, s, r: [v, s, authority("ARK", signer="other")], {Check.CHAIN}),
        (lambda v, s, r: [v, authority("ASK", ca=False), r], {Check.CHAIN}),
        (lambda v, s, r: [v, r, s], {Check.CHAIN}),
        (lambda v, s, r: [v, s], {Check.CHAIN}),
        (lambda v, s, r: [v, s, r, authority("other")], {Check.CHAIN}),
        (lambda v, s, r: [], {Check.CHAIN}),
        (lambda v, s, r: [vcek(days=(-2, -1)), s, r], {Check.VALIDITY}),
        (lambda v, s, r: [v, authority("ASK", days=(1, 2)), r], {Check.VALIDITY}),
        (lambda v, s, r: [v, s, authority("ARK", days=(-2, -1))], {Check.VALIDITY}),
        (lambda v, s, r: [vcek(chip=2), s, r], {Check.CHIP}),
        (lambda v, s, r: [vcek(without="4"), s, r], {Check.CHIP}),
        (lambda v, s, r: [vcek(without="3.8"), s, r], {Check.CHIP}),
        (lambda v, s, r: [vcek(subject="VCEK 2"), s, r], {Check.SIGNATURE}),
        (lambda v, s, r: [vcek(subject="other"), s, r], {Check.SIGNATURE}),
    ],
)
def test_wrong_endorsements_fail(test_root, change, checks):
    chain = pem(*change(vcek(), authority("ASK"), authority("ARK")))
    assert failed(replace(generated.evidence(NODE), endorsements=chain)) == checks


def test_a_damaged_report_fails(test_root):
    good = generated.evidence(NODE)
    for position in (0x04, 0x29F, 0x2A0, 0x2E7, 0x2E8, 0x32F, 0x330, 0x49F):
        assert failed(replace(good, report=flipped(good.report, position, 0))) == {Check.SIGNATURE}
    assert failed(replace(good, report=good.report[:0x2A0] + bytes(512))) == {Check.SIGNATURE}
    for raw in (b"", good.report[:-1], good.report + b"\0"):
        assert failed(replace(good, report=raw)) == {Check.FORMAT}
    assert failed(replace(good, format="OE_SGX_v1")) == {Check.PLATFORM}


@pytest.mark.filterwarnings("ignore")
def test_a_damaged_certificate_fails_without_an_exception(test_root):
    good, leaf, issuers = generated.evidence(NODE), vcek(), (authority("ASK"), authority("ARK"))
    for position in range(0, len(leaf) - 256, 3):
        assert failed(replace(good, endorsements=pem(flipped(leaf, position, position % 8), *issuers))), position


def virtual(**changes):
    claims = {"host_data": generated.HOST_DATA.hex(), "report_data": base64.b64encode(bytes.fromhex(NODE)).decode()}
    return Evidence("Insecure_Virtual", json.dumps(claims | changes).encode())


def test_virtual_passes_only_if_the_policy_accepts_it(wording):
    accepting = replace(POLICY, accept_virtual=True)
    assert failed(virtual(), None) == failed(virtual(), POLICY) == {Check.PLATFORM}
    assert failed(virtual(), accepting) == set()
    assert failed(virtual(host_data="00" * 32), accepting) == {Check.HOST_DATA}
    assert failed(virtual(), accepting, node="cd" * 32) == {Check.KEY_BINDING}
    platform = verify(virtual(), NODE, accepting, NOW).results[0]
    assert platform.outcome is Outcome.WARNING
    assert platform.detail == wording


@pytest.mark.parametrize("raw", [b"", b"\xff", b"[]", b"1", b"{}", b"[" * 5000, virtual(host_data=1).report], ids=len)
def test_a_malformed_virtual_report_fails(raw):
    assert failed(Evidence("Insecure_Virtual", raw), replace(POLICY, accept_virtual=True)) == {Check.FORMAT}


QUOTE = {"node_id": NODE, "format": "AMD_SEV_SNP_v1", "raw": "AA==", "endorsements": ""}


@pytest.mark.parametrize("quotes", [None, [1], [QUOTE, QUOTE], [QUOTE | {"raw": "é"}], [QUOTE | {"endorsements": 1}]])
def test_a_malformed_list_of_quotes_is_unreadable(quotes):
    with pytest.raises(Unreadable):
        parse_quotes({"quotes": quotes})


def test_virtual_quotes_from_real_ccf_verify_against_their_node_ids():
    recorded = next(x for x in RECORDINGS if x["path"].startswith("/gov/service/nodes?"))
    nodes = recorded["answer"]["body"]["value"]
    assert nodes
    for node in nodes:
        host_data = frozenset([bytes.fromhex(node["quoteInfo"]["details"]["hostData"])])
        policy = replace(POLICY, host_data=host_data, accept_virtual=True)
        assert failed(parse_node_evidence(node), policy, node["nodeId"]) == set()


REAL_TCB = {
    "Milan": {"bootLoader": 4, "tee": 0, "snp": 24, "microcode": 219},
    "Genoa": {"bootLoader": 10, "tee": 0, "snp": 23, "microcode": 84},
    "Turin": {"fmc": 1, "bootLoader": 1, "tee": 1, "snp": 4, "microcode": 81},
}


def real_failures(evidence):
    """The real reports were not requested by CCF. Their report data is zero, so they match the node ID zero."""
    return failed(evidence, None, "00" * 32, datetime(2026, 12, 1, tzinfo=UTC))


@needs_real_reports
@pytest.mark.parametrize("product", PRODUCTS)
def test_a_real_report_passes_only_with_its_own_chain(product):
    report = parse_report(real(product).report)
    assert (report.product, report.tcb) == (product, REAL_TCB[product])
    passing = [chain for chain in itertools.product(PRODUCTS, repeat=3) if not real_failures(real(product, chain))]
    assert passing == [(product,) * 3]


@needs_real_reports
@pytest.mark.parametrize("product", PRODUCTS)
def test_a_real_report_fails_with_a_flipped_bit_in_any_byte(product, monkeypatch):
    good = real(product)
    for name in ("parse_chain", "check_chain"):  # the chain is the same for every byte
        monkeypatch.setattr(endorsements, name, cache(getattr(endorsements, name)))
    assert real_failures(good) == set()
    for position in range(len(good.report)):
        checks = real_failures(replace(good, report=flipped(good.report, position, position % 8)))
        assert checks & {Check.FORMAT, Check.SIGNATURE}, position


@needs_real_reports
@pytest.mark.parametrize("product", PRODUCTS)
def test_the_endorsements_of_a_real_report_are_found_among_others(product):
    everything = endorsements.load_certificates(b"\n".join(real(one).endorsements for one in PRODUCTS), "file")
    found = endorsements.find_endorsements(parse_report(real(product).report), everything[::-1])
    assert real_failures(replace(real(product), endorsements=found)) == set()
