"""Stores an unsigned message between `prepare` and `finish`, so that an HSM or a key vault can sign it."""

from __future__ import annotations

import base64
from dataclasses import dataclass
from pathlib import Path

from pydantic import BaseModel, PositiveInt, ValidationError

from ccf_operator.ccf.governance.cose import ToSign, assemble, digest_of, is_signed_by, to_raw_signature, to_sign
from ccf_operator.ccf.governance.messages import Message, MessageType, Request
from ccf_operator.cli.arguments.user_files import decode_binary, name_of, read_bytes, read_text, refusing_bad_input
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.identity import Certificate, parse_certificate
from ccf_operator.cli.governance.signing import Then
from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import refuse_code_fence
from ccf_operator.member.credentials import is_signature
from ccf_operator.member.durable_files import create_private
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
    requires_policy: bool = False
    service_key: str | None = None


@dataclass(frozen=True)
class UnsignedMessage:
    """Holds a message that is waiting for its signature. `node` is the pod to send it to, or None for any pod.

    `requires_policy` is set if the member prepared the message with an attestation policy. A message that was prepared
    with --url has the `service_key` for which it is meant, and `network` holds the URL unless the member gave a name.
    """

    network: str
    node: str | None
    certificate: Certificate
    title: str
    request: Request
    then: Then
    requires_policy: bool = False
    service_key: str | None = None

    @property
    def message(self) -> ToSign:
        """Return the COSE message without its signature."""
        return to_sign(
            self.request.payload, self.certificate.key, self.certificate.member_id.encode(), self.request.header
        )

    @property
    def is_secret(self) -> bool:
        """Return whether the files contain an unencrypted recovery share."""
        return self.request.type is MessageType.RECOVERY_SHARE

    @property
    def digest_name(self) -> str:
        """Return the hash algorithm of the signature: `sha256`, `sha384` or `sha512`."""
        return digest_of(self.certificate.key).name

    def save(self, file: Path) -> Path:
        """Write the message to `file` and the bytes to sign to a `.tbs` file. Return the path of the `.tbs` file.

        Only the owner can read the files, because they can contain a recovery share. Raises Failure if either file
        exists.
        """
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
            requires_policy=self.requires_policy,
            service_key=self.service_key,
        )
        to_be_signed = tbs_path(file)
        write_new(file, (stored.model_dump_json(indent=1, exclude_defaults=True) + "\n").encode())
        try:
            write_new(to_be_signed, self.message.sig_structure)
        except Failure:
            file.unlink()  # it can contain a recovery share, and it would block a retry
            raise
        return to_be_signed

    def sign(self, signature: bytes) -> Message:
        """Attach a signature from `read_signature` to the message. Raises Failure if the signature does not match."""
        try:
            r_s = to_raw_signature(signature, self.certificate.key)
        except ValueError as error:
            raise Failure(Exit.USAGE, f"The signature is malformed: {error}", _SIGNATURE_FORMATS) from error
        if not is_signed_by(self.certificate.key, self.message, r_s):
            raise Failure(
                Exit.USAGE,
                "The signature does not match the prepared message and the member's certificate.",
                f"Sign the entire .tbs file with {self.digest_name} and the member's signing key.",
            )
        return Message(self.request.path, assemble(self.message, r_s))


def tbs_path(file: Path) -> Path:
    """Return the path of the file that holds the bytes to sign for a prepared message."""
    return Path(f"{file}.tbs")


_SIGNATURE_FORMATS = (
    "Provide the signer's unmodified output. The signature can be DER or r and s concatenated. It can be binary, "
    "base64, hex, or the 'value' field of a JSON object."
)


def load(file: Path) -> UnsignedMessage:
    """Load a message that `save` wrote. Raises Failure if the file is invalid or has a newer format."""
    text = read_text(file, "the prepared request", limits.SIGNING_FILE, "Provide the file that 'prepare' wrote.")
    try:
        limits.check_json(text, name_of(file))
        PREPARED_MESSAGE.check_json(text, name_of(file))
        stored = _Stored.model_validate_json(text)
        payload = base64.b64decode(stored.payload)
    except NewerFormat as newer:
        raise Failure(
            Exit.USAGE, str(newer), "Run 'finish' with the plugin version that ran 'prepare', or with a newer one."
        ) from newer
    except (ValidationError, ValueError) as error:
        with refusing_bad_input():
            refuse_code_fence(text, name_of(file))
        raise Failure(
            Exit.USAGE, f"File {file} is not a prepared message.", "Provide the file that 'prepare' wrote."
        ) from error
    request = Request(stored.path, stored.type, payload, stored.created_at, stored.proposal_id)
    certificate = parse_certificate(stored.certificate, str(file))
    return UnsignedMessage(
        stored.network,
        stored.node,
        certificate,
        stored.title,
        request,
        stored.then,
        stored.requires_policy,
        stored.service_key,
    )


def read_signature(file: Path) -> bytes:
    """Return the ECDSA signature in a file, in any form that `decode_binary` accepts.

    Raises Failure if the file cannot be read or contains no signature.
    """
    signature = decode_binary(read_bytes(file, "the signature"), name_of(file), is_signature)
    if signature is None:
        raise Failure(Exit.USAGE, f"{name_of(file)} does not contain an ECDSA signature", _SIGNATURE_FORMATS)
    return signature


def write_new(file: Path, content: bytes) -> None:
    """Create a file that only its owner can read. Raises Failure if it exists or cannot be written."""
    try:
        with create_private(file) as opened:
            opened.write(content)
    except FileExistsError as error:
        raise Failure(
            Exit.USAGE, f"File {file} already exists.", "Delete it, or specify another file with --out."
        ) from error
    except OSError as error:
        raise Failure(
            Exit.USAGE, f"Cannot write {file}: {error.strerror}", "Specify a writable path with --out."
        ) from error
