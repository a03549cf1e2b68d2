"""The `/node` frontend, where a node reports on itself and its service (CCF facts §1)."""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cache
from typing import Any, NamedTuple

from simulator import file_serving, joining, nodes_table, quote, receipts
from simulator.gov_tables import (
    NODES,
    PREVIOUS_SERVICE_IDENTITY,
    SERVICE_CONFIG,
    SERVICE_INFO,
    read_json,
)
from simulator.http1 import Request, Response
from simulator.identity import KeyPair, endorse_service
from simulator.identity_history import service_at
from simulator.kv import TxID
from simulator.ledger import LedgerError
from simulator.node_call import Call, NodeView, Refused, redirect_to_primary, with_txid
from simulator.versions import Behaviour


def _state(call: Call) -> Response:
    node = call.node
    body: dict[str, Any] = {
        "last_signed_seqno": node.store.last_signed.seqno,
        "node_id": node.node_id,
        "startup_seqno": node.startup_seqno,
        "state": node.state,
        "stop_notice": node.stop_notice,
    }
    if node.recovery_progress is not None:
        body["recovery_target_seqno"], body["last_recovered_seqno"] = node.recovery_progress
    return call.answer(body)


def _network(call: Call) -> Response:
    info = read_json(call.tx, SERVICE_INFO)
    if info is None:
        raise Refused(404, "ResourceNotFound", "Service state not available.")
    consensus = call.node.consensus
    return call.answer(
        {
            "current_service_create_txid": info.get("current_service_create_txid"),
            "current_view": None if consensus is None else consensus.view,
            "primary_id": None if consensus is None else consensus.primary_id,
            "recovery_count": info.get("recovery_count", 0),
            "service_certificate": info["cert"],
            "service_data": info.get("service_data"),
            "service_status": info["status"],
        }
    )


def _nodes(call: Call) -> Response:
    status = call.parameters.get("status")
    if status is not None and status not in ("Pending", "Trusted", "Retired"):
        raise Refused(400, "InvalidQueryParameterValue", f"Query parameter '{status}' is not a valid node status")
    host, port = call.parameters.get("host"), call.parameters.get("port")
    found = []
    for node_id, row in nodes_table.rows(call.tx).items():
        published = [one["published_address"].rpartition(":") for one in row["rpc_interfaces"].values()]
        if status is not None and row["status"] != status:
            continue
        if host is not None and not any(one[0] == host for one in published):
            continue
        if port is not None and not any(one[2] == port for one in published):
            continue
        found.append(_format_node(call, node_id, row))
    return call.answer({"nodes": found})


def _one_node(call: Call) -> Response:
    return call.answer(_require_node_row(call, call.path_parameters["node_id"]))


def _self(call: Call) -> Response:
    row = nodes_table.row(call.tx, call.node.node_id)
    if row is not None:
        return call.answer(_format_node(call, call.node.node_id, row))
    mine = call.node.applicant.row("Pending")
    return call.answer(nodes_table.format_row(call.node.node_id, mine, primary=False, last_written=0))


def _primary_node(call: Call) -> Response:
    primary = call.consensus().primary_id
    if primary is None:
        raise Refused(500, "InternalError", "Primary unknown")
    return call.answer(_require_node_row(call, primary))


def _require_node_row(call: Call, node_id: str) -> dict[str, Any]:
    row = nodes_table.row(call.tx, node_id)
    if row is None:
        raise Refused(404, "ResourceNotFound", "Node not found")
    return _format_node(call, node_id, row)


def _format_node(call: Call, node_id: str, row: Mapping[str, Any]) -> dict[str, Any]:
    consensus = call.node.consensus
    primary = consensus is not None and consensus.primary_id == node_id
    written = call.tx.version_of(NODES, node_id.encode()) or 0
    return nodes_table.format_row(node_id, row, primary=primary, last_written=written)


def _removable(call: Call) -> Response:
    committed = call.node.store.begin(committed=True)
    gone = {node_id: row for node_id, row in nodes_table.rows(committed).items() if row.get("retired_committed")}
    consensus = call.node.consensus
    primary = None if consensus is None else consensus.primary_id
    shown = [
        nodes_table.format_row(
            node_id,
            row,
            primary=node_id == primary,
            last_written=committed.version_of(NODES, node_id.encode()) or 0,
        )
        for node_id, row in gone.items()
        if nodes_table.row(call.tx, node_id) is not None
    ]
    return call.answer({"nodes": shown})


def _delete_node(call: Call) -> Response:
    node_id = call.path_parameters["node_id"]
    row = nodes_table.row(call.tx, node_id)
    if row is None:
        raise Refused(404, "ResourceNotFound", "No such node")
    committed = nodes_table.row(call.node.store.begin(committed=True), node_id)
    if row["status"] != "Retired" or committed is None or not committed.get("retired_committed"):
        raise Refused(400, "NodeNotRetiredCommitted", "Node is not completely retired")
    nodes_table.remove(call.tx, node_id)
    call.keep_writes = True
    return Response.json(True)


