from dataclasses import replace

import pytest

from ccf_operator.attestation.policy import parse_policy
from ccf_operator.attestation.utility_vm import UtilityVm
from ccf_operator.member.join_policy_check import check_join_policy
from ccf_operator.member.responses import parse_join_policy
from support.attestation import generated

POLICY = parse_policy(generated.POLICY.encode(), "policy")
HOST_DATA, MEASUREMENT = generated.HOST_DATA.hex(), generated.MEASUREMENT.hex()
MILAN, GENOA, TURIN = "00a00f11", "00a10f11", "00b00f21"
TCB = {"boot_loader": 4, "tee": 2, "snp": 24, "microcode": 219, "hexstring": "db18000000000204"}


def uvm(svn, issuer="did:x509:a", feed="aci"):
    return {issuer: {feed: {"svn": svn}}}


def snp(**changes):
    fields = {"hostData": {"aa" * 32: ""}, "uvmEndorsements": uvm("101"), "tcbVersions": {MILAN: TCB | {"snp": 30}}}
    return parse_join_policy({"snp": fields | changes})


def virtual(host_data, measurement="constant"):
    return parse_join_policy({"virtual": {"hostData": [host_data], "measurements": [measurement]}})


ACCEPTED = {
    "unchanged": snp(),
    "narrower": snp(hostData={}, tcbVersions={}),
    "listed host data": snp(hostData={HOST_DATA: "package policy"}),
    "listed measurement": snp(measurements=[MEASUREMENT]),
    "later utility VM": snp(uvmEndorsements=uvm("1000")),
    "TCB at the minimum": snp(tcbVersions={MILAN: TCB}),
    "other processors": snp(tcbVersions={GENOA: TCB, TURIN: TCB | {"fmc": 1}}),
}
WIDER = {
    "host data": snp(hostData={"bb" * 32: ""}),
    "measurement": snp(measurements=["bb" * 48]),
    "host data as a measurement": snp(measurements=[HOST_DATA]),
    "earlier utility VM": snp(uvmEndorsements=uvm("99")),
    "invalid version": snp(uvmEndorsements=uvm("x")),
    "issuer": snp(uvmEndorsements=uvm("101", issuer="did:x509:b")),
    "feed": snp(uvmEndorsements=uvm("101", feed="other")),
    "low TCB": snp(tcbVersions={MILAN: TCB | {"boot_loader": 3}}),
    "incomplete TCB": snp(tcbVersions={TURIN: TCB}),
    "invalid TCB": snp(tcbVersions={MILAN: "{x}", GENOA: 1}),
    "unknown processor": snp(tcbVersions={"00800f11": TCB}),
    "unknown field": snp(later=[HOST_DATA]),
    "virtual": snp() | virtual(HOST_DATA),
}


@pytest.mark.parametrize("case", ACCEPTED)
def test_the_values_of_an_acceptable_recovering_node_pass(case):
    assert check_join_policy(ACCEPTED[case], snp(), POLICY).result == "Passed"


@pytest.mark.parametrize("case", WIDER)
def test_a_wider_join_policy_fails(case, wording):
    finding = check_join_policy(WIDER[case], snp(), replace(POLICY, accept_virtual=True))
    assert finding.result == "Failed"
    assert finding.message == wording


@pytest.mark.parametrize(
    ("case", "issuer", "feed", "version"),
    [("earlier utility VM", "a", "aci", 99), ("issuer", "b", "aci", 101), ("feed", "a", "other", 101)],
)
def test_a_new_utility_vm_passes_only_from_the_minimum_version_in_the_policy(case, issuer, feed, version):
    for minimum, expected in ((version, {case}), (version + 1, set())):
        policy = replace(POLICY, utility_vms=(UtilityVm(f"did:x509:{issuer}", feed, minimum),))
        assert {one for one in WIDER if check_join_policy(WIDER[one], snp(), policy).result == "Passed"} == expected


def test_a_passed_check_states_that_it_does_not_cover_the_join_script():
    assert "set_node_join_policy" in check_join_policy(snp(), snp(), POLICY).message


def test_a_new_value_needs_a_policy_that_covers_it():
    assert check_join_policy(snp(), snp(), None).result == "Passed"
    assert check_join_policy(ACCEPTED["listed host data"], snp(), None).result == "Failed"
    assert check_join_policy(ACCEPTED["other processors"], snp(), replace(POLICY, minimum_tcb={})).result == "Failed"


def test_a_virtual_service_can_be_recovered_with_listed_code():
    known, accepting = virtual("aa" * 32), replace(POLICY, accept_virtual=True)
    assert check_join_policy(virtual(HOST_DATA, "other"), known, accepting).result == "Passed"
    assert check_join_policy(virtual("bb" * 32), known, accepting).result == "Failed"
    assert check_join_policy(virtual(HOST_DATA), known, POLICY).result == "Failed"
