"""Parses the responses that only members read. The node is not trusted, and every function raises Unreadable."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass

from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.answer_fields import TransactionID
from ccf_operator.ccf.governance import parsing
from ccf_operator.ccf.governance.state import MemberState, ProposalRow
from ccf_operator.ccf.response_parsing import Unreadable, parse, parse_network, parse_previous_identity
from ccf_operator.ccf.states import VotingState
from ccf_operator.member.records import Identity, Summary
from ccf_operator.model.txid import TxID

_ONE_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\r\n]{1,16384}-----END CERTIFICATE-----\s*")
_ID = re.compile(r"[0-9A-Za-z:_-]{1,200}")
_LONGEST_ENCRYPTED_SHARE = 2048
"""The size of an RSA ciphertext for a key of 16384 bits."""


def parse_summary(body: object, node_id: str) -> Summary:
    """Parse the response of the node `node_id` to `GET /node/network`."""
    network = parse_network(body)
    identity = _identity(network.service_certificate, network.service_key)
    return Summary(identity, node_id, network.service_status, network.recovery_count, network.create_tx_id)


@dataclass(frozen=True)
class _Interface:
    redirections: object = None


@dataclass(frozen=True)
class _OwnRow:
    rpc_interfaces: dict[str, _Interface]


def parse_has_redirections(body: object) -> bool:
    """Return whether any interface in `GET /node/network/nodes/self` redirects writes."""
    return any(one.redirections is not None for one in parse(_OwnRow, body).rpc_interfaces.values())


def parse_previous(body: object) -> Identity:
    """Parse `GET /node/service/previous_identity`."""
    return _identity(*parse_previous_identity(body))


def _identity(certificate: str, key: str) -> Identity:
    # Only the first certificate is verified, so a member who saves the text must not get a second one with it.
    if not _ONE_CERTIFICATE.fullmatch(certificate):
        raise Unreadable("a service identity is not exactly one PEM certificate")
    return Identity(certificate, key)


def parse_members(body: object) -> tuple[MemberState, ...]:
    """Parse `GET /gov/service/members`, and sort the members by ID."""
    members = parsing.parse_members(body)
    _check_ids([member.member_id for member in members], "member")
    return tuple(sorted(members, key=lambda member: member.member_id))


def parse_open_proposals(body: object) -> tuple[ProposalRow, ...]:
    """Return the open proposals in `GET /gov/members/proposals`, sorted by ID."""
    rows = [row for row in parsing.parse_proposals(body) if row.state == VotingState.OPEN]
    _check_ids([row.proposal_id for row in rows], "proposal")
    return tuple(sorted(rows, key=lambda row: row.proposal_id))


def _check_ids(ids: list[str], kind: str) -> None:
    """Reject IDs that would change the meaning of a request's path."""
    if not all(_ID.fullmatch(one) for one in ids):
        raise Unreadable(f"a {kind} ID is invalid")
    if len(set(ids)) != len(ids):
        raise Unreadable(f"a {kind} is listed twice")


def parse_join_policy(body: object) -> frozenset[str]:
    """Flatten `GET /gov/service/join-policy` into `PLATFORM.FIELD:VALUE` items, such as `snp.hostData:DIGEST`.

    Unknown platforms and fields are kept, so that a comparison also covers what later CCF releases add.
    """
    if not isinstance(body, dict) or not body or not all(isinstance(fields, dict) for fields in body.values()):
        raise Unreadable("the join policy is not an object of platforms")
    return frozenset(
        f"{platform}.{field}:{value}"
        for platform, fields in body.items()
        for field, content in fields.items()
        for value in _join_values(field, content)
    )


def _join_values(field: str, content: object) -> Iterator[str]:
    if isinstance(content, list):
        yield from map(_text, content)
    elif not isinstance(content, dict):
        yield _text(content)
    elif field == "hostData":
        yield from content  # each value is only the text of the security policy that has this digest
    else:
        for name, value in content.items():
            if field == "uvmEndorsements" and isinstance(value, dict):
                yield from (f"{name} {feed} {_text(minimum)}" for feed, minimum in value.items())
            else:
                yield f"{name} {_text(value)}"


def _text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True, separators=(",", ":"))


def parse_encrypted_share(body: object) -> bytes:
    """Parse `GET /gov/recovery/encrypted-shares/MEMBER`."""
    if isinstance(body, dict) and isinstance(text := body.get("encryptedShare"), str):
        with suppress(ValueError):
            if 0 < len(encrypted := base64.b64decode(text, validate=True)) <= _LONGEST_ENCRYPTED_SHARE:
                return encrypted
    raise Unreadable("'encryptedShare' is not an RSA ciphertext in base64")


def parse_commit(body: object) -> TxID:
    """Parse `GET /node/commit`."""
    commit = response_parsing.parse_commit(body)
    if max(commit) >= 2**64:
        raise Unreadable("'transaction_id' is out of range")
    return commit


@dataclass
class _ViewHistory:
    view_history: tuple[TransactionID, ...]


def parse_view_history(body: object) -> tuple[TxID, ...]:
    """Return the first TxID of each view from `GET /node/commit?view_history=true`."""
    return parse(_ViewHistory, body).view_history
