"""Renders the PVC of a ledger volume."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.effects import RecreateClaim
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef


def claim(spec: CCFNetworkSpec, network: NetworkRef, volume: str, created_for: str) -> dict[str, Any]:
    """Return the PVC named `volume`. `created_for` is the first node that uses it.

    The PVC has no owner reference, because a ledger must outlive its pods, its CCFNetwork and the operator.
    """
    manifest: dict[str, Any] = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {
            "name": volume,
            "namespace": network.namespace,
            "labels": labels.claim_labels(network, volume),
            "annotations": {labels.NETWORK_UID: network.uid, labels.CREATED_FOR: created_for},
        },
        "spec": {
            "accessModes": [spec.storage.access_mode],
            "volumeMode": "Filesystem",
            "resources": {"requests": {"storage": spec.storage.size}},
        },
    }
    if spec.storage.storage_class_name is not None:
        manifest["spec"]["storageClassName"] = spec.storage.storage_class_name
    return manifest


def recreated_claim(
    spec: CCFNetworkSpec, network: NetworkRef, wanted: RecreateClaim, created_for: str
) -> dict[str, Any]:
    """Return a replacement for a deleted PVC, with the settings that it needs to bind to the same PersistentVolume.

    Kubernetes binds it only after an administrator clears the PersistentVolume's `claimRef` to the deleted PVC.
    """
    manifest = claim(spec, network, wanted.volume, created_for)
    manifest["spec"] |= {
        "accessModes": list(wanted.access_modes),
        "resources": {"requests": {"storage": wanted.size}},
        "storageClassName": wanted.storage_class,
        "volumeName": wanted.persistent_volume,
    }
    return manifest
