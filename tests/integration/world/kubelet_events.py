"""Writes Events as a kubelet does: with the core v1 API, and with a patch each time an event repeats."""

import time
from dataclasses import dataclass, field
from datetime import UTC, datetime

from integration.world.api import Api, Raw


@dataclass
class KubeletEvents:
    """Records one kubelet's events for one pod, like client-go's `tools/record`."""

    api: Api
    pod: Raw
    _written: dict[tuple[str, str], Raw] = field(default_factory=dict)

    async def record(self, reason: str, message: str) -> None:
        """Record a Warning event. Raises ApiError or httpx.TransportError."""
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        metadata = self.pod["metadata"]
        path = f"/api/v1/namespaces/{metadata['namespace']}/events"
        known = self._written.get((reason, message))
        if known is not None:
            again = {"count": known["count"] + 1, "lastTimestamp": now}
            self._written[reason, message] = await self.api.patch(f"{path}/{known['metadata']['name']}", again)
            return
        involved = {
            "kind": "Pod",
            "apiVersion": "v1",
            "namespace": metadata["namespace"],
            "name": metadata["name"],
            "uid": metadata["uid"],
            "resourceVersion": metadata["resourceVersion"],
        }
        event = {
            "metadata": {"name": f"{metadata['name']}.{time.time_ns():x}", "namespace": metadata["namespace"]},
            "involvedObject": involved,
            "reason": reason,
            "message": message,
            "source": {"component": "kubelet", "host": "machine"},
            "reportingComponent": "kubelet",
            "reportingInstance": "machine",
            "firstTimestamp": now,
            "lastTimestamp": now,
            "count": 1,
            "type": "Warning",
            "eventTime": None,
        }
        self._written[reason, message] = await self.api.ask("POST", path, event)
