"""Creates a network whose opening the operator may hold, and checks that hold."""

from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.protection.policy_check import POLICY_GRACE
from model.foreign_joiners import ExposedHistory

SYNCHRONOUS = {"storage": {"durability": "Synchronous"}}


def created(*, enforces=True, has_ext4=True, **spec):
    history = ExposedHistory(**SYNCHRONOUS | spec)
    history.enforces_policies, history.cluster.supports_synchronous_writes = enforces, has_ext4
    history.settle()
    return history


def after_grace(history):
    history.pass_time(POLICY_GRACE.total_seconds())
    history.settle()
    return history


def change(history, section, **fields):
    changed = getattr(history.spec, section).model_copy(update=fields)
    history.spec = history.spec.model_copy(update={section: changed})
    history.generation += 1
    history.settle()


def assert_held(history, phase, reason):
    status = history.status
    assert (status.phase, status.reason, status.opening_hold) == (phase, reason, reason)
    assert service_for_members(status) is None
