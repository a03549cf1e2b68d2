"""Pods are force-deleted while their kubelets cannot reach the API server."""

from collections.abc import Callable

import pytest

from e2e.harness.network import Network
from e2e.harness.waiting import throughout

NewNetwork = Callable[..., Network]

SHORT_LOSS_WINDOW = {"recovery": {"quorumLossWindow": "3s"}}


@pytest.mark.extended
@pytest.mark.alone
def test_force_deleted_pods_are_not_recovered_while_their_processes_run(network: NewNetwork) -> None:
    """The finalizer keeps each pod until its kubelet reports that the process has terminated."""
    bank = network(spec=SHORT_LOSS_WINDOW).open_with_writer()
    before, victims = bank.uids(), bank.trusted()[:2]
    for victim in victims:
        bank.setting.faults.cut_api(bank.machine_of(victim))
    bank.kubectl.delete("pod", victims, "--grace-period=0", "--force", "--wait=false")
    bank.writer.wait_for_more()
    throughout("no recovery starts", lambda: before <= bank.uids() and not bank.status().get("attempt"), during=10)
    bank.writer.wait_for_more()
    bank.setting.faults.restore_api()
    attempt = bank.wait_for_winner()
    ended = [r for r in bank.records() if r["name"] in victims]
    assert all(r["ended"]["evidence"] == "ContainerTerminated" for r in ended)
    assert len(attempt["candidates"]) == 3
    bank.let_members_recover()
    bank.check_nothing_is_missing()
