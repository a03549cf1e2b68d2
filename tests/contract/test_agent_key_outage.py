"""Witnessing needs no key, so an agent keeps its record while its HSM is down."""

import os
import shutil
from asyncio import to_thread
from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest

from ccf_operator.agent import key_monitor, loop, opening_steps
from ccf_operator.agent.opening_steps import ActionKind
from ccf_operator.model.backoff import Backoff
from contract.agent_setup import OAEP, agent_for, in_process, member, poll_until, recover_in_place, service_status
from contract.sandbox import Sandbox
from contract.services import open_service, write


@pytest.fixture
async def sandbox(tmp_path, monkeypatch):
    monkeypatch.setattr(key_monitor, "RETRY_INTERVAL", 0)
    made = Sandbox(tmp_path, members=[member(0)])
    yield made
    await made.close()


async def after_first_run(sandbox, *, commands=True):
    """Return an open service and a stopped agent that has witnessed it."""
    node = await open_service(sandbox, 1)
    agent = await agent_for(sandbox, node, member(0))
    await poll_until(await in_process(agent), lambda status: status["selfTestedAt"])
    if commands:
        signer = agent.directory / "signer"
        signer.write_text(f"#!/bin/sh\nexec openssl dgst -sha384 -sign {agent.key_file}\n")
        signer.chmod(0o700)
        decrypter = f"openssl pkeyutl -decrypt -inkey {agent.encryption_key_file} {OAEP}"
        agent.key_options = [f"--sign-command={signer}", f"--decrypt-command={decrypter}", "--command-timeout=600"]
    return node, agent


@pytest.mark.parametrize(
    ("commands", "missing"),
    [(True, "key.pem"), (True, "enc_key.pem"), (True, "signer"), (False, "key.pem"), (False, "enc_key.pem")],
)
async def test_agent_that_restarts_without_a_key_still_detects_a_rollback(sandbox, tmp_path, commands, missing):
    old, agent = await after_first_run(sandbox, commands=commands)
    shutil.copytree(old.ledger, tmp_path / "short")
    away = (agent.directory / missing).rename(tmp_path / "away")
    running = await in_process(agent)
    await write(sandbox, old, 1)
    await poll_until(running, lambda status: (status["verdict"], *status["problems"]) == ("Witnessing", "Keys"))

    previous = await old.service_certificate()
    old.node.kill()
    await old.node.stop()
    await sandbox.serving(await sandbox.recover("r0", previous, ledger=tmp_path / "short", host=old.host))
    away.rename(agent.directory / missing)
    await poll_until(running, lambda status: status["failedChecks"] and not status["problems"])
    assert (running.report.failed_checks, agent.signed()) == (("NoRollback",), [])


@pytest.mark.parametrize("key", ["key.pem", "enc_key.pem"])
async def test_agent_witnesses_and_stops_while_a_command_hangs(sandbox, key):
    node, agent = await after_first_run(sandbox)
    (agent.directory / key).unlink()
    os.mkfifo(agent.directory / key)
    with agent:
        await to_thread(agent.wait_for_witness)
        with await to_thread(open, agent.directory / key, "wb", 0) as pipe:  # returns when OpenSSL waits for the key
            await write(sandbox, node, 1)
            await to_thread(agent.wait_for_witness, node.node.store.current.seqno)
            assert await to_thread(agent.stop) == 0
            with pytest.raises(BrokenPipeError):
                pipe.write(b"the command has been killed")


async def test_agent_opens_the_service_when_its_key_returns_after_a_long_outage(sandbox, tmp_path, monkeypatch):
    monkeypatch.setitem(opening_steps._PAUSES, ActionKind.PROPOSE, Backoff(3600.0, 3600.0))
    old, agent = await after_first_run(sandbox)
    away = agent.key_file.rename(tmp_path / "away")
    new = await recover_in_place(sandbox, old)
    running = await in_process(agent)
    await poll_until(running, lambda status: agent.audit("Failed") and "Keys" in status["problems"])

    away.rename(agent.key_file)
    await poll_until(running, lambda status: status["selfTestedAt"])
    assert (await service_status(new), running.report.problems) == ("Open", {})


async def test_agent_that_was_stopped_for_longer_than_its_policy_allows_refuses(sandbox, monkeypatch):
    old = await open_service(sandbox, 1)
    agent = await agent_for(sandbox, old, member(0), maxBlindTime="1h")
    await poll_until(await in_process(agent), lambda status: status["selfTestedAt"])
    await recover_in_place(sandbox, old)
    monkeypatch.setattr(loop, "datetime", SimpleNamespace(now=lambda zone: datetime.now(zone) + timedelta(hours=2)))
    running = await in_process(agent)
    await poll_until(running, lambda status: status["findings"])
    assert (running.report.failed_checks, agent.signed()) == (("NoRollback",), [])
    assert "before it saw this recovery" in str(agent.audit("Decision")[-1]["findings"])
