"""Versions of CCF that differ, and the interfaces that their nodes are given."""

from __future__ import annotations

from typing import Any

LTS, DEV5, DEV7, FIRST, LATEST = "6.0.28", "7.0.0-dev5", "7.0.0-dev7", "7.0.0", "7.0.24"


def interfaces(host: str, *features: str) -> dict[str, Any]:
    """Joiners meet the primary's interface with these features; the operator's has none."""
    return {
        "rpc_interfaces": {
            "primary": {"bind_address": f"{host}:8080", "enabled_operator_features": list(features)},
            "operator": {"bind_address": f"{host}:8082", "endorsement": {"authority": "Node"}},
        }
    }
