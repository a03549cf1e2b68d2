"""The member commands with --url, against simulated nodes and without kubectl."""

import json
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.agent.__main__ import execute as agent_command
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.ccf.governance.actions import transition_service_to_open, trigger_snapshot
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.connections.url_access import open_url_session
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.member_checks import with_opening_checks
from ccf_operator.cli.sessions.service import ServiceFinding
from ccf_operator.member.agent_state import Stage, State, Stored, Successor
from ccf_operator.member.connection import connect
from ccf_operator.member.findings import CheckName
from ccf_operator.member.reading import witness
from ccf_operator.member.records import Witnessed
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from contract.sandbox import CONSTITUTION, Sandbox, until
from contract.services import open_service
from contract.url_members import KNOWN, Members, save, write_signature
from support.attestation import generated
from support.consortium import views
from support.consortium.members import generate_member
from support.docs.pages import Reading

WITNESS = "--witness state.json"


def save_state(witnessed, *successors):
    StateDirectory(Path()).save(Stored(State(witnessed, successors), "a member ID"))


@pytest.fixture(scope="module")
def people():
    return [generate_member("alice"), generate_member("bob")]


@pytest.fixture
async def members(tmp_path, monkeypatch, capsys, people):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("KUBECTL", raising=False)
    for one in people:
        save(f"{one.name}_cert.pem", one.certificate_pem)
        save(f"{one.name}_key.pem", one.key_pem)
        save(f"{one.name}_enc.pem", one.encryption_key_pem)
    sandbox = Sandbox(tmp_path, members=people, threshold=2)
    yield Members(sandbox, capsys)
    await sandbox.close()


async def recover(members, lost=None):
    """Replace an open service with a recovered one. Return its node and what an agent witnessed before."""
    lost = lost or await open_service(members.sandbox, transactions=1)
    members.use(lost)
    async with connect(members.url) as connection:
        witnessed = await witness(connection, Witnessed(connection.summary.identity))
    save("service_cert.pem", witnessed.identity.certificate)
    save_state(witnessed)
    lost.node.kill()
    node = await members.sandbox.recover("r0", witnessed.identity.certificate, ledger=lost.ledger)
    await members.sandbox.serving(node)
    members.use(node)
    return node, witnessed


async def test_members_open_and_govern_a_new_service(members):
    node = await members.sandbox.start()
    await members.sandbox.serving(node)
    members.use(node)
    found = await members.read("cert")
    assert found == {"network": None, "certificate": found["certificate"], "key": found["key"]}
    assert found["key"] == key_fingerprint(await node.service_certificate())
    assert found["key"][:8] in members.err
    assert await members.run("cert --previous") == Exit.NOT_NOW
    save("service_cert.pem", found["certificate"])

    assert await members.attempt("alice", "ack --known-service bob_cert.pem") == Exit.UNSAFE
    assert await members.attempt("alice", f"open {KNOWN}") == Exit.NOT_NOW
    assert f"kubectl-ccf ack {KNOWN} --url {members.url}\n" in members.err
    await members.sign("alice", f"ack {KNOWN}")
    await members.sign_externally("bob", f"ack {KNOWN}", "ack")
    assert [one["status"] for one in await members.read("members")] == ["Active", "Active"]
    assert "--known-service" in members.err, "the member is warned that the service was not identified"
    assert await members.sign("alice", f"open bank {KNOWN}") == ["proposal", "ballot"]
    assert json.loads(members.out)["network"] == "bank"
    await members.sign_externally("bob", f"open {KNOWN}", "open")
    assert await members.has_status("Open")

    save("proposal.json", json.dumps({"actions": [trigger_snapshot()]}))
    await members.sign("alice", f"propose proposal.json {KNOWN}")
    [proposal] = await members.read(f"proposals {KNOWN}")
    assert await members.sign("alice", f"withdraw {proposal['proposalId'][:8]} {KNOWN}") == ["withdrawal"]
    await members.sign_externally("bob", f"propose proposal.json {KNOWN}", "propose")
    [proposal] = await members.read("proposals")
    assert await members.sign("alice", f"vote {proposal['proposalId'][:8]} yes {KNOWN}") == ["ballot"]
    assert await members.read("proposals") == []

    before = await members.read("certificates")
    await members.sign("alice", f"renew --days 90 {KNOWN}")
    await members.sign_externally("bob", f"renew --days 90 {KNOWN}", "renew")
    after = await members.read("certificates")
    assert [one["of"] for one in after] == ["service", node.node.node_id]
    assert all(new["expiresAt"] > old["expiresAt"] for old, new in zip(before, after, strict=True))
    await members.run(f"constitution check {shlex.join(CONSTITUTION)} -o json")
    assert json.loads(members.out)["ccfVersion"] in (await node.get("/node/version"))["ccf_version"]

    self_signed = f"members --url https://{node.node.address('operator')}"
    assert await members.paste(self_signed) == Exit.UNSAFE


