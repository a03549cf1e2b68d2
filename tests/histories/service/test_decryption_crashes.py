"""After nodes crash during decryption, the following attempt reports the cause and the remedy."""

import json
import shlex

import pytest

from ccf_operator.domain.spec_digests import pod_spec_digest
from model.checks.offered_steps import offered_steps
from model.steps.scenarios import awaiting_members, is_awaiting_members


def set_resources(history, resources):
    pods = history.spec.pods.model_copy(update={"resources": resources})
    history.spec = history.spec.model_copy(update={"pods": pods})
    history.generation += 1


def crash(history, *, out_of_memory, is_vote_seen=True):
    """Kill the decrypting nodes, and return every status until the members are asked again."""
    number = history.status.attempt.number
    history.accept()
    history.submit_shares(reading=50)
    if is_vote_seen:
        history.reconcile()
    for pod in history.processes():
        pod.out_of_memory = out_of_memory
        history.kill(pod.name)
    statuses = []
    for _ in range(200):
        history.reconcile()
        if history.status.history and history.status.history[0].number >= number:
            statuses.append(history.status)
            if is_awaiting_members(history):
                return statuses
        history.pass_time(3)
    raise AssertionError(history.status.message)


@pytest.mark.parametrize("side", ["limits", "requests"])
def test_lack_of_memory_is_reported_until_the_advised_change_recovers_the_service(side, wording):
    history = awaiting_members()
    set_resources(history, {side: {"memory": "1Gi"}})
    for is_vote_seen in (False, True):
        for status in crash(history, out_of_memory=True, is_vote_seen=is_vote_seen):
            assert "OOMKilled" in status.message
            patch = json.loads(shlex.split(offered_steps(status.next_step)[-1].commands[0])[-1])
            assert patch == {"spec": {"pods": {"resources": {side: {"memory": "2048Mi"}}}}}
    assert history.status.next_step == wording

    set_resources(history, patch["spec"]["pods"]["resources"])
    assert not any(" patch " in status.next_step for status in crash(history, out_of_memory=True))
    assert {record.spec_digest for record in history.status.live_nodes()} == {pod_spec_digest(history.spec)}
    history.run_to_completion()
    assert history.is_healthy()
    assert "OOMKilled" not in history.status.message


def test_other_crashes_are_reported_when_they_repeat(wording):
    history = awaiting_members()
    assert not any("--types=Warning" in status.next_step for status in crash(history, out_of_memory=False))
    assert all("--types=Warning" in status.next_step for status in crash(history, out_of_memory=False))
    assert f"{history.status.message}\n{history.status.next_step}" == wording
