"""Adapts the IP families in a Service's manifest to the Service that already exists.

Earlier versions of the operator left the choice to the cluster, so a Service can have only IPv6. Deleting it would
remove its DNS records, so the operator always changes it in place.
"""

from collections.abc import Mapping
from typing import Any


def with_possible_families(manifest: Mapping[str, Any], existing: Mapping[str, Any] | None) -> Mapping[str, Any]:
    """Return a manifest that gives an existing Service IPv4, and that removes no address that can be in use.

    Other kinds of manifest are returned unchanged.
    """
    if manifest["kind"] != "Service" or existing is None:
        return manifest
    spec = existing["spec"]
    families, policy = spec.get("ipFamilies"), spec.get("ipFamilyPolicy")
    if not families:
        return manifest
    if "IPv4" not in families:
        if spec.get("clusterIP") == "None":
            return manifest  # Kubernetes lets a headless Service change its primary family.
        families, policy = [*families, "IPv4"], "RequireDualStack"
    return {**manifest, "spec": {**manifest["spec"], "ipFamilies": families, "ipFamilyPolicy": policy}}
