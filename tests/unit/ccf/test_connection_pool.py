"""Polls that follow each other closely share a connection, and say nothing else for that than each would on its own."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

import pytest

from ccf_operator.api.node_status import UnresponsiveCause
from ccf_operator.ccf.connection_pool import ConnectionPool
from ccf_operator.ccf.node_client import ask
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.model.txid import TxID
from unit.ccf.recorded_node import Answer, Served, serve

FOR_EVER = 3600.0


def committed(path: str, _own: str) -> Answer:
    return (200, b'{"transaction_id":"4.7"}') if path == "/node/commit" else (404, b"")


async def poll(served: Served, pool: ConnectionPool, seconds: float = 20) -> NodeAnswers:
    return await ask("127.0.0.1", served.port, expected_node_id=served.node_id, pool=pool, timeout=seconds)


@pytest.mark.parametrize(("longest_use", "connections"), [(FOR_EVER, 1), (0.000_001, 3)])
async def test_a_connection_is_used_again_for_a_while(tmp_path: Path, longest_use: float, connections: int) -> None:
    async with serve(tmp_path, committed) as served:
        pool = ConnectionPool(longest_use)
        first, second, third = [await poll(served, pool) for _ in range(3)]
        assert (first.node_id, first.commit, served.connections) == (served.node_id, TxID(4, 7), connections)
        assert first == second == third


async def test_a_first_contact_makes_a_connection_of_its_own(tmp_path: Path) -> None:
    async with serve(tmp_path, committed) as served:
        await poll(served, pool := ConnectionPool(FOR_EVER))
        await ask("127.0.0.1", served.port, expected_node_id=None, pool=pool, timeout=20)
        assert served.connections == 2


async def test_who_expects_another_node_sends_nothing_on_the_connection(tmp_path: Path) -> None:
    async with serve(tmp_path, committed) as served:
        await poll(served, pool := ConnectionPool(FOR_EVER))
        served.received.clear()
        answers = await ask("127.0.0.1", served.port, expected_node_id="ab" * 32, pool=pool, timeout=20)
        assert (answers.impostor, bytes(served.received)) == (True, b"")


async def test_a_node_that_hangs_is_not_reached_for_an_open_connection(tmp_path: Path) -> None:
    hangs = False
    async with serve(tmp_path, lambda path, own: None if hangs else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(FOR_EVER))
        hangs = True
        answers = await poll(served, pool, 0.1)
        assert (answers.reached, answers.node_id) == (False, None)


async def test_a_connection_that_leads_nowhere_any_more_is_given_up_for_a_new_one(tmp_path: Path) -> None:
    lost: list[None] = []
    async with serve(tmp_path, lambda path, own: lost.pop() if lost else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(FOR_EVER))
        lost.append(None)
        assert ((await poll(served, pool, 5)).commit, served.connections) == (TxID(4, 7), 2)


async def test_a_node_that_has_ended_refuses_whatever_became_of_its_connection(tmp_path: Path) -> None:
    has_ended = False
    async with serve(tmp_path, lambda path, own: b"" if has_ended else committed(path, own)) as served:
        await poll(served, pool := ConnectionPool(FOR_EVER))
    has_ended = True
    answers = await poll(served, pool)
    assert answers.silence is not None
    assert (answers.reached, answers.silence.cause) == (False, UnresponsiveCause.REFUSED)


async def test_connections_to_all_nodes_end_together(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    loop, ahead = asyncio.get_running_loop(), 0.0
    monkeypatch.setattr(loop, "time", lambda: time.monotonic() + ahead)
    async with serve(tmp_path, committed) as early, serve(tmp_path, committed) as late:
        await poll(early, pool := ConnectionPool(100))
        ahead = 60
        await poll(late, pool)
        ahead = 110
        await poll(early, ConnectionPool(0))  # lets the loop run what has become due
        await poll(late, pool)
        assert late.connections == 2
