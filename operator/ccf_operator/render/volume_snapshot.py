"""Renders VolumeSnapshots of a network's volumes."""

from __future__ import annotations

from typing import Any

from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef


def volume_snapshot(network: NetworkRef, name: str, volume: str, class_name: str | None) -> dict[str, Any]:
    """Return a VolumeSnapshot of a PVC. It has no owner reference, so it outlives the network, as the PVC does."""
    return {
        "apiVersion": labels.VOLUME_SNAPSHOT_API_VERSION,
        "kind": labels.VOLUME_SNAPSHOT_KIND,
        "metadata": {"name": name, "namespace": network.namespace, "labels": labels.network_labels(network)},
        "spec": {
            "source": {"persistentVolumeClaimName": volume},
            **({"volumeSnapshotClassName": class_name} if class_name is not None else {}),
        },
    }


def data_source(name: str) -> dict[str, str]:
    """Return the `dataSource` for a PVC that is created from the named VolumeSnapshot."""
    return {"apiGroup": labels.VOLUME_SNAPSHOT_GROUP, "kind": labels.VOLUME_SNAPSHOT_KIND, "name": name}
