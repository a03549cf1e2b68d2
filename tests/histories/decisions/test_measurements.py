from dataclasses import replace

from ccf_operator.api.decision import Action
from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import METRICS, measure
from ccf_operator.model.txid import TxID
from model.world import World


def metric_values(world: World) -> dict[str, float]:
    """Return the sample values, keyed by their PromQL selector."""
    found = {}
    for one in measure(ReadOnlyContext(world.observe(), world.status)):
        labels = ",".join(f'{name}="{value}"' for name, value in one.labels.items())
        found[f"{one.metric}{{{labels}}}" if labels else one.metric] = one.value
    return found


def test_metrics_describe_a_healthy_three_node_network() -> None:
    world = World().running()
    committed = world.write(3)
    world.settle()
    found = metric_values(world)
    assert found["ccf_network_tolerated_volume_losses"] == 1
    assert found['ccf_network_phase{phase="Running"}'] == 1
    assert [found[f'ccf_network_phase{{phase="{phase}"}}'] for phase in Phase].count(1) == 1
    assert (found["ccf_network_nodes_wanted"], found["ccf_network_nodes_serving"]) == (3, 3)
    assert found["ccf_network_committed_view"] == committed.view
    assert found['ccf_network_required_action{actor="Members"}'] == 0
    assert "ccf_recovery_phase" not in {name.partition("{")[0] for name in found}


def test_each_deleted_pvc_lowers_the_tolerated_volume_losses() -> None:
    world = World().running()
    first, second, _ = (pod.volume for pod in world.pods.values())
    del world.claims[first]
    assert metric_values(world)["ccf_network_tolerated_volume_losses"] == 0
    del world.claims[second]
    assert metric_values(world)["ccf_network_tolerated_volume_losses"] == -1


def test_recovery_metrics_report_the_phase_and_the_candidates() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    found = metric_values(world)
    assert found['ccf_recovery_phase{phase="AwaitingMembers"}'] == 1
    assert found['ccf_recovery_candidates{result="Recovered"}'] == 3
    assert found['ccf_network_required_action{actor="Members"}'] == 1
    assert "ccf_network_tolerated_volume_losses" not in found


def test_measured_metrics_match_the_declared_metrics() -> None:
    world = World(recovery={"mode": "Manual"}).running()
    world.write()
    world.settle()
    running = set(metric_values(world))
    world.kill(*world.living())
    world.settle()
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    assert 'ccf_network_approval_timestamp_seconds{by="Decision"}' in metric_values(world)
    measured = {name.partition("{")[0] for name in running | set(metric_values(world))}
    expected = {name for name in METRICS if not name.startswith("ccf_volume_")}  # no volume was scrubbed
    expected.remove("ccf_network_unrecoverable")  # the network stayed recoverable
    assert measured == expected - {"ccf_network_certificate_expiry_timestamp_seconds"}, "its certificates are not real"


def test_commit_lag_measures_the_slowest_node() -> None:
    world = World().running()
    world.write(3)
    world.settle()
    assert metric_values(world)["ccf_network_commit_lag"] == 0
    observed = world.observe()
    slow = world.serving()[-1]
    commit = observed.answers[slow].commit
    assert commit is not None
    late = replace(observed.answers[slow], commit=TxID(commit.view, commit.seqno - 2))
    samples = measure(ReadOnlyContext(replace(observed, answers={**observed.answers, slow: late}), world.status))
    assert {one.metric: one.value for one in samples}["ccf_network_commit_lag"] == 2


def test_free_space_is_reported_only_for_volumes_in_use() -> None:
    world = World().running()
    check = LedgerCheck(at=world.now, generation=0, free_bytes=20, size_bytes=80, ledger_bytes=50)
    used, *_ = world.status.volumes
    used.check = check
    world.status.volumes.append(VolumeRecord(name="unused", check=check))
    found = {name: value for name, value in metric_values(world).items() if name.startswith("ccf_volume_available")}
    assert found == {f'ccf_volume_available_bytes{{persistentvolumeclaim="{used.name}"}}': 20}


def test_members_awaited_timestamp_appears_when_a_recovery_waits_for_members() -> None:
    world = World().running()
    assert "ccf_network_members_awaited_since_timestamp_seconds" not in metric_values(world)
    world.kill(*world.living())
    world.settle()
    since = metric_values(world)["ccf_network_members_awaited_since_timestamp_seconds"]
    assert since <= world.now.timestamp()
