"""Checks `--known-txid`: whether the service's ledger contains a transaction that a member saw committed.

Comparing TxIDs cannot show this. A ledger that ends at 6.100 sorts after 4.1207 and does not contain it. Only the node
knows the view of each sequence number, so the plugin queries `/node/tx`.
"""

from __future__ import annotations

from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.pinned_tls import NotEndorsed, UnexpectedNodeId
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.cli.service import Check, Expected, ServiceFinding
from ccf_operator.model.identity import BadCertificate
from ccf_operator.model.txid import TxID


async def check_known_transaction(
    client: GovernanceClient, expected: Expected, answers: NodeAnswers, known: TxID
) -> Check:
    """Return a BAD check unless the node shows that its ledger contains the transaction."""
    unproven = f"The node cannot prove that its ledger contains transaction {known}"
    network = answers.network
    if network is None or network.create_tx_id is None:
        return Check(ServiceFinding.BAD, f"{unproven}. It does not report when its service was created.")
    # A recovered service numbers its transactions from the end of the recovered ledger, so it reuses lost TxIDs.
    after_recovery = network.recovery_count > 0 and known.seqno >= network.create_tx_id.seqno
    if after_recovery and expected.recovered_from is not None:
        end = network.create_tx_id.seqno - 1
        return Check(
            ServiceFinding.BAD, f"The recovered ledger does not contain transaction {known}. It ends at seqno {end}."
        )
    try:
        status = await client.transaction_status(str(known))
    except (GovernanceError, Unreadable, NotEndorsed, UnexpectedNodeId, BadCertificate) as error:
        return Check(ServiceFinding.BAD, f"{unproven}: {error}")
    if status == TransactionStatus.INVALID:
        return Check(ServiceFinding.BAD, f"The ledger does not contain transaction {known}. CCF reports it as Invalid.")
    if status != TransactionStatus.COMMITTED:
        return Check(ServiceFinding.BAD, f"{unproven}. CCF reports it as {status[:40]!r}, not as Committed.")
    if after_recovery:
        return Check(
            ServiceFinding.DOUBT,
            f"Transaction {known} was committed after the last recovery, which took place at {network.create_tx_id}. "
            "If you saw this TxID before that recovery, your transaction was lost and this is a different one.",
        )
    return Check(
        ServiceFinding.GOOD, f"The ledger contains transaction {known}, which you specified with --known-txid."
    )
