"""Checks which pods the Service for members selects (rule 31), against the processes and ledgers of the model."""

from typing import TYPE_CHECKING

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.model import labels
from model.ccf_model import service_of
from model.kubernetes_model import Violation

if TYPE_CHECKING:
    from model.history import History


def selected(history: History) -> set[str]:
    """Return the names of the pods that the Service selects."""
    return {name for name, pod in history.cluster.pods.items() if labels.GOVERNANCE in pod.labels}


def reachable_services(history: History) -> set[str | None]:
    """Return the keys of the services that a member can reach. None stands for a node outside any service."""
    return _services_of(history, selected(history))


def _services_of(history: History, pods: set[str]) -> set[str | None]:
    processes = (history.cluster.pods[name].process for name in pods)
    return {service_of(process.log) for process in processes if process is not None and process.alive}


def requested_service(status: NetworkStatus) -> str | None:
    """Return the key of the service for which a member with access to the status may sign."""
    attempt = status.attempt
    if status.opening_hold is not None:
        return None
    if attempt is None:
        return status.service.public_key
    if attempt.phase is not AttemptPhase.AWAITING_MEMBERS or attempt.winner is None:
        return None
    return None if attempt.reason in (Reason.LOSS_DOUBTED, Reason.TWO_SERVICES) else attempt.winner.public_key


def check_one_service(history: History, ever_requested: set[str]) -> None:
    """Check what must hold at every moment, even after a crash, a refused request or a late effect."""
    reachable = reachable_services(history)
    if len(reachable) > 1:
        raise Violation(f"members can reach more than one service, through {sorted(selected(history))}")
    if not reachable <= ever_requested:
        raise Violation(f"members were never asked to act on the service of {sorted(selected(history))}")


def check_up_to_date(history: History) -> None:
    """Check what must hold after a reconcile whose label changes were all applied."""
    primaries = {name for name, pod in history.cluster.pods.items() if labels.PRIMARY in pod.labels}
    if len(primaries) > 1 or _services_of(history, primaries) - {history.status.service.public_key}:
        raise Violation(f"the primary Service selects {sorted(primaries)}")
    key = requested_service(history.status)
    if reachable_services(history) - ({key} if key is not None else set()):
        raise Violation(f"members can reach {sorted(selected(history))}, but must not act on that service now")
