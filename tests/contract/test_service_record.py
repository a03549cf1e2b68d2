"""The plugin remembers the service that a member governs. The nodes are real if CCF_EXECUTABLE is set."""

import asyncio
import errno
import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import set_member_data, transition_service_to_open, trigger_snapshot
from ccf_operator.cli.arguments.key_files import config_directory
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.commands import reopen
from ccf_operator.cli.connections import member_session
from ccf_operator.cli.connections.url_access import open_url_session
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import confirmation
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.member_checks import with_opening_checks
from ccf_operator.cli.sessions.record_files import write_state
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.member.agent_state import State
from ccf_operator.member.errors import Incomplete
from ccf_operator.member.findings import CheckName
from ccf_operator.member.records import Witnessed
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.url_members import KNOWN, Members, save, write_signature
from support.consortium import views
from support.consortium.members import generate_member

REOPEN = f"reopen {KNOWN} --enc-key alice_enc.pem"
RENEW = f"renew --days 90 {KNOWN}"
LOSS, RIVAL = "--accept-failed-check NoRollback", "--accept-failed-check OneSuccessor"
NEVER_KNOWN = ["Platform, Code, TrustedNodes", "OldServiceDown, OneSuccessor"]


@pytest.fixture
async def members(tmp_path, monkeypatch, capsys):
    """Alice is the only member, and has opened the service with the plugin."""
    monkeypatch.chdir(tmp_path)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path)
    try:
        [alice] = sandbox.members
        save("alice_cert.pem", alice.certificate_pem)
        save("alice_key.pem", alice.key_pem)
        save("alice_enc.pem", alice.encryption_key_pem)
        node = await sandbox.start()
        await sandbox.activate(node)
        save("service_cert.pem", await node.service_certificate())
        plugin = Members(sandbox, capsys)
        plugin.use(node)
        assert await warnings(plugin, f"open {KNOWN}") == []
        yield plugin
    finally:
        await sandbox.close()


async def warnings(members, line):
    """Run a command that must succeed, and return the start of each warning."""
    assert await members.attempt("alice", line) == Exit.DONE, members.err
    return re.findall(r"(?m)^(?:  !|warning:) ([^:.\n]+)", members.out + members.err)


def record():
    [file] = config_directory().glob("services/*")
    return file


def witnessed():
    return json.loads(record().read_text())["witnessed"]


async def recover(members, ledger=None, name="r0"):
    """Recover the service at the same address."""
    lost = members.sandbox.nodes["n0"]
    await lost.node.stop()
    members.sandbox.new_host = lambda: lost.host
    node = await members.sandbox.recover(name, read("service_cert.pem"), ledger=ledger or lost.ledger)
    await members.sandbox.serving(node)
    return node


def read(file):
    return Path(file).read_text()


async def change_governance(members):
    sandbox = members.sandbox
    await sandbox.propose(sandbox.nodes["n0"], set_member_data(sandbox.members[0].member_id, {"a": 1}))


async def test_reopen_checks_against_the_members_own_change_and_shows_the_checks_once(members):
    save("change.json", json.dumps({"actions": [set_member_data(members.sandbox.members[0].member_id, {})]}))
    await members.sign_externally("alice", f"propose change.json {KNOWN}", "change")
    node = await recover(members)
    assert await members.attempt("alice", "open") == Exit.USAGE, "the record does not replace --known-service"
    assert await members.attempt("alice", f"open {KNOWN} --known-txid 2.9999") == Exit.UNSAFE
    assert re.findall(r"(?m)^  ([✗!✓])", members.out) == ["✗", "!", "!", "✓"], members.out

    assert await warnings(members, REOPEN) == NEVER_KNOWN
    assert members.out.count("Safety checks") == 1
    assert f"NoRollback up to {witnessed()['txId']}" in " ".join(members.out.split())
    await until(lambda: members.has_status("Open"))
    await members.sign("alice", f"open {KNOWN}")
    assert witnessed()["identity"]["key"] == key_fingerprint(read("service_cert.pem")), "the new key is unconfirmed"
    save("service_cert.pem", await node.service_certificate())
    assert await warnings(members, RENEW) == []
    assert witnessed()["identity"]["key"] == key_fingerprint(read("service_cert.pem"))


