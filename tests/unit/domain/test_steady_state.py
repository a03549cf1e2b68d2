from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.operator_member_status import OperatorMemberStatus
from ccf_operator.ccf.governance.state import GovernanceState, ProposalState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.steady_state import LastReconcile, SteadyNetwork, only_maintains, steady_network
from unit.domain.world import World


def steady(world: World) -> SteadyNetwork | None:
    plan = world.step()
    return steady_network(ReadOnlyContext(world.observe(), plan.status))


def at_rest(**spec: object) -> World:
    world = World(3, **spec).running()
    world.settle()
    return world


def test_a_network_that_is_well_may_be_let_be() -> None:
    found = steady(at_rest())
    assert found is not None
    assert len(found.nodes) == 3


@pytest.mark.parametrize(
    "happens",
    [
        lambda world: world.kill(world.living()[0]),
        lambda world: world.silence(world.living()[0]),
        lambda world: world.kill(*world.living()),
    ],
    ids=["a node ends", "a node is silent", "all end"],
)
def test_one_of_which_anything_is_awaited_may_not(happens: Callable[[World], None]) -> None:
    world = at_rest()
    happens(world)
    assert steady(world) is None


def test_nor_may_one_that_lacks_a_node_which_is_tried_again_later() -> None:
    world = at_rest()
    world.spec = world.spec.model_copy(update={"nodes": 4})
    observed = world.observe()
    assert steady_network(ReadOnlyContext(observed, observed.status)) is None


OPEN = ProposalState("1234", "a" * 64, "Open", frozenset(), ())


@pytest.mark.parametrize(
    ("member", "said", "rests"),
    [
        ({"usable": True}, GovernanceState(), True),
        ({"usable": False}, GovernanceState(), False),
        ({"usable": True}, GovernanceState(proposals=(OPEN,)), False),
        ({"usable": True}, GovernanceState(problem="no answer"), False),
        ({"usable": True}, None, False),
    ],
    ids=["nothing to propose", "no member yet", "members at work", "not all was heard", "nothing was heard"],
)
def test_one_with_a_member_of_the_operators_may_while_nobody_proposes_anything(
    member: dict[str, object], said: GovernanceState | None, rests: bool
) -> None:
    world = at_rest(governance={"operatorMember": {"secretRef": {"name": "operator"}}})
    observed = replace(world.observe(), governance=said)
    known = observed.status.model_copy(update={"operator_member": OperatorMemberStatus.model_validate(member)})
    assert (steady_network(ReadOnlyContext(observed, known)) is not None) is rests


@pytest.mark.parametrize(
    ("version", "own_ms", "member", "rests"),
    [
        pytest.param("7.0.22", None, False, False, id="the primary is to be asked"),
        pytest.param("7.0.22", 60_001, False, False, id="nodes were planned with a longer interval"),
        pytest.param("7.0.22", 60_000, False, True, id="nodes keep it themselves"),
        pytest.param("6.0.28", None, False, True, id="nobody can have one made"),
        pytest.param("6.0.28", None, True, False, id="the member is to propose it"),
        pytest.param("7.0.22", 60_001, True, False, id="the member is to shorten it"),
    ],
)
def test_nor_may_one_whose_snapshots_by_time_are_left_to_the_operator(
    version: str, own_ms: int | None, member: bool, rests: bool
) -> None:
    governance = {"operatorMember": {"secretRef": {"name": "operator"}}} if member else {}
    world = at_rest(snapshots={"timeInterval": "1m"}, governance=governance)
    observed = replace(world.observe(), governance=GovernanceState())
    known = observed.status.model_copy(deep=True)
    known.operator_member = OperatorMemberStatus(usable=True) if member else None
    for record in known.nodes:
        record.ccf_version, record.snapshot_interval_ms = f"ccf-{version}", own_ms
    assert (steady_network(ReadOnlyContext(observed, known)) is not None) is rests


def test_nor_may_one_whose_volumes_are_read_more_often() -> None:
    assert steady(at_rest(storage={"scrubInterval": "1m"})) is None


@pytest.mark.parametrize(("minutes", "stays"), [(5, True), (55, True), (60, False)])
def test_time_alone_brings_no_pass_before_the_resync(minutes: int, stays: bool) -> None:
    observed = at_rest(storage={"scrubInterval": "0s"}).observe()
    assert (
        LastReconcile(observed, decide(observed).effects).stays_steady(observed.now + timedelta(minutes=minutes))
        is stays
    )


def test_what_is_due_by_the_clock_brings_one() -> None:
    observed = at_rest(storage={"scrubInterval": "30m"}).observe()
    assert not LastReconcile(observed, decide(observed).effects).stays_steady(observed.now + timedelta(minutes=45))


def test_one_pass_is_enough_unless_it_does_more_than_every_pass_does() -> None:
    observed = at_rest(storage={"scrubInterval": "30m"}).observe()
    assert only_maintains(decide(observed).effects)
    assert not only_maintains(decide(replace(observed, now=observed.now + timedelta(minutes=45))).effects)
