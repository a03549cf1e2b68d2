from itertools import combinations

import pytest

from ccf_operator.member.governance_checks import check_governance, check_threshold, forks_exclude_each_other
from ccf_operator.member.responses import parse_members
from ccf_operator.member.witness_file import from_document, to_document
from support.consortium.views import governance, id_of, member, witnessed

OPERATOR = {"recovers": False, "recovery_role": "NonParticipant", "data": {"is_operator": True}}


def with_dave(**changes):
    return governance([*governance().members, member("dave", **changes)], recovery_threshold=3)


CHANGES = {
    "constitution": (governance(), governance(constitution=id_of("other"))),
    "threshold": (governance(), governance(recovery_threshold=3)),
    "added": (governance(recovery_threshold=3), with_dave(**OPERATOR)),
    "removed": (with_dave(), governance(recovery_threshold=3)),
    "role": (with_dave(), with_dave(recovery_role="Owner")),
    "certificate": (with_dave(), with_dave(certificate="other")),
    "new encryption key": (with_dave(recovers=False), with_dave()),
    "other encryption key": (with_dave(encryption_key="mine"), with_dave(encryption_key="theirs")),
    "data": (with_dave(), with_dave(data={"is_operator": True})),
    "type of data": (with_dave(data={"is_operator": 1}), with_dave(data={"is_operator": True})),
    "recovery member activated": (with_dave(status="Accepted"), with_dave()),
    "deactivated": (with_dave(**OPERATOR), with_dave(status="Accepted", **OPERATOR)),
}


@pytest.mark.parametrize("case", CHANGES)
def test_governance_change_fails_the_check(case, wording):
    known, found = CHANGES[case]
    assert check_governance(known, known).result == "Passed"
    finding = check_governance(found, known)
    assert finding.result == "Failed"
    assert finding.message == wording


def test_the_operator_member_can_activate_itself():
    assert check_governance(with_dave(**OPERATOR), with_dave(status="Accepted", **OPERATOR)).result == "Passed"


def test_a_replaced_encryption_key_is_noticed_after_a_restart():
    def read(key):
        row = {"memberId": "alice", "status": "Active", "publicEncryptionKey": key}
        return governance(parse_members({"value": [row]}))

    known = from_document(to_document(witnessed(governance=read("mine")))).governance
    assert [check_governance(read(key), known).result for key in ("mine", "theirs")] == ["Passed", "Failed"]


def test_the_order_of_keys_in_member_data_is_ignored():
    assert check_governance(with_dave(data={"a": 1, "b": 2}), with_dave(data={"b": 2, "a": 1})).result == "Passed"


@pytest.mark.parametrize("count", range(1, 7))
def test_forks_exclude_each_other_exactly_if_all_sufficient_groups_overlap(count):
    holders = [member(str(number)) for number in range(count)]
    for threshold in range(1, count + 1):
        groups = [set(group) for group in combinations(range(count), threshold)]
        rules = governance([*holders, member("operator", **OPERATOR)], recovery_threshold=threshold)
        assert forks_exclude_each_other(rules) == all(one & other for one in groups for other in groups)


UNSAFE = {
    "half": governance(with_dave().members),
    "half after an activation": governance(with_dave(status="Accepted").members),
    "owner": with_dave(recovery_role="Owner"),
    "inactive owner": with_dave(recovery_role="Owner", status="Accepted"),
    "unknown role": with_dave(recovery_role="Trustee"),
    "no shares": governance([]),
}


@pytest.mark.parametrize("case", UNSAFE)
def test_a_threshold_that_permits_two_forks_needs_acceptance(case, wording):
    refused, accepted = (check_threshold(UNSAFE[case], accept_minority_threshold=accept) for accept in (False, True))
    assert (refused.result, accepted.result) == ("Failed", "Passed")
    assert not forks_exclude_each_other(UNSAFE[case])
    assert [refused.message, accepted.message] == wording
