"""The memory and the work that a ledger with many files costs."""

import hashlib
import json
import os
import tracemalloc
from unittest.mock import Mock

import pytest

from ccf_operator.backup import verification
from ccf_operator.backup.archive import local_ledger, records, shipping
from ccf_operator.backup.archive.archiving import REOPEN_INTERVAL
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.incremental import NO_BASE, with_checkpoint
from ccf_operator.backup.manifest import BadManifest, digest_manifest, dump, files_of, load
from ccf_operator.backup.parallel import transfers
from ccf_operator.backup.stored_files import FileListing, StoredFile, StoredObject
from ccf_operator.model.digests import digest
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.runtime.directory_watch import DirectoryWatch
from ccf_operator.stage.checkpoint_file import read_verified
from support.backups.archive_logs import order_of
from support.backups.copies import NOON, chunk, copy, order, store_in, written_on
from support.ledgers.volumes import flip_bit
from unit.backup.archiver_rig import WEST, Client, Rig
from unit.backup.manifests import backup


def long_backup(files, name="long"):
    chunks = tuple(
        StoredFile(name=f"ledger_{seqno}-{seqno}.committed", size=seqno, digest=digest(seqno, 64), end="e" * 64)
        for seqno in range(1, files + 1)
    )
    return backup(name, files, "first").model_copy(update={"chunks": chunks})


@pytest.fixture
def rig(tmp_path):
    with written_on(tmp_path / "volume") as service:
        rig = Rig(tmp_path, service)
        for _ in range(3):
            chunk(service, 1)
            rig.step(20)
        yield rig


@pytest.mark.parametrize("files", [256, 257, 1000])
def test_long_manifest_keeps_the_released_text_and_digest(files):
    manifest = long_backup(files)
    text = manifest.model_dump_json(by_alias=True, exclude_none=True, indent=1).encode()
    loaded = load(text[start : start + 999] for start in range(0, len(text), 999))
    assert dump(loaded) == text
    assert digest_manifest(loaded) == hashlib.sha256(text).hexdigest()


@pytest.mark.parametrize("indent", [None, 2])
def test_reformatted_manifest_is_read(indent):
    manifest = long_backup(600)
    assert load([json.dumps(json.loads(dump(manifest)), indent=indent).encode()]) == manifest


@pytest.mark.parametrize(("version", "error"), [(1, BadManifest), (2, NewerFormat)])
def test_path_among_the_leading_chunks_is_refused(version, error):
    text = dump(long_backup(600)).replace(b"ledger_2-2", b"../ledger_2-2")
    with pytest.raises(error):
        load([text.replace(b'"version": 1', b'"version": %d' % version)])


def test_further_manifest_of_a_ledger_shares_its_chunks():
    first = load([dump(long_backup(3000))])
    text = dump(later := long_backup(3001, "later"))
    tracemalloc.start()
    second = load([text])
    held, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert held < len(text) / 5
    assert set(files_of([first, second])) == set(later.chunks)


def test_long_index_is_streamed_and_checked(tmp_path):
    manifest = long_backup(5000)
    LogWriter(store_in(tmp_path)).append_index(order_of(), manifest)
    log = LogWriter(store_in(tmp_path))
    assert log.manifest(log.refresh_head()).files == manifest.files
    assert len(log.newest.body) < 100_000
    stored = (tmp_path / record_path(1)).read_bytes()
    assert stored.endswith(dump(manifest))
    assert records.dump(log.newest)[1] == stored
    flip_bit(tmp_path / record_path(1), 500_000)
    assert log.get_if_intact(1) is None


def test_listing_does_not_find_a_digest_across_two_fields():
    listing = FileListing([("0000" + "01" + "00" * 29, StoredObject(0, NOON))])
    assert "00" * 32 not in listing


def test_digest_of_a_listing_is_the_released_one():
    manifest = long_backup(2)
    time = NOON.replace(microsecond=123457)
    stored = FileListing((file.digest, StoredObject(7, time)) for file in manifest.files)
    found = with_checkpoint(manifest, NO_BASE.verified, NO_BASE, stored)
    assert found.listing == digest([(7, time.isoformat())] * 2, 64)


def test_only_a_window_of_transfers_is_queued():
    files = iter(range(100))
    with transfers(str, files, window=10) as futures:
        assert next(futures).result() == "0"
    assert next(files) == 10


