"""Chooses the IP address at which a pod is reached."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def pod_address(status: Mapping[str, Any]) -> str | None:
    """Return the address from a pod's status. IPv4 is preferred, because CCF listens only on IPv4 (CCF facts §13)."""
    every = [one.get("ip") for one in status.get("podIPs") or []] or [status.get("podIP")]
    known = [str(one) for one in every if one]
    return next((one for one in known if ":" not in one), known[0] if known else None)
