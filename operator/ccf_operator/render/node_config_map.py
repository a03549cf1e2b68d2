"""Renders a node's ConfigMap around its files. The plugin uses this too, and cannot render CCF's configuration."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.domain.spec_digests import node_digest
from ccf_operator.model import labels
from ccf_operator.render.metadata import owned_metadata
from ccf_operator.render.node_spec import NodeOrder


def node_config_map(order: NodeOrder, files: Mapping[str, str]) -> dict[str, Any]:
    """Return the immutable ConfigMap of a node with these files."""
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": owned_metadata(
            order.network,
            order.record.name,
            labels={labels.NODE: order.record.name},
            annotations={labels.SPEC_DIGEST: node_digest(order.record)},
        ),
        "immutable": True,
        "data": dict(files),
    }
