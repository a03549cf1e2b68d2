"""Tests the two readers of an archive: the follower of a standby, and the restore."""

import errno
import itertools
import os
import shutil
from dataclasses import replace

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.archive.following import RECHECK_SECONDS
from ccf_operator.backup.archive.records import Claim, Handover
from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.backup.archive.signals import SignalStore
from ccf_operator.backup.listing import list_location
from ccf_operator.backup.manifest import StoredFile
from ccf_operator.backup.restoring import NotRestored, restore
from ccf_operator.backup.searching import search
from ccf_operator.contract.archive import Result, parse_report
from ccf_operator.contract.backup_order import Location, dump_order
from ccf_operator.contract.site_signals import Heartbeat
from ccf_operator.model.txid import TxID
from ccf_operator.stage.checkpoint_file import read_verified, write_verified
from ccf_operator.stage.staging import stage
from support.backups.copies import chunk, copy, order, wanted, written_on
from support.backups.followed_archive import EAST, WEST, FollowedArchive, entries_of, recover_from_first_chunk, write
from support.ledgers.volumes import fingerprints, flip_bit, names, plan, silent, surveyed_files, with_snapshots


@pytest.fixture
def archive(tmp_path):
    return FollowedArchive(tmp_path)


@pytest.fixture
def service(archive):
    """An archived service with the chunks 1-4 and 5-10, an open chunk to 13, and signatures at 2, 4, 7, 10 and 13."""
    with written_on(archive.source) as written:
        write(written)
        chunk(written, 2)
        archive.index()
        write(written)
        archive.segment()
        yield written


def is_identical(archive):
    return fingerprints(archive.standby / "gen-0/ledger") == fingerprints(archive.source / "gen-0/ledger")


def restored(archive, tx_id=None):
    selected = replace(wanted(), archive=True, tx_id=tx_id, digest=str(tx_id))
    return restore_archive(archive.standby, selected, archive.store, archive.say).annotation.backup


def test_follower_builds_chunks_from_segments_and_leaves_a_current_checkpoint(archive, service):
    follower = archive.follower()
    assert follower.step().tx_id == TxID(2, 13)
    archive.fetched.clear()
    chunk(service, 2)
    write(service)
    for publish in (archive.segment, archive.index, archive.fail_over):
        publish()
        bucket, report = fingerprints(archive.bucket), follower.step()
        assert is_identical(archive)
        assert fingerprints(archive.bucket) == bucket
        assert read_verified(archive.standby).skipped == 3
    assert archive.fetched == []
    assert (report.annotation.high_water_mark, report.annotation.network_uid) == (TxID(2, 19), "w")
    assert surveyed_files(archive.standby, plan(1)) == ["ledger_11-16.committed", "ledger_17"]
    with pytest.raises(NotRestored, match="left unchanged"):
        archive.follower()


def test_follower_finishes_only_at_its_own_current_claim_or_the_ordered_tx_id(archive, service):
    assert archive.follower(service=service.service_key, tx_id=TxID(2, 14)).step().result is Result.WORKING
    assert archive.follower(service=service.service_key, tx_id=TxID(2, 13)).step().result is Result.DONE
    archive.log.settle(EAST, Claim())
    assert archive.follower().step().result is Result.WORKING
    archive.fail_over()
    assert archive.follower(attempt=1).step().result is Result.WORKING
    assert archive.follower().step().result is Result.DONE


def test_follower_waits_for_an_empty_archive(archive):
    report = archive.follower().step()
    assert (report.result, report.ownership, report.tx_id) == (Result.WORKING, None, None)


def test_follower_rewinds_at_a_branch(archive, service):
    (follower := archive.follower()).step()
    archive.fetched.clear()
    recover_from_first_chunk(archive, service)
    assert follower.step().tx_id == TxID(4, 10)
    assert is_identical(archive)
    assert archive.fetched == ["ledger_5-10.committed"]


def test_follower_continues_when_compaction_overtakes_it(archive, service):
    def compact_once(event, **_fields):
        if event == "surveying" and archive.now == 0:
            chunk(service, 2)
            archive.segment()
            archive.index()
            archive.compact()

    write(service)
    archive.segment()
    archive.say = compact_once
    assert archive.follower().step().tx_id == TxID(2, 19)
    assert is_identical(archive)


@pytest.mark.parametrize("fault", [KeyboardInterrupt(), OSError(errno.ENOSPC, "full")], ids=["crash", "full disk"])
def test_follower_resumes_after_a_fault_at_any_file_operation(archive, service, tmp_path, monkeypatch, fault):
    archive.follower().step()
    shutil.copytree(archive.standby, tmp_path / "before")
    for publish in (archive.index, archive.segment):
        chunk(service, 2)
        write(service)
        publish()
    archive.fetched.clear()

    def failing(function, countdown):
        def call(*arguments, **more):
            if next(countdown) == 0:
                raise fault
            return function(*arguments, **more)

        return call

    for number in itertools.count():
        shutil.rmtree(archive.standby)
        shutil.copytree(tmp_path / "before", archive.standby)
        follower, countdown = archive.follower(), itertools.count(number, -1)
        try:
            with monkeypatch.context() as patch:
                for name in ("open", "write", "unlink", "replace"):
                    patch.setattr(os, name, failing(getattr(os, name), countdown))
                follower.step()
        except KeyboardInterrupt:
            follower = archive.follower()
        assert follower.step().problem is None
        assert is_identical(archive)
        if next(countdown) >= 0:
            break
    assert number > 10
    assert set(archive.fetched) == {"ledger_11-16.committed"}


