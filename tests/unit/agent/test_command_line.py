"""The commands and the state directory. No test here gets as far as polling."""

import asyncio
import errno
import io
import json
import os
import signal
import socket
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from ccf_operator.agent import audit_log, commands
from ccf_operator.agent.__main__ import execute
from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.decide import Verdict
from ccf_operator.agent.member_requests import read_identity
from ccf_operator.agent.options import parser
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.member.agent_state import Stored, initial_state
from ccf_operator.model.identity import key_fingerprint
from e2e.harness.agents import SOURCE, Agent, virtual_policy
from support.consortium.members import generate_operator_member
from support.docs.pages import ROOT

MEMBER, OTHER, SERVICE = (generate_operator_member(name) for name in ("member", "other", "service"))
STORED = Stored(initial_state(read_identity(SERVICE.certificate_pem.encode(), "service")), MEMBER.member_id)


@pytest.fixture
def agent(tmp_path, monkeypatch):
    monkeypatch.setattr(commands.Agent, "run", lambda _: pytest.fail("the agent started"))
    policy = virtual_policy({"virtual": {"hostData": ["ab" * 32]}})
    (tmp_path / "other.pem").write_text(OTHER.certificate_pem + OTHER.key_pem)
    monkeypatch.chdir(tmp_path)
    return Agent(tmp_path, MEMBER, "https://127.0.0.1:1", SERVICE.certificate_pem, policy)


@pytest.fixture
def directory(agent):
    state_directory = StateDirectory(agent.state_dir)
    state_directory.create()
    state_directory.save(STORED)
    return state_directory


def changed_arguments(agent, without="", *added):
    return [one for one in agent.arguments if one.partition("=")[0] != without] + list(added)


def contents(directory):
    return {file.name: file.read_bytes() for file in directory.path.iterdir() if file.name != "lock"}


BAD_OPTIONS = [
    ("--url", "--url=http://127.0.0.1:1"),
    ("--policy", "--policy=missing.yaml"),
    ("--policy", "--policy=key.pem"),
    ("--service-cert",),
    ("--service-cert", "--service-cert=key.pem"),
    ("--cert",),
    ("--cert", "--cert=."),
    ("--key",),
    ("--key", "--key=other.pem"),
    ("--key", "--key=/dev/zero"),
    ("--key", f"--key={MEMBER.key_pem}"),
    ("--key", f"--key={MEMBER.key_pem.replace('/', '+')}"),  # Without a slash, it is too long for a file name.
    ("--key", "--sign-command=no-such-signer"),
    ("--no-share",),
    ("--no-share", "--enc-key=key.pem"),
]


def test_bad_input_is_refused_before_anything_is_created(agent, capsys, wording):
    errors = []
    for change in BAD_OPTIONS:
        assert execute(changed_arguments(agent, *change)) == 2, change
        assert not agent.state_dir.exists()
        errors.append(capsys.readouterr().err.replace(f"{agent.directory}/", ""))
    assert MEMBER.key_pem.splitlines()[1] not in "".join(errors)
    assert "".join(errors) == wording


@pytest.mark.component
@pytest.mark.parametrize("signer", ["-sha384 -sign other.pem", "-sha256 -sign key.pem", "-sha384 -sign missing.pem"])
def test_a_signer_that_does_not_match_the_certificate_is_refused_at_the_start(agent, capsys, signer):
    assert execute(changed_arguments(agent, "--key", f"--sign-command=openssl dgst {signer}")) == 2
    assert "signer" in capsys.readouterr().err


@pytest.mark.parametrize(
    "option",
    ["--listen=8081", "--listen=:8081", "--listen=a:65536", "--command-timeout=0", "--state-dir=", "--sign-command=x"],
)
def test_a_malformed_option_is_a_usage_error(agent, option):
    with pytest.raises(SystemExit, match="2"):
        execute([*agent.arguments, option])


def test_a_port_in_use_is_refused_without_storing_a_state(agent):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert execute([*agent.arguments, f"--listen=127.0.0.1:{taken.getsockname()[1]}"]) == 2
    assert contents(StateDirectory(agent.state_dir)) == {}


def test_first_start_reads_the_service_certificate_from_a_pipe(agent, monkeypatch, capsys):
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(SERVICE.certificate_pem.encode())))
    with socket.create_server(("127.0.0.1", 0)) as taken:  # stops the agent after it has read its files
        execute([*agent.arguments, "--service-cert=-", f"--listen=127.0.0.1:{taken.getsockname()[1]}"])
    assert "Cannot listen" in capsys.readouterr().err


def test_a_state_directory_that_is_a_file_is_refused(agent):
    agent.state_dir.write_text("")
    assert execute(agent.arguments) == 1


