"""Tests which copies `--from-backup` recovers, and when a recovered copy passes."""

from datetime import UTC, datetime, timedelta

import pytest

from ccf_operator.api.restore_status import RestoreDrillStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.drill.copies import find_copies
from ccf_operator.cli.drill.copy_checks import judge_age, judge_service
from ccf_operator.cli.drill.original import Original, read_original
from ccf_operator.cli.errors import Failure
from ccf_operator.model.identity import key_fingerprint
from support.cli.kubectl_stub import stub
from unit.ccf.ledger.cose_receipt import SERVICE
from unit.cli.drill_cluster import BUCKET, related

NOW = datetime(2026, 1, 10, 15, tzinfo=UTC)
LOCATION = BUCKET | {"prefix": "prod/bank"}
ELSEWHERE = {"s3": {"bucket": "ledgers", "endpoint": "https://offsite.example"}, "prefix": "prod/bank"}
OTHER_KEYS = {"s3": {"bucket": "ledgers", "credentialsSecretRef": {"name": "other"}}}
FROM_BACKUP = {"source": LOCATION}
FROM_ARCHIVE = {"source": LOCATION, "archive": {}}
FROM_SNAPSHOT = {"source": {"volumeSnapshot": {"name": "disk"}}}

BACKUP = related("CCFBackup", txID="2.90", completedAt="2026-01-02T00:00:00Z", serviceKey="a", firstServiceKey="a")
SNAPSHOT = related("CCFBackup", {"volumeSnapshot": {}}, "disk", txID="2.95", completedAt="2026-01-03T00:00:00Z")
ARCHIVE = related("CCFArchive", txID="2.100")


def schedule(times="0 2 * * *", destination=BUCKET, suspend=False):
    return related("CCFBackupSchedule", destination, spec={"schedule": times, "suspend": suspend})


def restores(original, skip_archive=False):
    return [copy.restore for copy in find_copies(original, skip_archive=skip_archive)[0]]


def judged(judge, objects, status, **found):
    original = Original("bank", "prod", {}, objects, status=status and NetworkStatus(**status), read_at=NOW)
    [copy], _ = find_copies(original, skip_archive=False)
    return judge(original, copy, RestoreDrillStatus.model_validate(found)).result


@pytest.mark.parametrize(
    ("objects", "skip_archive", "expected"),
    [
        ([BACKUP, ARCHIVE], False, [FROM_ARCHIVE, FROM_BACKUP]),
        ([BACKUP, ARCHIVE], True, [FROM_BACKUP]),
        ([BACKUP, related("CCFArchive", txID="2.9")], False, [FROM_BACKUP, FROM_ARCHIVE]),
        ([SNAPSHOT, BACKUP], False, [FROM_SNAPSHOT, FROM_BACKUP]),
        ([SNAPSHOT, schedule()], False, [FROM_SNAPSHOT, FROM_BACKUP]),
        ([BACKUP, schedule(), schedule(destination=OTHER_KEYS)], False, [FROM_BACKUP]),
        ([BACKUP, schedule(destination=ELSEWHERE)], False, [FROM_BACKUP, {"source": ELSEWHERE}]),
    ],
)
def test_each_location_is_read_once_starting_with_the_furthest(objects, skip_archive, expected):
    assert restores(Original("bank", "prod", {}, objects), skip_archive) == expected


def test_a_location_that_its_schedule_has_left_is_only_listed():
    old = related("CCFBackup", ELSEWHERE, spec={"schedule": {}}, completedAt="2025-01-01T00:00:00Z")
    original = Original("bank", "prod", {}, [old, BACKUP, schedule()])
    assert restores(original) == [FROM_BACKUP]
    assert "no schedule writes" in find_copies(original, skip_archive=False)[1][0]


@pytest.mark.parametrize(
    ("status", "unused", "is_tested"),
    [
        pytest.param({"service": {"publicKey": "a"}}, schedule(), True, id="overdue"),
        pytest.param({"service": {"publicKey": "a"}}, schedule("@monthly"), False, id="not due yet"),
        pytest.param({"archive": {"role": "Standby"}}, schedule(), False, id="standby"),
        pytest.param(None, schedule("@monthly"), True, id="bucket of a lost cluster"),
        pytest.param(None, schedule(destination={"volumeSnapshot": {}}), False, id="snapshots of a lost cluster"),
    ],
)
def test_a_schedule_without_a_backup_is_either_tested_or_listed(status, unused, is_tested):
    original = Original("bank", "prod", {}, [ARCHIVE, unused], status=status and NetworkStatus(**status), read_at=NOW)
    copies, untested = find_copies(original, skip_archive=False)
    assert (len(copies), len(untested)) == ((2, 0) if is_tested else (1, 1))


def test_of_two_backups_with_the_same_end_the_later_one_comes_first():
    later = related("CCFBackup", txID="2.95", completedAt="2026-01-04T00:00:00Z")
    objects = [schedule(destination={"volumeSnapshot": {}}), SNAPSHOT, later]
    assert restores(Original("bank", "prod", {}, objects)) == [FROM_BACKUP, FROM_SNAPSHOT]


def test_a_schedule_does_not_hide_the_source_of_a_planned_restore():
    assert {"source": ELSEWHERE} in restores(Original("bank", "prod", {"restore": {"source": ELSEWHERE}}, [schedule()]))


def test_an_archive_does_not_vouch_for_itself():
    assert judged(judge_service, [related("CCFArchive", serviceKey="a")], None, serviceKey="a") == "skipped"