@pytest.mark.parametrize("restarts", [True, False])
def test_damage_on_the_volume_is_repaired_at_a_restart_and_daily(archive, service, restarts):
    (follower := archive.follower()).step()
    flip_bit(archive.standby / "gen-0/ledger/ledger_1-4.committed", 200)
    (archive.standby / "gen-0/ledger/ledger_11").write_bytes(bytes(500))
    archive.fetched.clear()
    archive.now += RECHECK_SECONDS
    (archive.follower() if restarts else follower).step()
    assert is_identical(archive)
    assert archive.fetched == ["ledger_1-4.committed"]


@pytest.mark.parametrize("damage", ["missing", "corrupted", "forged"])
def test_bad_segment_is_reported_and_never_skipped(archive, service, damage):
    write(service)
    path = archive.segment(lambda body: body[:10] + bytes([body[10] ^ (damage == "forged")]) + body[11:])
    for _ in range(2):
        write(service)
        archive.segment()
    archive.fail_over()
    if damage == "missing":
        path.unlink()
    elif damage == "corrupted":
        flip_bit(path, 900)
    follower = archive.follower()
    archive.now += 100
    report = follower.step()
    assert (report.result, report.tx_id, report.annotation) == (Result.DAMAGED, TxID(2, 13), None)
    assert path.name in report.problem
    assert report.lag_seconds > 90
    assert len(entries_of(archive.standby)) == 13
    shutil.rmtree(archive.standby / "gen-0")
    with pytest.raises(NotRestored, match=rf"{path.name}.*txID to 2\.13"):
        restored(archive)
    assert restored(archive, "2.13").tx_id == TxID(2, 13)


@pytest.mark.parametrize("loss", ["last record", "all records", "other ledger", "new chunk"])
def test_restarted_follower_keeps_its_ledger_if_the_archive_loses_data(archive, service, tmp_path, loss):
    write(service)
    last = archive.segment()
    archive.follower().step()
    before = entries_of(archive.standby)
    if loss == "last record":
        last.unlink()
    elif loss == "new chunk":
        chunk(service, 2)
        archive.index()
        shutil.rmtree(archive.bucket / "files")
    else:
        shutil.rmtree(archive.bucket / "archive")
    if loss == "other ledger":
        (tmp_path / "other").mkdir()
        with written_on((other := FollowedArchive(tmp_path / "other")).source):
            other.index()
        archive.store = other.store
    assert archive.follower().step().result is Result.DAMAGED
    assert entries_of(archive.standby) == before


def test_handover_with_another_merkle_root_is_damage(archive, service):
    archive.log.settle(EAST, Handover(service=service.service_key, tx_id=TxID(2, 13), root="00", to_site="west"))
    assert "Merkle root" in archive.follower().step().problem


@pytest.mark.parametrize("is_intact", [True, False])
def test_follower_keeps_only_a_proven_snapshot(archive, is_intact):
    with_snapshots(archive.source)
    archive.index()
    manifest = archive.log.manifest(archive.log.head)
    (snapshot,) = manifest.snapshots
    if not is_intact:
        other = StoredFile(name=snapshot.name, size=snapshot.size, digest=manifest.chunks[0].digest, end=snapshot.end)
        archive.log.append_index(EAST, manifest.model_copy(update={"snapshots": (other,)}))
    archive.fail_over()
    report = archive.follower().step()
    assert (report.result, report.problem is None) == (Result.DONE, is_intact)
    assert names(archive.standby / "gen-0/snapshots") == ({snapshot.name} if is_intact else set())


@pytest.mark.parametrize(
    ("damaged", "least_snapshot", "days", "needs_comparer"),
    [
        pytest.param(None, None, 0, False, id="intact"),
        pytest.param("ledger_1-42.committed", 1, 0, True, id="damage in the file with the service identity"),
        pytest.param("ledger_43-115.committed", 1, 0, True, id="damage after the snapshot"),
        pytest.param("ledger_1-42.committed", None, 0, True, id="damage without a snapshot"),
        pytest.param(None, 1, 4, True, id="old verification"),
    ],
)
def test_candidate_of_a_standby_compares_what_ccf_replays(archive, damaged, least_snapshot, days, needs_comparer):
    with_snapshots(archive.source)
    archive.index()
    archive.fail_over()
    archive.follower().step()
    verified = read_verified(archive.standby)
    read_at = verified.read_at - days * 86400
    write_verified(archive.standby / "verified", replace(verified, read_at=read_at))
    if damaged:
        flip_bit(archive.standby / "gen-0/ledger" / damaged, 1000)
    history = {"compareMs": 0 if days else 60_000, "leastSnapshot": least_snapshot}
    report = stage(archive.standby, plan(1, history=history), silent)
    assert (report.survey.sound, report.snapshot) == (True, 42 if least_snapshot else None)
    assert bool(report.survey.uncompared_bytes) == needs_comparer
    assert read_verified(archive.standby).read_at == read_at
    assert stage(archive.standby, plan(2), silent).survey.sound == (damaged is None)


