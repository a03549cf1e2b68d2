"""Transfers ledger history between volumes, from a sender pod (`send`) to a joiner (`Receiver`).

The transfer uses one TLS connection. The joiner sends its request, and the sender sends each file after a line of JSON
that describes it. Both sides know a token that is unique to this joiner, and exchange MACs of the receiver's
certificate with the token as the key. This authenticates both sides and prevents a man-in-the-middle attack.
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
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field, replace
from io import BufferedIOBase, FileIO
from pathlib import Path
lazy from concurrent.futures import Future, ThreadPoolExecutor

from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_file
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.layout import HISTORY, SNAPSHOTS
from ccf_operator.runtime.disk_sync import sync_directory, sync_file
from ccf_operator.runtime.json_log import Say
from ccf_operator.runtime.memory_file import memory_file
from ccf_operator.stage.dialing import ADMISSION_SECONDS, dial
from ccf_operator.stage.durable_files import PIECE, copy_stream_unsynced
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import last_contiguous_seqno, ledger_directories, snapshot_directories
from ccf_operator.stage.joining import (
    EVIDENCE,
    PARTIAL,
    HistoryRequest,
    Part,
    files_with_evidence,
    remove_transfer_leftovers,
)
from ccf_operator.stage.listening import listen
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import require_room
from ccf_operator.stage.volume_check import check_volume
lazy from ccf_operator.ccf.ledger.snapshots import chunks_up_to, complete_snapshots, is_ignored, snapshot_file
lazy from ccf_operator.stage.ephemeral_certificate import ephemeral_certificate

PATIENCE = 120.0
"""The time in seconds that a joiner waits for a sender, excluding the time that a sender is connected."""
IDLE_TIMEOUT = 30.0
"""The time in seconds without data after which a connection is closed."""
LISTING_TIMEOUT = 120.0
"""The same while the peer may be listing a long ledger."""
_UNSYNCED = 16
"""The maximum number of received files that can be waiting to be synced to disk."""
_LINE = 4096
_RECEIVER, _SENDER = b"receiver", b"sender"


class TransferFailed(Exception):
    """The peer failed authentication or sent invalid data."""


@dataclass(frozen=True)
class _Offered:
    """The files to send, each with its target directory, and the number of bytes that a backfill adds later."""

    files: Sequence[tuple[str, str]] = ()
    backfilled: int = 0


def _offer(volume: Path, generation: int, request: HistoryRequest) -> _Offered:
    """Select the files on this volume that answer a joiner's request.

    A complete answer has three parts: the newest suitable snapshot, the ledger files up to it that the joiner lacks,
    and the later files that verify the snapshot. `request.part` can limit the answer to the snapshot or to the ledger
    files. The result is empty if the volume lacks a suitable snapshot or any file before it. Raises OSError.
    """
    lineage = recorded_lineage(volume, generation)
    ledger = read_lineage(ledger_directories(volume, lineage))

    def missing_files(chunks: Sequence[LedgerFile], proving: Iterable[LedgerFile]) -> list[tuple[str, str]]:
        before = [(HISTORY, file.location) for file in chunks if (file.last or 0) > request.after]
        return [*before, *((EVIDENCE, file.location) for file in proving)]

    if request.part is Part.CHUNKS:
        chunks = chunks_up_to(ledger.committed, request.least)
        return _Offered(missing_files(chunks, files_with_evidence(ledger, request)) if chunks is not None else ())
    for snapshot in complete_snapshots(snapshot_directories(volume, lineage)):
        chunks = chunks_up_to(ledger.committed, snapshot.seqno)
        if snapshot.seqno < request.least:
            break
        if is_ignored(snapshot, cose_only=request.cose_only):
            continue
        is_wanted = request.before == 0 or snapshot.seqno < request.before
        if chunks is not None and is_wanted and _is_readable(snapshot.path):
            if request.part is Part.SNAPSHOT:
                # Include the backfill size, so that no node starts on a volume that is too small.
                rest = sum(file.stat().st_size for file in chain(ledger.committed))
                return _Offered([(SNAPSHOTS, str(snapshot.path))], rest)
            later = _lacked_after(snapshot.seqno, ledger.committed, request.after)
            return _Offered([(SNAPSHOTS, str(snapshot.path)), *missing_files(chunks, [*later, *ledger.tail])])
    return _Offered()


def _lacked_after(snapshot: int, files: Sequence[LedgerFile], held: int) -> list[LedgerFile]:
    """Return the files after a snapshot. Omit those up to the seqno `held` if the joiner's files end where one does."""
    after = max(snapshot, held) if any(file.last == held for file in files) else snapshot
    return [file for file in files if (file.last or 0) > after]


