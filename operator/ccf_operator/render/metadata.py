"""Renders the metadata that is common to all objects that a CCFNetwork owns."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.model.labels import network_annotations, network_labels, owner_reference
from ccf_operator.model.names import NetworkRef


def owned_metadata(
    network: NetworkRef,
    name: str,
    labels: Mapping[str, str] | None = None,
    annotations: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return the metadata of an object that the CCFNetwork owns, and that is therefore deleted with it.

    The network's own labels and annotations override those in `labels` and `annotations` that have the same key.
    """
    return {
        "name": name,
        "namespace": network.namespace,
        "labels": {**(labels or {}), **network_labels(network)},
        "annotations": {**(annotations or {}), **network_annotations(network)},
        "ownerReferences": [owner_reference(network)],
    }
