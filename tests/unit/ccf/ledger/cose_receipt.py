"""Builds a COSE receipt for transaction 2.174."""

from collections.abc import Callable
from hashlib import sha256
from typing import Any

import cbor2
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.ccf.governance.cose import ToSign, digest_of, to_raw_signature
from ccf_operator.model.identity import key_fingerprint
from support.ledgers.written_service import certificate

KEY = ec.generate_private_key(ec.SECP384R1())
SERVICE = certificate(KEY)
CLAIMS = sha256(b"the state").digest()
Change = Callable[[dict[str, Any]], object]


def receipt(change: Change = lambda _parts: None) -> bytes:
    """Return a receipt. It is valid unless `change` modifies its parts after signing."""
    evidence, write_set = f"ce:2.174:{'5e' * 32}", bytes(32)
    path: list[tuple[bool, bytes]] = [(True, b"\1" * 32), (False, b"\2" * 32)]
    root = sha256(write_set + sha256(evidence.encode()).digest() + CLAIMS).digest()
    for on_left, sibling in path:
        root = sha256(sibling + root if on_left else root + sibling).digest()
    header = {1: -35, 4: key_fingerprint(SERVICE).encode(), 395: 2, 15: {6: 1}, "ccf.v1": {"txid": "2.176"}}
    protected = cbor2.dumps(header)
    signature = KEY.sign(ToSign(protected, root).sig_structure, ec.ECDSA(digest_of(KEY.public_key())))
    parts: dict[str, Any] = {
        "tag": 18,
        "protected": protected,
        "leaf": [write_set, evidence, CLAIMS],
        "path": path,
        "payload": None,
        "signature": to_raw_signature(signature, KEY.public_key()),
        "after": b"",
    }
    change(parts)
    proof = cbor2.dumps({1: parts["leaf"], 2: parts["path"]})
    message = [parts["protected"], {396: {-1: [proof]}}, parts["payload"], parts["signature"]]
    encoded: bytes = cbor2.dumps(cbor2.CBORTag(parts["tag"], message))
    return encoded + bytes(parts["after"])
