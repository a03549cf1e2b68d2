"""Verifies a receipt from a snapshot or a node, which proves that an entry is in the ledger.

The digests of the entry's parts form a leaf of the Merkle tree, and the sibling digests on its path lead to the signed
root. A node signs a JSON receipt (up to 7.0.0-dev11), and the service signs a COSE receipt (later releases). A node
exits if it is given a snapshot with an invalid receipt. See CCF facts §5 and §14.2.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterable
from hashlib import sha256
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding

from ccf_operator.ccf.governance.cose import ToSign, decode, is_signed_by, read_sign1
from ccf_operator.ccf.ledger.signatures import BadSignature, Signature, verify_signature
from ccf_operator.model.identity import endorsed_by, key_fingerprint, load_certificate
from ccf_operator.model.txid import TxID

_EVIDENCE = re.compile(r"ce:(\d+)\.(\d+):[0-9a-f]{64}")
_DIGEST = 32
_KEY_ID, _TREE, _PROOFS, _INCLUSION = 4, 395, 396, -1
"""COSE header labels. The key ID and the tree type are protected, and the inclusion proofs are unprotected."""
_CCF_LEDGER = 2
"""The tree type of a CCF ledger."""
_LEAF, _PATH = 1, 2
"""Labels of a proof's parts."""


class BadReceipt(Exception):
    """A receipt is malformed or does not prove the entry."""


def verify_receipt(receipt: bytes, claims: bytes | None, service: str | None) -> TxID:
    """Check that a receipt proves an entry with this claims digest, and that its root is signed.

    `service` is the certificate (PEM) of the service that signed the receipt or endorsed the signing node, or None if
    it is unknown. If `claims` is None, any digest matches. Returns the TxID of the entry, or raises BadReceipt.
    """
    try:
        if is_json(receipt):
            return _verify_json(json.loads(receipt), claims, service)
        return _verify_cose(receipt, claims, service)
    except (ValueError, KeyError, IndexError, TypeError, AttributeError, RecursionError, BadSignature) as error:
        raise BadReceipt(f"the receipt is invalid: {error!r}") from error


def is_json(receipt: bytes) -> bool:
    """Return whether a receipt has the JSON format, and not the COSE format. Its first byte is enough."""
    return receipt.startswith(b"{")


def proven_transaction(receipt: bytes, service: str) -> TxID:
    """Return the transaction that a receipt proves for the service with this certificate (PEM). Raises BadReceipt."""
    if not isinstance(load_certificate(service).public_key(), ec.EllipticCurvePublicKey):
        raise BadReceipt("the service key is not an elliptic curve key")
    return verify_receipt(receipt, None, service)


def _verify_json(receipt: dict[str, Any], claims: bytes | None, service: str | None) -> TxID:
    parts = receipt["leaf_components"]
    path = [(side == "left", bytes.fromhex(digest)) for step in receipt["proof"] for side, digest in step.items()]
    evidence = parts["commit_evidence"]
    root = _root(bytes.fromhex(parts["write_set_digest"]), evidence, bytes.fromhex(parts["claims_digest"]), path)
    _require(claims is None or parts["claims_digest"] == claims.hex(), "the claims digest does not match")
    verify_signature(
        Signature(
            tx_id=_entry(evidence),
            signer=receipt["node_id"],
            root=root,
            value=base64.b64decode(receipt["signature"], validate=True),
            certificate=receipt["cert"],
        )
    )
    node = load_certificate(receipt["cert"]).public_bytes(Encoding.DER)
    _require(service is None or endorsed_by(node, service), "a node of another service signed the receipt")
    return _entry(evidence)


def _verify_cose(receipt: bytes, claims: bytes | None, service: str | None) -> TxID:
    message = read_sign1(receipt)
    _require(message.header[_TREE] == _CCF_LEDGER, "the receipt is not for a CCF ledger")
    _require(message.payload is None, "the receipt has an attached payload")
    proofs = [decode(proof) for proof in message.unprotected[_PROOFS][_INCLUSION]]
    roots = {_root_of_proof(proof, claims) for proof in proofs}
    _require(len(roots) == 1, f"the receipt proves {len(roots)} roots instead of one")
    entry = _entry(proofs[0][_LEAF][1])
    if service is None:
        return entry
    key = load_certificate(service).public_key()
    _require(message.header[_KEY_ID] == key_fingerprint(service).encode(), "another service signed the receipt")
    if not isinstance(key, ec.EllipticCurvePublicKey):
        return entry  # this release cannot verify other key types
    _require(
        is_signed_by(key, ToSign(message.protected, roots.pop()), message.signature),
        "the service did not sign the root of the receipt",
    )
    return entry


def _root_of_proof(proof: Any, claims: bytes | None) -> bytes:
    write_set, evidence, claimed = proof[_LEAF]
    _require(claims is None or claimed == claims, "the claims digest does not match")
    _entry(evidence)
    return _root(write_set, evidence, claimed, proof[_PATH])


def _root(write_set: bytes, evidence: str, claims: bytes, path: Iterable[tuple[bool, bytes]]) -> bytes:
    """Compute the Merkle root for an entry. Each step of `path` has a sibling digest and whether it is on the left."""
    _require(len(write_set) == len(claims) == _DIGEST, "a digest has the wrong length")
    found = sha256(write_set + sha256(evidence.encode()).digest() + claims).digest()
    for on_left, sibling in path:
        _require(len(sibling) == _DIGEST, "a digest has the wrong length")
        found = sha256(sibling + found if on_left else found + sibling).digest()
    return found


def _entry(evidence: str) -> TxID:
    """Return the TxID in a commit evidence string."""
    found = _EVIDENCE.fullmatch(evidence)
    if found is None:
        raise ValueError(f"{evidence[:80]!r} is not valid commit evidence")
    return TxID(int(found[1]), int(found[2]))


def _require(condition: bool, error: str) -> None:
    if not condition:
        raise ValueError(error)
