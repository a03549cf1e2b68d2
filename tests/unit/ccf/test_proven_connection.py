"""How `ProvenConnection` reads responses, and when it can be used again."""

import httpcore
import httpx
import pytest

from ccf_operator.ccf.proven_connection import ProvenConnection
from ccf_operator.inputs import limits

REQUEST = httpx.Request("GET", "https://node/node/commit")
LIMIT = limits.Limit("a test", 4, "")
OK = b"HTTP/1.1 200 OK\r\n"
WHOLE = OK + b"content-length: 4\r\n\r\nbody"
CHUNKED = OK + b"transfer-encoding: chunked\r\n\r\n2\r\nbo\r\n2\r\ndy\r\n"


def receiving(*pieces):
    return ProvenConnection(httpcore.AsyncMockStream(list(pieces)))


@pytest.mark.parametrize(
    ("pieces", "is_reusable"),
    [
        pytest.param([WHOLE[:5], WHOLE[5:-1], WHOLE[-1:]], True, id="split"),
        pytest.param([CHUNKED, b"0\r\n\r\n"], True, id="chunked"),
        pytest.param([b"HTTP/1.1 100 Continue\r\n\r\n", WHOLE], True, id="informational"),
        pytest.param([OK + b"\r\nbody"], False, id="ends with the connection"),
        pytest.param([WHOLE.replace(OK, OK + b"connection: close\r\n")], False, id="closing"),
        pytest.param([WHOLE + WHOLE], False, id="unrequested response"),
    ],
)
async def test_a_connection_is_reusable_only_after_exactly_one_response(pieces, is_reusable):
    connection = receiving(*pieces)
    response = await connection.send(REQUEST, LIMIT)
    assert (response.status_code, await response.aread(), connection.is_reusable) == (200, b"body", is_reusable)


@pytest.mark.parametrize(
    ("pieces", "error"),
    [
        pytest.param([], httpcore.RemoteProtocolError, id="closed"),
        pytest.param([WHOLE[:-1]], httpcore.RemoteProtocolError, id="truncated"),
        pytest.param([OK, b"a: b\r\n" * 20_000, WHOLE.removeprefix(OK)], httpcore.RemoteProtocolError, id="long head"),
        pytest.param([CHUNKED, b"1\r\n!\r\n0\r\n\r\n"], limits.LimitExceeded, id="long body"),
    ],
)
async def test_an_incomplete_or_oversized_response_is_an_error(pieces, error):
    connection = receiving(*pieces)
    with pytest.raises(error):
        await connection.send(REQUEST, LIMIT)
    assert not connection.is_reusable


async def test_a_refusal_is_read_although_the_request_could_not_be_sent():
    class Refusing(httpcore.AsyncMockStream):
        async def write(self, *_arguments):
            raise httpcore.WriteError

    connection = ProvenConnection(Refusing([b"HTTP/1.1 413 Too Large\r\ncontent-length: 0\r\n\r\n"]))
    assert (await connection.send(REQUEST, LIMIT)).status_code == 413
