"""The CCF versions that the contract tests compare, and the RPC interfaces of their nodes."""

from typing import Any

LTS, FIRST, LATEST = "6.0.28", "7.0.0", "7.0.34"


def interfaces(host: str, *features: str) -> dict[str, Any]:
    """Enable `features` on the `primary` interface, which joiners use. The `operator` interface has none."""
    return {
        "rpc_interfaces": {
            "primary": {"bind_address": f"{host}:8080", "enabled_operator_features": list(features)},
            "operator": {"bind_address": f"{host}:8082", "endorsement": {"authority": "Node"}},
        }
    }
