"""Tests how a connection to a node handles malformed and unusual responses."""

import asyncio
from contextlib import closing
from pathlib import Path

import pytest

from ccf_operator.ccf.http import CONNECTION_FAILURES, NodeConnection
from ccf_operator.ccf.pinned_tls import PeerIdentity, UnexpectedNodeId
from support.recorded_node import Served, from_table, serve


def connection_to(served: Served) -> closing[NodeConnection]:
    return closing(NodeConnection("127.0.0.1", served.port, PeerIdentity(served.node_id)))


@pytest.mark.parametrize(
    "sent", [b"", b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{}", b"HTTP/1.1 200 OK\r\ncont", b"SSH-2.0\r\n"]
)
async def test_incomplete_or_non_http_response_is_a_connection_failure(tmp_path: Path, sent: bytes) -> None:
    async with serve(tmp_path, lambda _path, _own: sent) as served:
        with connection_to(served) as connection, pytest.raises(CONNECTION_FAILURES):
            await connection.get("/node/state")


async def test_chunked_response_is_reassembled(tmp_path: Path) -> None:
    sent = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n[1\r\n3\r\n,2]\r\n0\r\n\r\n"
    async with serve(tmp_path, lambda _path, _own: sent) as served:
        with connection_to(served) as connection:
            assert (await connection.get("/node/state")).json() == [1, 2]


async def test_cancelled_request_closes_its_connection(tmp_path: Path) -> None:
    async with serve(tmp_path, from_table({"/never": None, "/next": (200, b"2")})) as served:
        with connection_to(served) as connection:
            await connection.open()
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(connection.get("/never"), 0.01)
            assert not connection.is_open
            assert await connection.get("/next") == (200, b"2")


async def test_no_request_is_sent_to_a_node_with_the_wrong_id_even_on_retry(tmp_path: Path) -> None:
    async with serve(tmp_path, from_table({})) as served:
        with closing(NodeConnection("127.0.0.1", served.port, PeerIdentity("ab" * 32))) as connection:
            for _ in range(2):
                with pytest.raises(UnexpectedNodeId):
                    await connection.get("/node/state")
        assert served.received == b""


async def test_unsafe_characters_in_a_request_path_are_percent_encoded(tmp_path: Path) -> None:
    async with serve(tmp_path, from_table({})) as served:
        with connection_to(served) as connection:
            await connection.get("/proposals/a b\nc?api-version=1")
        assert served.received.startswith(b"GET /proposals/a%20b%0Ac?api-version=1 HTTP/1.1\r\n")