def _is_readable(snapshot: Path) -> bool:
    """Return whether a snapshot can be read completely.

    A joiner requests an older snapshot only after it receives this one, so an unreadable one would fail every transfer.
    """
    try:
        with snapshot.open("rb") as file:
            while file.read(PIECE):
                pass
    except OSError:
        return False
    return True


def send(volume: Path, generation: int, token: str, address: tuple[str, int], say: Say) -> None:
    """Send the joiner at this address the files that it lacks. Raises TransferFailed or OSError."""
    check_volume(volume)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the MAC authenticates the peer
    with (
        dial(address, timeout=IDLE_TIMEOUT, retry_for=ADMISSION_SECONDS) as plain,
        context.wrap_socket(plain) as connection,
        connection.makefile("rwb") as stream,
    ):
        connection.settimeout(LISTING_TIMEOUT)
        certificate = connection.getpeercert(binary_form=True) or b""
        message = _read_line(stream)
        if not _is_mac(message.get("mac"), token, _RECEIVER, certificate):
            raise TransferFailed("The receiver does not know the token for this transfer.")
        request = _request(message)
        with contextlib.ExitStack() as opened:
            found, size = _open(volume, generation, request, opened)
            _write_line(stream, {"mac": _mac(token, _SENDER, certificate), "files": len(found), "bytes": size})
            for directory, path, file in found:
                _send_file(stream, directory, Path(path), file, say)
            stream.flush()
            _read_line(stream)


def _request(message: dict[str, object]) -> HistoryRequest:
    """Parse a receiver's request. Raises TransferFailed."""
    if (part := message.get("part")) not in list(Part):
        raise TransferFailed(f"The receiver requested an unknown part of the ledger history: {part!r}")
    after, least, before, evidence = (_number(message, key) for key in ("after", "least", "before", "evidence"))
    return HistoryRequest(after, least, before, Part(str(part)), evidence, cose_only=message.get("cose_only") is True)


def _open(
    volume: Path, generation: int, request: HistoryRequest, opened: contextlib.ExitStack
) -> tuple[list[tuple[str, str, FileIO | None]], int]:
    """Return the files to send, and the disk space in bytes that the joiner needs.

    Each file is a tuple of its target directory, its path and an open file or None. The running node can rename or
    remove snapshots and uncommitted files, so those are opened now, and `opened` closes them.
    """

    def held_open(directory: str, path: str) -> FileIO | None:
        is_stable = directory != SNAPSHOTS and path.endswith(".committed")
        return None if is_stable else opened.enter_context(FileIO(path))

    while True:
        offered = _offer(volume, generation, request)
        try:
            found = [(directory, path, held_open(directory, path)) for directory, path in offered.files]
        except FileNotFoundError:
            continue  # the node renamed the file in the meantime
        size = sum(os.stat(path if file is None else file.fileno()).st_size for _, path, file in found)
        return found, size + offered.backfilled


def _send_file(stream: BufferedIOBase, directory: str, path: Path, opened: FileIO | None, say: Say) -> None:
    with opened or FileIO(path) as file:
        size = os.fstat(file.fileno()).st_size  # the node may still append to its newest file
        say("sending", directory=directory, file=path.name, size=size)
        _write_line(stream, {"directory": directory, "file": path.name, "size": size})
        while size and (piece := file.read(min(size, PIECE))):
            stream.write(piece)
            size -= len(piece)
    if size:
        raise TransferFailed(f"{path.name} became shorter during the transfer.")


