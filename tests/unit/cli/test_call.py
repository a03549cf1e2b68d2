"""`kubectl ccf call` against scripted TLS servers: what it sends, and when it sends nothing more."""

import asyncio
import json
import shlex
import subprocess
import tempfile
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.key_files import ensure_signing_key
from ccf_operator.cli.commands import call as command
from ccf_operator.cli.connections import user_requests
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance.proposal_review import review_proposal
from simulator import http1
from simulator.http1 import Response
from simulator.tls import server_context

pytestmark = pytest.mark.component

WRITTEN = Response(200, b"\xff\x00", {"x-ms-ccf-transaction-id": "2.7"})
PENDING = Response(202, b"later", {"retry-after": "3"})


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


@pytest.mark.parametrize("response", [None, Response(504)])
async def test_unanswered_write_is_reported_as_one_that_can_still_run(server, capsys, response):
    await call(await server(response))
    assert "may still run later" in " ".join(capsys.readouterr().err.split())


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


def write_user(first_day=-1, last_day=365, encoding=Encoding.PEM, key=None):
    """Write a user's files, and return the options that name them. The days count from today."""
    issuer = ec.generate_private_key(ec.SECP256R1())
    key = key or issuer
    name = x509.Name.from_rfc4514_string("CN=dave")
    dates = (datetime.now(UTC) + timedelta(days=days) for days in (first_day, last_day))
    certificate = x509.CertificateBuilder(name, name, key.public_key(), 1, *dates).sign(issuer, hashes.SHA256())
    Path("cert").write_bytes(certificate.public_bytes(encoding))
    Path("key").write_bytes(key.private_bytes(encoding, PrivateFormat.PKCS8, NoEncryption()))
    return "--user-cert cert --user-key key"


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "latin-1"])
async def test_text_files_are_decoded_but_the_body_is_not(server, tmp_path, capsys, encoding):
    node = await server(Response(200))
    user = write_user()
    (tmp_path / "headers").write_text("A: b\r\nC: é\r\n", encoding)
    for file in (tmp_path / "cert", tmp_path / "key"):
        file.write_text(file.read_text(), encoding)
    assert await call(node, f"/a {user} -H @headers -d @headers") == Exit.DONE
    assert node.requests[0].headers["a"] == "b"
    assert node.requests[0].body == (tmp_path / "headers").read_bytes()
    assert not capsys.readouterr().err


async def test_der_user_leaves_no_file_on_a_system_without_memory_files(server, tmp_path, monkeypatch):
    node = await server(Response(200))
    (tmp_path / "temporary").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "temporary"))
    monkeypatch.setattr("ccf_operator.cli.connections.user_requests.sys", SimpleNamespace(platform="darwin"))
    assert await call(node, f"/a {write_user(encoding=Encoding.DER)}") == Exit.DONE
    assert not list((tmp_path / "temporary").iterdir())


@pytest.mark.parametrize(
    ("days", "words", "added"),
    [((-9, -1), "expired on", Exit.USAGE), ((-9, 9), "expires on", Exit.DONE), ((1, 99), "valid before", Exit.DONE)],
)
async def test_commands_name_the_dates_of_a_users_certificate(server, tmp_path, capsys, days, words, added):
    node = await server(Response(401))
    assert await call(node, f"/a {write_user(*days)}") == Exit.REFUSED
    assert words in capsys.readouterr().err
    options = ["cert", "--dry-run", "--url", f"https://{node.address}"]
    assert await asyncio.to_thread(run, ["user", "add", "dave", "--user-cert", *options]) == added
    assert words in capsys.readouterr().err
    assert await asyncio.to_thread(run, ["user", "remove", *options]) == Exit.DONE
    proposal = {"actions": [{"name": "set_user", "args": {"cert": (tmp_path / "cert").read_text()}}]}
    console().print(*review_proposal(json.dumps(proposal).encode(), {}, "the file"))
    assert words in capsys.readouterr().out


