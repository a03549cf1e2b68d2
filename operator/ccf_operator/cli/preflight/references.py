"""Finds the references in a manifest that lead to no object in the manifest or in the cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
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
        read = cluster.exists if key is None else cluster.get
        found = manifest.of_kind(kind, namespace).get(name) or await read(resource.lower(), namespace, name)
        if isinstance(found, Refused):
            yield replace(found.finding(REFERENCES), result=Result.SKIPPED)
        elif not found or (key is not None and isinstance(found, dict) and not _has_key(found, key)):
            cause = f"has no key {key}" if found else "is neither in the manifest nor in the cluster"
            message = f"{path} of {raw['kind']} {raw['metadata']['name']} refers to {kind} {name}, which {cause}."
            # A controller may create the other kinds later, for example from a SealedSecret.
            result = Result.FAILURE if kind == labels.KIND else Result.WARNING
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
