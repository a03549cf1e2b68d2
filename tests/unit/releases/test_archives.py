"""Today's code reads and continues the archive and the standby's volume of each release."""

import shutil
from dataclasses import replace

import pytest

from ccf_operator.backup.archive.records import Claim
from ccf_operator.backup.archive.restoring import restore_archive
from support.backups.copies import wanted
from support.backups.followed_archive import EAST, FollowedArchive, entries_of
from support.ledgers.volumes import silent
from support.releases.released import FIXTURES, lost, read, releases_with

pytestmark = pytest.mark.parametrize("release", releases_with("archive"))


@pytest.fixture
def recorded(release):
    return read(release, "archive.json")


@pytest.fixture
def archive(release, recorded, tmp_path):
    followed = FollowedArchive(tmp_path)
    shutil.copytree(FIXTURES / release / "archive", tmp_path, symlinks=True, dirs_exist_ok=True)
    for directory in recorded["emptyDirectories"]:
        (tmp_path / directory).mkdir(parents=True, exist_ok=True)
    return followed


def test_head_loses_no_value(archive, recorded):
    assert list(lost(recorded["head"], archive.log.refresh_head().model_dump(mode="json", by_alias=True))) == []


def test_restore_returns_every_entry(archive, recorded, tmp_path):
    volume = tmp_path / "restored"
    volume.mkdir()
    report = restore_archive(volume, replace(wanted(), archive=True), archive.store, silent)
    assert str(report.annotation.high_water_mark) == recorded["head"]["txId"]
    assert entries_of(volume) == entries_of(archive.source)


def test_standby_keeps_its_copy_and_finishes_its_promotion(archive, recorded):
    follower = archive.follower()
    hidden = (archive.bucket / "archive").rename(archive.bucket / "hidden")
    assert str(follower.step().tx_id) == recorded["standbyTxId"] != recorded["head"]["txId"]
    hidden.rename(archive.bucket / "archive")
    report = follower.step()
    assert (report.result, report.problem, archive.fetched) == ("Done", None, [])
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_failover_continues_the_log(archive, recorded):
    archive.log.settle(EAST, Claim(fenced_epoch=recorded["head"]["ownership"]["epoch"]))
    head = archive.log.refresh_head()
    assert (head.number, head.ownership.owner) == (recorded["head"]["number"] + 1, EAST.site)
