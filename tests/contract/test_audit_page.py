"""Runs docs/operate/audit-a-ledger.md on a recovered service. With CCF_EXECUTABLE, the nodes are real."""

import asyncio
import json
import re
import shutil
import sys
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.ccf.governance.messages import member_id
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from support.consortium.members import generate_member
from support.docs.pages import Reading, commands
from support.docs.terminal import CommandFailed, Terminal

KUBECTL = r"""kubectl() { if [ "$1" = exec ]; then shift 3; "${@/#\/volume/volume}"; fi; }"""


@pytest.fixture
async def sandbox(tmp_path):
    members = [generate_member(name) for name in ("alice", "bob", "carol")]
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=members, threshold=2, election_timeout=4)
    yield made
    await made.close()


async def wait_until_open(node):
    async def is_open():
        return await node.status("/node/ready/app") == 204

    await until(is_open)


async def recovered_service(sandbox):
    """Return the node of an open, recovered service, and the certificate of the service before it."""
    lost = await sandbox.start()
    await sandbox.activate(lost)
    await sandbox.open(lost)
    await wait_until_open(lost)
    previous = await lost.service_certificate()
    lost.node.kill()
    node = await sandbox.recover("r0", previous, ledger=lost.ledger)
    await sandbox.serving(node)
    await sandbox.open(node, previous=previous)
    await sandbox.submit_shares(node)
    await wait_until_open(node)
    return node, previous


def put_on_volume(ledger, generation):
    """Copy a ledger as a candidate has it, with the earlier service's first file in `history`."""
    shutil.copytree(ledger, generation / "ledger")
    [first] = (generation / "ledger").glob("ledger_1-*")
    (generation / "history").mkdir()
    first.rename(generation / "history" / first.name)


async def test_auditor_verifies_a_recovered_service_and_detects_every_change(sandbox, tmp_path):
    node, previous = await recovered_service(sandbox)
    await sandbox.propose(node, trigger_snapshot())  # The service now forgets the opening.
    (work := tmp_path / "auditor").mkdir()
    put_on_volume(node.ledger, work / "volume/gen-1")
    certificate = await node.service_certificate()
    (work / "service_cert.pem").write_text(certificate)
    (work / "alice_cert.pem").write_text(sandbox.members[0].certificate_pem)
    variables = {
        "PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin",
        "GENERATION": "gen-1",
        "URL": f"https://{node.node.address('primary')}",
        "TXID": "2.1",
    }

    async def follow(blocks):
        with Terminal(work, variables) as terminal:
            terminal.run(KUBECTL)
            return await asyncio.to_thread(terminal.follow, list(blocks))

    page = Reading("operate/audit-a-ledger.md", __file__)
    await follow(page.section("Get the ledger"))
    assert "signed the ledger up to 4." in await follow(page.section("Verify the ledger"))
    alice = (await follow(page.section("See who voted"))).split()[0]
    assert "proves transaction 2.1\n" in await follow(page.section("Verify a receipt"))
    page.finish()

    proposals = (work / "proposals.txt").read_text()
    [opening] = re.findall(r"(\w{64}):\n(?:        .*\n)*?.*previous_service_identity", proposals)
    outcome = json.loads(re.findall(rf"{opening}:\n((?:        .*\n)+)", proposals)[-1])
    bob = member_id(sandbox.members[1].certificate_pem)
    assert (outcome["state"], outcome["final_votes"]) == ("Accepted", {alice: True, bob: True})
    assert await node.status(f"/gov/members/proposals/{opening}?api-version=2024-07-01") == 404

    _, verify_ledger, verify_receipt = (block for block in commands(page.page) if "python3 -" in block.text)

    async def assert_detected(block, file, old, new, error):
        content = file.read_bytes()
        assert old in content
        file.write_bytes(content.replace(old, new, 1))
        with pytest.raises(CommandFailed, match=error):
            await follow([block])
        file.write_bytes(content)

    [first] = (work / "ledger").glob("ledger_1-*")
    await assert_detected(verify_ledger, first, b"return true", b"return trux", "InvalidRoot")
    await assert_detected(verify_receipt, work / "receipt.json", b"ce:2.1:", b"ce:2.2:", "InvalidSignature")
    trusted, foreign = certificate.encode(), sandbox.members[0].certificate_pem.encode()
    await assert_detected(verify_ledger, work / "service_cert.pem", trusted, foreign, "has not signed")
    await assert_detected(verify_receipt, work / "service_cert.pem", trusted, foreign, "InvalidSignature")
    (work / "service_cert.pem").write_text(previous)
    assert "signed the ledger up to 2." in await follow([verify_ledger])