async def test_wait_repeats_a_get_until_it_is_answered(server, capsys):
    node = await server(PENDING, Response(202, b"queued", WRITTEN.headers), Response(200, b"receipt"))
    assert await call(node, "/a -X get --wait") == Exit.DONE
    assert capsys.readouterr().out == "receipt"


async def test_wait_fails_if_a_get_is_never_answered(server, capsys):
    assert await call(await server(PENDING), "/a --wait --timeout 1") == Exit.NOT_NOW
    assert not capsys.readouterr().out


@pytest.mark.parametrize("options", ["/a", "/a -d 1 --wait", "/a -X DELETE --wait"])
async def test_other_accepted_requests_are_not_repeated(server, options):
    node = await server(
        Response(202, b"", {**WRITTEN.headers, **PENDING.headers}), Response.json({"status": "Committed"})
    )
    assert await call(node, options) == Exit.DONE
    assert [request.target for request in node.requests].count("/a") == 1


@pytest.mark.parametrize(
    ("generate", "code"),
    [
        (lambda: ec.generate_private_key(ec.SECP256K1()), Exit.USAGE),
        (ed25519.Ed25519PrivateKey.generate, Exit.USAGE),
        (lambda: rsa.generate_private_key(65537, 2048), Exit.DONE),
    ],
)
async def test_user_needs_a_key_that_ccf_can_authenticate(server, generate, code):
    write_user(key=generate())
    line = f"user add dave --user-cert cert --dry-run --url https://{(await server()).address}"
    assert await asyncio.to_thread(run, line.split()) == code


@pytest.mark.parametrize(
    ("key", "signature", "code", "words"),
    [
        ("rsa:1024", "-signkey key -sha256", Exit.DONE, "1024 bits"),
        ("rsa:2048", "-CA ca_cert.pem -CAkey ca_privk.pem -sha1", Exit.DONE, "SHA-2"),
        ("rsa:2048", "-CA ca_cert.pem -CAkey ca_privk.pem -sha256", Exit.DONE, ""),
        ("rsa:2048", "-signkey key -sha1", Exit.DONE, ""),
        ("ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit", "-signkey key", Exit.DONE, "encoding"),
        ("ec -pkeyopt ec_paramgen_curve:prime239v1", "-signkey key", Exit.USAGE, "does not support"),
        ("rsa-pss", "-signkey key -sha256", Exit.USAGE, "does not support"),
    ],
)
async def test_certificate_that_call_cannot_use_is_reported_before_the_vote(
    server, capsys, key, signature, code, words
):
    pem = write_openssl_user(key, signature)
    line = f"user add dave --user-cert cert --dry-run --url https://{(await server()).address}"
    assert await asyncio.to_thread(run, line.split()) == code
    errors = capsys.readouterr().err
    assert words in errors if words else not errors
    proposal = {"actions": [{"name": "set_user", "args": {"cert": pem}}]}
    console().print(*review_proposal(json.dumps(proposal).encode(), {}, "the file"))
    assert words in capsys.readouterr().out


async def test_call_explains_why_it_cannot_use_a_pss_key(server, capsys):
    write_openssl_user("rsa-pss", "-signkey key -sha256")
    assert await call(await server(), "/a --user-cert cert --user-key key") == Exit.USAGE
    assert "RSA-PSS" in capsys.readouterr().err


def write_openssl_user(key, signature):
    """Write and return a certificate of a kind that the cryptography library does not create."""
    ensure_signing_key(Path(), "ca")
    for line in (
        f"req -newkey {key} -nodes -subj /CN=dave -keyout key -out request",
        f"x509 -req -in request -days 90 -set_serial 1 {signature} -out cert",
    ):
        if subprocess.run(["openssl", *line.split()], check=False).returncode:
            pytest.skip("This build of OpenSSL cannot create the certificate.")
    return Path("cert").read_text()


async def test_waiting_for_the_service_to_open_is_reported_once(server, capsys):
    closed = Response.error(404, "FrontendNotOpen", "Frontend is not open.")
    assert await call(await server(closed, closed, Response(200))) == Exit.DONE
    assert capsys.readouterr().err.count("not open yet") == 1
