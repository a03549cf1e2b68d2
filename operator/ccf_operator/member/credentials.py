"""Reads a member's certificate and encryption key, and the signatures and shares that an HSM's tools print."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable
from dataclasses import dataclass
from itertools import dropwhile

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

from ccf_operator.ccf.governance.messages import member_id
from ccf_operator.inputs import user_keys
from ccf_operator.inputs.user_text import BadInput, decode_ascii_parts, parse_json, refuse_code_fence

SHARE_SIZE = 44
"""The size of a decrypted recovery share in bytes: an index and ten values, each a 32-bit little-endian number."""
_RAW_SIGNATURE_SIZES = (64, 96, 132)
"""These are the combined sizes of r and s in bytes for P-256, P-384 and P-521."""
_JSON_FIELDS = ("value", "result", "signature", "share", "plaintext")
"""Where key vaults and KMS clients put the result of an operation."""
_MESSAGE = re.compile(rb'(?![\s{"])(?=.*[g-wyzG-WYZ])(?=.*(\S \S|[.!]))[\t\x1b -~]+\r?\n|\r?\n')
"""An empty line, or a line of text with several words or a full stop that is neither JSON nor hex."""
_LONGEST_WITH_MESSAGES = 256 * 1024  # matching megabytes of lines would block the agent for seconds


@dataclass(frozen=True)
class Certificate:
    """Holds a member's certificate, with the member ID and public key that derive from it."""

    pem: str
    member_id: str
    key: ec.EllipticCurvePublicKey


def read_certificate(content: bytes | str, name: str) -> Certificate:
    """Return the first certificate in the content of the file `name`, and nothing else from it. Raises BadInput."""
    certificate = user_keys.read_certificates(content, name)[0]
    key = user_keys.member_key(certificate, name)
    pem = user_keys.certificate_pem(certificate)
    return Certificate(pem, member_id(pem), key)


def read_encryption_key(content: bytes, name: str) -> str:
    """Return the RSA private key in the content of the file `name`, as PEM. Raises BadInput."""
    for key in user_keys.read_private_keys(content, name):
        if isinstance(key, rsa.RSAPrivateKey):
            return user_keys.private_key_pem(key)
    raise BadInput(f"{name} contains no RSA private key", "Provide your encryption key, not your signing key")


def is_share(value: bytes) -> bool:
    """Return whether `value` has the form of a decrypted recovery share."""
    # A share starts with its index, which is at most the number of recovery members. Its upper two bytes are zero.
    return len(value) == SHARE_SIZE and value[2:4] == b"\0\0"


def is_signature(value: bytes) -> bool:
    """Return whether `value` has the form of an ECDSA signature: DER, or r followed by s."""
    try:
        decode_dss_signature(value)
    except ValueError:
        return len(value) in _RAW_SIGNATURE_SIZES
    return True


def decode_binary(raw: bytes, name: str, fits: Callable[[bytes], bool]) -> bytes | None:
    """Decode a binary value, such as a signature or a share, from `raw`, the content of the file called `name`.

    The value can be binary, with or without a final newline. It can also be hex or base64 text, alone or in a JSON
    object. Return the first decoding that `fits` accepts, or None if there is none. Raises BadInput for invalid JSON
    or a Markdown code fence. Lines with a client's messages can precede and follow the value.
    """
    value = _decode_between_messages(raw, name, fits)
    if value is None:
        refuse_code_fence(decode_ascii_parts(raw), name)
    return value


def _decode_between_messages(raw: bytes, name: str, fits: Callable[[bytes], bool]) -> bytes | None:
    if len(raw) > _LONGEST_WITH_MESSAGES:
        return _decode(raw, name, fits)
    lines = list(dropwhile(_MESSAGE.fullmatch, raw.splitlines(keepends=True)))
    while lines and _MESSAGE.fullmatch(lines[-1]):
        lines.pop()
    return _decode(b"".join(lines), name, fits) or _decode(raw, name, fits)


def _decode(raw: bytes, name: str, fits: Callable[[bytes], bool]) -> bytes | None:
    text = decode_ascii_parts(raw).strip()
    if text.isascii() and "".join(text.split()).isprintable():
        readings = _text_readings(_json_field(text, name) if text.startswith("{") else text)
    else:
        readings = [raw, raw.removesuffix(b"\n"), raw.removesuffix(b"\r\n")]
    return next(filter(fits, readings), None)


def _json_field(text: str, name: str) -> str:
    fields = {key.lower(): value for key, value in parse_json(text, name).items()}
    if isinstance(fields.get("data"), dict):  # HashiCorp Vault
        fields = fields["data"] | fields
    return next((fields[key] for key in _JSON_FIELDS if isinstance(fields.get(key), str)), "")


def _text_readings(text: str) -> list[bytes]:
    compact = re.sub("^vault:v[0-9]+:", "", "".join(text.split()).strip("\"'"))
    digits = compact.removeprefix("0x").replace(":", "")
    if re.fullmatch("[0-9a-fA-F]+", digits):  # base64 of a signature or share never consists of these alone
        return [bytes.fromhex(digits)] if len(digits) % 2 == 0 else []
    digits = compact.replace("-", "+").replace("_", "/").rstrip("=")
    try:
        return [base64.b64decode(digits + "=" * (-len(digits) % 4), validate=True)]
    except ValueError:
        return []
