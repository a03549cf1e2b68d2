"""The example client follows recoveries and reports commits. Set CCF_EXECUTABLE to use real nodes."""

import asyncio
import ipaddress
import ssl
import time
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
import yaml
from aiohttp import web
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from ccf_operator import constitution
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.ccf.governance import actions
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.service_identity import identity_config_map
from contract.proxies import serve
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from support.consortium.members import generate_member
from support.consortium.sample_app import install_journal
from support.docs.example_client import EXAMPLES, following

Outcome = following.Outcome


class BalancedSandbox(RealSandbox if EXECUTABLE else Sandbox):
    def configuration(self, name, command, host, **more):
        """Make each node's certificate valid for the balancer's address too."""
        names = {"subject_alt_names": [f"iPAddress:{host}", "iPAddress:127.0.0.1"]}
        made = super().configuration(name, command, host, node_certificate=names, **more)
        if name == "redirecting":
            made["network"]["rpc_interfaces"]["primary"]["redirections"] = {"to_primary": {"kind": "NodeByRole"}}
        return made


@dataclass
class Balancer:
    """Acts as a Kubernetes Service: a change of `target` affects only new connections."""

    target: RunningNode
    connections: list[asyncio.Event] = field(default_factory=list)
    """For each connection, an event that lets responses through."""
    held: int = 0

    def hold_responses(self):
        for flowing in self.connections:
            flowing.clear()

    async def relay(self, reader, writer):
        flowing = asyncio.Event()
        flowing.set()
        self.connections.append(flowing)
        node_reader, node_writer = await asyncio.open_connection(self.target.host, 8080)
        await asyncio.gather(self._copy(reader, node_writer), self._copy(node_reader, writer, flowing))

    async def _copy(self, reader, writer, flowing=None):
        try:
            while data := await reader.read(65536):
                if flowing is not None and not flowing.is_set():
                    self.held += 1
                    await flowing.wait()
                writer.write(data)
        finally:
            writer.close()


@dataclass
class World:
    """A service of one node behind a balancer. An old service keeps running, as an isolated node would."""

    sandbox: Sandbox
    first: RunningNode
    balancer: Balancer
    published: str | Exception
    fetches: int = 0
    client: following.FollowingClient = field(init=False)

    async def source(self):
        self.fetches += 1
        if isinstance(self.published, Exception):
            raise self.published
        return self.published

    async def recover(self, old):
        previous, name = await old.service_certificate(), f"r{len(self.sandbox.nodes)}"
        node = await self.sandbox.recover(name, previous, ledger=old.ledger)
        await self.sandbox.serving(node)
        await self.sandbox.open(node, previous=previous)
        await self.sandbox.submit_shares(node)
        await is_open(node)
        return node

    async def switch_to(self, node):
        self.balancer.target, self.published = node, await node.service_certificate()
        await self.client.close_connections()

    async def recoveries(self):
        return (await self.client.request("GET", "/node/network")).json()["recovery_count"]

    async def write(self):
        response = await self.client.request("POST", "/app/journal", json={"key": "a", "value": "b"})
        return response.raise_for_status()

    async def until_fetched_again(self):
        target = self.fetches + 2

        async def fetched():
            return self.fetches >= target

        await until(fetched)


async def is_open(node):
    async def ready():
        return await node.status("/node/ready/app") == 204

    await until(ready)


