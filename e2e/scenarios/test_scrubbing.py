"""The scrubber finds corruption in the ledger of a running node, and a node with an intact ledger replaces it."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network

NewNetwork = Callable[..., Network]

FREQUENT_SCRUBS = {"storage": {"scrubInterval": "5s"}, "ledger": {"chunkSize": "10KB"}}


@pytest.mark.extended
def test_corrupted_ledger_is_detected_and_its_node_is_replaced(network: NewNetwork) -> None:
    bank = network(spec=FREQUENT_SCRUBS).open_with_writer()
    bank.write(150)
    node = next(name for name in bank.trusted() if name != bank.primary())
    volume = bank.volume_of(node)

    def verified(status: dict[str, Any]) -> Any:
        return next((one.get("check") or {}).get("upTo") for one in status["volumes"] if one["name"] == volume)

    bank.wait_for("its ledger is verified", verified)
    bank.wait_for("all ledgers are verified", lambda _: bank.condition("LedgersIntact")["status"] == "True")
    bank.setting.faults.flip(bank.kubectl, volume, "gen-0/ledger/ledger_1-*.committed", 1000)
    bank.wait_for("the corruption is reported", lambda _: bank.condition("LedgersIntact")["status"] == "False")
    command = re.search(r"kubectl -n .* delete pod \S+", bank.condition("LedgersIntact")["message"])
    assert command is not None
    assert command.group().endswith(node)
    bank.kubectl.shell(command.group())
    bank.wait_for("the node has terminated", lambda s: node not in bank.trusted())
    bank.let_members_recover(recoveries=0)
    bank.wait_for("all ledgers are intact", lambda _: bank.condition("LedgersIntact")["status"] == "True")
    for serving in bank.serving():
        bank.client.wait_for_receipt(bank.interface(serving), bank.client.committed[0].tx_id)
    bank.check_nothing_is_missing()
