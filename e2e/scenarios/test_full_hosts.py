"""Recoveries with zonal disks, on hosts that have room for only one node."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import pytest

from ccf_operator.api.pod_settings import Spread
from ccf_operator.model import labels
from e2e.cluster.layout import SMALL_CLOUD_SHAPE
from e2e.harness.attachments import attachments
from e2e.harness.kubectl import Object
from e2e.harness.network import Network, Setting
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.waiting import eventually

pytestmark = [
    pytest.mark.alone,
    pytest.mark.ccf_release,
    pytest.mark.extended(minutes=4),
    pytest.mark.parametrize("cloud_setting", [SMALL_CLOUD_SHAPE], indirect=True, ids=["small hosts"]),
]

RIVAL = "ccf-test-rival"


def test_disks_move_only_if_their_full_hosts_cannot_take_the_next_pods(cloud_setting):
    bank = _open(cloud_setting)
    with running_agents(bank, **documented_settings(bank)):
        before = _hosts_of_disks(bank)
        bank.kill(*bank.majority())
        bank.wait_for_recovered(within=180)
        assert _hosts_of_disks(bank) == before

        # The scheduler holds the pods for their hosts, and does not retry them when their predecessors end.
        with cloud_setting.faults.no_new_pods(bank.kubectl, *before.values()):
            bank.kill(*bank.majority())
            bank.wait_for_recovered(2, within=240)
        assert set(map(bank.machine_of, bank.serving())).isdisjoint(before.values())
    assert bank.missing() == []


def test_pods_wait_for_any_new_host_after_other_workloads_have_taken_theirs(cloud_setting, operator):
    bank = _open(cloud_setting)
    hosts = set(_hosts_of_disks(bank).values())
    spares = sorted(bank.kubectl.names("nodes") - hosts)
    with running_agents(bank, **documented_settings(bank)), _rivals_waiting_for(bank, sorted(hosts)):
        with cloud_setting.faults.no_new_pods(bank.kubectl, *spares):
            with operator.stopped():  # Otherwise, the scheduler can try a candidate before it retries a rival.
                bank.kill(*bank.majority())
                eventually("two rivals have a host", lambda: len(_scheduled_rivals(bank)) == 2, within=60)
            eventually("an autoscaler could add hosts", lambda: len(_pods_for_any_host(bank)) >= 2, within=60)
        bank.wait_for_recovered(within=240)
    assert len(set(map(bank.machine_of, bank.serving())) & set(spares)) >= 2
    assert bank.missing() == []


def _open(setting: Setting) -> Network:
    disks = setting.faults.zonal_disks()
    bank = open_recommended(setting, storage_class=disks, host_spread=Spread.REQUIRED, has_requests=True)
    bank.write()
    return bank


def _hosts_of_disks(bank: Network) -> dict[str, str]:
    return {one.claim: one.host for one in attachments(bank.kubectl)}


def _pods_for_any_host(bank: Network) -> list[Object]:
    """Return the unschedulable pods that name no host, and that no other pod attracts."""

    def is_unschedulable(pod: Object) -> bool:
        return any(one.get("reason") == "Unschedulable" for one in pod["status"].get("conditions", ()))

    tied = {"nodeAffinity", "podAffinity"}
    return [pod for pod in bank.pods() if is_unschedulable(pod) and tied.isdisjoint(pod["spec"].get("affinity", {}))]


def _scheduled_rivals(bank: Network) -> list[Object]:
    rivals = (pod for pod in bank.kubectl.list("pods") if pod["spec"].get("priorityClassName") == RIVAL)
    return [pod for pod in rivals if "nodeName" in pod["spec"]]


@contextmanager
def _rivals_waiting_for(bank: Network, hosts: Sequence[str]) -> Iterator[None]:
    """Create a pod for each host that takes its room when a node frees it. It evicts nothing and never starts."""
    priority = {"value": 1000, "preemptionPolicy": "Never"}
    bank.kubectl.apply(
        {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": RIVAL}, **priority}
    )
    try:
        container = {"name": "rival", "image": RIVAL, "imagePullPolicy": "Never"}
        container["resources"] = {"requests": {"cpu": "1"}}
        for host in hosts:
            spec = {"priorityClassName": RIVAL, "nodeSelector": {labels.HOSTNAME: host}, "containers": [container]}
            bank.kubectl.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"rival-{host}"}, "spec": spec})
        yield
    finally:
        bank.kubectl.run("delete", "priorityclass", RIVAL)
