"""A proxy between one operator and the API server. It forwards every request unless a test's hook intervenes."""

import asyncio
import json
import ssl
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
from aiohttp import web

from integration.control_plane import ControlPlane

READING = frozenset({"GET", "HEAD"})
_FORWARDED_HEADERS = ("authorization", "accept", "content-type", "user-agent")


@dataclass
class Call:
    """One request from the operator, and its response after it arrives."""

    method: str
    path: str
    query: dict[str, str]
    body: bytes
    status: int = 0
    answer: bytes = b""
    expired: bool = False
    """For a watch, whether the API server reported that its resource version is too old (410)."""

    @property
    def watches(self) -> bool:
        return self.query.get("watch") == "true"

    @property
    def writes(self) -> bool:
        return self.method not in READING

    @property
    def json(self) -> Any:
        """The parsed request body."""
        return json.loads(self.body)

    def __str__(self) -> str:
        return f"{self.method} {self.path}"


class Severed(Exception):
    """A hook raises this to break the connection, so the operator never learns the result of its request."""


class Refused(Exception):
    """A hook raises this to answer the operator with `status`."""

    def __init__(self, status: int) -> None:
        super().__init__(f"status {status}")
        self.status = status


Hook = Callable[[Call], Awaitable[None]]


async def nothing(_: Call) -> None:
    """The default hook, which lets the request through."""


@dataclass
class ApiProxy:
    """An HTTP proxy on loopback.

    `before` runs before it forwards a request, and `after` before it returns a response.
    """

    control_plane: ControlPlane
    before: Hook = nothing
    after: Hook = nothing
    calls: list[Call] = field(default_factory=list)
    """All requests, watches included, in the order of their arrival."""
    _heard: asyncio.Condition = field(default_factory=asyncio.Condition)
    _open: list[web.Request] = field(default_factory=list)
    _dead: bool = False
    _abandoned: int = 0
    _under_way: set[asyncio.Task[web.StreamResponse]] = field(default_factory=set)
    """Writes that are still in progress although the operator stopped waiting for them."""

    async def start(self) -> str:
        """Start listening, and return the URL."""
        tls = ssl.create_default_context(cafile=str(self.control_plane.certificate))
        self._http = aiohttp.ClientSession(
            self.control_plane.url,
            connector=aiohttp.TCPConnector(ssl=tls, limit=0),
            timeout=aiohttp.ClientTimeout(total=None),
            auto_decompress=False,
        )
        application = web.Application(client_max_size=64 * 1024 * 1024)
        application.router.add_route("*", "/{path:.*}", self._handle)
        self._runner = web.AppRunner(application, access_log=None, shutdown_timeout=0.1, handler_cancellation=True)
        await self._runner.setup()
        site = web.TCPSite(self._runner, "127.0.0.1", 0)
        await site.start()
        host, port = self._runner.addresses[0][:2]
        return f"http://{host}:{port}"

    async def close(self) -> None:
        """Stop listening. It is safe to call this twice."""
        self.sever()
        for late in self._under_way:
            late.cancel()
        await asyncio.gather(*self._under_way, return_exceptions=True)
        await self._runner.cleanup()
        await self._http.close()

    def sever(self) -> None:
        """Break all connections permanently, so that the operator appears to be dead."""
        self._dead = True
        self._break(lambda _: True)

    def break_watches(self) -> int:
        """Break every open watch in the middle of its stream, and return how many there were."""
        return self._break(lambda request: request.query.get("watch") == "true")

    async def until(self, wanted: Callable[[Call], bool], *, within: float = 60.0) -> Call:
        """Return the first answered request that matches `wanted`, including past requests. Wait if there is none."""
        async with asyncio.timeout(within), self._heard:
            while True:
                for call in self.calls:
                    if call.status and wanted(call):
                        return call
                await self._heard.wait()

    @property
    def abandoned_count(self) -> int:
        """The number of requests that the operator abandoned before their responses arrived."""
        return self._abandoned

    async def abandoned(self, *, within: float = 60.0) -> None:
        """Wait until the operator next abandons a request."""
        before = self._abandoned
        async with asyncio.timeout(within), self._heard:
            await self._heard.wait_for(lambda: self._abandoned > before)

    def _break(self, which: Callable[[web.Request], bool]) -> int:
        broken = [request for request in self._open if which(request)]
        for request in broken:
            _abort(request)
        return len(broken)

    async def _handle(self, request: web.Request) -> web.StreamResponse:
        if self._dead:
            _abort(request)
            return web.Response(status=503)
        call = Call(request.method, request.path, dict(request.query), await request.read())
        self.calls.append(call)
        self._open.append(request)
        serving = asyncio.create_task(self._serve(call, request))
        try:
            # A write that was sent still arrives, even if its sender stops waiting for the response.
            return await (asyncio.shield(serving) if call.writes else serving)
        except asyncio.CancelledError:
            self._under_way.add(serving)
            serving.add_done_callback(self._under_way.discard)
            if not call.watches:  # kopf closes a watch that has been idle for long, and opens another
                self._abandoned += 1
            async with self._heard:
                self._heard.notify_all()
            raise
        finally:
            self._open.remove(request)

    async def _serve(self, call: Call, request: web.Request) -> web.StreamResponse:
        try:
            await self.before(call)
            if self._dead:
                raise Severed
            return await self._forward(call, request)
        except Refused as refused:
            call.status = refused.status
            return web.Response(status=refused.status)
        except Severed, aiohttp.ClientError, OSError:
            _abort(request)
            return web.Response(status=503)

    async def _forward(self, call: Call, request: web.Request) -> web.StreamResponse:
        headers = {name: request.headers[name] for name in _FORWARDED_HEADERS if name in request.headers}
        headers["accept-encoding"] = "identity"  # The API server would otherwise compress long lists.
        async with self._http.request(call.method, request.rel_url, data=call.body or None, headers=headers) as answer:
            content_type = answer.headers.get("content-type", "application/json")
            if call.watches:
                stream = web.StreamResponse(status=answer.status, headers={"content-type": content_type})
                await stream.prepare(request)
                await self._answered(call, answer.status)
                async for piece in answer.content.iter_any():
                    call.expired = call.expired or (b'"ERROR"' in piece and b"410" in piece)
                    await stream.write(piece)
                return stream
            call.answer = await answer.read()
            call.status = answer.status
            await self.after(call)
            if self._dead:
                raise Severed
            await self._answered(call, answer.status)
            return web.Response(status=answer.status, body=call.answer, headers={"content-type": content_type})

    async def _answered(self, call: Call, status: int) -> None:
        call.status = status
        async with self._heard:
            self._heard.notify_all()


def kubeconfig(path: Path, url: str, token: str) -> Path:
    """Write a kubeconfig that points to the proxy."""
    path.write_text(
        json.dumps(
            {
                "apiVersion": "v1",
                "kind": "Config",
                "current-context": "test",
                "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
                "clusters": [{"name": "test", "cluster": {"server": url}}],
                "users": [{"name": "test", "user": {"token": token}}],
            }
        )
    )
    path.chmod(0o600)
    return path


def _abort(request: web.Request) -> None:
    if request.transport is not None:
        request.transport.abort()
