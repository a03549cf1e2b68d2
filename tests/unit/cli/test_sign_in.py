"""A credential plugin asks the user to sign in on kubectl's standard error, and kubectl waits until they have."""

import asyncio
import os
from dataclasses import dataclass
from pathlib import Path

import pytest

from ccf_operator.cli.cluster import kubectl as kubectl_module
from ccf_operator.cli.cluster import sign_in
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, cluster_failure

PROMPT = "Open the sign-in page and type ABCD-1234"
REFUSED = "Unable to connect to the server: getting credentials: exec: executable login failed with exit code 1"
SCRIPT = """#!/bin/sh
cd {directory}
if [ ! -e token ]; then
  echo >> prompts
  printf '{prompt}' >&2
  read result < browser
  [ "$result" = yes ] || {{ echo; echo '{refused}'; exit 1; }} >&2
  : > token
fi
case "$*" in
  *missing*) echo 'Error from server (NotFound): pods "missing" not found' >&2; exit 1;;
  *port-forward*) echo 'Forwarding from 127.0.0.1:4711 -> 8443'; exec sleep 60;;
  *) echo answer;;
esac
"""


@dataclass
class User:
    """Watches the plugin's notes, and finishes a sign-in."""

    directory: Path
    notes: asyncio.Queue[str]

    def install(self, script):
        (self.directory / "kubectl").write_text(script)
        (self.directory / "kubectl").chmod(0o700)

    async def next_note(self):
        return await asyncio.wait_for(self.notes.get(), 30)

    async def answer(self, result="yes"):
        await asyncio.to_thread((self.directory / "browser").write_text, f"{result}\n")

    async def sign_in(self, result="yes"):
        assert await self.next_note() == PROMPT
        await self.answer(result)

    def prompts(self):
        return len((self.directory / "prompts").read_text())


@pytest.fixture
def user(tmp_path, monkeypatch):
    user = User(tmp_path, asyncio.Queue())
    os.mkfifo(tmp_path / "browser")
    user.install(SCRIPT.format(directory=tmp_path, prompt=PROMPT, refused=REFUSED))
    monkeypatch.setenv("KUBECTL", str(tmp_path / "kubectl"))
    monkeypatch.setenv("KUBERC", "off")
    monkeypatch.setattr(sign_in, "note", user.notes.put_nowait)
    return user


async def get(kubectl):
    return (await kubectl.run("get", "pods")).strip()


async def create(kubectl):
    return (await kubectl.create({})).strip()


async def logs(kubectl):
    return "".join([line async for line in kubectl.lines("logs", "bank-0")])


async def forward(kubectl):
    async with kubectl.forward("bank-0", 8443) as address:
        return address


@pytest.mark.parametrize(
    ("call", "result"), [(get, "answer"), (create, "answer"), (logs, "answer"), (forward, "127.0.0.1:4711")]
)
async def test_prompt_is_shown_while_kubectl_waits(user, call, result):
    assert await asyncio.gather(call(Kubectl()), user.sign_in()) == [result, None]
    assert user.notes.empty()


async def test_concurrent_calls_share_one_sign_in_each_time_the_token_expires(user, monkeypatch):
    monkeypatch.setattr(sign_in, "CONFIRMED_SECONDS", 0.0)
    kubectl = Kubectl()
    for expiries in (1, 2):
        calls = get(kubectl), get(kubectl.within("other")), create(kubectl), logs(kubectl), forward(kubectl)
        await asyncio.gather(*calls, user.sign_in())
        assert (user.prompts(), user.notes.empty()) == (expiries, True)
        (user.directory / "token").unlink()


async def test_failed_sign_in_fails_the_waiting_calls_without_another_prompt(user):
    kubectl = Kubectl()
    *errors, _ = await asyncio.gather(get(kubectl), get(kubectl), user.sign_in("no"), return_exceptions=True)
    assert (user.prompts(), [REFUSED in str(error) for error in errors]) == (1, [True, True])
    assert "To sign in" in cluster_failure(errors[1]).fix


async def test_error_of_the_api_server_does_not_fail_the_waiting_calls(user):
    kubectl = Kubectl()
    assert await asyncio.gather(kubectl.get("pod", "missing"), get(kubectl), user.sign_in()) == [None, "answer", None]


async def test_time_limit_of_port_forwarding_does_not_end_a_sign_in(user, monkeypatch):
    monkeypatch.setattr(sign_in, "PROMPT_DELAY", 0.0)
    monkeypatch.setattr(kubectl_module, "FORWARD_TIMEOUT", 2.0)
    forwarding = asyncio.create_task(forward(Kubectl()))
    assert await user.next_note() == PROMPT
    done, _ = await asyncio.wait([forwarding], timeout=kubectl_module.FORWARD_TIMEOUT)
    assert not done
    await user.answer()
    assert await forwarding == "127.0.0.1:4711"


async def test_port_forwarding_gives_up_on_a_sign_in_that_nobody_finishes(user, monkeypatch):
    monkeypatch.setattr(kubectl_module, "SIGN_IN_TIMEOUT", 0.1)
    with pytest.raises(KubectlFailed, match="did not start"):
        await asyncio.wait_for(forward(Kubectl()), 30)
    assert await user.next_note() == PROMPT
    assert "To sign in" in await user.next_note()


async def test_port_forwarding_that_hangs_without_a_prompt_still_times_out(user, monkeypatch):
    monkeypatch.setattr(kubectl_module, "FORWARD_TIMEOUT", 0.1)
    user.install("#!/bin/sh\nexec sleep 60\n")
    with pytest.raises(KubectlFailed, match="did not start"):
        await forward(Kubectl())
    assert user.notes.empty()


@pytest.mark.parametrize("call", [get, logs, forward])
async def test_plugin_says_that_it_stopped_kubectl_during_a_sign_in(user, call):
    running = asyncio.create_task(call(Kubectl()))
    assert await user.next_note() == PROMPT
    running.cancel()
    assert "stopped kubectl" in await user.next_note()
    await asyncio.wait([running])


async def test_own_messages_of_kubectl_are_not_shown_as_a_prompt(user):
    own = ["Warning: deprecated", "E0108 10:00:00.1 1 memcache.go:265] failed", "error: no browser"]
    text = "\\n".join([*own, PROMPT, PROMPT, ""])
    user.install(SCRIPT.format(directory=user.directory, prompt=text, refused=REFUSED))
    await asyncio.gather(get(Kubectl()), user.sign_in())
    assert user.notes.empty()


async def test_call_ends_although_a_browser_keeps_the_standard_error_open(user):
    user.install(f"#!/bin/sh\ncat {user.directory}/browser >/dev/null &\necho answer\n")
    try:
        assert await asyncio.wait_for(get(Kubectl()), 30) == "answer"
    finally:
        await user.answer()


async def test_error_that_kubectl_repeats_is_reported_once(user):
    user.install("#!/bin/sh\n" + "echo 'Your session has expired' >&2\n" * 7 + "exit 1\n")
    with pytest.raises(KubectlFailed) as caught:
        await get(Kubectl())
    assert str(caught.value) == "Your session has expired"
