"""Tests the member agent's I/O against simulated nodes. Its decisions have their own unit tests."""

import asyncio
import base64
import errno
import json
import time
from asyncio import to_thread
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ccf_operator.agent import acting, audit_log, configuration, loop, observing, opening_steps, state_directory
from ccf_operator.agent.options import parser
from ccf_operator.agent.state_directory import Request, StateDirectory
from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import set_member, set_recovery_threshold
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.member.agent_state import Stage
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from contract.agent_setup import (
    agent_for,
    in_process,
    member,
    poll_until,
    python_command,
    recover_in_place,
    reopen,
    service_status,
    use_openssl,
)
from contract.proxies import forwarder
from contract.sandbox import Sandbox, until
from contract.services import open_service, write
from e2e.harness.agents import kill_all
from support.consortium.members import generate_operator_member


@pytest.fixture
async def sandbox(tmp_path, request):
    count = getattr(request, "param", 1)
    made = Sandbox(tmp_path, members=[member(number) for number in range(count)], threshold=count // 2 + 1)
    yield made
    await made.close()


def is_witnessing(status):
    return status["verdict"] == "Witnessing"


async def witnessing(sandbox, **policy):
    """Return an open service, and an agent in this process that has witnessed it."""
    node = await open_service(sandbox, 1)
    agent = await agent_for(sandbox, node, member(0), **policy)
    running = await in_process(agent)
    await poll_until(running, is_witnessing)
    return node, agent, running


async def share_of(sandbox, node, who):
    async with await sandbox.client(node) as client:
        return messages.decrypt_share(who.encryption_key_pem, await client.encrypted_share(who))


@pytest.mark.parametrize("sandbox", [3], indirect=True)
async def test_three_agents_recover_a_service_while_an_observer_signs_nothing(sandbox):
    old = await open_service(sandbox, 3)
    last = old.node.store.current
    agents = [await agent_for(sandbox, old, who) for who in sandbox.members]
    observer = await agent_for(sandbox, old, member(0), "observer", mode="Observe")
    use_openssl(agents[0])
    everyone = [*agents, observer]
    try:
        for agent in everyone:
            agent.start()
        for agent in everyone:
            await to_thread(agent.wait_for_witness, last.seqno)
            status = await to_thread(agent.wait_for, "the self-test", lambda status: status["selfTestedAt"])
            assert status["problems"] == {}
        witnessed = agents[0].status()["witnessed"]["txId"]
        shares = [await share_of(sandbox, old, who) for who in sandbox.members]

        new = await recover_in_place(sandbox, old)
        key = key_fingerprint(await new.service_certificate())
        for agent in everyone:
            await to_thread(agent.wait_for_witness, service=key)

        assert await service_status(new) == "Open"
        assert (await new.get(f"/node/tx?transaction_id={witnessed}"))["status"] == "Committed"
        assert sum("recovery_share" in agent.signed() for agent in agents) >= 2
        assert observer.signed() == []
        for agent in everyone:
            metrics = agent.metrics()
            assert (metrics["needs_member"], metrics["check_failed:Lineage"]) == (0, 0)
            assert metrics["witnessed_seqno"] > last.seqno
            assert metrics["last_witness_timestamp_seconds"] > 0
            assert metrics["signed_total:ballot"] == agent.signed().count("ballot")
            assert [agent.get(path).status_code for path in ("/healthz", "/readyz", "/")] == [200, 200, 404]
            written = agent.log() + "".join(file.read_text() for file in agent.state_dir.iterdir())
            assert "PRIVATE KEY" not in written
            assert not any(base64.b64encode(share).decode() in written or share.hex() in written for share in shares)
        assert [await to_thread(agent.stop) for agent in everyone] == [0] * 4
    finally:
        kill_all(everyone)


async def test_trust_reaches_a_running_agent_and_survives_a_restart(sandbox):
    node = await open_service(sandbox, 1)
    certificate = sandbox.root / "verified.pem"
    certificate.write_text(await node.service_certificate())
    key = key_fingerprint(certificate.read_text())
    agent = await agent_for(sandbox, node, member(0), pollInterval="1h")
    (agent.directory / "service_cert.pem").write_text(member(1).certificate_pem)
    with agent:
        await to_thread(agent.wait_for_refusal, "Lineage")
        assert (agent.metrics()["check_failed:Lineage"], agent.metrics()["needs_member"]) == (1, 1)

        assert (await to_thread(agent.run, "trust", str(certificate))).returncode == 0
        await to_thread(agent.wait_for_witness, service=key)
        assert [entry["service"] for entry in agent.audit("Trusted")] == [key]

        agent.restart()
        assert is_witnessing(await to_thread(agent.wait_for_witness, service=key))
        assert await to_thread(agent.stop) == 0


async def test_external_commands_open_a_service_and_the_audit_log_has_the_evidence(sandbox):
    old, agent, _ = await witnessing(sandbox)
    use_openssl(agent)
    running = await in_process(agent)
    before = running.report.document()["witnessed"]
    new = await recover_in_place(sandbox, old)
    key = key_fingerprint(await new.service_certificate())
    await poll_until(running, lambda status: status["witnessed"]["service"] == key)

    assert list(dict.fromkeys(agent.signed())) == ["proposal", "ballot", "recovery_share"]
    ballot = next(entry for entry in agent.audit("Signing") if entry["message"] == "ballot")
    evidence = ballot["evidence"]
    assert {finding["result"] for finding in ballot["findings"]} == {"Passed"}
    assert (evidence["service"]["key"], evidence["previous"]) == (key, before["service"])
    assert evidence["transactions"] == {before["txId"]: "Committed"}
    policy = json.loads((agent.directory / "policy.json").read_text())
    assert [evidence["nodes"][new.node.node_id]["hostData"]] == policy["attestation"]["hostData"]
    assert [(one["id"], one["actions"]) for one in evidence["proposals"]] == [
        (agent.audit("Sent")[0]["proposalId"], ["transition_service_to_open"])
    ]


class Crash(BaseException):
    pass


async def test_an_agent_that_crashes_at_each_step_continues(sandbox, monkeypatch):
    old, agent, _ = await witnessing(sandbox)
    config = await to_thread(configuration.load, parser().parse_args(agent.arguments))
    new = await recover_in_place(sandbox, old)
    key = key_fingerprint(await new.service_certificate())
    crashed, stages = [], {}

    def crash_once(*point):
        if point not in crashed:
            crashed.append(point)
            raise Crash

    def save(directory, stored, real=StateDirectory.save):
        point = (stored.state.stage_of(key), stored.state.witnessed.identity.key == key)
        crash_once("before saving", *point)
        real(directory, stored)
        crash_once("after saving", *point)

    def append(file, event, real=audit_log.append, **fields):
        crash_once("before", event, fields.get("message"))
        real(file, event, **fields)
        crash_once("after", event, fields.get("message"))

    async def sign(keys, view, decision, real=acting.sign):
        stages[decision.action] = StateDirectory(agent.state_dir).load_existing().state.stage_of(key)
        assert agent.audit()[-1]["event"] == "Signing"
        message = await real(keys, view, decision)
        crash_once("signed", decision.action)
        return message

    monkeypatch.setattr(StateDirectory, "save", save)
    monkeypatch.setattr(audit_log, "append", append)
    monkeypatch.setattr(acting, "sign", sign)
    while True:
        try:
            await poll_until(reopen(agent, config), lambda status: status["witnessed"]["service"] == key)
            break
        except Crash:
            continue

    assert await service_status(new) == "Open"
    assert stages == {"Propose": Stage.VOTED, "Vote": Stage.VOTED, "SubmitShare": Stage.SHARE_RELEASED}
    assert {("before", "Sent", kind) for kind in ("proposal", "ballot", "recovery_share")} <= set(crashed)
    assert ("after saving", Stage.SHARE_RELEASED, True) in crashed


async def test_observe_mode_reports_what_it_would_do_and_never_runs_the_signer(sandbox):
    old, agent, _ = await witnessing(sandbox, mode="Observe")
    marker = sandbox.root / "used"
    agent.key_options = [f"--sign-command=touch {marker}", f"--decrypt-command=touch {marker}"]
    running = await in_process(agent)
    await poll_until(running, lambda status: status["selfTestedAt"])
    new = await recover_in_place(sandbox, old)
    await poll_until(running, lambda status: status["verdict"] == "WouldAct")

    assert agent.audit("Decision")[-1]["withheld"] == "Propose"
    assert (agent.signed(), marker.exists(), await service_status(new)) == ([], False, "Recovering")


@pytest.mark.parametrize(("module", "function"), [(state_directory, "replace_file"), (audit_log, "append_line")])
async def test_nothing_is_signed_while_the_disk_is_full(sandbox, monkeypatch, module, function):
    old, agent, running = await witnessing(sandbox)
    new = await recover_in_place(sandbox, old)

    def full(*_arguments):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(module, function, full)
        for _ in range(3):
            await poll_until(running, lambda status: status["verdict"] == "Acting")
        assert (list(running.report.problems), running.report.needs_member) == (["Storage"], True)
        assert (agent.signed(), running.report.signed) == ([], {})
    key = key_fingerprint(await new.service_certificate())
    await poll_until(running, lambda status: status["witnessed"]["service"] == key)
    assert running.report.problems == {}


async def test_the_audit_log_does_not_grow_while_the_service_is_healthy(sandbox):
    node, agent, running = await witnessing(sandbox)
    entries, first = agent.audit(), running.report.witnessed.tx_id
    await write(sandbox, node, 2)
    for _ in range(3):
        await running.poll()
    stored = StateDirectory(agent.state_dir).load_existing().state.witnessed
    assert stored.tx_id > first
    assert stored.receipt is not None
    assert agent.audit() == entries


async def test_self_test_reports_membership_and_key_problems(sandbox):
    node = await open_service(sandbox, 1)
    voter = generate_operator_member("voter")
    await sandbox.propose(node, set_member(voter.certificate_pem))

    async def problems(who, name, share_option=None):
        agent = await agent_for(sandbox, node, who, name)
        if share_option:
            agent.key_options[1] = share_option
        running = await in_process(agent)
        await poll_until(running, lambda status: status["selfTestedAt"])
        assert running.report.needs_member == bool(running.report.problems)
        assert running.report.ready_shares == (name == "right")
        return list(running.report.problems)

    other_key = sandbox.root / "other.pem"
    other_key.write_text(member(1).encryption_key_pem)
    constant = python_command("print('01000000' + 'ab' * 40)")
    assert await problems(member(0), "right") == []
    assert await problems(member(1), "stranger") == ["Membership"]
    assert await problems(member(0), "other-key", f"--enc-key={other_key}") == ["Keys"]
    assert await problems(member(0), "wrong-result", f"--decrypt-command={constant}") == ["Keys"]
    assert await problems(member(0), "no-decrypter", "--no-share") == ["Keys"]
    assert await problems(voter, "inactive") == ["Membership"]
    async with await sandbox.client(node) as client:
        await client.activate(voter)
    assert await problems(voter, "voter") == []
    assert await problems(voter, "expects-a-share", f"--enc-key={other_key}") == ["Membership"]


@pytest.mark.parametrize("mode", ["Act", "Observe"])
async def test_the_self_test_reports_nodes_that_fail_the_policy(sandbox, monkeypatch, mode):
    node = await open_service(sandbox, 1)
    outdated = {"acceptVirtual": True, "hostData": ["ab" * 32]}
    tcb = {"Milan": {"bootLoader": 4, "tee": 0, "snp": 24, "microcode": 219}}
    snp = {"hostData": ["ab" * 32], "measurements": ["cd" * 48], "minimumTcb": tcb}
    for check, attestation in (("Code", outdated), ("Platform", snp)):
        running = await in_process(await agent_for(sandbox, node, member(0), check, mode=mode, attestation=attestation))
        await poll_until(running, lambda status: status["selfTestedAt"])
        status = running.report.document()
        assert (status["verdict"], status["failedChecks"], status["needsMember"]) == ("Witnessing", [], True)
        assert list(status["problems"]) == ["Attestation"]
        assert check in status["problems"]["Attestation"]

    paths = []

    async def get(client, path, real=GovernanceClient.get):
        paths.append(path)
        return await real(client, path)

    monkeypatch.setattr(GovernanceClient, "get", get)
    await running.poll()
    assert "/node/commit" in paths
    assert {"/node/quotes", "/node/network/nodes"}.isdisjoint(paths)


async def test_the_self_test_follows_changes_of_the_trusted_nodes(sandbox):
    node, _, running = await witnessing(sandbox, mode="Observe")
    joiner = await sandbox.join("joiner", node)
    await poll_until(running, lambda status: status["selfTestedAt"])
    tested_at = running.report.self_tested_at
    await write(sandbox, node, 1)
    await running.poll()
    assert running.report.self_tested_at == tested_at

    await sandbox.trust(node, joiner)
    await write(sandbox, node, 1)
    await running.poll()
    assert running.report.self_tested_at > tested_at


@pytest.mark.parametrize("sandbox", [2], indirect=True)
async def test_the_self_test_follows_changes_of_the_threshold(sandbox):
    node, _, running = await witnessing(sandbox, mode="Observe")
    assert running.report.problems == {}
    await sandbox.propose(node, set_recovery_threshold(1))
    await poll_until(running, lambda status: status["witnessed"]["governance"]["recoveryThreshold"] == 1)
    assert list(running.report.problems) == ["Threshold"]

    accepting = await in_process(await agent_for(sandbox, node, member(1), acceptMinorityThreshold=True))
    await poll_until(accepting, lambda status: status["selfTestedAt"])
    assert accepting.report.problems == {}

    await sandbox.propose(node, set_recovery_threshold(2))
    await poll_until(running, lambda status: not status["needsMember"])


@pytest.mark.parametrize("error", [lambda text: GovernanceError("POST", 400, text, text), ValueError])
async def test_an_error_that_quotes_the_share_is_not_recorded(sandbox, monkeypatch, capsys, error):
    old, agent, running = await witnessing(sandbox)
    share = base64.b64encode(await share_of(sandbox, old, member(0))).decode()
    await recover_in_place(sandbox, old)

    async def post(client, message, real=GovernanceClient.post):
        if share.encode() in message.body:
            raise error(share)
        return await real(client, message)

    monkeypatch.setattr(GovernanceClient, "post", post)
    await poll_until(running, lambda status: agent.audit("Failed") or "Internal" in status["problems"])
    assert share not in json.dumps([agent.audit(), running.report.document(), capsys.readouterr().err])


async def test_the_loop_survives_a_server_that_is_not_ccf(sandbox):
    node, agent, running = await witnessing(sandbox)
    host, port = node.node.address("primary").split(":")
    node.node.kill()
    await node.node.stop()

    def garbage(_reader, writer):
        writer.write(b"\xff" * 1000)
        writer.close()

    async with await asyncio.start_server(garbage, host, int(port)):
        for _ in range(3):
            await running.poll()
    assert running.report.problems == {}
    assert [entry["verdict"] for entry in agent.audit("Decision")][-2:] == ["Witnessing", "Unreachable"]


async def test_the_loop_continues_after_an_unexpected_error(sandbox, monkeypatch):
    _, _, running = await witnessing(sandbox, pollInterval="100ms")

    async def has_problem():
        return "Internal" in running.report.problems

    async def has_none():
        return not running.report.problems

    task = asyncio.create_task(running.run())
    try:
        with monkeypatch.context() as patch:
            patch.setattr(loop, "decide", None)
            await until(has_problem)
        await until(has_none)
    finally:
        task.cancel()
        await asyncio.wait([task])
    assert task.cancelled()


async def test_a_share_that_the_agent_did_not_witness_is_not_decrypted(sandbox, monkeypatch):
    old, agent, running = await witnessing(sandbox)
    await recover_in_place(sandbox, old)

    async def get(client, path, real=GovernanceClient.get):
        if "encrypted-shares" in path:
            return {"encryptedShare": base64.b64encode(b"a share of another network").decode()}
        return await real(client, path)

    monkeypatch.setattr(GovernanceClient, "get", get)
    await poll_until(running, lambda status: status["needsMember"])
    assert running.report.failed_checks == ("Governance",)
    assert "recovery_share" not in [entry["message"] for entry in agent.audit("Signing")]


async def test_a_running_agent_applies_a_reserved_share(sandbox, capsys):
    old, agent, running = await witnessing(sandbox)
    StateDirectory(agent.state_dir).request_file(Request.RESERVE_SHARE).write_text(member(1).certificate_pem)
    await recover_in_place(sandbox, old)
    await poll_until(running, lambda status: status["needsMember"] or agent.signed())
    assert (running.report.failed_checks, agent.signed()) == (("OneSuccessor",), [])
    [line] = [json.loads(one) for one in capsys.readouterr().err.splitlines() if '"request": "reserve-share"' in one]
    assert line["service"] == key_fingerprint(member(1).certificate_pem)


async def test_the_waiting_time_does_not_pass_while_the_agent_is_suspended(sandbox, monkeypatch):
    old, _, running = await witnessing(sandbox, oldServiceDownFor="1h")
    await recover_in_place(sandbox, old)
    await poll_until(running, lambda status: status["verdict"] == "WaitingForOldService")
    monkeypatch.setattr(observing, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + 7200))
    await running.poll()
    assert running.report.document()["verdict"] == "WaitingForOldService"


