"""Adds `spec.objectMetadata` to a rendered manifest.

This is the last step before a manifest is sent, so the field enters no selector and no digest of a node.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import Any

from ccf_operator.api.object_metadata import ObjectMetadata
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.render.valid_annotations import valid_annotations

TRACKING_KEYS = frozenset(
    {
        "app.kubernetes.io/instance",  # Argo CD's default before version 3
        "argocd.argoproj.io/instance",
        "argocd.argoproj.io/tracking-id",
        "argocd.argoproj.io/installation-id",
        "kustomize.toolkit.fluxcd.io/name",
        "kustomize.toolkit.fluxcd.io/namespace",
        "helm.toolkit.fluxcd.io/name",
        "helm.toolkit.fluxcd.io/namespace",
        "meta.helm.sh/release-name",
        "meta.helm.sh/release-namespace",
        "applyset.kubernetes.io/part-of",
        "kubectl.kubernetes.io/last-applied-configuration",
    }
)
"""The labels and annotations by which Argo CD, Flux, Helm and `kubectl apply --prune` recognize their objects."""


def with_object_metadata(manifest: Mapping[str, Any], spec: CCFNetworkSpec | None) -> dict[str, Any]:
    """Return a copy of a manifest with `spec.objectMetadata`. The keys that the manifest already has keep their values.

    `spec` is None if the object has no network. An object without an owner, such as a PVC or a VolumeSnapshot, must
    outlive its network. It gets none of the `TRACKING_KEYS`, because a tool could prune it as missing from Git.
    """
    if spec is None or (added := spec.object_metadata) is None:
        return dict(manifest)
    left_out = frozenset() if manifest["metadata"].get("ownerReferences") else TRACKING_KEYS
    result = _with_metadata(manifest, added, left_out)
    if manifest["kind"] == "Pod" and (volumes := manifest["spec"].get("volumes")):
        result["spec"] = {**manifest["spec"], "volumes": [_with_claim_metadata(one, added) for one in volumes]}
    return result


def _with_claim_metadata(volume: Mapping[str, Any], added: ObjectMetadata) -> Mapping[str, Any]:
    """Add the metadata to the PVC that Kubernetes creates for an ephemeral volume. Other volumes are unchanged."""
    if "ephemeral" not in volume:
        return volume
    template = _with_metadata(volume["ephemeral"]["volumeClaimTemplate"], added, TRACKING_KEYS)
    return {**volume, "ephemeral": {"volumeClaimTemplate": template}}


def _with_metadata(manifest: Mapping[str, Any], added: ObjectMetadata, left_out: Set[str]) -> dict[str, Any]:
    metadata = dict(manifest.get("metadata") or {})
    annotations = valid_annotations(manifest, added.annotations or {})
    for part, values in (("labels", added.labels), ("annotations", annotations)):
        if allowed := {key: value for key, value in (values or {}).items() if key not in left_out}:
            metadata[part] = {**allowed, **(metadata.get(part) or {})}
    return {**manifest, "metadata": metadata} if metadata else dict(manifest)