async def recover_without_a_recorded_transaction(members):
    backup = shutil.copytree(members.sandbox.nodes["n0"].ledger, members.sandbox.root / "backup")
    await members.sign("alice", RENEW)
    return await recover(members, backup)


async def recover_twice(members):
    """Return two successors of the service, which have different addresses."""
    sandbox, lost = members.sandbox, members.sandbox.nodes["n0"]
    await lost.node.stop()
    nodes = [await sandbox.recover(name, read("service_cert.pem"), ledger=lost.ledger) for name in ("r0", "r1")]
    for node in nodes:
        await sandbox.serving(node)
    return nodes


async def assert_every_path_refuses(members, node, check):
    """Try each way to support the opening of the recovered service, and then each way to give it a share."""
    opening = transition_service_to_open(await node.service_certificate(), read("service_cert.pem"))
    save("opening.json", json.dumps({"actions": [opening]}))
    async with await members.sandbox.client(node) as client:
        proposal = await client.propose(members.sandbox.members[0], [opening])

    async def assert_refused(*lines):
        for line in lines:
            assert (await members.attempt("alice", f"{line} {KNOWN}"), members.failed()) == (Exit.UNSAFE, [check]), line
            assert members.err.endswith(f"run the command again with: --accept-failed-check {check}\n")
            prepared = await members.run(f"prepare {line} {KNOWN} --cert alice_cert.pem --out refused")
            assert (prepared, members.failed()) == (Exit.UNSAFE, [check]), line

    await assert_refused("open", "propose opening.json", f"vote {proposal.proposal_id} yes")
    assert (await members.attempt("alice", REOPEN), members.failed()) == (Exit.UNSAFE, [check])
    assert await members.sign("alice", f"vote {proposal.proposal_id} no {KNOWN}") == ["ballot"]
    assert await members.has_status("Recovering")
    async with await members.sandbox.client(node) as client:
        await client.pass_proposal(members.sandbox.members, [opening, trigger_snapshot()])
    await assert_refused("submit-share --enc-key alice_enc.pem")


async def test_a_ledger_without_the_recorded_transaction_is_refused(members):
    node = await recover_without_a_recorded_transaction(members)
    await assert_every_path_refuses(members, node, "NoRollback")
    assert witnessed()["txId"] in members.err


async def test_an_accepted_loss_replaces_the_record_once_the_service_is_open(members):
    node = await recover_without_a_recorded_transaction(members)
    before = witnessed()
    await members.sign("alice", f"{REOPEN} {LOSS}")
    assert witnessed() == before
    await until(lambda: members.has_status("Open"))
    save("service_cert.pem", await node.service_certificate())
    assert len(await warnings(members, f"open {KNOWN}")) == 1
    assert await warnings(members, f"open {KNOWN}") == []


async def test_an_unusable_record_stops_a_recovery_until_the_member_accepts_that(members):
    record().write_text("[]")
    await recover(members)
    assert (await members.attempt("alice", REOPEN), members.failed()) == (Exit.UNSAFE, ["NoRollback"])
    assert await members.attempt("alice", f"{REOPEN} {LOSS}") == Exit.DONE


async def test_a_second_successor_is_refused_even_without_a_record_of_the_service(members):
    assert await members.run("forget-service") == Exit.DONE
    first, second = await recover_twice(members)
    members.use(first)
    await members.sign("alice", REOPEN)
    members.use(second)
    assert await members.run("forget-service") == Exit.DONE
    await assert_every_path_refuses(members, second, "OneSuccessor")


