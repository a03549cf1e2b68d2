"""A new service waits for an enforced NetworkPolicy and for synchronous writes. An open service waits for neither."""

import pytest

from ccf_operator.api.durability import Durability
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.domain.governance.endpoint import service_for_members
from model.foreign_joiners import ExposedHistory
from model.steps.held_openings import SYNCHRONOUS, after_grace, assert_held, change, created
from model.steps.scenarios import heal_and_assert_healthy, is_awaiting_members, kill, reconcile_until


def assert_offered(history):
    assert history.status.phase is Phase.AWAITING_OPEN, history.status.message
    assert service_for_members(history.status) == history.status.service.public_key


def test_service_with_an_enforced_policy_and_synchronous_writes_is_offered_without_a_wait():
    assert_offered(created())


def test_open_join_port_blocks_the_service_only_after_the_grace_period(wording):
    history = created(enforces=False)
    assert_held(history, Phase.CREATING, Reason.CHECKING_NODES)
    assert_held(after_grace(history), Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    assert f"{history.status.message}\n{history.status.next_step}" == wording


def test_service_is_offered_once_the_policy_is_enforced():
    history = after_grace(created(enforces=False))
    assert_held(history, Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    history.enforces_policies = True
    history.settle()
    assert_offered(history)


def test_service_is_offered_once_the_user_accepts_the_risk():
    history = after_grace(created(enforces=False))
    assert_held(history, Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    change(history, "network_policy", allow_unenforced=True)
    assert_offered(history)


def test_operator_that_creates_no_policies_does_not_hold_the_service():
    assert_offered(after_grace(created(enforces=None)))


def test_refused_policy_blocks_the_service_although_the_join_port_is_closed(wording):
    history = ExposedHistory()
    history.refused = frozenset({ApplyNetworkPolicy})
    history.settle()
    assert_held(history, Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    heal_and_assert_healthy(history)


def test_failed_synchronous_writes_block_the_service_until_the_user_chooses_periodic(wording):
    history = created(has_ext4=False)
    assert_held(history, Phase.BLOCKED, Reason.SYNCHRONOUS_FAILED)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    change(history, "storage", durability=Durability.PERIODIC)
    assert_offered(history)
    heal_and_assert_healthy(history)
    assert {record.durability.mode for record in history.status.joined_nodes()} == {Durability.PERIODIC}


def test_working_volumes_end_the_hold_only_for_a_new_service():
    history = created(has_ext4=False)
    history.cluster.supports_synchronous_writes = True
    history.settle()
    assert_held(history, Phase.BLOCKED, Reason.SYNCHRONOUS_FAILED)
    history.recreate_and_ignore_volumes()
    heal_and_assert_healthy(history)


def test_node_in_an_ambient_mesh_counts_as_open_although_the_probe_fails(wording):
    history = ExposedHistory(**SYNCHRONOUS)
    history.is_in_ambient_mesh = True
    history.settle()
    assert_held(after_grace(history), Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    assert f"{history.status.message}\n{history.status.next_step}" == wording


def test_pending_probe_holds_a_new_service():
    history = ExposedHistory(**SYNCHRONOUS)
    history.probes_finish = False
    history.settle()
    assert_held(history, Phase.CREATING, Reason.CHECKING_NODES)


@pytest.mark.parametrize("fault", ["policy refused", "no synchronous writes"])
def test_open_service_and_its_recovery_are_not_held_while_the_join_port_is_closed(fault):
    history = created()
    history.open()
    history.settle()
    history.refused = frozenset({ApplyNetworkPolicy} if fault == "policy refused" else ())
    history.cluster.supports_synchronous_writes = fault != "no synchronous writes"
    assert after_grace(history).status.opening_hold is None
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert service_for_members(after_grace(history).status) == history.status.attempt.winner.public_key