def _is_primary(call: Call) -> Response:
    if call.node.consensus is not None and call.node.consensus.is_primary:
        return Response(200)
    raise Refused(404, "ResourceNotFound", "Node is not primary")


def _head_primary(call: Call) -> Response:
    if call.node.consensus is not None and call.node.consensus.is_primary:
        return Response(200)
    return redirect_to_primary(call, "/node/primary")


def _backup(call: Call) -> Response:
    if call.node.consensus is None or not call.node.consensus.is_primary:
        return Response(200)
    raise Refused(404, "ResourceNotFound", "Node is not backup")


def _consensus(call: Call) -> Response:
    return Response.json({"details": call.consensus().details()})


def _config(call: Call) -> Response:
    latest = call.consensus().configuration()
    return Response.json({node_id: {"address": address} for node_id, address in latest.items()})


def _commit(call: Call) -> Response:
    consensus = call.node.consensus
    if consensus is None:
        raise Refused(500, "InternalError", "Error code: Uninitialised")
    body: dict[str, Any] = {"transaction_id": str(consensus.committed)}
    since = call.parameters.get("view_history_since")
    if since is not None or call.parameters.get("view_history") == "true":
        first = 1 if since is None else int(since)
        body["view_history"] = [
            str(one) for one in consensus.view_history() if one.view >= first and one.seqno <= consensus.committed.seqno
        ]
    return Response.json(body)


def _tx(call: Call) -> Response:
    txid = _requested_txid(call)
    return Response.json({"transaction_id": str(txid), "status": call.node.transaction_status(txid.view, txid.seqno)})


def _requested_txid(call: Call) -> TxID:
    text = call.parameters.get("transaction_id", "")
    try:
        return TxID.parse(text)
    except ValueError:
        message = f"The value '{text}' passed as 'transaction_id' could not be converted to a valid Transaction ID."
        raise Refused(400, "InvalidQueryParameterValue", message) from None


def _version(call: Call) -> Response:
    return Response.json(call.node.config.build.answer)


def _ready_app(call: Call) -> Response:
    node = call.node
    ready = node.state == "PartOfNetwork" and node.user_frontend_open and not node.stop_notice
    return Response(204 if ready else 503)


def _ready_gov(call: Call) -> Response:
    node = call.node
    serving = node.state in ("PartOfNetwork", "PartOfPublicNetwork", "ReadingPrivateLedger")
    return Response(204 if serving and node.member_frontend_open and not node.stop_notice else 503)


def _metrics(call: Call) -> Response:
    return Response.json({"sessions": call.node.metrics()})


def _memory(call: Call) -> Response:
    with open("/proc/self/statm") as file:
        used = int(file.read().split()[1]) * 4096
    return Response.json(
        {"max_total_heap_size": 2**63, "current_allocated_heap_size": used, "peak_allocated_heap_size": used}
    )


def _service_configuration(call: Call) -> Response:
    configuration = read_json(call.tx, SERVICE_CONFIG)
    return with_txid(Response(204), call.node.store) if configuration is None else call.answer(configuration)


def _previous_identity(call: Call) -> Response:
    previous = read_json(call.tx, PREVIOUS_SERVICE_IDENTITY)
    if previous is None:
        raise Refused(404, "ResourceNotFound", "This service is not a recovery of a previous service.")
    return call.answer({"previous_service_identity": previous})


def _self_signed(call: Call) -> Response:
    return Response.json({"self_signed_certificate": call.node.self_signed})


def _quote(node_id: str, info: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "endorsements": info.get("endorsements", ""),
        "format": info["format"],
        "node_id": node_id,
        "raw": info["quote"],
        "measurement": quote.claims(info)["measurement"].encode().hex(),
    }


def _quotes(call: Call) -> Response:
    rows = {node_id: row for node_id, row in nodes_table.rows(call.tx).items() if row["status"] == "Trusted"}
    return call.answer({"quotes": [_quote(node_id, row["quote_info"]) for node_id, row in rows.items()]})


def _own_quote(call: Call) -> Response:
    return call.answer(_quote(call.node.node_id, call.node.applicant.quote_info))


