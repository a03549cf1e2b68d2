"""The plugin remembers the service that a member governs. The nodes are real if CCF_EXECUTABLE is set."""

from __future__ import annotations

import asyncio
import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.cli.arguments.key_files import config_directory
from ccf_operator.cli.commands import reopen
from ccf_operator.cli.connections import member_session
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance import confirmation
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.url_members import KNOWN, Members, save
from support.consortium.members import generate_member

REOPEN = f"reopen {KNOWN} --enc-key alice_enc.pem"
RENEW = f"renew --days 90 {KNOWN}"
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
    await sandbox.propose(sandbox.nodes["n0"], gov_api.set_member_data(sandbox.members[0].member_id, {"a": 1}))


async def test_reopen_checks_against_the_members_own_change_and_shows_the_checks_once(members):
    save("change.json", json.dumps({"actions": [gov_api.set_member_data(members.sandbox.members[0].member_id, {})]}))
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


async def test_a_lost_transaction_is_one_warning_and_only_the_member_replaces_the_record(members, tmp_path):
    backup = shutil.copytree(members.sandbox.nodes["n0"].ledger, tmp_path / "backup")
    await members.sign("alice", RENEW)
    before = witnessed()
    node = await recover(members, backup)
    assert await warnings(members, REOPEN) == ["JoinPolicy, NoRollback, Governance", *NEVER_KNOWN]
    assert before["txId"] in members.out
    assert witnessed() == before
    await until(lambda: members.has_status("Open"))
    save("service_cert.pem", await node.service_certificate())
    assert len(await warnings(members, f"open {KNOWN}")) == 1
    assert await warnings(members, f"open {KNOWN}") == []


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
    await warnings(members, REOPEN)
    assert f"does not contain transaction {lost}" in " ".join(members.out.split())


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
