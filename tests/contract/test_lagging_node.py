"""A member's address leads to a backup that lacks the member's last transaction."""

import pytest

from ccf_operator.cli.errors import Exit
from ccf_operator.cli.sessions import catching_up
from contract.proxies import forwarder
from contract.sandbox import Sandbox, until
from contract.url_members import KNOWN, Members, save

RENEW = f"renew --days 10 {KNOWN}"


@pytest.fixture
async def sandbox(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    made = Sandbox(tmp_path, election_timeout=60)
    yield made
    await made.close()


async def test_backup_that_lacks_the_recorded_transaction_causes_a_retry(sandbox, capsys, monkeypatch):
    primary = await sandbox.start()
    await sandbox.activate(primary)
    lagging, other = [await sandbox.join(name, primary) for name in ("n1", "n2")]
    for backup in (lagging, other):
        await sandbox.serving(backup)
    await sandbox.open(primary)
    await until(lambda: lagging.caught_up_with(primary))
    save("service_cert.pem", await primary.service_certificate())
    save("alice_cert.pem", sandbox.members[0].certificate_pem)
    save("alice_key.pem", sandbox.members[0].key_pem)
    target = primary
    async with forwarder(lambda: target.node.address("primary")) as url:
        members = Members(sandbox, capsys, url)
        lagging.node.links.cut.add(primary.node.node_id)
        await members.sign("alice", RENEW)

        target = lagging
        with monkeypatch.context() as patch:
            patch.setattr(catching_up, "CATCH_UP_TIMEOUT", 0)
            assert await members.attempt("alice", RENEW) == Exit.NOT_NOW
        assert "does not continue" not in members.out + members.err

        lagging.node.links.cut.clear()
        assert await members.attempt("alice", f"renew --days 11 {KNOWN}") == Exit.DONE, members.err
        assert "does not continue" not in members.out + members.err