async def test_members_trust_only_the_nodes_that_they_name(members):
    node = await open_service(members.sandbox)
    members.use(node)
    save("service_cert.pem", await node.service_certificate())
    assert await members.sign("alice", f"trust {KNOWN}") == []
    joiner = (await members.sandbox.join("n1", node)).node.node_id

    async def rows():
        return {row["node_id"]: row["status"] for row in (await node.get("/node/network/nodes"))["nodes"]}

    async def is_pending():
        return joiner in await rows()

    await until(is_pending)
    assert await members.attempt("alice", f"trust {KNOWN}") == Exit.USAGE
    assert joiner in members.err
    await members.sign("alice", f"trust {KNOWN} --trust-node {joiner}")
    [proposal] = await members.read("proposals")
    assert await members.attempt("bob", f"vote {proposal['proposalId']} yes {KNOWN}") == Exit.UNSAFE
    await members.sign_externally("bob", f"vote {proposal['proposalId']} yes {KNOWN} --trust-node {joiner}", "vote")
    assert (await rows())[joiner] == "Trusted"


async def test_documented_commands_recover_a_service_without_cluster_access(members, monkeypatch):
    page = Reading("operate/member-tasks.md", __file__)

    async def follow(block, who):
        for name, file in (("CERT", "cert"), ("KEY", "key"), ("ENC_KEY", "enc")):
            monkeypatch.setenv(f"CCF_MEMBER_{name}", f"{who}_{file}.pem")
        line, _, file = block.strip().removeprefix("kubectl-ccf ").partition(" > ")
        line = line.replace("https://bank.example.com:8080", members.url)
        assert await members.paste(line if file else f"{line} --yes") == Exit.DONE, members.err
        if file:
            save(file, members.out)

    first, recovery = page.section("Work without cluster access")
    lost = await open_service(members.sandbox, transactions=1)
    members.use(lost)
    await follow(first.text, "alice")
    assert key_fingerprint(members.out) == key_fingerprint(await lost.service_certificate())
    await recover(members, lost)
    accept, share = recovery.text.splitlines()
    await follow(accept, "alice")
    assert [name for name in CheckName if name not in members.out] == []
    await follow(accept, "bob")
    for who in ("alice", "bob"):
        await follow(share, who)
    await until(lambda: members.has_status("Open"))
    page.finish()

    # A late member still has the previous certificate.
    assert await members.sign("alice", f"open {KNOWN}") == []
    assert await members.sign("alice", f"submit-share {KNOWN}") == []
    assert await members.attempt("alice", f"renew {KNOWN}") == Exit.UNSAFE
    assert await members.attempt("alice", f"renew {KNOWN} --accept-failed-check Lineage") == Exit.UNSAFE
    assert await members.read(f"proposals {KNOWN}") == []
    previous = await members.read("cert --previous")
    assert previous["key"] != (await members.read("cert"))["key"]
    await follow(first.text, "alice")
    assert await members.sign("alice", f"renew {KNOWN}") == ["proposal", "ballot"]


