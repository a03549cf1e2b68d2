"""`stage find` looks for one transaction in the files of a real CCF node."""

import shutil
from pathlib import Path

import pytest

from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.stage import find_transaction
from ccf_operator.stage.__main__ import main

LEDGER = Path(__file__).parents[2] / "fixtures/ccf/ledgers/damaged/intact/ledger"
COMMITTED = "ledger_1-42.committed"


@pytest.fixture(autouse=True)
def no_retries(monkeypatch):
    monkeypatch.setattr(find_transaction, "PAUSES", ())


def find(volume, tx_id):
    log = str(volume / "log")
    return main(["find", "--volume", str(volume), "--generation", "1", "--tx-id", tx_id, "--termination-log", log])


def put(volume, path):
    (volume / path).parent.mkdir(parents=True)
    return Path(shutil.copyfile(LEDGER / COMMITTED, volume / path))


@pytest.mark.parametrize("name", [COMMITTED, "ledger_1", "ledger_1.recovery"])
@pytest.mark.parametrize(("tx_id", "code"), [("2.1", 0), ("2.42", 0), ("3.42", 4), ("2.43", 4)])
def test_the_exact_transaction_must_be_in_a_file(tmp_path, name, tx_id, code):
    put(tmp_path, f"gen-1/ledger/{name}")
    assert find(tmp_path, tx_id) == code


@pytest.mark.parametrize("directory", ["gen-0/ledger", "gen-1/history"])
def test_files_that_other_pods_wrote_do_not_count(tmp_path, directory):
    put(tmp_path, f"{directory}/{COMMITTED}")
    assert find(tmp_path, "2.42") == ExitCode.MISSING


@pytest.mark.parametrize("size", [0, 2000])
def test_a_file_name_without_the_content_does_not_count(tmp_path, size):
    file = put(tmp_path, f"gen-1/ledger/{COMMITTED}")
    file.write_bytes(file.read_bytes()[:size])
    assert find(tmp_path, "2.42") == ExitCode.MISSING


def test_a_read_error_is_not_reported_as_a_missing_ledger(tmp_path):
    (tmp_path / "gen-1/ledger/ledger_1").mkdir(parents=True)
    assert find(tmp_path, "2.1") == ExitCode.FAILED
