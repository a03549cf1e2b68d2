"""An unschedulable pod is recreated after each deadline, and the network continues once a host accepts it."""

from ccf_operator.api.attempt_status import AttemptPhase
from model.history import History
from model.steps.scenarios import heal_and_assert_healthy, kill, names, opened


def cordon_all_but(history: History, *machines: str | None) -> None:
    for machine in history.cluster.machines.values():
        machine.cordoned = machine.name not in machines


def unscheduled(history: History) -> set[str]:
    return {pod.name for pod in history.cluster.pods.values() if pod.machine is None}


def miss_deadline(history: History) -> None:
    history.pass_time(3601)
    history.settle()
    history.pass_time(300)
    history.settle()


def test_unschedulable_first_node_is_recreated_on_the_same_pvc() -> None:
    history = History(3)
    cordon_all_but(history)
    history.settle()
    made = unscheduled(history)
    for _ in range(7):
        miss_deadline(history)
        made |= unscheduled(history)
    assert (len(made), len(unscheduled(history))) == (8, 1)
    assert len(history.cluster.claims) == 1
    heal_and_assert_healthy(history)


def test_unschedulable_joiner_is_recreated_without_accumulating_pvcs() -> None:
    history = History(3, machines=2)
    history.settle()
    made = unscheduled(history)
    for _ in range(5):
        miss_deadline(history)
        made |= unscheduled(history)
    assert (len(made), len(unscheduled(history)), history.status.join_failures) == (6, 1, None)
    assert len(history.cluster.claims) <= 4


def test_unschedulable_candidate_is_recreated_without_changing_the_approval_token() -> None:
    history = opened()
    cordon_all_but(history, history.cluster.pods[names(history)[0]].machine)
    history.settle()
    kill(history)
    history.settle()
    before = unscheduled(history)
    miss_deadline(history)
    assert history.status.attempt is not None
    asked = AttemptPhase.AWAITING_APPROVAL, history.status.attempt.token
    history.pass_time(3601)
    before |= unscheduled(history)
    for _ in range(8):
        history.reconcile()
        assert (history.status.attempt.phase, history.status.attempt.token) == asked
    assert len(unscheduled(history) - before) == 2
    heal_and_assert_healthy(history)


def test_unschedulable_replacement_does_not_fail_a_paused_rollout() -> None:
    history = opened()
    cordon_all_but(history)
    history.roll_out(paused=True)
    history.settle()
    kill(history, names(history)[2])
    history.settle()
    for _ in range(4):
        miss_deadline(history)
    assert history.status.rollout is not None
    assert (history.status.rollout.failure, history.status.join_failures) == (None, None)
    assert len(unscheduled(history)) == 1
