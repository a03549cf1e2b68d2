"""A PVC is deleted while the status does not show that the members have opened the service."""

import pytest

from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.effects import RecreateClaim
from model.history import History


def _opened_unseen(nodes):
    """Return a network that was opened and used after the operator's last reconcile."""
    history = History(nodes)
    history.settle()
    history.open()
    history.write()
    assert history.committed
    assert history.status.service.opened_at is None
    return history


def _check_is_recovered(history, service):
    history.run_to_completion(decides=True)
    assert history.is_healthy(), (history.status.reason, history.status.next_step)
    assert history.cluster.destroyed == []
    assert history.status.service.first_public_key == service
    assert history.committed
    history.check_nothing_is_lost()


@pytest.mark.parametrize("retained", [True, False], ids=["Retain", "Delete"])
@pytest.mark.parametrize(("nodes", "killed"), [(1, 1), (3, 3), (3, 2)])
def test_following_the_advice_recovers_the_service(nodes, killed, retained):
    history = _opened_unseen(nodes)
    service = history.status.service.public_key
    history.delete_claims(*history.cluster.claims, retained=retained)
    for number, pod in enumerate(history.processes()):
        if number < killed:
            history.kill(pod.name)
        else:
            pod.process.mute = True
    for _ in range(3):
        history.settle()
        history.pass_time(130)
    _check_is_recovered(history, service)


def test_recreating_the_network_is_not_advised_while_the_pvc_cannot_be_recreated():
    history = _opened_unseen(1)
    service = history.status.service.public_key
    history.refused = frozenset({RecreateClaim})
    history.delete_claims(*history.cluster.claims, retained=True)
    history.kill(history.processes()[0].name)
    for _ in range(3):
        history.settle()
        history.pass_time(130)
    assert not history.cluster.claims
    assert history.requires_action(ActionKind.REMOVE_OBSTACLE)
    _check_is_recovered(history, service)
