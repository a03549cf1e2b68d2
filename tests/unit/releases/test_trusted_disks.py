"""A network that release 0.8.0 ran with `trustMachineDisks`, which has no effect now."""

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.api.decision import Action
from ccf_operator.cli.sessions.service import ServiceFinding, check, expected_service
from ccf_operator.controller.network_object import spec_of, status_of
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest
from model.checks.loss_verdicts import MAY_BE_LOST
from model.world import World
from support.cli.phases import observe
from support.releases.released import read

STORED = {
    "metadata": {},
    "spec": read("4b484d2e", "trusted-disks-spec.json"),
    "status": read("4b484d2e", "status/trusted-disks.json"),
}


def after_power_cut():
    """Repeat the events of the fixture."""
    world = World(recovery=STORED["spec"]["recovery"]).running()
    world.write(5)
    world.change_boot_ids()
    world.kill(*world.living())
    world.settle()
    return world


def upgraded_with_a_winner():
    world = after_power_cut()
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    world.history.restore_status(status_of(STORED))
    return world


def test_stored_spec_keeps_its_digests_so_no_node_is_replaced():
    status = status_of(STORED)
    spec = with_default_durability(spec_of(STORED), status)
    assert revision_digest(spec) == status.current_revision.digest
    assert {node.spec_digest for node in status.live_nodes()} == {pod_spec_digest(spec)}


def test_power_cut_requires_an_approval_although_the_spec_sets_the_field():
    assert after_power_cut().status.reason == "ApprovalRequired"


def test_members_see_the_possible_loss_before_they_sign():
    observed = observe(upgraded_with_a_winner())
    network = observed.network
    checks = check(network, expected_service(network), network.status.attempt.winner.node, observed.node_answers)
    [warning] = [one for one in checks if one.finding is not ServiceFinding.GOOD]
    assert warning.finding is ServiceFinding.DOUBT
    assert MAY_BE_LOST in warning.what


def test_recovery_continues_with_its_winner_and_reports_a_possible_loss():
    world = upgraded_with_a_winner()
    winner = world.attempt.winner
    world.settle()
    assert MAY_BE_LOST in world.status.message
    world.accept()
    world.settle()
    [past] = world.status.history
    assert world.status.service.public_key == winner.public_key
    assert (past.approval, past.data_loss.verdict) == (None, LossVerdict.POSSIBLE)
    assert MAY_BE_LOST in world.status.message
