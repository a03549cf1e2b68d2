"""Ends the stage containers that still wait for a ledger when a test is over."""

import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from unittest.mock import patch

from ccf_operator.stage import transfer


@contextmanager
def receivers_ended() -> Iterator[None]:
    """On exit, shut down the sockets on which joiners wait for a sender.

    A kubelet would kill those containers. Here they are threads, and the event loop would wait two minutes for them.
    """
    sockets: list[socket.socket] = []
    listen = transfer.listen

    def listen_and_record(host: str, port: int) -> socket.socket:
        sockets.append(listening := listen(host, port))
        return listening

    try:
        with patch.object(transfer, "listen", listen_and_record):
            yield
    finally:
        for one in sockets:
            with suppress(OSError):  # It is already closed.
                one.shutdown(socket.SHUT_RDWR)
