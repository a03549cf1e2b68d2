"""A backup reuses files that no manifest lists, and keeps the retention policy from deleting them."""

import os
from datetime import UTC, datetime, timedelta
from itertools import count
from types import SimpleNamespace

import pytest

from ccf_operator.backup import pruning, reservation
from ccf_operator.backup.pruning import delete_unneeded_files
from support.backups.copies import chunk, copy, order, store_in, written_on


class Stopped(BaseException):
    """The pod is deleted."""


class Place:
    """A volume and its backup storage. `while_waiting` runs instead of the copier's wait for other pods."""

    def __init__(self, directory):
        self.volume, self.root = directory / "volume", directory / "store"
        self.while_waiting = []
        self.has_waited = False
        with written_on(self.volume) as service:
            for _ in range(5):
                chunk(service)

    def sleep(self, _seconds):
        self.has_waited = True
        while self.while_waiting:
            self.while_waiting.pop()()

    def back_up(self, name="first", before_manifest=lambda: None, clock_error=timedelta(), **options):
        store = store_in(self.root)
        add_manifest = store.add_manifest

        def add_later(manifest):
            before_manifest()
            add_manifest(manifest)

        store.add_manifest = add_later
        return copy(self.volume, store, order(name, **options), datetime.now(UTC) + clock_error)

    def interrupt(self, hours_ago):
        def stop():
            raise Stopped

        with pytest.raises(Stopped):
            self.back_up(before_manifest=stop)
        self.pass_hours(hours_ago)

    def pass_hours(self, hours):
        for path in self.root.glob("*/*"):
            os.utime(path, (written := path.stat().st_mtime - 3600 * hours, written))
        store_in(self.root).client.put(f"files/{'2' * 64}", b"The newest file shows the storage's time.")

    def prune(self):
        assert delete_unneeded_files(store_in(self.root)) is None

    def is_complete(self, name="first"):
        store = store_in(self.root)
        return all(map(store.files().has, store.manifest(name).files))


@pytest.fixture
def place(tmp_path, monkeypatch):
    made = Place(tmp_path)
    monkeypatch.setattr(reservation, "time", SimpleNamespace(sleep=made.sleep))
    return made


@pytest.mark.parametrize("verify", [True, False])
@pytest.mark.parametrize(("hours", "waits"), [(11, False), (13, False), (25, True), (1000, True)])
def test_next_pod_uploads_no_stored_file_again(place, hours, waits, verify):
    place.interrupt(hours)
    report = place.back_up(verify=verify)
    assert (report.problem, report.sent_bytes, place.has_waited) == (None, 0, waits)
    assert place.is_complete()


def test_backup_can_be_interrupted_again_after_its_reservation(place):
    place.interrupt(30)
    place.interrupt(30)
    assert place.back_up(before_manifest=place.prune).sent_bytes == 0
    assert place.is_complete()


@pytest.mark.parametrize("clock_error", [timedelta(), timedelta(days=-9), timedelta(days=9)], ids=str)
def test_reused_files_survive_a_pruning_just_before_the_manifest(place, clock_error):
    place.interrupt(30)
    place.back_up(before_manifest=place.prune, clock_error=clock_error)
    assert place.is_complete()


def test_own_uploads_survive_a_pruning_if_the_backup_takes_days(place, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.repairs.Repairs.replace_archived", lambda *_: place.pass_hours(50))
    place.back_up(before_manifest=place.prune)
    assert place.is_complete()


def test_backup_fails_if_a_deletion_that_was_under_way_arrives(place):
    place.interrupt(30)
    doomed = min(place.root.glob("files/*"), key=lambda path: path.stat().st_mtime)
    size = doomed.stat().st_size
    place.while_waiting.append(doomed.unlink)
    assert place.back_up().tx_id is None
    assert store_in(place.root).manifest_names() == []
    assert place.back_up().sent_bytes == size


def test_pruning_that_is_under_way_stops_at_a_reservation(place, monkeypatch):
    place.interrupt(30)
    seconds, unreferenced = count(step=60), pruning.unreferenced

    def choose_and_stall(*arguments):
        chosen = unreferenced(*arguments)
        if not store_in(place.root).manifest_names():
            place.back_up()
        return chosen

    monkeypatch.setattr(pruning, "time", SimpleNamespace(monotonic=lambda: next(seconds)))
    monkeypatch.setattr(pruning, "unreferenced", choose_and_stall)
    place.prune()
    assert place.is_complete()


def test_slow_pruning_deletes_all_files_of_an_abandoned_backup_and_its_reservation(place, monkeypatch):
    place.interrupt(30)
    place.interrupt(30)
    seconds = count(step=60)
    monkeypatch.setattr(pruning, "time", SimpleNamespace(monotonic=lambda: next(seconds)))
    place.prune()
    assert [path.name for path in place.root.glob("*/*")] == ["2" * 64]


def test_files_of_a_stored_backup_need_no_reservation(place):
    place.back_up()
    place.pass_hours(1000)
    assert place.back_up("second").sent_bytes == 0
    assert (store_in(place.root).expired_at(), place.has_waited) == ({}, False)
