"""Reads the attestation evidence in CCF's responses. It does not verify the evidence."""

from __future__ import annotations

import base64
from dataclasses import dataclass
from typing import Annotated

from ccf_operator.attestation.evidence import Evidence
from ccf_operator.ccf.answer_fields import key
from ccf_operator.ccf.response_parsing import Unreadable, parse


@dataclass
class _Quote:
    node_id: str
    format: str
    raw: str
    endorsements: str


@dataclass
class _Quotes:
    quotes: tuple[_Quote, ...]


@dataclass
class _QuoteInfo:
    format: str
    raw: Annotated[str | None, key("rawQuote")] = None


@dataclass
class _Node:
    info: Annotated[_QuoteInfo, key("quoteInfo")]


def parse_quotes(body: object) -> dict[str, Evidence]:
    """Parse `GET /node/quotes`, which lists only trusted nodes, into evidence by node ID. Raises Unreadable."""
    quotes = parse(_Quotes, body).quotes
    found = {one.node_id: Evidence(one.format, _decode(one.raw), _decode(one.endorsements)) for one in quotes}
    if len(found) != len(quotes):
        raise Unreadable("a node is listed twice")
    return found


def parse_node_evidence(body: object) -> Evidence | None:
    """Parse `GET /gov/service/nodes/{id}`. Return None if it has no report, as on SEV-SNP. Raises Unreadable."""
    info = parse(_Node, body).info
    return None if info.raw is None else Evidence(info.format, _decode(info.raw))


def _decode(text: str) -> bytes:
    try:
        return base64.b64decode(text, validate=True)
    except ValueError as error:
        raise Unreadable("a report or its endorsements are not base64") from error
