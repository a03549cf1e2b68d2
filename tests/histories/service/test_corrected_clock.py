"""After the clock is set back, waits restart and the operator finishes its work."""

from datetime import timedelta

import pytest

from histories.service.replacements import serves_until_rolled_out
from histories.service.unattended_recovery import assert_reopens
from model import governed
from model.cloud import production_network
from model.kubernetes_model import IMAGES
from model.steps.running_service import backups, wait
from model.steps.scenarios import kill, opened, reconcile_until

DAY = timedelta(days=1)


def test_operator_member_signs_after_the_clock_was_corrected():
    history = production_network("aabbcc")
    history.status.operator_member.last_signed.at += DAY
    history.kill(backups(history)[0].pod)
    wait(history, 15)
    assert history.is_healthy(), history.status.message


@pytest.mark.parametrize("reconciles", range(2, 7))
def test_recovery_finishes(reconciles):
    history = opened()
    kill(history)
    for _ in range(reconciles):
        history.reconcile()
    history.now -= DAY
    assert_reopens(history, None)
    assert history.status.history[0].timeline.proven_at <= history.now


@pytest.mark.parametrize("reconciles", range(1, 6))
def test_rollout_finishes(reconciles):
    history = governed.opened()
    history.correct_image(IMAGES[1])
    for _ in range(reconciles):
        history.reconcile()
    history.now -= DAY
    serves_until_rolled_out(history)
    assert history.is_rolled_out()


def test_backoff_of_a_failed_joiner_ends():
    history = opened()
    history.kill(backups(history)[0].pod)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    history.kill(history.status.nodes[-1].name)
    reconcile_until(history, lambda: history.status.join_failures is not None)
    history.now -= DAY
    wait(history)
    assert len(history.processes()) == 3


@pytest.mark.parametrize(("seconds", "writes"), [(4, 0), (86_400, 1)])
def test_idle_status_is_written_at_most_once(seconds, writes):
    history = opened()
    wait(history)
    history.status.phase_since = history.now
    before = len(history.statuses)
    history.now -= timedelta(seconds=seconds)
    for _ in range(4):
        history.reconcile()
    assert len(history.statuses) - before == writes
