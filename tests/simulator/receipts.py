"""Receipts: proof that a committed transaction is in the ledger (CCF facts §1.1)."""

import base64
import json
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Protocol

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric import ec

from simulator import root_signature
from simulator.kv import Store
from simulator.ledger import LedgerDirectory, LedgerError
from simulator.ledger_crypto import commit_evidence
from simulator.ledger_format import SINGLETON_KEY, PublicDomain, decode_entry, decode_public_domain
from simulator.merkle import COSE_SIGNATURES, SIGNATURES, ProofStep
from simulator.root_signature import Signed


class Receipt(Protocol):
    """The receipt in a snapshot, in either the JSON or the COSE format."""

    @property
    def claims(self) -> str:
        """The claims digest in hex."""
        ...

    def matches_service(self, service: str) -> bool:
        """Return whether the receipt was signed for the service that has this PEM certificate."""
        ...


@dataclass(frozen=True)
class NodeReceipt:
    """A JSON receipt that a node signed."""

    parts: Mapping[str, Any]

    @property
    def claims(self) -> str:
        return str(self.parts["leaf_components"]["claims_digest"])

    def matches_service(self, service: str) -> bool:
        certificate, issuer = (x509.load_pem_x509_certificate(pem.encode()) for pem in (self.parts["cert"], service))
        try:
            certificate.verify_directly_issued_by(issuer)
        except ValueError, TypeError, InvalidSignature:
            return False
        return True


@dataclass(frozen=True)
class ServiceReceipt:
    """A COSE receipt that the service signed."""

    signed: Signed

    @property
    def claims(self) -> str:
        return self.signed.proven()[0].hex()

    def matches_service(self, service: str) -> bool:
        key = x509.load_pem_x509_certificate(service.encode()).public_key()
        if not isinstance(key, ec.EllipticCurvePublicKey) or not self.signed.matches_service(key):
            return False
        return self.signed.verifies(self.signed.proven()[1], key)


def read(data: bytes) -> Receipt:
    """Parse a receipt in either format. Raises ValueError, KeyError or TypeError."""
    read = NodeReceipt(json.loads(data)) if data.startswith(b"{") else ServiceReceipt(root_signature.read(data))
    _ = read.claims
    return read


@dataclass(frozen=True)
class _Proven:
    """An entry, and the signature after it that covers it."""

    write_set: bytes
    evidence: str
    claims: bytes
    path: tuple[ProofStep, ...]
    signature: PublicDomain


def receipt(store: Store, ledger: LedgerDirectory, seqno: int) -> dict[str, Any] | None:
    """Return the receipt for the committed transaction at `seqno`, or None if the node lacks the history.

    Raises LookupError if there is no node signature, because the ledger is signed only with COSE.
    """
    try:
        own = _signature(decode_public_domain(decode_entry(ledger.read(seqno)).public_domain))
        if own is not None:
            return {**_signed(own), "is_signature_transaction": True, "leaf": own["root"], "proof": []}
        proven = _proven(store, ledger, seqno)
    except LedgerError:
        return None
    if proven is None:
        return None
    signature = _signature(proven.signature)
    if signature is None:
        raise LookupError(f"no node has signed {seqno}")
    components = {
        "claims_digest": proven.claims.hex(),
        "commit_evidence": proven.evidence,
        "write_set_digest": proven.write_set.hex(),
    }
    return {
        **_signed(signature),
        "is_signature_transaction": False,
        "leaf_components": components,
        "proof": [{"left" if step.on_left else "right": step.digest.hex()} for step in proven.path],
    }


def cose_receipt(store: Store, ledger: LedgerDirectory, seqno: int) -> bytes | None:
    """Return the receipt in COSE, or None if the node lacks the history. Raises LookupError for a signature."""
    try:
        if _is_signature(_domain_at(ledger, seqno)):
            raise LookupError(f"{seqno} is a signature")
        proven = _proven(store, ledger, seqno)
    except LedgerError:
        return None
    if proven is None:
        return None
    value = _value(proven.signature, COSE_SIGNATURES)
    assert value is not None
    signed = root_signature.read(base64.b64decode(json.loads(value)))
    return signed.receipt((proven.write_set, proven.evidence, proven.claims), proven.path)


def _proven(store: Store, ledger: LedgerDirectory, seqno: int) -> _Proven | None:
    """Build the proof of an entry. Return None for a signature or an unknown ledger secret. Raises LedgerError."""
    raw = ledger.read(seqno)
    entry = decode_entry(raw)
    domain = decode_public_domain(entry.public_domain)
    key = store.secrets.key_for(seqno)
    if key is None or _is_signature(domain):
        return None
    at = seqno + 1
    while not _is_signature(domain_at := _domain_at(ledger, at)):
        at += 1
    return _Proven(
        sha256(raw).digest(),
        commit_evidence(key, f"{entry.view}.{seqno}"),
        domain.claims_digest,
        store.tree.proof(seqno, at),
        domain_at,
    )


def _domain_at(ledger: LedgerDirectory, seqno: int) -> PublicDomain:
    return decode_public_domain(decode_entry(ledger.read(seqno)).public_domain)


def _is_signature(domain: PublicDomain) -> bool:
    return any(table.name == COSE_SIGNATURES or table.name == SIGNATURES for table in domain.tables)


def _signature(domain: PublicDomain) -> dict[str, Any] | None:
    value = _value(domain, SIGNATURES)
    return None if value is None else dict(json.loads(value))


def _value(domain: PublicDomain, name: str) -> bytes | None:
    for table in domain.tables:
        for key, value in table.writes:
            if table.name == name and key == SINGLETON_KEY:
                return value
    return None


def _signed(signature: Mapping[str, Any]) -> dict[str, Any]:
    return {"cert": signature["cert"], "node_id": signature["node"], "signature": signature["sig"]}
