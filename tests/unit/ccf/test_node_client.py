import asyncio
import json
import socket
from datetime import UTC, datetime
from pathlib import Path

import pytest

from ccf_operator.ccf import node_client
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused, ask, create_snapshot, remove_row
from ccf_operator.model.txid import TxID
from support.recorded_node import MOMENTS, Answer, from_table, recorded_answers, serve

STATE = b'{"node_id":"%s","state":"Pending","last_signed_seqno":0,"startup_seqno":0,"stop_notice":false}'


@pytest.mark.parametrize(("moment", "node"), MOMENTS)
async def test_poll_succeeds_for_every_recorded_node_state(tmp_path: Path, moment: str, node: str) -> None:
    def answer(path: str, own: str) -> Answer:
        return recorded_answers(moment, node, own).get(path, (404, b""))

    async with serve(tmp_path, answer, expired=True) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None, timeout=20)

        def status(path: str) -> int:
            return answer(path, "")[0]

        assert (answers.reached, answers.problem, answers.node_id) == (True, "", served.node_id)
        assert answers.certificate_expires_at is not None
        assert answers.certificate_expires_at < datetime.now(UTC)
        assert answers.state is not None
        assert (answers.network is None) == (status("/node/network") != 200)
        assert (answers.consensus is None) == (status("/node/consensus") != 200)
        assert (answers.commit is None) == (status("/node/commit") != 200)
        assert (answers.previous_identity_key is None) == (status("/node/service/previous_identity") != 200)
        assert answers.ready_app == (status("/node/ready/app") == 204)
        assert answers.ready_gov == (status("/node/ready/gov") == 204)
        assert answers.version == "ccf-7.0.34"
        assert served.connections == 1


async def poll_with_metrics(tmp_path: Path, metrics: Answer | None):
    moment = next(one for one in MOMENTS if recorded_answers(*one, "")["/node/ready/app"][0] == 204)

    def answer(path: str, own: str) -> Answer | None:
        return metrics if path == "/node/metrics" else recorded_answers(*moment, own)[path]

    async with serve(tmp_path, answer) as served:
        return await ask("127.0.0.1", served.port, expected_node_id=None, timeout=20)


async def test_poll_reads_the_connections_of_each_interface(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(node_client, "METRICS_SECONDS", 20)
    body = {"sessions": {"interfaces": {"client": {"active": 999, "peak": 1010, "soft_cap": 1000, "hard_cap": 1010}}}}
    answers = await poll_with_metrics(tmp_path, (200, json.dumps(body).encode()))
    assert {(one.soft_cap, one.is_full) for one in answers.sessions.values()} == {(1000, False)}


@pytest.mark.parametrize("metrics", [(503, b""), (200, b"{}"), (200, b"<html>"), None])
async def test_missing_metrics_are_no_problem(tmp_path: Path, monkeypatch, metrics) -> None:
    monkeypatch.setattr(node_client, "METRICS_SECONDS", 0.2)
    answers = await poll_with_metrics(tmp_path, metrics)
    assert (answers.sessions, answers.problem, answers.silence) == ({}, "", None)
    assert "GET /node/metrics" not in {one.endpoint for one in answers.unusable}


async def test_no_request_is_sent_to_a_node_with_the_wrong_id(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, own: (200, STATE % own.encode())) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id="ab" * 32)
        assert (answers.impostor, answers.reached, answers.state) == (True, False, None)
        with pytest.raises(RemoveRefused, match="abababab"):
            await remove_row("127.0.0.1", served.port, "ab" * 32, "cd" * 32)
        assert served.received == b""


async def test_node_with_the_expected_id_is_queried(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, own: (200, STATE % own.encode())) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=served.node_id)
        assert (answers.impostor, answers.reached) == (False, True)
        assert answers.state is not None


async def test_state_with_a_node_id_that_differs_from_the_certificate_is_rejected(tmp_path: Path) -> None:
    async with serve(tmp_path, from_table({"/node/state": (200, STATE % (b"ef" * 32))})) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None)
        assert answers.node_id == served.node_id
        assert answers.state is None
        assert "/node/state" in answers.problem
        assert "efefefef, which does not match its certificate" in answers.problem


async def test_partial_results_are_kept_after_a_timeout(tmp_path: Path) -> None:
    def answer(path: str, own: str) -> Answer | None:
        return {"/node/state": (200, STATE % own.encode()), "/node/network": (404, b"")}.get(path)

    async with serve(tmp_path, answer) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None, timeout=2)
        assert answers.reached
        assert answers.state is not None
        assert "2 s" in answers.problem


