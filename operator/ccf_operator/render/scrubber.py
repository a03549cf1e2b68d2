"""The pod that verifies the ledger on the volume of a node that runs."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.contract.layout import SCANNER
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.txid import TxID
from ccf_operator.render.volume_reader import mount_writable, pod_beside_node


def scrubber_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    record: NodeRecord,
    whole: bool,
    remove: Collection[int],
    peers: Sequence[str] = (),
    lineage: Collection[int] = (),
    prune: Collection[int] = (),
    at_least: TxID | None = None,
) -> dict[str, Any]:
    """A pod of `stage`'s image on the node's machine. `peers` are `host:port` where a newer snapshot may be had.

    It can write what it remembers, remove snapshots of the node and of those whose ledger it goes on with, which is in
    the generations `lineage`, and, if that ledger reaches `at_least`, remove snapshots of the generations `prune` and
    empty the generations `remove`; nothing else.
    """
    ancestors = [number for number in lineage if number < record.generation and record.command is Command.RECOVER]
    snapshots = [
        f"{layout.generation(number)}/{layout.SNAPSHOTS}" for number in (*prune, *ancestors, record.generation)
    ]
    manifest = pod_beside_node(
        spec,
        network,
        image,
        name=names.scrubber(record.name),
        role=labels.Role.SCRUBBER,
        container=SCANNER,
        arguments=[
            *("scrub", "--volume", layout.STAGE_VOLUME, "--writable", layout.WRITABLE),
            *("--generation", str(record.generation), "--keep-snapshots", str(spec.snapshots.keep)),
            *(["--whole"] if whole else []),
            *(argument for number in remove for argument in ("--remove", str(number))),
            *(argument for number in prune for argument in ("--prune", str(number))),
            *(["--at-least", str(at_least)] if at_least is not None else []),
            *(it for address in peers for it in ("--snapshots-from", address)),
        ],
        claim={"claimName": record.volume},
        node=record,
    )
    mount_writable(manifest, [*snapshots, *map(layout.generation, remove)])
    return manifest
