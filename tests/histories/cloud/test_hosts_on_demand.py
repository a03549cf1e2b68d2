"""Hosts come and go with an autoscaler or a reboot daemon, and none is spare."""

import re

import pytest

from ccf_operator.api.pod_settings import Pods
from ccf_operator.domain.placement.host_wait import NEW_HOST_WAIT
from ccf_operator.model.labels import ZONE
from histories.cloud.cloud_events import change_pod_settings
from model.autoscaler import Autoscaler, is_placement_alert_due
from model.cloud import drain, production_network
from model.steps.running_service import run_for
from model.steps.scenarios import names


def autoscaled(spread="Preferred", zones="abc", **options):
    history = production_network(zones)
    change_pod_settings(history, zoneSpread=spread)
    history.cluster.autoscaler = Autoscaler(follows_preferences=True, zones=zones, **options)
    return history


def retire_host_in_zone_b(history):
    host = history.cluster.hosts("b")[0]
    drain(history, host)
    history.cluster.remove_host(host)
    run_for(history, 120)
    if history.cluster.autoscaler.sold_out:
        run_for(history, NEW_HOST_WAIT.total_seconds())
    assert history.is_healthy(), history.status.message


def advice(history):
    return next(it.message for it in history.status.conditions if it.type == "FailureTolerant")


@pytest.mark.parametrize("spread", ["Preferred", "Required"])
def test_replacement_gets_a_new_host_in_the_drained_zone(spread):
    history = autoscaled(spread)
    retire_host_in_zone_b(history)
    assert history.spread() == [1, 1, 1]


def test_replacement_prefers_a_zone_that_has_no_host_left():
    history = autoscaled()
    history.cluster.remove_host(history.cluster.hosts("b")[0])
    run_for(history, 200, pause=5)
    assert history.spread() == [1, 1, 1]


def test_replacement_prefers_the_drained_zone_if_the_free_host_is_full():
    history = autoscaled()
    history.cluster.full.add(history.cluster.add_host("a"))
    retire_host_in_zone_b(history)
    assert history.spread() == [1, 1, 1]


def test_joiners_of_a_recovery_wait_for_no_zone():
    history = autoscaled(sold_out={"a", "b", "c"})
    history.cluster.remove_host(history.cluster.hosts("b")[0])
    for pod in history.processes():
        history.kill(pod.name)
    run_for(history, 200)
    joiners = [node for status in history.statuses for node in status.nodes if node.attempt and node.placement]
    assert any(node.generation == 0 for node in joiners)
    assert not any(node.placement.host_wanted_at for node in joiners)


@pytest.mark.parametrize("spread", ["Preferred", "Required"])
def test_sold_out_zone_is_given_up_and_alerts_until_the_advice_is_followed(spread):
    history = autoscaled(spread, sold_out={"b"})
    retire_host_in_zone_b(history)
    assert history.spread() == [2, 1]
    assert is_placement_alert_due(history)
    assert "add a Kubernetes node in zone b" in advice(history)

    before = names(history)
    settings = dict(re.findall(r"spec\.pods\.(\w+) to (\w+)", advice(history)))
    assert ("zoneSpread" in settings) is (spread == "Required")
    change_pod_settings(history, **{**settings, "acceptedZones": int(settings["acceptedZones"])})
    run_for(history, 60)
    assert not is_placement_alert_due(history)
    assert "acceptedZones" not in advice(history)
    assert names(history) == before


def test_advice_names_the_required_spread_that_still_keeps_the_alert():
    history = autoscaled("Required", sold_out={"b"})
    retire_host_in_zone_b(history)
    change_pod_settings(history, acceptedZones=2)
    run_for(history, 60)
    assert is_placement_alert_due(history)
    assert "set spec.pods.zoneSpread to Preferred" in advice(history)


def test_lost_zone_is_reported_after_an_upgrade_and_restored_when_it_gets_a_host():
    history = autoscaled(sold_out={"b"})
    retire_host_in_zone_b(history)
    before = names(history)
    history.status.placement.best_zones = {}
    run_for(history, 60)
    assert is_placement_alert_due(history)
    assert names(history) == before

    history.cluster.add_host("b")
    run_for(history, 200, pause=5)
    assert history.spread() == [1, 1, 1]


def test_spec_that_selects_one_zone_raises_no_alert():
    history = autoscaled(sold_out={"b"})
    retire_host_in_zone_b(history)
    history.spec = history.spec.model_copy(update={"pods": Pods(nodeSelector={ZONE: "a"})})
    assert not is_placement_alert_due(history)


def test_network_that_only_had_two_zones_stays_quiet():
    history = autoscaled(zones="aab", sold_out={"b"})
    retire_host_in_zone_b(history)
    assert history.spread() == [3]
    assert not is_placement_alert_due(history)


@pytest.mark.parametrize("zones", ["abc", "aaa"])
def test_rebooted_hosts_get_their_volumes_back(zones):
    history = production_network(zones)
    cluster = history.cluster
    volumes = {pod.machine: pod.volume for pod in history.processes()}
    for host in cluster.hosts():
        drain(history, host)
        cluster.power_off(host)
        run_for(history, 90, pause=10)
        cluster.power_on(host)
        cluster.machines[host].cordoned = False
        run_for(history, 60, pause=10)
    assert history.is_healthy(), history.status.message
    assert {pod.machine: pod.volume for pod in history.processes()} == volumes
    assert len(cluster.claims) <= history.spec.nodes + 1


def test_joiner_stops_waiting_for_a_drained_host_that_is_deleted():
    history = production_network("abc")
    (host,) = history.cluster.hosts("b")
    drain(history, host)
    run_for(history, 20, pause=5)
    history.cluster.remove_host(host)
    history.cluster.autoscaler = Autoscaler(follows_preferences=False, sold_out={"b"})
    run_for(history, 150, pause=5)
    assert history.is_healthy(), history.status.message
