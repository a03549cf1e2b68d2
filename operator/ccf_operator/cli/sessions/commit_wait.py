"""Finds out whether a transaction commits, also if the session's node stops before it can tell.

A rekey can stall commits until the operator stops the primary (rule 49). That is usually the session's node, so only
another node can report that the transaction was rolled back.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext, suppress

from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.pinned_tls import NotEndorsed, UnexpectedNodeId
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.cli.cluster.connectivity import NoRoute
from ccf_operator.cli.display.terminal import note
from ccf_operator.member.errors import AccessError
from ccf_operator.model.identity import BadCertificate
from ccf_operator.runtime.cancellation import cancel_and_wait

Connect = Callable[[], AbstractAsyncContextManager[GovernanceClient]]
"""Opens a new connection to a node of the session's service. A recovered service reuses TxIDs, so no other will do."""

COMMIT_TIMEOUT = 120.0
"""Seconds to wait in total. The operator needs about 30 to end a stall, and an election follows."""
SLOW_COMMIT = 3.0
"""After how many seconds the plugin reports the wait, and also queries the other nodes."""
CONNECTION_SECONDS = 5.0
"""For how long one connection is queried. Its node may hang, or be cut off from the new primary."""
POLL_SECONDS = 0.1
RECONNECT_SECONDS = 1.0

_FINAL = (TransactionStatus.COMMITTED, TransactionStatus.INVALID)
_NO_STATUS = (
    TimeoutError,
    GovernanceError,
    Unreadable,
    AccessError,
    NoRoute,
    NotEndorsed,
    UnexpectedNodeId,
    BadCertificate,
)


async def is_committed(
    tx_id: str, client: GovernanceClient, other_nodes: Callable[[], Sequence[Connect]]
) -> bool | None:
    """Return true if the transaction commits, false if it is rolled back, and None if no node knows in time."""
    watchers = [asyncio.create_task(_watch(tx_id, lambda: nullcontext(client)))]
    try:
        done, _ = await asyncio.wait(watchers, timeout=SLOW_COMMIT)
        if not done:
            note(f"Transaction {tx_id} has not committed yet. Waiting up to {COMMIT_TIMEOUT:g} s for the result.")
            watchers += [asyncio.create_task(_watch(tx_id, connect)) for connect in other_nodes()]
            done, _ = await asyncio.wait(watchers, timeout=COMMIT_TIMEOUT, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await cancel_and_wait(*watchers)
    return done.pop().result() if done else None


async def _watch(tx_id: str, connect: Connect) -> bool:
    """Return whether the transaction has committed, as soon as a node knows."""
    while True:
        with suppress(*_NO_STATUS):
            async with connect() as client, asyncio.timeout(CONNECTION_SECONDS):
                while (status := await client.transaction_status(tx_id)) not in _FINAL:  # noqa: ASYNC110
                    await asyncio.sleep(POLL_SECONDS)
                return status == TransactionStatus.COMMITTED
        await asyncio.sleep(RECONNECT_SECONDS)
