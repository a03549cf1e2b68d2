"""Records what the API server reports about one network: every version of the CCFNetwork, and every pod."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from integration.world.api import Api, Raw

PATIENCE = 90.0


@dataclass
class NetworkWatch:
    """The history that the watches have delivered. Use `until` to wait for a condition."""

    api: Api
    namespace: str
    name: str
    versions: list[Raw] = field(default_factory=list)
    gone: bool = False
    pods: dict[str, Raw] = field(default_factory=dict)
    """The last seen state of each existing pod, by name."""
    pod_uids: dict[str, set[str]] = field(default_factory=dict)
    """Every UID that a name ever had."""
    _news: asyncio.Condition = field(default_factory=asyncio.Condition)

    async def follow(self) -> None:
        """Follow the network and its pods until the task is cancelled."""
        await asyncio.gather(self._follow_network(), self._follow_pods())

    @property
    def status(self) -> Raw:
        """The status as last seen."""
        status: Raw = (self.versions[-1].get("status") or {}) if self.versions else {}
        return status

    @property
    def attempt(self) -> Raw:
        """The current recovery attempt, or an empty dict if there is none."""
        attempt: Raw = self.status.get("attempt") or {}
        return attempt

    def statuses(self) -> list[Raw]:
        """Return every status that was seen, oldest first."""
        return [version.get("status") or {} for version in self.versions]

    async def until(self, what: str, wanted: Callable[[NetworkWatch], Any], *, within: float = PATIENCE) -> Any:
        """Wait until `wanted` returns a true value, even for a short-lived state, and return that value.

        On a timeout, fail with `what` and a summary of the status.
        """
        began = time.monotonic()
        try:
            async with asyncio.timeout(within), self._news:
                while True:
                    if found := wanted(self):
                        return found
                    await self._news.wait()
        except TimeoutError:
            waited = time.monotonic() - began
            raise AssertionError(f"not seen in {waited:.0f} s: {what}; the status is {self.summary()}") from None

    def summary(self) -> Raw:
        """Return the status without its long fields."""
        status = {key: self.status.get(key) for key in ("phase", "reason", "message", "readyNodes", "quorum")}
        attempt = {key: value for key, value in self.attempt.items() if key not in _LONG}
        attempt["candidates"] = [
            {key: value for key, value in one.items() if key not in _LONG} for one in attempt.get("candidates") or []
        ]
        nodes = [
            {key: one.get(key) for key in ("name", "command", "stop", "ended", "joinedAt", "note")}
            for one in self.status.get("nodes") or []
        ]
        return {**status, "attempt": attempt, "nodes": nodes, "pods": sorted(self.pods)}

    def nodes(self, **wanted: Any) -> list[Raw]:
        """Return the node records that have these field values. None matches a field that is not set."""
        return [
            node
            for node in self.status.get("nodes") or []
            if all(node.get(key) == value for key, value in wanted.items())
        ]

    async def _follow_network(self) -> None:
        async for change in self.api.watch(f"/apis/ccf.dev/v1alpha1/namespaces/{self.namespace}/ccfnetworks"):
            ours = [raw for raw in change.items if raw["metadata"]["name"] == self.name]
            async with self._news:
                if change.kind == "DELETED":
                    self.gone = True
                elif ours and (not self.versions or _version(ours[0]) != _version(self.versions[-1])):
                    self.versions.append(ours[0])
                self._news.notify_all()
            await asyncio.sleep(0)  # Let waiting tasks see this change, because the next one may already have arrived.

    async def _follow_pods(self) -> None:
        async for change in self.api.watch(f"/api/v1/namespaces/{self.namespace}/pods"):
            async with self._news:
                if change.kind == "LISTED":
                    self.pods.clear()
                for raw in change.items:
                    name = raw["metadata"]["name"]
                    self.pod_uids.setdefault(name, set()).add(raw["metadata"]["uid"])
                    if change.kind == "DELETED":
                        self.pods.pop(name, None)
                    else:
                        self.pods[name] = raw
                self._news.notify_all()
            await asyncio.sleep(0)


def _version(raw: Raw) -> str:
    return str(raw["metadata"]["resourceVersion"])


_LONG = (
    "baseCertificate",
    "winner",
    "serviceCertificate",
    "survey",
    "evidence",
    "network",
    "nodeVolumes",
    "configuration",
)
