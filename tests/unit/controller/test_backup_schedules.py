"""The metrics of schedules, and the failures that only the controller can see."""

from datetime import timedelta

import pytest

from ccf_operator.api.backup import SnapshotSource
from ccf_operator.controller.backup_schedules import NETWORK_WAIT, BackupSchedules
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import to_wire
from ccf_operator.domain.backups.schedule_metrics import DEADLINE, FAILING, SCHEDULE_METRICS
from ccf_operator.kube.errors import Forbidden, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from support.domain.backups.given_schedule import COPY, NOON, backup, failed, hour, name_at
from unit.controller.api_server import ApiServer

OBJECTS = f"/apis/{labels.API_VERSION}/namespaces/default"
SCHEDULE = f"{OBJECTS}/{labels.SCHEDULE_PLURAL}/hourly"
NETWORK = f"{OBJECTS}/{labels.PLURAL}/bank"
LABELS = {"namespace": "default", "network": "bank", "schedule": "hourly"}


def schedule(uid="uid", **spec):
    metadata = {"name": "hourly", "namespace": "default", "uid": uid, "creationTimestamp": NOON.isoformat()}
    return {"metadata": metadata, "spec": {**COPY, "schedule": "@hourly", "retention": {"keepLast": 1}, **spec}}


def series(schedules):
    found = {name: schedules.metrics.registry.get_sample_value(name, LABELS) for name in SCHEDULE_METRICS}
    return {name: value for name, value in found.items() if value is not None}


def store(server, *backups):
    """Store the backups as a cluster restore tool might, with creation times in the reverse order."""
    for number, one in enumerate(backups):
        created = (NOON - timedelta(seconds=number)).isoformat()
        metadata = {"name": one.name, "namespace": "default", "uid": one.uid, "creationTimestamp": created}
        spec = one.spec.model_dump(mode="json", by_alias=True, exclude_none=True)
        raw = {"metadata": metadata, "spec": spec, "status": to_wire(one.status)}
        server.replace(f"{OBJECTS}/{labels.BACKUP_PLURAL}/{one.name}", raw)


@pytest.fixture
def server():
    server = ApiServer()
    server.replace(SCHEDULE, schedule())
    server.replace(NETWORK, {"metadata": {"name": "bank"}})
    return server


@pytest.fixture
async def schedules(server):
    running = BackupSchedules(Gateway(server), lambda: NOON, Metrics())
    yield running
    await running.close()


async def test_a_schedule_has_metrics_before_its_first_reconcile_and_until_it_is_deleted(schedules):
    schedules.on_schedule(schedule())
    assert series(schedules) == {**dict.fromkeys(SCHEDULE_METRICS, 0), DEADLINE: hour(13.5).timestamp()}
    schedules.schedule_gone(schedule())
    assert series(schedules) == {}


async def test_a_missed_deletion_removes_the_metrics_but_not_those_of_a_successor(server, schedules):
    schedules.on_schedule(schedule("earlier"))
    schedules.on_schedule(schedule())
    assert await schedules.reconcile("default", "hourly", "earlier") is None
    assert series(schedules)
    del server.objects[SCHEDULE]
    assert await schedules.reconcile("default", "hourly", "uid") is None
    assert series(schedules) == {}


async def test_only_the_leader_reports_schedules(schedules):
    with schedules.metrics.leading():
        schedules.on_schedule(schedule())
        assert series(schedules)
    assert series(schedules) == {}


async def test_a_schedule_that_cannot_be_parsed_is_failing(schedules):
    schedules.on_schedule(schedule(fieldOfANewerRelease=True))
    assert series(schedules)[FAILING] == 1


async def test_a_missing_network_is_reported_before_a_backup_is_due_and_after_a_restart(server, schedules):
    del server.objects[NETWORK]
    await schedules.reconcile("default", "hourly", "uid")
    assert server.objects[SCHEDULE]["status"]["lastFailure"]["reason"] == "NoNetwork"
    restarted = BackupSchedules(Gateway(server), lambda: NOON, Metrics())
    restarted.on_schedule(server.objects[SCHEDULE])
    assert series(restarted)[FAILING] == 1
    await restarted.close()


def snapshots(*hours):
    source = SnapshotSource(network_uid="a", volume="v", generation=0, requested_at=NOON)
    return [backup(at, snapshot_source=source) for at in hours]


