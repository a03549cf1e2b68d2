"""Classifies the reasons why a node does not respond, using real sockets."""

import asyncio
import errno
import os
import socket
import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from ccf_operator.api.node_status import UnresponsiveCause
from ccf_operator.ccf.connection_failures import WORDS_LIMIT, connection_failure
from ccf_operator.ccf.node_client import ask
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.pinned_tls import PeerIdentity
from ccf_operator.model.identity import BadCertificate
from support.recorded_node import serve

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], None]


@asynccontextmanager
async def listening(handler: Handler, host: str = "127.0.0.1") -> AsyncIterator[int]:
    """Yield a port whose connections are passed to `handler`."""
    server = await asyncio.start_server(handler, host, 0)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()


@asynccontextmanager
async def dropping_port() -> AsyncIterator[int]:
    """Yield a port that drops connection attempts like a firewall. It never accepts, and its backlog is full."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen(0)
        waiting = []
        for _ in range(4):
            one = socket.socket()
            one.setblocking(False)
            one.connect_ex(listener.getsockname())
            waiting.append(one)
        try:
            yield listener.getsockname()[1]
        finally:
            for one in waiting:
                one.close()


async def poll(port: int, host: str = "127.0.0.1", seconds: float = 0.4) -> NodeAnswers:
    return await ask(host, port, expected_node_id=None, timeout=seconds)


def cause_and_message(answers: NodeAnswers) -> tuple[UnresponsiveCause, str]:
    assert answers.silence is not None
    return answers.silence.cause, answers.silence.words


@pytest.mark.parametrize(("host", "family"), [("127.0.0.1", socket.AF_INET), ("::1", socket.AF_INET6)])
async def test_closed_port_is_reported_as_refused(host: str, family: socket.AddressFamily) -> None:
    with socket.socket(family) as bound:
        bound.bind((host, 0))
        answers = await poll(bound.getsockname()[1], host)
    assert cause_and_message(answers)[0] is UnresponsiveCause.REFUSED


async def test_dropped_packets_are_reported_as_a_timeout() -> None:
    async with dropping_port() as port:
        assert cause_and_message(await poll(port))[0] is UnresponsiveCause.TIMED_OUT


async def test_stalled_tls_handshake_is_reported_as_no_reply(wording) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:  # The kernel connects, but no process reads.
        cause, message = cause_and_message(await poll(listener.getsockname()[1]))
    assert cause is UnresponsiveCause.NO_REPLY
    assert message == wording


async def test_missing_response_after_the_handshake_is_reported_as_no_reply(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, _own: None) as served:
        answers = await poll(served.port)
        assert answers.reached, "it has proven who it is"
        assert cause_and_message(answers)[0] is UnresponsiveCause.NO_REPLY


async def test_unresolvable_host_is_reported_as_an_unknown_name() -> None:
    cause, _ = cause_and_message(await poll(8443, "bank-0.bank-nodes.default.svc.wrong.invalid"))
    assert cause is UnresponsiveCause.NAME_UNKNOWN


async def test_connection_closed_during_the_handshake_is_reported_as_a_tls_failure() -> None:
    async with listening(lambda _reader, writer: writer.close()) as port:
        assert cause_and_message(await poll(port, seconds=60))[0] is UnresponsiveCause.TLS


async def test_plaintext_peer_is_reported_with_the_error_of_the_tls_library() -> None:
    async with listening(lambda _reader, writer: writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")) as port:
        cause, message = cause_and_message(await poll(port))
    assert cause is UnresponsiveCause.TLS
    assert "WRONG_VERSION" in message or "RECORD" in message, message


async def test_responding_node_is_not_unresponsive_even_with_the_wrong_id(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, _own: (404, b"")) as served:
        assert (await poll(served.port)).silence is None
        impostor = await ask("127.0.0.1", served.port, expected_node_id="ab" * 32)
        assert (impostor.impostor, impostor.silence) == (True, None)


async def test_node_is_reachable_over_ipv6(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, _own: (404, b""), host="::1") as served:
        answers = await ask("::1", served.port, expected_node_id=served.node_id)
        assert (answers.reached, answers.silence) == (True, None)


def connect_error(code: int) -> BaseException:
    """Return a `connect` error as asyncio raises it. Its text does not include the cause."""
    return OSError(code, "Connect call failed ('10.0.0.1', 8443)")


@pytest.mark.parametrize(
    ("error", "cause"),
    [
        pytest.param(connect_error(errno.ECONNREFUSED), UnresponsiveCause.REFUSED, id="ECONNREFUSED"),
        pytest.param(connect_error(errno.ETIMEDOUT), UnresponsiveCause.TIMED_OUT, id="ETIMEDOUT"),
        pytest.param(connect_error(errno.EHOSTUNREACH), UnresponsiveCause.UNREACHABLE, id="EHOSTUNREACH"),
        pytest.param(connect_error(errno.ENETUNREACH), UnresponsiveCause.UNREACHABLE, id="ENETUNREACH"),
        pytest.param(connect_error(errno.EPERM), UnresponsiveCause.UNREACHABLE, id="EPERM"),
        pytest.param(connect_error(errno.EMFILE), UnresponsiveCause.UNREACHABLE, id="EMFILE"),
        pytest.param(TimeoutError(), UnresponsiveCause.TIMED_OUT, id="timeout"),
        pytest.param(BadCertificate("no certificate"), UnresponsiveCause.TLS, id="certificate"),
        pytest.param(ssl.SSLCertVerificationError("x"), UnresponsiveCause.TLS, id="verification"),
    ],
)
def test_error_while_connecting_is_mapped_to_its_cause(error: BaseException, cause: UnresponsiveCause, wording) -> None:
    found = connection_failure(error, PeerIdentity(None))
    assert found.cause is cause
    if cause is UnresponsiveCause.UNREACHABLE:
        assert os.strerror(error.errno) in found.words
        assert found.words.replace(os.strerror(error.errno), "<strerror>") == wording
    elif cause is not UnresponsiveCause.TLS:
        assert found.words == wording


def test_external_error_text_is_shortened_to_one_line() -> None:
    peer = PeerIdentity(None)
    peer.connect()
    peer.proven = "ab" * 32
    found = connection_failure(ConnectionResetError("line\n" * 500), peer)
    assert found.cause is UnresponsiveCause.PROTOCOL
    assert "\n" not in found.words
    assert len(found.words) <= WORDS_LIMIT
