"""Tests which files a backup uploads, which ledgers it refuses, and what its verification detects."""

import json
import os
import re
import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from obstore.store import LocalStore

from ccf_operator.backup.copying import copy_ledger
from ccf_operator.backup.object_store import BackupStore, RateLimit
from ccf_operator.backup.restoring import restore
from ccf_operator.backup.store_client import LibraryUploader, StoreClient
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.backup_order import Retention
from ccf_operator.contract.backup_report import dump_report
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.surveying import survey_and_checkpoint
from support.backups.copies import NOON, chunk, copy, order, store_in, wanted, written_on
from support.ledgers.volumes import COMMITTED, fail_on_reading, fingerprints, put_ledger, silent, with_snapshots
from support.ledgers.written_service import WrittenService


@pytest.fixture
def volume(tmp_path: Path) -> Path:
    """Return a volume with a ledger that CCF wrote, and a proven snapshot at seqno 42."""
    with_snapshots(tmp_path / "volume")
    return tmp_path / "volume"


def test_backup_uploads_and_verifies_all_committed_files(volume: Path, tmp_path: Path) -> None:
    before, store = fingerprints(volume), store_in(tmp_path / "store")
    report = copy(volume, store, order("first"))
    assert (report.tx_id, report.verified, report.problem) == (TxID(2, 167), True, None)
    assert report.sent_bytes == report.bytes > 0
    made = store.manifest("first")
    assert {one.name for one in made.chunks} == COMMITTED
    assert [one.name for one in made.snapshots] == ["snapshot_42_45.committed"]
    assert [(one.since, one.recovery_count) for one in made.services] == [(1, 0)]
    assert fingerprints(volume) == before


def test_backup_omits_the_signed_entries_that_an_election_can_roll_back(tmp_path: Path) -> None:
    with written_on(tmp_path / "volume") as service:
        chunk(service)
        committed = copy(tmp_path / "volume", store_in(tmp_path / "before"), order("first")).tx_id
        for end_chunk in (True, False):
            service.write_transactions(5)
            service.sign(end_chunk=end_chunk, commit=False)
    report = copy(tmp_path / "volume", store_in(tmp_path / "after"), order("first"))
    assert (report.tx_id, report.verified) == (committed, True)


