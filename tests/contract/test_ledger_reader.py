"""Compares the ledger survey with CCF 7's offline reader, for each kind of signature."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from ccf_operator.backup.restoring import restore
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.backup_order import Location, RestoreOrder
from contract.recordings import FILES, RELEASED, RELEASES
from contract.sandbox import FIXTURES
from simulator.merkle import SignMode
from support.backups.copies import copy, order, store_in
from support.ledgers.old_signatures import EOL_LEDGER, FORGERIES, needs_eol_ledger, write_old_ledger
from support.ledgers.volumes import silent, with_snapshots
from support.ledgers.written_service import WrittenService

pytestmark = pytest.mark.quick


def verified(ledger: Path) -> tuple[bool, str]:
    """Return whether CCF's reader finds the ledger intact, and the last TxID that it verifies."""
    command = [sys.executable, "-I", "-m", "ccf.read_ledger", "--quiet", "--uncommitted", "--recovery", str(ledger)]
    read = subprocess.run(command, capture_output=True, text=True)
    until = re.search(r"^Verified FULL - .* until (\S+)$", read.stdout, re.MULTILINE)
    assert until is not None, read.stdout + read.stderr
    return read.returncode == 0, until[1]


def surveyed_files(ledger: Path) -> tuple[bool, str]:
    found = survey([ledger])
    return found.sound, str(found.last_signed)


@pytest.mark.parametrize(
    "name", ["damaged/intact", "damaged/committed-chunk-bits-flipped", "divergent/n0", "divergent/n1", "lagging/n0"]
)
def test_survey_agrees_with_the_ccf_reader_on_real_ledgers(name: str) -> None:
    ledger = FIXTURES / "ledgers" / name / "ledger"
    assert surveyed_files(ledger) == verified(ledger)


@pytest.mark.parametrize("version", RELEASED)
def test_survey_agrees_with_the_ccf_reader_on_the_ledger_of_each_recorded_release(version: str) -> None:
    ledger = RELEASES / version / FILES / "ledger"
    assert surveyed_files(ledger) == verified(ledger)


@pytest.mark.parametrize("mode", SignMode)
def test_both_readers_verify_each_sign_mode_before_and_after_a_recovery(tmp_path: Path, mode: SignMode) -> None:
    first = WrittenService(tmp_path / "ledger", sign_mode=mode)
    first.create()
    first.sign()
    first.open()
    first.write_transactions(3)
    first.sign(end_chunk=True)
    first.write_transactions(3)
    first.sign()
    first.close()
    assert surveyed_files(tmp_path / "ledger") == verified(tmp_path / "ledger") == (True, "2.11")

    second = WrittenService(tmp_path / "ledger", sign_mode=mode)
    second.store.secrets = first.store.secrets
    second.recover()
    second.sign()
    second.service_status("WaitingForRecoveryShares")
    second.open(first.signer.service_key.public_key())
    second.sign()
    second.close()
    assert surveyed_files(tmp_path / "ledger") == verified(tmp_path / "ledger") == (True, "4.16")


def test_both_readers_reject_a_cose_only_signature_from_another_service(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger", sign_mode=SignMode.COSE_ONLY)
    service.create()
    service.sign()
    stranger = WrittenService(tmp_path / "another" / "ledger")
    service.signer = service.signer._replace(service_key=stranger.signer.service_key)
    service.sign()
    service.close()
    assert surveyed_files(tmp_path / "ledger") == verified(tmp_path / "ledger") == (False, "2.2")


@pytest.mark.parametrize("forgery", [None, *FORGERIES])
def test_survey_agrees_with_the_ccf_reader_on_signatures_without_certificates(
    tmp_path: Path, forgery: str | None
) -> None:
    write_old_ledger(tmp_path / "ledger", forgery)
    assert surveyed_files(tmp_path / "ledger") == verified(tmp_path / "ledger")


@needs_eol_ledger
def test_survey_agrees_with_the_ccf_reader_on_a_ledger_from_an_early_release() -> None:
    assert surveyed_files(EOL_LEDGER) == verified(EOL_LEDGER)


def test_ccf_reader_verifies_a_ledger_restored_from_a_backup(tmp_path: Path) -> None:
    with_snapshots(tmp_path / "volume")
    copy(tmp_path / "volume", store := store_in(tmp_path / "store"), order("first"))
    (restored := tmp_path / "restored").mkdir()
    restore(restored, RestoreOrder(Location("bank"), "first", "again", "default", "uid", "restored"), store, silent)
    assert verified(restored / "gen-0" / "ledger") == (True, "2.167")
