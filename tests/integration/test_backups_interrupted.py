"""Tests node failures and recoveries during a backup to a real S3 server."""

import asyncio
import threading
from base64 import b64encode
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.opening import open_store
from ccf_operator.contract.backup_order import Location
from ccf_operator.model import labels
from integration.backups import CHUNKS_OF_10
from integration.bucket import BUCKET, KEYS, serving_bucket
from integration.faulty_store import Broken, FaultyStore, faulty
from integration.objects import until
from integration.world.api import Raw
from integration.world.world import NETWORK, World


@pytest.fixture
def store(tmp_path: Path) -> Iterator[FaultyStore]:
    with serving_bucket(tmp_path / "s3") as endpoint, faulty(endpoint) as between:
        yield between


class UploadGate:
    """Blocks file uploads until the test releases them or breaks their connections."""

    def __init__(self) -> None:
        self._reached, self._decided = threading.Event(), threading.Event()
        self._breaks = False

    def __call__(self, method: str, path: str) -> None:
        if method == "PUT" and "/files/" in path:
            self._reached.set()
            self._decided.wait()
            if self._breaks:
                raise Broken

    async def reached(self) -> None:
        """Wait until an upload is blocked."""
        assert await asyncio.to_thread(self._reached.wait, 60)

    def release(self) -> None:
        """Let the blocked upload and all later uploads continue."""
        self._decided.set()

    def disconnect(self) -> None:
        """Break the connections of the blocked upload and all later uploads."""
        self._breaks = True
        self._decided.set()


class Backups:
    """Creates and reads the network's backups in the bucket."""

    def __init__(self, world: World, store: FaultyStore) -> None:
        self._world, self._endpoint = world, store.endpoint
        self._objects = f"/apis/{labels.API_VERSION}/namespaces/{world.namespace}"

    @property
    def spec(self) -> dict[str, Any]:
        """The backup spec, with the network and the destination."""
        bucket = {"bucket": BUCKET, "endpoint": self._endpoint, "credentialsSecretRef": {"name": "keys"}}
        return {"network": NETWORK, "destination": {"s3": bucket}, "progressDeadline": "20s"}

    async def create(self, kind: str, plural: str, name: str, spec: dict[str, Any]) -> None:
        """Create an object."""
        manifest = {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}
        await self._world.api.ask("POST", f"{self._objects}/{plural}", manifest)

    async def schedule(self, minutes_ago: int, verified: str | None = None) -> None:
        """Wait until the schedule `regular` reports the backup `verified`, then give it a missed daily run."""
        path = f"{self._objects}/{labels.SCHEDULE_PLURAL}/regular"

        async def is_idle() -> bool:
            status = (await self._world.api.get(path)).get("status") or {}
            return bool(status.get("conditions")) and (status.get("verified") or {}).get("name") == verified

        await until("the schedule to be at rest", is_idle)
        # An hourly schedule could become due during the test, and create another backup.
        at = f"{datetime.now(UTC) - timedelta(minutes=minutes_ago):%M %H} * * *"
        await self._world.api.patch(f"{path}/status", {"status": {"lastScheduledAt": "2020-01-01T00:00:00Z"}})
        await self._world.api.patch(path, {"spec": {"schedule": at, "suspend": False}})

    async def all(self) -> list[Raw]:
        """Return the CCFBackups, oldest first."""
        listed = (await self._world.api.get(f"{self._objects}/{labels.BACKUP_PLURAL}"))["items"]
        return sorted(listed, key=lambda one: str(one["metadata"]["creationTimestamp"]))

    async def until_condition(self, kind: str, status: str, reason: str, after: str | None = None) -> Raw:
        """Wait until the newest backup has this condition, and return it. Ignore the earlier backup named `after`."""

        async def probe() -> Raw | None:
            found = [one for one in await self.all() if one["metadata"]["name"] != after]
            conditions = (found[-1].get("status") or {}).get("conditions") or [] if found else []
            there = [one for one in conditions if (one["type"], one["status"], one["reason"]) == (kind, status, reason)]
            return found[-1] if there else None

        reached: Raw = await until(f"a backup that is {reason}", probe)
        return reached

    async def pods_are_gone(self) -> None:
        """Wait until no backup pod exists."""
        pods = f"/api/v1/namespaces/{self._world.namespace}/pods?labelSelector={labels.BACKUP_UID}"

        async def none() -> bool:
            return not (await self._world.api.get(pods))["items"]

        await until("the copiers to be gone", none)

    def stored(self, credentials: Path) -> BackupStore:
        """Open the network's backup store in the bucket."""
        credentials.mkdir()
        for name, value in KEYS.items():
            (credentials / name).write_text(value)
        return open_store(Location(f"{self._world.namespace}/{NETWORK}", BUCKET, self._endpoint), credentials)


@pytest.fixture
async def backups(world: World, store: FaultyStore) -> Backups:
    data = {name: b64encode(value.encode()).decode() for name, value in KEYS.items()}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "data": data}
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/secrets", secret)
    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    return Backups(world, store)


@pytest.mark.extended
async def test_backup_completes_if_its_source_node_is_killed_during_the_upload(
    world: World, store: FaultyStore, backups: Backups
) -> None:
    store.before = gate = UploadGate()
    await backups.create(labels.BACKUP_KIND, labels.BACKUP_PLURAL, "first", backups.spec)
    await gate.reached()
    [under_way] = await backups.all()
    world.kubelet.kill(under_way["status"]["node"])
    gate.release()
    made = await backups.until_condition("Verified", "True", "Whole")
    assert made["status"]["attempts"] == 1
    await world.watch.until(
        "the killed node no longer serves",
        lambda seen: under_way["status"]["node"] not in [one["name"] for one in seen.nodes(serving=True)],
    )
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_backup_schedule_continues_across_a_recovery(
    world: World, store: FaultyStore, backups: Backups, tmp_path: Path
) -> None:
    """The recovery has priority. The upload in progress is abandoned, and is repeated from the recovered service."""
    schedule = {**backups.spec, "schedule": "0 * * * *", "retention": {"keepLast": 1}, "suspend": True}
    await backups.create(labels.SCHEDULE_KIND, labels.SCHEDULE_PLURAL, "regular", schedule)
    await backups.schedule(20)
    first = (await backups.until_condition("Verified", "True", "Whole"))["metadata"]["name"]
    for _ in range(12):
        await world.write()

    store.before = gate = UploadGate()
    await backups.schedule(10, verified=first)
    await gate.reached()
    world.kubelet.kill(*world.majority())
    await backups.until_condition("Complete", "False", "Waiting", after=first)
    gate.disconnect()
    # Signals do not stop a backup pod here. While it still retries, healthy storage would let it finish.
    await backups.pods_are_gone()
    store.before = lambda _method, _path: None
    await world.recovered()

    # The first backup is removed as soon as this one is verified.
    second = await backups.until_condition("Verified", "True", "Whole", after=first)
    assert (second["status"]["recoveryCount"], second["status"]["failures"]) == (1, 0)
    assert second["status"]["removed"] == [first]
    kept = backups.stored(tmp_path / "credentials")
    manifest = kept.manifest(second["metadata"]["name"])
    assert [one.recovery_count for one in manifest.services] == [0, 1]
    assert {one.digest for one in manifest.files} <= kept.files().keys()
