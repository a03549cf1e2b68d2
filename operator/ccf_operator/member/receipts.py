"""Gets a verified receipt for the end of the committed ledger (CCF facts §15).

`/node/commit` always names a signature. The receipt of a signature names no transaction, so it would be equally valid
for any TxID. This module therefore gets the receipt of the last transaction that is not a signature.
"""

from __future__ import annotations

import asyncio
import base64
from http import HTTPStatus

from ccf_operator.ccf.governance.gov_api import Answer, GovernanceClient, GovernanceError
from ccf_operator.ccf.ledger.receipts import BadReceipt, proven_transaction
from ccf_operator.inputs import limits
from ccf_operator.member.errors import Incomplete, Untrusted
from ccf_operator.member.records import Identity, Summary
from ccf_operator.member.responses import parse_view_history
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

RETRY_DELAYS = (0.02, 0.05, 0.1, 0.2, 0.4)
"""The waits after a 202, in seconds. A node that lacks part of the ledger responds with 202 forever."""
MOST_SIGNATURES = 16
"""How many consecutive signatures to skip. Each election adds one to an idle ledger."""


class _Unavailable(Exception):
    """The node cannot produce the receipt now."""


async def latest_receipt(
    client: GovernanceClient, service: Summary, commit: TxID, *, wait: bool
) -> tuple[TxID, str] | None:
    """Return the last transaction that the signature `commit` covers and its receipt, or None if it is unavailable.

    Raises Untrusted if the receipt is invalid. Also raises GovernanceError and Unreadable.
    """
    history = parse_view_history((await client.read("/node/commit", view_history="true")).body)
    first = 1 if service.create_tx_id is None else service.create_tx_id.seqno  # another service signed earlier ones
    for seqno in reversed(range(max(commit.seqno - MOST_SIGNATURES, first), commit.seqno)):
        tx_id = TxID(max((start.view for start in history if start.seqno <= seqno), default=commit.view), seqno)
        try:
            receipt = await _fetch(client, tx_id, RETRY_DELAYS if wait else ())
        except _Unavailable:
            return None
        if receipt is not None:
            return tx_id, verified(receipt, tx_id, service.identity)
    return None


async def receipt_of(client: GovernanceClient, tx_id: TxID) -> bytes | None:
    """Return the unverified receipt of a transaction, or None if the node refuses it.

    Raises Incomplete if the node does not respond, or is still looking. It may be catching up, so that proves nothing.
    """
    try:
        return await _fetch(client, tx_id, RETRY_DELAYS)
    except (_Unavailable, GovernanceError) as error:
        raise Incomplete(f"the node cannot produce the receipt for transaction {tx_id} yet") from error


async def _fetch(client: GovernanceClient, tx_id: TxID, delays: tuple[float, ...]) -> bytes | None:
    """Return the receipt in JSON or COSE, or None if the transaction is a signature."""
    answer = await _request(client, "/node/receipt", tx_id, delays)
    if answer is not None and isinstance(answer.body, dict) and answer.body.get("signature"):
        return answer.content if "leaf_components" in answer.body else None
    # A service that signs only with COSE has no JSON receipts. A signature has no COSE receipt.
    answer = await _request(client, "/node/receipt/cose", tx_id, delays)
    return None if answer is None else answer.content


async def _request(client: GovernanceClient, path: str, tx_id: TxID, delays: tuple[float, ...]) -> Answer | None:
    """Return the node's response, or None if it is an error."""
    for delay in (0, *delays):
        await asyncio.sleep(delay)
        try:
            answer = await client.read(path, transaction_id=str(tx_id))
        except GovernanceError as error:
            if error.status == 0:
                raise
            return None
        if answer.status != HTTPStatus.ACCEPTED:
            return answer
    raise _Unavailable


def verified(receipt: bytes, tx_id: TxID, identity: Identity) -> str:
    """Return the receipt as text. Raises Untrusted unless it proves that `identity` signed the transaction."""
    try:
        limits.SNAPSHOT_RECEIPT.check(len(receipt), "the receipt")
        proven = proven_transaction(receipt, identity.certificate)
        text = receipt.decode() if receipt.startswith(b"{") else base64.b64encode(receipt).decode()
    except (BadReceipt, ValueError) as error:
        raise Untrusted(f"cannot verify transaction {tx_id}: {printable_line(str(error), 300)}") from error
    if proven != tx_id:
        raise Untrusted(f"the receipt for transaction {tx_id} proves transaction {proven} instead")
    return text
