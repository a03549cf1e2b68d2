"""A pod that loses power between two of its containers stays Pending. The operator does not wait for its deadline."""

from dataclasses import replace

from ccf_operator.api.node_status import PodState
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.helper_pods.outcome import classify
from ccf_operator.domain.helper_pods.policy import Kind
from model.history import History
from model.steps.scenarios import heal_and_assert_healthy, kill, opened
from support.domain.given import pod, record


def _reboot_hosts_of_starting_pods(history: History) -> None:
    """Reboot them, and check that their pods are replaced within a minute."""
    history.settle()
    starting = {it.uid: it.machine for it in history.cluster.pods.values() if it.stuck}
    assert starting
    for host in starting.values():
        history.cluster.power_off(host)
        history.cluster.power_on(host)
    for _ in range(6):
        history.settle()
        history.pass_time(10)
    assert not starting.keys() & {it.uid for it in history.cluster.pods.values()}


def test_candidates_are_replaced_and_still_awaited():
    history = opened()
    history.cluster.sticks += [PodState.STAGED] * 3
    kill(history)
    _reboot_hosts_of_starting_pods(history)
    assert [(it.tries, it.unstarted) for it in history.status.attempt.candidates] == [(1, 0)] * 3
    assert all(it.survey for it in history.status.attempt.candidates)


def test_joiner_is_replaced_and_its_volume_is_not_blamed():
    history = opened(1)
    history.cluster.sticks += [PodState.STAGED]
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.generation += 1
    _reboot_hosts_of_starting_pods(history)
    assert [it.unstarted for it in history.status.volumes] == [0, 0]
    heal_and_assert_healthy(history)


def test_first_node_is_replaced():
    history = History()
    history.cluster.sticks += [PodState.STAGED]
    _reboot_hosts_of_starting_pods(history)


def test_helper_counts_as_interrupted():
    helper = replace(pod(record("a")), phase="Pending", has_lost_sandbox=True)
    assert classify(Kind.SCRUBBER, helper, helper.created_at, Recovery()).is_interrupted
