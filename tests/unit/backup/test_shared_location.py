"""Tests the copier and the restorer at a location that also has other branches or objects, and with wrong clocks."""

import json
import os
import shutil
from datetime import UTC, datetime, timedelta

import pytest
from obstore.store import LocalStore

from ccf_operator.backup import listing
from ccf_operator.backup.__main__ import main
from ccf_operator.backup.catalog import Catalog
from ccf_operator.backup.catalog_reading import MAX_OUTAGES, read_catalog
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.repairs import Repairs
from ccf_operator.backup.restoring import NotRestored, restore
from ccf_operator.backup.store_client import Version
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_listing import Problem
from ccf_operator.contract.backup_order import Location, Retention, dump_order
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.stored_formats import BACKUP_MANIFEST
from support.backups.copies import NOON, chunk, copy, order, store_in, wanted, written_on
from support.ledgers.volumes import fingerprints, plan_json, silent
from support.ledgers.written_service import WrittenService

CENTURY = timedelta(days=36500)
ORPHAN = f"files/{'0' * 64}"


class Place:
    """A production network and the location of its backups."""

    def __init__(self, directory, service):
        self.directory, self.service, self.root = directory, service, directory / "store"
        self.store, self.restores = store_in(self.root), 0

    def back_up(self, name, keep_last=24, now=NOON, **other):
        chunk(self.service, 3)
        scheduled = order(name, schedule="hourly", retention=Retention(keep_last), **other)
        return copy(self.directory / "production", self.store, scheduled, now)

    def restore(self, name=None):
        self.restores += 1
        (volume := self.directory / f"restored-{self.restores}").mkdir()
        return volume, restore(volume, wanted(name), self.store, silent).annotation

    def drill(self, source=None):
        """Restore a backup, recover a service from it, and return a function that backs that service up."""
        volume, _ = self.restore(source)
        (volume / "gen-1" / "snapshots").mkdir(parents=True)
        (volume / "gen-1" / "manifest.json").write_text(json.dumps(plan_json(1)))
        after = WrittenService(volume / "gen-1" / "ledger", ancestors=[volume / "gen-0" / "ledger"])
        after.store.secrets = self.service.store.secrets
        after.recover()
        after.sign()
        after.service_status("Open")
        chunk(after, 1)
        after.ledger.complete_recovery()
        after.close()
        own = {"network_uid": volume.name, "generation": 1, "schedule": "hourly", "retention": Retention(1)}
        return lambda name: copy(volume, self.store, order(name, **own))

    def put_old(self, key, content=b"{"):
        (file := self.root / key).parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        os.utime(file, (0, 0))
        return file


@pytest.fixture
def place(tmp_path):
    with written_on(tmp_path / "production") as service:
        yield Place(tmp_path, service)


def test_a_drill_that_writes_first_does_not_displace_production(place) -> None:
    first = place.back_up("production-1")
    drill = place.drill()
    assert drill("drill-1").removed == ()
    later = place.back_up("production-2")
    assert later.verified
    assert "drill-1" in later.problem
    with pytest.raises(NotRestored, match=rf"drill-1.*production-2.*{later.tx_id}.*{first.service_key[:8]}"):
        place.restore()
    assert place.restore("production-2")[1].high_water_mark == later.tx_id


def test_branch_that_an_earlier_release_stored_continues_and_keeps_the_other_branch(place, monkeypatch) -> None:
    place.back_up("first")
    abandoned = place.back_up("second")
    restored = place.drill("first")
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(Catalog, "blocking", lambda *_: [])
        restored("before-upgrade")
    for file in (place.root / "files").iterdir():
        os.utime(file, (0, 0))
    report = restored("after-upgrade")
    assert (report.verified, report.removed, report.retention_failed) == (True, ("before-upgrade",), False)
    with pytest.raises(NotRestored, match=r"after-upgrade.*second"):
        place.restore()
    assert place.restore("second")[1].high_water_mark == abandoned.tx_id
    assert place.restore("after-upgrade")[1].high_water_mark == report.tx_id


def test_a_restored_network_continues_the_schedule(place) -> None:
    place.back_up("before")
    restored = place.drill()
    assert restored("after-1").problem is None
    report = restored("after-2")
    assert report.removed == ("after-1",)
    annotation = place.restore()[1]
    assert annotation.service_key == report.service_key


