"""Snapshots hold the whole state. They must not fill a volume, whatever else happens to the network."""

import math
from datetime import timedelta
from random import Random

import pytest
from hypothesis import given, note, settings
from hypothesis import strategies as st

from histories.cloud.cloud_events import apply_cloud_events, repair
from histories.search import SEARCH
from histories.service.events import Event
from model.snapshot_space import MB, VOLUME, busy_network
from model.steps.running_service import backups
from model.steps.volumes import condition

WITH_AND_WITHOUT_LIMITS = pytest.mark.parametrize("has_limits", [True, False])


def power_off_backup(history, pick=0):
    nodes = backups(history)
    history.cluster.power_off(history.cluster.pods[nodes[pick % len(nodes)].pod].machine)


def fullest(history):
    return max(history.cluster.used(pod.volume) for pod in history.cluster.running())


@WITH_AND_WITHOUT_LIMITS
def test_volumes_do_not_fill_while_one_host_is_down(has_limits):
    history = busy_network(600, has_limits=has_limits)
    history.serve(per_second=300, minutes=2)
    power_off_backup(history)
    history.serve(per_second=300, minutes=12)
    assert history.status.phase == "Degraded"
    assert fullest(history) < VOLUME / 2


@WITH_AND_WITHOUT_LIMITS
def test_volumes_of_a_healthy_network_do_not_fill_between_two_scrubs(has_limits):
    history = busy_network(600, has_limits=has_limits)
    history.serve(per_second=300, minutes=13)
    assert history.volume_filling == "False"


def test_nodes_limit_their_snapshots_while_the_operator_is_down():
    history = busy_network(600, has_limits=True)
    history.serve(per_second=100, minutes=15)
    history.serve(per_second=100, minutes=60, has_operator=False)
    assert fullest(history) < 5 * 600 * MB


def test_free_space_is_unknown_until_the_snapshots_of_an_operator_outage_are_deleted():
    history = busy_network(600, has_limits=False)
    history.serve(per_second=100, minutes=15)
    while fullest(history) < 0.85 * VOLUME:
        history.serve(per_second=100, minutes=1, has_operator=False)
    history.serve(per_second=100, minutes=0.1)
    assert condition(history, "VolumeFilling").reason == "MeasurementOutdated"
    history.serve(per_second=100, minutes=3)
    assert history.volume_filling == "False"


def test_volume_without_room_for_the_next_snapshots_is_filling():
    history = busy_network(2300, has_limits=True)
    while history.volume_filling != "True":
        history.serve(per_second=100, minutes=0.5)
    assert fullest(history) < 0.8 * VOLUME
    assert "Each of its snapshots needs" in condition(history, "VolumeFilling").message


def test_long_full_scrub_does_not_let_snapshots_fill_its_volume():
    history = busy_network(600, has_limits=False)
    history.cluster.full_scrub_time = timedelta(hours=1)
    history.serve(per_second=100, minutes=5)
    history.pass_time(history.spec.storage.scrub_interval.total_seconds())
    history.serve(per_second=100, minutes=30)
    assert fullest(history) < 0.8 * VOLUME


def test_snapshots_of_earlier_nodes_do_not_pile_up_on_reused_volumes():
    history = busy_network(600, has_limits=True)
    for _ in range(4):
        history.serve(per_second=50, minutes=12)
        apply_cloud_events(history, [Event("crash")])
        repair(history)
    assert min(record.generation for record in history.status.nodes) >= 4
    assert fullest(history) < 10 * 600 * MB


def _lose_host(history, random, per_second):
    power_off_backup(history, random.randrange(2))
    history.serve(per_second, minutes=random.choice((2, 12)))


def _lose_operator(history, random, per_second):
    """Nothing bounds the snapshots of a node without a limit then, so its outage is short."""
    has_limits = all(pod.record.snapshot_limit for pod in history.cluster.running())
    history.serve(per_second, minutes=random.choice((5, 30)) if has_limits else 1, has_operator=False)


def _change_nodes(history, random, per_second):
    kind = random.choice(("replace nodes", "kill", "crash", "reboot"))
    apply_cloud_events(history, [Event(kind, random.randrange(32), random.randrange(8))])
    history.serve(per_second, minutes=2)


@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 10))
@given(seed=st.integers(0, 2**32))
def test_volumes_keep_room_after_random_events(seed):
    random = Random(seed)
    history = busy_network(random.choice((50, 300, 600)), has_limits=random.random() < 0.5)
    per_second = random.choice((50, 100, 200))
    for event in random.choices((_lose_host, _lose_operator, _change_nodes), k=3):
        note(event.__name__)
        history.serve(per_second, minutes=random.randrange(1, 6))
        event(history, random, per_second)
        repair(history)
    history.check_nothing_is_lost()
