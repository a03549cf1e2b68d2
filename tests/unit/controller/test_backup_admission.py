"""The objects of a backup have the network's metadata, and a refused confirmation causes no stream of pods."""

from dataclasses import dataclass, field
from datetime import timedelta

import pytest

from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.controller.backups import Backups
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.object_tasks import ObjectKey
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from support.domain.given import START, spec
from unit.controller.api_server import Answer, ApiServer
from unit.domain.backups.given import network

OBJECTS = f"/apis/{labels.API_VERSION}/namespaces/default"
NETWORK, BACKUP = f"{OBJECTS}/{labels.PLURAL}/bank", f"{OBJECTS}/{labels.BACKUP_PLURAL}/first"
TO_PVC = {"persistentVolumeClaim": {"claimName": "kept"}}
DENIED = Answer(403, {"message": 'admission webhook "check.example" denied the request: no updates'})
WEBHOOK_DOWN = Answer(500, {"message": 'Internal error occurred: failed calling webhook "check.example": timeout'})


@dataclass
class Cluster(ApiServer):
    """Records the objects that are created, except for Events. It answers a patch of a pod with `pod_update`."""

    pod_update: Answer | None = None
    created: list = field(default_factory=list)

    async def call_api(self, method, path, body, *arguments, **options):
        if method == "PATCH" and "/pods/" in path and self.pod_update is not None:
            return self.pod_update
        if method == "POST" and body["kind"] != "Event":
            self.created.append(body)
        return await super().call_api(method, path, body, *arguments, **options)

    def add_network(self, **fields):
        wanted = spec().model_dump(mode="json", by_alias=True, exclude_none=True) | fields
        metadata = {"name": "bank", "namespace": "default"}
        self.replace(NETWORK, {"metadata": metadata, "spec": wanted, "status": to_wire(network())})

    def add_backup(self, destination):
        """Add a CCFBackup. Return a function that reconciles it once, and returns the delay before the next time."""
        kind = {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND}
        metadata, wanted = {"name": "first", "namespace": "default"}, {"network": "bank", "destination": destination}
        self.replace(BACKUP, {**kind, "metadata": metadata, "spec": wanted, "status": {}})
        backups = Backups(Gateway(self), "operator:1", lambda: START)
        return backups._worker(ObjectKey.of(self.objects[BACKUP])).reconcile

    async def run_schedule(self):
        created = (START - timedelta(hours=2)).isoformat()
        metadata = {"name": "hourly", "namespace": "default", "uid": "uid", "creationTimestamp": created}
        wanted = {"network": "bank", "destination": TO_PVC, "schedule": "0 * * * *", "retention": {"keepLast": 1}}
        self.replace(f"{OBJECTS}/{labels.SCHEDULE_PLURAL}/hourly", {"metadata": metadata, "spec": wanted})
        await BackupSchedules(Gateway(self), lambda: START).reconcile("default", "hourly", "uid")

    @property
    def pods(self):
        return [one for path, one in self.objects.items() if "/pods/" in path]


async def test_refused_confirmation_counts_as_a_failed_attempt():
    cluster = Cluster(pod_update=DENIED)
    cluster.add_network()
    reconcile = cluster.add_backup(TO_PVC)
    await reconcile()
    assert (cluster.objects[BACKUP]["status"]["failures"], cluster.pods) == (1, [])
    await reconcile()
    assert len(cluster.created) == 1


async def test_failing_webhook_on_updates_uses_no_attempt_and_delays_each_further_pod():
    cluster = Cluster(pod_update=WEBHOOK_DOWN)
    cluster.add_network()
    reconcile = cluster.add_backup(TO_PVC)
    assert [await reconcile() for _ in range(7)] == [2, 4, 8, 16, 32, 60, 60]
    assert not cluster.objects[BACKUP]["status"].get("failures")
    assert cluster.pods == []
    cluster.pod_update = None
    assert await reconcile() == 2
    assert len(cluster.pods) == 1


@pytest.mark.parametrize(("destination", "kind"), [(TO_PVC, "Pod"), ({"volumeSnapshot": {}}, "VolumeSnapshot")])
async def test_object_of_a_backup_has_the_networks_metadata(destination, kind):
    cluster = Cluster()
    cluster.add_network(objectMetadata={"labels": {"team": "payments"}})
    await cluster.add_backup(destination)()
    [created] = cluster.created
    assert (created["kind"], created["metadata"]["labels"].get("team")) == (kind, "payments")


async def test_scheduled_backup_has_the_networks_metadata_without_tracking_keys():
    cluster = Cluster()
    cluster.add_network(objectMetadata={"labels": {"team": "payments", "app.kubernetes.io/instance": "bank"}})
    await cluster.run_schedule()
    assert [one["metadata"].get("labels") for one in cluster.created] == [{"team": "payments"}]


async def test_schedule_creates_its_backup_although_the_networks_spec_is_unreadable():
    cluster = Cluster()
    cluster.add_network(fieldOfANewerRelease=True)
    await cluster.run_schedule()
    assert len(cluster.created) == 1
