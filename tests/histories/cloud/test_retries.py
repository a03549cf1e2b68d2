"""A candidate that keeps failing is retried at short intervals, and the retries do not fill its volume (rule 21)."""

from model.cloud import production_network
from model.steps.scenarios import has_winner, kill
from model.steps.volumes import run_for, run_until


def test_retries_leave_two_generations_and_notice_a_repair_that_the_operator_cannot_see():
    history = production_network("abcabc")
    history.cluster.oom_container = "ccf"
    kill(history)
    run_for(history, 1800, 30)
    assert min(volume.next_generation for volume in history.status.volumes) > 6
    assert [len(claim.claimed) for claim in history.cluster.claims.values()] == [3, 3, 3]

    history.cluster.oom_container = None
    run_until(history, lambda: has_winner(history), 300)
