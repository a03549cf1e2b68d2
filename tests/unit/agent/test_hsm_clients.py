"""Commands that behave like HSM clients: they start daemons, write to HOME and print messages."""

import asyncio
import base64
import json
import os
import shlex
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from ccf_operator.member.credentials import decode_binary, is_share
from ccf_operator.member.external_command import parse_command
from ccf_operator.member.keys import KeyFailure
from e2e.harness.agents import COMMAND, SOURCE, Agent, virtual_policy
from e2e.harness.waiting import eventually
from support.consortium.members import generate_operator_member

pytestmark = pytest.mark.component

SHARE = b"\x01\0\0\0" + bytes(range(40))
ENCODED = base64.b64encode(SHARE)


@pytest.fixture(autouse=True)
def working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


def command(source):
    return parse_command(shlex.join(["bash", "-c", source]), "--decrypt-command", 10)


def run(source, data=SHARE):
    return asyncio.run(command(source).run(data))


def wait_for_file(name):
    eventually(f"{name} exists", Path(name).exists, within=20, every=0.02)


@pytest.mark.parametrize("launcher", ["", "setsid"])
def test_daemon_that_inherits_the_output_survives_and_can_keep_writing(launcher):
    daemon = "until [ -e go ]; do sleep 0.02; done; head -c 5000000 /dev/zero && touch survived"
    assert run(f"{launcher} timeout --foreground 30 sh -c '{daemon}' & cat") == SHARE
    Path("go").touch()
    wait_for_file("survived")


def test_failure_is_reported_although_a_daemon_holds_the_output():
    with pytest.raises(KeyFailure, match="code 3"):
        run("sleep 12 & exit 3")


def test_filter_can_print_the_result_after_the_command_exits():
    assert run("exec > >(while kill -0 $$; do sleep 0.02; done; base64); cat") == ENCODED + b"\n"


def test_input_can_be_large_or_unread():
    assert run("cat", SHARE * 9000) == SHARE * 9000
    assert run("exec <&-; echo done", SHARE * 9000) == b"done\n"


async def test_interrupted_command_can_clean_up_and_a_child_that_ignores_sigterm_is_killed():
    child = "(trap '' TERM; flock lock sh -c 'touch started; sleep 30')"
    task = asyncio.create_task(command(f"trap ': > cleaned' EXIT; {child} & wait").run(b""))
    await asyncio.to_thread(wait_for_file, "started")
    task.cancel()
    await asyncio.wait([task])
    assert await command("flock lock ls cleaned").run(b"") == b"cleaned\n"


def test_missing_home_is_replaced_by_one_private_directory(monkeypatch):
    monkeypatch.setenv("HOME", "/dev/null/home")
    run("cat > ~/token")
    assert run("stat -c %a ~; cat ~/token") == b"700\n" + SHARE


@pytest.mark.parametrize(("writable", "configured"), [(True, False), (False, True), (False, False)])
def test_home_is_kept_if_it_is_writable_or_holds_configuration(tmp_path, monkeypatch, writable, configured):
    monkeypatch.setenv("HOME", str(tmp_path))
    printing = command('printf %s "$HOME"')
    monkeypatch.setattr(os, "access", lambda *_: writable)  # permissions do not apply to root
    Path(".dockerenv").touch()
    if configured:
        Path(".aws").mkdir()
    assert (asyncio.run(printing.run(b"")) == bytes(tmp_path)) == (writable or configured)


def test_files_of_a_read_only_home_stay_readable(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    reading = command("cat ~/.vault-token")
    monkeypatch.setattr(os, "access", lambda *_: False)  # permissions do not apply to root
    for token in (b"first", b"renewed"):
        Path(".vault-token").write_bytes(token)
        assert asyncio.run(reading.run(b"")) == token


def test_environment_is_inherited_without_the_packages_of_the_agent(monkeypatch):
    monkeypatch.setenv("PYTHONPATH", f"{SOURCE}:/hsm/lib")
    monkeypatch.setenv("VAULT_NAMESPACE", "bank")
    assert run("echo $PYTHONPATH $VAULT_NAMESPACE $CLOUDSDK_CORE_DISABLE_FILE_LOGGING") == b"/hsm/lib bank true\n"


@pytest.mark.parametrize(
    "value",
    [
        SHARE,
        ENCODED,
        b"vault:v12:" + ENCODED,
        SHARE.hex(" ").encode(),
        json.dumps({"Plaintext": ENCODED.decode()}).encode(),
        json.dumps({"lease_id": "", "data": {"plaintext": ENCODED.decode()}}, indent=2).encode(),
    ],
)
def test_messages_around_the_result_are_ignored(value):
    output = b"Using slot 0 with a present token (0x1)\r\n\nConnecting...\n" + value + b"\nWARNING: please upgrade\n"
    assert decode_binary(output, "output", is_share) == SHARE
    assert decode_binary(value, "output", is_share) == SHARE


def test_two_results_are_refused():
    assert decode_binary(ENCODED + b"\nAnother key\n" + ENCODED + b"\n", "output", is_share) is None


@pytest.fixture
def as_pid_1():
    prefix = ["unshare", "--pid", "--kill-child"]
    if sys.platform != "linux" or subprocess.run([*prefix, "true"], check=False).returncode:
        pytest.skip("this user cannot create a PID namespace")
    return [*prefix, *COMMAND]


def test_agent_as_pid_1_reaps_orphans_and_stops_on_sigterm(tmp_path, as_pid_1):
    # `kill -0` succeeds for a zombie, so the signer continues only after the orphan is reaped.
    Path("sign").write_text(
        "orphan=$(setsid --fork sh -c 'echo $$')\n"
        "while kill -0 $orphan; do sleep 0.02; done\n"
        "touch reaped\n"
        "(until [ -e stop ]; do sleep 0.02; done; kill 1) &\n"
        "openssl dgst -sha384 -sign key.pem\n"
    )
    member, policy = generate_operator_member("member"), virtual_policy({"virtual": {"hostData": ["ab" * 32]}})
    reserved = socket.socket()
    reserved.bind(("127.0.0.1", 0))
    url = f"https://127.0.0.1:{reserved.getsockname()[1]}"
    agent = Agent(tmp_path, member, url, member.certificate_pem, policy, command=as_pid_1)
    agent.key_options = ["--sign-command=sh sign", "--no-share"]
    with reserved, agent:
        wait_for_file("reaped")
        agent.wait_for("the first poll", lambda status: status["ready"])
        Path("stop").touch()
        assert agent.process is not None
        assert agent.process.wait(30) == 0
    assert '"Stopped"' in agent.log()


def test_agent_as_pid_1_keeps_its_exit_code(as_pid_1):
    assert subprocess.run([*as_pid_1, "run"], cwd=SOURCE, capture_output=True, check=False).returncode == 2
