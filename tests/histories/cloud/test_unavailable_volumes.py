"""A new pod gets no volume, because its PVC is not provisioned or its host attaches no more disks."""

import re

import pytest

from model.cloud import UNSYNCED, CloudHistory, CloudKubernetes, production_network
from model.steps.deleted_nodes import majority_hosts
from model.steps.scenarios import has_winner, names
from model.steps.volumes import host_in, lose_host, run_for, run_until


def before_first_node(zones="abca"):
    history = CloudHistory(3, zones, hostSpread="Required")
    history.cluster = CloudKubernetes(history.ccf, zones)
    history.cluster.settings = history.spec.pods
    return history, lambda: history.status.service.public_key is not None


def before_joiner():
    history = production_network("abca")
    history.cluster.add_host("b")
    history.cluster.add_host("b")
    lose_host(history, host_in(history, "b"))
    return history, lambda: history.is_healthy() and history.status.ready_nodes == "3/3"


def before_candidates():
    history = production_network("abcabc")
    for name in names(history):
        history.kill(name)
    return history, lambda: has_winner(history)


def before_joiner_on_new_volume():
    history, is_done = before_joiner()
    cluster = history.cluster
    for name in [name for name, claim in cluster.claims.items() if not cluster.machines[claim.machine].on]:
        history.lose_claim(name)
    return history, is_done


def reasons(history):
    return {it.reason for it in history.status.obstacles}


@pytest.mark.parametrize("situation", [before_first_node, before_joiner_on_new_volume])
def test_pending_pvc_is_replaced_only_after_the_default_class_has_changed(situation):
    history, is_done = situation()
    history.cluster.default_class = "broken"
    run_for(history, 120, 10)
    run_for(history, 3600, 120)
    pending = [name for name, claim in history.cluster.claims.items() if claim.storage_class == "broken"]
    assert 1 <= len(pending) <= 2, "a pod can be replaced before its predecessor has released the PVC"

    history.cluster.default_class = "standard"
    run_until(history, is_done, 120)
    assert [name for name, claim in history.cluster.claims.items() if claim.storage_class == "broken"] == pending
    assert "ProvisioningFailed" not in reasons(history)


@pytest.mark.parametrize("situation", [before_first_node, before_joiner, before_candidates])
def test_pod_at_the_attach_limit_moves_after_the_advised_cordon(situation):
    history, is_done = situation()
    cluster = history.cluster
    cluster.storage.hosts_at_limit = set(cluster.hosts())
    run_until(history, lambda: "AttachLimitReached" in reasons(history), 120, step=5)
    hosts = [it.culprit for it in history.status.obstacles if it.reason == "AttachLimitReached"]
    assert f"kubectl cordon {hosts[0]}" in history.status.next_step
    assert "taint" not in history.status.next_step

    cluster.storage.hosts_at_limit = {pod.machine for pod in cluster.pods.values() if pod.mount_failure}
    for host in cluster.storage.hosts_at_limit:
        cluster.machines[host].cordoned = True
    run_until(history, is_done, 100, step=5)


@pytest.mark.parametrize("zones", ["abc", "abcabc"], ids=["no other host in the zone", "the other host is full"])
def test_status_asks_for_a_free_attachment_if_a_cordon_cannot_move_the_pod(zones):
    history = production_network(zones)
    cluster, hosts = history.cluster, majority_hosts(history)
    cluster.full = set(cluster.hosts()) - {pod.machine for pod in history.processes()}
    for host in hosts:
        cluster.power_off(host, unsynced=UNSYNCED)
        cluster.power_on(host)
    cluster.storage.hosts_at_limit = set(hosts)
    cordoned = []
    for _ in range(10):
        run_for(history, 60, 10)
        if found := re.search(r"^kubectl (cordon|uncordon) (\S+)", history.status.next_step, re.MULTILINE):
            cluster.machines[found[2]].cordoned = found[1] == "cordon"
            cordoned += [found[2]] if found[1] == "cordon" else []
    assert sorted(cordoned) == ([] if zones == "abc" else sorted(hosts))
    run_until(history, lambda: "Free an attachment" in history.status.next_step, 60, step=10)
    assert "NoFreeAttachment" in {it.reason for it in history.status.obstacles if it.source == "Storage"}
    [host] = re.findall(r"^kubectl describe node (\S+)", history.status.next_step, re.MULTILINE)

    cluster.storage.hosts_at_limit.remove(host)
    run_until(history, lambda: not any(it.culprit == host for it in history.status.obstacles), 200, step=10)
    cluster.storage.hosts_at_limit.clear()
    run_until(history, lambda: has_winner(history), 300, step=10)