def test_verification_passes_each_chunk_to_one_survey(rig, monkeypatch):
    monkeypatch.setattr(verification, "BATCH_BYTES", 1)
    monkeypatch.setattr(verification, "survey_lineage", survey := Mock(wraps=verification.survey_lineage))
    assert copy(rig.root / "volume", rig.store, order("first")).verified
    assert sum(len(call.args[0].committed) for call in survey.mock_calls) == 4


@pytest.mark.parametrize("seconds", [2, REOPEN_INTERVAL])
@pytest.mark.linux
def test_archiver_ships_a_chunk_without_listing_the_ledger(rig, monkeypatch, seconds):
    chunk(rig.service, 1)
    monkeypatch.setattr(os, "listdir", listdir := Mock(wraps=os.listdir))
    rig.step(seconds)
    assert rig.archiver.report().tx_id == rig.end
    assert [call for call in listdir.mock_calls if str(call.args[0]).endswith("ledger")] == []


def test_archiver_uses_new_connections_after_an_hour(rig):
    rig.store = Mock(client=Client(rig.root / "bucket"))
    rig.store.client._uploaders = [uploader := Mock(wraps=rig.store.client._uploaders[0])]
    rig.write()
    rig.step(REOPEN_INTERVAL)
    assert uploader.put.called


def test_backlog_that_is_smaller_than_an_index_is_shipped_as_segments(rig, monkeypatch):
    monkeypatch.setattr(shipping, "BACKLOG", 0)
    monkeypatch.setattr(shipping, "_BYTES_PER_CHUNK", 2000)
    chunk(rig.service, 1)
    rig.step()
    assert isinstance(rig.archiver.log.newest.change, records.Segment)


def test_follower_of_a_long_ledger_saves_its_checkpoint_rarely_and_at_the_end(rig, monkeypatch):
    monkeypatch.setattr(local_ledger, "ROWS_PER_CHUNK", 2)
    rig.followed()
    chunk(rig.service, 1)
    rig.step()
    assert rig.followed() == rig.end
    assert read_verified(rig.root / "standby").skipped == 4
    LogWriter(rig.store).settle(rig.order(site=WEST), records.Claim(fenced_epoch=0))
    rig.followed()
    assert read_verified(rig.root / "standby").skipped == 5


def test_empty_file_on_a_volume_can_be_probed(tmp_path):
    (tmp_path / "empty").touch()
    assert store_in(tmp_path).client.probe("empty") == b""


def test_audit_replaces_a_lost_chunk_that_awaits_its_index(rig, monkeypatch):
    monkeypatch.setattr(shipping.Shipper, "is_worth_an_index", lambda *_: False)
    indexed = set(rig.store.files())
    chunk(rig.service, 1)
    rig.step()
    [waiting] = set(rig.store.files()) - indexed
    rig.store.remove_file(waiting)
    rig.step(REOPEN_INTERVAL)
    assert waiting in rig.store.files()


def test_stray_file_does_not_hide_new_chunks_from_an_archiver_without_inotify(rig, monkeypatch):
    monkeypatch.setattr(DirectoryWatch, "changes", lambda _: None)
    first = next((rig.root / "volume").rglob("ledger_1-*"))
    first.with_name(f"copy_of_{first.name}").touch()
    rig.start()
    rig.step()
    chunk(rig.service, 1)
    rig.step()
    assert rig.archiver.report().tx_id == rig.end


def test_manifest_with_other_whitespace_after_its_chunks_is_read():
    manifest = long_backup(2)
    snapshot = StoredFile(name="snapshot_1_2.committed", size=1, digest="d" * 64, end="e" * 64)
    manifest = manifest.model_copy(update={"snapshots": (snapshot, snapshot)})
    assert load([dump(manifest).replace(b"\n ]", b" " * 70_000 + b"]")]) == manifest


@pytest.mark.parametrize(("has_digest", "error"), [(True, NewerFormat), (False, records.ArchiveDamaged)])
def test_long_index_of_a_later_release_is_not_mistaken_for_damage(tmp_path, has_digest, error):
    LogWriter(store_in(tmp_path)).append_index(order_of(), long_backup(600))
    line, rest = (tmp_path / record_path(1)).read_bytes().split(b"\n", 1)
    rest = rest.replace(b'"version":1', b'"version":99').replace(b'"end"', b'"tail"')
    content = (hashlib.sha256(rest).hexdigest().encode() if has_digest else line) + b"\n" + rest
    with pytest.raises(error, match="99" if has_digest else "does not match its digest"):
        records.load(content[:100_000], "1", [content[100_000:]])
