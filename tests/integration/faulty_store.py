"""A proxy between the backup program and a real S3 server. It forwards every request unless a test injects a fault."""

import http.client
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Broken(Exception):
    """`before` raises this to close the connection without a response."""


@dataclass(frozen=True)
class Refusal(Exception):
    """`before` raises this to respond with an S3 error."""

    status: int
    code: str


@dataclass
class FaultyStore:
    """`before` receives the method and path of each request. `stored` lists the paths of the uploaded files."""

    endpoint: str
    before: Callable[[str, str], None] = lambda _method, _path: None
    stored: list[str] = field(default_factory=list)
    released: threading.Event = field(default_factory=threading.Event)

    def hang(self, _method: str = "", _path: str = "") -> None:
        """Do not respond until the test ends."""
        self.released.wait()
        raise Broken

    def after_files(self, number: int, trouble: Callable[[str, str], None]) -> None:
        """Let `number` file uploads through, then call `trouble` for every request."""
        lock, passed = threading.Lock(), 0

        def before(method: str, path: str) -> None:
            nonlocal passed
            with lock:
                passes = passed < number
                passed += passes and method == "PUT" and "/files/" in path
            if not passes:
                trouble(method, path)

        self.before = before


def refuse(status: int, code: str) -> Callable[[str, str], None]:
    """Return a `before` hook that responds with this error."""

    def before(_method: str, _path: str) -> None:
        raise Refusal(status, code)

    return before


def cut(_method: str, _path: str) -> None:
    """Break the connection."""
    raise Broken


@contextmanager
def faulty(bucket: str) -> Iterator[FaultyStore]:
    """Run a proxy to the S3 server at the URL `bucket`."""
    store = FaultyStore("")
    server = ThreadingHTTPServer(("127.0.0.1", 0), _handler(store, bucket.removeprefix("http://")))
    store.endpoint = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield store
    finally:
        store.released.set()
        server.shutdown()
        server.server_close()


def _handler(store: FaultyStore, address: str) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def _forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length") or 0))
            try:
                store.before(self.command, self.path)
            except Broken:
                self.close_connection = True
                return
            except Refusal as refusal:
                self._answer(refusal.status, {}, f"<Error><Code>{refusal.code}</Code></Error>".encode())
                return
            server = http.client.HTTPConnection(address)
            # Forward the request unchanged, because the signature covers the Host header.
            server.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for name, value in self.headers.items():
                server.putheader(name, value)
            server.endheaders(body)
            answer = server.getresponse()
            if self.command == "PUT" and "/files/" in self.path and answer.status == 200:
                store.stored.append(self.path)
            kept = {name: value for name, value in answer.getheaders() if name.lower() not in _OF_THE_CONNECTION}
            self._answer(answer.status, kept, answer.read())
            server.close()

        do_GET = do_PUT = do_POST = do_DELETE = do_HEAD = _forward

        def _answer(self, status: int, headers: dict[str, str], body: bytes) -> None:
            with suppress(OSError):  # the client may have disconnected
                self.send_response_only(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    return Handler


_OF_THE_CONNECTION = frozenset({"content-length", "connection", "transfer-encoding"})
