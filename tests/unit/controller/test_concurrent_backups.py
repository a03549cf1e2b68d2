"""Tests that an operator with an outdated view of a backup or a schedule does not overwrite another operator's work."""

from datetime import timedelta
from typing import Any

import pytest

from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.network_object import to_wire
from ccf_operator.kube.errors import Conflict
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels
from support.domain.given import START, spec
from unit.controller.api_server import Answer, ApiServer
from unit.domain.backups.given import network

OBJECTS = f"/apis/{labels.API_VERSION}/namespaces/default"
BACKUP, SCHEDULE = f"{OBJECTS}/{labels.BACKUP_PLURAL}/first", f"{OBJECTS}/{labels.SCHEDULE_PLURAL}/first"
SPEC = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
NEWER = {"writtenBy": "the other operator"}


class OvertakenServer(ApiServer):
    """Another operator writes each status immediately before this operator does."""

    async def call_api(self, method: str, path: str, body: Any, selector: str, accept: str, **_: object) -> Answer:
        if path.endswith("/status"):
            place = path.removesuffix("/status")
            self.replace(place, {**self.objects[place], "status": NEWER})
        return await super().call_api(method, path, body, selector, accept)


def add(server: ApiServer, path: str, kind: str, wanted: Raw, **rest: Raw) -> None:
    created = (START - timedelta(hours=2)).isoformat()
    metadata = {"name": path.rpartition("/")[2], "namespace": "default", "uid": kind, "creationTimestamp": created}
    server.replace(path, {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": metadata, "spec": wanted, **rest})


async def reconcile_new_backup(server: ApiServer) -> None:
    wanted = spec().model_dump(mode="json", by_alias=True, exclude_none=True)
    add(server, f"{OBJECTS}/{labels.PLURAL}/bank", labels.KIND, wanted, status=to_wire(network()))
    add(server, BACKUP, labels.BACKUP_KIND, SPEC)
    await Backups(Gateway(server), "operator:1", lambda: START)._reconcile("default", "first", labels.BACKUP_KIND)


@pytest.fixture(autouse=True)
def no_ccf_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ccf_operator.controller.backups.primary_of", lambda _network: None)


async def test_an_outdated_backup_plan_is_discarded() -> None:
    server = OvertakenServer()
    with pytest.raises(Conflict):
        await reconcile_new_backup(server)
    assert server.objects[BACKUP]["status"] == NEWER
    assert not [path for path in server.objects if "/pods/" in path]


async def test_a_rejected_pod_is_recorded_after_the_reconcile_has_already_written_the_backup() -> None:
    server = ApiServer(refuses={"pods"})
    await reconcile_new_backup(server)
    assert labels.STARTED_AS in server.objects[BACKUP]["metadata"]["annotations"]
    assert server.objects[BACKUP]["status"]["failures"] == 1


async def test_an_outdated_schedule_status_is_discarded() -> None:
    server = OvertakenServer()
    add(server, SCHEDULE, labels.SCHEDULE_KIND, {**SPEC, "schedule": "0 * * * *", "retention": {"keepLast": 1}})
    assert await BackupSchedules(Gateway(server), lambda: START).reconcile("default", "first", labels.SCHEDULE_KIND)
    assert server.objects[SCHEDULE]["status"] == NEWER
