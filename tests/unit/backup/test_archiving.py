"""Runs the archiver and the handover step by step, and reads the result with a follower."""

import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.archive import live_ledger, rules, shipping
from ccf_operator.backup.archive.archiving import OWNER_CHECK_INTERVAL, REOPEN_INTERVAL
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.pruning import delete_unneeded_files
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.ccf.ledger.entries import Damaged
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.archive import Result
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.directory_watch import DirectoryWatch
from simulator.ledger import LedgerDirectory
from support.backups import copies
from support.backups.copies import chunk, store_in, written_on
from support.ledgers.volumes import flip_bit, names, with_snapshots
from support.ledgers.written_service import WrittenService
from unit.backup.archiver_rig import WEST, Client, Rig


@pytest.fixture
def rig(tmp_path: Path) -> Iterator[Rig]:
    with written_on(tmp_path / "volume") as service:
        yield Rig(tmp_path, service)


def test_only_committed_entries_are_shipped_and_an_idle_archiver_writes_nothing(rig: Rig) -> None:
    rig.commit = rig.write()
    rig.write()
    rig.step()
    assert rig.followed() == rig.commit
    assert rig.step(100) == rig.step(REOPEN_INTERVAL) == []
    assert rig.archiver.report().lag_seconds == 0
    rig.commit = None
    assert rig.step() == ["archive"]
    assert rig.followed() == rig.end


