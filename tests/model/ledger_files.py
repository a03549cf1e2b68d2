"""The committed files on a volume, and those that a joiner keeps. In the model, each file has one entry."""

from collections.abc import Sequence

from ccf_operator.api.node_status import LedgerHistory
from ccf_operator.stage import reuse
from model.ccf_model import Log, has_opened, last_tx_id, previous_service, read_lineage, service_of
from model.kubernetes_model import Claim, Violation


def _ledger(claim: Claim, lineage: Sequence[int]) -> Log:
    return read_lineage(claim.generations[number] for number in lineage if number in claim.generations) or []


def _committed_files(claim: Claim, lineage: Sequence[int]) -> Log:
    ends = (claim.generations[number].committed for number in lineage if number in claim.generations)
    return _ledger(claim, lineage)[: max(ends, default=0)]


def _common_length(files: Log, ledger: Log) -> int:
    different = (index for index, (own, other) in enumerate(zip(files, ledger, strict=False)) if own != other)
    return next(different, min(len(files), len(ledger)))


def count_present_files(claim: Claim, plan: LedgerHistory, wanted: Log, ledger: Log) -> int:
    """Return how many of the wanted files the volume has in any generation, whatever the operator knows.

    What CCF wrote in a failed attempt does not count (rule 14). Two rare cases cost an extra copy, and do not count
    either. Both follow a joiner that stopped before its generation replaced the volume's earlier ledger: the next
    joiner ignores what that one replicated, and starts again if that one received the files of a discarded service.

    A volume with transactions that a recovery before the last one dropped does not count either. The operator knows
    only where the last recovery cut the ledger.
    """
    own = _committed_files(claim, plan.lineage)
    is_of_older_service = service_of(own) not in (service_of(ledger), previous_service(ledger))
    if is_of_older_service and not _is_same_branch(own, ledger):
        return 0
    of_joiners = (number for number, ancestors in claim.lineages.items() if not ancestors)
    unconfirmed = {number for number in (*claim.histories, *of_joiners) if plan.lineage and number > max(plan.lineage)}
    if not all(_is_same_branch(claim.histories.get(number, []), ledger) for number in unconfirmed):
        return 0
    lineages = ([*ancestors, number] for number, ancestors in claim.lineages.items() if number not in unconfirmed)
    written = (_committed_files(claim, lineage) for lineage in lineages if has_opened(_ledger(claim, lineage)))
    return max((_common_length(files, wanted) for files in (*written, *claim.histories.values())), default=0)


def count_kept_files(claim: Claim, plan: LedgerHistory, ledger: Log) -> int:
    """Return how many files `stage` keeps for a joiner of `ledger`. One file of another branch spoils all of them."""
    files = _own_files(claim, plan, ledger)
    for number, received in sorted(claim.histories.items(), reverse=True):
        usable = _recovered(received, plan) if number <= max(plan.lineage, default=-1) else received
        if len(usable) > len(files):
            files = files + usable[len(files) :]
            break
    return len(files) if _is_same_branch(files, ledger) else 0


def _own_files(claim: Claim, plan: LedgerHistory, ledger: Log) -> Log:
    files = _committed_files(claim, plan.lineage)
    if plan.service is None or not files:
        return _recovered(files, plan)
    with_tail = _ledger(claim, plan.lineage)
    verdict = reuse.judge_reuse(
        service=service_of(with_tail),
        committed=last_tx_id(files),
        last=last_tx_id(with_tail),
        planned_service=plan.service,
        until=plan.until,
    )
    kept = files[: verdict.up_to]
    if verdict.match is reuse.Match.PROVEN and not _is_same_branch(kept, ledger):
        raise Violation(f"a joiner on {claim.name} relies on files of a branch that was not chosen")
    return kept


def _recovered(files: Log, plan: LedgerHistory) -> Log:
    return files if plan.until is None else files[: plan.until.seqno]


def _is_same_branch(files: Log, ledger: Log) -> bool:
    return files[: len(ledger)] == ledger[: len(files)]
