"""`kubectl ccf call` against scripted TLS servers: what it sends, and when it sends nothing more."""

from __future__ import annotations

import asyncio
import shlex
from contextlib import AsyncExitStack
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_signing_key
from ccf_operator.cli.commands import call as command
from ccf_operator.cli.connections import user_requests
from ccf_operator.cli.errors import Exit
from simulator import http1
from simulator.http1 import Response
from simulator.tls import server_context

pytestmark = pytest.mark.component

WRITTEN = Response(200, b"\xff\x00", {"x-ms-ccf-transaction-id": "2.7"})


@pytest.fixture
async def server(tmp_path, monkeypatch):
    """Starts servers that send the given responses and repeat the last. None closes the connection."""
    monkeypatch.chdir(tmp_path)

    async def start(*responses, identity="service"):
        pair, requests = ensure_signing_key(tmp_path, identity), []

        async def answer(request):
            requests.append(request)
            if (response := responses[: len(requests)][-1]) is None:
                raise ConnectionResetError
            return response

        async def session(reader, writer):
            await http1.serve(reader, writer, answer, idle_timeout=None, max_body=1000)

        context = server_context(pair.public.read_bytes(), pair.private.read_bytes())
        listening = await stack.enter_async_context(await asyncio.start_server(session, "127.0.0.1", 0, ssl=context))
        address = f"127.0.0.1:{listening.sockets[0].getsockname()[1]}"
        return SimpleNamespace(address=address, requests=requests, close=listening.close)

    async with AsyncExitStack() as stack:
        yield start


async def call(node, options="/a -d 1"):
    line = f"call {options} --url https://{node.address} --known-service service_cert.pem"
    return await asyncio.to_thread(run, shlex.split(line))


def redirect(node, path="/a", scheme="https"):
    return Response(307, b"", {"location": f"{scheme}://{node.address}{path}"})


async def test_bodies_and_headers_pass_unchanged(server, tmp_path, capsysbinary):
    node = await server(WRITTEN)
    (tmp_path / "body").write_bytes(b"\xfe\n")
    (tmp_path / "token").write_text("Authorization: Bearer a:b\n")
    assert await call(node, "/a?b=%26 -X put -d @body -H @token -H 'Content-Type: a/b'") == Exit.DONE
    [sent] = node.requests
    assert (sent.method, sent.target, sent.body) == ("PUT", "/a?b=%26", b"\xfe\n")
    assert (sent.headers["authorization"], sent.headers["content-type"]) == ("Bearer a:b", "a/b")
    assert capsysbinary.readouterr().out == WRITTEN.body


@pytest.mark.parametrize(
    ("responses", "code"),
    [
        ([None], Exit.UNREACHABLE),
        ([Response(504)], Exit.REFUSED),
        ([Response(200)], Exit.REFUSED),
        ([WRITTEN, Response.json({"status": "Invalid"})], Exit.REFUSED),
        ([WRITTEN, Response.json({"status": "Pending"})], Exit.REFUSED),
        ([WRITTEN, None], Exit.REFUSED),
    ],
)
async def test_unconfirmed_write_fails_and_is_not_repeated(server, responses, code):
    node = await server(*responses)
    assert await call(node, "/a -d 1 --wait --timeout 1") == code
    assert [one.method for one in node.requests].count("POST") == 1


async def test_redirect_to_another_service_scheme_or_path_gets_no_request(server):
    other = await server(WRITTEN, identity="other")
    assert await call(await server(redirect(other))) == Exit.UNSAFE
    assert await call(await server(redirect(other, scheme="http"))) == Exit.REFUSED
    assert await call(await server(redirect(other, path="/b"))) == Exit.REFUSED
    assert other.requests == []


async def test_unreachable_redirect_falls_back_to_the_load_balancer(server):
    internal = await server()
    balancer, backup = await server(redirect(internal), WRITTEN), await server(redirect(internal))
    internal.close()
    assert await call(balancer) == Exit.DONE
    assert await call(backup) == Exit.UNREACHABLE


async def test_redirect_in_the_cluster_leads_to_the_next_pod(server, monkeypatch):
    advertised = await server()
    pods = {"a": await server(WRITTEN), "b": await server(redirect(advertised))}
    stale = SimpleNamespace(primary_id="b", service_key="key")
    answers = {name: SimpleNamespace(node_id=name, network=stale, problem="") for name in pods}
    monkeypatch.setattr(command, "load", AsyncMock(return_value=SimpleNamespace(pods=pods)))
    monkeypatch.setattr(user_requests, "query_nodes", AsyncMock(return_value=answers))
    monkeypatch.setattr(user_requests, "expected_service", lambda _: SimpleNamespace(key="key"))
    monkeypatch.setattr(user_requests.Routes, "to", AsyncMock(side_effect=lambda pod, _: pod.address))
    assert await asyncio.to_thread(run, shlex.split("call bank /a -d 1 --known-service service_cert.pem")) == Exit.DONE
    assert [len(one.requests) for one in (*pods.values(), advertised)] == [1, 1, 0]


@pytest.mark.parametrize(
    "options",
    ["a", "//a", "'/a\n'", "/a -X 'G T'", "/a -H secret", "/a -H Content-Length:1", "/a --user a --anonymous"],
)
async def test_invalid_request_is_not_sent(server, options, capsys):
    node = await server(WRITTEN)
    assert await call(node, options) == Exit.USAGE
    assert node.requests == []
    assert "secret" not in capsys.readouterr().err
