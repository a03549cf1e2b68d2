"""Tests what a backup and a schedule report when the API server rejects their objects."""

import asyncio
from datetime import timedelta

from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.network_object import to_wire
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from support.domain.given import START, spec
from unit.controller.api_server import Answer, ApiServer
from unit.domain.backups.given import network

OBJECTS = f"/apis/{labels.API_VERSION}/namespaces/default"
BACKUP = f"{OBJECTS}/{labels.BACKUP_PLURAL}/first"
SPEC = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
WEBHOOK_DOWN = Answer(500, {"message": 'Internal error occurred: failed calling webhook "check.example": timeout'})


async def back_up_until(server, check):
    metadata = {"name": "bank", "namespace": "default"}
    wanted = spec().model_dump(mode="json", by_alias=True, exclude_none=True)
    bank = {"metadata": metadata, "spec": wanted, "status": to_wire(network())}
    server.replace(f"{OBJECTS}/{labels.PLURAL}/bank", bank)
    kind = {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND}
    server.replace(BACKUP, {**kind, "metadata": {**metadata, "name": "first"}, "spec": SPEC, "status": {}})
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_backup(server.objects[BACKUP])
    async with asyncio.timeout(10):
        while not check():  # noqa: ASYNC110 - the server has no watches
            await asyncio.sleep(0)
    await backups.close()
    return server.objects[BACKUP]["status"]


async def test_a_backup_reports_the_reason_and_the_advice(wording) -> None:
    message = 'pods "copier" is forbidden: maximum cpu usage per Container is 1, but limit is 2'
    server = ApiServer(refuses={"pods"}, refusal=Answer(403, {"message": message}))
    status = await back_up_until(server, lambda: server.objects[BACKUP]["status"].get("failures"))
    assert status["lastFailure"]["message"] == wording


async def test_a_failing_webhook_is_reported_and_uses_no_attempt() -> None:
    server = ApiServer(refuses={"pods"}, refusal=WEBHOOK_DOWN)
    status = await back_up_until(server, lambda: any(one.get("reason") == "Refused" for one in server.objects.values()))
    assert not status.get("failures")


async def test_a_schedule_reports_a_failing_webhook_and_stays_due() -> None:
    server = ApiServer(refuses={labels.BACKUP_PLURAL}, refusal=WEBHOOK_DOWN)
    path, created = f"{OBJECTS}/{labels.SCHEDULE_PLURAL}/hourly", (START - timedelta(hours=2)).isoformat()
    metadata = {"name": "hourly", "namespace": "default", "uid": "uid", "creationTimestamp": created}
    server.replace(
        path, {"metadata": metadata, "spec": {**SPEC, "schedule": "0 * * * *", "retention": {"keepLast": 1}}}
    )
    await BackupSchedules(Gateway(server), lambda: START).reconcile("default", "hourly", "uid")
    status = server.objects[path]["status"]
    assert "Refused" in {one["reason"] for one in status["conditions"]}
    assert not status.get("lastScheduledAt")
