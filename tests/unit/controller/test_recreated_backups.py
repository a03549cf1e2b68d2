"""Tests what the backup controller does for a cluster restore, before and after it happens."""

import asyncio
import json
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.network_object import to_wire
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels
from ccf_operator.render.backup_pods import scheduled_backup
from support.domain.given import START, spec
from unit.controller.api_server import ApiServer
from unit.domain.backups.given import network

OBJECTS = f"/apis/{labels.API_VERSION}/namespaces/default"
SPEC = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
COMPLETE = {"type": "Complete", "status": "True", "reason": "Copied", "lastTransitionTime": START.isoformat()}
DONE = {"conditions": [COMPLETE], "completedAt": START.isoformat()}


def add_backup(server: ApiServer, name: str, status: Raw, **metadata: Any) -> str:
    path = f"{OBJECTS}/{labels.BACKUP_PLURAL}/{name}"
    known = {"name": name, "namespace": "default", "uid": name, **metadata}
    server.replace(
        path, {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND, "metadata": known, "spec": SPEC}
    )
    server.objects[path]["status"] = status
    return path


def pods(server: ApiServer) -> list[Raw]:
    return [one for path, one in server.objects.items() if "/pods/" in path]


async def until(check: Callable[[], object]) -> None:
    async with asyncio.timeout(10):
        while not check():  # noqa: ASYNC110 - the server has no watches
            await asyncio.sleep(0)


async def test_a_backup_of_the_previous_release_is_annotated() -> None:
    server = ApiServer()
    path = add_backup(server, "first", {**DONE, "attempts": 1})
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_backup(server.objects[path])
    await until(lambda: not backups._tasks)
    assert server.objects[path]["metadata"]["annotations"] == {labels.STARTED_AS: "first"}
    await backups.close()


async def test_a_catch_up_backup_is_not_taken_for_a_recreated_one() -> None:
    server, name = ApiServer(), "nightly-20200301-0200"
    schedule = CCFBackupScheduleSpec.model_validate({**SPEC, "schedule": "0 2 * * *", "retention": {"keepLast": 1}})
    manifest = scheduled_backup("default", "nightly", schedule, name)
    server.replace(path := f"{OBJECTS}/{labels.BACKUP_PLURAL}/{name}", manifest)
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_backup(server.objects[path])
    await until(lambda: server.objects[path]["metadata"]["annotations"][labels.STARTED_AS] == name)
    await backups.close()
    assert CCFBackupStatus.model_validate(server.objects[path]["status"]).adoption is None


async def test_without_a_network_the_finder_pod_belongs_to_the_backup() -> None:
    server = ApiServer()
    path = add_backup(server, "first", {}, annotations={labels.STARTED_AS: "first"})
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    backups.on_backup(server.objects[path])
    await until(lambda: pods(server))
    await backups.close()
    [pod] = pods(server)
    [owner], [container] = pod["metadata"]["ownerReferences"], pod["spec"]["containers"]
    assert (owner["kind"], owner["uid"]) == (labels.BACKUP_KIND, "first")
    assert json.loads(container["args"][2])["location"]["prefix"] == "default/bank"
    assert [mount["readOnly"] for mount in container["volumeMounts"]] == [True]


async def test_adopted_backups_are_verified_one_after_the_other(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ccf_operator.controller.backups.EVERY_SECONDS", 0.01)
    server = ApiServer()
    metadata = {"name": "bank", "namespace": "default"}
    wanted = spec().model_dump(mode="json", by_alias=True, exclude_none=True)
    server.replace(
        f"{OBJECTS}/{labels.PLURAL}/bank", {"metadata": metadata, "spec": wanted, "status": to_wire(network())}
    )
    backups = Backups(Gateway(server), "operator:1", lambda: START)
    for name in ("first", "second"):
        backups.on_backup(
            server.objects[add_backup(server, name, {**DONE, "adoption": {"adoptedAt": START.isoformat()}})]
        )
    await until(lambda: backups._postponed and pods(server))
    [first] = pods(server)
    first["status"] = {"phase": "Failed"}
    await until(lambda: any(one["metadata"]["name"] != first["metadata"]["name"] for one in pods(server)))
    await backups.close()
    assert len(pods(server)) == 1
