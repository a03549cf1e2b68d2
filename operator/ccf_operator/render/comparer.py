"""The pod that compares, beside a candidate, the files of its ledger that were verified before."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.volume_reader import mount_writable, pod_beside_node


def comparer_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord) -> dict[str, Any]:
    """A pod of `stage`'s image on the node's machine. It can write what the volume remembers, nothing else."""
    manifest = pod_beside_node(
        spec,
        network,
        image,
        name=names.comparer(node.name),
        role=labels.Role.COMPARER,
        container=layout.SCANNER,
        arguments=[
            *("compare", "--volume", layout.STAGE_VOLUME, "--writable", layout.WRITABLE),
            *("--generation", str(node.generation), "--progress", f":{names.STAGE_PORT}"),
        ],
        claim={"claimName": node.volume},
        node=node,
    )
    mount_writable(manifest, ())
    return manifest
