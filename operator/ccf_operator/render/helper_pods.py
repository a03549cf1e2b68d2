"""The manifests of the helper pods that probe images and that read, send or verify ledgers.

Pods outlive an operator upgrade, so their names, labels and arguments must stay compatible. The pods for backups and
restores are in `backup_pods.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.spec_digests import probe_digest, scanner_digest
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.txid import TxID
from ccf_operator.render.helper_pod_builder import (
    Volume,
    helper_pod,
    ledger_volume,
    operator_container,
    read_only,
    read_only_ledger_volume,
)

_VOLUME = ("--volume", layout.STAGE_VOLUME)
_WRITABLE = ("--writable", layout.WRITABLE)
_PROGRESS = ("--progress", f":{names.STAGE_PORT}")
_PLAN = ("--plan", layout.in_config(layout.STAGE_FILE))


def image_probe_pod(spec: CCFNetworkSpec, network: NetworkRef, probe: ProbeImage) -> dict[str, Any]:
    """Return the pod that inspects the network's image. It mounts no volumes.

    The pod runs `probe.command` if that is set. Otherwise it makes the node's command print its version.
    """
    container: dict[str, Any] = {
        "name": layout.CCF,
        "image": spec.image,
        "command": list(probe.command or spec.command),
        "args": [] if probe.command else list(layout.VERSION_ARGUMENTS),
    }
    if spec.image_pull_policy is not None:
        container["imagePullPolicy"] = spec.image_pull_policy
    manifest = helper_pod(
        spec,
        network,
        name=probe.pod,
        kind=Kind.IMAGE_PROBE,
        container=container,
        extra_annotations={labels.SPEC_DIGEST: probe_digest(spec)},
    )
    manifest["spec"]["terminationGracePeriodSeconds"] = 0
    return manifest


def scanner_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, volume: str, claim_uid: str) -> dict[str, Any]:
    """Return the pod that reports what a volume contains."""
    return helper_pod(
        spec,
        network,
        name=names.volume_scanner(network.name, claim_uid),
        kind=Kind.SCANNER,
        container=operator_container(
            image,
            ["scan", *_VOLUME, *_PROGRESS],
            ports=[{"name": "progress", "containerPort": names.STAGE_PORT}],
        ),
        volumes=[ledger_volume(volume)],
        extra_annotations={labels.SPEC_DIGEST: scanner_digest(spec, image)},
    )


def history_sender_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    joiner: NodeRecord,
    receiver: str,
    address: str,
    source: NodeRecord,
) -> dict[str, Any]:
    """Return the pod that sends a joiner its missing ledger files from the volume of `source` (CCF facts §14.3).

    `receiver` is the pod that mounts the joiner's volume, and `address` is its IP address.
    """
    arguments = ["send", *_PLAN, *_VOLUME, "--generation", str(source.generation), "--to", address]
    return helper_pod(
        spec,
        network,
        name=names.history_sender(receiver),
        kind=Kind.HISTORY_SENDER,
        container=operator_container(image, arguments, name=layout.SENDER),
        volumes=[read_only_ledger_volume(source.volume), _plan_volume(joiner)],
        alongside=source,
    )


def backfill_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord, name: str) -> dict[str, Any]:
    """Return the pod that receives the ledger before a node's first snapshot (CCF facts §14.1).

    It can write the node's history directory, but nothing that the node itself writes.
    """
    history = f"{layout.generation(node.generation)}/{layout.HISTORY}"
    return helper_pod(
        spec,
        network,
        name=name,
        kind=Kind.BACKFILL,
        container=operator_container(image, ["backfill", *_PLAN, *_PROGRESS, *_VOLUME, *_WRITABLE]),
        volumes=[ledger_volume(node.volume, [layout.VERIFIED, history]), _plan_volume(node)],
        alongside=node,
    )


def comparer_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, node: NodeRecord) -> dict[str, Any]:
    """Return the pod that compares a candidate's ledger files with the record of their earlier verification."""
    arguments = ["compare", *_VOLUME, *_WRITABLE, "--generation", str(node.generation), *_PROGRESS]
    return helper_pod(
        spec,
        network,
        name=names.comparer(node.name),
        kind=Kind.COMPARER,
        container=operator_container(image, arguments),
        volumes=[ledger_volume(node.volume, [layout.VERIFIED])],
        alongside=node,
    )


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
    """Return the pod that verifies the ledger of a running node and deletes unneeded files from its volume.

    `whole` makes the pod read the ledger from its first entry. `peers` are the `host:port` addresses from which it can
    fetch snapshots.

    The pod can record what it has verified. It can delete the node's snapshots and, for a recovered node, those of the
    earlier generations in `lineage`. If the ledger reaches the TxID `at_least`, the pod also deletes the snapshots of
    the generations in `prune`, and empties the generations in `remove`. The rest of the volume is read-only.
    """
    ancestors = [number for number in lineage if number < record.generation and record.command is Command.RECOVER]
    snapshots = [
        f"{layout.generation(number)}/{layout.SNAPSHOTS}" for number in (*prune, *ancestors, record.generation)
    ]
    arguments = [
        *_scrub_arguments(spec, record.generation),
        *(["--whole"] if whole else []),
        *(argument for number in remove for argument in ("--remove", str(number))),
        *(argument for number in prune for argument in ("--prune", str(number))),
        *(["--at-least", str(at_least)] if at_least is not None else []),
        *(argument for address in peers for argument in ("--snapshots-from", address)),
    ]
    return helper_pod(
        spec,
        network,
        name=names.scrubber(record.name),
        kind=Kind.SCRUBBER,
        container=operator_container(image, arguments),
        volumes=[ledger_volume(record.volume, [layout.VERIFIED, *snapshots, *map(layout.generation, remove)])],
        extra_labels={labels.WHOLE_SCRUB: "true"} if whole else None,
        alongside=record,
    )


def write_checker_pod(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, record: NodeRecord, tx_id: TxID
) -> dict[str, Any]:
    """Return the scrubber that only looks for one transaction on the volume of a running node.

    Like every pod alongside a node, it has no RuntimeClass. It therefore sees the volume itself, and not a copy.
    """
    arguments = ["find", *_VOLUME, "--generation", str(record.generation), "--tx-id", str(tx_id)]
    return helper_pod(
        spec,
        network,
        name=names.write_checker(record.name),
        kind=Kind.WRITE_CHECKER,
        container=operator_container(image, arguments),
        volumes=[read_only_ledger_volume(record.volume)],
        alongside=record,
    )


def spare_scrubber_pod(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, volume: str, generation: int
) -> dict[str, Any]:
    """Return the pod that verifies the ledger on a volume without a node. It writes only its verification record."""
    return helper_pod(
        spec,
        network,
        name=names.spare_scrubber(volume, generation),
        kind=Kind.SPARE_SCRUBBER,
        container=operator_container(image, [*_scrub_arguments(spec, generation), "--whole"]),
        volumes=[ledger_volume(volume, [layout.VERIFIED])],
    )


def _scrub_arguments(spec: CCFNetworkSpec, generation: int) -> list[str]:
    keep = str(spec.snapshots.keep)
    return ["scrub", *_VOLUME, *_WRITABLE, "--generation", str(generation), "--keep-snapshots", keep]


def _plan_volume(joiner: NodeRecord) -> Volume:
    """Return the joiner's ConfigMap, which contains the token that authorizes the transfer."""
    return Volume("config", {"configMap": {"name": joiner.name}}, [read_only(layout.CONFIG)])
