"""The keys, the external commands behind them, and the limits on what the agent signs."""

import asyncio
import base64
import fcntl
import json
import shlex
from dataclasses import replace

import pytest
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

from ccf_operator.agent import signing
from ccf_operator.ccf.governance import cose, messages
from ccf_operator.ccf.governance.state import ProposalState
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.external_command import parse_command
from ccf_operator.member.keys import TEST_MESSAGE, KeyFailure, Keys, file_signer
from ccf_operator.member.opening import opening_actions
from ccf_operator.member.records import Governance, Identity, ServiceView, Summary
from support.consortium.members import generate_operator_member

SHARE = b"\x01\0\0\0" + bytes(range(40))


def new_keys():
    member = generate_operator_member("member")
    certificate, signer = file_signer(member.certificate_pem.encode(), "cert", member.key_pem.encode(), "key")
    return Keys(certificate, signer, returning(SHARE))


def returning(output):
    async def operation(_data):
        return output

    return operation


def raw(der):
    return b"".join(number.to_bytes(48) for number in decode_dss_signature(der))


@pytest.mark.parametrize(
    "form",
    [
        bytes,
        raw,
        lambda der: der + b"\n",
        lambda der: der.hex().encode(),
        base64.encodebytes,
        lambda der: json.dumps({"signature": base64.urlsafe_b64encode(raw(der)).decode().rstrip("=")}).encode(),
    ],
)
async def test_a_signature_is_accepted_in_each_form(form):
    keys = new_keys()
    der = await keys.signer(b"data")
    assert await replace(keys, signer=returning(form(der))).sign(b"data") == raw(der)


async def test_a_signature_of_another_key_or_other_data_is_refused():
    keys = new_keys()
    for signature in (await new_keys().signer(b"data"), await keys.signer(b"other"), b"\xff" * 64, b"\0" * 96):
        with pytest.raises(KeyFailure):
            await replace(keys, signer=returning(signature)).sign(b"data")


@pytest.mark.parametrize("output", [b"", b"SECRET", b'{"SECRET": 1, "SECRET": 2}', b"{SECRET", SHARE[1:], b"\xff" * 44])
async def test_unusable_output_is_refused_and_not_quoted(output):
    keys = replace(new_keys(), signer=returning(output), decrypter=returning(output))
    for operation in (keys.sign, keys.decrypt):
        with pytest.raises(KeyFailure) as failure:
            await operation(b"data")
        assert "SECRET" not in str(failure.value)


def test_signer_test_message_cannot_be_a_governance_message():
    assert TEST_MESSAGE[0] != cose.ToSign(b"", b"").sig_structure[0]


def view_with(status, *extra_actions):
    summary = Summary(Identity("new certificate", "new"), "node", status, 1, None)
    view = ServiceView(summary, Identity("old certificate", "old"), {}, Governance("", (), 1, frozenset()), (), {})
    return replace(
        view, proposals=(ProposalState("p", "m", "Open", frozenset(), opening_actions(view) + extra_actions),)
    )


async def test_opening_ballot_and_share_messages_have_fixed_content():
    keys, view = new_keys(), view_with("Recovering")
    signed = [
        await signing.sign_opening(keys, view),
        await signing.sign_ballot(keys, view, "p"),
        await signing.sign_share(keys, replace(view_with("WaitingForRecoveryShares"), encrypted_share=b"encrypted")),
    ]
    assert [json.loads(cose.read_sign1(one.body).payload) for one in signed] == [
        {"actions": list(opening_actions(view))},
        {"ballot": messages.YES},
        {"share": base64.b64encode(SHARE).decode()},
    ]


@pytest.mark.parametrize(
    "sign",
    [
        lambda keys: signing.sign_opening(keys, view_with("Open")),
        lambda keys: signing.sign_opening(keys, replace(view_with("Recovering"), previous=None)),
        lambda keys: signing.sign_ballot(keys, view_with("Recovering"), "another"),
        lambda keys: signing.sign_ballot(keys, view_with("Recovering", {"name": "set_member", "args": {}}), "p"),
        lambda keys: signing.sign_share(keys, replace(view_with("Recovering"), encrypted_share=b"encrypted")),
    ],
)
async def test_disallowed_message_is_refused_before_a_key_is_used(sign):
    with pytest.raises(signing.NotSignable):
        await sign(replace(new_keys(), signer=None, decrypter=returning(b"")))


@pytest.mark.parametrize("text", ["", " ", "cat 'SECRET", "cat | SECRET", "PIN=SECRET cat", "/no/SECRET", "/"])
def test_a_command_that_cannot_run_is_refused_and_not_quoted(text):
    with pytest.raises(BadInput, match="--sign-command") as refusal:
        parse_command(text, "--sign-command", 1)
    assert "SECRET" not in str(refusal.value)


def script(source, timeout=60):
    return parse_command(shlex.join(["sh", "-c", source]), "--sign-command", timeout)


@pytest.mark.component
async def test_command_receives_its_input_and_runs_without_a_shell():
    assert await script("cat").run(SHARE) == SHARE
    assert await parse_command("echo $HOME '* x'", "--sign-command", 60).run(SHARE) == b"$HOME * x\n"


@pytest.mark.component
@pytest.mark.parametrize(
    ("source", "seconds", "cause"),
    [
        ("echo SECRET; echo SECRET >&2; exit 3", 60, "code 3"),
        ("kill -9 $$", 60, "signal 9"),
        ("yes SECRET", 60, "4 MiB"),
        ("echo SECRET; sleep 600", 0.1, "0.1 seconds"),
    ],
)
async def test_failed_command_does_not_leak_its_input_or_output(capfd, source, seconds, cause):
    with pytest.raises(KeyFailure, match=cause) as failure:
        await script(source, seconds).run(b"SECRET")
    assert "SECRET" not in f"{failure.value}{capfd.readouterr()}"


@pytest.mark.component
@pytest.mark.parametrize(
    ("option", "text", "causes"),
    [
        ("--sign-command", "false SECRET~1", ["passphrase"]),
        ("--sign-command", "false ~/SECRET", ["not expanded", "passphrase"]),
        ("--sign-command", "false --key=~/SECRET", ["not expanded", "passphrase"]),
        ("--sign-command", "false $SECRET/key", ["not expanded", "passphrase"]),
        ("--sign-command", "~/SECRET", ["not expanded"]),
        ("--decrypt-command", "false SECRET", ["passphrase", "OAEP"]),
    ],
)
async def test_failed_command_names_its_likely_causes(option, text, causes):
    with pytest.raises((KeyFailure, BadInput)) as failure:
        await parse_command(text, option, 60).run(b"")
    assert [word for word in ("not expanded", "passphrase", "OAEP", "SECRET") if word in str(failure.value)] == causes


@pytest.mark.component
async def test_stopping_the_agent_kills_the_command_and_its_children(tmp_path):
    lock, started = tmp_path / "lock", tmp_path / "started"
    task = asyncio.create_task(script(f"flock {lock} sh -c 'touch {started}; sleep 25' & wait").run(b""))
    while not started.exists():
        assert not (await asyncio.wait([task], timeout=0.01))[0]
    task.cancel()
    await asyncio.wait([task], timeout=20)
    assert task.cancelled()
    with lock.open() as file:
        async with asyncio.timeout(20):
            while not is_unlocked(file):  # noqa: ASYNC110
                await asyncio.sleep(0.01)


def is_unlocked(file):
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
