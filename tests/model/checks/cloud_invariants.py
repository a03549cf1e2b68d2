"""Checks that reusing or skipping a volume costs neither time nor data."""

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from model.ccf_model import RECOVERING, Generation, majority_of, status_of
from model.history import History
from model.kubernetes_model import Violation

VOTE_LIMIT = timedelta(seconds=30)
_LONGEST_STEP = timedelta(seconds=10)
"""How much of the time between two reconciles counts. An event can skip hours, in which the operator cannot act."""

_SAFETY_RULES = {
    Reason.LOSS_DOUBTED,
    Reason.TWO_SERVICES,
    Reason.LOSERS_REMAIN,
    Reason.CHECKING_NODES,
    Reason.PLATFORM_MISMATCH,
    Reason.LEDGER_NOT_ON_VOLUME,
    Reason.CLAIMING_ARCHIVE,
    Reason.ARCHIVE_UNREACHABLE,
}


class VoteTimer:
    """Measures how long a caught-up majority waits for the vote, while the status names no safety rule."""

    def __init__(self) -> None:
        self._waited = timedelta(0)
        self._checked_at: datetime | None = None

    @property
    def is_running(self) -> bool:
        return self._checked_at is not None

    def check(self, history: History) -> None:
        if not _is_vote_due(history):
            self._waited = timedelta(0)
            self._checked_at = None
            return
        self._waited += min(history.now - (self._checked_at or history.now), _LONGEST_STEP)
        self._checked_at = history.now
        if self._waited > VOTE_LIMIT:
            raise Violation(f"a majority has caught up, but the members are not asked: {history.status.message}")


def _is_vote_due(history: History) -> bool:
    status = history.status
    leader = history.recovering_leader()
    if leader is None or status.attempt.phase is not AttemptPhase.JOINING or status_of(leader.log) != RECOVERING:
        return False
    if history.spec.governance.operator_member is None or status.reason in _SAFETY_RULES or status.outdated:
        return False
    visible = {pod.name for pod in history.processes() if history.responds_to_operator(pod) and not pod.deleting}
    caught_up = visible & {process.pod for process in history.ccf.group(leader) if process.log == leader.log}
    # A joiner that receives no entries can keep an intermediate configuration from committing, and so prevent a vote.
    receiving = {process.node_id for process in history.ccf.group(leader) if process.gets >= len(leader.log)}
    if not all(majority_of(nodes, receiving) for _, nodes in leader.active()):
        return False
    return leader.pod in caught_up and len(caught_up) > history.spec.nodes // 2


def check_surplus_claims(history: History) -> None:
    """Check that an administrator can delete all PVCs in `status.surplusClaims` together (rule 16)."""
    if (surplus := history.status.surplus_claims) is not None:
        listed = (claim for name, claim in history.cluster.claims.items() if name in surplus.names)
        generations = [generation for claim in listed for generation in claim.generations.values()]
        check_other_copies_exist(history, generations, "a surplus PVC")


def check_other_copies_exist(history: History, generations: Iterable[Generation], what: str) -> None:
    """Check each transaction that clients ever saw committed, even if a recovery has dropped it with approval."""
    leaving = {id(generation): generation for generation in generations}
    unique = {entry for generation in leaving.values() for entry in generation.entries} & history.committed_at.keys()
    for claim in history.cluster.claims.values():
        for generation in claim.generations.values():
            if id(generation) not in leaving:
                unique.difference_update(generation.entries)
    if unique:
        raise Violation(f"{what} has the only copy of committed transactions: {sorted(it.what for it in unique)}")
