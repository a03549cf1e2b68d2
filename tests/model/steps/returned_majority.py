"""Histories in which a majority was wrongly declared lost, and still commits behind a partition."""

from ccf_operator.api.spec import Recovery
from model.history import History
from model.signs_of_life import flap, seen_alive
from model.steps.running_service import backups, primary, run_for
from model.steps.scenarios import opened


def declared_lost(*, deleted: bool = False, lingers: bool = False) -> History:
    """A standing approval lets the operator recover from the third volume, ten minutes after a taint."""
    history = opened()
    standing = Recovery.model_validate({"standingApproval": {"outOfService": {"rpo": "10m"}}})
    history.spec = history.spec.model_copy(update={"recovery": standing})
    history.watch()
    run_for(history, 30)
    for node in (primary(history), backups(history)[0]):
        host, node.side = history.cluster.pods[node.pod].machine, 1
        history.cluster.disconnect_host(host)
        history.cluster.declare_host_lost(host, deleted=deleted, lingers=lingers)
    return history


def seen_running(*, deleted: bool = False) -> History:
    history = declared_lost(deleted=deleted)
    for _ in range(12):
        history.reconcile()
    flap(history, 0, 0)
    assert len(seen_alive(history)) == 2
    return history
