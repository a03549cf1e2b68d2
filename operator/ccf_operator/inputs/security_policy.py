"""Reads the security policy of confidential pods, and computes the host data that such a pod attests."""

from __future__ import annotations

import base64
import hashlib
import re

from ccf_operator.inputs.user_text import BadInput, decode_text

ANNOTATION = "microsoft.containerinstance.virtualnode.ccepolicy"
"""The pod annotation from which AKS virtual nodes read the policy, as base64."""

_PACKAGE = re.compile(r"^[ \t]*package[ \t]+policy[ \t]*(#.*)?\r?$", re.MULTILINE)
_FIX = "Use the Rego text or the base64 that `az confcom acipolicygen` prints"


def read_policy(content: str | bytes, name: str) -> str:
    """Return the exact text of a policy that is given as Rego or as base64. Raises BadInput.

    Rego loses a byte order mark and gets LF line endings, like all text from users. The text inside base64 is never
    changed, so it has the digest that the generator printed.
    """
    text = decode_text(content, name)
    if not text.strip():
        raise BadInput(f"{name} is empty", _FIX)
    if _PACKAGE.search(text):
        return text
    try:
        decoded = base64.b64decode("".join(text.split()), validate=True).decode()
    except ValueError:
        decoded = ""
    if not _PACKAGE.search(decoded):
        raise BadInput(f'{name} is neither Rego with the line "package policy" nor the base64 of such text', _FIX)
    return decoded


def host_data_of(policy: str) -> str:
    """Return the host data of a pod with this policy, in hexadecimal."""
    return hashlib.sha256(policy.encode()).hexdigest()


def encoded(policy: str) -> str:
    """Return the value of the pod annotation."""
    return base64.b64encode(policy.encode()).decode()
