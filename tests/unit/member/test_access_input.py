"""URLs, responses and witness documents that a member's tools must accept or reject."""

import json

import pytest

from ccf_operator.ccf.governance.state import MemberState
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member import responses
from ccf_operator.member.connection import parse_url
from ccf_operator.member.records import Governance, Identity, Witnessed
from ccf_operator.member.witness_file import from_document, to_document
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from support.consortium.members import generate_operator_member

CERTIFICATE = generate_operator_member("service").certificate_pem
IDENTITY = Identity(CERTIFICATE, key_fingerprint(CERTIFICATE))
MEMBER = MemberState("a" * 64, "Active", "PEM", True, "Participant", {"name": ["Alice"]})
GOVERNANCE = Governance("c" * 64, (MEMBER,), 1, frozenset({"virtual.hostData:ab"}))
WITNESSED = Witnessed(IDENTITY, TxID(2, 9), "{}", GOVERNANCE, frozenset({"p"}), TxID(2, 8))


@pytest.mark.parametrize(
    ("text", "url"),
    [
        ("https://bank.example.com:8080", "https://bank.example.com:8080"),
        ("HTTPS://Bank.example.com/", "https://bank.example.com"),
        ("https://[::1]:8080", "https://[::1]:8080"),
        ("https://bänk.example", "https://xn--bnk-qla.example"),
    ],
)
def test_a_url_is_normalized(text, url):
    assert parse_url(text) == parse_url(url) == url


@pytest.mark.parametrize(
    "text",
    [
        *("", "bank:8080", "http://bank", "https://", "https://:8080", "https://bank:0", "https://bank:65536"),
        *("https://user:secret@bank", "https://bank/gov", "https://bank?a", "https://bank#a", "https://ba nk"),
        *("https://bank\n", "https://a..b", "https://[::1", "https://[1]", "https://999.1.1.1", "https://xn--"),
    ],
)
def test_an_invalid_url_is_rejected_without_quoting_it(text):
    with pytest.raises(BadInput) as raised:
        parse_url(text)
    assert "secret" not in str(raised.value)


@pytest.mark.parametrize("witnessed", [WITNESSED, Witnessed(IDENTITY)])
def test_a_witness_document_keeps_every_field(witnessed):
    assert from_document(json.loads(json.dumps(to_document(witnessed)))) == witnessed


def test_a_damaged_witness_document_is_rejected():
    good = to_document(WITNESSED)
    governance = good["governance"]
    for document in (
        None,
        *({name: value for name, value in good.items() if name != missing} for missing in good),
        good | {"later": 1},
        good | {"txId": "2"},
        good | {"txId": 2.9},
        good | {"identity": {"certificate": CERTIFICATE, "key": "0" * 64}},
        good | {"identity": {"certificate": "PEM", "key": IDENTITY.key}},
        good | {"governance": governance | {"recoveryThreshold": True}},
        good | {"governance": governance | {"members": [{"memberId": "a"}]}},
    ):
        with pytest.raises(BadInput):
            from_document(document)


def test_the_join_policy_has_an_item_for_every_value():
    body = {
        "sgx": {"measurements": []},
        "snp": {
            "measurements": ["01"],
            "hostData": {"02": "the policy's text"},
            "uvmEndorsements": {"did:x509:0": {"feed": {"svn": "101"}}},
            "tcbVersions": {"00a00f11": {"snp": 24, "microcode": 219}},
        },
        "later": {"anyNode": True},
    }
    assert responses.parse_join_policy(body) == {
        "snp.measurements:01",
        "snp.hostData:02",
        'snp.uvmEndorsements:did:x509:0 feed {"svn":"101"}',
        'snp.tcbVersions:00a00f11 {"microcode":219,"snp":24}',
        "later.anyNode:true",
    }


@pytest.mark.parametrize("ids", [["../../node/state"], ["a?b"], [""], ["a", "a"]])
def test_ids_that_are_unsafe_in_a_path_or_repeated_are_unreadable(ids):
    with pytest.raises(Unreadable):
        responses.parse_members({"value": [{"memberId": one, "status": "Active"} for one in ids]})
    rows = [{"proposalId": one, "proposerId": "a", "proposalState": "Open"} for one in ids]
    with pytest.raises(Unreadable):
        responses.parse_open_proposals({"value": rows})


def test_an_identity_is_exactly_one_certificate():
    assert responses.parse_previous({"previous_service_identity": CERTIFICATE}) == IDENTITY
    with pytest.raises(Unreadable):
        responses.parse_previous({"previous_service_identity": CERTIFICATE * 2})


def test_a_commit_must_fit_in_64_bits():
    assert responses.parse_commit({"transaction_id": "2.9"}) == TxID(2, 9)
    with pytest.raises(Unreadable):
        responses.parse_commit({"transaction_id": f"2.{2**64}"})