async def test_lagging_node_does_not_confirm_the_witnessed_transaction(sandbox):
    _, agent, _ = await witnessing(sandbox)
    directory = StateDirectory(agent.state_dir)
    stored = directory.load_existing()
    seen = stored.state.witnessed
    assert seen.tx_id is not None
    ahead = replace(seen, tx_id=TxID(seen.tx_id.view, seen.tx_id.seqno + 100))
    directory.save(replace(stored, state=replace(stored.state, witnessed=ahead)))
    running = await in_process(agent)
    await poll_until(running, is_witnessing)
    assert (running.report.witnessed, running.report.witnessed_at) == (ahead, 0)


@pytest.mark.parametrize(
    ("method", "code", "problems"),
    [
        ("transaction_status", "InternalError", ["Reading"]),
        ("post", "InvalidAuthenticationInfo", ["Sending"]),
        ("post", "NodeAlreadyRecovering", []),
        ("post", "ProposalReplay", []),
    ],
)
async def test_persistent_failure_during_a_recovery_is_reported_unless_it_is_harmless(
    sandbox, monkeypatch, method, code, problems
):
    old, _, running = await witnessing(sandbox)
    new = await recover_in_place(sandbox, old)
    failures = []

    async def fail(*_arguments):
        failures.append(code)
        raise GovernanceError("POST", 403, code, "refused")

    with monkeypatch.context() as patch:
        patch.setattr(GovernanceClient, method, fail)
        patch.setattr(opening_steps, "due_at", lambda *_: 0.0)
        await poll_until(running, lambda _: failures)
        assert not running.report.needs_member
        patch.setattr(loop, "PATIENCE", 0)
        await poll_until(running, lambda _: len(failures) > 1)
        assert list(running.report.problems) == problems
    key = key_fingerprint(await new.service_certificate())
    await poll_until(running, lambda status: status["witnessed"]["service"] == key)
    assert running.report.problems == {}


@pytest.mark.parametrize("is_recreated", [False, True])
async def test_a_rotated_audit_log_gets_the_current_decision(sandbox, is_recreated):
    _, agent, running = await witnessing(sandbox)
    file = StateDirectory(agent.state_dir).audit_file
    file.rename(file.with_suffix(".1"))
    if is_recreated:
        file.touch()
    for _ in range(2):
        await running.poll()
    assert [entry["verdict"] for entry in agent.audit("Decision")] == ["Witnessing"]


async def test_self_test_warns_if_an_entry_of_other_urls_does_not_reach_the_service(sandbox, capsys):
    node = await open_service(sandbox, 1)
    server = await asyncio.start_server(lambda _reader, writer: writer.close(), "127.0.0.1", 0)
    async with server, forwarder(lambda: node.node.address("primary")) as correct:
        wrong = f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        running = await in_process(await agent_for(sandbox, node, member(0), otherUrls=[correct, wrong]))
        await poll_until(running, lambda status: status["selfTestedAt"])
    lines = map(json.loads, capsys.readouterr().err.splitlines())
    assert [line["urls"] for line in lines if "urls" in line] == [[wrong]]
    assert not running.report.needs_member
