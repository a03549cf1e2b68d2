"""A message on its way to a key that is elsewhere: what is kept in a file between `prepare` and `finish`."""

from __future__ import annotations

import base64
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from pydantic import BaseModel, PositiveInt, ValidationError

from ccf_operator.ccf.governance.cose import ToSign, assemble, digest_of, is_signed_by, side_by_side, to_sign
from ccf_operator.ccf.governance.messages import Message, MessageType, Request
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.identity import Certificate, parse_certificate
from ccf_operator.cli.signing import Then
from ccf_operator.cli.user_files import decode_binary, name_of, read_bytes, read_text
from ccf_operator.model import limits
from ccf_operator.model.stored_formats import PREPARED_MESSAGE, NewerFormat


class _Stored(BaseModel):
    version: PositiveInt
    network: str
    node: str | None
    certificate: str
    title: str
    path: str
    type: MessageType
    payload: str
    created_at: int
    proposal_id: str | None
    then: Then


@dataclass(frozen=True)
class UnsignedMessage:
    """A message that waits for its signature. `node`: the pod it is meant for, None for whichever suits."""

    network: str
    node: str | None
    certificate: Certificate
    title: str
    request: Request
    then: Then

    @property
    def message(self) -> ToSign:
        """The COSE message without its signature."""
        return to_sign(
            self.request.payload, self.certificate.key, self.certificate.member_id.encode(), self.request.header
        )

    @property
    def is_secret(self) -> bool:
        """Whether the files hold a recovery share in the clear."""
        return self.request.type is MessageType.RECOVERY_SHARE

    @property
    def digest_name(self) -> str:
        """The digest that the signature is over: `sha256`, `sha384` or `sha512`."""
        return digest_of(self.certificate.key).name

    def save(self, file: Path) -> Path:
        """Write the message, and beside it (`.tbs`) the bytes to sign; that second path.

        Only the owner can read them: a recovery share is a secret. Raises Failure if one of them exists."""
        stored = _Stored(
            version=PREPARED_MESSAGE.version,
            network=self.network,
            node=self.node,
            certificate=self.certificate.pem,
            title=self.title,
            path=self.request.path,
            type=self.request.type,
            payload=base64.b64encode(self.request.payload).decode(),
            created_at=self.request.created_at,
            proposal_id=self.request.proposal_id,
            then=self.then,
        )
        to_be_signed = beside(file)
        write_new(file, (stored.model_dump_json(indent=1) + "\n").encode())
        try:
            write_new(to_be_signed, self.message.sig_structure)
        except Failure:
            file.unlink()  # it can contain a recovery share, and it would block the next try
            raise
        return to_be_signed

    def sign(self, signature: bytes) -> Message:
        """The signed message, of a signature as `read_signature` gives it. Raises Failure if it is not one of this."""
        try:
            r_s = side_by_side(signature, self.certificate.key)
        except ValueError as error:
            raise Failure(Exit.USAGE, f"this is no signature: {error}", _HOW) from error
        if not is_signed_by(self.certificate.key, self.message, r_s):
            raise Failure(
                Exit.USAGE,
                "the signature is not one of these bytes by the key of this certificate",
                f"sign the .tbs file whole, with {self.digest_name} and the member's own key",
            )
        return Message(self.request.path, assemble(self.message, r_s))


def beside(file: Path) -> Path:
    """The file with the bytes to sign, beside the one with the message."""
    return Path(f"{file}.tbs")


_HOW = "give what the signer wrote: DER or r and s side by side, binary, in base64 or hex, or in JSON under 'value'"
_RAW_SIGNATURE_SIZES = (64, 96, 132)
"""Bytes of r and s together on P-256, P-384 and P-521."""


def load(file: Path) -> UnsignedMessage:
    """A message written by `save`. Raises Failure."""
    text = read_text(file, "the prepared request", limits.SIGNING_FILE, "give the file that prepare has written")
    try:
        limits.check_json(text, name_of(file))
        PREPARED_MESSAGE.check_json(text, name_of(file))
        stored = _Stored.model_validate_json(text)
        payload = base64.b64decode(stored.payload)
    except NewerFormat as newer:
        raise Failure(Exit.USAGE, str(newer), "run finish with the plugin that ran prepare, or a later one") from newer
    except (ValidationError, ValueError) as error:
        raise Failure(
            Exit.USAGE, f"{file} was not written by prepare", "give the file that prepare has written"
        ) from error
    request = Request(stored.path, stored.type, payload, stored.created_at, stored.proposal_id)
    certificate = parse_certificate(stored.certificate, str(file))
    return UnsignedMessage(stored.network, stored.node, certificate, stored.title, request, stored.then)


def read_signature(file: Path) -> bytes:
    """Return the ECDSA signature in a file, in any form that `decode_binary` accepts. Raise Failure."""
    signature = decode_binary(read_bytes(file, "the signature"), name_of(file), _is_signature)
    if signature is None:
        raise Failure(Exit.USAGE, f"{name_of(file)} does not contain an ECDSA signature", _HOW)
    return signature


def _is_signature(value: bytes) -> bool:
    try:
        decode_dss_signature(value)
    except ValueError:
        return len(value) in _RAW_SIGNATURE_SIZES
    return True


def write_new(file: Path, content: bytes) -> None:
    """Write a file that only its owner can read. Raises Failure if it exists."""
    try:
        file.touch(mode=0o600, exist_ok=False)
        file.write_bytes(content)
    except FileExistsError as error:
        raise Failure(Exit.USAGE, f"{file} exists", "name another file with --out, or remove this one") from error
    except OSError as error:
        raise Failure(Exit.USAGE, f"{file}: {error.strerror}", "name a file that can be written with --out") from error
