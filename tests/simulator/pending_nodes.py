"""A primary removes the rows of Pending nodes that have stopped sending join requests (CCF 7.0.16)."""

from collections.abc import Collection


class PendingNodes:
    """Tracks the last join request of each Pending node. Times are seconds on any monotonic clock."""

    def __init__(self, timeout: float) -> None:
        """`timeout` is in seconds. With 0, nodes never expire."""
        self._timeout = timeout
        self._last_request: dict[str, float] = {}

    def record_request(self, node_id: str, now: float) -> None:
        self._last_request[node_id] = now

    def expired(self, pending: Collection[str], now: float) -> list[str]:
        """Return the `pending` nodes to remove. The timeout of a node that has not been seen before starts now."""
        if not self._timeout:
            return []
        self._last_request = {node_id: self._last_request.get(node_id, now) for node_id in pending}
        return [node_id for node_id, asked in self._last_request.items() if now - asked >= self._timeout]
