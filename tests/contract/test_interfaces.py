"""What an interface serves, forwards and redirects (CCF facts §1, §3)."""

import asyncio
from contextlib import ExitStack
from typing import Any

import httpx
import pytest

from contract.sandbox import RunningNode, Sandbox, until

pytestmark = pytest.mark.extended

PROPOSAL = "/gov/members/proposals:create?api-version=2024-07-01"
TO_PRIMARY = {"redirections": {"to_primary": {"kind": "NodeByRole", "target": {"role": "primary"}}}}


def interfaces(host: str, **more: Any) -> dict[str, Any]:
    return {
        "rpc_interfaces": {
            "primary": {"bind_address": f"{host}:8080", **more},
            "operator": {"bind_address": f"{host}:8082", "endorsement": {"authority": "Node"}},
        }
    }


async def start_two_nodes(sandbox: Sandbox, **more: Any) -> list[RunningNode]:
    hosts = [sandbox.new_host(), sandbox.new_host()]
    first = await sandbox.start("n0", host=hosts[0], network=interfaces(hosts[0], **more))
    await sandbox.serving(first)
    second = await sandbox.join("n1", first, host=hosts[1], network=interfaces(hosts[1], **more))
    await sandbox.serving(second)
    return [first, second]


async def test_backup_with_redirections_redirects_writes_to_the_primary(sandbox: Sandbox) -> None:
    first, backup = await start_two_nodes(sandbox, **TO_PRIMARY)
    answer = await backup.ask(PROPOSAL, interface="primary", method="POST", content=b"")
    assert answer.status_code == 307
    assert answer.headers["location"] == f"https://{first.node.address('primary')}{PROPOSAL}"


async def test_backup_with_redirections_returns_503_without_a_primary(sandbox: Sandbox) -> None:
    first, backup = await start_two_nodes(sandbox, **TO_PRIMARY)
    first.node.kill()

    async def alone() -> bool:
        return (await backup.get("/node/network"))["primary_id"] is None

    await until(alone)
    answer = await backup.ask(PROPOSAL, interface="primary", method="POST", content=b"")
    assert (answer.status_code, answer.json()["error"]["code"]) == (503, "PrimaryNotFound")


async def test_only_accepted_endpoints_are_served(sandbox: Sandbox) -> None:
    first, _ = await start_two_nodes(sandbox, accepted_endpoints=["/node/join", "/node/st.*"])
    assert (await first.ask("/node/state", interface="primary")).status_code == 200
    assert (await first.ask("/node/network", interface="primary")).status_code == 503


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "/node/network/nodes/self", 200),
        ("GET", "/node/network/nodes/abc", 503),
        ("DELETE", "/node/network/nodes/abc", 503),
        ("DELETE", "/node/network/nodes/self", 503),
        ("GET", "/node/nothing", 404),
    ],
)
async def test_endpoints_are_accepted_by_their_declared_paths(
    sandbox: Sandbox, method: str, path: str, status: int
) -> None:
    first, _ = await start_two_nodes(sandbox, accepted_endpoints=["/node/join", "/node/network/nodes/(self|abc)"])
    assert (await first.ask(path, interface="primary", method=method)).status_code == status


async def test_an_unsecured_interface_needs_no_tls(sandbox: Sandbox) -> None:
    import httpx

    host = sandbox.new_host()
    network = interfaces(host)
    network["rpc_interfaces"]["plain"] = {
        "bind_address": f"{host}:8083",
        "endorsement": {"authority": "Unsecured"},
        "accepted_endpoints": ["/node/version"],
    }
    await sandbox.start(host=host, network=network)
    async with httpx.AsyncClient(trust_env=False) as client:
        assert (await client.get(f"http://{host}:8083/node/version")).json()["ccf_version"].startswith("ccf-7")


@pytest.mark.parametrize(
    ("method", "path", "status", "code"),
    [
        ("GET", "/node/tx?transaction_id=x", 400, "InvalidQueryParameterValue"),
        ("GET", "/node/network/nodes?status=Dead", 400, "InvalidQueryParameterValue"),
        ("GET", "/node/network/nodes/abc", 404, "ResourceNotFound"),
        ("DELETE", "/node/network/nodes/abc", 404, "ResourceNotFound"),
        ("DELETE", "/node/network/nodes/{own}", 400, "NodeNotRetiredCommitted"),
        ("GET", "/node/nothing", 404, "ResourceNotFound"),
        ("POST", "/node/state", 405, "UnsupportedHttpVerb"),
        ("GET", "/app/journal", 404, "FrontendNotOpen"),
        ("GET", "/node/receipt?transaction_id=2.99", 404, "TransactionPendingOrUnknown"),
    ],
)
async def test_invalid_request_gets_the_expected_status_and_error_code(
    sandbox: Sandbox, method: str, path: str, status: int, code: str
) -> None:
    node = await sandbox.start()
    await sandbox.serving(node)
    answer = await node.ask(path.replace("{own}", node.node.node_id), method=method)
    assert (answer.status_code, answer.json()["error"]["code"]) == (status, code)


async def test_governance_is_closed_before_the_certificate_is_committed(sandbox: Sandbox) -> None:
    sandbox.signature_delay = 5
    node = await sandbox.start()
    answer = await node.ask("/gov/service/info?api-version=2024-07-01")
    assert (answer.status_code, answer.json()["error"]["code"]) == (404, "FrontendNotOpen")


async def test_full_interface_refuses_connections_and_another_reports_it(sandbox: Sandbox) -> None:
    host = sandbox.new_host()
    node = await sandbox.start(host=host, network=interfaces(host, max_open_sessions_soft=3, max_open_sessions_hard=5))
    await sandbox.serving(node)

    async def sessions() -> dict[str, int]:
        return (await node.get("/node/metrics"))["sessions"]["interfaces"]["primary"]

    async def until_active(count: int) -> None:
        async def is_reached() -> bool:
            return (await sessions())["active"] == count

        await until(is_reached)

    with ExitStack() as leaked:

        async def leak(count: int) -> None:
            for _ in range(count):
                _, writer = await asyncio.open_connection(host, 8080)
                leaked.callback(writer.close)

        await until_active(0)
        await leak(3)
        refused = await node.ask("/node/commit", interface="primary")
        assert (refused.status_code, refused.json()["error"]["code"]) == (503, "SessionCapExhausted")
        await until_active(3)
        await leak(4)
        with pytest.raises(httpx.TransportError):
            await node.ask("/node/commit", interface="primary")
        assert (await sessions()).items() >= {"active": 5, "peak": 5, "soft_cap": 3, "hard_cap": 5}.items()
    await until_active(0)
    assert (await node.ask("/node/commit", interface="primary")).status_code == 200
