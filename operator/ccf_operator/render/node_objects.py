"""Renders the two objects of a node: its ConfigMap and its pod.

The ConfigMap has the CCF configuration, the plan for `stage`, and the files that they use.
"""

from collections.abc import Iterator
from typing import Any

from ccf_operator.api.node_status import Command, LedgerHistory, NodeRecord
from ccf_operator.ccf.versions.upgrades import needs_cose_snapshots
from ccf_operator.contract import layout
from ccf_operator.contract.layout import STAGE_FILE
from ccf_operator.contract.stage_plan import Former, HistoryPlan, StagePlan, dump_plan
from ccf_operator.model import labels, names
from ccf_operator.model.digests import digest
from ccf_operator.model.text import to_json
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.node_config_map import node_config_map
from ccf_operator.render.node_pod_forms import next_pod
from ccf_operator.render.node_spec import NodeOrder


def node_objects(order: NodeOrder) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the node's ConfigMap and pod, in creation order. Until a staging pod has reported, that is the pod.

    Both have a digest of the files. Another operator release may render the same node differently, and the digest
    prevents mixing the objects of two releases. The digest omits the plan for `stage`, which depends on when it is
    rendered and has its own format version.
    """
    files, node = config_map(order), next_pod(order)
    rendered = digest({name: text for name, text in files["data"].items() if name != STAGE_FILE})
    for manifest in (files, node):
        manifest["metadata"]["annotations"][labels.CONFIG_DIGEST] = rendered
    return files, node


def config_map(order: NodeOrder) -> dict[str, Any]:
    """Return the immutable ConfigMap of a node.

    All of its content is public, except for a joiner's transfer token, which is valid until the joiner's volume has the
    complete ledger. With that token, someone could receive the public part of the ledger, or send the joiner a ledger,
    which must still pass verification.
    """
    own_data = {"name": order.record.name, "volume": order.record.volume, "generation": order.record.generation}
    # Members rely on this key, so only the operator may set it.
    node_data = {key: value for key, value in (order.spec.node_data or {}).items() if key != layout.ONE_WORKER_KEY}
    if order.record.has_one_worker:
        node_data[layout.ONE_WORKER_KEY] = True
    files = {
        layout.CONFIG_FILE: config_json(order),
        layout.STAGE_FILE: dump_plan(stage_plan(order)),
        layout.NODE_DATA_FILE: to_json(node_data | own_data),
        **_files(order),
    }
    return node_config_map(order, files)


def stage_plan(order: NodeOrder) -> StagePlan:
    """Return the plan for `stage`: the generation to create, the lineage to verify, and the data for its manifest."""
    record = order.record
    return StagePlan(
        network=order.network,
        volume=record.volume,
        node=record.name,
        generation=record.generation,
        command=record.command,
        lineage=order.lineage,
        attempt=record.attempt,
        planned_at=(record.first_planned_at or record.planned_at).isoformat(),
        possibly_opened=order.possibly_opened,
        service_certificate=record.service_certificate,
        recovery_count=order.recovery_count,
        configuration=order.configuration,
        least_ledger_bytes=record.least_ledger_bytes,
        synchronous=order.is_synchronous,
        recovered=order.recovered,
        former=tuple(place for node in order.former for place in _former(node)),
        history=_history(order, record.history) if record.history is not None else None,
    )


def _history(order: NodeOrder, history: LedgerHistory) -> HistoryPlan:
    return HistoryPlan(
        least_snapshot=history.least_snapshot,
        recent_snapshot=history.recent_snapshot,
        fresh=order.fresh_snapshot,
        lineage=tuple(history.lineage),
        service=history.service,
        until=history.until,
        required=history.required,
        joins=history.joins,
        token=order.history_token if order.record.command is Command.JOIN else "",
        backfill=bool(history.backfill),
        snapshot_sources=order.snapshot_sources,
        chunk_sources=order.chunk_sources,
        compare_ms=history.compare_ms,
        cose_only=needs_cose_snapshots(order.version),
    )


def _former(node: NodeRecord) -> Iterator[Former]:
    """Yield the addresses at which `stage` checks whether a node of the previous service is still running.

    Both ports are needed. A NetworkPolicy may block the operator interface, and the join interface opens only after the
    service endorses the node (CCF facts §1).
    """
    for port in (names.OPERATOR_PORT, node.join_port):
        if port is not None:
            yield Former(node.name, node.node_id or "", node.pod_ip or "", port)


def _files(order: NodeOrder) -> dict[str, str]:
    record = order.record
    if record.command is Command.JOIN:
        return {layout.SERVICE_CERTIFICATE_FILE: record.service_certificate or ""}
    data = order.spec.service_data
    files = {layout.SERVICE_DATA_FILE: to_json(data)} if data is not None else {}
    if record.command is Command.RECOVER:
        return {layout.PREVIOUS_CERTIFICATE_FILE: record.service_certificate or "", **files}
    files |= {layout.constitution_file(index): text for index, (_, text) in enumerate(order.inputs.constitution)}
    for index, member in enumerate(order.inputs.members):
        files[layout.member_certificate(index)] = member.certificate
        if member.encryption_public_key is not None:
            files[layout.member_encryption_key(index)] = member.encryption_public_key
        if member.data is not None:
            files[layout.member_data(index)] = to_json(member.data)
    return files