async def test_a_failed_check_is_named_and_must_be_accepted(members):
    node, witnessed = await recover(members)

    async def failed(options):
        assert await members.attempt("alice", f"open {options}") == Exit.UNSAFE
        return members.failed()

    assert await failed("--known-service bob_cert.pem") == ["Lineage"]
    assert await members.attempt("alice", f"open {WITNESS} --known-service bob_cert.pem") == Exit.USAGE
    save("policy.yaml", f"acceptVirtual: true\nhostData: ['{'1' * 64}']")
    assert await failed(f"{KNOWN} --policy policy.yaml") == ["Code", "TrustedNodes"]
    save_state(replace(witnessed, governance=replace(witnessed.governance, recovery_threshold=1)))
    assert await failed(WITNESS) == ["Governance"]
    rival = views.identity("rival")
    save_state(witnessed, Successor(rival, frozenset({witnessed.identity.key}), Stage.SHARE_RELEASED))
    assert await failed(WITNESS) == ["OneSuccessor"]
    save_state(replace(witnessed, tx_id=TxID(witnessed.tx_id.view, witnessed.tx_id.seqno + 100)))
    assert await failed(WITNESS) == ["NoRollback"]
    assert await failed(f"{WITNESS} --accept-failed-check Lineage") == ["NoRollback"]
    assert await members.read("proposals") == []

    accepted = f"{WITNESS} --accept-failed-check NoRollback"
    assert await members.sign("alice", f"open {accepted}") == ["proposal", "ballot"]
    [proposal] = await members.read("proposals")
    assert await members.attempt("bob", f"vote {proposal['proposalId']} yes {WITNESS}") == Exit.UNSAFE
    await members.sign_externally("bob", f"open {accepted}", "open")

    assert await members.run(f"share {WITNESS} --cert bob_cert.pem --out share") == Exit.DONE
    assert f"kubectl-ccf prepare submit-share --share - --out submit {WITNESS} --url {members.url}" in members.out
    prepare = f"prepare submit-share {accepted} --enc-key bob_enc.pem --cert bob_cert.pem --out submit"
    assert await members.run(prepare) == Exit.UNSAFE
    assert "reserve-share" in members.err
    assert await members.run(f"{prepare} --accept-failed-check OneSuccessor") == Exit.DONE
    write_signature("bob", "submit")
    assert await members.run(f"finish submit --signature submit.sig {accepted}") == Exit.UNSAFE
    assert await members.run("cert") == Exit.DONE
    save("recovered_cert.pem", members.out)
    assert agent_command(["reserve-share", "--state-dir=.", "recovered_cert.pem"]) == 0
    assert await members.run(f"finish submit --signature submit.sig {WITNESS}") == Exit.UNSAFE
    assert members.failed() == ["NoRollback"]

    other = await members.sandbox.recover(
        "r1", witnessed.identity.certificate, ledger=members.sandbox.nodes["n0"].ledger
    )
    await members.sandbox.serving(other)
    members.use(other)
    assert await members.run(f"finish submit --signature submit.sig {accepted}") == Exit.UNSAFE
    members.use(node)
    assert await members.run(f"finish submit --signature submit.sig {accepted}") == Exit.DONE

    await members.run("attestation -o json")
    [attested] = json.loads(members.out)["nodes"]
    save("policy.yaml", f"acceptVirtual: true\nhostData: ['{attested['checks'][-1]['detail'].split()[-1]}']")
    share = f"submit-share {accepted} --enc-key alice_enc.pem --policy policy.yaml"
    assert await members.sign("alice", share) == ["recovery_share"]
    await until(lambda: members.has_status("Open"))


async def test_an_opening_with_another_action_is_refused_and_can_be_withdrawn(members):
    members.sandbox.threshold = 1
    node, witnessed = await recover(members)
    opening = transition_service_to_open(await node.service_certificate(), witnessed.identity.certificate)
    async with await members.sandbox.client(node) as client:
        proposal = await client.propose(members.sandbox.members[1], [opening, trigger_snapshot()])
    assert await members.attempt("alice", f"open {KNOWN}") == Exit.UNSAFE
    assert members.failed() == ["Proposals"]
    vote = f"vote {proposal.proposal_id} yes {KNOWN}"
    assert await members.attempt("alice", vote) == Exit.UNSAFE
    assert "combines the opening with another action" in " ".join(members.err.split())
    assert await members.attempt("alice", f"{vote} --accept-failed-check Proposals") == 0

    # With cluster access and no --witness, this check is only a warning.
    async with open_url_session(Target(Kubectl(), None, members.url), Knowledge(witnessed)) as session:
        results = {one.name: one.finding for one in (await with_opening_checks(session, None)).checks}
    assert results[CheckName.PROPOSALS] is results[CheckName.THRESHOLD] is ServiceFinding.DOUBT

    assert await members.sign("bob", f"withdraw {proposal.proposal_id} {KNOWN}") == ["withdrawal"]
    assert await members.sign("alice", f"open {KNOWN}") == ["proposal", "ballot"], "the threshold is only a doubt"


