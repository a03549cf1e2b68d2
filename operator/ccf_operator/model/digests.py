"""Computes short digests of JSON values, for use in comparisons and object names."""

from __future__ import annotations

import hashlib
import json


def digest(value: object, length: int = 16) -> str:
    """Return the first `length` hex digits of the SHA-256 of a value's JSON. The order of keys does not matter."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:length]
