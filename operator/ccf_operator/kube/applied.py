"""Whether an object is still what an apply has made it, so that an operator that starts need not write it again."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.model import labels
from ccf_operator.model.digests import digest


def with_digest(manifest: Mapping[str, Any]) -> dict[str, Any]:
    """The manifest with an annotation that tells it from every other, also from one that has more fields."""
    metadata = manifest["metadata"]
    annotations = {**(metadata.get("annotations") or {}), labels.APPLIED_DIGEST: digest(manifest)}
    return {**manifest, "metadata": {**metadata, "annotations": annotations}}


def is_as_applied(existing: Mapping[str, Any], manifest: Mapping[str, Any]) -> bool:
    """Whether it has all that the manifest (`with_digest`) says, and nobody else has written more than its status."""
    writers = {
        one.get("manager") for one in existing["metadata"].get("managedFields") or () if not one.get("subresource")
    }
    return writers == {labels.FIELD_MANAGER} and _contains(existing, manifest)


def _contains(found: object, wanted: object) -> bool:
    """The API server adds defaults; and whoever only removes a field is not recorded as a writer."""
    if isinstance(wanted, Mapping) and isinstance(found, Mapping):
        return all(_contains(found.get(key), value) for key, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(_contains, found, wanted))
    return found == wanted