@pytest.fixture
async def world(tmp_path, monkeypatch):
    monkeypatch.setattr(following, "FETCH_INTERVAL", 0.02)
    monkeypatch.setattr(following, "POLL_INTERVAL", 0.02)
    files = sorted(Path(constitution.__file__).with_name("default").glob("*.js"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", list(map(str, files)))
    sandbox = BalancedSandbox(tmp_path, election_timeout=4)
    try:
        node = await sandbox.start("n0")
        await sandbox.activate(node)
        await sandbox.propose(node, install_journal())
        await sandbox.open(node)
        await is_open(node)
        world = World(sandbox, node, Balancer(node), await node.service_certificate())
        async with serve(world.balancer.relay) as url, following.FollowingClient(url, world.source) as world.client:
            yield world
    finally:
        await sandbox.close()


async def test_healthy_service_needs_one_fetch_and_keeps_its_connection(world):
    await asyncio.gather(*(world.recoveries() for _ in range(5)))
    opened = len(world.balancer.connections)
    assert await world.client.wait_for_commit(await world.write()) is Outcome.COMMITTED
    assert (world.fetches, len(world.balancer.connections)) == (1, opened)


async def test_requests_wait_until_the_source_has_the_recovered_service(world):
    await world.recoveries()
    world.balancer.target = recovered = await world.recover(world.first)
    await world.client.close_connections()
    requests = [asyncio.create_task(world.recoveries()) for _ in range(5)]
    await world.until_fetched_again()
    assert not any(each.done() for each in requests)
    world.published = await recovered.service_certificate()
    assert await asyncio.gather(*requests) == [1] * 5


async def test_response_of_the_old_service_is_discarded_after_the_new_one_has_answered(world):
    await world.recoveries()
    recovered = await world.recover(world.first)
    world.client.timeout = 60
    [to_old_service] = world.client._idle
    world.balancer.hold_responses()
    slow = asyncio.create_task(world.recoveries())

    async def is_held():
        return world.balancer.held > 0

    await until(is_held)
    await world.switch_to(recovered)
    assert await world.recoveries() == 1
    for flowing in world.balancer.connections:
        flowing.set()
    with pytest.raises(following.ServiceReplaced):
        await slow
    assert to_old_service.is_closed
    assert await asyncio.gather(world.recoveries(), world.recoveries()) == [1, 1]


@pytest.mark.parametrize("knew_old_service", [True, False])
async def test_client_does_not_return_to_the_old_service_when_the_source_goes_backwards(world, knew_old_service):
    if knew_old_service:
        await world.recoveries()
    recovered = await world.recover(world.first)
    await world.switch_to(recovered)
    assert await world.recoveries() == 1
    await world.switch_to(world.first)
    request = asyncio.create_task(world.recoveries())
    await world.until_fetched_again()
    world.balancer.target = recovered
    assert await request == 1


async def test_client_does_not_return_to_another_recovery_of_the_same_ledger(world):
    abandoned, successor = await world.recover(world.first), await world.recover(world.first)
    for node in (abandoned, successor):
        await world.switch_to(node)
        await world.recoveries()
    await world.switch_to(abandoned)
    world.client.patience = 0.5
    with pytest.raises(following.NotSent):
        await world.recoveries()


async def test_renewed_certificate_belongs_to_the_same_service(world):
    write, original = await world.write(), world.published
    renewal = actions.set_service_certificate_validity(actions.certificate_time(time.time() - 3600), 20)
    await world.sandbox.propose(world.first, renewal)
    world.published = await world.first.service_certificate()
    assert world.published != original
    world.client._must_fetch, world.client._next_fetch = True, 0  # as after the expiry of the original
    assert await world.client.wait_for_commit(write) is Outcome.COMMITTED
    assert (await world.write()).extensions["ccf"].certificate == world.published


@pytest.mark.parametrize("fault", ["down", "not a certificate", "bundle"])
async def test_faulty_source_neither_stops_the_client_nor_widens_its_trust(world, fault, caplog):
    await world.recoveries()
    world.balancer.target = recovered = await world.recover(world.first)
    await world.client.close_connections()
    bundle = await recovered.service_certificate() + world.published
    world.published = {"down": httpx.ConnectError("refused"), "not a certificate": "<html>", "bundle": bundle}[fault]
    request = asyncio.create_task(world.recoveries())
    await world.until_fetched_again()
    world.balancer.target = world.first
    assert await request == 0
    assert "Cannot fetch the service certificate" in caplog.text


async def test_timeout_drops_every_kept_connection_and_does_not_repeat_the_write(world):
    world.client.timeout = 2
    await world.recoveries()
    await asyncio.gather(*(world.recoveries() for _ in range(3)))
    opened = len(world.balancer.connections)
    world.balancer.hold_responses()
    with pytest.raises(httpx.ReadTimeout):
        await world.write()
    assert len(world.balancer.connections) == opened
    await world.recoveries()


async def test_connection_failure_is_reported_without_a_fetch(world):
    await world.recoveries()
    await world.client.close_connections()
    world.first.node.kill()
    with pytest.raises(httpx.ConnectError):
        await world.write()
    assert world.fetches == 1


async def test_after_a_connect_timeout_a_request_does_not_wait_for_an_attempt_that_was_dropped(world, monkeypatch):
    await world.recoveries()
    await world.client.close_connections()
    loop, drops = asyncio.get_running_loop(), iter([True] * 3)
    connect = loop.create_connection

    async def drop_first_attempts(*arguments, **options):
        if next(drops, False):
            await asyncio.Future()
        return await connect(*arguments, **options)

    monkeypatch.setattr(loop, "create_connection", drop_first_attempts)
    monkeypatch.setattr(following, "CONNECT_TIMEOUT", 0.01)
    with pytest.raises(httpx.ConnectTimeout):
        await world.recoveries()
    monkeypatch.setattr(following, "CONNECT_TIMEOUT", 60)
    assert await world.recoveries() == 0


async def test_concurrent_requests_share_the_attempts_at_an_address_that_drops_packets(world, monkeypatch):
    await world.recoveries()
    await world.client.close_connections()
    loop, waiting, counts = asyncio.get_running_loop(), set(), []

    async def drop(*_, **__):
        waiting.add(attempt := asyncio.Future())
        counts.append(sum(not one.done() for one in waiting))
        await attempt

    monkeypatch.setattr(loop, "create_connection", drop)
    monkeypatch.setattr(following, "CONNECT_TIMEOUT", 0.01)
    monkeypatch.setattr(following, "POLL_INTERVAL", 60)
    with pytest.raises(httpx.ConnectTimeout):
        await world.recoveries()
    errors = await asyncio.gather(*(world.recoveries() for _ in range(50)), return_exceptions=True)
    assert {type(error) for error in errors} == {httpx.ConnectTimeout}
    assert max(counts) == 1


async def test_recovered_service_tells_kept_writes_from_lost_ones(world):
    kept = await world.write()
    assert await world.client.wait_for_commit(kept) is Outcome.COMMITTED
    recovered = await world.recover(world.first)
    lost = await world.write()
    await world.switch_to(recovered)
    assert await world.client.wait_for_commit(kept) is Outcome.COMMITTED
    assert await world.client.wait_for_commit(lost) is Outcome.INVALID


async def test_reused_tx_id_is_not_reported_as_committed(world):
    abandoned, successor = await world.recover(world.first), await world.recover(world.first)
    await world.switch_to(abandoned)
    lost = await world.write()
    await world.switch_to(successor)
    for _ in range(5):
        assert await world.client.wait_for_commit(await world.write()) is Outcome.COMMITTED
    reused = await successor.get(f"/node/tx?transaction_id={lost.headers['x-ms-ccf-transaction-id']}")
    assert reused["status"] == "Committed"
    assert await world.client.wait_for_commit(lost) is Outcome.UNKNOWN


async def test_outcome_is_unknown_while_the_service_is_down(world):
    write = await world.write()
    world.first.node.kill()
    assert await world.client.wait_for_commit(write, within=0.3) is Outcome.UNKNOWN


def new_user(files):
    """Write a new certificate and key to `files`, and return the action that adds this user."""
    user = generate_member("carol")
    files[0].write_text(user.certificate_pem)
    files[1].write_text(user.key_pem)
    return {"name": "set_user", "args": {"cert": user.certificate_pem}}


async def test_user_is_authenticated_and_a_refusal_has_no_outcome(world, tmp_path):
    files = tmp_path / "carol.pem", tmp_path / "carol.key"
    await world.sandbox.propose(world.first, install_journal(authenticated=True), new_user(files))
    entry = {"key": "a", "value": "b"}
    with pytest.raises(ValueError, match="status 401"):
        await world.client.wait_for_commit(await world.client.request("POST", "/app/journal", json=entry))
    async with following.FollowingClient(world.client.url, world.source, user=files) as client:
        assert (await client.request("POST", "/app/journal", json=entry)).status_code == 200


async def test_replaced_user_key_is_used_after_a_401_once_both_files_are_complete(world, tmp_path, caplog):
    files = tmp_path / "carol.pem", tmp_path / "carol.key"
    await world.sandbox.propose(world.first, install_journal(authenticated=True), new_user(files))
    old_id = x509.load_pem_x509_certificate(files[0].read_bytes()).fingerprint(hashes.SHA256()).hex()
    old_key = files[1].read_text()
    async with following.FollowingClient(world.client.url, world.source, user=files) as client:

        async def write():
            return (await client.request("POST", "/app/journal", json={"key": "a", "value": "b"})).status_code

        assert await asyncio.gather(write(), write()) == [200, 200]
        await world.sandbox.propose(world.first, {"name": "remove_user", "args": {"user_id": old_id}}, new_user(files))
        new_key = files[1].read_text()
        files[1].write_text(old_key)
        assert await write() == 401
        assert "Cannot load the user's certificate and key" in caplog.text
        files[1].write_text(new_key)
        assert await write() == 401
        assert await asyncio.gather(write(), write()) == [200, 200]


async def test_redirected_write_commits_and_the_client_leaves_the_backup_node(world):
    backup = await world.sandbox.join("redirecting", world.first)
    await world.sandbox.trust(world.first, backup)
    await is_open(backup)
    world.balancer.target = backup
    redirected = await world.write()
    assert redirected.url.host == world.first.host
    world.balancer.target = world.first
    assert (await world.write()).url.host == httpx.URL(world.client.url).host
    assert await world.client.wait_for_commit(redirected) is Outcome.COMMITTED


@pytest.mark.parametrize(
    ("status", "location", "sent"),
    [
        pytest.param(307, "https://{host}/app/journal?a=1", 1 + following.MAX_REDIRECTS, id="endless redirects"),
        pytest.param(307, "http://{host}/app/journal?a=1", 1, id="redirect without TLS"),
        pytest.param(307, "https://{host}/app/other", 1, id="the application's redirect"),
        pytest.param(303, "https://{host}/app/journal?a=1", 1, id="another kind of redirect"),
        pytest.param(504, "https://{host}/app/journal?a=1", 1, id="forwarding timeout"),
    ],
)
async def test_write_is_repeated_with_its_credentials_only_after_a_redirect_by_ccf(tmp_path, status, location, sent):
    received = []

    async def network(_):
        return web.json_response({"recovery_count": 0, "current_service_create_txid": "2.1"})

    async def journal(request):
        received.append((request.query_string, request.headers["Authorization"], await request.text()))
        return web.Response(status=status, headers={"Location": location.format(host=request.host)})

    async def source():
        return (tmp_path / "ca.crt").read_text()

    routes = web.get("/node/network", network), web.post("/app/{endpoint}", journal)
    async with (
        https_server(tmp_path / "ca.crt", *routes) as port,
        following.FollowingClient(f"https://127.0.0.1:{port}", source) as client,
    ):
        options = {"params": {"a": 1}, "headers": {"Authorization": "Bearer token"}, "content": "entry"}
        assert (await client.request("POST", "/app/journal", **options)).status_code == status
    assert received == [("a=1", "Bearer token", "entry")] * sent


@pytest.mark.parametrize(
    ("tx_id", "status", "previous", "expected"),
    [
        pytest.param("4.99", "Committed", b"old", Outcome.COMMITTED, id="recovered write"),
        pytest.param("4.99", "Invalid", b"old", Outcome.INVALID, id="write of a lost view"),
        pytest.param("4.99", "Unknown", b"old", None, id="lagging node"),
        pytest.param("4.100", "Committed", b"old", Outcome.INVALID, id="TxID that the successor reused"),
        pytest.param("9.200", "Unknown", b"old", Outcome.INVALID, id="lost write in a future view"),
        pytest.param("4.99", "Committed", b"missed", Outcome.UNKNOWN, id="a missed service may have reused it"),
        pytest.param("4.99", "Invalid", b"missed", Outcome.INVALID, id="absent after two recoveries"),
    ],
)
def test_status_from_a_later_service(tx_id, status, previous, expected):
    writer = following.Service("", None, b"old", 0, 1, None)
    reporter = following.Service("", None, b"new", 1, 100, previous)
    assert following._outcome(tx_id, status, writer, reporter) is expected


@pytest.mark.parametrize("url", ["http://agent.example/x", "http://127.0.0.1.example/x", "http://192.0.2.1/x", "x"])
def test_plain_http_to_another_host_is_refused(url):
    with pytest.raises(ValueError, match="Use HTTPS or a loopback address"):
        following.from_agent(url)


@pytest.mark.parametrize("url", ["http://localhost:1/x", "http://127.0.0.1/x", "http://[::1]/x", "https://a.example/x"])
def test_loopback_and_https_are_accepted(url):
    assert callable(following.from_agent(url))


def loopback_tls(ca_file):
    """Return a server's TLS context for 127.0.0.1, and write the certificate of its CA to `ca_file`.

    As on older EKS clusters, neither certificate has a key identifier.
    """
    ca_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    issuer, subject = (x509.Name.from_rfc4514_string(f"CN={name}") for name in ("authority", "server"))
    validity = datetime.now(UTC) - timedelta(days=1), datetime.now(UTC) + timedelta(days=1)
    authority = x509.CertificateBuilder(issuer, issuer, ca_key.public_key(), 1, *validity)
    authority = authority.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
    ca_file.write_bytes(authority.sign(ca_key, hashes.SHA256()).public_bytes(Encoding.PEM))
    names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    server = x509.CertificateBuilder(issuer, subject, key.public_key(), 2, *validity)
    certificate = server.add_extension(names, critical=False).sign(ca_key, hashes.SHA256()).public_bytes(Encoding.PEM)
    server_file = ca_file.with_name("server.pem")
    server_file.write_bytes(certificate + key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(server_file)
    return context


@asynccontextmanager
async def https_server(ca_file, *routes):
    """Serve `routes` on 127.0.0.1, and yield the port."""
    application = web.Application()
    application.add_routes(routes)
    runner = web.AppRunner(application)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=loopback_tls(ca_file)).start()
        yield runner.addresses[0][1]
    finally:
        await runner.cleanup()


async def test_agent_behind_a_proxy_is_read_only_if_the_proxy_is_trusted(tmp_path):
    async def proxy(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\npem")

    async with serve(proxy, loopback_tls(tmp_path / "ca.crt")) as url:
        assert await following.from_agent(f"{url}/service_cert.pem", tmp_path / "ca.crt")() == "pem"
        with pytest.raises(httpx.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
            await following.from_agent(f"{url}/service_cert.pem")()


async def test_config_map_is_read_with_the_example_role_and_the_current_token(tmp_path, monkeypatch):
    _, role, _ = yaml.safe_load_all((EXAMPLES / "certificate-reader.yaml").read_text())
    [rule] = role["rules"]
    current, previous = (generate_member(name).certificate_pem for name in ("current", "previous"))
    service = ServiceStatus(certificate=current, previous_certificate=previous)
    config_map = identity_config_map(NetworkRef("bank", "shop", "uid"), service)
    assert (rule["resourceNames"], rule["verbs"]) == ([config_map["metadata"]["name"]], ["get"])

    async def get(request):
        return web.json_response(config_map, status=200 if request.headers["Authorization"] == "Bearer new" else 401)

    path = f"/api/v1/namespaces/shop/{rule['resources'][0]}/{rule['resourceNames'][0]}"
    async with https_server(tmp_path / "ca.crt", web.get(path, get)) as port:
        (tmp_path / "namespace").write_text("shop")
        (tmp_path / "token").write_text("expired")
        monkeypatch.setattr(following, "SERVICE_ACCOUNT", tmp_path)
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(port))
        fetch = following.from_config_map("bank")
        with pytest.raises(ValueError, match="401"):
            await fetch()
        (tmp_path / "token").write_text("new\n")
        assert await fetch() == current
