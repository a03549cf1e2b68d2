"""Signatures that carry no certificate are verified with the certificate that the ledger records for their node."""

import hashlib
import json
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.checkpoints import dump, load
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey, survey_lineage
from ccf_operator.model.txid import TxID
from support.ledgers.old_signatures import EOL_LEDGER, FORGERIES, OldService, needs_eol_ledger, write_old_ledger
from support.ledgers.written_service import WrittenService


def test_an_old_ledger_verifies_in_full(tmp_path: Path) -> None:
    write_old_ledger(tmp_path / "ledger")
    found = survey([tmp_path / "ledger"])
    assert (found.sound, found.problems, found.last_signed) == (True, (), TxID(2, 8))


@pytest.mark.parametrize("forgery", FORGERIES)
def test_a_later_valid_signature_does_not_hide_a_forgery(tmp_path: Path, forgery: str) -> None:
    write_old_ledger(tmp_path / "ledger", forgery)
    found = survey([tmp_path / "ledger"])
    assert (found.sound, found.last_signed) == (False, TxID(2, 2))


@pytest.mark.parametrize("files", [1, 2])
def test_a_checkpoint_keeps_the_certificates(tmp_path: Path, files: int) -> None:
    write_old_ledger(tmp_path / "ledger")
    whole = survey([tmp_path / "ledger"])
    checkpoint = load(dump(whole.verified)).first(files)
    assert checkpoint.skipped == files
    assert survey_lineage(read_lineage([tmp_path / "ledger"]), verified=checkpoint) == whole


def test_a_checkpoint_from_an_earlier_operator_is_still_used(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    for _ in range(2):
        service.sign(end_chunk=True)
    service.close()
    whole = survey([tmp_path / "ledger"])
    stored = json.loads(dump(whole.verified).partition(b"\n")[2])
    for checkpoint in stored["checkpoints"]:
        del checkpoint["certificates"]
    body = json.dumps(stored).encode()
    earlier = load(hashlib.sha256(body).hexdigest().encode() + b"\n" + body).first(1)
    assert earlier.skipped == 1
    assert survey_lineage(read_lineage([tmp_path / "ledger"]), verified=earlier) == whole


def test_a_trusted_node_can_sign_with_its_own_certificate_before_one_is_recorded(tmp_path: Path) -> None:
    service = OldService(tmp_path / "ledger")
    signer = service.new_signer()
    service.set_node_statuses({signer.node_id: "Trusted"})
    service.sign_as(signer, with_certificate=True)
    service.close()
    found = survey([tmp_path / "ledger"])
    assert (found.sound, found.last_signed) == (True, TxID(2, 4))


@needs_eol_ledger
def test_a_real_ledger_from_an_early_release_verifies_from_its_start_and_from_each_checkpoint() -> None:
    whole = survey([EOL_LEDGER])
    assert (whole.sound, whole.problems, whole.committed_end, whole.recovery_count) == (True, (), 493, 4)
    lineage = read_lineage([EOL_LEDGER])
    early = survey_lineage(replace(lineage, committed=lineage.committed[:3], tail=()))
    for verified in (early.verified, whole.verified):
        for checkpoint in verified.checkpoints:
            assert survey_lineage(lineage, verified=load(dump(verified)).first(checkpoint.files)) == whole
