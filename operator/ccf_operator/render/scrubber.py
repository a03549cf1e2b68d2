"""The pods that verify the ledger on a volume: beside the node that writes it, or where none does."""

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
from ccf_operator.render.short_lived_pod import RESOURCES, schedule_like_nodes
from ccf_operator.render.volume_reader import mount_writable, pod_beside_node, volume_reader_pod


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
            *_arguments(spec, record.generation),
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


def spare_scrubber_pod(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, volume: str, generation: int
) -> dict[str, Any]:
    """The same wherever a node could run on a volume that has none. It can write what it remembers, nothing else."""
    manifest = volume_reader_pod(
        spec,
        network,
        image,
        name=names.spare_scrubber(volume, generation),
        role=labels.Role.SCRUBBER,
        container=SCANNER,
        arguments=[*_arguments(spec, generation), "--whole"],
        claim={"claimName": volume},
    )
    manifest["spec"]["containers"][0]["resources"] = RESOURCES
    schedule_like_nodes(manifest, spec)
    mount_writable(manifest, ())
    return manifest


def _arguments(spec: CCFNetworkSpec, generation: int) -> list[str]:
    return [
        *("scrub", "--volume", layout.STAGE_VOLUME, "--writable", layout.WRITABLE),
        *("--generation", str(generation), "--keep-snapshots", str(spec.snapshots.keep)),
    ]
