"""Bringing the history of a ledger from one volume to another: `send` in a pod on the first, `receive` on a joiner's.

It is one TLS connection, over which the joiner says what it lacks and files come, each after a line of JSON about it.
Both ends know a token that was made for this joiner alone, and show a MAC of it together with the certificate that the
connection has at its receiving end: so each knows the other, and nobody stands between them.
"""

from __future__ import annotations

import contextlib
import hashlib
import hmac
import json
import os
import socket
import ssl
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import asdict, dataclass, field, replace
from io import BufferedIOBase, BufferedReader
from pathlib import Path

from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_file
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.layout import HISTORY, SNAPSHOTS
from ccf_operator.stage.durable_files import PIECE, copy_stream_unsynced, sync_directory, sync_file
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import held_up_to, ledger_directories, snapshot_directories
from ccf_operator.stage.joining import (
    EVIDENCE,
    PARTIAL,
    HistoryRequest,
    Part,
    files_with_evidence,
    remove_what_is_replaced,
)
from ccf_operator.stage.listening import listen
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import require_room
from ccf_operator.stage.surveying import Say
from ccf_operator.stage.volume_check import check_volume

PATIENCE = 120.0
"""Seconds that a joiner waits for somebody who has what it lacks, without the time that anybody is connected."""
SILENCE = 30.0
"""Seconds without a byte after which a connection is given up."""
_UNSYNCED = 16
"""Files that may have been received before the disk has the first of them."""
_LINE = 4096
_RECEIVER, _SENDER = b"receiver", b"sender"


class TransferFailed(Exception):
    """The other end is not who it should be, or says what cannot be understood."""


@dataclass(frozen=True)
class _Offered:
    """Files, each with the directory of the joiner's generation that it is for, and the bytes that will follow them."""

    files: Sequence[tuple[str, Path]] = ()
    backfilled: int = 0


def _offer(volume: Path, generation: int, request: HistoryRequest) -> _Offered:
    """The newest snapshot that fits, what is missing before it, and what proves it, or the part that is asked for.

    Nothing where it is not all there. Raises OSError.
    """
    from ccf_operator.ccf.ledger.snapshots import chunks_up_to, complete_snapshots

    lineage = recorded_lineage(volume, generation)
    ledger = read_lineage(ledger_directories(volume, lineage))

    def lacking(chunks: Sequence[LedgerFile], proving: Iterable[LedgerFile]) -> list[tuple[str, Path]]:
        before = [(HISTORY, file.path) for file in chunks if (file.last or 0) > request.after]
        return [*before, *((EVIDENCE, file.path) for file in proving)]

    if request.part is Part.CHUNKS:
        chunks = chunks_up_to(ledger.committed, request.least)
        return _Offered(lacking(chunks, files_with_evidence(ledger, request)) if chunks is not None else ())
    for snapshot in complete_snapshots(snapshot_directories(volume, lineage)):
        chunks = chunks_up_to(ledger.committed, snapshot.seqno)
        if snapshot.seqno < request.least:
            break
        is_wanted = request.before == 0 or snapshot.seqno < request.before
        if chunks is not None and is_wanted and _is_readable(snapshot.path):
            if request.part is Part.SNAPSHOT:  # no node starts on a volume that the rest will not fit on
                rest = sum(file.path.stat().st_size for file in chain(ledger.committed))
                return _Offered([(SNAPSHOTS, snapshot.path)], rest)
            later = [file for file in ledger.committed if (file.last or 0) > snapshot.seqno]
            return _Offered([(SNAPSHOTS, snapshot.path), *lacking(chunks, [*later, *ledger.tail])])
    return _Offered()


def _is_readable(snapshot: Path) -> bool:
    """A joiner asks for an older one only after it has received this one: else every sender would fail at it."""
    try:
        with snapshot.open("rb") as file:
            while file.read(PIECE):
                pass
    except OSError:
        return False
    return True


