"""Members review a proposal and vote with ballot files. The nodes are real if CCF_EXECUTABLE is set."""

import hashlib
import json
import re
import time
from dataclasses import replace

import pytest

from ccf_operator.ccf.governance import gov_api, messages
from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.cli.errors import Exit
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox
from contract.url_members import Members, save
from support.consortium.members import generate_member

KNOWN = "--known-service service_cert.pem"
ACCEPT = json.dumps({"ballot": "export function vote (rawProposal, proposerId) { return true }"})
BAD_BALLOTS = {
    ACCEPT: "Failed to compile",
    "function vote() { return true }": "Failed to find export 'vote'",
    "export const vote = true": "'vote'",
    f"import 'missing'; {messages.YES}": "Failed to compile",
}


@pytest.fixture
async def members(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    people = [generate_member("alice"), generate_member("bob")]
    for one in people:
        save(f"{one.name}_cert.pem", one.certificate_pem)
        save(f"{one.name}_key.pem", one.key_pem)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=people)
    yield Members(sandbox, capsys)
    await sandbox.close()


async def test_members_see_the_signed_proposal_and_only_valid_ballots_are_stored(members):
    sandbox, alice = members.sandbox, members.sandbox.members[0]
    node = await sandbox.start()
    await sandbox.activate(node)
    await sandbox.open(node)
    members.use(node)
    save("service_cert.pem", await node.service_certificate())
    content = b'{"actions": [{"name": "other", "name": "trigger_snapshot"}], "note": "%bLAST"}' % (b"line\\n" * 50)
    digest = hashlib.sha256(content).hexdigest()
    async with await sandbox.client(node) as client:
        request = replace(messages.proposal([], int(time.time())), payload=content)
        proposal = (await client.send(alice.sign(request)))["proposalId"]
        for script, message in BAD_BALLOTS.items():
            with pytest.raises(gov_api.GovernanceError, match=message) as refused:
                await client.vote(alice, proposal, script)
            assert (refused.value.status, refused.value.code) == (500, "InternalError")
    [listed] = await members.read("proposals")
    assert (listed["voted"], list(listed["otherFields"])) == ([], ["note"])

    save("accept.json", ACCEPT)
    assert await members.attempt("alice", f"vote {proposal} accept.json {KNOWN}") == Exit.DONE, members.err
    for fact in (digest, "rawProposal", "name is repeated", "(proposal).note"):
        assert fact in members.out
    assert "LAST" not in members.out
    [suggested] = re.findall(r"kubectl-ccf (proposals .*)", members.out)
    assert await members.paste(suggested) == Exit.DONE, members.err
    assert "LAST" in members.out
    assert await members.run("proposals --show unknown") == Exit.NOT_FOUND

    await members.sign_externally("bob", f"vote {proposal} accept.json {KNOWN}", "vote")
    for fact in (digest, "rawProposal", "was accepted"):
        assert fact in members.out

    save("proposal.json", json.dumps({"actions": [trigger_snapshot()]}))
    await members.sign_externally("bob", f"propose proposal.json {KNOWN}", "propose")
    assert "trigger_snapshot" in members.out
    [listed] = await members.read("proposals")
    async with await sandbox.client(node) as client:
        counted = await client.vote(alice, listed["proposalId"], f"throw Error('ignored'); {messages.YES}")
    assert counted.state == "Accepted"