async def test_the_attempt_after_a_failed_one_opens_once_the_member_accepts_the_rival(members):
    failed, second = await recover_twice(members)
    members.use(failed)
    await members.sign("alice", REOPEN)
    await failed.node.stop()
    members.use(second)
    await members.sign_externally("alice", f"open {KNOWN} {RIVAL}", "open")
    await members.sign("alice", f"submit-share {KNOWN} --enc-key alice_enc.pem")
    await until(lambda: members.has_status("Open"))


async def test_only_one_of_two_prepared_shares_is_sent(members):
    nodes = await recover_twice(members)
    for node in nodes:
        members.use(node)
        await members.sandbox.open(node, previous=read("service_cert.pem"))
        line = f"prepare submit-share {KNOWN} --enc-key alice_enc.pem --cert alice_cert.pem --out share-{node.name}"
        assert await members.run(line) == Exit.DONE
        write_signature("alice", f"share-{node.name}")
    for node, code in zip(nodes, (Exit.DONE, Exit.UNSAFE), strict=True):
        members.use(node)
        assert await members.run(f"finish share-{node.name} --signature share-{node.name}.sig {KNOWN}") == code


async def test_nothing_is_sent_if_the_signature_cannot_be_recorded(members, monkeypatch):
    def disk_is_full(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    await recover(members)
    monkeypatch.setattr("ccf_operator.cli.sessions.record_files.replace_file", disk_is_full)
    assert await members.attempt("alice", REOPEN) == Exit.UNSAFE
    assert (RIVAL in members.err, await members.has_status("Recovering")) == (True, True)
    assert await members.attempt("alice", f"{REOPEN} {RIVAL}") == Exit.DONE


async def test_a_service_that_cannot_be_read_gets_no_signature_with_cluster_access_either(members, monkeypatch):
    async def read_view(*_):
        raise Incomplete("a response is too large")

    await recover(members)
    monkeypatch.setattr("ccf_operator.member.reading.read_view", read_view)
    async with open_url_session(Target(Kubectl(), None, members.url), Knowledge()) as session:
        with pytest.raises(Failure, match="too large") as refused:
            await with_opening_checks(session, None)
        assert refused.value.fix.endswith(f"{LOSS} {RIVAL}")
        accepting = Knowledge(accepted=frozenset({CheckName.NO_ROLLBACK, CheckName.ONE_SUCCESSOR}))
        assert not (await with_opening_checks(replace(session, known=accepting), None)).bad


async def test_a_change_by_others_does_not_stop_a_recovery(members):
    await change_governance(members)
    await recover(members)
    assert sorted(await warnings(members, REOPEN)) == sorted([*NEVER_KNOWN, "Governance"])


async def test_a_change_by_others_is_reported_until_the_member_signs(members):
    await change_governance(members)
    assert await members.run(f"{RENEW} --cert alice_cert.pem --key alice_key.pem") == Exit.DECLINED
    assert await members.run(f"prepare {RENEW} --cert alice_cert.pem --out renew") == Exit.DONE
    assert await members.run(f"members {KNOWN}") == Exit.DONE
    assert await warnings(members, RENEW) == ["Governance has changed since your last command"]
    assert await warnings(members, f"open {KNOWN}") == []


async def test_an_unusable_record_is_one_warning_and_is_kept_until_it_is_forgotten(members):
    good = record().read_text()
    for content in ("", "[]", good.replace('"version": 1', '"version": 2'), good.replace(witnessed()["txId"], "1.2")):
        record().write_text(content)
        assert len(await warnings(members, f"open {KNOWN}")) == 1
        assert record().read_text() == content
    assert await members.run("forget-service") == Exit.DONE
    assert await warnings(members, f"open {KNOWN}") == []
    assert TxID.parse(witnessed()["txId"]).view == 2

    shutil.rmtree(config_directory())
    config_directory().touch()
    assert await warnings(members, RENEW) == ["Your record of the service was not updated"]


async def test_a_later_record_of_a_concurrent_command_is_kept(members, monkeypatch):
    later = record().read_text().replace(witnessed()["txId"], "2.9999")
    monkeypatch.setattr(confirmation, "confirm", lambda *_, **__: record().write_text(later))
    assert await warnings(members, RENEW) == []
    assert record().read_text() == later


@pytest.mark.parametrize("has_older_record", [False, True])
async def test_the_latest_record_applies_on_every_route_to_the_service(members, tmp_path, has_older_record):
    own = record()
    older = own.read_text()
    backup = shutil.copytree(members.sandbox.nodes["n0"].ledger, tmp_path / "backup")
    await members.sign("alice", RENEW)
    lost = witnessed()["txId"]
    own.rename(own.with_name("cluster.json"))
    own.with_name("damaged.json").touch()
    if has_older_record:
        own.write_text(older)
    await recover(members, backup)
    assert await members.attempt("alice", REOPEN) == Exit.UNSAFE
    assert f"does not contain transaction {lost}" in members.err


async def test_the_record_of_an_earlier_service_at_this_address_does_not_hide_a_later_one(members):
    own = record()
    earlier = Witnessed(views.identity("earlier"))
    await recover_without_a_recorded_transaction(members)
    own.rename(own.with_name("cluster.json"))
    write_state(own, State(earlier))
    assert (await members.attempt("alice", REOPEN), members.failed()) == (Exit.UNSAFE, ["NoRollback"])


async def test_forgetting_a_service_deletes_its_records_for_every_route(members):
    own = record()
    shutil.copy(own, own.with_name("cluster.json"))
    write_state(own.with_name("other.json"), State(Witnessed(views.identity("other"))))
    assert await members.run("forget-service") == Exit.DONE
    assert record().name == "other.json"


async def test_reopen_shows_all_checks_again_for_another_service(members, monkeypatch):
    first = await recover(members)
    loop = asyncio.get_running_loop()
    sign_messages = reopen.sign_messages

    async def replace_service():
        await first.node.stop()
        await recover(members, name="r1")

    async def sign_then_replace(*arguments, **options):
        result = await sign_messages(*arguments, **options)
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(replace_service(), loop))
        return result

    monkeypatch.setattr(reopen, "sign_messages", sign_then_replace)
    assert await members.attempt("alice", REOPEN) == Exit.NOT_NOW, members.err
    assert members.out.count("OldServiceDown, OneSuccessor") == 2


