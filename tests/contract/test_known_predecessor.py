"""A member with a record reopens only the successor of a service that it has recorded, signed for or named.

The nodes are real if CCF_EXECUTABLE is set. The status comes from the model, with the keys of those nodes.
"""

import json
import shutil
from dataclasses import dataclass

import pytest

from ccf_operator.ccf.governance.actions import set_member_data, transition_service_to_open, trigger_snapshot
from ccf_operator.cli.arguments.key_files import config_directory
from ccf_operator.cli.errors import Exit
from ccf_operator.member.errors import Incomplete
from ccf_operator.model.identity import key_fingerprint
from contract.modelled_status import identify, use_as_winner
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.url_members import Members, save, write_signature

KEYS = "--cert alice_cert.pem --key alice_key.pem --yes"
SHARE = "submit-share bank --enc-key alice_enc.pem"
NAMED = "--known-service previous.pem"


@dataclass
class Service:
    """A service with one node. `previous` is the certificate of the service that it was recovered from."""

    node: RunningNode
    certificate: str
    previous: str = ""


@dataclass
class Alice:
    """The only member. She runs the plugin with cluster access, and the sandbox signs for her with other tools."""

    plugin: Members
    monkeypatch: pytest.MonkeyPatch

    async def recover(self, lost: Service, name: str) -> Service:
        """Recover a service, and let the status offer the result."""
        sandbox = self.plugin.sandbox
        await lost.node.node.stop()
        node = await sandbox.recover(name, lost.certificate, ledger=lost.node.ledger)
        await sandbox.serving(node)
        service = Service(node, await node.service_certificate(), lost.certificate)
        use_as_winner(self.monkeypatch, node, service.certificate, lost.certificate)
        self.plugin.use(node)
        save("previous.pem", lost.certificate)
        return service

    async def reopen(self, options: str = "") -> None:
        for line in ("open bank", SHARE):
            assert await self.plugin.paste(f"{line} {KEYS} {options}") == Exit.DONE, self.plugin.err
        await until(lambda: self.plugin.has_status("Open"))

    async def reopen_with_other_tools(self, service: Service) -> None:
        await self.plugin.sandbox.open(service.node, previous=service.previous)
        await self.plugin.sandbox.submit_shares(service.node)
        await until(lambda: self.plugin.has_status("Open"))
        await self.commit(service)

    async def commit(self, service: Service) -> None:
        """Commit a transaction, so that the ledger has the opening of the service."""
        sandbox = self.plugin.sandbox
        await sandbox.propose(service.node, set_member_data(sandbox.members[0].member_id, None))

    async def record(self, service: Service) -> None:
        """Let the plugin record an open service as the network `bank`."""
        self.plugin.use(service.node)
        save("service_cert.pem", service.certificate)
        await self.plugin.sign("alice", "open --known-service service_cert.pem")
        assert any(key_fingerprint(service.certificate) in one.read_text() for one in config_directory().glob("*/*"))

    async def assert_refused(self, line: str) -> None:
        code = await self.plugin.paste(line)
        assert (code, self.plugin.failed()) == (Exit.UNSAFE, ["Lineage"]), f"{line}\n{self.plugin.err}"
        assert self.plugin.err.endswith("run the command again with: --known-service FILE\n")


@pytest.fixture
async def alice(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    # The commands with --url then keep the same record as those with cluster access.
    monkeypatch.setattr("ccf_operator.cli.arguments.target.Target.identify", identify)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, election_timeout=10)
    try:
        [member] = sandbox.members
        save("alice_cert.pem", member.certificate_pem)
        save("alice_key.pem", member.key_pem)
        save("alice_enc.pem", member.encryption_key_pem)
        yield Alice(Members(sandbox, capsys), monkeypatch)
    finally:
        await sandbox.close()


@pytest.fixture
async def original(alice):
    """The first service of the network. It is open, and Alice has recorded it."""
    sandbox = alice.plugin.sandbox
    node = await sandbox.start()
    await sandbox.activate(node)
    await sandbox.open(node)
    service = Service(node, await node.service_certificate())
    await alice.record(service)
    return service


@pytest.fixture
async def after_missed_recovery(alice, original):
    """The successor of a service that was opened without the plugin."""
    missed = await alice.recover(original, "missed")
    await alice.reopen_with_other_tools(missed)
    return await alice.recover(missed, "later")


