"""Members and clients of nodes that redirect writes. Set CCF_EXECUTABLE to use real nodes."""

import itertools

import pytest

from ccf_operator.ccf.governance.actions import set_js_app
from ccf_operator.cli.errors import Exit
from contract.agent_group import P256, AgentGroup, kill, url_of
from contract.agent_setup import member, service_status
from contract.proxies import forwarder
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.url_members import KNOWN, Members, save

MODULE = "export function get() { return {}; }"
ENDPOINT = {
    "js_module": "app.js",
    "js_function": "get",
    "forwarding_required": "never",
    "authn_policies": [],
    "mode": "readonly",
    "openapi": {},
}
VERSION = "?api-version=2024-07-01"


@pytest.fixture
def redirections():
    return {f"to_{role}": {"kind": "NodeByRole", "target": {"role": role}} for role in ("primary", "backup")}


@pytest.fixture
async def agents(tmp_path, monkeypatch, redirections):
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(
        tmp_path, members=[member(0), member(1)], threshold=2, election_timeout=30, signature_delay=0.05
    )
    original = sandbox.configuration

    def configuration(*arguments, **settings):
        result = original(*arguments, **settings)
        result["network"]["rpc_interfaces"]["primary"]["redirections"] = redirections
        return result

    monkeypatch.setattr(sandbox, "configuration", configuration)
    monkeypatch.chdir(tmp_path)
    for who in map(member, range(2)):
        save(f"{who.name}_key.pem", who.key_pem)
        save(f"{who.name}_enc.pem", who.encryption_key_pem)
    group = AgentGroup(sandbox)
    try:
        async with forwarder(lambda: group.target.node.address("primary")) as group.url:
            yield group
    finally:
        await sandbox.close()


async def recover_with_backup(agents):
    old = await agents.open_service("old")
    await agents.start(old)
    save("service_cert.pem", agents.certificate)
    await kill(old)
    primary = await agents.offer_recovery("new", old.ledger)
    backup = await agents.sandbox.join("backup", primary, **P256)
    await agents.sandbox.serving(backup)
    return primary, backup


async def until_status(node, status):
    async def has_status():
        return await service_status(node) == status

    await until(has_status, within=60)


async def test_members_find_the_primary_at_their_address_and_follow_no_redirect(agents, capsys):
    primary, backup = await recover_with_backup(agents)
    plugin, agent = Members(agents.sandbox, capsys), agents.members[1]
    turns = iter([backup])

    async with forwarder(lambda: next(turns, primary).node.address("primary")) as plugin.url:
        assert await plugin.sign("member0", f"open {KNOWN}") == ["proposal", "ballot"]
        agent.files.url = plugin.url
        await agents.restart(agent)

        async def poll_through_backup_until(status):
            async def poll():
                nonlocal turns
                turns = iter([backup])
                await agent.loop.poll()
                return await service_status(backup) == status

            await until(poll, within=30)

        await poll_through_backup_until("WaitingForRecoveryShares")
        share = f"submit-share {KNOWN} --enc-key member0_enc.pem"
        turns = itertools.repeat(backup)
        assert await plugin.attempt("member0", share) == Exit.UNREACHABLE
        assert "redirect" in plugin.err
        turns = itertools.cycle([backup, primary])
        await plugin.sign_externally("member0", share, "share")
        await poll_through_backup_until("Open")
    assert {entry["node"] for entry in agent.files.audit("Signing")} == {primary.node.node_id}


async def test_which_requests_are_redirected(agents, redirections):
    redirections["to_primary"] = {"kind": "StaticAddress", "target": {"address": "bank.example:443"}}
    sandbox = agents.sandbox
    primary = await sandbox.start(**P256)
    await sandbox.activate(primary)
    backup = await sandbox.join("backup", primary, **P256)
    await sandbox.serving(backup)
    await sandbox.serving(await sandbox.join("through-backup", backup, **P256))
    endpoints = {"/default": {"get": ENDPOINT}}
    for strategy in ("none", "to_backup"):
        endpoints[f"/{strategy}"] = {"get": {**ENDPOINT, "redirection_strategy": strategy}}
    await sandbox.propose(primary, set_js_app({"endpoints": endpoints}, {"app.js": MODULE}))
    await sandbox.open(primary)

    async def location(node, path, method="GET", interface="primary"):
        answer = await node.ask(path, interface=interface, method=method)
        return answer.headers["location"].removesuffix(path) if answer.status_code == 307 else None

    async def redirects_reads():
        return await location(backup, "/app/default?key=a") == "https://bank.example:443"

    await until(redirects_reads)
    for method, path in (
        ("POST", f"/gov/members/proposals:create{VERSION}"),
        ("POST", f"/gov/recovery/members/{member(0).member_id}:recover{VERSION}"),
        ("DELETE", f"/node/network/nodes/{'0' * 64}"),
    ):
        assert await location(backup, path, method) == "https://bank.example:443"
        assert await location(backup, path, method, "operator") is None
    for path in ("/node/network", "/node/quotes", f"/gov/service/info{VERSION}", "/app/none?key=a", "/app/to_backup"):
        assert await location(backup, path) is None
    assert await location(primary, "/app/to_backup") in {url_of(backup), url_of(sandbox.nodes["through-backup"])}
