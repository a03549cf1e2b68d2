"""From the bodies CCF sends to what they mean: small pure functions, one per endpoint.

Lenient in what does not matter (unknown keys, absent optional ones), strict in what decisions rest on: anything of
another shape raises Unreadable. Shapes: CCF facts §1.1.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from ccf_operator.ccf.node_responses import Ack, ConsensusConfig, ConsensusDetails, NetworkInfo, NodeRow, NodeState
from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

T = TypeVar("T")

LONGEST_WORD = 100


class Unreadable(ValueError):
    """An answer that is not of the shape CCF gives."""


def parse_state(body: object) -> NodeState:
    """`GET /node/state`."""
    answer = as_object(body)
    return NodeState(
        node_id=required(answer, "node_id", str),
        state=_word(answer, "state"),
        last_signed_seqno=_kept(answer, "last_signed_seqno"),
        startup_seqno=required(answer, "startup_seqno", int),
        stop_notice=optional(answer, "stop_notice", bool) or False,
        recovery_target_seqno=optional(answer, "recovery_target_seqno", int),
        last_recovered_seqno=optional(answer, "last_recovered_seqno", int),
    )


def parse_error_code(body: object) -> str:
    """The `code` of an error response from any endpoint."""
    return required(required(as_object(body), "error", dict), "code", str)


def parse_network(body: object) -> NetworkInfo:
    """`GET /node/network`."""
    answer = as_object(body)
    certificate = required(answer, "service_certificate", str)
    create = optional(answer, "current_service_create_txid", str)
    return NetworkInfo(
        service_status=_word(answer, "service_status"),
        service_certificate=certificate,
        service_key=parse_key(certificate),
        current_view=optional(answer, "current_view", int),
        primary_id=optional(answer, "primary_id", str),
        recovery_count=_kept(answer, "recovery_count"),
        create_tx_id=None if create is None else parse_tx_id(create),
    )


def parse_nodes(body: object) -> tuple[NodeRow, ...]:
    """`GET /node/network/nodes`."""
    return tuple(_node_row(as_object(row)) for row in required(as_object(body), "nodes", list))


def parse_consensus(body: object) -> ConsensusDetails:
    """`GET /node/consensus`."""
    details = required(as_object(body), "details", dict)
    return ConsensusDetails(
        configs=tuple(_config(as_object(config)) for config in required(details, "configs", list)),
        acks={
            peer: Ack(required(as_object(ack), "seqno", int), required(as_object(ack), "last_received_ms", int))
            for peer, ack in (optional(details, "acks", dict) or {}).items()
        },
        membership=required(details, "membership_state", str),
        leadership=optional(details, "leadership_state", str) or "None",
        primary_id=optional(details, "primary_id", str),
        view=required(details, "current_view", int),
        retirement_phase=optional(details, "retirement_phase", str),
    )


def parse_commit(body: object) -> TxID:
    """`GET /node/commit`."""
    return parse_tx_id(required(as_object(body), "transaction_id", str))


def parse_removable(body: object) -> frozenset[str]:
    """`GET /node/network/removable_nodes`: ids of nodes that are completely retired."""
    return frozenset(required(as_object(row), "node_id", str) for row in required(as_object(body), "nodes", list))


def parse_version(body: object) -> str:
    """`GET /node/version`."""
    return _word(as_object(body), "ccf_version")


def parse_previous_identity(body: object) -> str:
    """`GET /node/service/previous_identity`: the PEM of the last recovered service."""
    return required(as_object(body), "previous_service_identity", str)


def parse_key(pem: str) -> str:
    """Fingerprint of the public key of a certificate found in an answer."""
    try:
        return key_fingerprint(pem)
    except BadCertificate as error:
        raise Unreadable(str(error)) from error


def parse_tx_id(text: str) -> TxID:
    """A transaction id found in an answer."""
    try:
        return TxID.parse(text)
    except ValueError as error:
        raise Unreadable(str(error)) from error


def _node_row(row: Mapping[str, Any]) -> NodeRow:
    interfaces = optional(row, "rpc_interfaces", dict) or {}
    return NodeRow(
        node_id=required(row, "node_id", str),
        status=required(row, "status", str),
        primary=optional(row, "primary", bool) or False,
        published={name: required(as_object(it), "published_address", str) for name, it in interfaces.items()},
    )


def _config(config: Mapping[str, Any]) -> ConsensusConfig:
    return ConsensusConfig(
        seqno=_kept(config, "idx"),
        # No decision uses it. Only `kubectl ccf report` shows it.
        reconfiguration_id=optional(config, "rid", int) or 0,
        nodes=frozenset(required(config, "nodes", dict)),
    )


def as_object(value: object) -> Mapping[str, Any]:
    """A JSON object. Raises Unreadable for any other value."""
    if not isinstance(value, dict):
        raise Unreadable(f"expected an object, found {type(value).__name__}")
    return value


def required(answer: Mapping[str, Any], key: str, kind: type[T]) -> T:
    """The value of a key. Raises Unreadable where it is absent, null, or of another kind."""
    value = optional(answer, key, kind)
    if value is None:
        raise Unreadable(f"no {key!r}")
    return value


def _word(answer: Mapping[str, Any], key: str) -> str:
    """Return a short string that the status may show. Any real value is returned unchanged."""
    return printable_line(required(answer, key, str), LONGEST_WORD)


def _kept(answer: Mapping[str, Any], key: str) -> int:
    """A count that the status keeps: the API server refuses a status with one that is greater than an int64."""
    value = required(answer, key, int)
    if not 0 <= value < 2**63:
        raise Unreadable(f"{key!r} is out of range")
    return value


def optional(answer: Mapping[str, Any], key: str, kind: type[T]) -> T | None:
    """The value of a key; None where it is absent or null. Raises Unreadable where it is of another kind."""
    value = answer.get(key)
    if value is None:
        return None
    if not isinstance(value, kind) or (kind is int and isinstance(value, bool)):
        raise Unreadable(f"{key!r} should be {kind.__name__}, is {type(value).__name__}")
    return value
