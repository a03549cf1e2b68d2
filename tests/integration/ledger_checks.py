"""What the status says that scrubbing has found."""

from __future__ import annotations

from integration.world.network_watch import NetworkWatch


def verified(watch: NetworkWatch) -> dict[str, int]:
    """Up to which entry the ledger on each volume was found whole."""
    checks = {one["name"]: one.get("check") or {} for one in watch.status.get("volumes") or []}
    return {name: int(check["upTo"].partition(".")[2]) for name, check in checks.items() if check.get("upTo")}