def test_second_backup_uploads_only_new_files(tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    with written_on(tmp_path / "volume") as service:
        chunk(service, 2000)
        first = copy(tmp_path / "volume", store, order("first"))
        chunk(service, 5)
        second = copy(tmp_path / "volume", store, order("second"))
    assert first.verified
    assert second.verified
    assert 0 < second.sent_bytes < first.bytes / 10
    assert second.bytes == first.bytes + second.sent_bytes


def test_interrupted_backup_reuses_the_uploaded_files(volume: Path, tmp_path: Path) -> None:
    """The interruption happens after the files are uploaded and before the manifest is."""
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first"))
    store.remove_manifest("first")
    again = copy(volume, store, order("first"), now=store.files().popitem()[1].written_at)
    assert (again.sent_bytes, again.verified) == (0, True)
    restarted = copy(volume, store, order("first"))
    assert (restarted.sent_bytes, restarted.verified) == (0, True)


def test_backup_does_not_overwrite_another_with_the_same_name(volume: Path, tmp_path: Path, wording) -> None:
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first"))
    report = copy(volume, store, order("first", backup_uid="another"))
    assert report.problem == wording
    assert store.manifest("first").backup_uid == "uid-of-first"


def test_damaged_ledger_is_reported_and_not_uploaded(tmp_path: Path) -> None:
    put_ledger(tmp_path / "volume", 0, "damaged/committed-chunk-bits-flipped")
    store = store_in(tmp_path / "store")
    report = copy(tmp_path / "volume", store, order("first"))
    assert "ledger_116-167.committed" in (report.damage or "")
    assert store.files() == {}
    assert store.manifest_names() == []


def test_manifest_lists_the_services_before_and_after_a_recovery(tmp_path: Path) -> None:
    """The recovered node continues the ledger in a new generation."""
    volume, store = tmp_path / "volume", store_in(tmp_path / "store")
    with written_on(volume) as before:
        chunk(before)
    claim = {"node": "bank-abcde-1", "command": "Recover", "lineage": [0]}
    (volume / "gen-1").mkdir()
    (volume / "gen-1" / "manifest.json").write_text(json.dumps(claim))
    after = WrittenService(volume / "gen-1" / "ledger", ancestors=[volume / "gen-0" / "ledger"])
    after.store.secrets = before.store.secrets
    after.recover()
    after.sign()
    after.service_status("Open")
    chunk(after)
    after.ledger.complete_recovery()
    report = copy(volume, store, order("first", generation=1))
    after.close()
    assert (report.verified, report.recovery_count) == (True, 1)
    services = [one.certificate for one in store.manifest("first").services]
    assert services == [before.service_certificate, after.service_certificate]
    (tmp_path / "new").mkdir()
    restored, scanned = restore(tmp_path / "new", wanted(), store, silent).annotation, scan_volume(volume).annotation
    first_keys = [one.first_service_key if one is not None else None for one in (report, restored, scanned)]
    assert first_keys == [key_fingerprint(before.service_certificate)] * 3


def test_verification_detects_changed_files_and_manifests(volume: Path, tmp_path: Path, wording) -> None:
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first"))
    whole = tmp_path / "whole"
    shutil.copytree(tmp_path / "store", whole)
    manifest = tmp_path / "store" / "backups" / "first.json"

    def problem() -> str:
        found = copy(volume, store, order("first"))
        assert found.verified is False
        shutil.rmtree(tmp_path / "store")
        shutil.copytree(whole, tmp_path / "store")
        return found.problem

    [chunk_file] = [one for one in store.manifest("first").chunks if one.name == "ledger_43-115.committed"]
    stored = tmp_path / "store" / "files" / chunk_file.digest
    stored.write_bytes(stored.read_bytes()[:-1] + b"x")
    changed = problem()
    assert "ledger_43-115.committed" in changed
    assert re.sub("[0-9a-f]{8,}", "<digest>", changed) == wording
    stored.unlink()
    assert "ledger_43-115.committed" in problem()
    document = json.loads(manifest.read_text())
    manifest.write_text(json.dumps({**document, "txId": "2.999"}))
    assert "2.999" in problem()
    manifest.write_text(json.dumps({**document, "chunks": document["chunks"][1:]}))
    assert problem() == wording


def test_next_backup_uploads_a_corrupted_file_again(volume: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first"))
    corrupted, *_ = [tmp_path / "store" / "files" / one.digest for one in store.manifest("first").chunks]
    whole = corrupted.read_bytes()
    corrupted.write_bytes(whole[:-1] + b"x")
    assert copy(volume, store, order("second")).verified
    assert corrupted.read_bytes() == whole


def test_retention_counts_a_backup_once_after_its_pod_restarts(volume: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    hourly = {"schedule": "hourly", "retention": Retention(keep_last=2)}
    for hour, name in enumerate(("first", "second", "second")):
        copy(volume, store, order(name, **hourly), NOON + timedelta(hours=hour))
    assert sorted(store.manifest_names()) == ["first", "second"]


def test_retention_keeps_a_file_that_a_concurrent_backup_reuses(volume: Path, tmp_path: Path, monkeypatch) -> None:
    """The only backup that lists the file expires while the new backup runs."""
    monkeypatch.setattr("ccf_operator.backup.reservation.RESERVATION_WAIT", timedelta())
    store = store_in(tmp_path / "store")
    now, hourly = datetime.now(UTC), {"schedule": "hourly", "retention": Retention(keep_last=1)}
    copy(volume, store, order("old", **hourly), now)
    for stored in (tmp_path / "store" / "files").iterdir():
        os.utime(stored, (0, 0))
    shutil.copytree(volume, tmp_path / "other" / "volume")
    for snapshot in (tmp_path / "other" / "volume").rglob("snapshot_*"):
        snapshot.unlink()
    clock_reads = []

    def clock() -> datetime:
        clock_reads.append(now)
        if len(clock_reads) == 2:  # The backup has now chosen the files to reuse.
            copy(tmp_path / "other" / "volume", store, order("new", **hourly), now + timedelta(hours=1))
            assert sorted(store.manifest_names()) == ["new"]
        return now

    (tmp_path / "scratch").mkdir(exist_ok=True)
    report = copy_ledger(volume, order("by-hand", verify=False), store, tmp_path / "scratch", silent, clock)
    assert report.problem is None
    assert len(store.manifest("by-hand").snapshots) == 1
    assert {one.digest for one in store.manifest("by-hand").files} <= store.files().keys()


def test_backup_succeeds_when_retention_fails(volume: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first"))
    (tmp_path / "store" / "backups" / "of-another.json").write_bytes(
        (tmp_path / "store" / "backups" / "first.json").read_bytes()
    )
    report = copy(volume, store, order("second", schedule="hourly", retention=Retention(keep_last=1)))
    assert report.verified
    assert "of-another" in (report.problem or "")
    assert report.retention_failed


def test_retention_keeps_the_files_of_retained_backups(tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    hourly = {"schedule": "hourly", "retention": Retention(keep_last=2)}
    with written_on(tmp_path / "volume") as service:
        copy(tmp_path / "volume", store, order("by-hand"))
        for hour in range(4):
            chunk(service)
            when = datetime.now(UTC) + timedelta(days=2, hours=hour)  # after the grace period of every file
            report = copy(tmp_path / "volume", store, order(f"hour-{hour}", **hourly), now=when)
            assert report.verified
    assert report.removed == ("hour-1",)
    assert sorted(store.manifest_names()) == ["by-hand", "hour-2", "hour-3"]
    for name in store.manifest_names():
        assert {one.digest for one in store.manifest(name).files} <= store.files().keys()


@pytest.fixture
def corrupted(tmp_path: Path) -> Path:
    """Return a volume with a bit flipped after verification, outside the sampled bytes. `twin` is an intact copy."""
    volume = tmp_path / "volume"
    with written_on(volume) as service:
        service.write({"app.records": {b"key": bytes(4_000_000)}})
        for _ in range(3):
            chunk(service)
    shutil.copytree(volume, tmp_path / "twin")
    survey_and_checkpoint(volume, read_lineage([volume / "gen-0" / "ledger"]), silent, Reading())
    [file] = volume.glob("gen-0/ledger/ledger_5-*")
    before, content = file.stat(), bytearray(file.read_bytes())
    content[100_001] ^= 1
    file.write_bytes(content)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    return volume


def test_source_corruption_found_after_upload_is_reported_as_volume_damage(corrupted: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    report = copy(corrupted, store, order("first"))
    assert "ledger_5-" in (report.damage or "")
    assert store.manifest_names() == []
    assert copy(tmp_path / "twin", store, order("first")).verified


def test_corrupted_file_of_an_unverified_backup_is_not_reused(corrupted: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    assert copy(corrupted, store, order("unread", verify=False)).tx_id is not None
    assert copy(tmp_path / "twin", store, order("second"), NOON + timedelta(hours=1)).verified
    assert copy(tmp_path / "twin", store, order("third"), NOON + timedelta(hours=2)).sent_bytes == 0


@pytest.mark.parametrize(("awaited", "missed"), [(None, None), (167, None), (168, 168)])
def test_backup_is_stored_and_reports_an_awaited_transaction_that_it_lacks(volume, tmp_path, awaited, missed):
    awaiting = order("first", awaited_seqno=awaited, progress_deadline=0.1)
    store = store_in(tmp_path / "store")
    first, resumed = copy(volume, store, awaiting), copy(volume, store, awaiting)
    assert (first.tx_id, first.missed_seqno) == (resumed.tx_id, resumed.missed_seqno) == (TxID(2, 167), missed)


def test_manifest_is_not_stored_when_verification_fails(volume: Path, tmp_path: Path, wording) -> None:
    read, written = (LocalStore(tmp_path / name, mkdir=True) for name in ("read", "written"))
    report = copy(volume, BackupStore(StoreClient(read, [LibraryUploader(lambda: written)])), order("first"))
    assert report.tx_id is None
    assert "ledger_1-42.committed" in report.problem
    assert report.problem.partition(": ")[0] == wording  # the rest is the library's
    assert BackupStore(written).manifest_names() == []


def test_rate_limit_covers_the_survey_the_upload_and_the_verification(tmp_path: Path) -> None:
    waits: list[float] = []
    store = BackupStore(LocalStore(tmp_path / "store", mkdir=True), RateLimit(1, waits.append))
    with written_on(tmp_path / "volume") as service:
        for _ in range(20):
            chunk(service)
        report = copy(tmp_path / "volume", store, order("first"))
    assert max(waits) == pytest.approx(3 * report.bytes, rel=0.1)


def test_retention_expires_only_as_many_backups_as_the_report_can_list(volume: Path, tmp_path: Path) -> None:
    store = store_in(tmp_path / "store")
    copy(volume, store, order("first", schedule="hourly"))
    for number in range(60):
        store.add_manifest(store.manifest("first").model_copy(update={"backup": f"{number:0100}"}))
    before, last = set(store.manifest_names()), order("last", schedule="hourly", retention=Retention(keep_last=1))
    document = dump_report(copy(volume, store, last, NOON + timedelta(hours=1)))
    assert len(document) < 4096
    assert set(json.loads(document)["removed"]) == before - set(store.manifest_names()) != set()


def test_service_update_at_the_start_of_a_chunk_is_not_a_new_service(tmp_path: Path) -> None:
    """This happens if a chunk is closed just before the service opens or its certificate is renewed."""
    store = store_in(tmp_path / "store")
    with written_on(tmp_path / "volume") as service:
        chunk(service, 5)
        service.service_status("Open")
        chunk(service, 5)
        assert copy(tmp_path / "volume", store, order("first")).verified
    assert [one.since for one in store.manifest("first").services] == [1]


@pytest.mark.linux
def test_unreadable_snapshot_is_omitted_from_the_backup(volume: Path, tmp_path: Path) -> None:
    fail_on_reading(next((volume / "gen-0" / "snapshots").glob("snapshot_42_*")))
    store = store_in(tmp_path / "store")
    assert copy(volume, store, order("first")).verified
    assert not store.manifest("first").snapshots
