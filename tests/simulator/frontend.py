"""Handles the HTTP requests on an interface: routing, forwarding and session consistency (CCF facts §1)."""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Protocol

from simulator import app, gov_types, governance, node_api, node_call, nodes_table
from simulator.config import Interface
from simulator.http1 import Request, Response
from simulator.kv import Tx, TxID
from simulator.versions import Behaviour


class Host(node_call.NodeView, gov_types.NodeHooks, Protocol):
    """The node that serves the requests."""

    def execute(self, tx: Tx) -> TxID:
        """Append the transaction's writes to the ledger."""
        ...

    def discard(self, tx: Tx) -> None:
        """Drop the state that hooks recorded for a discarded transaction."""
        ...

    def at_capacity(self) -> bool:
        """Return whether too many transactions are uncommitted to accept another write."""
        ...

    async def forward(self, request: Request, interface: Interface) -> Response: ...


class Frontend:
    """Answers the requests of one connection."""

    def __init__(self, node: Host, interface: Interface) -> None:
        self._node = node
        self._interface = interface
        self._view: int | None = None  # The session is bound to the view of its first request.

    async def answer(self, request: Request) -> Response:
        if not self._accepts(request):
            return Response(503, b"", {})
        return await _answer(self._node, self._interface, request, self._check_session)

    def _accepts(self, request: Request) -> bool:
        """Return whether the interface's `accepted_endpoints` allow the request.

        CCF matches the path as the endpoint declares it (CCF facts §3). The simulator does so only under `/node`. CCF
        skips the check for requests that a backup forwarded, and before consensus exists.
        """
        accepted = self._interface.accepted_endpoints
        if accepted is None or self._node.consensus is None:
            return True
        path = node_api.declared_path(self._node, request) if request.path.startswith("/node/") else request.path
        return path is None or any(re.fullmatch(one, path) for one in accepted)

    def _check_session(self) -> Response | None:
        consensus = self._node.consensus
        if consensus is None:
            return None
        if self._view is not None and self._view != consensus.view:
            message = (
                f"Potential loss of session consistency on this session started in view {self._view}. "
                f"The current view is {consensus.view}."
            )
            return Response.error(500, "SessionConsistencyLost", message, close=True)
        self._view = consensus.view
        return None


async def answer_forwarded(node: Host, interface: Interface, request: Request) -> Response:
    """Answer a request that a backup has forwarded to this node."""
    if not node.can_write():
        return _unknown_primary()
    return await _answer(node, replace(interface, redirections=None), request, lambda: None)


async def _answer(
    node: Host, interface: Interface, request: Request, check_session: Callable[[], Response | None]
) -> Response:
    path = request.path
    refused = _store_not_ready(node, path) or _closed_frontend_error(node, path) or check_session()
    if refused is not None:
        return refused
    if path.startswith("/node/"):
        if node_api.is_write(request) and not node.can_write():
            return await _route_to_primary(node, interface, request)
        return _node(node, interface, request)
    tx = node.store.begin()
    asked = gov_types.Request(request.method, path, request.query, request.headers, request.body, request.certificate)
    build = node.config.build
    if path.startswith("/gov/"):
        if build.has(Behaviour.GOVERNANCE_WITHOUT_VERSION):
            asked = governance.with_version(asked)
        writes, handle = governance.is_write(asked), governance.handle
    elif path.startswith("/app/"):
        writes, handle = app.is_write(tx, asked), app.handle
    else:
        return Response.error(404, "ResourceNotFound", f"Unknown path: {path}.")
    if build.has(Behaviour.BACKUPS_PUSH_BACK) and node.at_capacity():
        return _too_many_pending()
    if interface.redirections is not None and path.startswith("/app/"):
        strategy = app.redirection_strategy(tx, asked)
        if strategy == ("to_backup" if node.can_write() else "to_primary"):
            return _redirect(node, interface, request, strategy)
    elif writes and not node.can_write():
        return await _route_to_primary(node, interface, request)
    if writes and node.at_capacity():
        return _too_many_pending()
    answered = handle(tx, asked, node)
    response = Response(answered.status, answered.body, answered.headers)
    return _finish(node, tx, response, keep=answered.keep_writes)


def _node(node: Host, interface: Interface, request: Request) -> Response:
    call = node_call.Call(node, interface, request, node.store.begin())
    response = node_api.handle(call)
    return _finish(node, call.tx, response, keep=True) if call.keep_writes else response


def _finish(node: Host, tx: Tx, response: Response, *, keep: bool) -> Response:
    if not keep:
        node.discard(tx)
        return response
    if not tx.writes:
        return node_call.with_txid(response, node.store)
    if not node.can_write():
        node.discard(tx)
        return _unknown_primary()
    if node.has(Behaviour.LARGE_TRANSACTIONS_ARE_REFUSED) and _written_bytes(tx) > node.config.max_transaction_size:
        node.discard(tx)
        return Response.error(413, "TransactionTooLarge", "The transaction is larger than the ledger takes.")
    return response.with_header("x-ms-ccf-transaction-id", str(node.execute(tx)))


def _written_bytes(tx: Tx) -> int:
    return sum(len(key) + len(value or b"") for table in tx.writes.values() for key, value in table.items())


_NEED_NO_STORE = frozenset(
    f"/node/{name}"
    for name in ("version", "ready/app", "ready/gov", "consensus", "config", "metrics", "self_signed_certificate")
)
"""Endpoints that need no transaction, no authentication and no forwarding."""


def _store_not_ready(node: Host, path: str) -> Response | None:
    outside_service = node.state in ("Initialized", "Pending", "ReadingPublicLedger")
    needs_store = path.startswith("/node/") and path not in _NEED_NO_STORE
    if outside_service and needs_store and node.has(Behaviour.STORE_MUST_BE_READY):
        return Response.error(503, "FrontendNotOpen", "KV store is not ready.")
    return None


def _closed_frontend_error(node: Host, path: str) -> Response | None:
    open_ = {"/gov/": node.member_frontend_open, "/app/": node.user_frontend_open}
    for prefix, is_open in open_.items():
        if path.startswith(prefix) and not is_open:
            return Response.error(404, "FrontendNotOpen", "Frontend is not open.")
    return None


async def _route_to_primary(node: Host, interface: Interface, request: Request) -> Response:
    if interface.redirections is not None:
        return _redirect(node, interface, request, "to_primary")
    primary = None if node.consensus is None else node.consensus.primary_id
    if primary is None or primary == node.node_id:
        return _unknown_primary()
    return await node.forward(request, interface)


def _redirect(node: Host, interface: Interface, request: Request, strategy: str) -> Response:
    """Redirect a request. A missing resolver selects the primary, even for the strategy "to_backup"."""
    target = (interface.redirections or {}).get(strategy, {}).get("target", {})
    tx, primary = node.store.begin(), None if node.consensus is None else node.consensus.primary_id
    backups = (one for one, row in nodes_table.rows(tx).items() if row["status"] == "Trusted" and one != primary)
    chosen = next(backups, None) if target.get("role") == "backup" else primary
    address = target.get("address") or (chosen and node_call.interface_of(tx, chosen, interface.name))
    if not address:
        code = "PrimaryNotFound" if strategy == "to_primary" else "BackupNotFound"
        return Response.error(503, code, "Request should be redirected to an unknown node.")
    return Response(307, b"", {"location": f"https://{address}{request.target}"})


def _too_many_pending() -> Response:
    return Response.error(503, "TooManyPendingTransactions", "Too many transactions pending commit on the service.")


def _unknown_primary() -> Response:
    return Response.error(503, "InternalError", "RPC could not be forwarded to unknown primary.")
