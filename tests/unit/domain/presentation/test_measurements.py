from __future__ import annotations

from dataclasses import replace

from ccf_operator.api.decision import Action
from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import METRICS, measure
from ccf_operator.model.txid import TxID
from unit.domain.world import World


def shown(world: World) -> dict[str, float]:
    """Samples by metric and labels, as a query would name them."""
    found = {}
    for one in measure(ReadOnlyContext(world.observe(), world.status)):
        labels = ",".join(f'{name}="{value}"' for name, value in one.labels.items())
        found[f"{one.metric}{{{labels}}}" if labels else one.metric] = one.value
    return found


def test_a_running_network_of_three_may_lose_one_machine() -> None:
    world = World().running()
    committed = world.write(3)
    world.settle()
    found = shown(world)
    assert found["ccf_network_tolerated_volume_losses"] == 1
    assert found['ccf_network_phase{phase="Running"}'] == 1
    assert [found[f'ccf_network_phase{{phase="{phase}"}}'] for phase in Phase].count(1) == 1
    assert (found["ccf_network_nodes_wanted"], found["ccf_network_nodes_serving"]) == (3, 3)
    assert found["ccf_network_committed_view"] == committed.view
    assert found['ccf_network_required_action{actor="Members"}'] == 0
    assert "ccf_recovery_phase" not in {name.partition("{")[0] for name in found}


def test_a_volume_that_is_gone_is_tolerated_no_more() -> None:
    world = World().running()
    first, second, _ = (pod.volume for pod in world.pods.values())
    del world.claims[first]
    assert shown(world)["ccf_network_tolerated_volume_losses"] == 0
    del world.claims[second]
    assert shown(world)["ccf_network_tolerated_volume_losses"] == -1


def test_a_recovery_shows_its_step_and_its_candidates() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    found = shown(world)
    assert found['ccf_recovery_phase{phase="AwaitingMembers"}'] == 1
    assert found['ccf_recovery_candidates{result="Recovered"}'] == 3
    assert found['ccf_network_required_action{actor="Members"}'] == 1
    assert "ccf_network_tolerated_volume_losses" not in found


def test_every_metric_is_on_the_list() -> None:
    world = World(recovery={"mode": "Manual"}).running()
    world.write()
    world.settle()
    running = set(shown(world))
    world.kill(*world.living())
    world.settle()
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    assert 'ccf_network_approval_timestamp_seconds{by="Decision"}' in shown(world)
    measured = {name.partition("{")[0] for name in running | set(shown(world))}
    expected = {name for name in METRICS if not name.startswith("ccf_volume_")}  # no volume has been read there
    assert measured == expected - {"ccf_network_certificate_expiry_timestamp_seconds"}, "its certificates are not real"


def test_a_node_that_commits_less_than_others_lags_behind() -> None:
    world = World().running()
    world.write(3)
    world.settle()
    assert shown(world)["ccf_network_commit_lag"] == 0
    observed = world.observe()
    slow = world.serving()[-1]
    commit = observed.answers[slow].commit
    assert commit is not None
    late = replace(observed.answers[slow], commit=TxID(commit.view, commit.seqno - 2))
    samples = measure(ReadOnlyContext(replace(observed, answers={**observed.answers, slow: late}), world.status))
    assert {one.metric: one.value for one in samples}["ccf_network_commit_lag"] == 2


def test_room_is_shown_of_the_volumes_that_nodes_have() -> None:
    world = World().running()
    check = LedgerCheck(at=world.now, generation=0, free_bytes=20, size_bytes=80, ledger_bytes=50)
    used, *_ = world.status.volumes
    used.check = check
    world.status.volumes.append(VolumeRecord(name="unused", check=check))
    found = {name: value for name, value in shown(world).items() if name.startswith("ccf_volume_available")}
    assert found == {f'ccf_volume_available_bytes{{persistentvolumeclaim="{used.name}"}}': 20}


def test_members_are_awaited_since_they_were_asked() -> None:
    world = World().running()
    assert "ccf_network_members_awaited_since_timestamp_seconds" not in shown(world)
    world.kill(*world.living())
    world.settle()
    since = shown(world)["ccf_network_members_awaited_since_timestamp_seconds"]
    assert since <= world.now.timestamp()