async def test_successor_of_a_fork_is_refused_although_it_has_the_recorded_txid(alice, original):
    own = await alice.recover(original, "own")
    await alice.reopen()
    await alice.record(own)
    [record] = config_directory().glob("services/*")
    recorded = json.loads(record.read_text())["witnessed"]["txId"]

    fork = await alice.recover(original, "fork")
    await alice.reopen_with_other_tools(fork)
    async with await alice.plugin.sandbox.client(fork.node) as client:
        while await client.transaction_status(recorded) != "Committed":
            await alice.commit(fork)
    await alice.recover(fork, "later")

    await alice.assert_refused(f"open bank {KEYS}")
    assert key_fingerprint(fork.certificate) in alice.plugin.err
    own_certificate = f"open --known-service service_cert.pem {KEYS}"
    assert (await alice.plugin.run(own_certificate), alice.plugin.failed()) == (Exit.UNSAFE, ["Lineage"])


async def test_every_command_refuses_an_unknown_predecessor(alice, after_missed_recovery):
    plugin, later = alice.plugin, after_missed_recovery
    opening = transition_service_to_open(later.certificate, later.previous)
    save("opening.json", json.dumps({"actions": [opening]}))

    async def assert_refused_with_any_key(line, file):
        await alice.assert_refused(f"{line} {KEYS}")
        prepare = f"prepare {line} --cert alice_cert.pem --out {file}"
        await alice.assert_refused(prepare)
        assert await plugin.paste(f"{prepare} {NAMED}") == Exit.DONE, plugin.err
        write_signature("alice", file)
        await alice.assert_refused(f"finish bank {file} --signature {file}.sig")

    await assert_refused_with_any_key("open bank", "open")
    await assert_refused_with_any_key("propose bank opening.json", "propose")
    async with await plugin.sandbox.client(later.node) as client:
        proposal = await client.propose(plugin.sandbox.members[0], [opening])
        await assert_refused_with_any_key(f"vote bank {proposal.proposal_id} yes", "vote")
        assert await plugin.paste(f"vote bank {proposal.proposal_id} no {KEYS}") == Exit.DONE
        await client.pass_proposal(plugin.sandbox.members, [opening, trigger_snapshot()])
    await assert_refused_with_any_key(SHARE, "share")
    assert await plugin.has_status("WaitingForRecoveryShares")


async def test_member_who_missed_a_recovery_continues_with_the_named_option(alice, after_missed_recovery):
    await alice.assert_refused(f"open bank {KEYS}")
    assert "only if the network was deleted and created again" in " ".join(alice.plugin.out.split())
    await alice.reopen(NAMED)


async def test_restore_of_an_earlier_service_continues_with_the_named_options(alice, original):
    first = await alice.recover(original, "first")
    await alice.reopen()
    await alice.record(first)
    await first.node.node.stop()
    await alice.recover(original, "restored")

    assert await alice.plugin.paste(f"open bank {KEYS}") == Exit.UNSAFE
    assert alice.plugin.failed() == ["Lineage", "NoRollback", "OneSuccessor"]
    options = alice.plugin.err.rpartition("run the command again with: ")[2]
    await alice.reopen(options.replace("FILE", "previous.pem"))


async def test_member_without_a_record_can_reopen(alice, after_missed_recovery):
    shutil.rmtree(config_directory())
    await alice.reopen()


async def test_unknown_predecessor_is_refused_even_if_the_service_cannot_be_read(alice, after_missed_recovery):
    async def read_view(*_):
        raise Incomplete("a response is too large")

    alice.monkeypatch.setattr("ccf_operator.member.reading.read_view", read_view)
    accepted = "--accept-failed-check NoRollback --accept-failed-check OneSuccessor"
    await alice.assert_refused(f"open bank {KEYS} {accepted}")


async def test_two_recoveries_in_a_row_need_no_option(alice, original):
    first = await alice.recover(original, "first")
    await alice.reopen()
    await alice.commit(first)
    await alice.recover(first, "second")
    await alice.reopen()


async def test_predecessor_stays_known_after_the_member_gives_up_a_failed_attempt(alice, original):
    first = await alice.recover(original, "first")
    await alice.reopen()
    await alice.commit(first)
    failed = await alice.recover(first, "failed")
    await alice.reopen()
    await failed.node.node.stop()

    await alice.recover(first, "second")
    assert await alice.plugin.paste(f"open bank {KEYS} --accept-failed-check OneSuccessor") == Exit.DONE
    assert await alice.plugin.paste(f"{SHARE} {KEYS}") == Exit.DONE, alice.plugin.err


async def test_record_from_another_address_makes_the_predecessor_known(alice, original):
    [record] = config_directory().glob("services/*")
    outdated = record.read_text()
    first = await alice.recover(original, "first")
    await alice.reopen_with_other_tools(first)
    await alice.record(first)
    record.rename(record.with_name("url.json"))
    record.write_text(outdated)
    await alice.recover(first, "second")
    await alice.reopen()
