"""An HTTP/1.1 connection to a verified peer, for a client that sends many short requests.

It uses httpcore's streams, errors and parser. It leaves out httpcore's connection pool, whose locks and cancellation
scopes cost more CPU time than the requests themselves.
"""

from __future__ import annotations

from contextlib import suppress

import h11
import httpcore
import httpx

from ccf_operator.inputs import limits

_LONGEST_HEAD = 100 * limits.KIB
_READ_SIZE = 64 * limits.KIB


class ProvenConnection:
    """Sends one request at a time on a stream from `pinned_tls.open_proven`. The caller limits the time."""

    def __init__(self, stream: httpcore.AsyncNetworkStream) -> None:
        self._stream = stream
        self._http = h11.Connection(h11.CLIENT, max_incomplete_event_size=_LONGEST_HEAD)

    @property
    def is_reusable(self) -> bool:
        """Whether the last response was complete, and the peer has neither closed the connection nor sent more."""
        is_idle = self._http.our_state is h11.IDLE and self._http.trailing_data == (b"", False)
        return is_idle and not self._stream.get_extra_info("is_readable")

    async def send(self, request: httpx.Request, limit: limits.Limit) -> httpx.Response:
        """Return the whole response. Raises LimitExceeded if its body is past `limit`, and httpcore's errors."""
        try:
            await self._write(request)
            response = await self._read(limit)
        except h11.LocalProtocolError as error:
            raise httpcore.LocalProtocolError(error) from error
        except h11.RemoteProtocolError as error:
            raise httpcore.RemoteProtocolError(error) from error
        if self._http.our_state is h11.DONE and self._http.their_state is h11.DONE:
            self._http.start_next_cycle()
        return response

    async def aclose(self) -> None:
        """Close the connection."""
        await self._stream.aclose()

    async def _write(self, request: httpx.Request) -> None:
        head = h11.Request(method=request.method, target=request.url.raw_path, headers=request.headers.raw)
        events = (head, h11.Data(await request.aread()), h11.EndOfMessage())
        with suppress(httpcore.WriteError):  # a node can refuse a large request before it has received all of it
            await self._stream.write(b"".join(self._http.send(event) or b"" for event in events))

    async def _read(self, limit: limits.Limit) -> httpx.Response:
        head, body = None, bytearray()
        while True:
            event = self._http.next_event()
            if event is h11.NEED_DATA:
                piece = await self._stream.read(_READ_SIZE)
                if not piece and head is None:
                    raise httpcore.RemoteProtocolError("the server closed the connection without sending a response")
                self._http.receive_data(piece)
            elif isinstance(event, h11.Response):
                head = event
            elif isinstance(event, h11.Data):
                limit.check(len(body) + len(event.data), "the answer")
                body += event.data
            elif isinstance(event, h11.EndOfMessage):
                assert head is not None
                headers = head.headers.raw_items()
                return httpx.Response(head.status_code, headers=headers, stream=httpx.ByteStream(bytes(body)))
            elif not isinstance(event, h11.InformationalResponse):
                raise httpcore.RemoteProtocolError("the server did not send an HTTP/1.1 response")
