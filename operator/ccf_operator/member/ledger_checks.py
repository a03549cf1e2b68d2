"""Checks that a recovered ledger continues the service that a member knows, and has lost nothing that it saw."""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.member.evidence_text import short
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.member.records import ServiceView, Witnessed
from ccf_operator.model.plurals import counted
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID


def check_lineage(key: str, previous: str | None, known: str | None, also_previous: Collection[str] = ()) -> Finding:
    """Check that the service with `key`, which reports that it was recovered from `previous`, succeeds `known`.

    All arguments are key fingerprints, so a renewed certificate makes no difference. `also_previous` holds unopened
    successors of `known` that the member has verified.
    """
    service = f"Service {short(key)}"
    if previous is None:
        result, message = Result.FAILED, f"{service} was not recovered from another service."
    elif key in (previous, known):
        result, message = Result.FAILED, f"{service} has the key of the service that it should replace."
    elif known is None:
        result = Result.UNKNOWN
        message = f"{service} was recovered from service {short(previous)}, but you have no identity to compare."
    elif previous == known:
        result, message = Result.PASSED, f"{service} was recovered from service {short(known)}, which you last saw."
    elif previous in also_previous:
        result = Result.PASSED
        message = f"{service} was recovered from {short(previous)}, a successor of {short(known)} that you verified."
    else:
        result = Result.FAILED
        message = f"{service} was recovered from service {short(previous)}, but you last saw service {short(known)}."
    return Finding(CheckName.LINEAGE, result, message)


def check_no_rollback(view: ServiceView, known: Witnessed | None) -> Finding:
    """Check that the service's ledger contains the last transaction that the member saw committed."""
    if known is None or known.tx_id is None:
        message = "You know no committed transaction of the previous service, so a truncated ledger would go unnoticed."
        return Finding(CheckName.NO_ROLLBACK, Result.UNKNOWN, message)
    summary = view.summary
    return check_transaction(
        known.tx_id,
        view.transactions.get(known.tx_id),
        create_tx_id=summary.create_tx_id,
        recovery_count=summary.recovery_count,
        before_recovery=known.identity.key != summary.identity.key,
    )


def why_not_continued(view: ServiceView, known: Witnessed) -> str | None:
    """Return the evidence, unless this is the known service or its direct successor, and has the known transaction."""
    findings = [check_no_rollback(view, known)]
    if (key := view.summary.identity.key) != known.identity.key:
        findings.insert(0, check_lineage(key, view.previous.key if view.previous else None, known.identity.key))
    return next((finding.message for finding in findings if finding.result is not Result.PASSED), None)


def check_bounded_loss(
    view: ServiceView, known: Witnessed, last_common: TxID | None, limit: int, also_previous: Collection[str]
) -> Finding:
    """Like `check_no_rollback`, but accept a prefix of the witnessed ledger that lacks at most `limit` transactions.

    `last_common` is where that prefix ends. Only this recovery, or that of a verified successor, may come after it.
    """
    strict, created = check_no_rollback(view, known), view.summary.create_tx_id
    if not limit or strict.result is Result.PASSED or known.tx_id is None or created is None or view.previous is None:
        return strict
    is_direct = view.previous.key == known.identity.key and last_common == TxID(known.tx_id.view, created.seqno - 1)
    if last_common is None or not (is_direct or view.previous.key in also_previous):
        message = f"{strict.message} acceptLoss does not apply, because the ledger may not be a prefix of what you saw."
        return Finding(CheckName.NO_ROLLBACK, Result.FAILED, message)
    lost = known.tx_id.seqno - last_common.seqno
    message = (
        f"The ledger lacks {counted(lost, 'transaction')} that you saw committed, after {last_common} and up to "
        f"{known.tx_id}. Your policy accepts the loss of at most {limit}."
    )
    return Finding(CheckName.NO_ROLLBACK, Result.PASSED if lost <= limit else Result.FAILED, message)


def check_transaction(
    tx_id: TxID, status: str | None, *, create_tx_id: TxID | None, recovery_count: int, before_recovery: bool | None
) -> Finding:
    """Check that a ledger contains a transaction that a member saw committed. `status` is the answer of `/node/tx`.

    Comparing TxIDs cannot show this: a ledger that ends at 6.100 sorts after 4.1207 and does not contain it. The status
    is not enough either, because a recovered service continues at the end of the recovered ledger and reuses the TxIDs
    that were lost. `before_recovery` is true if the member saw the transaction on an earlier service, false if it saw
    it on this one, and None if that is not known.
    """
    unproven = f"The node cannot prove that its ledger contains transaction {tx_id}."
    if create_tx_id is None:
        return Finding(
            CheckName.NO_ROLLBACK, Result.FAILED, f"{unproven} It does not report when its service was created."
        )
    is_from_this_service = tx_id.seqno >= create_tx_id.seqno
    result = Result.FAILED
    if before_recovery and recovery_count == 0:
        message = f"The ledger does not contain your transaction {tx_id}. It belongs to a new service."
    elif before_recovery and is_from_this_service:
        message = (
            f"The recovered ledger does not contain transaction {tx_id}. It ends at seqno {create_tx_id.seqno - 1}."
        )
    elif status == TransactionStatus.INVALID:
        message = f"The ledger does not contain transaction {tx_id}. CCF reports it as Invalid."
    elif status is None:
        message = f"{unproven} It did not report the status of the transaction."
    elif status != TransactionStatus.COMMITTED:
        message = f"{unproven} CCF reports it as {printable_line(status, 40)!r}, not as Committed."
    elif before_recovery is None and recovery_count > 0 and is_from_this_service:
        result = Result.UNKNOWN
        message = (
            f"Transaction {tx_id} was committed after the last recovery, which took place at {create_tx_id}. "
            "If you saw this TxID before that recovery, your transaction was lost and this is a different one."
        )
    else:
        result, message = Result.PASSED, f"The ledger contains transaction {tx_id}, which you saw committed."
    return Finding(CheckName.NO_ROLLBACK, result, message)