def send(volume: Path, generation: int, token: str, address: tuple[str, int], say: Say) -> None:
    """Send the joiner at this address what it lacks. Raises TransferFailed, OSError."""
    check_volume(volume)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the MAC tells who it is
    with (
        socket.create_connection(address, timeout=SILENCE) as plain,
        context.wrap_socket(plain) as connection,
        connection.makefile("rwb") as stream,
    ):
        certificate = connection.getpeercert(binary_form=True) or b""
        said = _read_line(stream)
        if not _is_mac(said.get("mac"), token, _RECEIVER, certificate):
            raise TransferFailed("whoever listens there does not know the token")
        request = _request(said)
        with contextlib.ExitStack() as opened:
            found, size = _open(volume, generation, request, opened)
            _write_line(stream, {"mac": _mac(token, _SENDER, certificate), "files": len(found), "bytes": size})
            for directory, path, file in found:
                _send_file(stream, directory, path, file, say)
            stream.flush()
            _read_line(stream)


def _request(said: dict[str, object]) -> HistoryRequest:
    """Raises TransferFailed."""
    if (part := said.get("part")) not in list(Part):
        raise TransferFailed(f"{part!r} is no part of a ledger's history")
    after, least, before, evidence = (_number(said, key) for key in ("after", "least", "before", "evidence"))
    return HistoryRequest(after, least, before, Part(str(part)), evidence)


def _open(
    volume: Path, generation: int, request: HistoryRequest, opened: contextlib.ExitStack
) -> tuple[list[tuple[str, Path, BufferedReader | None]], int]:
    """What is offered, with the files opened that the node may give another name meanwhile, and the room it takes."""
    while True:
        offered = _offer(volume, generation, request)
        try:
            found = [
                (directory, path, None if directory == HISTORY else opened.enter_context(path.open("rb")))
                for directory, path in offered.files
            ]
        except FileNotFoundError:
            continue  # it had another name by then
        size = sum(os.stat(path if file is None else file.fileno()).st_size for _, path, file in found)
        return found, size + offered.backfilled


def _send_file(stream: BufferedIOBase, directory: str, path: Path, opened: BufferedReader | None, say: Say) -> None:
    with contextlib.nullcontext(opened) if opened is not None else path.open("rb") as file:
        size = os.fstat(file.fileno()).st_size  # the last one is still being written
        say("sending", directory=directory, file=path.name, size=size)
        _write_line(stream, {"directory": directory, "file": path.name, "size": size})
        while size and (piece := file.read(min(size, PIECE))):
            stream.write(piece)
            size -= len(piece)
    if size:
        raise TransferFailed(f"{path.name} has become shorter")


@dataclass(frozen=True)
class Receiver:
    """The receiving end, on a joiner's volume, at `host:port`; an empty host is every address, port 0 any.

    `ports` has the port once it is listened at, which is said as `listening`.
    """

    host: str
    port: int
    token: str
    say: Say
    reading: Reading
    patience: float = PATIENCE
    ports: list[int] = field(default_factory=list)

    def receive(self, request: HistoryRequest, generation: Path) -> bool:
        """Wait for a sender and write down what it sends; whether it had anything. Raises OSError.

        Whoever connects after a connection has broken sends only what has not arrived yet.
        """
        context = _server_context()
        with listen(self.host, self.port) as listening, self.reading.awaiting_history():
            self.ports.append(listening.getsockname()[1])
            self.say("listening", port=self.ports[-1], after=request.after, least=request.least)
            left = self.patience
            while left > 0:
                listening.settimeout(left)
                since = time.monotonic()
                try:
                    connection, _ = listening.accept()
                except TimeoutError:
                    break
                left -= time.monotonic() - since
                with connection:
                    connection.settimeout(SILENCE)
                    try:
                        return self._receive_from(connection, context, request, generation)
                    except (TransferFailed, ssl.SSLError, ConnectionError, TimeoutError) as error:
                        self.say("not-received", error=str(error) or type(error).__name__)
        return False

    def _receive_from(self, plain: socket.socket, context: _Context, request: HistoryRequest, generation: Path) -> bool:
        request = replace(request, after=held_up_to(generation / HISTORY))
        with context.tls.wrap_socket(plain, server_side=True) as connection, connection.makefile("rwb") as stream:
            _write_line(stream, {"mac": _mac(self.token, _RECEIVER, context.certificate), **asdict(request)})
            said = _read_line(stream)
            if not _is_mac(said.get("mac"), self.token, _SENDER, context.certificate):
                raise TransferFailed("whoever connected does not know the token")
            files, size = _number(said, "files"), _number(said, "bytes")
            remove_what_is_replaced(generation)
            require_room(generation, size)
            self._receive_files(stream, files, generation)
            for name in (HISTORY, SNAPSHOTS, EVIDENCE):
                sync_directory(generation / name)
            _write_line(stream, {"received": files})
            return files > 0

    def _receive_files(self, stream: BufferedIOBase, files: int, generation: Path) -> None:
        """The next ones are received while the disk takes those before."""
        unsynced: deque[Future[None]] = deque()
        with ThreadPoolExecutor(1, thread_name_prefix="sync") as disk:
            for _ in range(files):
                described = _read_line(stream)
                target = _target(generation, described)
                partial = self._receive_file(stream, target, _number(described, "size"))
                unsynced.append(disk.submit(_sync_and_rename, partial, target))
                if len(unsynced) > _UNSYNCED:
                    unsynced.popleft().result()
        for one in unsynced:
            one.result()

    def _receive_file(self, stream: BufferedIOBase, target: Path, size: int) -> Path:
        """Write a file under another name, which is returned: nobody can tell a cut-off one from one that is whole."""
        self.reading.expect(size)
        self.reading.enter(target.name)
        partial = target.with_name(target.name + PARTIAL)
        try:
            if copy_stream_unsynced(stream, size, partial, self.reading.reach) < size:
                raise TransferFailed(f"the connection ended within {target.name}")
        except BaseException:
            partial.unlink(missing_ok=True)
            raise
        return partial


