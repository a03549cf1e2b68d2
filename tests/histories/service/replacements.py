"""Helpers that drive the replacement of nodes in rollouts, drains and recoveries."""

from datetime import timedelta

from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import Phase
from model.governed import GovernedHistory
from model.history import History
from model.steps.scenarios import assert_writes_commit


def phase_of(history: History) -> RolloutPhase | None:
    return history.status.rollout.phase if history.status.rollout is not None else None


def serves_until_rolled_out(history: GovernedHistory, passes: int = 300) -> None:
    """Reconcile until the rollout completes, and check that a client write commits before each reconcile."""
    for _ in range(passes):
        assert_writes_commit(history)
        history.reconcile()
        if phase_of(history) is RolloutPhase.COMPLETE:
            return
    raise AssertionError(history.status.rollout)


def serves_for(history: GovernedHistory, minutes: int) -> None:
    for _ in range(3 * minutes):
        history.pass_time(20)
        assert_writes_commit(history)
        history.reconcile()


def lags(history: History, name: str) -> None:
    history.process(name).slow = True


def recover_without_repairs(history: History) -> None:
    """Complete a recovery with only the members' actions. No fault is repaired."""
    for _ in range(60):
        history.reconcile()
        history.accept()
        history.submit_shares()
        if history.status.recoveries and history.status.phase is Phase.RUNNING:
            return
    raise AssertionError(f"{history.status.phase} {history.status.reason}: {history.status.message}")


def trusted_and_alive(history: GovernedHistory) -> int:
    leader = history.leader()
    assert leader is not None
    return sum(p.alive and p.node_id in leader.nodes() for p in history.ccf.processes.values())


def drain(history: GovernedHistory, machine: str, *, least: int) -> timedelta:
    """Evict all pods of a host, and return how long that took.

    Clients write throughout, and the number of trusted, running nodes must never fall below `least`.
    """
    began = history.now
    history.cluster.machines[machine].cordoned = True
    history.reconcile()  # Until the operator sees the cordon, one node of three can be evicted.
    for _ in range(200):
        pods = [pod for pod in history.cluster.pods.values() if pod.machine == machine]
        if not pods:
            return history.now - began
        for pod in pods:
            if not pod.deleting:
                history.evict(pod.name)
        history.pass_time(5)
        history.reconcile()
        assert_writes_commit(history)
        assert trusted_and_alive(history) >= least
    raise AssertionError(history.status.message)