def test_signed_entries_that_an_election_discards_are_not_shipped(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(live_ledger, "PIECE", 1)
    kept, service = rig.write(), rig.service
    rig.step()
    for _ in range(2):
        service.write_transactions(3)
        service.sign(commit=False)
    rig.commit = TxID(3, rig.end.seqno)  # The node reports the new commit before it has truncated the file.
    assert rig.step() == []
    service.store.rollback(kept.seqno)
    service.ledger.truncate(kept.seqno)
    service.view = 3
    rig.write()
    rig.write()
    assert rig.step() == ["archive", "archive"]
    assert rig.followed() == rig.commit


def test_archive_follows_a_node_whose_disk_is_always_behind_its_commit(rig: Rig) -> None:
    rig.step()
    archived = []
    for _ in range(40):
        written = rig.write()
        rig.commit = TxID(written.view, written.seqno + 4)  # The next call of `write` ends with this signature.
        rig.step()
        archived.append(rig.archiver.report().tx_id)
    assert len(set(archived)) > 20
    assert rig.followed() == rig.end
    assert rig.archiver.report().error is None


def test_chunk_renamed_after_the_listing_is_read_in_the_next_step(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    rig.step()
    rig.write()
    listed = os.listdir(rig.open_chunk().parent)
    chunk(rig.service)
    with monkeypatch.context() as patch:
        patch.setattr(DirectoryWatch, "changes", lambda _watch: None)
        patch.setattr(os, "listdir", lambda _path: listed)
        assert rig.step() == []
    assert rig.archiver.report().problem is None
    rig.step()
    assert rig.followed() == rig.end


def test_chunk_renamed_during_an_upload_is_read_in_the_same_step(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    rig.step()
    chunk(rig.service)
    rig.commit, put = rig.write(), rig.client.put
    monkeypatch.setattr(rig.client, "put", lambda *upload: (put(*upload), chunk(rig.service)))
    rig.step()
    assert rig.followed() == rig.commit


def test_closed_chunks_replace_their_segments(rig: Rig) -> None:
    for _ in range(8):
        rig.write()
        rig.step()
    chunk(rig.service)
    for _ in range(4):
        rig.step(20)
    assert len(names(rig.root / "bucket/archive") - {"probe"}) == 2
    assert rig.followed() == rig.end


def test_backlog_of_an_outage_is_shipped_as_closed_chunks(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shipping, "BACKLOG", 1000)
    rig.step()
    rig.client.is_down = True
    for _ in range(3):
        chunk(rig.service)
        rig.step()
    report = rig.archiver.report()
    assert (report.result, report.failure, report.lag_seconds) == (Result.WORKING, Failure.STORE_UNREACHABLE, 6)
    rig.client.is_down = False
    assert rig.step() == ["files"] * 3 + ["archive"]
    assert (rig.followed(), rig.archiver.report().failure) == (rig.end, None)


def test_new_pod_does_not_read_the_indexed_chunks(rig: Rig) -> None:
    rig.write()
    rig.step()
    flip_bit(rig.root / "volume/gen-0/ledger/ledger_1-4.committed", 200)
    rig.start()
    rig.write()
    assert rig.step() == ["archive"]
    assert rig.followed() == rig.end


def test_chunks_of_a_backup_are_not_uploaded_again(rig: Rig) -> None:
    for name in ("first", "second"):
        chunk(rig.service)
        assert copies.copy(rig.root / "volume", store_in(rig.root / "bucket"), copies.order(name)).verified
        assert rig.step() == ["archive"]


def test_deleted_chunk_is_uploaded_again(rig: Rig) -> None:
    chunk(rig.service)
    rig.step()
    next((rig.root / "bucket/files").glob("[0-9a-f]*")).unlink()
    assert rig.step(REOPEN_INTERVAL) == ["files"]
    assert rig.followed() == rig.end


def test_node_with_other_chunk_boundaries_continues_the_archive(rig: Rig) -> None:
    signatures = {2, 4, *(rig.write().seqno for _ in range(3))}
    (rig.root / "other/gen-0").mkdir(parents=True)
    other = LedgerDirectory(rig.root / "other/gen-0/ledger", (), chunk_size=1)
    for seqno in range(1, rig.end.seqno + 1):
        (other.append_signature if seqno in signatures else other.append)(rig.service.ledger.read(seqno))
    other.commit(rig.end.seqno)
    other.close()
    rig.start("other")
    assert rig.step().count("files") == 5
    assert rig.followed() == rig.end
    rig.start()
    for write in (rig.write, lambda: chunk(rig.service)):
        write()
        rig.step()
        assert rig.followed() == rig.end
    assert rig.archiver.log.head.indexed_seqno == rig.end.seqno


def test_node_behind_the_archive_reports_lag_and_fails_if_it_stays_behind(rig: Rig) -> None:
    behind = rig.write()
    rig.write()
    rig.step()
    rig.commit = behind
    rig.start()
    assert rig.step(10) == []
    assert (rig.archiver.report().tx_id, rig.archiver.report().lag_seconds) == (rig.end, 10)
    with pytest.raises(Damaged, match="committed only"):
        rig.step(60)


@pytest.mark.parametrize("loses", [False, True])
def test_recovered_service_continues_the_archive(rig: Rig, loses: bool) -> None:
    rig.write()
    shutil.copytree(rig.root / "volume", rig.root / "winner")
    if loses:
        chunk(rig.service)
        rig.write()
    rig.step()
    rig.followed()
    recovered = WrittenService(rig.root / "winner/gen-0/ledger")
    recovered.store.secrets = rig.service.store.secrets
    recovered.recover()
    recovered.sign()
    recovered.service_status("Open")
    recovered.ledger.complete_recovery()
    recovered.sign(end_chunk=True)
    rig.service = recovered
    rig.write()
    recovered.close()
    rig.start("winner")
    assert rig.step().count("files") == 2
    assert (rig.followed(), bool(rig.archiver.log.head.abandoned)) == (rig.end, loses)


@pytest.mark.parametrize("occupant", ["archive", "backup"])
def test_location_of_an_unrelated_ledger_is_refused_before_any_upload(rig: Rig, occupant: str) -> None:
    if occupant == "archive":
        rig.step()
    else:
        copies.copy(rig.root / "volume", store_in(rig.root / "bucket"), copies.order("nightly"))
    with written_on(rig.root / "other") as rig.service:
        rig.start("other")
        with pytest.raises(rules.Refused, match="unrelated"):
            rig.step()
    assert rig.client.written == []


@pytest.mark.parametrize("is_closed", [False, True])
def test_damaged_entries_are_not_shipped(rig: Rig, is_closed: bool) -> None:
    rig.step()
    rig.write()
    flip_bit(rig.open_chunk(), 20)
    rig.service.sign(end_chunk=is_closed)
    with pytest.raises(Damaged):
        rig.step()
    assert rig.client.written == []


def test_idle_archiver_notices_a_failover(rig: Rig) -> None:
    rig.step()
    assert claim(rig.order(site=WEST, fenced_epoch=0), LogWriter(rig.store)).result is Result.DONE
    with pytest.raises(rules.Superseded):
        rig.step(OWNER_CHECK_INTERVAL)


@pytest.mark.parametrize(("is_damaged", "seqno"), [(False, 167), (True, 42)])
def test_newest_proven_snapshot_is_archived(rig: Rig, is_damaged: bool, seqno: int) -> None:
    generation = with_snapshots(rig.root / "real")
    if is_damaged:
        flip_bit(next(generation.glob("snapshots/snapshot_167_*")), 100)
    found = survey([generation / "ledger"])
    rig.commit = found.last_signed
    rig.start("real", service=found.service_key)
    rig.step()
    rig.step()
    assert rig.followed() == rig.commit
    assert [int(name.split("_")[1]) for name in names(rig.root / "standby/gen-0/snapshots")] == [seqno]


def test_snapshot_that_a_backup_node_was_still_writing_is_archived_when_it_is_complete(rig: Rig) -> None:
    generation = with_snapshots(rig.root / "real")
    snapshot = next(generation.glob("snapshots/snapshot_167_*"))
    content = snapshot.read_bytes()
    snapshot.write_bytes(content[: len(content) // 2])
    found = survey([generation / "ledger"])
    rig.commit = found.last_signed
    rig.start("real", service=found.service_key)
    rig.step()
    snapshot.write_bytes(content)
    rig.step(2 * shipping.INDEX_INTERVAL)
    rig.step(2 * shipping.INDEX_INTERVAL)
    assert rig.followed() == rig.commit
    assert list(names(rig.root / "standby/gen-0/snapshots")) == [snapshot.name]


def test_handover_ships_through_the_last_signature_and_can_be_repeated(rig: Rig) -> None:
    rig.step()
    rig.write()
    rig.service.write_transactions(2)
    rig.service.close()
    report = rig.hand_over(rig.end)
    assert (report.result, report.ownership.handed_to, rig.followed()) == (Result.DONE, "west", rig.end)
    assert rig.hand_over(rig.end) == report


@pytest.mark.parametrize("offset", [-4, -1, 4])
def test_handover_is_refused_unless_its_txid_is_the_last_signature(rig: Rig, offset: int) -> None:
    rig.write()
    rig.step()
    report = rig.hand_over(TxID(2, rig.write().seqno + offset))
    assert (report.result, report.ownership.handed_to) == (Result.FAILED, None)


class BackupsOnly(Client):
    def pages(self, directory, after=None):
        if directory == "archive":
            raise StoreFailed(Failure.ACCESS_DENIED, "Access denied.")
        return super().pages(directory, after)


@pytest.mark.parametrize("has_archive", [False, True])
def test_retention_needs_access_to_the_archive_only_if_one_exists(rig, has_archive):
    rig.step()
    bucket, old, new = rig.root / ("bucket" if has_archive else "other"), "0" * 64, "1" * 64
    store = BackupStore(BackupsOnly(bucket))
    for digest in old, new:
        store.client.put(f"files/{digest}", b"x")
    os.utime(bucket / "files" / old, (0, 0))
    assert bool(delete_unneeded_files(store)) == (old in store.files()) == has_archive


def test_follower_reports_its_disk_space_and_the_upgrade_of_an_idle_network(rig: Rig) -> None:
    rig.step()
    rig.followed()
    upgraded = LedgerVersions(oldest="6.0.28", newest="7.0.22", running="7.0.22")
    rig.start(versions=upgraded)
    rig.step()
    report = rig.follower.step()
    assert report.versions == upgraded
    assert 0 < report.free_bytes < report.size_bytes
    assert rig.step() == []
