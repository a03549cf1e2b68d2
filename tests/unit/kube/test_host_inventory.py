"""The inventory shows each network which Kubernetes nodes it could use."""

import pytest

from ccf_operator.api.pod_settings import Pods
from ccf_operator.kube.host_inventory import HOSTS_PER_GROUP, RELISTED_WITHIN, HostInventory
from ccf_operator.model.labels import ZONE

TAINT = {"key": "pool", "value": "ccf", "effect": "NoSchedule"}


def event(name, kind="ADDED", *, zone="a", ready="True", labels=None, **spec):
    metadata = {"name": name, "uid": name, "labels": {ZONE: zone, **(labels or {})}}
    status = {"conditions": [{"type": "Ready", "status": ready}]}
    return {"type": kind, "object": {"metadata": metadata, "spec": spec, "status": status}}


def hosts(inventory, **pods):
    return {host.name: host for host in inventory.hosts_for(Pods.model_validate(pods))}


def test_hosts_are_unknown_without_a_watch():
    assert HostInventory().hosts_for(Pods()) is None


@pytest.mark.parametrize(
    ("node", "tolerations", "schedulable"),
    [
        ({}, [], True),
        ({"ready": "Unknown"}, [], False),
        ({"unschedulable": True}, [], False),
        ({"taints": [TAINT]}, [], False),
        ({"taints": [{**TAINT, "effect": "PreferNoSchedule"}]}, [], True),
        ({"taints": [TAINT]}, [TAINT], True),
        ({"taints": [TAINT]}, [{"operator": "Exists"}], True),
        ({"taints": [TAINT]}, [{**TAINT, "value": "other"}], False),
        ({"taints": [TAINT]}, [{**TAINT, "effect": "NoExecute"}], False),
        ({"taints": [TAINT]}, [{"key": "other", "operator": "Exists"}], False),
    ],
)
def test_host_is_schedulable_only_if_ready_uncordoned_and_tolerated(node, tolerations, schedulable):
    inventory = HostInventory()
    inventory.show(event("m", **node))
    assert hosts(inventory, tolerations=tolerations)["m"].schedulable is schedulable


def test_a_network_sees_the_hosts_of_its_selector_with_its_topology_labels():
    inventory = HostInventory()
    inventory.show(event("ours", labels={"pool": "ccf", "rack": "r1"}))
    inventory.show(event("other"))
    found = hosts(inventory, nodeSelector={"pool": "ccf"}, topologySpreadConstraints=[{"topologyKey": "rack"}])
    assert {name: host.domains for name, host in found.items()} == {"ours": {ZONE: "a", "rack": "r1"}}


def test_a_large_zone_is_truncated_and_hides_no_other_zone():
    inventory = HostInventory()
    for number in range(100):
        inventory.show(event(f"a{number}"))
    inventory.show(event("b", zone="b"))
    assert [host.domains[ZONE] for host in hosts(inventory).values()] == ["a"] * HOSTS_PER_GROUP + ["b"]


def test_a_host_that_the_network_uses_is_never_cut_from_a_large_zone():
    inventory = HostInventory()
    for number in range(HOSTS_PER_GROUP + 2):
        inventory.show(event(f"m{number:03}"))
    last = f"m{HOSTS_PER_GROUP + 1:03}"
    found = inventory.hosts_for(Pods(), used={"m000", last, "deleted"})
    assert [host.name for host in found[HOSTS_PER_GROUP:]] == [last]


def test_only_relevant_changes_are_announced():
    inventory, changes = HostInventory(), []
    inventory.on_change = lambda: changes.append([host.schedulable for host in inventory.hosts_for(Pods()) or ()])
    for one in (event("m"), event("m", "MODIFIED"), event("m", "MODIFIED", ready="False"), event("m", "DELETED")):
        inventory.show(one)
    assert changes == [[True], [False], []]


def test_a_host_that_a_restarted_watch_does_not_list_is_dropped():
    now = [0.0]
    inventory = HostInventory(lambda: now[0])
    for name in ("stays", "deleted", "stays"):
        inventory.show(event(name, None))
    assert set(hosts(inventory)) == {"stays", "deleted"}
    now[0] += RELISTED_WITHIN + 1
    assert set(hosts(inventory)) == {"stays"}
