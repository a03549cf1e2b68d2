"""Tests when a restore or a follower may replace what a volume holds."""

import json
from dataclasses import replace

import pytest

from ccf_operator.backup.archive.records import Claim, Segment
from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.backup.manifest import StoredFile
from ccf_operator.backup.restoring import NotRestored, discard_restored, restore
from ccf_operator.contract.archive import KnownArchive, Result
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.model.txid import TxID
from support.backups.copies import chunk, copy, order, wanted, written_on
from support.backups.followed_archive import EAST, FollowedArchive, entries_of, write
from support.ledgers.volumes import fingerprints, names, silent

FROM_BACKUP = replace(wanted(), digest="spec")
FROM_ARCHIVE = replace(FROM_BACKUP, archive=True)


@pytest.fixture
def archive(tmp_path):
    """An empty location, and the empty volume `standby`."""
    return FollowedArchive(tmp_path)


@pytest.fixture
def service(archive):
    """An archived service with the chunk 1-4."""
    with written_on(archive.source) as written:
        archive.index()
        yield written


def add_generation(volume, number=0, **fields):
    (directory := volume / f"gen-{number}").mkdir()
    (directory / "manifest.json").write_text(json.dumps(fields))


@pytest.mark.parametrize(
    "use",
    [
        pytest.param(lambda it: restore(it.standby, FROM_BACKUP, it.store, silent), id="backup"),
        pytest.param(lambda it: restore_archive(it.standby, FROM_ARCHIVE, it.store, silent), id="archive"),
        pytest.param(FollowedArchive.follower, id="follower"),
    ],
)
def test_volume_with_a_newer_layout_is_refused(archive, use):
    add_generation(archive.standby, version=99)
    with pytest.raises(NewerFormat):
        use(archive)


@pytest.mark.parametrize(("function", "selected"), [(restore, FROM_BACKUP), (restore_archive, FROM_ARCHIVE)])
def test_generation_that_no_restore_wrote_is_neither_reported_nor_deleted(archive, service, function, selected):
    copy(archive.source, archive.store, order("first"))
    add_generation(archive.standby, restoreDigest=selected.digest)
    with pytest.raises(NotRestored, match="does not come from this backup"):
        function(archive.standby, selected, archive.store, silent)
    assert names(archive.standby / "gen-0") == {"manifest.json"}


def test_discarding_leaves_no_checkpoint_and_no_unfinished_files(tmp_path):
    add_generation(tmp_path, restoredFrom="uid")
    for name in ("restoring", "verified"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "file").touch()
    discard_restored(tmp_path, silent)
    assert list(tmp_path.iterdir()) == []


def test_backup_with_the_same_uid_and_another_name_is_downloaded(archive, service):
    copy(archive.source, archive.store, order("first", backup_uid="same"))
    chunk(service, 2)
    later = copy(archive.source, archive.store, order("second", backup_uid="same"))
    restore(archive.standby, wanted("first"), archive.store, silent)
    assert restore(archive.standby, wanted("second"), archive.store, silent).annotation.backup.tx_id == later.tx_id


def test_location_without_an_archive_leaves_an_earlier_restore(archive):
    add_generation(archive.standby, restoredFrom="uid")
    with pytest.raises(NotRestored, match="has no archive"):
        restore_archive(archive.standby, FROM_ARCHIVE, archive.store, silent)
    assert names(archive.standby / "gen-0") == {"manifest.json"}


def test_restore_to_the_end_of_a_chunk_keeps_the_chunk_closed(archive, service):
    restore_archive(archive.standby, replace(FROM_ARCHIVE, tx_id="2.4"), archive.store, silent)
    assert names(archive.standby / "gen-0/ledger") == {"ledger_1-4.committed"}


def test_follower_refuses_the_ledger_of_a_node(archive):
    add_generation(archive.standby)
    with pytest.raises(NotRestored, match="left unchanged"):
        archive.follower()


def test_follower_refuses_an_empty_location_if_its_site_has_archived(archive):
    assert archive.follower(known=KnownArchive(has_archived=True)).step().result is Result.WRONG_ARCHIVE


def test_follower_does_not_finish_at_the_tx_id_of_another_service(archive, service):
    assert archive.follower(service="another", tx_id=TxID(2, 4)).step().result is Result.WORKING


def test_follower_does_not_finish_at_its_own_claim_after_the_service_has_continued(archive, service):
    archive.log.settle(EAST, Claim(service=service.service_key))
    write(service)
    segment = Segment(service=service.service_key, first_seqno=5, tx_id=TxID(2, 7))
    archive.log.append(EAST.model_copy(update={"attempt": 1}), segment, b"".join(entries_of(archive.source)[4:]))
    assert archive.follower(site=EAST.site).step().result is Result.WORKING


@pytest.mark.parametrize(("damage", "message"), [("gap", "index is damaged"), ("content", "chunks are damaged")])
def test_damaged_index_replaces_no_file_of_a_follower(archive, service, damage, message):
    (follower := archive.follower()).step()
    before = fingerprints(archive.standby / "gen-0/ledger")
    index = archive.log.manifest(archive.log.head)
    (first,) = index.chunks
    name = "ledger_6-8.committed" if damage == "gap" else "ledger_5-8.committed"
    wrong = StoredFile(name=name, size=first.size, digest=first.digest, end=first.end)
    archive.log.append_index(EAST, index.model_copy(update={"chunks": (first, wrong), "tx_id": TxID(2, 8)}))
    assert message in follower.step().problem
    assert fingerprints(archive.standby / "gen-0/ledger") == before


def test_follower_without_the_entries_of_a_lost_index_reports_the_damage(archive, service):
    (follower := archive.follower()).step()
    chunk(service, 2)
    archive.index()
    archive.store.remove_file(archive.log.manifest(archive.log.head).chunks[-1].digest)
    report = follower.step()
    assert report.result is Result.DAMAGED
    assert "ledger_5-7.committed of the archive is missing" in report.problem


def test_follower_starts_on_a_volume_with_an_interrupted_preparation(archive):
    (archive.standby / "restoring/ledger").mkdir(parents=True)
    (archive.standby / "restoring/ledger/ledger_1").touch()
    archive.follower()
    assert names(archive.standby / "gen-0/ledger") == set()
