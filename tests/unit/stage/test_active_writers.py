import json
import os
import socket
import ssl
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from ccf_operator.contract.stage_plan import BadPlan
from ccf_operator.contract.stage_report import ExitCode, Outcome, termination_message
from ccf_operator.model.identity import node_id
from ccf_operator.stage import active_writers
from ccf_operator.stage.active_writers import ActiveWriterFound, record_files, require_no_active_writers
from ccf_operator.stage.staging import stage
from support.late_admission import refuse_first_connections
from support.ledgers.volumes import plan, put_ledger, silent

FORMER_NODE = {"node": "bank-a", "nodeId": "ab" * 32, "address": "127.0.0.1", "port": 1}


def check_again(volume: Path, first: active_writers.WrittenFiles, **fields: Any) -> list[float]:
    """Run the second check for writers, and return the delays that preceded it."""
    waited: list[float] = []
    require_no_active_writers(volume, plan(1, **fields), first, waited.append)
    return waited


def test_unchanged_volume_is_accepted_without_delay_when_all_nodes_are_known_to_have_exited(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    assert check_again(tmp_path, record_files(tmp_path, plan(1))) == []


def test_second_check_is_delayed_when_a_former_node_may_still_run(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    [waited] = check_again(tmp_path, record_files(tmp_path, plan(1)), former=[FORMER_NODE])
    assert 0 <= waited <= active_writers.SECONDS_BETWEEN


@pytest.mark.parametrize("change", ["grows", "shrinks", "appears", "goes", "is written anew"])
@pytest.mark.parametrize("generation", [0, 2], ids=["in the lineage", "beside it"])
def test_ledger_change_between_two_checks_is_reported_as_an_active_writer(
    tmp_path: Path, change: str, generation: int
) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    put_ledger(tmp_path, generation, "damaged/intact") if generation else None
    directory = tmp_path / f"gen-{generation}"
    (directory / "manifest.json").write_text(json.dumps({"node": "bank-a", "network": {"uid": "u"}}))
    first = record_files(tmp_path, plan(1))
    file = directory / "ledger" / "ledger_168"
    match change:
        case "grows":
            file.write_bytes(file.read_bytes() + b"more")
        case "shrinks":
            file.write_bytes(file.read_bytes()[:-1])
        case "appears":
            (directory / "ledger" / "ledger_184").write_bytes(b"")
        case "goes":
            file.unlink()
        case _:
            stat = file.stat()
            file.write_bytes(file.read_bytes())
            os.utime(file, ns=(stat.st_atime_ns, stat.st_mtime_ns + 1))
    with pytest.raises(ActiveWriterFound, match=f"gen-{generation}/ledger/") as found:
        check_again(tmp_path, first)
    assert found.value.alive == ("bank-a",)


def test_writes_to_the_candidate_generation_are_not_reported_as_an_active_writer(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    first = record_files(tmp_path, plan(1))
    put_ledger(tmp_path, 1, "damaged/intact")
    assert check_again(tmp_path, first) == []


@pytest.mark.parametrize(("shown", "lives"), [("ab", True), ("cd", False), (None, False)])
def test_former_node_is_an_active_writer_only_if_it_responds_with_its_own_key(
    tmp_path: Path, shown: str | None, lives: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    monkeypatch.setattr(
        active_writers, "_responding_nodes", lambda former: [one for one in former if shown == one.node_id[:2]]
    )
    first = record_files(tmp_path, plan(1))
    if lives:
        with pytest.raises(ActiveWriterFound, match="bank-a") as found:
            check_again(tmp_path, first, former=[FORMER_NODE])
        assert found.value.alive == ("bank-a",)
    else:
        assert len(check_again(tmp_path, first, former=[FORMER_NODE])) == 1


@pytest.fixture
def node(tmp_path: Path) -> Iterator[tuple[str, int]]:
    """Start a TLS server that presents a node certificate. Yield the node ID and the port."""
    key = ec.generate_private_key(ec.SECP384R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "CCF Node")])
    now = datetime.now(UTC)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, now, now + timedelta(days=1))
    certificate = made.sign(key, hashes.SHA384())
    pem = tmp_path / "node.pem"
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    pem.write_bytes(private + certificate.public_bytes(Encoding.PEM))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    with socket.create_server(("127.0.0.1", 0)) as server:

        def serve() -> None:
            with suppress(OSError):
                while True:
                    connection, _ = server.accept()
                    with suppress(OSError), context.wrap_socket(connection, server_side=True):
                        pass

        Thread(target=serve, daemon=True).start()
        yield node_id(certificate.public_bytes(Encoding.DER)), server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)


def test_responding_node_is_identified_by_the_key_in_its_certificate(node: tuple[str, int]) -> None:
    identity, port = node
    itself, another = {**FORMER_NODE, "nodeId": identity, "port": port}, {**FORMER_NODE, "port": port}
    former = plan(1, former=[itself, another, FORMER_NODE]).former
    assert [one.node_id for one in active_writers._responding_nodes(former)] == [identity]


def test_responding_node_is_found_by_a_pod_that_is_admitted_late(node, monkeypatch):
    refuse_first_connections(monkeypatch)
    test_responding_node_is_identified_by_the_key_in_its_certificate(node)


def test_closed_port_or_server_without_tls_is_not_a_responding_node() -> None:
    with socket.create_server(("127.0.0.1", 0)) as mute:
        there = {**FORMER_NODE, "port": mute.getsockname()[1]}
        former = plan(1, former=[there, FORMER_NODE]).former
        assert active_writers._responding_nodes(former) == []


def test_active_writer_report_names_the_nodes_within_500_characters(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")

    def alive(*_: object) -> None:
        raise ActiveWriterFound("x" * 900, [f"bank-{n:040}" for n in range(9)])

    monkeypatch.setattr("ccf_operator.stage.staging.require_no_active_writers", alive)
    report = stage(tmp_path, plan(1), silent)
    assert (report.outcome, report.exit_code) == (Outcome.WRITTEN, ExitCode.WRITTEN)
    said = termination_message(report)
    assert len(said) <= 500, "what a node's record keeps of it"
    assert json.loads(said)["alive"]


@pytest.mark.parametrize("former", [[1], [{"node": "a"}], [{**FORMER_NODE, "port": "8443"}]])
def test_plan_with_a_malformed_former_node_is_rejected(former: list[object]) -> None:
    with pytest.raises(BadPlan):
        plan(1, former=former)
