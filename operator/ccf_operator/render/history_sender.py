"""The pod that sends a joiner what its volume lacks of the ledger (CCF facts §14.3)."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.contract.layout import SENDER
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.volume_reader import mount_plan, pod_beside_node


def history_sender_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    joiner: NodeRecord,
    receiver: str,
    address: str,
    source: NodeRecord,
) -> dict[str, Any]:
    """A pod of `stage`'s image on the machine of the node `source`, with its volume mounted read-only.

    `receiver` is the pod on the joiner's volume that it sends to, `address` its IP.
    """
    manifest = pod_beside_node(
        spec,
        network,
        image,
        name=names.history_sender(receiver),
        role=labels.Role.SENDER,
        container=SENDER,
        arguments=[
            "send",
            *("--plan", layout.in_config(layout.STAGE_FILE), "--volume", layout.STAGE_VOLUME),
            *("--generation", str(source.generation), "--to", address),
        ],
        # Read-only as a whole: else a machine with SELinux would relabel the files under the node that writes them.
        claim={"claimName": source.volume, "readOnly": True},
        node=source,
    )
    mount_plan(manifest, joiner)
    return manifest
