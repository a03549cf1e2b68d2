"""Checks whether an object still matches its applied manifest, so that a restarted operator can skip the write."""

from collections.abc import Mapping
from typing import Any

from ccf_operator.model import labels
from ccf_operator.model.digests import digest


def with_digest(manifest: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of the manifest with an annotation that holds the manifest's digest.

    Comparing fields cannot detect that a field was removed from the manifest, but comparing the digest does.
    """
    metadata = manifest["metadata"]
    annotations = {**(metadata.get("annotations") or {}), labels.APPLIED_DIGEST: digest(manifest)}
    return {**manifest, "metadata": {**metadata, "annotations": annotations}}


def is_as_applied(existing: Mapping[str, Any], manifest: Mapping[str, Any]) -> bool:
    """Return whether applying the manifest again would change nothing.

    That is the case if the object has every value in the manifest, and other field managers have written only its
    status. The manifest must come from `with_digest`.
    """
    writers = {
        one.get("manager") for one in existing["metadata"].get("managedFields") or () if not one.get("subresource")
    }
    return writers == {labels.FIELD_MANAGER} and _contains(existing, manifest)


def _contains(found: object, wanted: object) -> bool:
    """Return whether `found` has every value in `wanted`.

    Extra fields are ignored, because the API server adds defaults.

    This comparison is needed in addition to `managedFields`, which does not record a client that only removes a field.
    """
    if isinstance(wanted, Mapping) and isinstance(found, Mapping):
        return all(_contains(found.get(key), value) for key, value in wanted.items())
    if isinstance(wanted, list) and isinstance(found, list):
        return len(found) == len(wanted) and all(map(_contains, found, wanted, strict=True))
    return found == wanted
