"""The parsers that `make fuzz` exercises, with their seed inputs.

A target takes any bytes and a scratch directory. It returns whether the parser accepted the input, and catches only the
errors that the parser documents, so any other exception is a finding.
"""

import asyncio
import base64
import io
import json
from collections.abc import Callable, Coroutine, Iterator
from contextlib import closing, suppress
from functools import cache
from hashlib import sha256
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple
from unittest.mock import patch

import cbor2
import httpx

from ccf_operator.backup import manifest
from ccf_operator.ccf.governance import cose, parsing
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.http import CONNECTION_FAILURES, Response, read_response
from ccf_operator.ccf.ledger import checkpoints
from ccf_operator.ccf.ledger.receipts import BadReceipt, verify_receipt
from ccf_operator.ccf.ledger.service_signatures import endorsed_key, parse_service_signature
from ccf_operator.ccf.ledger.signatures import BadSignature
from ccf_operator.ccf.ledger.snapshots import SnapshotFile, is_signed_by_service, snapshot_file
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.ccf.node_client import read_answer
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.inputs.limits import NODE_ANSWER
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.stage.node_files import BRIEF, FileUnavailable, NodeFiles
from simulator.merkle import SignMode
from support.backups.copies import chunk, copy, order, store_in, written_on
from support.ledgers.written_service import WrittenService, endorsement
from support.recorded_node import RECORDINGS

REAL = Path(__file__).parents[1] / "fixtures" / "ccf" / "ledgers" / "damaged"
SERVICE = (REAL / "previous_service_cert.pem").read_text()
STATE = (5 << 16 | 1).to_bytes(8, "little") + b"state"
CLAIMS = sha256(STATE).digest()
NODE_PATHS = [
    f"/node/{name}"
    for name in (
        *("state", "network", "consensus", "commit", "version", "ready/app"),
        *("network/nodes", "network/removable_nodes", "service/previous_identity"),
    )
]
GOVERNANCE_PARSERS = {
    "/gov/service/members": parsing.parse_members,
    "/gov/service/info": parsing.parse_service_info,
    "/gov/members/proposals": parsing.parse_proposals,
    "/gov/members/proposals/1/actions": parsing.parse_actions,
}


class Target(NamedTuple):
    run: Callable[[bytes, Path], bool]
    seeds: Callable[[Path], Iterator[bytes]]


def read_ledger(data: bytes, scratch: Path) -> bool:
    (scratch / "ledger_1").write_bytes(data)
    found = survey([scratch])
    return found.sound and found.last_signed is not None


def ledger_seeds(scratch: Path) -> Iterator[bytes]:
    for mode in SignMode:
        for complete in (True, False):
            directory = scratch / f"{mode.name}-{complete}"
            with closing(WrittenService(directory, sign_mode=mode)) as service:
                service.create()
                service.open()
                service.write_transactions(2)
                service.set_node_statuses({"other": "Pending", "gone": None})
                evidence = {bytes(8): b'{"version": 1, "hash": "00"}'}
                service.write({"public:app": {b"k": b"v"}, "public:ccf.internal.snapshot_evidence": evidence})
                service.sign(end_chunk=complete)
            yield next(directory.iterdir()).read_bytes()


def read_snapshot(data: bytes, scratch: Path) -> bool:
    (scratch / "snapshot").write_bytes(data)
    return is_signed_by_service(SnapshotFile(scratch / "snapshot", 1, 2), SERVICE)


def snapshot_seeds(_scratch: Path) -> Iterator[bytes]:
    real = (REAL / "snapshots-of-intact" / "snapshot_42_45.committed").read_bytes()
    yield real
    yield STATE + real[8 + int.from_bytes(real[2:8], "little") :]
    yield STATE + _cose_receipt()


def _cose_receipt() -> bytes:
    proof = cbor2.dumps({1: [bytes(32), f"ce:2.174:{'5e' * 32}", CLAIMS], 2: [[True, bytes(32)], [False, bytes(32)]]})
    protected = cbor2.dumps({1: -35, 4: b"key", 395: 2, 15: {6: 1}, "ccf.v1": {"txid": "2.176"}})
    return cbor2.dumps(cbor2.CBORTag(18, [protected, {396: {-1: [proof]}}, None, bytes(96)]))


def read_cose(data: bytes, _scratch: Path) -> bool:
    encoded = base64.b64encode(data)
    with suppress(BadReceipt):
        verify_receipt(data, CLAIMS, None)
    with suppress(BadSignature):
        parse_service_signature(b'"%s"' % encoded)
    with suppress(BadSignature):
        endorsed_key(b'{"endorsement": "%s"}' % encoded, SERVICE)
    with suppress(ValueError):
        return bool(cose.read_sign1(data))
    return False


