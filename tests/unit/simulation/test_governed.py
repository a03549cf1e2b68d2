"""An operator with a member of its own, through whatever happens: the network becomes whole without a person."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.governance import proposals
from ccf_operator.domain.membership import reconfiguration
from ccf_operator.domain.membership.reconfiguration import Membership, NodeChange
from unit.simulation.events import HARMLESS, Event, event_sequence, events, happen
from unit.simulation.governed import GovernedHistory, opened
from unit.simulation.history import Violation
from unit.simulation.scenarios import ends_whole, kill, names
from unit.simulation.search import SEARCH

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")


def settled_after(history: GovernedHistory, passes: int = 40) -> None:
    """As many passes as a replacement takes, with the pauses between."""
    for _ in range(passes):
        history.reconcile()


def test_a_lost_minority_is_replaced_though_every_operator_dies_of_its_first_effect() -> None:
    history = opened()
    [*_, victim] = names(history)
    kill(history, victim)
    for _ in range(60):
        history.reconcile(stop_after=0)
        history.reconcile()
    assert victim not in names(history)
    assert history.status.recoveries == 0
    ends_whole(history)


def test_two_of_five_are_replaced_at_once() -> None:
    history = opened(5)
    kill(history, *names(history)[-2:])
    settled_after(history)
    assert history.is_whole()
    assert history.status.recoveries == 0
    ends_whole(history)


def test_members_vote_once_for_a_replacement_that_the_constitution_leaves_to_them() -> None:
    history = opened(alone=False)
    kill(history, names(history)[-1])
    settled_after(history)
    assert history.asks(ActionKind.VOTE_ON_PROPOSAL)
    history.trust_and_remove()
    settled_after(history)
    assert history.is_whole()
    assert not history.consortium.open
    ends_whole(history)


@pytest.mark.parametrize("nodes", [1, 2, 4, 5])
def test_the_number_of_nodes_follows_the_spec(nodes: int) -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    history.generation += 1
    settled_after(history, 80)
    assert history.is_whole(), (history.status.phase, history.status.message)
    assert len(names(history)) == nodes
    ends_whole(history)


def test_a_recovered_service_is_opened_by_what_the_operator_proposes() -> None:
    history = opened()
    kill(history, *names(history)[:2])
    ends_whole(history)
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
def test_whatever_happens_it_becomes_whole(sequence: list[Event], nodes: int, alone: bool) -> None:
    history = opened(nodes, alone=alone)
    happen(history, sequence)
    history.see_to_the_end()
    if history.must_be_asked():
        history.see_to_the_end(decides=True)
    ends_whole(history)


def _one_of_three_lags(*, seconds: float) -> GovernedHistory:
    """The second node does not get the last write; so many seconds and a pass later the spec wants two nodes."""
    history = opened(3)
    first, slow, last = names(history)
    history.process(slow).slow = True
    history.write(to=[first, last])
    history.pass_time(seconds)
    history.reconcile()
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.generation += 1
    return history


def test_a_node_may_go_while_the_last_write_is_on_its_way_to_another() -> None:
    history = _one_of_three_lags(seconds=0)
    [*_, last] = names(history)
    history.reconcile()
    assert history.process(last).node_id not in history.trusted()


def test_the_node_goes_that_has_fallen_behind() -> None:
    history = _one_of_three_lags(seconds=10)
    _, slow, _ = names(history)
    history.reconcile()
    assert history.process(slow).node_id not in history.trusted()


def _whoever_lags(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    return reconfiguration.next_change(replace(now, behind=frozenset()), joiners, surplus, wanted)


def test_the_check_of_the_quorum_bites_where_a_node_has_fallen_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    history = _one_of_three_lags(seconds=10)
    monkeypatch.setattr(proposals, "next_change", _whoever_lags)
    with pytest.raises(Violation, match="no quorum"):
        history.reconcile()


def _all_at_once(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    gone = now.trusted & now.ended
    room = wanted - len(now.trusted - gone)
    return NodeChange(tuple(gone), tuple(joiners[: max(0, room)]))


def _the_dead_later(now: Membership, joiners: list[str], surplus: list[str], wanted: int) -> NodeChange:
    return NodeChange((), tuple(joiners)) if joiners else reconfiguration.next_change(now, joiners, surplus, wanted)


@pytest.mark.parametrize("broken", [_all_at_once, _the_dead_later])
def test_the_check_of_the_quorum_bites(broken: object, monkeypatch: pytest.MonkeyPatch) -> None:
    history = opened(3)
    kill(history, names(history)[-1])
    monkeypatch.setattr(proposals, "next_change", broken)
    history.spec = history.spec.model_copy(update={"nodes": 7})
    with pytest.raises(Violation, match="no quorum"):
        settled_after(history, 80)