@pytest.mark.parametrize(("prompt", "status"), [(1, "Recovering"), (2, "WaitingForRecoveryShares")])
async def test_a_check_that_fails_during_a_prompt_stops_that_message(members, monkeypatch, prompt, status):
    await recover(members)
    prompts = []

    async def failing_after_the_prompt(session, _policy):
        return replace(session, checks=(Check(ServiceFinding.BAD, "Changed."),)) if len(prompts) >= prompt else session

    monkeypatch.setattr(confirmation, "confirm", lambda question, *_, **__: prompts.append(question))
    monkeypatch.setattr(member_session, "with_opening_checks", failing_after_the_prompt)
    assert await members.run(f"{REOPEN} --cert alice_cert.pem --key alice_key.pem") == Exit.UNSAFE
    assert await members.has_status(status)


async def test_commands_without_a_key_warn_that_they_use_the_first_of_unrelated_certificates(members):
    other = generate_member("other").certificate_pem
    save("first.pem", read("alice_cert.pem") + other)
    save("last.pem", other + read("alice_cert.pem"))
    for command in (f"prepare {RENEW} --out renew", f"share {KNOWN} --out share"):
        assert await members.run(f"{command} --cert last.pem") != Exit.DONE
        assert "not a chain" in members.err
        assert await members.run(f"{command} --cert first.pem") == Exit.DONE, members.err
    assert await members.run("keys save --cert first.pem") == Exit.DONE
    assert "not a chain" in members.err
    assert await members.run("keys save --cert last.pem --key alice_key.pem") == Exit.DONE
    assert members.err == ""