def cose_seeds(scratch: Path) -> Iterator[bytes]:
    yield _cose_receipt()
    with closing(WrittenService(scratch / "ledger")) as service:
        key = service.signer.service_key
    yield base64.b64decode(json.loads(endorsement(key, key.public_key()))["endorsement"])


def read_http(data: bytes, _scratch: Path) -> bool:
    """Give the bytes to every client of a node. A fuzzer rarely keeps a length right, so they are also a bare body."""
    _read_as_stage(data)
    answer = Response(200 if len(data) % 4 else 400, data)
    with suppress(Unreadable, *CONNECTION_FAILURES):
        reader = asyncio.StreamReader(loop=SimpleNamespace(get_debug=lambda: False))
        reader.feed_data(data)
        reader.feed_eof()
        answer = _finish(read_response(reader, NODE_ANSWER))
    accepted = [not read_answer(path, answer, {}).problem for path in NODE_PATHS]
    with suppress(GovernanceError, Unreadable):
        _ANSWERS[:] = [httpx.Response(answer.status, content=answer.text)]
        body = _finish(_governance_client().get("/gov/service/info"))
        for parse in GOVERNANCE_PARSERS.values():
            with suppress(Unreadable):
                accepted.append(parse(body) is not None)
    return sum(accepted) > 1  # a readiness check accepts any body


_ANSWERS: list[httpx.Response] = []


@cache
def _governance_client() -> GovernanceClient:
    return GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(lambda _request: _ANSWERS[0]))


def _read_as_stage(data: bytes) -> None:
    """Ask `NodeFiles` each of its questions over a connection that exists only in memory."""

    class Connection(io.BytesIO):
        setsockopt = settimeout = sendall = lambda *_arguments: None

        def makefile(self, _mode: str) -> io.BytesIO:
            return io.BytesIO(data)

    if not data.startswith(b"HTTP/"):
        return
    with (
        patch("socket.create_connection", lambda *_arguments: Connection()),
        patch("ssl.SSLContext.wrap_socket", lambda _context, plain: plain),
    ):
        node = _node_files()
        with suppress(FileUnavailable), closing(node):
            snapshot_file(Path(node.find("/node/snapshot") or ""))
            node.offer("/node/snapshot/file", 1)
            assert len(node.piece("/node/snapshot/file", 0, 4)) <= 4


@cache
def _node_files() -> NodeFiles:
    return NodeFiles("127.0.0.1:1", BRIEF, None)


def _finish(coroutine: Coroutine[Any, Any, Any]) -> Any:
    """Run a coroutine that never has to wait, without the cost of an event loop."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return stop.value
    raise AssertionError("the parser waits for more input after its end")


def http_seeds(_scratch: Path) -> Iterator[bytes]:
    recorded = {
        (row["path"].partition("?")[0], row["answer"]["status"]): json.dumps(row["answer"]["body"]).encode()
        for row in RECORDINGS
        if "status" in row["answer"]
    }
    for (path, status), body in recorded.items():
        if path in NODE_PATHS or path in GOVERNANCE_PARSERS:
            yield b"HTTP/1.1 %d X\r\ncontent-length: %d\r\n\r\n%s" % (status, len(body), body)
            yield body
    yield b'{"actions": [{"name": "trigger_snapshot", "args": {}}]}'
    yield b'{"error": {"code": "Bad", "message": "text", "details": [{"message": "more"}]}}'
    yield b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n[1\r\n3\r\n,2]\r\n0\r\n\r\n"
    yield b"HTTP/1.1 308 X\r\nlocation: https://node:1/node/snapshot/snapshot_1_2.committed\r\n\r\n"
    yield b"HTTP/1.1 206 X\r\ncontent-range: bytes 0-4/100\r\ncontent-length: 4\r\n\r\ndata"


def read_manifest(data: bytes, _scratch: Path) -> bool:
    with suppress(ValueError):  # the fuzzer cannot keep the digest of a checkpoint right
        checkpoints.load(sha256(data).hexdigest().encode() + b"\n" + data)
    try:
        found = manifest.load(data)
    except manifest.BadManifest, NewerFormat:
        return False
    assert manifest.load(manifest.dump(found)) == found
    return True


def manifest_seeds(scratch: Path) -> Iterator[bytes]:
    store = store_in(scratch / "store")
    with written_on(scratch / "volume") as service:
        chunk(service, 1)
        copy(scratch / "volume", store, order("one"))
    made = store.manifest("one")
    yield manifest.dump(made)
    yield manifest.dump(made.model_copy(update={"checkpoint": None}))
    yield made.checkpoint.partition("\n")[2].encode()


TARGETS = {
    "ledger": Target(read_ledger, ledger_seeds),
    "snapshot": Target(read_snapshot, snapshot_seeds),
    "cose": Target(read_cose, cose_seeds),
    "http": Target(read_http, http_seeds),
    "manifest": Target(read_manifest, manifest_seeds),
}
