"""A receiver stores only complete ledger files and snapshots from a sender that knows the token."""

import json
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from ccf_operator.stage.joining import HistoryRequest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.transfer import Receiver
from support.ledgers.volumes import fingerprints

CONTENT = b"entries"
FILE = {"directory": "history", "file": "ledger_1-42.committed", "size": len(CONTENT)}


class Refused(Exception):
    """The receiver dropped the sender. Raising this ends its wait for another one."""


def send(port: int, described: dict[str, object]) -> None:
    """Send one file without knowing the token."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    lines = [{"mac": "00", "files": 1, "bytes": len(CONTENT)}, described]
    with socket.create_connection(("127.0.0.1", port), 10) as plain, context.wrap_socket(plain) as connection:
        connection.recv(4096)
        connection.sendall("".join(f"{json.dumps(line)}\n" for line in lines).encode() + CONTENT)
        if described["size"] == len(CONTENT):
            connection.recv(4096)


def assert_refused(generation: Path, described: dict[str, object], why: str) -> None:
    for name in ("history", "snapshots", "evidence", "ledger"):
        (generation / name).mkdir()
    before = fingerprints(generation)
    with ThreadPoolExecutor(1) as sender:

        def say(event: str, **facts: object) -> None:
            if event == "listening":
                sender.submit(send, receiver.ports[-1], described)
            if event == "not-received":
                raise Refused(facts["error"])

        receiver = Receiver("127.0.0.1", 0, "token", say, Reading(), patience=10)
        with pytest.raises(Refused, match=why):
            receiver.receive(HistoryRequest(0, 1), generation)
    assert fingerprints(generation) == before


def test_file_from_a_sender_without_the_token_is_not_stored(tmp_path: Path) -> None:
    assert_refused(tmp_path, FILE, "does not know the token")


@pytest.mark.parametrize(
    ("fault", "why"),
    [
        pytest.param({"size": len(CONTENT) + 1}, "connection closed", id="truncated"),
        pytest.param({"directory": "ledger"}, "not a ledger file", id="another directory"),
        pytest.param({"file": "../ledger/ledger_1-42.committed"}, "not a ledger file", id="a path"),
        pytest.param({"file": "manifest.json"}, "not a ledger file", id="another name"),
    ],
)
def test_truncated_or_misplaced_file_is_not_stored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fault: dict[str, object], why: str
) -> None:
    monkeypatch.setattr("ccf_operator.stage.transfer._is_mac", lambda *_: True)
    assert_refused(tmp_path, {**FILE, **fault}, why)
