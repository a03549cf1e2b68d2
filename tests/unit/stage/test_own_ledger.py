"""A joiner's volume has more than the winner recovered.

Its committed files end at 2.167, and its last signature is 2.183. Entry 174 records the snapshot at 167.
"""

import os
import shutil

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.transfers import VolumeTransfer, no_transfer
from support.ledgers.volumes import COMMITTED, LEDGERS, fingerprints, flip_bit, names, plan, silent, with_snapshots

pytestmark = pytest.mark.component

SERVICE = survey([LEDGERS / "damaged/intact/ledger"]).service_key
OLDER_FILE = "ledger_43-115.committed"
TAILS = {
    "signed": lambda _path: None,
    "torn": lambda path: os.truncate(path, path.stat().st_size - 10),
    "damaged": lambda path: flip_bit(path, 200),
    "after a gap": lambda path: shutil.copy(path, path.with_name("ledger_300")),
}


class ReadFiles(Reading):
    """Records the files that are read or received."""

    def __init__(self):
        super().__init__()
        self.names = set()

    def enter(self, file):
        self.names.add(file)


def scrubbed_volume(tmp_path):
    with_snapshots(tmp_path / "winner")
    with_snapshots(volume := tmp_path / "own")
    scrub(volume, volume, ScrubOrder(0, keep_snapshots=3, whole=True), silent)
    return volume


def join(volume, until, receive=no_transfer, reading=None, attempt=1, **other):
    history = {"leastSnapshot": 1, "required": True, "lineage": [0], "service": SERVICE, "joins": SERVICE}
    joiner = plan(2, "Join", attempt=attempt, history={**history, "until": until, **other})
    return stage(volume, joiner, silent, reading, receive)


def linked(volume):
    return {path.name for path in (volume / "gen-2/history").iterdir() if path.stat().st_nlink > 1}


@pytest.mark.parametrize("tail", TAILS)
@pytest.mark.parametrize("was_staged", [False, True])
def test_tail_causes_no_reading_or_copying_of_older_files(tmp_path, monkeypatch, tail, was_staged):
    volume = scrubbed_volume(tmp_path)
    TAILS[tail](volume / "gen-0/ledger/ledger_168")
    if was_staged:
        stage(volume, plan(1, history={"compareMs": 0, "leastSnapshot": 1}), silent)
    before = fingerprints(volume / "gen-0")
    size = sum(path.stat().st_size for path in (tmp_path / "winner/gen-0/ledger").iterdir())
    usage = shutil.disk_usage(volume)._replace(free=size - 1)
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: usage)
    read = ReadFiles()
    assert join(volume, "2.174", VolumeTransfer(tmp_path / "winner"), read, recentSnapshot=167).snapshot == 167
    assert linked(volume) == COMMITTED
    assert OLDER_FILE not in read.names
    assert fingerprints(volume / "gen-0") == before


@pytest.mark.parametrize(("until", "snapshot"), [("2.174", 167), ("2.173", 42), ("2.166", 42)])
def test_own_snapshot_is_used_only_if_the_winner_has_its_digest(tmp_path, until, snapshot):
    assert join(scrubbed_volume(tmp_path), until).snapshot == snapshot


@pytest.mark.parametrize("directory", ["ledger", "history"])
def test_files_beyond_the_winners_end_are_not_kept(tmp_path, directory):
    volume = scrubbed_volume(tmp_path)
    (volume / "gen-0" / directory).mkdir(exist_ok=True)
    for name in COMMITTED:
        (volume / "gen-0/ledger" / name).rename(volume / "gen-0" / directory / name)
    assert join(volume, "2.166", VolumeTransfer(tmp_path / "winner"), leastSnapshot=167).snapshot == 167
    assert linked(volume) == COMMITTED - {"ledger_116-167.committed"}


def test_files_that_may_be_from_another_branch_are_not_used_without_a_sender(tmp_path):
    volume = scrubbed_volume(tmp_path)
    assert join(volume, "1.176", required=False).snapshot is None
    assert not names(volume / "gen-2/history")


@pytest.mark.parametrize("until", ["2.170", "1.170"], ids=["proven", "confirmed by the sender"])
def test_spare_with_a_tail_keeps_its_files_after_the_opening(tmp_path, until):
    volume = scrubbed_volume(tmp_path)
    read = ReadFiles()
    report = join(volume, until, VolumeTransfer(tmp_path / "winner"), read, attempt=None, leastSnapshot=167)
    assert report.snapshot == 167
    assert linked(volume) == COMMITTED
    assert OLDER_FILE not in read.names


def test_volume_that_missed_the_last_election_keeps_the_files_that_a_sender_confirms(tmp_path):
    volume = scrubbed_volume(tmp_path)
    read = ReadFiles()
    assert join(volume, "3.176", VolumeTransfer(tmp_path / "winner"), read).snapshot == 167
    assert linked(volume) == COMMITTED
    assert OLDER_FILE not in read.names


def test_sender_omits_the_files_after_the_snapshot_that_the_joiner_has(tmp_path):
    volume = scrubbed_volume(tmp_path)
    shutil.rmtree(volume / "gen-0/snapshots")
    (tmp_path / "winner/gen-0/snapshots/snapshot_167_174.committed").unlink()
    received = ReadFiles()
    assert join(volume, "2.183", VolumeTransfer(tmp_path / "winner", reading=received)).snapshot == 42
    assert received.names == {"snapshot_42_45.committed", "ledger_168"}
