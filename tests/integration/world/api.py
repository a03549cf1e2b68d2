"""An API server client with full permissions and watches, for the tests and their simulated kubelets."""

import asyncio
import json
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Mapping
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Self

import httpx

from integration.control_plane import ControlPlane

Raw = dict[str, Any]

PACE = 0.1
"""Seconds between attempts to reach an unavailable API server."""


class ApiError(Exception):
    """The API server returned an error."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(f"{status}: {message}")
        self.status = status


@dataclass(frozen=True)
class Change:
    """A watch event: ADDED, MODIFIED or DELETED. When a watch starts or restarts, LISTED holds all the objects."""

    kind: str
    items: tuple[Raw, ...]


class Api:
    """Sends plain HTTP requests with a timeout of ten seconds."""

    def __init__(self, control_plane: ControlPlane) -> None:
        self._http = httpx.AsyncClient(
            base_url=control_plane.url,
            verify=ssl.create_default_context(cafile=str(control_plane.certificate)),
            headers={"authorization": f"Bearer {control_plane.token}"},
            timeout=10,
            trust_env=False,
        )

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._http.aclose()

    async def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        query: Mapping[str, str] | None = None,
        content_type: str = "application/json",
    ) -> Raw:
        """Send one request. Raises ApiError or httpx.TransportError."""
        content = None if body is None else json.dumps(body).encode()
        answer = await self._http.request(
            method, path, content=content, params=query, headers={"content-type": content_type}
        )
        if answer.status_code >= 400:
            raise ApiError(answer.status_code, answer.text[:500])
        parsed: Raw = answer.json()
        return parsed

    async def get(self, path: str) -> Raw:
        """Get an object. Raises ApiError or httpx.TransportError."""
        return await self.ask("GET", path)

    async def patch(self, path: str, patch: Raw) -> Raw:
        """Apply a merge patch. Raises ApiError or httpx.TransportError."""
        return await self.ask("PATCH", path, patch, content_type="application/merge-patch+json")

    async def request_with_retries(
        self, method: str, path: str, body: Any = None, *, content_type: str = "application/json"
    ) -> None:
        """Retry a request until the API server answers. A 404 or 409 response counts as done."""
        while True:
            try:
                await self.ask(method, path, body, content_type=content_type)
            except httpx.TransportError:
                await asyncio.sleep(PACE)
            except ApiError as error:
                if error.status in (404, 409):
                    return
                if error.status < 500 and error.status != 429:
                    raise
                await asyncio.sleep(PACE)
            else:
                return

    async def gone(self, path: str, *, within: float = 90.0) -> None:
        """Wait until an object no longer exists. Raises TimeoutError."""
        async with asyncio.timeout(within):
            while True:
                try:
                    await self.get(path)
                except ApiError as error:
                    if error.status == 404:
                        return
                    raise
                await asyncio.sleep(PACE)

    async def watch(self, path: str) -> AsyncGenerator[Change]:
        """Yield all changes to a collection indefinitely. After a watch breaks, list the collection again."""
        while True:
            try:
                listed = await self.get(path)
                yield Change("LISTED", tuple(listed["items"]))
                async for change in self.changes(path, listed["metadata"]["resourceVersion"]):
                    yield change
            except httpx.TransportError, ApiError:
                await asyncio.sleep(PACE)

    async def changes(self, path: str, since: str) -> AsyncIterator[Change]:
        """Yield the changes after a resource version until the watch ends. Raises ApiError or httpx.TransportError."""
        query = {"watch": "true", "resourceVersion": since}
        async with self._http.stream("GET", path, params=query, timeout=None) as stream:
            if stream.status_code >= 400:
                raise ApiError(stream.status_code, "watch refused")
            async for line in stream.aiter_lines():
                event = json.loads(line)
                if event["type"] == "ERROR":
                    raise ApiError(int(event["object"].get("code", 500)), "watch ended")
                yield Change(event["type"], (event["object"],))
