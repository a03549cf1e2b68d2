"""Consecutive polls share a connection, and return the same results as polls with separate connections."""

import asyncio
import time
from pathlib import Path

import pytest

from ccf_operator.api.node_status import UnresponsiveCause
from ccf_operator.ccf.connection_pool import ConnectionPool
from ccf_operator.ccf.node_client import ask
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.model.txid import TxID
from support.recorded_node import Answer, Served, serve

LONG_LIFETIME = 3600.0


def committed(path: str, _own: str) -> Answer:
    return (200, b'{"transaction_id":"4.7"}') if path == "/node/commit" else (404, b"")


async def poll(served: Served, pool: ConnectionPool, seconds: float = 20) -> NodeAnswers:
    return await ask("127.0.0.1", served.port, expected_node_id=served.node_id, pool=pool, timeout=seconds)


@pytest.mark.parametrize(("longest_use", "connections"), [(LONG_LIFETIME, 1), (0.000_001, 3)])
async def test_connection_is_reused_until_its_lifetime_expires(
    tmp_path: Path, longest_use: float, connections: int
) -> None:
    async with serve(tmp_path, committed) as served:
        pool = ConnectionPool(longest_use)
        first, second, third = [await poll(served, pool) for _ in range(3)]
        assert (first.node_id, first.commit, served.connections) == (served.node_id, TxID(4, 7), connections)
        assert first == second == third


async def test_poll_without_an_expected_node_id_opens_a_new_connection(tmp_path: Path) -> None:
    async with serve(tmp_path, committed) as served:
        await poll(served, pool := ConnectionPool(LONG_LIFETIME))
        await ask("127.0.0.1", served.port, expected_node_id=None, pool=pool, timeout=20)
        assert served.connections == 2


async def test_poll_that_expects_another_node_id_sends_no_request(tmp_path: Path) -> None:
    async with serve(tmp_path, committed) as served:
        await poll(served, pool := ConnectionPool(LONG_LIFETIME))
        served.received.clear()
        answers = await ask("127.0.0.1", served.port, expected_node_id="ab" * 32, pool=pool, timeout=20)
        assert (answers.impostor, bytes(served.received)) == (True, b"")


async def test_hung_node_is_not_reported_as_reached_despite_an_open_connection(tmp_path: Path) -> None:
    hangs = False
    async with serve(tmp_path, lambda path, own: None if hangs else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(LONG_LIFETIME))
        hangs = True
        answers = await poll(served, pool, 0.1)
        assert (answers.reached, answers.node_id) == (False, None)


async def test_unresponsive_pooled_connection_is_replaced(tmp_path: Path) -> None:
    lost: list[None] = []
    async with serve(tmp_path, lambda path, own: lost.pop() if lost else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(LONG_LIFETIME))
        lost.append(None)
        assert ((await poll(served, pool, 5)).commit, served.connections) == (TxID(4, 7), 2)


async def test_exited_node_is_reported_as_refused_despite_a_pooled_connection(tmp_path: Path) -> None:
    has_exited = False
    async with serve(tmp_path, lambda path, own: b"" if has_exited else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(LONG_LIFETIME))
    has_exited = True
    answers = await poll(served, pool)
    assert answers.silence is not None
    assert (answers.reached, answers.silence.cause) == (False, UnresponsiveCause.REFUSED)


async def test_connections_to_all_nodes_expire_together(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    loop, ahead = asyncio.get_running_loop(), 0.0
    monkeypatch.setattr(loop, "time", lambda: time.monotonic() + ahead)
    async with serve(tmp_path, committed) as early, serve(tmp_path, committed) as late:
        await poll(early, pool := ConnectionPool(100))
        ahead = 60
        await poll(late, pool)
        ahead = 110
        await poll(early, ConnectionPool(0))  # lets the event loop run the timers that are due
        await poll(late, pool)
        assert late.connections == 2
