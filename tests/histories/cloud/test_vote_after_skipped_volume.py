"""Once two of three nodes have caught up, a slow third joiner does not keep the service closed for minutes.

These networks have an operator member, which can trust that joiner after the opening. All times are simulated.
"""

import json
from datetime import timedelta

import pytest

from model.cloud import LongLedgerKubernetes, production_network, replace_host
from model.steps.scenarios import is_awaiting_members, kill
from model.steps.volumes import host_in, lose_host, run_for

LIMIT = 30


class LargeLedgerKubernetes(LongLedgerKubernetes):
    """The ledger has 100 GiB."""

    def _survey(self, pod, claim):
        super()._survey(pod, claim)
        report = json.loads(pod.stage_message)
        report["survey"]["uncomparedBytes"] *= 100 << 30
        pod.stage_message = json.dumps(report)


def seconds_until_members_are_asked(history):
    began = history.now
    while not is_awaiting_members(history) and (elapsed := (history.now - began).total_seconds()) < 1800:
        history.reconcile()
        history.pass_time(0 if elapsed < LIMIT else 15)
    return (history.now - began).total_seconds()


@pytest.mark.parametrize("has_spare", [False, True], ids=["control: new network", "after one host replacement"])
def test_zone_failure_does_not_wait_for_a_spare_to_catch_up(has_spare):
    history = production_network("abca", LargeLedgerKubernetes)
    if has_spare:
        replace_host(history, host_in(history, "a"))
    history.settle()
    for _ in range(12):
        history.write()
    lost = host_in(history, "c")
    kill(history)
    lose_host(history, lost)
    assert seconds_until_members_are_asked(history) < LIMIT


@pytest.mark.parametrize("attaches", [True, False], ids=["control: disk attaches", "disk stays on the lost host"])
def test_disk_that_was_skipped_because_it_does_not_attach_is_not_awaited_again(attaches):
    history = production_network("abca")
    cluster = history.cluster
    lost = host_in(history, "a")
    (volume,) = (pod.volume for pod in history.processes() if pod.machine == lost)
    if not attaches:
        cluster.unattachable.add(volume)
    cluster.remove_host(lost)
    kill(history)
    assert seconds_until_members_are_asked(history) < LIMIT
    run_for(history, 5, 1)  # The operator member proposes the opening.
    history.accept()
    history.submit_shares()
    assert run_for(history, 600, 10, lambda: history.status.ready_nodes == "3/3") < 360


@pytest.mark.parametrize("writes", [0, 3], ids=["control: idle", "a client writes"])
def test_vote_does_not_wait_for_a_full_copy_to_the_volume_of_the_last_primary(writes):
    history = production_network("abc", LargeLedgerKubernetes)
    cluster = history.cluster
    primary = cluster.pods[history.leader().pod]
    kill(history, *(pod.name for pod in history.processes() if pod is not primary))
    history.append_uncommitted(primary.name, writes)
    cluster.candidate_delays[primary.volume] = timedelta(seconds=10)
    assert seconds_until_members_are_asked(history) < LIMIT
