"""Recognizes the tool that applies an object from Git, and the changes that it would undo."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from enum import StrEnum
from typing import Any

_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


class Tool(StrEnum):
    """A tool that applies the same manifest repeatedly."""

    FLUX = "Flux"
    ARGO_CD = "Argo CD"
    HELM = "Helm"


_MARKS = {
    Tool.FLUX: {"kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name", "kustomize-controller"},
    Tool.ARGO_CD: {"argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance", "argocd-controller"},
    Tool.HELM: {"meta.helm.sh/release-name"},
}
"""The labels, annotations and field managers that show each tool. Helm is last, because Flux also uses it."""


def managing_tool(metadata: Mapping[str, Any]) -> Tool | None:
    """Return the tool that manages an object, if any."""
    managers = (entry.get("manager") for entry in metadata.get("managedFields") or ())
    marks = {*(metadata.get("labels") or ()), *(metadata.get("annotations") or ()), *managers}
    return next((tool for tool, own in _MARKS.items() if own & marks), None)


def overridden_fields(metadata: Mapping[str, Any], spec: Mapping[str, Any], patch: Mapping[str, Any]) -> list[str]:
    """Return the fields that a merge patch changes and that the applied manifest sets.

    The list can be incomplete. Server-side apply forgets a field after another change to it, until the next sync.
    """
    declared = [one.get("fieldsV1") for one in metadata.get("managedFields") or () if one.get("operation") == "Apply"]
    with suppress(ValueError):
        declared.append(json.loads((metadata.get("annotations") or {}).get(_LAST_APPLIED, "")))
    return sorted({path for manifest in declared for path in _changed(patch, {"spec": spec}, manifest)})


def _changed(patch: Mapping[str, Any], live: Mapping[str, Any], declared: object) -> Iterator[str]:
    """Yield the changed paths that are in `declared`, which is a manifest or a set of managed fields."""
    if not isinstance(declared, dict):
        return
    for name, value in patch.items():
        for key in declared.keys() & {name, f"f:{name}"}:
            if isinstance(value, dict):
                yield from (f"{name}.{path}" for path in _changed(value, live.get(name) or {}, declared[key]))
            elif value != live.get(name):
                yield name
