"""With cluster access, a share goes only to a service whose key no foreign node has.

The nodes are real if CCF_EXECUTABLE is set. The status comes from the model, with the keys of those nodes.
"""

from dataclasses import dataclass

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.cli.errors import Exit
from contract.modelled_status import use_as_winner
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.url_members import Members, save, write_signature

SHARE = "submit-share bank --enc-key alice_enc.pem --cert alice_cert.pem"
SUBMIT = f"{SHARE} --key alice_key.pem --yes"


@dataclass
class Recovery:
    """A recovered service that the members have not accepted yet. `record` is a joiner of the attempt."""

    plugin: Members
    winner: RunningNode
    previous: str
    record: NodeRecord

    async def join(self) -> str:
        """Start a node, wait until it has the service's key, and return its ID."""
        joiner = await self.plugin.sandbox.join("joiner", self.winner)
        await self.plugin.sandbox.serving(joiner)
        return joiner.node.node_id

    async def accept(self) -> None:
        await self.plugin.sandbox.open(self.winner, previous=self.previous)


@pytest.fixture
async def recovery(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, election_timeout=10)
    try:
        [alice] = sandbox.members
        for name, pem in {"cert": alice.certificate_pem, "key": alice.key_pem, "enc": alice.encryption_key_pem}.items():
            save(f"alice_{name}.pem", pem)
        lost = await sandbox.start()
        await sandbox.activate(lost)
        await sandbox.open(lost)
        previous = await lost.service_certificate()
        await lost.node.stop()
        winner = await sandbox.recover("r0", previous, ledger=lost.ledger)
        await sandbox.serving(winner)
        record = use_as_winner(monkeypatch, winner, await winner.service_certificate(), previous)
        plugin = Members(sandbox, capsys)
        plugin.use(winner)
        yield Recovery(plugin, winner, previous, record)
    finally:
        await sandbox.close()


async def test_share_is_prepared_and_sent_only_while_every_trusted_node_is_of_this_attempt(recovery):
    plugin, record, joiner = recovery.plugin, recovery.record, await recovery.join()
    await recovery.accept()
    for line in (SUBMIT, f"prepare {SHARE} --out submit"):
        assert await plugin.paste(line) == Exit.UNSAFE
        assert joiner in plugin.err

    record.node_id = joiner
    assert await plugin.paste(f"prepare {SHARE} --out submit") == Exit.DONE, plugin.err
    write_signature("alice", "submit")
    finish = "finish bank submit --signature submit.sig"
    record.attempt -= 1
    assert await plugin.paste(finish) == Exit.UNSAFE
    assert await plugin.has_status("WaitingForRecoveryShares")

    record.attempt += 1
    assert await plugin.paste(finish) == Exit.DONE, plugin.err
    await until(lambda: plugin.has_status("Open"))


async def test_retired_node_still_has_the_key_unless_it_is_of_the_previous_service(recovery):
    plugin, joiner = recovery.plugin, await recovery.join()
    await plugin.sandbox.propose(recovery.winner, remove_node(joiner))
    await plugin.sandbox.nodes["joiner"].node.stop()
    await recovery.accept()
    rows = (await recovery.winner.get("/node/network/nodes?status=Retired"))["nodes"]
    assert joiner in [row["node_id"] for row in rows]

    assert await plugin.paste(SUBMIT) == Exit.UNSAFE
    assert (joiner in plugin.err, plugin.sandbox.nodes["n0"].node.node_id in plugin.err) == (True, False)
    recovery.record.node_id = joiner
    assert await plugin.paste(SUBMIT) == Exit.DONE, plugin.err


async def test_node_that_joins_after_the_acceptance_has_no_key(recovery):
    await recovery.accept()
    await recovery.plugin.sandbox.join("late", recovery.winner)

    async def is_pending():
        return bool((await recovery.winner.get("/node/network/nodes?status=Pending"))["nodes"])

    await until(is_pending)
    assert await recovery.plugin.paste(SUBMIT) == Exit.DONE, recovery.plugin.err