def _sync_and_rename(partial: Path, target: Path) -> None:
    try:
        sync_file(partial)
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


def _target(generation: Path, described: dict[str, object]) -> Path:
    """Where a file belongs. Raises TransferFailed for whatever is no file of a ledger, and no snapshot."""
    from ccf_operator.ccf.ledger.snapshots import snapshot_file

    directory, name = str(described.get("directory")), str(described.get("file"))
    recognise = {HISTORY: ledger_file, EVIDENCE: ledger_file, SNAPSHOTS: snapshot_file}.get(directory)
    if recognise is None or "/" in name or recognise(Path(name)) is None:
        raise TransferFailed(f"{directory[:20]}/{name[:100]} is no file of a ledger")
    return generation / directory / name


@dataclass(frozen=True)
class _Context:
    tls: ssl.SSLContext
    certificate: bytes
    """DER."""


def _server_context() -> _Context:
    from ccf_operator.stage.ephemeral_certificate import ephemeral_certificate

    made = ephemeral_certificate()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with _in_memory(made.pem) as path:
        context.load_cert_chain(path)
    return _Context(context, made.der)


@contextlib.contextmanager
def _in_memory(content: bytes) -> Iterator[str]:
    """A path at which there is this content: the library reads keys from files only, and a key belongs on no disk."""
    descriptor = os.memfd_create("key")
    try:
        os.write(descriptor, content)
        yield f"/proc/self/fd/{descriptor}"
    finally:
        os.close(descriptor)


def _mac(token: str, role: bytes, certificate: bytes) -> str:
    return hmac.new(token.encode(), role + hashlib.sha256(certificate).digest(), "sha256").hexdigest()


def _is_mac(said: object, token: str, role: bytes, certificate: bytes) -> bool:
    return hmac.compare_digest(str(said).encode(errors="replace"), _mac(token, role, certificate).encode())


def _write_line(stream: BufferedIOBase, value: dict[str, object]) -> None:
    stream.write(json.dumps(value).encode() + b"\n")
    stream.flush()


def _read_line(stream: BufferedIOBase) -> dict[str, object]:
    line = stream.readline(_LINE)
    try:
        found = json.loads(line)
    except (ValueError, RecursionError) as error:
        raise TransferFailed(f"the other end said nothing that can be understood: {line[:100]!r}") from error
    if not isinstance(found, dict):
        raise TransferFailed("the other end said nothing that can be understood")
    return found


def _number(said: dict[str, object], key: str) -> int:
    value = said.get(key)
    if type(value) is not int or value < 0:
        raise TransferFailed(f"{key!r} should be a number, is {value!r}")
    return value
