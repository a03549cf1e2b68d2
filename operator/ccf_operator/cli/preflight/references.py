"""Finds the references in a manifest that lead to no object in the manifest or in the cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import Any

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.model import labels

REFERENCES = "manifest.references"

_TARGETS = {
    **dict.fromkeys(("credentialsSecretRef", "secretRef", "secretKeyRef", "secret", "imagePullSecrets"), "Secret"),
    **dict.fromkeys(("configMapKeyRef", "configMap"), "ConfigMap"),
    "network": f"{labels.KIND}.{labels.GROUP}",
    "serviceAccountName": "ServiceAccount",
    "claimName": "PersistentVolumeClaim",
    "storageClassName": "StorageClass",
    "className": f"VolumeSnapshotClass.{labels.VOLUME_SNAPSHOT_GROUP}",
    "volumeSnapshot": f"VolumeSnapshot.{labels.VOLUME_SNAPSHOT_GROUP}",
}
"""The kind that a field refers to, with its API group."""
_FREE_FORM = {"labels", "annotations", "nodeSelector", "matchLabels", "nodeData", "serviceData"}
_CHECKED_ELSEWHERE = {"members", "constitution", "confidential", "storage", "recovery"}


async def check_references(cluster: Cluster, manifest: Manifest, raw: Object) -> AsyncIterator[Finding]:
    """Yield a finding for each reference of an object that is broken or cannot be checked."""
    namespace = raw["metadata"]["namespace"]
    for path, resource, name, key in _references("spec", raw.get("spec")):
        kind = resource.partition(".")[0]
        found = manifest.of_kind(kind, namespace).get(name) or await cluster.get(resource.lower(), namespace, name)
        if isinstance(found, Refused):
            yield found.finding(REFERENCES)
        elif found is None or (key is not None and not _has_key(found, key)):
            cause = "is neither in the manifest nor in the cluster" if found is None else f"has no key {key}"
            message = f"{path} of {raw['kind']} {raw['metadata']['name']} refers to {kind} {name}, which {cause}."
            result = Result.FAILURE if await _is_required(cluster, raw, path) else Result.WARNING
            yield Finding(REFERENCES, result, message, "Correct the reference, or create what it names.")


def _references(path: str, value: Any) -> Iterator[tuple[str, str, str, object]]:
    """Yield the path, the kind, the name and the key of each reference. The value may not match its schema."""
    fields = value if isinstance(value, dict) else {}
    name = fields.get("name") or fields.get("secretName") or value
    kind = _TARGETS.get(path.rpartition(".")[2])
    if kind and name and isinstance(name, str) and not fields.get("optional"):
        yield path, kind, name, fields.get("key")
    for item in value if isinstance(value, list) else ():
        yield from _references(path, item)
    for field in sorted(fields.keys() - _FREE_FORM - _CHECKED_ELSEWHERE):
        yield from _references(f"{path}.{field}", fields[field])


def _has_key(raw: Object, key: object) -> bool:
    parts = (raw.get(field) for field in ("data", "stringData", "binaryData"))
    return any(str(key) in part for part in parts if isinstance(part, dict))


async def _is_required(cluster: Cluster, raw: Object, path: str) -> bool:
    """A pod can start without its pull Secret, and an existing network may have finished its restore."""
    if path.startswith("spec.restore."):
        metadata = raw["metadata"]
        return await cluster.get(_TARGETS["network"].lower(), metadata["namespace"], metadata["name"]) is None
    return path != "spec.imagePullSecrets"
