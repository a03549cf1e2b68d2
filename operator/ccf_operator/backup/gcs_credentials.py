"""Reads the key file of a Google service account from a mounted Secret, and signs access tokens with it.

The storage library can sign these tokens too, but it reads the key only once, so it would miss a rotation. No error
message contains a part of the key.
"""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from ccf_operator.backup import mounted_secret
from ccf_operator.contract.backup_order import AUTHORITIES, PROXY_PASSWORD, PROXY_USERNAME
from ccf_operator.inputs.user_keys import read_private_keys
from ccf_operator.inputs.user_text import BadInput, parse_json

KEY_FILE = "credentials.json"

_SCOPE = "https://www.googleapis.com/auth/cloud-platform"
_TOKEN_SECONDS = 3600
_RECREATE = "Create the Secret again from the JSON file that `gcloud iam service-accounts keys create` writes"


@dataclass(frozen=True)
class ServiceAccountKey:
    """The parts of a key file that are needed to sign in."""

    email: str
    key_id: str
    private_key: rsa.RSAPrivateKey

    def token(self, now: datetime) -> str:
        """Return a self-signed JWT, which Cloud Storage accepts as an access token."""
        issued = int(now.timestamp())
        header = {"alg": "RS256", "typ": "JWT", "kid": self.key_id}
        claims = {"iss": self.email, "sub": self.email, "scope": _SCOPE, "iat": issued, "exp": issued + _TOKEN_SECONDS}
        message = ".".join(_encoded(json.dumps(part).encode()) for part in (header, claims))
        return f"{message}.{_encoded(self.private_key.sign(message.encode(), padding.PKCS1v15(), hashes.SHA256()))}"


def read_key(directory: Path) -> ServiceAccountKey:
    """Return the service account key in a mounted Secret. Raises BadInput or OSError."""
    key = _key_of_file(directory)
    return _parse(mounted_secret.value(directory, key), mounted_secret.named(key))


def _key_of_file(directory: Path) -> str:
    """Return the Secret's key that holds the file: `credentials.json`, the only key, or the only `*.json` key."""
    others = (AUTHORITIES, PROXY_USERNAME, PROXY_PASSWORD)
    # The kubelet keeps its own entries, whose names start with two dots, in the same directory.
    keys = [one.name for one in directory.iterdir() if one.name not in others and not one.name.startswith("..")]
    for candidates in ([key for key in keys if key == KEY_FILE], keys, [key for key in keys if key.endswith(".json")]):
        if len(candidates) == 1:
            return candidates[0]
    raise BadInput(f"The credentials Secret has no key {KEY_FILE}", "Store the service account's key file in that key")


@lru_cache(maxsize=1)  # Every request reads the file, and loading an RSA key is slow.
def _parse(text: str, name: str) -> ServiceAccountKey:
    text = mounted_secret.unquoted(text)
    if text.startswith(("ew", "ey")):  # "{" in Base64, which is how Terraform and Google's API return a key file
        raise BadInput(f"{name} is encoded in Base64 twice", "Decode the value, and create the Secret again")
    fields = parse_json(text, name)
    if not isinstance(fields, dict) or fields.get("type", "service_account") != "service_account":
        raise BadInput(f"{name} is not the key file of a service account", _RECREATE)
    for field in ("client_email", "private_key_id", "private_key"):
        if not isinstance(fields.get(field), str) or not fields[field]:
            raise BadInput(f"{name} has no {field}", _RECREATE)
    private_key = read_private_keys(fields["private_key"], f"{name}, in private_key,")[0]
    if not isinstance(private_key, rsa.RSAPrivateKey):
        raise BadInput(f"{name} has a private_key that is not an RSA key", _RECREATE)
    return ServiceAccountKey(fields["client_email"], fields["private_key_id"], private_key)


def _encoded(content: bytes) -> str:
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()
