"""Reads the values of a mounted Secret, without what editors and shells add to them."""

from __future__ import annotations

from pathlib import Path

from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import decode_text, too_large

RECREATE = "Create the Secret again with only the value in that key"


def value(directory: Path, key: str) -> str:
    """Return the text of a key without surrounding white space. Raises BadInput, or OSError if the key is missing."""
    try:
        return trimmed(decode_text(read(directory / key), named(key)))
    except FileNotFoundError:
        raise FileNotFoundError(f"The credentials Secret has no key {key}. Add that key to the Secret") from None


def read(file: Path) -> bytes:
    """Return the content of a mounted file. Raises BadInput if it is too large, or OSError."""
    try:
        return limits.read_file(file, limits.KEY_FILE)
    except limits.LimitExceeded as error:
        raise too_large(error) from None


def named(key: str) -> str:
    """Return what an error message calls a key."""
    return f"Key {key} of the credentials Secret"


def trimmed(text: str) -> str:
    """Return the text without surrounding white space, including the invisible kinds."""
    return text.strip().strip("\ufeff\u200b").strip()


def unquoted(text: str) -> str:
    """Return the text without surrounding quotes, which `kubectl create secret --from-env-file` keeps."""
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] and text[0] in "\"'" else text
