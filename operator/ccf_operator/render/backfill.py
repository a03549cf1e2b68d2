"""The pod that receives the ledger before the snapshot that a node has started from (CCF facts §14.1)."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.volume_reader import mount_plan, mount_writable, pod_beside_node


def backfill_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord, name: str) -> dict[str, Any]:
    """A pod of `stage`'s image beside a node. It can write the node's history, and nothing that the node writes."""
    manifest = pod_beside_node(
        spec,
        network,
        image,
        name=name,
        role=labels.Role.BACKFILL,
        container=layout.SCANNER,
        arguments=[
            *("backfill", "--plan", layout.in_config(layout.STAGE_FILE), "--progress", f":{names.STAGE_PORT}"),
            *("--volume", layout.STAGE_VOLUME, "--writable", layout.WRITABLE),
        ],
        claim={"claimName": node.volume},
        node=node,
    )
    mount_writable(manifest, [f"{layout.generation(node.generation)}/{layout.HISTORY}"])
    mount_plan(manifest, node)
    return manifest