def test_a_backup_that_may_come_from_a_drill_is_not_restored_silently(place) -> None:
    place.back_up("production-1")
    assert place.restore()[1].backup.warning is None
    place.drill()("drill-1")
    volume, annotation = place.restore()
    assert "production-1" in annotation.backup.warning
    assert restore(volume, wanted(), place.store, silent).annotation == annotation, "a second pod reports the same"
    assert place.restore("drill-1")[1].backup.warning is None


def test_the_report_of_the_pod_lists_every_branch(place) -> None:
    place.back_up("first")
    names = [f"{number}-{'long-name' * 20}" for number in range(3)]
    for name, drill in [(name, place.drill()) for name in names]:  # as an earlier release let them write
        drill(name)
        (place.root / f"backups/{name}.json").rename(place.directory / name)
    for name in names:
        (place.directory / name).rename(place.root / f"backups/{name}.json")
    log, restoring = place.directory / "log", dump_order(wanted(location=Location(prefix="store")))
    (place.directory / "new").mkdir()
    paths = [f"--volume={place.directory / 'new'}", f"--store={place.directory}", f"--termination-log={log}"]
    assert main(["restore", "--order", restoring, *paths]) == 1
    assert all(name in log.read_text() for name in names)


@pytest.mark.parametrize("other", ["restore of an older backup", "unrelated ledger"])
def test_another_branch_is_refused_before_any_upload(place, other) -> None:
    place.back_up("first")
    place.back_up("second")
    before = fingerprints(place.root)
    if other == "unrelated ledger":
        with written_on(place.directory / "recreated"):
            report = copy(place.directory / "recreated", place.store, order("other", network_uid="recreated"))
    else:
        report = place.drill("first")("other")
    assert (report.tx_id, report.failure) == (None, Failure.OTHER_BRANCH)
    assert fingerprints(place.root) == before


def test_wrong_clocks_change_neither_the_newest_backup_nor_retention(place) -> None:
    place.back_up("future", now=NOON + CENTURY)
    place.back_up("present")
    last = place.back_up("past", keep_last=2, now=NOON - CENTURY / 2)
    assert last.removed == ("future",)
    assert place.restore()[1].high_water_mark == last.tx_id


@pytest.mark.parametrize("error", [CENTURY, -CENTURY])
def test_the_grace_period_does_not_depend_on_the_clock_of_the_pod(place, error) -> None:
    old, being_uploaded = place.put_old(ORPHAN), place.put_old(f"files/{'1' * 64}")
    being_uploaded.touch()
    place.back_up("first", now=datetime.now(UTC) + error)
    assert (old.exists(), being_uploaded.exists()) == (False, True)


def test_unverified_backups_do_not_expire_the_last_verified_one(place) -> None:
    place.back_up("verified")
    place.back_up("damaged")
    for name in ("unverified-1", "unverified-2"):
        place.back_up(name, keep_last=1, verify=False, damaged=("damaged",))
    assert sorted(place.store.manifest_names()) == ["unverified-2", "verified"]


def test_a_backup_is_not_completed_if_a_reused_file_has_disappeared(place, monkeypatch) -> None:
    place.back_up("first")
    reused = place.store.manifest("first").chunks[0].digest
    monkeypatch.setattr(Repairs, "replace_archived", lambda *_: place.store.remove_file(reused))  # the last step
    assert place.back_up("second", verify=False).tx_id is None
    assert place.store.manifest_names() == ["first"]


def test_objects_of_other_tools_are_reported_and_not_deleted(place) -> None:
    place.back_up("first")
    manifest = (place.root / "backups/first.json").read_bytes()
    foreign = {
        "backups/README.txt": b"text",
        "backups/._first.json": b"\0",
        "backups/index.json": b'{"version": 7, "snapshots": []}',
        "backups/folder.json/first.json": manifest,
        "backups/nested/backups/newer.json": manifest,
        "files/notes.txt": b"text",
        f"files/nested/{'0' * 64}": b"data",
        "expired/index.json": b'{"snapshots": []}',
    }
    files, orphan = [place.put_old(*one) for one in foreign.items()], place.put_old(ORPHAN)
    report = place.back_up("second", keep_last=1)
    assert (report.removed, report.retention_failed, orphan.exists()) == (("first",), False, False)
    assert "README.txt" in report.problem
    assert all(one.exists() for one in files)
    restored = place.restore()[1].backup
    assert (restored.name, "README.txt" in restored.warning) == ("second", True)


