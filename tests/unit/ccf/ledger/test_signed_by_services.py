"""Surveys ledgers that are signed by nodes (before CCF 6.0), by nodes and the service, or only by the service."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from ccf_operator.ccf.ledger.checkpoints import dump, load
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey, survey_lineage
from ccf_operator.model.txid import TxID
from simulator.merkle import SignMode
from support.ledgers.written_service import WrittenService

MODES = pytest.mark.parametrize("mode", SignMode)
Write = Callable[[WrittenService], object]


def write_service(directory: Path, mode: SignMode) -> WrittenService:
    """Write an open service: three committed files with three signatures each, and an open file with one."""
    service = WrittenService(directory, sign_mode=mode)
    service.create()
    service.open()
    for _ in range(3):
        for last in (False, False, True):
            service.write_transactions(2)
            service.sign(end_chunk=last)
    service.write_transactions(2)
    service.sign()
    return service


@MODES
def test_ledger_verifies_in_every_signing_mode(tmp_path: Path, mode: SignMode) -> None:
    service = write_service(tmp_path / "ledger", mode)
    service.write_transactions(3)
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.last_entry) == (TxID(2, 32), TxID(2, 35))
    assert (found.sound, found.problems, found.opened, found.service_key) == (True, (), True, service.service_key)


@MODES
def test_damaged_committed_file_verifies_up_to_the_signature_before_the_damage(tmp_path: Path, mode: SignMode) -> None:
    """This holds although the survey first verifies only the last signature of each file."""
    write_service(tmp_path / "ledger", mode).close()
    second = tmp_path / "ledger" / "ledger_12-20.committed"
    content = bytearray(second.read_bytes())
    positions = int.from_bytes(content[:8], "little")
    after_15 = int.from_bytes(content[positions + 16 : positions + 20], "little")
    content[after_15 - 1] ^= 1  # a byte of application data
    second.write_bytes(content)
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 14), False)
    assert [one.name for one in found.verified.files] == ["ledger_1-11.committed"]


@settings(max_examples=40, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(data=st.data())
def test_flipped_bit_is_detected_in_a_cose_only_ledger(tmp_path: Path, data: st.DataObject) -> None:
    if not (tmp_path / "whole").exists():
        write_service(tmp_path / "whole", SignMode.COSE_ONLY).close()
    shutil.rmtree(tmp_path / "ledger", ignore_errors=True)
    shutil.copytree(tmp_path / "whole", tmp_path / "ledger")
    file = data.draw(st.sampled_from(sorted((tmp_path / "ledger").glob("*.committed"))))
    content = bytearray(file.read_bytes())
    content[data.draw(st.integers(0, len(content) - 1))] ^= 1 << data.draw(st.integers(0, 7))
    file.write_bytes(content)
    assert not survey([tmp_path / "ledger"]).sound


def another_service_signs(service: WrittenService) -> None:
    service.signer = service.signer._replace(service_key=ec.generate_private_key(ec.SECP384R1()))
    service.sign()


def a_signature_is_of_another_entry(service: WrittenService) -> None:
    service.view += 1
    forged = service.store.prepare_signature(service.view - 1, service.signer)
    service.write(forged.writes)


@pytest.mark.parametrize("mode", [SignMode.DUAL, SignMode.COSE_ONLY])
@pytest.mark.parametrize("forge", [another_service_signs, a_signature_is_of_another_entry])
def test_signature_from_another_service_or_for_another_entry_is_damage(
    tmp_path: Path, mode: SignMode, forge: Write, wording
) -> None:
    service = write_service(tmp_path / "ledger", mode)
    service.write_transactions(2)
    forge(service)
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 32), False)
    assert re.sub("[0-9a-f]{8,}", "<id>", found.problems[0]) == wording


@MODES
@pytest.mark.parametrize("end", [b"", b"\x01\x00\xff", b"no entry" * 20], ids=["whole", "torn", "garbage"])
@pytest.mark.parametrize("forged", [0, 1, 2])
def test_open_file_verifies_up_to_its_last_valid_signature(
    tmp_path: Path, mode: SignMode, end: bytes, forged: int
) -> None:
    """This holds for any ending of the file, although the survey first verifies only the last signature."""
    service = write_service(tmp_path / "ledger", mode)
    service.sign()
    service.signer = WrittenService(tmp_path / "other" / "ledger", sign_mode=mode).signer
    for _ in range(forged):
        service.sign()
    service.write_transactions(1)
    service.close()
    with (tmp_path / "ledger" / "ledger_30").open("ab") as tail:
        tail.write(end)
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.last_entry) == (TxID(2, 33), TxID(2, 33 if forged else 34))
    assert found.sound is (not forged and not end.startswith(b"no entry"))


@MODES
def test_damaged_open_file_verifies_up_to_the_signature_before_the_damage(
    tmp_path: Path, mode: SignMode, wording
) -> None:
    service = write_service(tmp_path / "ledger", mode)
    service.write({"public:app.records": {b"key": b"as it was"}})
    service.sign()
    service.sign()
    service.close()
    tail = tmp_path / "ledger" / "ledger_30"
    tail.write_bytes(tail.read_bytes().replace(b"as it was", b"as it is!"))
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.last_entry, found.sound) == (TxID(2, 32), TxID(2, 33), False)
    assert "2.32" in found.problems[0]
    assert re.sub("[0-9a-f]{8,}", "<id>", found.problems[0]) == wording


def test_signature_is_rejected_if_its_node_is_trusted_only_later(tmp_path: Path) -> None:
    service = write_service(tmp_path / "ledger", SignMode.DUAL)
    stranger = WrittenService(tmp_path / "other" / "ledger")
    service.signer = stranger.signer._replace(service_key=service.signer.service_key)
    service.sign()
    service.set_node_statuses({stranger.node_id: "Trusted"})
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound) == (TxID(2, 32), False)


def test_ledger_verifies_after_a_switch_to_cose_only_signatures(tmp_path: Path) -> None:
    service = write_service(tmp_path / "ledger", SignMode.DUAL)
    service.signer = service.signer._replace(mode=SignMode.COSE_ONLY)
    service.write_transactions(2)
    service.sign(end_chunk=True)
    service.write_transactions(2)
    service.sign()
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.problems) == (TxID(2, 38), ())


def recovered(tmp_path: Path, mode: SignMode) -> tuple[WrittenService, ec.EllipticCurvePublicKey]:
    """Return a recovered service that is not open yet, and the key of the previous service."""
    first = write_service(tmp_path / "ledger", mode)
    first.close()
    second = WrittenService(tmp_path / "ledger", sign_mode=mode)
    second.store.secrets = first.store.secrets
    second.recover()
    second.sign()
    return second, first.signer.service_key.public_key()


@MODES
@pytest.mark.parametrize("checkpoint", [False, True])
def test_recovered_service_that_endorses_its_predecessor_verifies(
    tmp_path: Path, mode: SignMode, checkpoint: bool
) -> None:
    service, before = recovered(tmp_path, mode)
    verified = load(dump(survey([tmp_path / "ledger"]).verified))
    service.open(before)
    service.sign()
    service.close()
    lineage = read_lineage([tmp_path / "ledger"])
    found = survey_lineage(lineage, verified=verified) if checkpoint else survey_lineage(lineage)
    assert (found.last_signed, found.problems) == (TxID(4, 36), ())
    assert (found.service_key, found.recovery_count, found.opened) == (service.service_key, 1, True)


def test_recovered_service_that_endorses_the_wrong_predecessor_is_damage(tmp_path: Path, wording) -> None:
    service, _ = recovered(tmp_path, SignMode.COSE_ONLY)
    service.open(ec.generate_private_key(ec.SECP384R1()).public_key())
    service.sign()
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.last_signed, found.sound, found.opened) == (TxID(4, 34), False, False)
    assert re.sub("[0-9a-f]{8,}", "<id>", found.problems[0]) == wording