@dataclass(frozen=True)
class Receiver:
    """Receives files onto a joiner's volume at `host:port`. An empty host means all addresses, and port 0 any port.

    When it starts to listen, it appends the port to `ports` and logs the `listening` event.
    """

    host: str
    port: int
    token: str
    say: Say
    reading: Reading
    patience: float = PATIENCE
    ports: list[int] = field(default_factory=list)

    def receive(self, request: HistoryRequest, generation: Path) -> bool:
        """Wait for a sender, store its files, and return whether it sent any. Raises OSError.

        After a broken connection, the next sender sends only the files that have not arrived yet.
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
                    connection.settimeout(IDLE_TIMEOUT)
                    try:
                        return self._receive_from(connection, context, request, generation)
                    except (TransferFailed, ssl.SSLError, ConnectionError, TimeoutError) as error:
                        self.say("not-received", error=str(error) or type(error).__name__)
        self.reading.has_missed_sender = True
        return False

    def _receive_from(self, plain: socket.socket, context: _Context, request: HistoryRequest, generation: Path) -> bool:
        with context.tls.wrap_socket(plain, server_side=True) as connection, connection.makefile("rwb") as stream:
            request = replace(request, after=last_contiguous_seqno(generation / HISTORY))
            _write_line(stream, {"mac": _mac(self.token, _RECEIVER, context.certificate), **asdict(request)})
            connection.settimeout(LISTING_TIMEOUT)
            message = _read_line(stream)
            connection.settimeout(IDLE_TIMEOUT)
            if not _is_mac(message.get("mac"), self.token, _SENDER, context.certificate):
                raise TransferFailed("The sender does not know the token for this transfer.")
            files, size = _number(message, "files"), _number(message, "bytes")
            remove_transfer_leftovers(generation)
            require_room(generation, size)
            self._receive_files(stream, files, generation)
            for name in (HISTORY, SNAPSHOTS, EVIDENCE):
                sync_directory(generation / name)
            _write_line(stream, {"received": files})
            return files > 0

    def _receive_files(self, stream: BufferedIOBase, files: int, generation: Path) -> None:
        """Receive the files while a background thread syncs the earlier ones to disk."""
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
        """Write the next `size` bytes of the stream to a temporary file next to `target`, and return that file's path.

        The caller renames the file after it is synced. Under its final name, a truncated file could be mistaken for a
        complete one.
        """
        self.reading.expect(size)
        self.reading.enter(target.name)
        partial = target.with_name(target.name + PARTIAL)
        try:
            if copy_stream_unsynced(stream, size, partial, self.reading.reach) < size:
                raise TransferFailed(f"The connection closed during the transfer of {target.name}.")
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
    """Return the destination of a file. Raises TransferFailed unless it is a ledger file or a snapshot."""
    directory, name = str(described.get("directory")), str(described.get("file"))
    recognise = {HISTORY: ledger_file, EVIDENCE: ledger_file, SNAPSHOTS: snapshot_file}.get(directory)
    if recognise is None or "/" in name or recognise(Path(name)) is None:
        raise TransferFailed(f"{directory[:20]}/{name[:100]} is not a ledger file or a snapshot.")
    return generation / directory / name


@dataclass(frozen=True)
class _Context:
    tls: ssl.SSLContext
    certificate: bytes
    """The certificate in DER format."""


def _server_context() -> _Context:
    made = ephemeral_certificate()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with memory_file(made.pem) as path:
        context.load_cert_chain(path)
    return _Context(context, made.der)


def _mac(token: str, role: bytes, certificate: bytes) -> str:
    return hmac.new(token.encode(), role + hashlib.sha256(certificate).digest(), "sha256").hexdigest()


def _is_mac(message: object, token: str, role: bytes, certificate: bytes) -> bool:
    return hmac.compare_digest(str(message).encode(errors="replace"), _mac(token, role, certificate).encode())


def _write_line(stream: BufferedIOBase, value: dict[str, object]) -> None:
    stream.write(json.dumps(value).encode() + b"\n")
    stream.flush()


def _read_line(stream: BufferedIOBase) -> dict[str, object]:
    line = stream.readline(_LINE)
    try:
        found = json.loads(line)
    except (ValueError, RecursionError) as error:
        raise TransferFailed(f"The peer sent invalid JSON: {line[:100]!r}") from error
    if not isinstance(found, dict):
        raise TransferFailed("The peer sent a JSON value that is not an object.")
    return found


def _number(message: dict[str, object], key: str) -> int:
    value = message.get(key)
    if type(value) is not int or value < 0:
        raise TransferFailed(f"The peer sent {value!r} for {key!r}, which must be a non-negative integer.")
    return value
