"""Recognizes a node whose answers cannot be checked yet, so that it causes a retry instead of an alarm or a pass.

A joiner answers on the operator's port from whatever part of the ledger it has, which can be that of an earlier
service. It answers on the members' port only after it has committed its own certificate. From then on, it reports the
right service, but it can still lack recent commits (CCF facts §14.3).
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.response_parsing import Unreadable, parse_network
from ccf_operator.ccf.states import NodeStatus, TransactionStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.cli.sessions.session import Session
from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

CATCH_UP_TIMEOUT = 10.0
"""Seconds that a session waits for its node to reach a transaction. A healthy backup needs much less than one."""
POLL_SECONDS = 0.1


def why_not_checkable(network: Network, node: str, answers: NodeAnswers) -> str | None:
    """Return why it is too early to check a node against the operator's status, or None if the checks can decide."""
    record, reported = network.status.node(node), answers.network
    is_foreign = node in {pod.name for pod in network.foreign_pods}
    if record is None or is_foreign or answers.impostor:
        return None
    if record.node_id is None:
        return f"The operator does not know the key of node {node} yet."
    incomplete = f"Node {node} has not reported everything that the checks need: {answers.problem or 'it is starting'}"
    if reported is None:
        return incomplete
    behind = f"Node {node} is catching up, so it reports an earlier state of the ledger."
    if reported.service_key != (expected_key := expected_service(network).key):
        return behind if _has_joined(record, expected_key) else None
    # One transaction creates a service and records its predecessor, so only a failed request explains a missing one.
    lacks_previous = reported.recovery_count > 0 and answers.previous_identity_key is None and bool(answers.problem)
    if lacks_previous or answers.node_table is None:
        return incomplete
    lacks_own_join = answers.node_table.get(record.node_id, NodeStatus.PENDING) == NodeStatus.PENDING
    is_backup = reported.primary_id != record.node_id
    return behind if is_backup and (lacks_own_join or _lacks_known_commit(network, expected_key, answers)) else None


def _lacks_known_commit(network: Network, service_key: str, answers: NodeAnswers) -> bool:
    mark = network.status.high_water_mark
    if mark is None or mark.service != service_key:
        return False
    return answers.commit is None or answers.commit.seqno < mark.tx_id.seqno


def _has_joined(record: NodeRecord, service_key: str) -> bool:
    """Return whether the node was started as a joiner of this service. CCF then lets it join no other."""
    with suppress(BadCertificate):
        return record.command is Command.JOIN and key_fingerprint(record.service_certificate or "") == service_key
    return False


async def wait_for_transaction(session: Session, tx_id: TxID) -> str:
    """Return a transaction's status once more time cannot change it. Raises Failure if the node stays behind."""
    clock = asyncio.get_running_loop().time
    deadline = clock() + CATCH_UP_TIMEOUT
    while True:
        status = await _read_status(session, tx_id)
        is_overdue = clock() >= deadline
        may_be_behind = status == TransactionStatus.UNKNOWN and not await _has_every_commit(session, tx_id, is_overdue)
        if status != TransactionStatus.PENDING and not may_be_behind:
            return status
        if is_overdue:
            why = f"Node {session.node} has not committed transaction {tx_id}. It may be catching up."
            raise not_ready(why, session.access.status_command)
        await asyncio.sleep(POLL_SECONDS)


async def _read_status(session: Session, tx_id: TxID) -> str:
    try:
        with session.explaining_errors():
            return await session.client.transaction_status(str(tx_id))
    except Unreadable as error:
        why = f"Node {session.node} did not report the status of transaction {tx_id}: {printable_line(str(error), 200)}"
        raise not_ready(why, session.access.status_command) from error


async def _has_every_commit(session: Session, tx_id: TxID, is_overdue: bool) -> bool:
    """Return whether the node is the primary, which is the only node for which Unknown means absent.

    A primary of an earlier view than the transaction's may have been deposed. It steps down within an election timeout.
    """
    network = await session.read("/node/network", parse_network)
    may_be_deposed = network.current_view is not None and network.current_view < tx_id.view and not is_overdue
    return network.primary_id == session.node_id and not may_be_deposed


def not_ready(why: str, status_command: str) -> Failure:
    """Return the failure for a node that cannot be checked yet."""
    return Failure(
        Exit.NOT_NOW,
        why,
        "Nothing was signed. Run the command again in a moment. If this persists, notify the cluster administrator. "
        f"To check the network, run:\n  {status_command}",
    )