def _receipt(call: Call) -> Response:
    txid = _committed_transaction(call)
    if not _has_chain_of_secrets(call):
        return _not_available(txid)
    _require_service_identity(call, txid)
    try:
        found = receipts.receipt(call.node.store, call.node.ledger, txid.seqno)
    except LookupError as error:
        raise Refused(404, "ResourceNotFound", f"Transaction {txid} has no receipt of a node.") from error
    if found is None:
        return _not_available(txid)
    del found["is_signature_transaction"]  # only the receipt in a snapshot has this field
    service = read_json(call.tx, SERVICE_INFO)
    with suppress(LedgerError):
        if (author := service_at(call.node.ledger, service, txid.seqno)) is not service:
            key = KeyPair.from_pem(call.node.service_private_key())
            found["service_endorsements"] = [endorse_service(author["cert"], key, service["cert"])]
    return Response.json(found)


def _cose_receipt(call: Call) -> Response:
    txid = _committed_transaction(call)
    if not _has_chain_of_secrets(call):
        return _not_available(txid)
    _require_service_identity(call, txid)
    try:
        found = receipts.cose_receipt(call.node.store, call.node.ledger, txid.seqno)
    except LookupError as error:
        raise Refused(404, "ResourceNotFound", f"Transaction {txid} has no COSE receipt.") from error
    return _not_available(txid) if found is None else Response(200, found, {"content-type": "application/cose"})


def _committed_transaction(call: Call) -> TxID:
    txid = _requested_txid(call)
    status = call.node.transaction_status(txid.view, txid.seqno)
    if status == "Invalid":
        raise Refused(404, "TransactionInvalid", f"Transaction {txid} is invalid.")
    if status != "Committed":
        raise Refused(404, "TransactionPendingOrUnknown", f"Transaction {txid} is not available.")
    service = read_json(call.tx, SERVICE_INFO)
    if service["status"] != "Open" and txid.view < TxID.parse(service["current_service_create_txid"]).view:
        raise Refused(404, "TransactionInvalid", f"Transaction {txid} is unavailable until the recovery is complete.")
    return txid


def _require_service_identity(call: Call, txid: TxID) -> None:
    service = read_json(call.node.store.begin(), SERVICE_INFO)
    with suppress(LedgerError):  # with a gap in the ledger, the receipt is reported as not available yet
        if call.node.identity_history.is_unavailable(call.node.ledger, service, txid.seqno):
            raise Refused(500, "InternalError", f"The identity of the service of {txid} cannot be fetched.")


def _not_available(txid: TxID) -> Response:
    message = f"Historical transaction {txid} is not currently available."
    return Response(202, message.encode(), {"content-type": "text/plain", "retry-after": "3"})


def _has_chain_of_secrets(call: Call) -> bool:
    """Return whether every entry that holds a ledger secret is readable.

    If one is missing, a node serves no receipts, even for new transactions (CCF facts §14.1).
    """
    try:
        for seqno in call.node.replica.secrets_history.seqnos:
            call.node.ledger.read(seqno)
    except LedgerError:
        return False
    return True


def _js_metrics(call: Call) -> Response:
    return Response.json(
        {
            "bytecode_size": 0,
            "bytecode_used": False,
            "max_execution_time": 1000,
            "max_heap_size": 100 * 1024 * 1024,
            "max_stack_size": 1024 * 1024,
        }
    )


def _index_strategies(call: Call) -> Response:
    return Response.json([])


def _jwt_metrics(call: Call) -> Response:
    return Response.json({"attempts": 0, "failures": 0, "successes": 0})


def _join(call: Call) -> Response:
    try:
        outcome = joining.accept(call.tx, call.node, json.loads(call.request.body))
    except joining.NotPrimary:
        return redirect_to_primary(call, "/node/join")
    except joining.JoinRefused as refusal:
        raise Refused(refusal.status, refusal.code, refusal.message) from refusal
    except (ValueError, KeyError, TypeError) as error:
        raise Refused(400, "InvalidInput", f"Error during deserialisation: {error}") from error
    call.keep_writes = outcome.changed
    return Response.json(outcome.body)


def _api(call: Call) -> Response:
    hidden = ("/node/snapshot", "/node/ledger")
    paths = (path for (method, path) in _endpoints(call.node) if method == "GET" and not path.startswith(hidden))
    return Response.json({"paths": sorted(paths)})


Endpoint = Callable[[Call], Response]

_CREATE_SNAPSHOT = "/node/snapshot:create"

