"""etcd is restored from a backup that is older than the volumes."""

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network

NewNetwork = Callable[..., Network]


@pytest.mark.extended
@pytest.mark.alone
def test_nothing_is_lost_after_etcd_is_restored_from_before_a_recovery(network: NewNetwork) -> None:
    """The kubelets stop the pods that the restored etcd does not know. The pods that it knows have terminated."""
    bank = network().open_with_writer()
    bank.setting.faults.back_up_etcd()
    bank.writer.wait_for_more()
    _recover(bank)
    identity = bank.identity()
    bank.setting.faults.restore_etcd()
    recovered = _follow(bank, 2)
    assert recovered["service"]["recoveryCount"] == 2
    assert bank.identity()["previous_service_cert.pem"] == identity["service_cert.pem"]
    bank.check_nothing_is_missing()


def _recover(bank: Network) -> None:
    """Kill a majority, recover, and commit new entries."""
    bank.kill(*bank.trusted()[:2])
    bank.let_members_recover()
    bank.writer.wait_for_more(5)


def _follow(bank: Network, recoveries: int) -> dict[str, Any]:
    """Adopt, approve and accept as the status requires, until the network runs."""
    adopted: list[str] = []

    def act(status: dict[str, Any]) -> bool:
        token = (status.get("orphanedVolumes") or {}).get("token")
        if token and token not in adopted:
            adopted.append(token)
            bank.decide("Adopt", token)
        elif status.get("reason") == "ApprovalRequired":
            bank.run_approval_command()
        return (status.get("attempt") or {}).get("winner") is not None and status.get("phase") == "AwaitingMembers"

    bank.wait_for("the recovery waits for the members", act, within=240)
    return bank.let_members_recover(recoveries)
