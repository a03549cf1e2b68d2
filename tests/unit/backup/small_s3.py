"""An S3 server in memory, on loopback. A test decides which requests it refuses, to model a server's limits."""

import socket
import struct
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

from ccf_operator.contract.backup_order import Location


@dataclass(frozen=True)
class Request:
    method: str
    host: str
    key: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes


Refusal = tuple[int, str] | None
"""A status and an error code. An empty code gives a response that is not from S3."""


@dataclass
class SmallS3:
    """The server ignores `If-None-Match`, `Range` and checksums. It calls `refuse` before it handles a request."""

    endpoint: str = ""
    objects: dict[str, bytes] = field(default_factory=dict)
    written_at: dict[str, datetime] = field(default_factory=dict)
    requests: list[Request] = field(default_factory=list)
    refuse: Callable[[Request], Refusal] = lambda _request: None
    resets: int = 0
    """The number of requests that the server answers with a TCP reset."""
    _parts: dict[str, dict[int, bytes]] = field(default_factory=dict)

    def location(self, **settings) -> Location:
        return Location(**{"prefix": "bank", "bucket": "backups", "endpoint": self.endpoint, **settings})

    def answer(self, request: Request) -> tuple[int, bytes]:
        self.requests.append(request)
        key, refusal = request.key, self.refuse(request)
        if refusal is None and request.method == "GET" and key and key not in self.objects:
            refusal = 404, "NoSuchKey"
        if refusal is not None:
            status, code = refusal
            return status, f"<Error><Code>{code}</Code><Message>No.</Message></Error>".encode() if code else b"No."
        match request.method, "uploadId" in request.query:
            case "GET", _:
                return 200, self.objects[key] if key else self._listing(request.query["prefix"])
            case "POST", False:
                self._parts[key] = {}
                return 200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
            case "PUT", True:
                self._parts[key][int(request.query["partNumber"])] = request.body
            case "POST", True:
                self.store(key, b"".join(part for _, part in sorted(self._parts.pop(key).items())))
                return 200, b"<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>"
            case "PUT", False:
                self.store(key, request.body)
            case "DELETE", is_upload:
                (self._parts if is_upload else self.objects).pop(key, None)
        return 200, b""

    def store(self, key: str, content: bytes) -> None:
        self.objects[key], self.written_at[key] = content, datetime.now(UTC)

    def _listing(self, prefix: str) -> bytes:
        rows = "".join(
            f"<Contents><Key>{key}</Key><Size>{len(content)}</Size>"
            f"<LastModified>{self.written_at[key].isoformat()}</LastModified></Contents>"
            for key, content in sorted(self.objects.items())
            if key.startswith(prefix)
        )
        return f"<ListBucketResult>{rows}</ListBucketResult>".encode()


@contextmanager
def serving_small_s3() -> Iterator[SmallS3]:
    """Start a server with the bucket `backups`. It also answers requests that a client sends to it as to a proxy."""
    s3 = SmallS3()

    class Handler(BaseHTTPRequestHandler):
        def serve(self) -> None:
            url, headers = urlsplit(self.path), {name.lower(): value for name, value in self.headers.items()}
            key = unquote(url.path).removeprefix("/backups").lstrip("/")
            body = self.rfile.read(int(headers.get("content-length", 0)))
            if s3.resets:
                s3.resets -= 1
                self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                self.connection.close()
                return
            query = dict(parse_qsl(url.query, keep_blank_values=True))
            status, answer = s3.answer(Request(self.command, headers["host"], key, query, headers, body))
            self.send_response(status)
            self.send_header("etag", '"1"')
            self.send_header("content-length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_PUT = do_POST = do_DELETE = serve

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        s3.endpoint = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield s3
        finally:
            server.shutdown()


def mounted_keys(directory: Path) -> Path:
    """Return a directory with credentials, which the server does not check."""
    (keys := directory / "keys").mkdir(exist_ok=True)
    (keys / "AWS_ACCESS_KEY_ID").write_text("a-key")
    (keys / "AWS_SECRET_ACCESS_KEY").write_text("a-secret")
    return keys
