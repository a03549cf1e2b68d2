"""A new pod reaches its peers although the network plugin refuses its first connections."""

import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.dialing import dial
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from ccf_operator.stage.transfer import Receiver, send
from support.late_admission import refuse_first_connections
from support.ledgers.volumes import LEDGERS, plan, silent, with_snapshots

pytestmark = pytest.mark.component


def test_joiner_gets_its_snapshot_from_the_first_sender(tmp_path, monkeypatch):
    source, target = tmp_path / "source", tmp_path / "target"
    with_snapshots(source)
    target.mkdir()
    refuse_first_connections(monkeypatch)
    service = survey([LEDGERS / "damaged" / "intact" / "ledger"]).service_key
    history = {"leastSnapshot": 1, "joins": service, "required": True}

    with ThreadPoolExecutor(1) as sender_pod:

        def start_sender(event, **facts):
            if event == "listening":
                sender_pod.submit(send, source, 0, "token", ("127.0.0.1", facts["port"]), silent)

        receiver = Receiver("127.0.0.1", 0, "token", start_sender, reading := Reading(), patience=10)
        report = stage(target, plan(0, "Join", history=history), silent, reading, receive=receiver.receive)

    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 167), report.error


def test_peer_that_stays_closed_gives_the_last_error():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(ConnectionRefusedError):
            dial(closed.getsockname(), timeout=1, retry_for=0.2)


def test_connection_that_times_out_is_not_repeated(monkeypatch):
    """The kernel has already repeated it, and a dead host must cost only one timeout."""
    tries = []

    def drop(address, timeout):
        tries.append(timeout)
        raise TimeoutError

    monkeypatch.setattr(socket, "create_connection", drop)
    with pytest.raises(TimeoutError):
        dial(("127.0.0.1", 1), timeout=1, retry_for=10)
    assert tries == [1]
