"""Key files of a made-up Google service account."""

import json
from functools import cache

from cryptography.hazmat.primitives.asymmetric import rsa

from ccf_operator.inputs.user_keys import private_key_pem

EMAIL = "backup@project.example"


@cache
def private_key(key_id: str) -> rsa.RSAPrivateKey:
    """Return a different key for each ID."""
    return rsa.generate_private_key(65537, 2048)


def key_file(key_id: str = "first", **changes) -> str:
    """Return the JSON of a key file."""
    fields = {
        "type": "service_account",
        "project_id": "project",
        "private_key_id": key_id,
        "private_key": private_key_pem(private_key(key_id)),
        "client_email": EMAIL,
    }
    return json.dumps(fields | changes, indent=2)
