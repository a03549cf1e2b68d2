"""Tests how the executor offers and withdraws a restored PVC."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.api.compatibility import to_stored
from ccf_operator.api.restore_status import RestoredBackup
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