async def test_the_plugin_decrypts_only_a_share_that_the_agent_witnessed(members):
    _, witnessed = await recover(members)
    save_state(replace(witnessed, encrypted_shares=frozenset({"0" * 64})))
    fetch = f"share {WITNESS} --cert bob_cert.pem --out share"
    assert (await members.run(fetch), members.failed()) == (Exit.UNSAFE, ["Governance"])
    assert await members.run(f"{fetch} --accept-failed-check Governance") == Exit.DONE


@pytest.mark.parametrize(("outdated", "accepted"), [(False, ["earlier"]), (True, [])])
def test_the_plugin_accepts_the_same_previous_services_as_the_agent(outdated, accepted):
    earlier = Successor(views.identity("earlier"), frozenset({views.identity("old").key}), Stage.VOTED, outdated)
    known = Knowledge(agent=State(views.witnessed(), (earlier,)))
    assert set(known.also_previous) == {views.identity(name).key for name in accepted}


async def test_a_suggested_command_keeps_the_policy(members):
    node, _ = await recover(members)
    async with await members.sandbox.client(node) as client:
        host_data = list((await client.get("/gov/service/join-policy"))["virtual"]["hostData"])
    save("policy.json", json.dumps({"acceptVirtual": True, "hostData": host_data}))
    options = f"{KNOWN} --policy policy.json"

    await members.attempt("alice", f"submit-share {options} --enc-key alice_enc.pem")
    assert f"kubectl-ccf open {options} --url" in members.err
    await members.attempt("alice", f"vote abcdef yes {options}")
    assert f"kubectl-ccf proposals {KNOWN} --url" in members.err, "this command has no --policy"
    for who in ("alice", "bob"):
        await members.sign(who, f"open {options}")
    await members.run(f"prepare open {options} --cert bob_cert.pem --out open")
    assert f"kubectl-ccf submit-share {options} --url" in members.out

    fetch = f"share {options} --cert bob_cert.pem --out"
    assert await members.run(f"{fetch} share") == Exit.DONE
    assert f"prepare submit-share --share - --out submit {options} --url" in members.out
    save("policy.json", json.dumps({"acceptVirtual": True, "hostData": ["1" * 64]}))
    assert await members.run(f"{fetch} refused") == Exit.UNSAFE


async def test_the_suggested_renewal_keeps_the_known_service(members):
    node = await open_service(members.sandbox)
    members.use(node)
    save("service_cert.pem", await node.service_certificate())
    assert await members.run("certificates") == Exit.DONE
    assert ("kubectl-ccf renew --url" in members.out, members.err) == (True, "")
    assert await members.run(f"certificates {KNOWN}") == Exit.DONE
    assert f"kubectl-ccf renew {KNOWN} --url" in members.out
    assert await members.run("certificates --known-service bob_cert.pem") == Exit.UNSAFE


async def test_a_failed_policy_cannot_be_accepted(members):
    await recover(members)
    save("policy.yaml", generated.POLICY)
    names = ["Platform", "Code", "TrustedNodes"]
    options = f"{KNOWN} --policy policy.yaml " + " ".join(f"--accept-failed-check {name}" for name in names)

    async def require_refusal(line):
        assert (await members.attempt("bob", f"{line} {options}"), members.failed()) == (Exit.UNSAFE, names)
        assert ("update your policy" in members.err, "--accept-failed-check" in members.err) == (True, False)

    await require_refusal("open")
    await members.sign("alice", f"open {KNOWN}")
    [proposal] = await members.read("proposals")
    await require_refusal(f"vote {proposal['proposalId']} yes")
    await members.sign("bob", f"open {KNOWN}")
    await require_refusal("submit-share --enc-key bob_enc.pem")
