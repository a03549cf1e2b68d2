"""The work and memory of helpers stay bounded on a volume with many files or generations."""

import errno
import json
import os
import shutil
import tracemalloc
from pathlib import Path
from unittest.mock import Mock

import pytest

from ccf_operator.ccf.ledger import checkpoints, survey
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.public_tables import SNAPSHOT_EVIDENCE_TABLE
from ccf_operator.ccf.ledger.verified_files import VerifiedFile, packed
from ccf_operator.runtime import disk_sync
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.backups.copies import chunk, written_on
from support.ledgers.long_ledgers import write_long_ledger
from support.ledgers.volumes import plan, put_ledger, silent

INCREMENTAL = ScrubOrder(0, keep_snapshots=1)


def spy(monkeypatch, owner, name):
    monkeypatch.setattr(owner, name, calls := Mock(wraps=getattr(owner, name)))
    return calls


def add_recoveries(volume, count):
    put_ledger(volume, 0, "damaged/intact")
    for number in range(1, count + 1):
        stage(volume, plan(number, lineage=range(number), history={"leastSnapshot": 0}), silent)


def test_lineage_and_checkpoint_take_under_500_bytes_for_each_file(tmp_path):
    write_long_ledger(tmp_path, 500)
    tracemalloc.start()
    try:
        lineage = read_lineage([tmp_path / "gen-0/ledger"])
        verified = read_verified(tmp_path)
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert len(verified.files) == len(lineage.committed)
    assert size < 500 * len(lineage.committed)


def test_lists_that_share_rows_do_not_change_each_other():
    files = [VerifiedFile(name, 1, 1, "") for name in "abc"]
    start = packed(files[:1])
    longer = start.plus(files[1])
    other = start.plus(files[2])
    assert [list(start), list(longer), list(other)] == [files[:1], files[:2], files[::2]]
    assert longer.rows is start.rows


@pytest.mark.parametrize("modified", [1, 0, -1])
def test_checkpoint_stays_plain_json_and_keeps_any_modification_time(modified):
    files = [VerifiedFile("a", 1, 1, "aa", "bb"), VerifiedFile("b", 1, modified, "cc")]
    content = checkpoints.dump(checkpoints.VerifiedLedger(files))
    assert json.loads(content.splitlines()[1])["files"] == [list(file) for file in files]
    assert list(checkpoints.load(content).files) == files


def test_incremental_scrub_samples_a_bounded_number_of_files(tmp_path, monkeypatch):
    write_long_ledger(tmp_path, 3 * checkpoints.SAMPLED_FILES)
    sampled = spy(monkeypatch, checkpoints, "digest_samples")
    assert scrub(tmp_path, tmp_path, INCREMENTAL, silent).damage is None
    assert checkpoints.SAMPLED_FILES / 2 < sampled.call_count <= checkpoints.SAMPLED_FILES


def test_checkpoint_is_synced_and_survives_an_interrupted_whole_scrub(tmp_path, monkeypatch):
    put_ledger(tmp_path, 0, "damaged/intact")
    synced = set()
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.add(os.fstat(descriptor).st_ino))
    scrub(tmp_path, tmp_path, INCREMENTAL, silent)
    before = read_verified(tmp_path)
    with pytest.raises(SystemExit):
        scrub(tmp_path, tmp_path, ScrubOrder(0, 1, whole=True), Mock(side_effect=[None, SystemExit]))
    assert read_verified(tmp_path) == before
    assert (tmp_path / "verified/ledger.json").stat().st_ino in synced


def test_every_checkpoint_keeps_only_the_newest_snapshots_before_it(tmp_path, monkeypatch):
    monkeypatch.setattr(survey, "KEPT_SNAPSHOTS", 2)
    with written_on(tmp_path) as service:
        for number in range(1, 21):
            service.write({SNAPSHOT_EVIDENCE_TABLE: {bytes(8): json.dumps({"version": number, "hash": ""}).encode()}})
            chunk(service, 0)
    verified = survey.survey([tmp_path / "gen-0/ledger"]).verified
    assert len(verified.snapshots) <= 6
    for checkpoint in verified.checkpoints:
        newest = verified.first(checkpoint.files).public_state().snapshots[-2:]
        assert [snapshot.seqno for snapshot in newest] == [checkpoint.files - 2, checkpoint.files - 1]


def test_older_histories_are_not_listed(tmp_path, monkeypatch):
    add_recoveries(tmp_path, 4)
    listings = [spy(monkeypatch, os, name) for name in ("listdir", "scandir")]
    assert scrub(tmp_path, tmp_path, ScrubOrder(4, 1), silent).damage is None
    listed = {Path(call.args[0]) for listing in listings for call in listing.call_args_list}
    assert {path.parent.name for path in listed if path.name == "history"} == {"gen-4"}


@pytest.mark.parametrize("lost", ["ledger_1-42", "ledger_43-115", "ledger_116-167"])
def test_older_history_supplies_a_file_that_the_newest_lacks(tmp_path, lost):
    add_recoveries(tmp_path, 2)
    (tmp_path / f"gen-2/history/{lost}.committed").unlink()
    assert len(read_lineage(ledger_directories(tmp_path, [1, 2])).committed) == 3


def test_scan_without_a_checkpoint_verifies_linked_files_once(tmp_path):
    add_recoveries(tmp_path, 3)
    shutil.rmtree(tmp_path / "verified")
    scan_volume(tmp_path, say := Mock())
    assert [call.kwargs.get("file") for call in say.call_args_list].count("ledger_1-42.committed") == 1


@pytest.mark.parametrize(
    ("kernel", "is_disk", "syncs"),
    [("5.10.0", True, (1, 0)), ("5.4.0", True, (0, 5)), ("6.1.0", False, (0, 5))],
)
def test_many_files_are_synced_together_only_where_that_is_reliable(tmp_path, monkeypatch, kernel, is_disk, syncs):
    ledger = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    monkeypatch.setattr(disk_sync, "MANY_FILES", 3)
    monkeypatch.setattr(disk_sync, "is_on_block_device", lambda _path: is_disk)
    monkeypatch.setattr(os, "uname", lambda: Mock(release=kernel))
    monkeypatch.setattr(disk_sync, "call_libc", together := Mock())
    separately = spy(monkeypatch, os, "fsync")
    disk_sync.sync_files_in(ledger)
    assert (together.call_count, separately.call_count) == syncs


@pytest.mark.linux
def test_failed_sync_of_a_file_system_raises():
    with pytest.raises(OSError, match=os.strerror(errno.EBADF)):
        disk_sync.call_libc("syncfs", -1)
