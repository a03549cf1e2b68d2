"""Every termination of a node with its own VM counts as a power cut in the proof that no data was lost."""

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import Command
from ccf_operator.api.restore_status import Adopted
from ccf_operator.api.status import Phase
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.nodes.termination import prove_node_termination
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.recovery.data_loss.assessment import doubt_about_runtime, tolerated_volume_losses
from ccf_operator.domain.recovery.data_loss.findings import DiskDoubt
from model.world import World
from support.domain import given
from support.domain.given import START, node_id, record, terminated

CONFIDENTIAL = {"platform": "AKSVirtualNodes", "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "rego"}}}


def network(with_vm: int) -> World:
    """Return a running network whose spec is not confidential, although some nodes ran that way."""
    world = World().running()
    for node in world.status.nodes[:with_vm]:
        node.own_vm = True
    world.write(7)
    world.settle()
    return world


def adopted(*own_vms: str) -> Adopted:
    risks = dict.fromkeys(map(node_id, own_vms), "OwnVM")
    return Adopted(decision="d", at=START, node_volumes={node_id("a"): "v-a"}, write_risks=risks)


@pytest.mark.parametrize("command", Command)
@pytest.mark.parametrize(("confidential", "own_vm"), [(CONFIDENTIAL, True), (None, None)])
def test_a_new_node_records_whether_it_has_its_own_vm(command, confidential, own_vm) -> None:
    context = given.context(given.status())
    assert new_node(context, given.volume("v"), command, given.spec(confidential=confidential)).own_vm is own_vm


@pytest.mark.parametrize(("own_vm", "kept"), [(True, False), (None, True)])
def test_a_running_kubernetes_node_does_not_prove_that_writes_were_kept(own_vm, kept) -> None:
    pod = given.pod("a", ccf=given.ended_container(0, "Completed"))
    ended = prove_node_termination(record("a", own_vm=own_vm), pod, {"m1": given.machine()}, START, START)
    assert ended is not None
    assert ended.disk_kept is kept


@pytest.mark.parametrize(
    ("nodes", "adoption", "doubt"),
    [
        ([record("a", own_vm=True, ended=terminated())], None, DiskDoubt.OWN_VM),
        ([record("a", ended=terminated(kept=False)), record("b", own_vm=True)], None, None),
        ([], adopted("a"), DiskDoubt.OWN_VM),
        ([record("b", own_vm=True)], adopted(), None),
        ([record("b", own_vm=True)], None, DiskDoubt.OWN_VM),
        ([record("b")], None, None),
    ],
    ids=["vm", "no-vm", "adopted-vm", "adopted-no-vm", "unknown-among-vms", "unknown"],
)
def test_only_a_node_with_its_own_vm_may_keep_writes_in_its_pod(nodes, adoption, doubt) -> None:
    status = given.status(*nodes, adopted=adoption)
    assert doubt_about_runtime(status, node_id("a")) is doubt


@pytest.mark.parametrize(("with_vm", "required"), [(1, False), (2, True), (3, True)])
def test_recovery_requires_approval_unless_enough_nodes_had_no_vm(with_vm, required) -> None:
    world = network(with_vm)
    world.kill(*world.living())
    world.settle()
    assert (world.attempt.phase is AttemptPhase.AWAITING_APPROVAL) is required
    if required:
        world.decide(Action.APPROVE, world.attempt.token)
        world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS


def test_adopted_volumes_remember_the_vms(wording) -> None:
    world = network(3)
    world.delete()
    world.recreate()
    world.settle()
    assert world.status.orphaned_volumes is not None
    assert world.status.orphaned_volumes.token is not None
    world.decide(Action.ADOPT, world.status.orphaned_volumes.token)
    world.settle()
    assert world.status.adopted is not None
    assert world.status.adopted.disks_kept == []
    assert world.attempt.phase is AttemptPhase.AWAITING_APPROVAL
    assert world.attempt.message == wording


@pytest.mark.parametrize(("with_vm", "announced"), [(1, False), (2, True)])
def test_starting_a_recovery_announces_the_approval(with_vm, announced) -> None:
    world = network(with_vm)
    assert world.status.recovery_token is not None
    decision = world.decide(Action.START, world.status.recovery_token)
    world.settle()
    assert ("approval" in world.answered[decision][0][1]) is announced


@pytest.mark.parametrize(("with_vm", "tolerated"), [("", 1), ("a", 0), ("abc", -2)])
def test_running_nodes_with_a_vm_tolerate_no_loss(with_vm, tolerated) -> None:
    nodes = [record(name, machine=given.host_record(name), own_vm=name in with_vm or None) for name in "abc"]
    status = given.status(*nodes, configuration=given.configuration(*"abc"))
    context = given.context(status)
    assert tolerated_volume_losses(context) == tolerated


@pytest.mark.parametrize(("confidential", "reported"), [(None, True), (CONFIDENTIAL, False)])
def test_a_confidential_network_has_no_metric_that_would_alert_permanently(confidential, reported) -> None:
    nodes = [record(name, machine=given.host_record(name), own_vm=True) for name in "abc"]
    status = given.status(*nodes, configuration=given.configuration(*"abc"))
    metrics = {one.metric for one in measure(given.context(status, spec=given.spec(confidential=confidential)))}
    assert ("ccf_network_tolerated_volume_losses" in metrics) is reported
