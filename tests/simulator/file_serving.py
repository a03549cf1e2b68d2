"""Serves snapshots and ledger chunks over HTTP, on interfaces that enable the feature (CCF facts §1.1, §14.3)."""

import base64
import re
from hashlib import sha256
from pathlib import Path

from simulator import nodes_table, snapshots
from simulator.http1 import Response
from simulator.ledger_format import SINGLETON_KEY
from simulator.node_call import Call, Refused, redirect, redirect_to_primary
from simulator.versions import Behaviour


def newest_snapshot(call: Call) -> Response:
    """Redirect to the newest snapshot."""
    _require_feature(call, "SnapshotRead")
    if call.node.consensus is None:
        raise Refused(500, "InternalError", "Primary unknown")
    if not call.node.consensus.is_primary and call.node.consensus.primary_id is not None:
        return redirect_to_primary(call, call.request.target)
    since = int(call.parameters.get("since", "0"))
    first = since if call.node.config.build.has(Behaviour.SNAPSHOT_SINCE_ITSELF) else since + 1
    newest = max(snapshots.committed(call.node.config.snapshots_directory), default=None)
    if newest is None or newest[0] < first:
        raise Refused(404, "ResourceNotFound", f"This node has no committed snapshots since {since}")
    location = f"https://{call.interface.published}/node/snapshot/{newest[1].name}"
    return Response(308, b"", {"location": location})


def snapshot(call: Call) -> Response:
    """Serve a snapshot, or a byte range of it."""
    _require_feature(call, "SnapshotRead")
    name = call.path_parameters["snapshot_name"]
    content = _read(call.node.config.snapshots_directory / name, f"a snapshot named {name}")
    return _serve(call, content, {"x-ms-ccf-snapshot-name": name})


def create_snapshot(call: Call) -> Response:
    """Request a snapshot at the next signature. The write triggers a signature even on an idle network."""
    _require_feature(call, "SnapshotCreate")
    call.tx.put("public:ccf.internal.snapshot_create", SINGLETON_KEY, b"0")
    call.keep_writes = True
    call.consensus().snapshot_at_next_signature()
    return Response(204)


def chunk_since(call: Call) -> Response:
    """Redirect to the committed chunk that holds a transaction: on this node, the next node by ID, or the primary."""
    _require_feature(call, "LedgerChunkRead")
    if "since" not in call.parameters:
        raise Refused(400, "InvalidQueryParameterValue", "Missing required query parameter 'since'")
    since = int(call.parameters["since"])
    here, ledger = call.request.path, call.node.ledger
    found = ledger.committed_chunk(since)
    if found is not None:
        return Response(308, b"", {"location": f"https://{call.interface.published}{here}/{found.name}"})
    if since < ledger.began_after:
        return redirect(call, _next_node(call), f"{here}?since={since}")
    if not call.consensus().is_primary and call.consensus().primary_id is not None:
        return redirect_to_primary(call, f"{here}?since={since}")
    raise Refused(404, "ResourceNotFound", f"This node has no ledger chunk including index {since}")


def chunk(call: Call) -> Response:
    """Serve a committed chunk, or a byte range of it."""
    _require_feature(call, "LedgerChunkRead")
    name = call.path_parameters["chunk_name"]
    content = _read(call.node.config.ledger_directory / name, f"a ledger chunk named {name}")
    return _serve(call, content, {"x-ms-ccf-ledger-chunk-name": name})


def _next_node(call: Call) -> str:
    """Return the node with the next ID regardless of its status, even if it no longer runs."""
    others = sorted(nodes_table.rows(call.tx).keys() - {call.node.node_id})
    if not others:
        raise Refused(500, "InternalError", "Cannot redirect request. No other nodes present in the network")
    return next((one for one in others if one > call.node.node_id), others[0])


def _read(path: Path, what: str) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise Refused(404, "ResourceNotFound", f"This node does not have {what}") from error


def _serve(call: Call, content: bytes, headers: dict[str, str]) -> Response:
    headers["accept-ranges"] = "bytes"
    if call.node.config.build.has(Behaviour.STANDARD_RANGES):
        return _standard(call, content, headers)
    if call.request.method == "HEAD":
        return Response(200, content, headers)
    start, end = _range(call, len(content), last=0)
    headers["content-range"] = f"bytes {start}-{end}/{len(content)}"
    return Response(206, content[start:end], {**headers, "content-type": "application/octet-stream"})


def _standard(call: Call, content: bytes, headers: dict[str, str]) -> Response:
    """Follow standard HTTP: send partial content only for a range request, and 304 if the client's ETag matches."""
    start, end = _range(call, len(content), last=1)
    part = content[start:end]
    tag = f'"sha-256=:{base64.b64encode(sha256(part).digest()).decode()}:"'
    headers["etag"] = tag
    if call.request.headers.get("if-none-match") in (tag, "*"):
        return Response(304, b"", headers)
    headers["content-type"] = "application/octet-stream"
    if "range" not in call.request.headers:
        return Response(200, part, headers)
    return Response(206, part, {**headers, "content-range": f"bytes {start}-{end - 1}/{len(content)}"})


def _range(call: Call, size: int, *, last: int) -> tuple[int, int]:
    """Return the requested range as (start, exclusive end). `last` is added to the end that the client sent."""
    asked = re.fullmatch(r"bytes=(\d+)-(\d*)", call.request.headers.get("range", "bytes=0-"))
    if asked is None:
        raise Refused(400, "InvalidHeaderValue", "Unable to parse the range")
    start, end = int(asked[1]), min(int(asked[2]) + last, size) if asked[2] else size
    if start > end:
        raise Refused(400, "InvalidHeaderValue", f"Invalid range: Start ({start}) and end ({end}) out of order")
    return start, end


def _require_feature(call: Call, feature: str) -> None:
    if not call.node.config.build.has(Behaviour.OPERATOR_FEATURES):
        return
    if feature in call.interface.raw.get("enabled_operator_features", ()):
        return
    if call.node.config.build.has(Behaviour.FEATURE_OFF_IS_EXPLAINED):
        raise Refused(404, "ResourceNotFound", f"Unknown path: {call.request.path.removeprefix('/node')}.")
    raise Refused.without_reason(404)
