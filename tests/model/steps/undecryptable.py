"""Steps for a ledger with an entry that private recovery cannot replay."""

from ccf_operator.api.reasons import Reason
from model.ccf_model import Entry
from model.checks.offered_steps import follow_step, offered_steps
from model.history import History
from model.steps.scenarios import is_awaiting_members, kill, opened, reconcile_until


def append_bad_entry(history: History, *, commits: bool = False) -> int:
    """Append the entry and three more to the primary's ledger, and return its seqno. Only a sole node commits it."""
    leader = history.leader()
    assert leader is not None
    leader.append(Entry(leader.view, f"rekey {leader.pod} {len(leader.log)}", is_undecryptable=True))
    seqno = len(leader.log)
    for _ in range(3):
        history.write(to=None if commits else [])
    return seqno


def lost_during_stall(history: History | None = None) -> History:
    """Return a network without running nodes. Only the primary's ledger goes beyond the last commit."""
    history = history or opened()
    history.settle()
    append_bad_entry(history)
    kill(history)
    return history


def give_shares(history: History) -> None:
    """Let the members accept the next recovered service, and submit their shares."""
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    history.reconcile()
    history.submit_shares()


def await_reason(history: History, reason: Reason) -> None:
    for _ in range(100):
        history.settle()
        if history.status.reason == reason:
            return
        history.pass_time(20)
    raise AssertionError(f"{reason} never came: {history.status.reason} {history.status.message}")


def after_failed_decryption(history: History | None = None) -> History:
    """Return a network that waits for a pin, because the primary's ledger has won and failed."""
    history = lost_during_stall(history)
    give_shares(history)
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    return history


def follow_first_step(history: History) -> None:
    """Run the first command of the next step that changes something."""
    follow_step(history, offered_steps(history.status.next_step)[0])
