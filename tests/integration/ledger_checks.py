"""Reads the results of scrubbing from a network's status."""

from integration.world.network_watch import NetworkWatch


def verified(watch: NetworkWatch) -> dict[str, int]:
    """Return the seqno up to which each volume's ledger was verified as intact."""
    checks = {one["name"]: one.get("check") or {} for one in watch.status.get("volumes") or []}
    return {name: int(check["upTo"].partition(".")[2]) for name, check in checks.items() if check.get("upTo")}