_ENDPOINTS: dict[tuple[str, str], Endpoint] = {
    ("GET", "/node/api"): _api,
    ("GET", "/node/attestations"): _quotes,
    ("GET", "/node/attestations/self"): _own_quote,
    ("GET", "/node/backup"): _backup,
    ("GET", "/node/commit"): _commit,
    ("GET", "/node/config"): _config,
    ("GET", "/node/consensus"): _consensus,
    ("GET", "/node/index/strategies"): _index_strategies,
    ("GET", "/node/js_metrics"): _js_metrics,
    ("GET", "/node/jwt_keys/refresh/metrics"): _jwt_metrics,
    ("GET", "/node/metrics"): _metrics,
    ("GET", "/node/network"): _network,
    ("GET", "/node/network/nodes"): _nodes,
    ("GET", "/node/network/nodes/primary"): _primary_node,
    ("GET", "/node/network/nodes/self"): _self,
    ("GET", "/node/network/nodes/{node_id}"): _one_node,
    ("DELETE", "/node/network/nodes/{node_id}"): _delete_node,
    ("GET", "/node/network/removable_nodes"): _removable,
    ("GET", "/node/primary"): _is_primary,
    ("HEAD", "/node/primary"): _head_primary,
    ("GET", "/node/quotes"): _quotes,
    ("GET", "/node/quotes/self"): _own_quote,
    ("GET", "/node/ready/app"): _ready_app,
    ("GET", "/node/ready/gov"): _ready_gov,
    ("GET", "/node/receipt"): _receipt,
    ("GET", "/node/self_signed_certificate"): _self_signed,
    ("GET", "/node/service/configuration"): _service_configuration,
    ("GET", "/node/service/previous_identity"): _previous_identity,
    ("GET", "/node/snapshot"): file_serving.newest_snapshot,
    ("HEAD", "/node/snapshot"): file_serving.newest_snapshot,
    ("GET", "/node/snapshot/{snapshot_name}"): file_serving.snapshot,
    ("HEAD", "/node/snapshot/{snapshot_name}"): file_serving.snapshot,
    ("GET", "/node/state"): _state,
    ("GET", "/node/tx"): _tx,
    ("GET", "/node/version"): _version,
    ("POST", "/node/join"): _join,
}

_LEDGER_CHUNKS: dict[str, Endpoint] = {"": file_serving.chunk_since, "/{chunk_name}": file_serving.chunk}

_VERSIONED_ENDPOINTS: dict[Behaviour, dict[tuple[str, str], Endpoint]] = {
    Behaviour.MEMORY_ENDPOINT: {("GET", "/node/memory"): _memory},
    Behaviour.COSE_RECEIPT_ENDPOINT: {("GET", "/node/receipt/cose"): _cose_receipt},
    Behaviour.SNAPSHOT_CREATE: {("POST", _CREATE_SNAPSHOT): file_serving.create_snapshot},
}


def _endpoints(node: NodeView) -> dict[tuple[str, str], Endpoint]:
    """Return the endpoints of the node's CCF version."""
    build = node.config.build
    known = dict(_ENDPOINTS)
    for behaviour, endpoints in _VERSIONED_ENDPOINTS.items():
        if build.has(behaviour):
            known |= endpoints
    if build.has(Behaviour.LEDGER_CHUNKS):
        for rest, endpoint in _LEDGER_CHUNKS.items():
            known |= {(verb, f"/node/ledger_chunk{rest}"): endpoint for verb in ("GET", "HEAD")}
    return known


def is_write(request: Request) -> bool:
    """Return whether only the primary can answer. The join endpoint does its own redirection."""
    return request.method == "DELETE" or request.path == _CREATE_SNAPSHOT


def handle(call: Call) -> Response:
    """Answer a request under `/node`. The caller applies the transaction if `call.keep_writes` is set."""
    endpoint = _find(call)
    try:
        return endpoint(call)
    except Refused as refusal:
        return refusal.response


def declared_path(node: NodeView, request: Request) -> str | None:
    """Return the path template of the matching endpoint, with its parameter names, or None if none matches."""
    route = _routes(node, request.path).get(request.method)
    return route.declared if route is not None else None


class _Route(NamedTuple):
    declared: str
    endpoint: Endpoint
    parameters: dict[str, str]


def _routes(node: NodeView, path: str) -> dict[str, _Route]:
    """Return the routes that match `path`, by method. A literal path takes precedence over one with a parameter."""
    fitting: dict[str, _Route] = {}
    for (verb, declared), endpoint in sorted(_endpoints(node).items(), key=lambda one: "{" in one[0][1]):
        match = _pattern(declared).fullmatch(path)
        if match is not None:
            fitting.setdefault(verb, _Route(declared, endpoint, match.groupdict()))
    return fitting


@cache
def _pattern(declared: str) -> re.Pattern[str]:
    return re.compile(re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+)", declared))


def _find(call: Call) -> Endpoint:
    path = call.request.path
    fitting = _routes(call.node, path)
    if (route := fitting.get(call.request.method)) is not None:
        call.path_parameters = route.parameters
        return route.endpoint
    allowed = ", ".join(sorted(fitting))
    refusal = (
        Refused(405, "UnsupportedHttpVerb", f"Allowed methods for '{path}' are: {allowed}.")
        if fitting
        else Refused(404, "ResourceNotFound", f"Unknown path: {path.removeprefix('/node')}.")
    )

    def refuse(_: Call) -> Response:
        raise refusal

    return refuse
