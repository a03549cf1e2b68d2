"""Reads and checks the credentials, the CA bundle and the settings of a bucket.

These values end up in URLs and HTTP headers. The object store library panics on a character that is not valid there, so
they are checked first. No error message contains a credential.
"""

from __future__ import annotations

import re
from pathlib import Path
from urllib.parse import urlsplit

from ccf_operator.model import limits
from ccf_operator.model.user_keys import read_ca_bundle
from ccf_operator.model.user_text import BadInput, decode_text, too_large

KEY_ID, SECRET_KEY, TOKEN = "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"
_RECREATE = "Create the Secret again with only the value in that key"


def read_credentials(directory: Path) -> dict[str, str | None]:
    """Return the credentials in a mounted Secret, under the names that the object store library expects.

    Raises BadInput if a value is not valid, and OSError if a key is missing or cannot be read.
    """
    key_id, secret = _value(directory, KEY_ID), _value(directory, SECRET_KEY)
    if _unquoted(key_id) != key_id:
        # `kubectl create secret --from-env-file` keeps quotes. A secret key can contain any character, so its quotes
        # are removed only if the key id shows that the values were quoted.
        key_id, secret = _unquoted(key_id), _unquoted(secret)
    for key, value in ((KEY_ID, key_id), (SECRET_KEY, secret)):
        if not value:
            raise BadInput(f"{_named(key)} is empty", _RECREATE)
        if "\n" in value:
            raise BadInput(f"{_named(key)} has more than one line", _RECREATE)
    # A token is long, so terminals and `base64` wrap it.
    token = _unquoted("".join(_value(directory, TOKEN).split())) if (directory / TOKEN).exists() else ""
    return {
        "access_key_id": _header_value(key_id, _named(KEY_ID), _RECREATE),
        "secret_access_key": secret,
        "token": _header_value(token, _named(TOKEN), _RECREATE) or None,
    }


def read_authorities(file: Path) -> str:
    """Return the mounted CA bundle as PEM. Raise BadInput or OSError."""
    return read_ca_bundle(_read(file), f"The CA bundle in s3.certificateAuthority (mounted as {file.name})")


def checked_region(region: str | None, endpoint: str | None) -> str:
    """Return the region without surrounding white space, or `us-east-1` if no region is set.

    Raises BadInput if the value is not a valid region name.
    """
    value = _trimmed(region or "") or "us-east-1"
    # Without an endpoint, the region becomes part of a host name. Other stores choose their own region names.
    if not re.fullmatch(r"[A-Za-z0-9._-]+" if endpoint is None else r"[ -~]+", value):
        raise BadInput(f"s3.region {value!a} is not a region name", "Set it to a name such as eu-west-1")
    return value


def checked_endpoint(endpoint: str) -> str:
    """Return the endpoint. Raise BadInput unless it is a URL with a valid host and port."""
    try:
        valid = urlsplit(endpoint).port != 0
    except ValueError:
        valid = False
    if not valid or not re.fullmatch(r"https?://([A-Za-z0-9._~-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]*)?/?", endpoint):
        raise BadInput(
            f"s3.endpoint {endpoint!a} is not a valid URL", "Set it to a URL such as https://s3.example:9000"
        )
    return endpoint


def checked_kms_key_id(key_id: str) -> str:
    """Return the ID of a KMS key without surrounding white space. Raises BadInput unless it is printable ASCII."""
    return _header_value(_trimmed(key_id), "s3.sseKMSKeyId", "Set it to the id or the ARN of the key")


def _value(directory: Path, key: str) -> str:
    try:
        return _trimmed(decode_text(_read(directory / key), _named(key)))
    except FileNotFoundError:
        raise FileNotFoundError(f"The credentials Secret has no key {key}. Add that key to the Secret") from None


def _read(file: Path) -> bytes:
    try:
        return limits.read_file(file, limits.KEY_FILE)
    except limits.LimitExceeded as error:
        raise too_large(error) from None


def _named(key: str) -> str:
    return f"Key {key} of the credentials Secret"


def _trimmed(value: str) -> str:
    return value.strip().strip("\ufeff\u200b").strip()


def _unquoted(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value


def _header_value(value: str, name: str, fix: str) -> str:
    if invalid := re.search("[^ -~]", value):
        raise BadInput(f"{name} has a character that is not printable ASCII at position {invalid.start() + 1}", fix)
    return value
