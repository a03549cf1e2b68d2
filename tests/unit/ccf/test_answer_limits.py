"""Every node client stops reading a response that exceeds its size limit."""

import asyncio
import gzip
import json
from contextlib import closing

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.http import NodeConnection, Response
from ccf_operator.ccf.pinned_tls import PeerIdentity
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.inputs.limits import GOVERNANCE_ANSWER, MIB, NODE_ANSWER, PROPOSAL
from ccf_operator.stage.node_files import AMPLE, FileUnavailable, NodeFiles
from support.cli import phases
from support.consortium.members import generate_operator_member
from support.recorded_node import from_table, serve
from unit.cli.sessions import cluster_session

pytestmark = pytest.mark.component

SERVICE = generate_operator_member("service").certificate_pem
ACTIONS = "/gov/members/proposals/1/actions"


def client_of(answer: httpx.Response) -> GovernanceClient:
    return GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(lambda _: answer))


@pytest.mark.parametrize(
    ("path", "limit"), [("/node/network", NODE_ANSWER), ("/gov/service/info", GOVERNANCE_ANSWER), (ACTIONS, PROPOSAL)]
)
async def test_the_governance_client_stops_reading_at_the_limit(path: str, limit) -> None:
    sent = 0

    async def pieces():
        nonlocal sent
        for _ in range(80):
            sent += MIB
            yield b" " * MIB

    with pytest.raises(GovernanceError) as refused:
        await client_of(httpx.Response(200, content=pieces())).get(path)
    assert refused.value.may_have_been_applied
    assert sent == limit.maximum + MIB


async def test_a_member_can_read_a_proposal_with_a_large_application() -> None:
    body = {"actions": [{"name": "set_js_app", "args": {"bundle": "x" * (20 * MIB)}}]}
    assert await client_of(httpx.Response(200, json=body)).get(ACTIONS) == body


@pytest.mark.parametrize(
    ("headers", "content"),
    [({}, b"[" * 100_000), ({"content-encoding": "gzip"}, gzip.compress(b"{}"))],
    ids=["deep", "compressed"],
)
async def test_the_plugin_explains_a_rejected_answer(headers, content: bytes, wording) -> None:
    client = client_of(httpx.Response(200, headers=headers, content=content))
    session = cluster_session(phases.observe(phases.awaiting_members()).network, client=client)
    with pytest.raises(Failure) as failed:
        await session.find("/gov/service/info")
    assert failed.value.code is Exit.UNREACHABLE
    assert str(failed.value) == wording


async def test_malformed_error_details_are_ignored() -> None:
    with pytest.raises(GovernanceError) as refused:
        await client_of(httpx.Response(400, json={"error": {"code": "Bad", "details": 1}})).get("/gov/service/info")
    assert refused.value.code == "Bad"


def test_the_operator_rejects_deep_json() -> None:
    with pytest.raises(Unreadable):
        Response(200, b"[" * 300 + b"]" * 300).json()


async def test_governance_responses_have_a_higher_size_limit_than_node_responses(tmp_path) -> None:
    body = json.dumps("x" * NODE_ANSWER.maximum).encode()
    chunked = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
    async with serve(tmp_path, lambda path, _own: (200, body) if path == ACTIONS else chunked) as served:
        with closing(NodeConnection("127.0.0.1", served.port, PeerIdentity(served.node_id))) as connection:
            assert await connection.get(ACTIONS) == (200, body)
            with pytest.raises(Unreadable):
                await connection.get("/node/state")


async def test_an_id_with_a_lone_surrogate_is_requested_without_a_crash(tmp_path) -> None:
    async with serve(tmp_path, from_table({})) as served:
        with closing(NodeConnection("127.0.0.1", served.port, PeerIdentity(served.node_id))) as connection:
            assert (await connection.get("/gov/members/proposals/\ud800/actions")).status == 404


@pytest.mark.parametrize(
    ("sent", "question", "expected"),
    [
        (b"206 X\r\ntransfer-encoding: chunked\r\n\r\n-1\r\n" + bytes(1000), "piece", "chunked"),
        (b"308 X\r\nlocation: //[\r\n\r\n", "find", "invalid URL"),
        (b"308 X\r\nlocation: /d/snapshot_1_" + b"1" * 5000 + b".committed\r\n\r\n", "find", None),
        (b"206 X\r\ncontent-range: bytes 0-1/" + b"1" * 5000 + b"\r\n\r\n", "offer", None),
    ],
    ids=["negative chunk", "invalid redirect", "long name", "long size"],
)
async def test_stage_gets_no_file_from_a_malformed_answer(tmp_path, sent: bytes, question: str, expected) -> None:
    arguments = {"piece": ("/d/f", 0, 10), "find": ("/d",), "offer": ("/d/f", 1)}[question]
    async with serve(tmp_path, lambda _path, _own: b"HTTP/1.1 " + sent) as served:
        with closing(NodeFiles(f"127.0.0.1:{served.port}", AMPLE, None)) as node:
            request = asyncio.to_thread(getattr(node, question), *arguments)
            if expected is None:
                assert await request is None
            else:
                with pytest.raises(FileUnavailable, match=expected):
                    await request
