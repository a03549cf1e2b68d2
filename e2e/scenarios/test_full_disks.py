"""A node that cannot write exits (CCF facts §14.6), and the status names the full disk."""

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network, Setting, reports_full_disk

NewNetwork = Callable[..., Network]


def _on_small_disks(network: NewNetwork, setting: Setting, size: str) -> Network:
    storage = {"storageClassName": setting.faults.small_volumes(size), "durability": "Periodic"}  # They are tmpfs.
    return network(spec={"storage": storage, "recovery": {"mode": "Manual"}})


@pytest.mark.extended
@pytest.mark.alone
def test_a_full_disk_is_reported_and_its_ledger_is_not_chosen(network: NewNetwork, setting: Setting) -> None:
    bank = _on_small_disks(network, setting, "32m").open_with_writer()
    bank.write()
    victim = bank.primary()
    volume, others = bank.volume_of(victim), [node for node in bank.trusted() if node != victim]
    setting.faults.fill(bank.kubectl, volume)
    status = bank.wait_for("the node's exit is reported", lambda s: s["phase"] == "Degraded" and victim in s["message"])

    def is_measured_full(status: dict[str, Any]) -> bool:
        check = next(one for one in status["volumes"] if one["name"] == volume).get("check", {})
        return bool(check.get("withoutNode")) and check["freeBytes"] * 20 < check["sizeBytes"]

    bank.wait_for("the volume is measured", is_measured_full)
    bank.wait_for("the disk is named", lambda s: "ENOSPC" in s["message"] and volume in s["message"])
    bank.writer.wait_for_more()
    assert not status.get("attempt")
    bank.kill(others[0])
    candidate = bank.choose_after_all_results()[volume]
    attempt = bank.wait_for_winner()
    assert candidate["result"] != "Recovered", candidate
    assert reports_full_disk(str(candidate)), candidate
    assert attempt["winner"]["volume"] != volume
    setting.faults.free_space(bank.kubectl, volume)
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()