def test_a_manifest_that_restores_an_archive_is_tested_with_that_archive():
    spec = {"restore": {"source": BUCKET, "archive": {}, "ifEmpty": "Create"}}
    assert restores(Original("bank", "prod", spec)) == [FROM_ARCHIVE]


@pytest.mark.parametrize("raw", [related("CCFBackup"), schedule(destination={"volumeSnapshot": {}})])
def test_a_backup_that_does_not_exist_yet_is_not_restored(raw):
    with pytest.raises(Failure, match="has no backup"):
        restores(Original("bank", "prod", {}, [raw]))


async def test_an_applied_manifest_keeps_the_progress_of_its_archive(tmp_path, monkeypatch):
    cluster = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", cluster.program)
    cluster.put("CCFBackup", BACKUP)
    cluster.put("CCFArchive", ARCHIVE)
    network = {"metadata": {"name": "bank", "namespace": "prod"}, "spec": {}}
    assert restores(await read_original(Kubectl(), network, [related("CCFArchive")]))[0] == FROM_ARCHIVE


def recovered(times):
    keys = {"publicKey": "z", "firstPublicKey": "a", "previousCertificate": SERVICE}
    return {"service": keys | {"recoveryCount": times, "createTxID": "9.101"}}


@pytest.mark.parametrize(
    ("status", "key", "first_key", "end", "result"),
    [
        pytest.param({"service": {"publicKey": "a"}}, "a", "a", "2.90", "pass", id="this service"),
        pytest.param({"service": {"publicKey": "z"}}, "a", "a", "2.90", "failure", id="network was recreated"),
        pytest.param({"service": {"publicKey": "a"}}, "b", "a", "4.90", "failure", id="restored clone"),
        pytest.param(recovered(2), key_fingerprint(SERVICE), "a", "4.100", "pass", id="before the last recovery"),
        pytest.param(recovered(2), key_fingerprint(SERVICE), "a", "4.101", "failure", id="dropped transactions"),
        pytest.param(recovered(2), "b", "a", "4.90", "failure", id="not one of the predecessors"),
        pytest.param(recovered(3), "b", "a", "4.90", "skipped", id="possibly a predecessor"),
        pytest.param(recovered(3), "b", "b", "4.90", "failure", id="another ledger"),
        pytest.param(recovered(2), None, None, "2.90", "skipped", id="older operator"),
        pytest.param(None, "a", "a", "2.90", "pass", id="gone, and as recorded"),
        pytest.param(None, "b", "b", "2.90", "failure", id="gone, and another ledger"),
        pytest.param(None, "b", "a", "4.95", "skipped", id="gone, and not recorded"),
    ],
)
def test_a_copy_must_hold_this_service(status, key, first_key, end, result):
    assert judged(judge_service, [BACKUP], status, serviceKey=key, firstServiceKey=first_key, txID=end) == result


def committed(hours_ago=0, phase="Running"):
    mark = {"txID": "2.200", "service": "a", "seenAt": NOW - timedelta(hours=hours_ago)}
    return {"phase": phase, "service": {"publicKey": "a"}, "highWaterMark": mark}


@pytest.mark.parametrize(
    ("objects", "status", "end", "hours_old", "result"),
    [
        pytest.param([schedule()], committed(), "2.100", 13, "pass", id="last night"),
        pytest.param([schedule()], committed(), "2.100", 37, "failure", id="missed a night"),
        pytest.param([schedule("0 14 * * *")], committed(), "2.100", 25, "pass", id="next one may be running"),
        pytest.param([schedule(), schedule("@hourly")], committed(), "2.100", 13, "failure", id="two schedules"),
        pytest.param([schedule(suspend=True)], committed(), "2.100", 37, "failure", id="suspended"),
        pytest.param([schedule(), schedule("@hourly", suspend=True)], committed(), "2.100", 13, "pass", id="replaced"),
        pytest.param([schedule("99 2 * * *")], committed(), "2.100", 1, "failure", id="invalid schedule"),
        pytest.param([schedule()], committed(99), "2.200", 61, "pass", id="idle"),
        pytest.param([schedule()], committed(50), "2.100", 61, "failure", id="idle after more writes"),
        pytest.param([schedule()], committed(50, "Blocked"), "2.100", 61, "skipped", id="blocked since then"),
        pytest.param([schedule()], committed(2, "Blocked"), "2.100", 61, "failure", id="blocked much later"),
        pytest.param([schedule()], None, "2.100", 61, "skipped", id="gone"),
        pytest.param([BACKUP], committed(), "2.90", 61, "skipped", id="manual backup"),
        pytest.param([BACKUP], None, "2.80", 1, "failure", id="newest backup was deleted"),
        pytest.param([ARCHIVE], committed(), "2.200", 0, "pass", id="archive"),
        pytest.param([ARCHIVE], committed(), "2.199", 0, "failure", id="archive grows too slowly"),
        pytest.param([ARCHIVE], committed(5, "Blocked"), "2.199", 5, "pass", id="archive ended with the service"),
        pytest.param([ARCHIVE], committed(5, "Blocked"), "2.199", 6, "failure", id="archive ended earlier"),
    ],
)
def test_a_copy_may_lack_only_what_its_schedule_or_interval_explains(objects, status, end, hours_old, result):
    backup = {"createdAt": NOW - timedelta(hours=hours_old)}
    assert judged(judge_age, objects, status, txID=end, backup=backup) == result


def test_a_volume_snapshot_has_the_age_of_its_backup_object():
    objects = [SNAPSHOT, schedule(destination={"volumeSnapshot": {}})]
    assert judged(judge_age, objects, committed(), txID="2.95") == "failure"
