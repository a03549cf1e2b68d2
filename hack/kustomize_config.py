"""Generates the Kustomize configuration that lists the fields of the CRDs that refer to other objects.

Run: python -m hack.kustomize_config operator/ccf_operator/cli/new_network/kustomizeconfig.yaml
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from ccf_operator.api.crd import Schema, definitions
from ccf_operator.model import labels

TARGETS = {
    labels.KIND: "^spec/network",
    "ConfigMap": "configMap(KeyRef|Ref)?/name",
    "Secret": "([sS]ecret(Key)?Ref|imagePullSecrets)/name|secretName",
    "ServiceAccount": "serviceAccountName",
    "PersistentVolumeClaim": "claimName",
    "VolumeSnapshot": "volumeSnapshot/name",
    "VolumeSnapshotClass": "/className",
    "StorageClass": "storageClassName",
    "PriorityClass": "priorityClassName",
    "RuntimeClass": "runtimeClassName",
}
"""A pattern for the end of the fields that refer to each kind."""

_HEADER = """\
# Lists the fields of ccf.dev objects that refer to other objects, so that Kustomize adds name prefixes and hash
# suffixes to them. Name this file under `configurations` in your kustomization.
nameReference:
"""


def fields() -> Iterator[tuple[str, Schema]]:
    """Yield the path and the schema of each string in a spec."""
    for definition in definitions():
        spec = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
        yield from _strings(spec, "spec")


def _strings(schema: Schema, path: str) -> Iterator[tuple[str, Schema]]:
    schema = schema.get("items", schema)
    if schema.get("type") == "string":
        yield path, schema
    for name, field in schema.get("properties", {}).items():
        yield from _strings(field, f"{path}/{name}")


def configuration() -> str:
    """Return the content of the file."""
    paths, text = dict.fromkeys(path for path, _ in fields()), _HEADER
    for target, pattern in TARGETS.items():
        text += f"  - kind: {target}\n    fieldSpecs:\n"
        for path in paths:
            if re.search(f"({pattern})$", path):
                text += f"      - {{group: {labels.GROUP}, path: {path}}}\n"
    return text


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(configuration())
