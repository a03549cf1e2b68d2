"""Tests that a drill deletes all of its own objects and no others."""

import errno
import io

import pytest
from rich.console import Console

from ccf_operator.cli.cluster.connectivity import Route
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.inventory import LABEL, Inventory, abandoned_drills, find_drills
from ccf_operator.cli.drill.step import Step
from ccf_operator.cli.errors import Failure
from ccf_operator.model import labels, names
from unit.cli.drill_cluster import cluster as cluster

NAME = "ccf-drill-0123abcd"
KUBECTL = Kubectl(namespace="prod")


@pytest.fixture
async def inventory(cluster):
    started = Inventory(KUBECTL, NAME, 1)
    await started.create(started.manifest("ConfigMap", NAME))
    return started


async def test_cleanup_deletes_only_the_objects_of_its_drill(cluster, inventory):
    kinds = ("ccfnetwork", "ccfbackup", "ccfarchive", "ccfrecoverydecision", "configmap")
    others = {"bank", f"{NAME}-kept", "ccf-drill-ffffffff"}
    for network in (*others, NAME):
        for kind in kinds:
            cluster.add(kind, network, {} if network == "bank" else {LABEL: network})
        cluster.add("volumesnapshot", network, {labels.NETWORK: network})
        cluster.add_claim(f"{network}-ledger", network)
    await inventory.remember("snapshots")

    assert await inventory.delete_all() == []
    for kind in (*kinds, "volumesnapshot"):
        assert cluster.names(kind) == others
    assert cluster.names("pvc") == {f"{network}-ledger" for network in others}


async def test_cleanup_finds_the_unlabeled_pvc_of_its_own_unfinished_restore(cluster, inventory):
    own = names.restored_volume(NAME, "12345")
    real = names.restored_volume("bank", "67890")
    for name in (own, real):
        cluster.add_claim(name, None, "Retain")

    assert await inventory.delete_all() == [f"PersistentVolume {own} and its storage"]
    assert cluster.names("pvc") == {real}


async def test_a_later_run_lists_what_a_killed_run_has_left(cluster, inventory):
    cluster.add_claim(f"{NAME}-ledger", NAME)
    await inventory.remember("files", "s3://ledgers/twin")
    await inventory.delete_network()
    cluster.errors["get", "persistentvolume"] = KubectlFailed("Forbidden")

    [killed] = await abandoned_drills(KUBECTL, await find_drills(KUBECTL), 1)

    assert await killed.delete_all() == [
        "Any files in s3://ledgers/twin",
        f"PersistentVolume {NAME}-ledger and its storage, if its persistentVolumeReclaimPolicy is Retain",
    ]


async def test_a_drill_with_a_heartbeat_is_not_abandoned(inventory):
    with inventory.heartbeat(), pytest.raises(Failure, match="is running"):
        await abandoned_drills(KUBECTL, await find_drills(KUBECTL), 1)


async def test_the_label_alone_does_not_make_a_network_a_drill(cluster):
    cluster.add("configmap", "bank", {LABEL: "bank"})
    assert await find_drills(KUBECTL) == {}


@pytest.mark.parametrize("record", ['{"format": 2}', "[]", "{"])
async def test_an_unknown_record_is_refused(cluster, record):
    with pytest.raises(Failure, match="unknown format"):
        await abandoned_drills(KUBECTL, {NAME: {"ccf.dev/drill-record": record}}, 1)


@pytest.mark.parametrize("step", [Exercises.open, Exercises.replace_node])
async def test_a_suspended_drill_stops_after_another_run_has_cleaned_it_up(cluster, inventory, step):
    await Inventory(KUBECTL, NAME, 1).delete_all()
    with pytest.raises(Failure, match="suspended"):
        await step(Exercises(inventory, {"nodes": 3}, None, Route.DIRECT, Console(quiet=True)))
    assert cluster.objects == {}


async def test_cleanup_runs_after_the_terminal_was_closed(cluster, inventory):
    class ClosedTerminal(io.StringIO):
        def write(self, _text):
            raise OSError(errno.EIO, "Input/output error")

    await Step("clean-up", "Delete", inventory.delete_all).run(Console(file=ClosedTerminal()))
    assert cluster.objects == {}
