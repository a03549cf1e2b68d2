from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.operator_member_status import OperatorMemberStatus
from ccf_operator.api.stall_status import CommitStall, ConnectionStall
from ccf_operator.ccf.governance.state import GovernanceState, ProposalState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.steady_state import LastReconcile, SteadyNetwork, only_maintains, steady_network
from model.world import World


def steady(world: World) -> SteadyNetwork | None:
    plan = world.step()
    return steady_network(ReadOnlyContext(world.observe(), plan.status))


def idle_network(**spec: object) -> World:
    world = World(3, **spec).running()
    world.settle()
    return world


def test_healthy_network_is_idle() -> None:
    found = steady(idle_network())
    assert found is not None
    assert len(found.nodes) == 3


@pytest.mark.parametrize(("interval", "expected"), [("24h", 5000), ("0s", None)])
def test_idle_network_wakes_for_its_first_scrub_unless_scrubbing_is_disabled(interval, expected):
    world = idle_network(snapshots={"txCount": 5000}, storage={"scrubInterval": interval})
    assert steady(world).scrub_at == expected


@pytest.mark.parametrize(
    "happens",
    [
        lambda world: world.kill(world.living()[0]),
        lambda world: world.silence(world.living()[0]),
        lambda world: world.kill(*world.living()),
    ],
    ids=["a node ends", "a node is silent", "all end"],
)
def test_network_with_a_failed_or_unresponsive_node_is_not_idle(happens: Callable[[World], None]) -> None:
    world = idle_network()
    happens(world)
    assert steady(world) is None


def test_network_is_not_idle_while_a_stall_is_timed() -> None:
    observed = idle_network().observe()
    for update in (
        {"commit_stall": CommitStall(since=observed.now, seqno=1)},
        {"connection_stall": ConnectionStall(since=observed.now, interface="client", limit=1)},
    ):
        assert steady_network(ReadOnlyContext(observed, observed.status.model_copy(update=update))) is None


def test_network_with_too_few_nodes_is_not_idle() -> None:
    world = idle_network()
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
def test_network_with_an_operator_member_is_idle_only_if_governance_is_known_to_be_idle(
    member: dict[str, object], said: GovernanceState | None, rests: bool
) -> None:
    world = idle_network(governance={"operatorMember": {"secretRef": {"name": "operator"}}})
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
def test_network_is_not_idle_if_the_operator_must_trigger_timed_snapshots(
    version: str, own_ms: int | None, member: bool, rests: bool
) -> None:
    governance = {"operatorMember": {"secretRef": {"name": "operator"}}} if member else {}
    world = idle_network(snapshots={"timeInterval": "1m"}, governance=governance)
    observed = replace(world.observe(), governance=GovernanceState())
    known = observed.status.model_copy(deep=True)
    known.operator_member = OperatorMemberStatus(usable=True) if member else None
    for record in known.nodes:
        record.ccf_version, record.snapshot_interval_ms = f"ccf-{version}", own_ms
    assert (steady_network(ReadOnlyContext(observed, known)) is not None) is rests


def test_network_with_a_short_scrub_interval_is_not_idle() -> None:
    assert steady(idle_network(storage={"scrubInterval": "1m"})) is None


@pytest.mark.parametrize(("minutes", "stays"), [(5, True), (55, True), (60, False)])
def test_idle_network_stays_idle_until_the_resync(minutes: int, stays: bool) -> None:
    observed = idle_network(storage={"scrubInterval": "0s"}).observe()
    assert (
        LastReconcile(observed, decide(observed).effects).stays_steady(observed.now + timedelta(minutes=minutes))
        is stays
    )


def test_due_scrub_ends_the_idle_state() -> None:
    observed = idle_network(storage={"scrubInterval": "30m"}).observe()
    assert not LastReconcile(observed, decide(observed).effects).stays_steady(observed.now + timedelta(minutes=45))


def test_starting_a_scrub_is_not_a_routine_maintenance_effect() -> None:
    observed = idle_network(storage={"scrubInterval": "30m"}).observe()
    assert only_maintains(decide(observed).effects)
    assert not only_maintains(decide(replace(observed, now=observed.now + timedelta(minutes=45))).effects)
