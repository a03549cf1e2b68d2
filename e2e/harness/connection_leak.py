"""A faulty client that opens connections and never closes them."""

import socket
import ssl
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

from e2e.harness.consortium import CLIENT_PORT, NodeInterface

REFILL_EVERY = 2.0
"""Seconds between two attempts to take the sessions that other clients have released."""
REQUEST = b"GET /node/ready/app HTTP/1.1\r\nHost: ccf\r\n\r\n"
TIMEOUT = 3.0


@contextmanager
def leaking_connections(interfaces: Sequence[NodeInterface], limit: int) -> Iterator[None]:
    """During the block, hold as many connections to each node as it accepts, up to `limit`."""
    stopped = threading.Event()
    with ThreadPoolExecutor(len(interfaces)) as pool:
        leaks = [pool.submit(_leak, interface, limit, stopped) for interface in interfaces]
        try:
            yield
        finally:
            stopped.set()
            for leak in leaks:
                leak.result()


def _leak(interface: NodeInterface, limit: int, stopped: threading.Event) -> None:
    context = interface.trust(interface.service_certificate)
    held: list[ssl.SSLSocket] = []
    with interface.connectivity.to(interface.kubectl, interface.pod, CLIENT_PORT) as address:
        while not stopped.is_set():
            for connection in [one for one in held if not _keep_alive(one)]:
                connection.close()
                held.remove(connection)
            with suppress(OSError):  # The node is at its limit.
                while len(held) < limit:
                    held.append(_connect(context, address, interface.server_name))
            stopped.wait(REFILL_EVERY)
        for connection in held:
            connection.close()


def _connect(context: ssl.SSLContext, address: str, server_name: str) -> ssl.SSLSocket:
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port)), TIMEOUT) as plain:
        connection = context.wrap_socket(plain, server_hostname=server_name)
    connection.setblocking(False)
    return connection


def _keep_alive(connection: ssl.SSLSocket) -> bool:
    """Send a request, because CCF closes a connection that is idle for a minute. Return whether it is still open."""
    try:
        connection.sendall(REQUEST)
        while connection.recv(4096):
            pass
    except ssl.SSLWantReadError:
        return True
    except OSError:
        return False
    return False
