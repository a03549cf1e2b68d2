"""The demo saves the members' keys, so that you can act as a member afterwards."""

from collections.abc import Iterable
from pathlib import Path

from support.consortium.members import GeneratedMember


def write(members: Iterable[GeneratedMember], directory: Path) -> None:
    """Write each key and certificate to a PEM file that only its owner can read. Replace existing files."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    directory.chmod(0o700)
    for member in members:
        _write(directory / f"{member.name}_cert.pem", member.certificate_pem)
        _write(directory / f"{member.name}_privk.pem", member.key_pem)
        if member.encryption_key_pem is not None:
            _write(directory / f"{member.name}_enc_privk.pem", member.encryption_key_pem)


def _write(file: Path, text: str) -> None:
    file.unlink(missing_ok=True)
    file.touch(mode=0o600)
    file.write_text(text)
