"""Tests how the executor offers and withdraws a restored PVC."""

from unittest.mock import AsyncMock

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.api.stored_status import to_stored
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation, write_annotation
from ccf_operator.controller.execute.effect_checks import NotRenderable, check_no_second_service
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.effects import FillVolume, HideVolume, ShowVolume
from ccf_operator.domain.restore.from_backup import LedgerOrigin
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from ccf_operator.render.node_spec import Platform
from support.domain.given import START, observation, spec, status
from support.ledgers.written_service import certificate
from unit.controller.api_server import ApiServer


async def test_a_restored_snapshot_is_offered_with_its_name_and_time_and_can_be_withdrawn() -> None:
    server = ApiServer()
    snapshot = {"metadata": {"name": "monday"}, "status": {"creationTime": START.isoformat()}}
    server.replace(f"/apis/{labels.VOLUME_SNAPSHOT_API_VERSION}/namespaces/default/volumesnapshots/monday", snapshot)
    gateway = Gateway(server)
    executor = Executor(gateway, Platform("operator:1"), OperatorMember(gateway.get_secret), namespaces=("default",))
    observed = observation(status(), spec=spec(restore={"source": {"volumeSnapshot": {"name": "monday"}}}))
    reported = VolumeAnnotation(
        service_certificate=certificate(ec.generate_private_key(ec.SECP256R1())),
        backup=RestoredBackup(tx_id=TxID(2, 40)),
    )
    for effect in (FillVolume("v"), ShowVolume("v", write_annotation(reported))):
        assert await executor.execute((effect,), {}, observed, observed.status) == []
    offered = (server.find("persistentvolumeclaims", "v") or {})["metadata"]
    annotation = read_annotation(offered["annotations"][labels.VOLUME_ANNOTATION])
    assert annotation is not None
    assert annotation.backup == RestoredBackup(name="monday", created_at=START, tx_id=TxID(2, 40))

    assert await executor.execute((HideVolume("v", offered["uid"]),), {}, observed, observed.status) == []
    withdrawn = (server.find("persistentvolumeclaims", "v") or {})["metadata"]
    assert (labels.NETWORK in withdrawn["labels"], withdrawn["annotations"]) == (False, {})


async def test_running_drill_does_not_block_a_restore_of_the_same_ledger() -> None:
    observed = observation(status(), spec=spec(restore={"source": {"volumeSnapshot": {"name": "monday"}}}))

    async def restore_next_to(**fields: object) -> None:
        stored = to_stored({"service": {"publicKey": "key"}, **fields})
        other = {"metadata": {"name": "other", "namespace": "default", "uid": "other"}, "spec": {}, "status": stored}
        gateway = AsyncMock(list_networks=AsyncMock(return_value=[other]))
        await check_no_second_service(gateway, (), observed, LedgerOrigin(set(), "key", None))

    await restore_next_to(restoreDrill={"result": "Running"})
    with pytest.raises(NotRenderable, match="still exists"):
        await restore_next_to()


BUCKET = {"s3": {"bucket": "backups", "serviceAccountName": "backups"}}
PVC = {"persistentVolumeClaim": {"claimName": "backups"}}
PREFIX = {"prefix": "prod/bank"}


def next_to_production(destination: dict, key: str = "live") -> ApiServer:
    """Return a server with the network prod/bank. Its backup and its archive have the service `key`."""
    server = ApiServer()
    copy = {"network": "bank", "destination": destination}
    objects = [
        (labels.PLURAL, "bank", {}, to_stored({"service": {"publicKey": "live"}})),
        (labels.BACKUP_PLURAL, "monday", copy, {"serviceKey": key, "completedAt": START.isoformat()}),
        (labels.BACKUP_PLURAL, "unfinished", copy, {}),
        (labels.BACKUP_PLURAL, "unreadable", {}, {}),
        (labels.ARCHIVE_PLURAL, "bank", copy, {"serviceKey": key}),
    ]
    for plural, name, wanted, stored in objects:
        found = {"metadata": {"name": name, "namespace": "prod"}, "spec": wanted, "status": stored}
        server.replace(f"/apis/{labels.API_VERSION}/namespaces/prod/{plural}/{name}", found)
    return server


async def begin_restore(server: ApiServer, **fields: object) -> list[str]:
    """Return the paths of the objects that the first effect of a restore creates."""
    gateway = Gateway(server)
    member = OperatorMember(gateway.get_secret)
    executor = Executor(gateway, Platform("operator:1"), member, namespaces=("default", "prod"))
    observed = observation(status(), spec=spec(**fields))
    await executor.execute((FillVolume("v"),), {}, observed, observed.status)
    return [path for path in server.objects if "/namespaces/default/" in path]


@pytest.mark.parametrize("selection", [{}, {"backup": "monday"}, {"archive": {}}])
async def test_restore_of_a_running_service_creates_no_pvc_and_no_pod(selection: dict) -> None:
    assert await begin_restore(next_to_production(BUCKET), restore={"source": BUCKET | PREFIX, **selection}) == []


@pytest.mark.parametrize(
    ("destination", "key", "restore"),
    [
        pytest.param(BUCKET, "lost", {"source": BUCKET | PREFIX}, id="a backup of another ledger"),
        pytest.param(BUCKET, "lost", {"source": BUCKET | PREFIX, "archive": {}}, id="an archive of another ledger"),
        pytest.param(BUCKET, "live", {"source": BUCKET | PREFIX, "backup": "sunday"}, id="an unknown backup"),
        pytest.param(BUCKET, "live", {"source": BUCKET}, id="another prefix"),
        pytest.param(PVC, "live", {"source": PVC | PREFIX}, id="a PVC in another namespace"),
    ],
)
async def test_restore_begins_unless_its_ledger_is_known_to_run(destination: dict, key: str, restore: dict) -> None:
    assert await begin_restore(next_to_production(destination, key), restore=restore)
