"""A full volume is detected by measuring it, and an intact ledger on it is never judged damaged."""

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.obstacle_status import ObstacleReason
from model.history import History
from model.kubernetes_model import CRASHING_IMAGE, IMAGE
from model.steps.scenarios import heal_and_assert_healthy, kill, opened, reconcile_until


def results(history: History) -> set[CandidateResult | None]:
    attempt = history.status.attempt
    return {candidate.result for candidate in attempt.candidates} if attempt is not None else set()


def fill_under_running_candidates(history: History) -> None:
    def all_are_running() -> bool:
        assert CandidateResult.DAMAGED not in results(history)
        return sum(pod.record.attempt is not None for pod in history.processes()) == len(history.cluster.claims)

    reconcile_until(history, all_are_running, passes=300)
    for volume in history.cluster.claims:
        history.cluster.fill(volume)


def drain(history: History) -> None:
    for volume in history.cluster.claims:
        history.cluster.drain(volume)


def reported(history: History, reason: ObstacleReason) -> set[str]:
    return {one.object.split()[-1] for one in history.status.obstacles if one.reason == reason}


def test_volumes_that_fill_under_candidates_are_reported_and_then_recovered() -> None:
    history = opened()
    kill(history)
    fill_under_running_candidates(history)
    reconcile_until(history, lambda: reported(history, ObstacleReason.VOLUME_TOO_FULL) == set(history.cluster.claims))
    assert results(history) == {CandidateResult.UNREACHABLE}
    drain(history)
    heal_and_assert_healthy(history)


@pytest.mark.parametrize("times", [1, 2])
def test_space_that_is_freed_before_the_measurement_does_not_make_a_ledger_damaged(times: int) -> None:
    history = opened()
    kill(history)
    for _ in range(times):
        fill_under_running_candidates(history)
        drain(history)
    heal_and_assert_healthy(history)


def test_candidates_that_keep_aborting_with_free_space_are_not_retried_forever() -> None:
    history = opened()
    history.cluster.spoiled[IMAGE] = CRASHING_IMAGE
    kill(history)
    reconcile_until(history, lambda: results(history) == {CandidateResult.DAMAGED})
    generations = [volume.next_generation for volume in history.status.volumes]
    history.run_to_completion()
    assert [volume.next_generation for volume in history.status.volumes] == generations == [4, 4, 4]


@pytest.mark.parametrize("still_full", [True, False])
def test_the_volume_of_a_serving_node_that_aborts_is_measured(still_full: bool) -> None:
    history = opened()
    volume = next(iter(history.cluster.claims))
    history.cluster.fill(volume)
    if not still_full:
        drain(history)

    def is_measured() -> bool:
        record = history.status.volume(volume)
        return record is not None and record.check is not None and bool(record.check.without_node)

    reconcile_until(history, is_measured)
    history.reconcile()
    assert reported(history, ObstacleReason.VOLUME_FULL) == ({volume} if still_full else set())
    drain(history)
    heal_and_assert_healthy(history)
