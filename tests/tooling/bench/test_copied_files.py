"""The benchmark notices a node that copies files which its volume had."""

import pytest

from e2e.bench.copied_files import check_copies, take_inventory


@pytest.fixture
def inventory(tmp_path):
    for directory in ("gen-0/ledger", "gen-1/history", "gen-1/ledger"):
        (tmp_path / directory).mkdir(parents=True)
    for name in ("ledger_1-10.committed", "ledger_11-20.committed"):
        (tmp_path / "gen-0/ledger" / name).write_bytes(bytes(7))
    return take_inventory(tmp_path)


@pytest.mark.parametrize("copy", ["history/ledger_1-10", "history/ledger_11-20", "ledger/ledger_1-8"])
def test_copy_fails_the_benchmark(tmp_path, inventory, copy):
    (tmp_path / f"gen-1/{copy}.committed").write_bytes(bytes(7))
    with pytest.raises(RuntimeError, match=copy):
        check_copies(inventory, snapshot=10)


def test_links_and_new_files_pass_and_replication_after_the_snapshot_is_counted(tmp_path, inventory):
    (tmp_path / "gen-1/history/ledger_1-10.committed").hardlink_to(tmp_path / "gen-0/ledger/ledger_1-10.committed")
    for name in ("ledger_11-20.committed", "ledger_21-30.committed"):
        (tmp_path / "gen-1/ledger" / name).write_bytes(bytes(7))
    assert check_copies(inventory, snapshot=10) == 7