@pytest.mark.parametrize("damage", ["torn", "empty", "certificate", "renamed", "refused", "only listed"])
def test_unreadable_manifest_blocks_only_the_default_restore_and_file_deletion(place, damage, monkeypatch) -> None:
    place.back_up("first")
    place.back_up("broken")
    file, read = place.root / "backups/broken.json", place.store.manifest

    def refusing(name):
        if name == "broken" and damage == "only listed":
            raise FileNotFoundError(name)
        if name == "broken":
            raise StoreFailed(Failure.ACCESS_DENIED, "Access denied.")
        return read(name)

    if damage in ("refused", "only listed"):
        monkeypatch.setattr(place.store, "manifest", refusing)
    elif damage == "renamed":
        shutil.copy(place.root / "backups/first.json", file)
    else:
        content = file.read_bytes()
        file.write_bytes({"torn": content[:99], "empty": b"", "certificate": content.replace(b"MII", b"")}[damage])
    with pytest.raises(NotRestored, match=r"first.*broken\.json"):
        place.restore()
    orphan = place.put_old(ORPHAN)
    report = place.back_up("third", keep_last=1)
    assert (report.verified, report.removed, report.retention_failed) == (True, ("first",), True)
    assert "broken.json" in report.problem
    assert orphan.exists(), "the unreadable backup may need it"
    assert place.restore("third")[1].high_water_mark == report.tx_id


def test_a_restore_finds_the_backup_that_replaces_one_while_it_reads(place, monkeypatch) -> None:
    copy(place.directory / "production", place.store, order("manual"))
    place.back_up("replaced")
    read = place.store.manifest

    def after_another_backup(name):
        monkeypatch.undo()
        if "newest" not in place.store.manifest_names():
            assert place.back_up("newest", keep_last=1).removed == ("replaced",)
        return read(name)

    monkeypatch.setattr(place.store, "manifest", after_another_backup)
    assert place.restore()[1].backup.name == "newest"


def test_an_expired_backup_that_is_still_listed_is_not_unreadable(place, monkeypatch) -> None:
    place.back_up("first")
    objects, before = place.store.objects, place.store.objects("backups")
    monkeypatch.setattr(place.store, "objects", lambda path: objects(path) | (before if path == "backups" else {}))
    report = place.back_up("second", keep_last=1)
    assert (report.removed, report.retention_failed) == (("first",), False)
    assert place.restore()[1].backup.name == "second"


@pytest.mark.parametrize("failure", [Failure.ACCESS_DENIED, Failure.OBJECT_ARCHIVED, None])
def test_unreadable_earlier_version_blocks_only_the_default_restore(place, failure, monkeypatch) -> None:
    place.back_up("first")
    read, hidden = place.store.manifest, Version("backups/deleted.json", "1")

    def refusing(name, version=None):
        if version is not None and failure is not None:
            raise StoreFailed(failure, "The version cannot be read.")
        if version is not None:
            BACKUP_MANIFEST.check(BACKUP_MANIFEST.version + 1, name)
        return read(name)

    monkeypatch.setattr(place.store, "manifest", refusing)
    monkeypatch.setattr(place.store, "earlier_versions", lambda start: [hidden] if start == "backups/" else [])
    monkeypatch.setattr(listing, "open_store", lambda *_, **__: place.store)
    listed = listing.list_location(Location(prefix="store"), place.directory)
    assert ([one.name for one in listed.backups], listed.default, listed.error) == (["first"], None, None)
    with pytest.raises(NotRestored, match=r"deleted\.json.*first") as refused:
        place.restore()
    assert listed.warning == str(refused.value)
    assert place.restore("first")[1].backup.name == "first"


def test_a_backup_that_cannot_be_deleted_does_not_stop_retention(place) -> None:
    class Locked(BackupStore):
        def remove_manifest(self, name):
            if name == "first":
                raise StoreFailed(Failure.ACCESS_DENIED, "The object is locked.")
            super().remove_manifest(name)

    place.store = Locked(LocalStore(place.root))
    place.back_up("first")
    place.back_up("second")
    report = place.back_up("third", keep_last=1)
    assert (report.removed, report.retention_failed) == (("second",), True)


def test_repeated_timeouts_are_reported_as_a_storage_failure(place, monkeypatch) -> None:
    def unreachable(name):
        raise StoreFailed(Failure.STORE_UNREACHABLE, "The request timed out.")

    monkeypatch.setattr(place.store, "manifest", unreachable)
    place.put_old("backups/first.json")
    assert [one.problem for one in read_catalog(place.store).skipped] == [Problem.READ_FAILED]
    for number in range(MAX_OUTAGES):
        place.put_old(f"backups/{number}.json")
    with pytest.raises(StoreFailed):
        read_catalog(place.store)