DAMAGE = {
    "empty": lambda text: "",
    "truncated": lambda text: text[:-20],
    "zeros": lambda text: "\0" * len(text),
    "a list": lambda text: "[]",
    "newer": lambda text: '{"version": 2}',
    "no member": lambda text: text.replace('"member"', '"members"'),
    "no successors": lambda text: text.replace('"successors": [], ', ""),
}


@pytest.mark.parametrize("damage", DAMAGE)
def test_an_unusable_state_is_never_replaced(agent, directory, capsys, damage):
    directory.state_file.write_text(DAMAGE[damage](directory.state_file.read_text()))
    before = contents(directory)
    where = f"--state-dir={directory.path}"
    for arguments in (agent.arguments, ["status", where], ["trust", where, "other.pem"]):
        assert execute(arguments) == 2
        error = capsys.readouterr().err
        assert str(directory.state_file) in error
        assert ("version 2" in error) == (damage == "newer")
    assert contents(directory) == before


def test_agent_refuses_to_start_after_its_state_file_is_deleted(agent, directory, capsys, wording):
    audit_log.append(directory.audit_file, Event.STARTED)
    directory.state_file.unlink()
    assert execute(agent.arguments) == 2
    assert not directory.state_file.exists()
    assert capsys.readouterr().err.replace(str(directory.path), "DIR") == wording


def test_the_state_of_another_member_is_refused(agent, directory, capsys):
    directory.save(replace(STORED, member=OTHER.member_id))
    assert execute(agent.arguments) == 2
    assert OTHER.member_id in capsys.readouterr().err


def test_two_agents_cannot_share_a_directory(agent, directory, monkeypatch, capsys):
    monkeypatch.setattr(commands, "_LOCK_WAIT", 0)
    with directory.lock():
        assert execute(agent.arguments) == 2
    assert "Another agent" in capsys.readouterr().err


def test_a_failed_save_keeps_the_old_state_and_leaves_no_file(directory, monkeypatch):
    before = contents(directory)

    def full(_descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="No space"):
        directory.save(replace(STORED, member=None))
    assert contents(directory) == before


def test_a_save_syncs_the_file_before_the_rename_and_the_directory_after_it(directory, monkeypatch):
    synced = []
    monkeypatch.setattr(os, "fsync", lambda fd: synced.append((os.fstat(fd).st_ino, directory.load_existing().member)))
    directory.save(replace(STORED, member=None))
    assert synced == [(directory.state_file.stat().st_ino, MEMBER.member_id), (directory.path.stat().st_ino, None)]


def test_the_audit_log_continues_after_a_torn_line(directory, capsys):
    audit_log.append(directory.audit_file, Event.DECISION, verdict="Witnessing")
    with directory.audit_file.open("a") as log:
        log.write('{"event":"Decision","verd')
    assert execute(["status", f"--state-dir={directory.path}"]) == 0
    assert json.loads(capsys.readouterr().out)["lastDecision"]["verdict"] == "Witnessing"
    audit_log.append(directory.audit_file, Event.DECISION, verdict="Refused")
    assert json.loads(directory.audit_file.read_text().splitlines()[2])["verdict"] == "Refused"


def test_the_status_starts_with_the_verdict_and_the_failed_checks(directory, capsys):
    results = {"Code": "Passed", "NoRollback": "Failed", "Governance": "Unknown", "OldServiceDown": "Unknown"}
    findings = [{"check": check, "result": result, "message": check.lower()} for check, result in results.items()]
    failed, command = ["NoRollback", "Governance"], ["status", f"--state-dir={directory.path}"]
    with directory.lock():
        assert execute(command) == 0
    undecided = json.loads(capsys.readouterr().out)
    assert (undecided["verdict"], undecided["failures"]) == (None, [])
    for verdict in Verdict:
        audit_log.append(directory.audit_file, Event.DECISION, verdict=verdict, failedChecks=failed, findings=findings)
        with directory.lock():
            assert execute(command) == 0
        status = json.loads(capsys.readouterr().out)
        assert list(status)[:5] == ["verdict", "decidedAt", "failures", "error", "nextStep"]
        assert status["verdict"] == verdict
        assert status["failures"] == [{"check": check, "message": check.lower()} for check in failed]
        assert status["nextStep"] != undecided["nextStep"]


def test_restart_warns_only_about_an_unknown_or_invalid_service_certificate(agent, directory, monkeypatch, capsys):
    async def stop(_agent):
        pass

    monkeypatch.setattr(commands, "_run_until_signal", stop)
    loop = SimpleNamespace(run_until_complete=asyncio.run)  # `run` leaves its own loop open
    monkeypatch.setattr(commands, "asyncio", SimpleNamespace(new_event_loop=lambda: loop))
    monkeypatch.setattr(commands.gc, "freeze", lambda: None)
    monkeypatch.setattr(commands.resource, "setrlimit", lambda *_: None)

    def ignored(file):
        before = directory.load_existing()
        assert execute(changed_arguments(agent, "--service-cert", f"--service-cert={file}")) == 0
        assert directory.load_existing() == before
        lines = list(map(json.loads, capsys.readouterr().err.splitlines()))
        for advice in (str(line) for line in lines if "ccf-member-agent trust" in str(line)):
            assert all(words in advice for words in ("other members", "refuses a recovery", "permanently discards"))
        return [line.get("ignored") for line in lines if line["level"] == "warning"]

    assert ignored("other.pem") == [key_fingerprint(OTHER.certificate_pem)]
    assert ignored("key.pem") == [None]
    assert ignored("missing.pem") == []
    assert execute(["trust", f"--state-dir={directory.path}", "other.pem"]) == 0
    assert ignored("other.pem") == ignored("service_cert.pem") == []


