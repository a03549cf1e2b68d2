"""Once two of three nodes have caught up, a slow third joiner does not keep the service closed for minutes.

These networks have an operator member, which can trust that joiner after the opening. All times are simulated.
"""

from __future__ import annotations

import json

import pytest

from ccf_operator.api.node_status import Command, PodState
from unit.simulation.cloud import LongLedgerKubernetes, production_network, replace_host
from unit.simulation.scenarios import is_awaiting_members, kill

LIMIT = 60


class LargeLedgerKubernetes(LongLedgerKubernetes):
    """The ledger has 100 GiB. A joiner stays in `stage` if it must read or receive much of that."""

    current = None
    """The volumes that lack nothing, or None while all joiners are fast."""

    def _survey(self, pod, claim):
        super()._survey(pod, claim)
        report = json.loads(pod.stage_message)
        report["survey"]["uncomparedBytes"] *= 100 << 30
        pod.stage_message = json.dumps(report)

    def _where_stuck(self, pod):
        is_slow = self.current is not None and pod.record.command is Command.JOIN and pod.volume not in self.current
        return PodState.STAGING if is_slow else None


def host_in(history, zone):
    return next(host for host in history.trusted_machines() if history.cluster.zone(host) == zone)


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
    history.cluster.current = {node.volume for node in history.status.live_nodes()}
    lost = host_in(history, "c")
    kill(history)
    history.cluster.power_off(lost)
    history.cluster.declare_host_lost(lost, deleted=False, lingers=False)
    assert seconds_until_members_are_asked(history) < LIMIT


@pytest.mark.parametrize("attaches", [True, False], ids=["control: disk attaches", "disk stays on the lost host"])
def test_disk_that_was_skipped_because_it_does_not_attach_is_not_awaited_again(attaches):
    history = production_network("abca")
    cluster = history.cluster
    lost = host_in(history, "a")
    (volume,) = (pod.volume for pod in history.processes() if pod.machine == lost)
    attach = cluster._attach
    cluster._attach = lambda name, host: (attaches or name != volume) and attach(name, host)
    cluster.remove_host(lost)
    kill(history)
    assert seconds_until_members_are_asked(history) < LIMIT


@pytest.mark.parametrize("writes", [0, 3], ids=["control: idle", "a client writes"])
def test_vote_does_not_wait_for_a_full_copy_to_the_volume_of_the_last_primary(writes):
    """`stage` refuses a ledger that ends after `until`, and then reads or receives the whole history."""
    history = production_network("abc", LargeLedgerKubernetes)
    cluster = history.cluster
    primary = cluster.pods[history.leader().pod]
    kill(history, *(pod.name for pod in history.processes() if pod is not primary))
    history.append_uncommitted(primary.name, writes)
    end = len(primary.process.log)
    sync = cluster._sync
    first_seen = {}

    def start_ten_seconds_late(pod, machine, now):
        is_late = pod.volume == primary.volume and pod.record.command is Command.RECOVER and not pod.deleting
        if not is_late or (now - first_seen.setdefault(pod.uid, now)).total_seconds() >= 10:
            sync(pod, machine, now)

    def copies_everything(pod):
        plan = pod.record.history
        is_refused = pod.volume == primary.volume and plan and plan.until and plan.until.seqno < end
        return PodState.STAGING if is_refused else None

    cluster._sync = start_ten_seconds_late
    cluster._where_stuck = copies_everything
    assert seconds_until_members_are_asked(history) < LIMIT
