"""Recognizes a file that stands in place of a name, and text that is not UTF-8."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

_CERTIFICATE_SUFFIXES = (".pem", ".crt", ".cer", ".cert", ".der", ".csr", ".p12", ".pfx")
_FILE_PLACEHOLDERS = {"FILE", "DIR", "PATH"}
_BYTES_PLACEHOLDERS = {"CMD", "DATA", "HEADER", "MEMBER"}
"""These values can contain a path, or are sent as bytes."""
_INSTEAD_OF_FILE = {
    "--user": "To use a user's files, specify --user-cert and --user-key.",
    "--member": "To use a member's files, specify --cert and --key.",
    "PROPOSAL": "Specify the ID of a proposal. To submit a file, use 'propose'.",
    "NETWORK": "Specify the name of the CCFNetwork first.",
}


def is_key_file(value: str) -> bool:
    """Return whether a value means a certificate or key file. An unrelated file can have the name of a user."""
    if "-----" in value:  # PEM text can be a private key, which messages about a file would print.
        return False
    if "/" in value or os.sep in value or value.lower().endswith(_CERTIFICATE_SUFFIXES):
        return True
    if os.path.isfile(value):
        with suppress(OSError), Path(value).open("rb") as file:
            start = file.read(65536)
            return b"-----BEGIN" in start or start.startswith(b"\x30\x82")  # PEM or DER
    return False


def misplaced_file_advice(label: str, placeholder: str, value: str, *, has_manifest_option: bool) -> str | None:
    """Return advice if the value of an option or argument is a file, although it must not be one."""
    if _can_contain_path(label, placeholder) or not os.path.isfile(value):
        return None
    advice = _INSTEAD_OF_FILE.get(label, "")
    if label == "NETWORK" and has_manifest_option:
        advice = "To read a manifest, use -f."
    elif placeholder == "JSON":
        advice = "Specify the JSON text."
    return f"{value} is a file, but {label} does not take a file. {advice}".strip()


def is_undecodable(label: str, placeholder: str, value: str) -> bool:
    """Return whether a value has bytes that Kubernetes and CCF cannot store. A local path can have any bytes."""
    return not _can_contain_path(label, placeholder) and not is_unicode(value)


def is_unicode(text: str) -> bool:
    """Return whether Python could decode an argument or a file name. It replaces other bytes with surrogates."""
    return not re.search("[\ud800-\udfff]", text)


def _can_contain_path(label: str, placeholder: str) -> bool:
    if label == "--prefix":  # This path is in object storage.
        return False
    return placeholder in _BYTES_PLACEHOLDERS or not _FILE_PLACEHOLDERS.isdisjoint(placeholder.split("|"))