async def test_view_change_during_a_poll_causes_a_retry_on_a_new_connection(tmp_path: Path) -> None:
    lost = [(500, b'{"error":{"code":"SessionConsistencyLost"}}')]

    def answer(path: str, own: str) -> Answer:
        if path == "/node/commit":
            return lost.pop() if lost else (200, b'{"transaction_id":"4.7"}')
        return (200, STATE % own.encode()) if path == "/node/state" else (404, b"")

    async with serve(tmp_path, answer) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None)
        assert answers.commit == TxID(4, 7)
        assert served.connections == 2


@pytest.mark.parametrize("body", [b"<html>", b"[" * 100_000, b"{}", b"\xff\xfe", b'{"transaction_id":7}'])
async def test_malformed_response_does_not_affect_other_endpoints(tmp_path: Path, body: bytes) -> None:
    table: dict[str, Answer | None] = {"/node/commit": (200, body), "/node/ready/app": (204, b"")}
    async with serve(tmp_path, from_table(table)) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None)
        assert answers.commit is None
        assert "/node/commit" in answers.problem
        assert answers.ready_app is True


async def test_oversized_response_is_rejected(tmp_path: Path, wording) -> None:
    async with serve(tmp_path, from_table({"/node/version": (200, b"x" * 5_000_000)})) as served:
        answers = await ask("127.0.0.1", served.port, expected_node_id=None, timeout=20)
        assert answers.version is None
        assert answers.problem == wording


async def test_closed_port_is_reported_as_unreachable() -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        answers = await ask("127.0.0.1", bound.getsockname()[1], expected_node_id=None)
    assert (answers.reached, answers.impostor, answers.node_id) == (False, False, None)
    assert answers.problem


async def test_poll_times_out_when_the_tls_handshake_stalls() -> None:
    server = await asyncio.start_server(lambda _r, _w: None, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    async with asyncio.timeout(5):
        answers = await ask("127.0.0.1", port, expected_node_id=None, timeout=0.3)
    server.close()
    assert (answers.reached, answers.node_id) == (False, None)


async def test_handshake_counts_only_with_the_expected_node_and_sends_no_request(tmp_path: Path) -> None:
    async with serve(tmp_path, from_table({})) as node:
        assert await node_client.shakes_hands("127.0.0.1", node.port, node.node_id, 60)
        assert not await node_client.shakes_hands("127.0.0.1", node.port, "0" * 64, 60)
    assert not node.received


async def test_proxy_that_only_accepts_the_connection_does_not_shake_hands() -> None:
    server = await asyncio.start_server(lambda _r, _w: None, "127.0.0.1", 0)
    assert not await node_client.shakes_hands("127.0.0.1", server.sockets[0].getsockname()[1], None, 0.1)
    server.close()


async def test_a_peer_that_refuses_tls_is_unreachable() -> None:
    async def refuse(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.close()

    server = await asyncio.start_server(refuse, "127.0.0.1", 0)
    answers = await ask("127.0.0.1", server.sockets[0].getsockname()[1], expected_node_id=None)
    server.close()
    assert not answers.reached
    assert answers.problem


@pytest.mark.parametrize(("status", "body"), [(200, b"true"), (404, b"No such node")])
async def test_node_removal_succeeds_if_the_row_is_deleted_or_already_absent(
    tmp_path: Path, status: int, body: bytes
) -> None:
    async with serve(tmp_path, lambda _path, _own: (status, body)) as served:
        await remove_row("127.0.0.1", served.port, served.node_id, "cd" * 32)
        assert served.received.startswith(b"DELETE /node/network/nodes/" + b"cd" * 32)


async def test_snapshot_request_is_refused_when_the_interface_lacks_the_endpoint(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, _own: (404, b"")) as served:
        with pytest.raises(SnapshotRefused, match="404"):
            await create_snapshot("127.0.0.1", served.port, served.node_id)
        assert served.received.startswith(b"POST /node/snapshot:create")


async def test_removal_of_a_node_that_is_not_fully_retired_is_refused(tmp_path: Path) -> None:
    async with serve(tmp_path, lambda _path, _own: (400, b"Node is not completely retired")) as served:
        with pytest.raises(RemoveRefused, match="not completely retired"):
            await remove_row("127.0.0.1", served.port, served.node_id, "cd" * 32)
