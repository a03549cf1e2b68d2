"""With an operator member, a network becomes healthy after faults without an administrator."""

from dataclasses import replace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.governance import proposals
from ccf_operator.domain.membership import reconfiguration
from ccf_operator.domain.membership.reconfiguration import Membership, NodeChange
from histories.search import SEARCH
from histories.service.events import HARMLESS, Event, apply_events, event_sequence, events
from model.governed import GovernedHistory, opened
from model.history import Violation
from model.steps.scenarios import heal_and_assert_healthy, kill, names

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")


def reconcile_repeatedly(history: GovernedHistory, passes: int = 40) -> None:
    """Run enough reconciles, with their delays, to complete a replacement."""
    for _ in range(passes):
        history.reconcile()


def test_failed_node_is_replaced_despite_repeated_operator_crashes() -> None:
    history = opened()
    [*_, victim] = names(history)
    kill(history, victim)
    for _ in range(60):
        history.reconcile(stop_after=0)
        history.reconcile()
    assert victim not in names(history)
    assert history.status.recoveries == 0
    heal_and_assert_healthy(history)


def test_two_failed_nodes_of_five_are_replaced_without_a_recovery() -> None:
    history = opened(5)
    kill(history, *names(history)[-2:])
    reconcile_repeatedly(history)
    assert history.is_healthy()
    assert history.status.recoveries == 0
    heal_and_assert_healthy(history)


def test_replacement_needs_one_vote_when_the_constitution_requires_votes() -> None:
    history = opened(alone=False)
    kill(history, names(history)[-1])
    reconcile_repeatedly(history)
    assert history.requires_action(ActionKind.VOTE_ON_PROPOSAL)
    history.trust_and_remove()
    reconcile_repeatedly(history)
    assert history.is_healthy()
    assert not history.consortium.open
    heal_and_assert_healthy(history)


@pytest.mark.parametrize("nodes", [1, 2, 4, 5])
def test_the_number_of_nodes_follows_the_spec(nodes: int) -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    history.generation += 1
    reconcile_repeatedly(history, 80)
    assert history.is_healthy(), (history.status.phase, history.status.message)
    assert len(names(history)) == nodes
    heal_and_assert_healthy(history)


def test_recovered_service_is_opened_with_one_operator_proposal() -> None:
    history = opened()
    kill(history, *names(history)[:2])
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1
    assert history.consortium.made == 1


@SEARCH
@example(
    sequence=event_sequence(
        "pass", "pass", "torn pass", "delete", "stuck", "pass", "freeze", ("reject", 1, 0), *["pass"] * 4
    ),
    nodes=3,
    alone=True,
)
@example(
    sequence=event_sequence(
        "torn pass",
        ("cordon", 0, 1),
        "pass",
        "torn pass",
        ("image", 0, 1),
        "pass",
        "torn pass",
        "pass",
        "pass",
        "torn pass",
    ),
    nodes=5,
    alone=True,
)
@example(sequence=event_sequence(*["pass"] * 10, ("reject", 1, 6), ("new image", 0, 1)), nodes=2, alone=False)
@example(
    sequence=event_sequence(
        *["pass"] * 6, ("believed gone", 3, 2), "pass", "came back", "pass", "pass", ("reject", 0, 1)
    ),
    nodes=3,
    alone=True,
)
@given(sequence=events(*HARMLESS), nodes=st.sampled_from([1, 2, 3, 3, 3, 4, 5]), alone=st.booleans())
def test_network_becomes_healthy_after_random_faults(sequence: list[Event], nodes: int, alone: bool) -> None:
    history = opened(nodes, alone=alone)
    apply_events(history, sequence)
    history.run_to_completion()
    if history.needs_approval():
        history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)


def _one_of_three_lags(*, seconds: float) -> GovernedHistory:
    """The second node misses the last write. After `seconds` and one reconcile, the spec is scaled to two nodes."""
    history = opened(3)
    first, slow, last = names(history)
    history.process(slow).slow = True
    history.write(to=[first, last])
    history.pass_time(seconds)
    history.reconcile()
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.generation += 1
    return history


def test_scale_down_proceeds_while_the_last_write_is_still_replicating() -> None:
    history = _one_of_three_lags(seconds=0)
    [*_, last] = names(history)
    history.reconcile()
    assert history.process(last).node_id not in history.trusted()


def test_scale_down_removes_the_lagging_node() -> None:
    history = _one_of_three_lags(seconds=10)
    _, slow, _ = names(history)
    history.reconcile()
    assert history.process(slow).node_id not in history.trusted()


def _ignore_lag(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    return reconfiguration.next_change(replace(now, behind=frozenset()), joiners, surplus, wanted)


def test_quorum_invariant_catches_a_change_that_ignores_a_lagging_node(monkeypatch: pytest.MonkeyPatch) -> None:
    history = _one_of_three_lags(seconds=10)
    monkeypatch.setattr(proposals, "next_change", _ignore_lag)
    with pytest.raises(Violation, match="no quorum"):
        history.reconcile()


def _all_at_once(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    gone = now.trusted & now.ended
    room = wanted - len(now.trusted - gone)
    return NodeChange(tuple(gone), tuple(joiners[: max(0, room)]))


def _the_dead_later(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    return NodeChange((), tuple(joiners)) if joiners else reconfiguration.next_change(now, joiners, surplus, wanted)


@pytest.mark.parametrize("broken", [_all_at_once, _the_dead_later])
def test_quorum_invariant_catches_trusting_too_many_joiners(broken: object, monkeypatch: pytest.MonkeyPatch) -> None:
    history = opened(3)
    kill(history, names(history)[-1])
    monkeypatch.setattr(proposals, "next_change", broken)
    history.spec = history.spec.model_copy(update={"nodes": 7})
    with pytest.raises(Violation, match="no quorum"):
        reconcile_repeatedly(history, 80)
