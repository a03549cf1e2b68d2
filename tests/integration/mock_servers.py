"""Small HTTP servers on loopback: one that answers with a function, and a forward proxy."""

import base64
import http.client
import select
import socket
import ssl
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    headers: Message
    body: bytes


Response = tuple[int, Mapping[str, str], bytes]
"""The status, the headers and the body."""


@contextmanager
def serving(
    answer: Callable[[Request], Response],
    tls: ssl.SSLContext | None = None,
    host: str = "127.0.0.1",
    tunnel: Callable[[socket.socket, str], None] | None = None,
) -> Iterator[str]:
    """Answer each request with `answer`, and yield the server's URL. `tunnel` takes over after an accepted CONNECT."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def _answer(self) -> None:
            received = self.rfile.read(int(self.headers.get("content-length") or 0))
            status, headers, body = answer(Request(self.command, self.path, self.headers, received))
            with suppress(OSError):
                self.send_response_only(status)
                for name, value in headers.items():
                    if name.lower() not in ("content-length", "connection", "transfer-encoding"):
                        self.send_header(name, value)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
                if tunnel is not None and (self.command, status) == ("CONNECT", 200):
                    self.close_connection = True
                    tunnel(self.connection, self.path)

        do_GET = do_PUT = do_POST = do_DELETE = do_CONNECT = _answer

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer((host, 0), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://{host}:{server.server_port}"
        finally:
            server.shutdown()


@dataclass
class ForwardProxy:
    """`targets` has the host and port of each request. If `login` is set, the proxy requires that `user:password`."""

    url: str = ""
    login: str | None = None
    targets: list[str] = field(default_factory=list)


@contextmanager
def forward_proxy(*servers: str) -> Iterator[ForwardProxy]:
    """Run a proxy that forwards requests only to the servers with these URLs."""
    proxy, allowed = ForwardProxy(), {urlsplit(url).netloc for url in servers}

    def answer(request: Request) -> Response:
        target = request.path if request.method == "CONNECT" else urlsplit(request.path).netloc
        proxy.targets.append(target)
        expected = f"Basic {base64.b64encode(proxy.login.encode()).decode()}" if proxy.login else None
        if request.headers.get("proxy-authorization") != expected:
            return 407, {"proxy-authenticate": "Basic"}, b""
        if target not in allowed:
            return 403, {}, b""
        if request.method == "CONNECT":
            return 200, {}, b""
        headers = {name: value for name, value in request.headers.items() if name.lower() != "proxy-authorization"}
        with closing(http.client.HTTPConnection(target)) as server:
            server.request(request.method, request.path.removeprefix(f"http://{target}"), request.body, headers)
            response = server.getresponse()
            return response.status, dict(response.getheaders()), response.read()

    with serving(answer, tunnel=_tunnel) as proxy.url:
        yield proxy


def _tunnel(client: socket.socket, target: str) -> None:
    host, _, port = target.rpartition(":")
    with socket.create_connection((host, int(port))) as server:
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (received := source.recv(1 << 16)):
                    return
                (server if source is client else client).sendall(received)
