"""A request under `/node`, and what the endpoints need from the node (CCF facts §1)."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol
from urllib.parse import parse_qsl

from simulator import joining, nodes_table
from simulator.config import Config, Interface
from simulator.http1 import Request, Response
from simulator.kv import Store, Tx, TxID
from simulator.replica import Replica


class ConsensusView(Protocol):
    """What the endpoints need from consensus."""

    @property
    def view(self) -> int: ...

    @property
    def primary_id(self) -> str | None: ...

    @property
    def is_primary(self) -> bool: ...

    @property
    def committed(self) -> TxID: ...

    def configuration(self) -> Mapping[str, str]:
        """Return the latest configuration, which maps node IDs to node-to-node addresses."""
        ...

    def view_history(self) -> Sequence[TxID]:
        """First transaction of every view."""
        ...

    def details(self) -> Mapping[str, Any]:
        """Return the "details" object of `/node/consensus`."""
        ...

    def snapshot_at_next_signature(self) -> None: ...


class NodeView(joining.Host, Protocol):
    """What the endpoints need from the node."""

    node_id: str
    config: Config
    replica: Replica

    @property
    def store(self) -> Store: ...

    state: str
    stop_notice: bool
    self_signed: str
    recovery_progress: tuple[int, int] | None  # target and last recovered seqno
    member_frontend_open: bool
    user_frontend_open: bool
    applicant: nodes_table.NodeInfo

    @property
    def consensus(self) -> ConsensusView | None: ...

    def transaction_status(self, view: int, seqno: int) -> str: ...

    def metrics(self) -> Mapping[str, Any]: ...


class Refused(Exception):
    """Stops an endpoint. `response` is the error to send."""

    def __init__(self, status: int, code: str, message: str) -> None:
        super().__init__(message)
        self.response = Response.error(status, code, message)

    @classmethod
    def without_reason(cls, status: int) -> Refused:
        """Build a refusal that has a status and no body."""
        refusal = cls(status, "", "")
        refusal.response = Response(status)
        return refusal


class Call:
    """The state of one request under `/node` while it is handled."""

    def __init__(self, node: NodeView, interface: Interface, request: Request, tx: Tx) -> None:
        self.node, self.interface, self.request, self.tx = node, interface, request, tx
        self.parameters: dict[str, str] = dict(parse_qsl(request.query, keep_blank_values=True))
        self.path_parameters: dict[str, str] = {}
        self.keep_writes = False

    def consensus(self) -> ConsensusView:
        if self.node.consensus is None:
            raise Refused(404, "ResourceNotFound", "No configured consensus")
        return self.node.consensus

    def answer(self, body: Any) -> Response:
        """Build a JSON response with a header that gives the store's current TxID."""
        return with_txid(Response.json(body), self.node.store)


def with_txid(response: Response, store: Store) -> Response:
    return response.with_header("x-ms-ccf-transaction-id", str(store.current)) if store.current.seqno else response


def redirect_to_primary(call: Call, target: str) -> Response:
    """Redirect (308) to the primary's interface of the same name (CCF facts §1)."""
    primary = None if call.node.consensus is None else call.node.consensus.primary_id
    if primary is None:
        raise Refused(500, "InternalError", "Primary unknown")
    return redirect(call, primary, target)


def redirect(call: Call, node_id: str, target: str) -> Response:
    """Redirect (308) to a node's interface of the same name."""
    address = interface_of(call.tx, node_id, call.interface.name)
    if address is None:
        raise Refused(500, "InternalError", f"Interface {call.interface.name} not present on target node")
    return Response(308, b"", {"location": f"https://{address}{target}"})


def interface_of(tx: Tx, node_id: str, name: str) -> str | None:
    """Published address of a node's interface."""
    row = nodes_table.row(tx, node_id) or {"rpc_interfaces": {}}
    found = row["rpc_interfaces"].get(name)
    return None if found is None else str(found["published_address"])
