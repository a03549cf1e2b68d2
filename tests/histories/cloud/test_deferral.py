"""A service opens before its older history is compared, and damage in that history is repaired afterwards."""

from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import Deferral
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import PodState
from ccf_operator.domain.effects import CompareLedger, ScrubVolume
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.volumes.retention import unneeded_generations
from histories.search import SEARCH
from histories.service.events import HARMLESS, Event, apply_events, event_sequence, events
from model.deferred_history import scrubbed
from model.history import History
from model.steps.scenarios import has_winner, heal_and_assert_healthy, kill, reconcile_until


def recover(history: History) -> None:
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    assert {candidate.deferral for candidate in history.status.attempt.candidates} == {Deferral.DEFERRED}
    open_service(history)


def open_service(history: History) -> None:
    history.settle()
    history.accept()
    history.submit_shares()
    history.settle()
    assert history.status.attempt is None


def ledgers_intact(history: History) -> str:
    return next(condition.reason for condition in history.status.conditions if condition.type == "LedgersIntact")


def used_volumes(history: History) -> set[str]:
    return {record.volume for record in history.status.live_nodes()}


@pytest.mark.parametrize("corrupted", [1, 2])
def test_damaged_winner_opens_and_is_replaced(corrupted: int) -> None:
    history = scrubbed(corrupted)
    history.refused = frozenset({CompareLedger})
    recover(history)
    assert history.status.history[0].winner_volume in history.cluster.corrupted
    assert ledgers_intact(history) == "Damaged"
    assert EventReason.ROLLOUT_STARTED in {event.reason for event in history.published}
    heal_and_assert_healthy(history)
    assert not used_volumes(history) & history.cluster.corrupted


def test_no_node_is_replaced_if_every_copy_is_damaged() -> None:
    history = scrubbed(corrupted=3)
    recover(history)
    assert ledgers_intact(history) == "Damaged"
    assert used_volumes(history) == history.cluster.corrupted


def test_second_disaster_before_the_comparison_deletes_nothing_and_is_repaired() -> None:
    history = scrubbed(corrupted=1)
    history.refused = frozenset({ScrubVolume})
    recover(history)
    recover(history)
    assert ledgers_intact(history) == "NotVerifiedYet"
    assert not any(unneeded_generations(history.status, record) for record in history.status.live_nodes())
    history.heal()
    history.pass_time(130)
    heal_and_assert_healthy(history)
    assert not used_volumes(history) & history.cluster.corrupted


def test_only_remaining_copy_is_compared_first() -> None:
    history = scrubbed(corrupted=1)
    for name, claim in history.cluster.claims.items():
        claim.looks_empty = name not in history.cluster.corrupted
    kill(history)
    history.settle()
    assert {it.volume for it in history.status.attempt.candidates if it.compares_first} == history.cluster.corrupted


def test_damage_on_the_volume_of_a_skipped_candidate_is_found() -> None:
    history = scrubbed()
    kill(history)
    history.cluster.sticks = [PodState.STAGING]
    reconcile_until(history, lambda: has_winner(history))
    (skipped,) = (it.volume for it in history.status.attempt.candidates if it.survey is None)
    history.cluster.corrupted = frozenset({skipped})
    open_service(history)
    assert ledgers_intact(history) == "Damaged"


@pytest.mark.parametrize(
    ("section", "setting"), [("recovery", {"defer_comparison": False}), ("storage", {"scrub_interval": timedelta()})]
)
def test_volumes_that_were_compared_first_await_no_scrub(section: str, setting: dict[str, object]) -> None:
    history = scrubbed()
    history.spec = history.spec.model_copy(update={section: getattr(history.spec, section).model_copy(update=setting)})
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    assert not uncompared_volumes(history.status)


@SEARCH
@given(sequence=events(*HARMLESS, most=30), is_open=st.booleans())
def test_deferred_history_is_compared_despite_faults(sequence: list[Event], is_open: bool) -> None:
    history = scrubbed()
    history.refused = frozenset({ScrubVolume})
    if is_open:
        recover(history)
    else:
        kill(history)
    apply_events(history, sequence)
    history.run_to_completion()
    history.run_to_completion(decides=history.needs_approval())
    heal_and_assert_healthy(history)
    assert not uncompared_volumes(history.status)


def test_service_that_opens_on_a_winner_believed_lost_is_recovered_without_loss() -> None:
    history = scrubbed()
    kill(history)
    until_winner = [("passes", 9, 2), ("pass", 11, 0)]
    hidden_opening = [("believed gone", 29, 3), ("accept", 18, 0), ("shares", 18, 4)]
    late_stop = [("refuse all", 26, 2), ("time", 28, 0), ("pass", 13, 0)]
    apply_events(history, event_sequence(*until_winner, *hidden_opening, *late_stop))
    history.run_to_completion()
    history.run_to_completion(decides=history.needs_approval())
    heal_and_assert_healthy(history)
    history.check_nothing_is_lost()
    assert not uncompared_volumes(history.status)
