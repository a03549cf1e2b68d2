"""Tests `keys check` against a running node. Set CCF_EXECUTABLE to use a real one."""

import asyncio
import base64
import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import set_member
from ccf_operator.cli.commands import keys
from ccf_operator.cli.errors import Exit
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox
from contract.url_members import Members, save
from support.consortium.members import generate_member

FILES = "--cert alice.crt --key alice.key --enc-key alice.enc"
SIGN = "openssl dgst -sha384 -sign"
DECRYPT = "openssl pkeyutl -decrypt -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -inkey"


@pytest.fixture(scope="module")
def bob():
    return generate_member("bob")


@pytest.fixture
async def sandbox(tmp_path):
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path)
    yield sandbox
    await sandbox.close()


@pytest.fixture
async def node(sandbox):
    node = await sandbox.start()
    await sandbox.activate(node)
    await sandbox.open(node)
    return node


@pytest.fixture
def plugin(sandbox, node, bob, tmp_path, monkeypatch, capsys):
    """Alice is the service's only member."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    for name, member in (("alice", sandbox.members[0]), ("bob", bob)):
        save(f"{name}.crt", member.certificate_pem)
        save(f"{name}.key", member.key_pem)
        save(f"{name}.enc", member.encryption_key_pem)
    members = Members(sandbox, capsys)
    members.use(node)
    return members


async def failures(plugin, options):
    code = await plugin.run(f"keys check -o json {options}")
    assert plugin.out, plugin.err
    failed = [name for name, check in json.loads(plugin.out)["checks"].items() if not check["passed"]]
    assert code == (Exit.CHECK_FAILED if failed else Exit.DONE)
    return failed


async def test_each_fault_of_a_key_fails_its_own_check(plugin, bob):
    save("chain.crt", bob.certificate_pem + plugin.sandbox.members[0].certificate_pem)
    assert await failures(plugin, f"--cert alice.crt --sign-command '{SIGN} alice.key'") == ["share"]
    assert "--enc-key" in plugin.out
    assert await plugin.run(f"keys save {FILES}") == Exit.DONE
    expected = {
        "": [],
        "--cert chain.crt --key alice.key --enc-key alice.enc": [],
        "--key bob.key": ["signing"],
        "--key lost --enc-key lost": ["signing", "share"],
        "--enc-key bob.enc": ["share"],
        f"--sign-command '{SIGN} bob.key'": ["signing"],
        "--sign-command ./lost": ["signing"],
        f"--decrypt-command '{DECRYPT} bob.enc'": ["share"],
        f"--decrypt-command 'echo 01000000{'ab' * 40}'": ["share"],
    }
    assert {options: await failures(plugin, options) for options in expected} == expected
    assert await plugin.run("keys check --known-service bob.crt") == Exit.UNSAFE


async def test_the_current_share_is_decrypted_but_neither_sent_nor_printed(plugin, node, monkeypatch):
    alice = plugin.sandbox.members[0]
    async with await plugin.sandbox.client(node) as client:
        encrypted = (await client.get(f"/gov/recovery/encrypted-shares/{alice.member_id}"))["encryptedShare"]
    monkeypatch.delattr(gov_api.GovernanceClient, "post")
    save("decrypt", f"tee last-input | {DECRYPT} alice.enc")
    check = f"keys check --cert alice.crt --sign-command '{SIGN} alice.key' --decrypt-command 'sh decrypt'"
    save("service.crt", await node.service_certificate())

    assert await plugin.run(f"{check} --known-service service.crt") == Exit.DONE

    assert await asyncio.to_thread(Path("last-input").read_bytes) == base64.b64decode(encrypted)
    assert plugin.out + plugin.err == "✓ membership: passed\n✓ signing: passed\n✓ share: passed\n"


async def test_a_voter_passes_once_active_unless_it_expects_a_share(plugin, node, bob):
    voter = "--cert bob.crt --key bob.key"
    assert await failures(plugin, voter) == ["membership"]
    await plugin.sandbox.propose(node, set_member(bob.certificate_pem))
    assert await failures(plugin, voter) == ["membership"]
    async with await plugin.sandbox.client(node) as client:
        await client.activate(bob)
    assert await failures(plugin, voter) == []
    assert await failures(plugin, f"{voter} --enc-key bob.enc") == ["share"]


async def test_windows_accepts_key_files_but_refuses_commands(plugin, monkeypatch):
    monkeypatch.setattr(keys, "sys", SimpleNamespace(platform="win32"))
    assert await failures(plugin, FILES) == []
    assert await plugin.run(f"keys check {FILES} --sign-command sign") == Exit.USAGE
    assert "WSL" in plugin.err
