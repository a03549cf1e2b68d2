"""Compares what the status says about data loss with the model's ledgers.

The checks read the sentence that a user reads. They do not rely on the operator's record of approvals or proofs.
"""

from typing import TYPE_CHECKING

from ccf_operator.api.status import NetworkStatus
from model.ccf_model import OPEN, Entry, service_of, status_of
from model.kubernetes_model import Violation

if TYPE_CHECKING:
    from model.history import History

NONE_LOST = "No committed transaction was lost"
NONE_FOUND = "The previous site found no committed transaction missing"
MAY_BE_LOST = "Some committed transactions may have been lost"
SOME_LOST = "Some committed transactions were lost"


def shown_verdict(status: NetworkStatus) -> tuple[str | None, str | None]:
    """Return the verdict in the status message, and the key of the service that it is about."""
    verdicts = [words for words in (NONE_LOST, NONE_FOUND, MAY_BE_LOST, SOME_LOST) if words in status.message]
    if len(verdicts) > 1:
        raise Violation(f"the status gives several verdicts: {status.message}")
    winner = status.attempt.winner if status.attempt is not None else None
    return next(iter(verdicts), None), winner.public_key if winner is not None else status.service.public_key


class LossVerdicts:
    """Remembers every entry that an open service has committed."""

    def __init__(self) -> None:
        self.knows_every_commit = True
        """False if a service has also run in another cluster, whose commits only `SiteInvariants` sees."""
        self._ever_committed: set[Entry] = set()
        self._unreported: set[Entry] = set()
        """The committed entries, without those whose loss belongs to an earlier recovery."""
        self._seen_commit: dict[str, int] = {}
        self._checked: set[tuple[str, str | None, bool]] = set()
        self._is_status_forgotten = False

    def forget_status(self) -> None:
        """A new status cannot report the losses that were approved under the previous one."""
        self._is_status_forgotten = True

    def record_commits(self, history: History) -> None:
        if self._is_status_forgotten:
            self._unreported &= set(history.committed.values())
            self._is_status_forgotten = False
        for process in history.ccf.processes.values():
            seen = self._seen_commit.get(process.pod, 0)
            if process.commit > seen and status_of(process.log[: process.commit]) == OPEN:
                new = set(process.log[seen : process.commit]) - self._ever_committed
                self._ever_committed |= new
                self._unreported |= new
                self._seen_commit[process.pod] = process.commit

    def start_over(self) -> None:
        """An administrator has abandoned all ledgers for a new service."""
        self._unreported.clear()

    def check(self, history: History) -> None:
        """Check a verdict when it is first shown to the members, and when it is first shown for the open service."""
        verdict, service = shown_verdict(history.status)
        is_open = history.status.attempt is None
        if verdict is None or (verdict, service, is_open) in self._checked:
            return
        self._checked.add((verdict, service, is_open))
        logs = (process.log for process in history.ccf.processes.values() if service_of(process.log) == service)
        kept = set().union(*logs)
        if verdict in (NONE_LOST, NONE_FOUND) and (lost := self._unreported - kept):
            raise Violation(f"the status says that nothing was lost, but {min(it.what for it in lost)} was")
        if verdict == SOME_LOST and self.knows_every_commit and self._ever_committed <= kept:
            raise Violation("the status says that transactions were lost, but none was")
        if is_open:
            self._unreported &= kept