async def test_creation_times_do_not_decide_what_is_deleted(server, schedules):
    store(server, *map(failed, range(1, 5)), *snapshots(10, 11))
    await schedules.reconcile("default", "hourly", "uid")
    assert stored_backups(server) == [name_at(at) for at in (2, 3, 4, 11)]
    assert server.objects[SCHEDULE]["status"]["verified"]["name"] == name_at(11)


@pytest.mark.parametrize(("error", "reason"), [(Forbidden, "RetentionRefused"), (Unavailable, "RetentionFailed")])
async def test_a_snapshot_that_cannot_be_deleted_is_a_failure(server, schedules, monkeypatch, error, reason):
    async def refuse(*_):
        raise error("refused")

    store(server, *snapshots(10, 11))
    with monkeypatch.context() as patched:
        patched.setattr(schedules, "_delete", refuse)
        await schedules.reconcile("default", "hourly", "uid")
    status = server.objects[SCHEDULE]["status"]
    assert (status["lastFailure"]["reason"], status["lastFailure"]["backup"]) == (reason, name_at(10))
    await schedules.reconcile("default", "hourly", "uid")
    schedules.on_schedule(server.objects[SCHEDULE])
    assert series(schedules)[FAILING] == 0


@pytest.mark.parametrize(
    ("phase", "last"), [("AwaitingOpen", "Overdue"), ("Running", "Reconciling"), (0, "Reconciling")]
)
async def test_overdue_schedule_is_healthy_only_while_its_network_waits_to_open(server, schedules, phase, last):
    schedules.clock = lambda: hour(14)
    del server.objects[NETWORK]
    assert await schedules.reconcile("default", "hourly", "uid") == NETWORK_WAIT
    server.replace(NETWORK, {"metadata": {"name": "bank"}, "status": {"phase": phase}})
    assert await schedules.reconcile("default", "hourly", "uid") > NETWORK_WAIT
    assert server.objects[SCHEDULE]["status"]["conditions"][-1]["type"] == last


def stored_backups(server):
    return [path.rpartition("/")[2] for path in server.objects if f"/{labels.BACKUP_PLURAL}/" in path]


def store_volume_snapshot(server, name, backup_uid):
    path = f"/apis/{labels.VOLUME_SNAPSHOT_API_VERSION}/namespaces/default/volumesnapshots/{name}"
    server.replace(path, {"metadata": {"name": name, "uid": "snapshot", "labels": {labels.BACKUP_UID: backup_uid}}})
    return path


@pytest.mark.parametrize(("backup_uid", "is_kept"), [(name_at(10), False), ("another backup", True)])
async def test_an_expired_backup_deletes_only_its_own_volume_snapshot(server, schedules, backup_uid, is_kept):
    store(server, *snapshots(10, 11))
    path = store_volume_snapshot(server, name_at(10), backup_uid)
    await schedules.reconcile("default", "hourly", "uid")
    assert (stored_backups(server), path in server.objects) == ([name_at(11)], is_kept)


async def test_other_backups_are_deleted_without_permission_for_volume_snapshots(server, schedules, monkeypatch):
    async def refuse(*_):
        raise Forbidden("refused")

    store(server, *snapshots(0, 11), *map(failed, range(1, 5)))
    monkeypatch.setattr(Gateway, "get_volume_snapshot", refuse)
    await schedules.reconcile("default", "hourly", "uid")
    assert stored_backups(server) == [name_at(at) for at in (0, 11, 2, 3, 4)]


@pytest.mark.parametrize("why", ["the CRD is withheld", "the schedule is being deleted", "another schedule made them"])
async def test_expired_backups_are_kept_by_a_schedule_that_is_not_in_charge(server, schedules, why):
    store(server, *snapshots(10, 11))
    if why == "the CRD is withheld":
        schedules.withheld = lambda: "The CRD is outdated."
    elif why == "the schedule is being deleted":
        server.objects[SCHEDULE]["metadata"]["deletionTimestamp"] = NOON.isoformat()
    else:
        server.objects[f"{OBJECTS}/{labels.BACKUP_PLURAL}/{name_at(10)}"]["spec"]["schedule"]["name"] = "daily"
    await schedules.reconcile("default", "hourly", "uid")
    assert stored_backups(server) == [name_at(10), name_at(11)]
