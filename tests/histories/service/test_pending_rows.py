"""The rows of joiners that terminate before they are trusted do not accumulate."""

from model.governed import opened
from model.steps.scenarios import kill


def pending_rows(history):
    return [process.pod for process in history.ccf.processes.values() if process.row_in and not process.log]


def test_the_row_of_a_joiner_that_terminates_before_the_vote_is_removed():
    history = opened(alone=False)
    history.spec = history.spec.model_copy(update={"nodes": 4})
    history.generation += 1
    history.settle()
    [joiner] = pending_rows(history)
    kill(history, joiner)
    history.settle()
    assert joiner in pending_rows(history)

    for _ in range(60):
        history.reconcile()
        history.trust_and_remove()

    assert history.is_healthy()
    assert pending_rows(history) == []
    assert history.status.required_action is None
