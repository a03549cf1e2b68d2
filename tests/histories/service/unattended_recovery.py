"""Faults and checks of a recovery that needs no administrator."""

from ccf_operator.api.attempt_status import AttemptPhase, StandingCase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import Recovery
from model.history import History
from model.steps.scenarios import assert_healthy_without_loss, has_winner, reconcile_until

OUT_OF_SERVICE = {"outOfService": {"rpo": "30m"}}
ALL_VERIFIED = {"allVolumesVerified": True}


def with_settings(history: History, **recovery: object) -> History:
    """Replace `spec.recovery`, and let the operator confirm the latest commit. Pods that cannot start fail soon."""
    settings = Recovery.model_validate({"startDeadline": "20s", **recovery})
    history.spec = history.spec.model_copy(update={"recovery": settings})
    history.generation += 1
    history.pass_time(10)
    history.settle()
    return history


def destroy(history: History, *hosts: str, tainted_after: float = 60) -> None:
    for host in hosts:
        history.cluster.power_off(host)
    history.reconcile()
    history.pass_time(tainted_after)
    for host in hosts:
        history.cluster.declare_host_lost(host, deleted=False, lingers=False)


def let_survivor_lag(history: History) -> None:
    """Commit transactions on m0 and m1 alone, which the operator does not see."""
    leader, survivor = history.leader(), next(pod for pod in history.processes() if pod.machine == "m2")
    assert leader is not survivor.process
    survivor.process.slow = True
    history.write()
    history.write()


def wait_for_choice(history: History) -> None:
    """Reconcile until the attempt has a winner or asks for approval."""
    reconcile_until(
        history, lambda: has_winner(history) or history.status.reason == Reason.APPROVAL_REQUIRED, passes=200
    )


def assert_reopens(history: History, case: StandingCase | None) -> None:
    """Check that only the members have to act. Failed hosts stay down."""
    wait_for_choice(history)
    assert has_winner(history), history.status.message
    reconcile_until(history, lambda: history.status.attempt.phase is AttemptPhase.AWAITING_MEMBERS, passes=200)
    history.settle()  # An operator member proposes the opening.
    history.accept()
    history.submit_shares()
    history.settle()
    approval = history.status.history[0].approval
    assert (approval.standing if approval is not None else None) is case
    assert history.decisions == []
    assert_healthy_without_loss(history)
