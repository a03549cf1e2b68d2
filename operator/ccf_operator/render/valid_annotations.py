"""Selects the annotations of `spec.objectMetadata` that the API server accepts on an object.

No rollout tries that field, so the first object that gets a new value can be one that a recovery needs. The CRD cannot
refuse these values, because the specs that are already stored must stay valid.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ccf_operator.api.exposure import SOURCE_RANGES_ANNOTATION, ServiceType
from ccf_operator.api.object_metadata import ANNOTATIONS_LIMIT, annotation_bytes

_APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"
_APP_ARMOR_PROFILE = re.compile(r"runtime/default|unconfined|localhost/\S(.{0,4000}\S)?")
_DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,9}")
_WITHOUT_EFFECT = re.compile(
    r"kubernetes\.io/config\.mirror"
    r"|scheduler\.alpha\.kubernetes\.io/tolerations"
    r"|seccomp\.security\.alpha\.kubernetes\.io/pod"
    r"|container\.seccomp\.security\.alpha\.kubernetes\.io/.*"
)
"""The keys that the API server validates on a pod, although they can do nothing useful for the operator's pods."""


def valid_annotations(manifest: Mapping[str, Any], added: Mapping[str, str]) -> dict[str, str]:
    """Return the `added` annotations that keep a manifest valid. If they are too large, the largest are left out."""
    own = (manifest.get("metadata") or {}).get("annotations") or {}
    kept = {key: value for key, value in added.items() if key not in own}
    if manifest.get("kind") == "Service" and manifest["spec"].get("type") != ServiceType.LOAD_BALANCER:
        kept.pop(SOURCE_RANGES_ANNOTATION, None)
    if manifest.get("kind") == "Pod":
        kept = {key: value for key, value in kept.items() if _is_valid_on_pod(manifest["spec"], key, value)}
    while kept and annotation_bytes(own) + annotation_bytes(kept) > ANNOTATIONS_LIMIT:
        del kept[max(sorted(kept), key=lambda key: len(kept[key].encode()))]
    return kept


def _is_valid_on_pod(pod: Mapping[str, Any], key: str, value: str) -> bool:
    if key.startswith(_APP_ARMOR):
        return _takes_app_armor_annotation(pod, key.removeprefix(_APP_ARMOR)) and bool(
            _APP_ARMOR_PROFILE.fullmatch(value)
        )
    if key == _DELETION_COST:
        return bool(_INTEGER.fullmatch(value)) and -(2**31) <= int(value) < 2**31
    return not _WITHOUT_EFFECT.fullmatch(key)


def _takes_app_armor_annotation(pod: Mapping[str, Any], name: str) -> bool:
    """Return whether a pod has this container, without a profile of its own that the annotation could contradict."""
    containers = (*pod.get("initContainers", ()), *pod["containers"])
    return any(one["name"] == name and "appArmorProfile" not in one.get("securityContext", {}) for one in containers)