def test_follower_installs_a_snapshot_when_a_segment_brings_its_evidence(archive):
    path = max((with_snapshots(archive.source) / "snapshots").glob("snapshot_167_*"))
    archive.index()
    size, manifest = path.stat().st_size, archive.log.manifest(archive.log.head)
    newest = StoredFile(name=path.name, size=size, digest=archive.store.ensure_file(path, size, ()), end="0" * 64)
    (follower := archive.follower()).step()
    archive.log.append_index(EAST, manifest.model_copy(update={"snapshots": (newest,)}))
    assert follower.step().problem is None
    assert names(archive.standby / "gen-0/snapshots") == {manifest.snapshots[0].name}
    archive.segment()
    follower.step()
    assert names(archive.standby / "gen-0/snapshots") == {path.name}


@pytest.mark.parametrize("command", ["follow", "restore"])
def test_program_copies_the_archive(archive, service, tmp_path, command):
    archive.fail_over()
    text = WEST.model_dump_json() if command == "follow" else dump_order(replace(wanted(), archive=True))
    paths = [f"--volume={archive.standby}", f"--store={archive.bucket.parent}", f"--termination-log={tmp_path}/log"]
    assert main([command, "--order", text, "--listen=127.0.0.1:0", *paths]) == 0
    assert is_identical(archive)
    if command == "follow":
        assert parse_report((tmp_path / "log").read_text()).annotation.service_key == service.service_key


@pytest.mark.parametrize("seqno", [7, 10, 13, 16, 19, 22])
def test_restore_stops_at_a_signature_in_a_chunk_or_a_segment(archive, service, seqno):
    write(service)
    chunk(service, 2)
    write(service)
    archive.segment()
    assert restored(archive).tx_id == TxID(2, 22)
    backup = restored(archive, f"2.{seqno}")
    assert (backup.warning is None) == (seqno == 22)
    assert entries_of(archive.standby) == entries_of(archive.source)[:seqno]
    shutil.rmtree(archive.bucket)
    assert restored(archive, f"2.{seqno}") == backup
    staged = stage(archive.standby, plan(1), silent).survey
    assert (staged.sound, staged.last_signed) == (True, TxID(2, seqno))


@pytest.mark.parametrize(
    ("tx_id", "message"),
    [("2.5", ": 2.4, 2.7"), ("2.11", ": 2.10, 2.13"), ("3.7", ": 2.4, 2.7"), ("2.99", ": 2.13"), ("2.2", "not open")],
)
def test_restore_explains_an_unusable_tx_id(archive, service, tx_id, message):
    with pytest.raises(NotRestored, match=message):
        restored(archive, tx_id)
    assert not (archive.standby / "gen-0").exists()
    restored(archive)
    assert is_identical(archive)


def test_restore_finds_a_tx_id_that_a_recovery_abandoned(archive, service):
    before = entries_of(archive.source)
    recover_from_first_chunk(archive, service)
    archive.compact()
    assert "abandoned" in restored(archive, "2.13").warning
    assert entries_of(archive.standby) == before


def test_restore_warns_if_the_archive_or_a_backup_reaches_further(archive, service):
    copy(archive.source, archive.store, order("early"))
    assert "TxID 2.13" in restore(archive.standby, wanted("early"), archive.store, silent).annotation.backup.warning
    chunk(service, 2)
    copy(archive.source, archive.store, order("late"))
    assert restore(archive.standby, wanted("late"), archive.store, silent).annotation.backup.warning is None
    assert "Backup late reaches further" in restored(archive).warning


@pytest.mark.parametrize("is_deleted", [True, False])
def test_restore_warns_if_the_heartbeat_shows_a_later_end(archive, service, is_deleted):
    write(service)
    newest = archive.segment()
    head = archive.log.head
    times = dict.fromkeys(("written_at", "current_at"), head.archived_at)
    heartbeat = Heartbeat(owner="e", epoch=0, tx_id=head.tx_id, location="", **times)
    SignalStore(archive.store.client).write(heartbeat)
    if is_deleted:
        newest.unlink()
    assert ("reached TxID 2.16" in (restored(archive).warning or "")) == is_deleted


def test_location_with_only_an_archive_is_not_empty(archive, service):
    root = archive.bucket.parent
    assert [search(EAST.location, root, own)[0] for own in (["w"], ["e"])] == ["Found", "Own"]
    assert list_location(EAST.location, root).archive_tx_id == TxID(2, 13)
    assert list_location(Location(""), root).prefixes == ["bank"]
    with pytest.raises(NotRestored, match=r"set spec\.restore\.archive"):
        restore(archive.standby, wanted(), archive.store, silent)
