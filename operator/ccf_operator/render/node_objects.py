"""Renders the two objects of a node: its ConfigMap and its pod."""

from __future__ import annotations

from typing import Any

from ccf_operator.contract.layout import STAGE_FILE
from ccf_operator.domain.staging_pods import needs_staging_pod
from ccf_operator.model import labels
from ccf_operator.model.digests import digest
from ccf_operator.render.config_map import config_map
from ccf_operator.render.node_spec import NodeOrder
from ccf_operator.render.pod import pod
from ccf_operator.render.staging_pod import staging_pod


def node_objects(order: NodeOrder) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the node's ConfigMap and pod, in creation order. Until a staging pod has reported, that is the pod.

    Both have a digest of the files. Another operator release may render the same node differently, and the digest
    prevents mixing the objects of two releases. The digest omits the plan for `stage`, which depends on when it is
    rendered and has its own format version.
    """
    files, node = config_map(order), staging_pod(order) if needs_staging_pod(order.record) else pod(order)
    rendered = digest({name: text for name, text in files["data"].items() if name != STAGE_FILE})
    for manifest in (files, node):
        manifest["metadata"]["annotations"][labels.CONFIG_DIGEST] = rendered
    return files, node
