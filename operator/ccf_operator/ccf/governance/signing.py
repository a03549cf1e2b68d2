"""Signs a member's message with a local key. Like the CCF 7 tools, it uses the `cwt` library.

This is separate from `cose` because the `stage` container of every node imports `cose`, and `cwt` is slow to import.
"""

from __future__ import annotations

from collections.abc import Mapping

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cwt import COSE, COSEKey

from ccf_operator.ccf.governance.cose import Value, protected_header


def sign1(payload: bytes, key: ec.EllipticCurvePrivateKey, key_id: bytes, header: Mapping[str, Value]) -> bytes:
    """Return a tagged COSE_Sign1 message. `header` holds the protected parameters that have text labels, in order.

    Raises ValueError unless the key's curve is P-256, P-384 or P-521.
    """
    # cwt 3.3.0 looks only at the first label of a header. After a number, it signs the header unchanged. After text, it
    # rejects every text label that it does not know, including CCF's. `protected_header` puts the numbers first.
    protected = protected_header(key.public_key(), key_id, header)
    signer = COSEKey.from_pem(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    return bytes(COSE.new().encode_and_sign(payload, signer, protected))
