import json

import pytest

from ccf_operator.backup import object_store
from ccf_operator.contract.backup_order import Location, VerifyOrder, dump_order
from ccf_operator.contract.backup_report import parse_report
from ccf_operator.inputs.limits import BACKUP_MANIFEST, LimitExceeded
from support.address_space import run_within_1_gb, sparse_file
from support.backups.copies import copy, order, store_in, written_on

MAIN = "import sys; from ccf_operator.backup.__main__ import main; main(sys.argv[1:])"


@pytest.mark.parametrize("kind", ["600 MB", "deep", "many empty chunks"])
@pytest.mark.linux
def test_oversized_manifest_is_reported_without_exhausting_memory(kind: str, tmp_path, wording) -> None:
    manifest = sparse_file(tmp_path / "bank" / "backups" / "one.json", 600_000_000)
    if kind != "600 MB":
        manifest.write_text("[" * 100_000 if kind == "deep" else json.dumps({"chunks": [{}] * 500_000}))
    wanted = dump_order(VerifyOrder(location=Location(prefix="bank"), backup="one"))
    log = tmp_path / "report"
    run_within_1_gb(
        MAIN, "verify", "--order", wanted, "--store", tmp_path, "--scratch", tmp_path, "--termination-log", log
    )
    report = parse_report(log.read_text())
    assert report.verified is False
    assert report.problem == wording


def test_manifest_above_the_size_limit_is_not_stored(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(object_store, "BACKUP_MANIFEST", BACKUP_MANIFEST._replace(maximum=100))
    store = store_in(tmp_path / "store")
    with written_on(tmp_path / "volume"), pytest.raises(LimitExceeded):
        copy(tmp_path / "volume", store, order("one"))
    assert store.manifest_names() == []
