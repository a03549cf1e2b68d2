import pytest

from ccf_operator.api.pod_settings import Pods
from ccf_operator.domain.volumes.reuse import free_volumes
from ccf_operator.kube.host_inventory import HostInventory
from ccf_operator.kube.parsing.storage import persistent_volume_view
from ccf_operator.model.labels import HOSTNAME, ZONE
from support.domain.given import attempt, configuration, context, record, status, terminated, volume

DRIVER_ZONE = "topology.gke.io/zone"
IN_ZONE_A = {HOSTNAME: "new", ZONE: "a", DRIVER_ZONE: "a"}


def bound_to(key, *values):
    terms = [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]} for value in values]
    return {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}


def can_move(disk, zone="a", host_labels=IN_ZONE_A, **fields):
    """Return whether a joiner on a new host can use the volume of node b, whose host was deleted."""
    inventory = HostInventory()
    inventory.show({"type": "ADDED", "object": {"metadata": {"name": "new", "uid": "u", "labels": host_labels}}})
    disks = {"pv": persistent_volume_view({"metadata": {"name": "pv", "uid": "u"}, "spec": disk})}
    spare = volume("v-b", machine="old", zone=zone, persistent_volume="pv")
    network = status(record("b", ended=terminated()), volumes=[spare], **fields)
    return any(free_volumes(context(network, hosts=inventory.hosts_for(Pods()), persistent_volumes=disks)))


@pytest.mark.parametrize(
    ("disk", "moves"),
    [
        pytest.param(bound_to(DRIVER_ZONE, "a"), True, id="zonal"),
        pytest.param(bound_to(DRIVER_ZONE, "b"), False, id="other zone"),
        pytest.param(bound_to(DRIVER_ZONE, "b", "a"), True, id="regional"),
        pytest.param(bound_to(HOSTNAME, "old"), False, id="local"),
        pytest.param({"hostPath": {"path": "/data"}}, False, id="hostPath"),
    ],
)
def test_node_affinity_decides_whether_a_volume_moves(disk, moves):
    assert can_move(disk) == moves


@pytest.mark.parametrize(
    ("zone", "host_labels", "moves"), [("a", IN_ZONE_A, True), ("b", IN_ZONE_A, False), (None, {}, True)]
)
def test_volume_without_a_node_affinity_stays_in_its_zone(zone, host_labels, moves):
    assert can_move({}, zone, host_labels) == moves


def test_recovery_does_not_take_a_volume_from_a_deleted_host_before_its_node_is_retired():
    assert not can_move({}, configuration=configuration("a", "b"), attempt=attempt())
