"""The backup controller finishes the work that it finds in the API server, even if another operator started it."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest

from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.metrics import Metrics
from ccf_operator.domain.presentation.measurements import Sample
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels
from support.domain.given import START
from unit.controller.api_server import ApiServer

NAMESPACE = "/namespaces/default"
BACKUP = f"/apis/{labels.API_VERSION}{NAMESPACE}/{labels.BACKUP_PLURAL}/first"
POD = f"/api/v1{NAMESPACE}/pods/backup-1"
DONE = {"conditions": [{"type": "Complete", "status": "True", "reason": "Copied", "message": ""}]}


@pytest.fixture
def server() -> ApiServer:
    """An API server with the copier pod of the backup whose UID is `made`."""
    api = ApiServer()
    marks = {
        "labels": {labels.MANAGED_BY: labels.FIELD_MANAGER, labels.BACKUP_UID: "made"},
        "annotations": {labels.BACKUP: "first"},
    }
    api.replace(POD, {"metadata": {"name": "backup-1", "namespace": "default", **marks}})
    return api


def backup(uid: str, status: dict[str, Any]) -> Raw:
    for condition in status.get("conditions", []):
        condition["lastTransitionTime"] = START.isoformat()
    spec = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
    return {"metadata": {"name": "first", "namespace": "default", "uid": uid}, "spec": spec, "status": status}


async def wait_until_idle(backups: Backups) -> None:
    async with asyncio.timeout(10):
        while backups._tasks:  # noqa: ASYNC110 - a worker does not report that it has finished
            await asyncio.sleep(0)


@pytest.mark.parametrize("uid", [None, "made", "of another that took its name"])
async def test_backup_pod_left_by_a_previous_operator_is_deleted(server: ApiServer, uid: str | None) -> None:
    """The backup finished or was deleted while no operator was running."""
    if uid is not None:
        server.replace(BACKUP, backup(uid, DONE))
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_pod(server.objects[POD])
    await wait_until_idle(backups)
    assert POD not in server.objects


async def test_status_is_not_written_while_the_crd_would_drop_fields(
    server: ApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ccf_operator.controller.backups.EVERY_SECONDS", 0.01)
    problems = ["it lacks .status.attempts"] * 5
    server.replace(BACKUP, backup("made", {}))
    backups = Backups(
        Gateway(server), "operator:1", lambda: START, withheld=lambda: problems.pop() if problems else None
    )
    backups.on_backup(server.objects[BACKUP])
    async with asyncio.timeout(10):
        while not server.objects[BACKUP]["status"]:  # noqa: ASYNC110 - the server has no watches
            await asyncio.sleep(0)
    assert problems == []
    await backups.close()


async def test_schedule_creates_a_backup_with_its_retention_policy(server: ApiServer) -> None:
    place = f"/apis/{labels.API_VERSION}{NAMESPACE}/{labels.SCHEDULE_PLURAL}/hourly"
    spec = {
        "network": "bank",
        "schedule": "0 * * * *",
        "destination": {"persistentVolumeClaim": {"claimName": "kept"}},
        "retention": {"keepLast": 24, "keepDaily": 14},
    }
    created = (START - timedelta(hours=2)).isoformat()
    metadata = {"name": "hourly", "namespace": "default", "uid": "uid", "creationTimestamp": created}
    server.replace(place, {"metadata": metadata, "spec": spec})
    schedules = BackupSchedules(Gateway(server), lambda: START)
    assert await schedules.reconcile("default", "hourly", "uid") is not None
    [made] = [one for path, one in server.objects.items() if f"/{labels.BACKUP_PLURAL}/" in path]
    assert made["metadata"]["name"].startswith("hourly-")
    assert made["spec"]["schedule"] == {"name": "hourly", "keepLast": 24, "keepDaily": 14}
    assert server.objects[place]["status"]["lastScheduledAt"]
    assert await schedules.reconcile("default", "hourly", "another") is None


async def test_metrics_report_the_newest_verified_backup_of_a_network(server: ApiServer) -> None:
    metrics = Metrics()
    backups = Backups(Gateway(server), "operator:1", lambda: START, metrics)
    for hours, tx_id in ((1, "2.20"), (2, "2.10")):  # The TxID sets the order, not the time.
        completed = (START + timedelta(hours=hours)).isoformat()
        conditions = [{"type": kind, "status": "True", "reason": "Whole"} for kind in ("Complete", "Verified")]
        status = {"conditions": conditions, "txID": tx_id, "completedAt": completed, "firstServiceKey": "first"}
        backups.on_backup(backup(tx_id, status))
    where = {"namespace": "default", "network": "bank"}
    metrics.network_measured("uid", "default", "bank", [], "first")
    assert metrics.registry.get_sample_value("ccf_backup_verified_seqno", where) == 20
    metrics.network_gone("uid")
    assert metrics.registry.get_sample_value("ccf_backup_verified_seqno", where) is None
    metrics.network_measured("uid", "default", "bank", [], "first")
    metrics.backup_gone("2.20")
    assert metrics.registry.get_sample_value("ccf_backup_verified_seqno", where) == 10
    metrics.network_measured("uid", "default", "bank", [], "of a network created anew")
    assert metrics.registry.get_sample_value("ccf_backup_verified_timestamp_seconds", where) is None
    metrics.network_measured("uid", "default", "bank", [Sample("ccf_network_committed_seqno", 25)], "first")
    assert metrics.registry.get_sample_value("ccf_backup_lag_transactions", where) == 15
    conditions[-1] |= {"status": "False", "reason": "Damaged"}
    backups.on_backup(backup("2.10", status))
    assert metrics.registry.get_sample_value("ccf_backup_verified_seqno", where) is None


async def test_backup_is_reconciled_again_when_its_verification_is_due(server: ApiServer) -> None:
    due = START + timedelta(days=7)
    now = due - timedelta(milliseconds=10)
    server.replace(BACKUP, backup("made", {**DONE, "completedAt": START.isoformat()}))
    backups = Backups(Gateway(server), "operator:1", lambda: now)
    backups.on_backup(server.objects[BACKUP])
    now = due
    async with asyncio.timeout(10):
        while "verification" not in server.objects[BACKUP]["status"]:  # noqa: ASYNC110 - the server has no watches
            await asyncio.sleep(0)
    assert server.objects[BACKUP]["status"]["verification"]["attempts"] == 1
    await backups.close()


@pytest.mark.parametrize(("value", "reason", "added"), [("True", "Copied", []), ("False", "Failed", ["Stalled"])])
async def test_finished_backup_of_a_released_operator_gets_its_health(
    server: ApiServer, value: str, reason: str, added: list[str]
) -> None:
    raw = backup("made", {"conditions": [{"type": "Complete", "status": value, "reason": reason}]})
    raw["metadata"]["generation"] = 1
    server.replace(BACKUP, raw)
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_backup(server.objects[BACKUP])
    await wait_until_idle(backups)
    assert [one["type"] for one in server.objects[BACKUP]["status"]["conditions"]] == ["Complete", *added]
    assert server.objects[BACKUP]["status"]["observedGeneration"] == 1
    backups.on_backup(server.objects[BACKUP])
    assert not backups._tasks
