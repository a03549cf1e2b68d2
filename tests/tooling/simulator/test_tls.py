import asyncio

import pytest

from simulator.config import Address
from simulator.tls import Listener


async def _unused(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    raise AssertionError("nobody connects")


async def test_closed_listener_keeps_its_address_and_refuses_connections() -> None:
    listener = Listener(Address("127.0.0.1", 0), _unused, lambda: None, encrypted=False, max_sessions=2, soft_limit=1)
    listener.open()
    address = listener.address
    listener.close()
    assert listener.address == address
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(address.host, address.port)