def test_trust_changes_the_state_of_a_stopped_agent(directory):
    assert execute(["trust", f"--state-dir={directory.path}", "other.pem"]) == 0
    stored, key = directory.load_existing(), key_fingerprint(OTHER.certificate_pem)
    assert (stored.state.witnessed.identity.key, stored.member) == (key, MEMBER.member_id)
    assert json.loads(directory.audit_file.read_text())["service"] == key
    assert set(contents(directory)) == {"state.json", "audit.jsonl"}
    assert b"PRIVATE" not in b"".join(contents(directory).values())


def test_reserving_a_share_is_stored_and_reports_an_earlier_release(directory):
    command, key = ["reserve-share", f"--state-dir={directory.path}"], key_fingerprint(OTHER.certificate_pem)
    Path("old.pem").write_text(SERVICE.certificate_pem)
    Path("second.pem").write_text(MEMBER.certificate_pem)
    before = contents(directory)
    assert (execute([*command, "old.pem"]), contents(directory)) == (2, before)
    assert [execute([*command, "other.pem"]) for _ in range(2)] == [0, 0]
    assert [(one.identity.key, one.stage) for one in directory.load_existing().state.successors] == [
        (key, "ShareReleased")
    ]
    assert audit_log.last_entry(directory.audit_file, Event.SHARE_RESERVED) is not None
    assert execute([*command, "second.pem"]) == 1
    assert [one.stage for one in directory.load_existing().state.successors] == ["ShareReleased"] * 2


def test_trust_and_status_need_an_existing_state(agent):
    assert execute(["trust", f"--state-dir={agent.state_dir}", "other.pem"]) == 2
    assert execute(["status", f"--state-dir={agent.state_dir}"]) == 2
    assert not agent.state_dir.exists()


def test_the_reference_lists_every_option_and_event(capsys):
    with pytest.raises(SystemExit):
        parser().parse_args(["run", "--help"])
    options = {word.strip("[]|") for word in capsys.readouterr().out.split() if word.lstrip("[").startswith("--")}
    page = (ROOT / "docs/reference/member-agent.md").read_text()
    assert [name for name in [*options - {"--help"}, *Event] if f"`{name}" not in page] == []


@pytest.mark.component
def test_the_agent_imports_no_library_of_the_operator_or_the_plugin():
    program = "import sys, ccf_operator.agent.commands; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], cwd=SOURCE, text=True).split()
    assert "ccf_operator.agent.loop" in loaded
    assert {"kopf", "kubernetes", "aiohttp", "structlog", "typer", "ccf_operator.cli"}.isdisjoint(loaded)


def test_the_status_shows_that_the_agent_is_not_running(directory, capsys):
    def status():
        assert execute(["status", f"--state-dir={directory.path}"]) == 0
        found = json.loads(capsys.readouterr().out)
        return "not running" in found["nextStep"], found.get("running")

    audit_log.append(directory.audit_file, Event.DECISION, verdict="Witnessing")
    assert status() == (True, False)
    with directory.lock():
        assert status() == (False, True)
    assert status() == (True, False)


def test_a_closed_pipe_is_not_reported_as_a_disk_failure(directory, monkeypatch, capsys):
    def write(_text):
        raise BrokenPipeError(errno.EPIPE, "Broken pipe")

    with monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", SimpleNamespace(write=write))
        assert execute(["status", f"--state-dir={directory.path}"]) == 1
    assert capsys.readouterr().err == ""


SIGNAL_REPORTER = """
import signal
from ccf_operator.agent import __main__, commands

async def report(agent):
    print("handler:", repr(signal.getsignal(signal.SIGINT)), flush=True)

commands.Agent.run = report
signal.signal(signal.SIGINT, signal.SIG_IGN)
__main__.main()
"""


@pytest.mark.component
def test_signal_that_the_caller_ignores_stays_ignored_while_the_agent_runs(agent):
    command = [sys.executable, "-c", SIGNAL_REPORTER, *agent.arguments]
    done = subprocess.run(command, env={"PYTHONPATH": str(SOURCE)}, capture_output=True, text=True, check=True)
    assert f"handler: {signal.SIG_IGN!r}" in done.stdout
