"""Builds what a member reads from a service. The default `view()` passes the checks with `witnessed()` and `POLICY`.

Services, nodes and members have short names, from which their keys and IDs are derived. The member last saw the service
"old", and "new" was recovered from it.
"""

import base64
import hashlib
import json
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from ccf_operator.attestation.evidence import Evidence
from ccf_operator.attestation.policy import Policy
from ccf_operator.ccf.governance.actions import transition_service_to_open
from ccf_operator.ccf.governance.state import MemberState, ProposalState
from ccf_operator.member.records import Governance, Identity, ServiceView, Summary, Witnessed
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID

NOW = datetime(2026, 12, 1, tzinfo=UTC)
HOST_DATA = b"\x11" * 32
POLICY = Policy(frozenset([HOST_DATA]), frozenset(), {}, accept_virtual=True)
SHARE = b"encrypted share"
SEEN, CREATED = TxID(2, 40), TxID(4, 43)


def id_of(name):
    return hashlib.sha256(name.encode()).hexdigest()


@cache
def identity(name, renewal=0):
    """Return a service's identity. Each `renewal` is a different certificate for the same key."""
    key = ec.derive_private_key(int(id_of(name)[:60], 16), ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), renewal + 1, NOW, NOW.replace(year=2027))
    certificate = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()
    return Identity(certificate, key_fingerprint(certificate))


def virtual(node, host_data=HOST_DATA):
    """Return the Virtual evidence of the node with this name."""
    claims = {"host_data": host_data.hex(), "report_data": base64.b64encode(bytes.fromhex(id_of(node))).decode()}
    return Evidence("Insecure_Virtual", json.dumps(claims).encode())


def member(name, **changes):
    return replace(MemberState(id_of(name), "Active", f"certificate of {name}", True, "Participant"), **changes)


def governance(members=None, **changes):
    """Return the rules of a service with the members alice, bob and carol, and a threshold of 2."""
    members = [member(name) for name in ("alice", "bob", "carol")] if members is None else members
    ordered = tuple(sorted(members, key=lambda one: one.member_id))
    join_policy = frozenset([f"virtual.hostData:{HOST_DATA.hex()}"])
    return replace(Governance(id_of("constitution"), ordered, 2, join_policy), **changes)


def witnessed(service="old", **changes):
    shares = frozenset({hashlib.sha256(SHARE).hexdigest()})
    return replace(Witnessed(identity(service), SEEN, "{}", governance(), encrypted_shares=shares), **changes)


def opening(service="new", previous="old"):
    return transition_service_to_open(identity(service).certificate, identity(previous).certificate)


def proposal(*actions, name="proposal", proposer="alice", voters=(), state="Open"):
    return ProposalState(id_of(name), id_of(proposer), state, frozenset(map(id_of, voters)), actions)


def summary(service="new", status="Recovering", **changes):
    return replace(Summary(identity(service), id_of("node-0"), status, 1, CREATED), **changes)


def view(service="new", previous="old", status="Recovering", **changes):
    found = ServiceView(
        summary=summary(service, status),
        previous=identity(previous) if previous is not None else None,
        nodes={id_of(node): virtual(node) for node in ("node-0", "node-1")},
        governance=governance(),
        proposals=(),
        transactions={SEEN: "Committed"},
        encrypted_share=SHARE if status == "WaitingForRecoveryShares" else None,
    )
    return replace(found, **changes)


def not_passed(findings):
    """Return the result of each check that did not pass, by the check's name."""
    return {one.check: one.result for one in findings if one.result != "Passed"}
