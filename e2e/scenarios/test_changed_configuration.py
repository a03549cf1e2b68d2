"""The members remove nodes while the operator is not running."""

from collections.abc import Callable

import pytest

from e2e.harness.network import Network
from e2e.harness.operator import Operator
from e2e.harness.waiting import throughout

NewNetwork = Callable[..., Network]

SHORT_LOSS_WINDOW = {"recovery": {"quorumLossWindow": "3s"}}
FROZEN_SECONDS = 4.0
"""Seconds for which the node does not answer the restarted operator. Real CCF can take longer."""


@pytest.mark.extended
@pytest.mark.alone
def test_no_recovery_starts_if_the_only_remaining_node_answers_late(network: NewNetwork, operator: Operator) -> None:
    """The remaining node is the whole network, but it is frozen when the operator first queries it."""
    bank = network(spec=SHORT_LOSS_WINDOW).open_with_writer()
    left = bank.primary()
    removed = [name for name in bank.trusted() if name != left]
    uid = bank.kubectl.get("pod", left)["metadata"]["uid"]
    operator.scale(0)
    bank.consortium.trust(bank.interface(left), [], remove=_node_ids(bank, removed))
    bank.writer.wait_for_more(5)
    bank.kill(*removed)
    bank.writer.wait_for_more(5)
    bank.setting.faults.freeze(bank.kubectl, left)
    operator.request_replicas(1)
    bank.wait_for("both exits are noticed", lambda s: {r["name"] for r in s["nodes"] if r.get("ended")} >= set(removed))
    throughout(
        "no attempt starts while the node is frozen", lambda: not bank.status().get("attempt"), during=FROZEN_SECONDS
    )
    bank.setting.faults.thaw(bank.kubectl, left)
    bank.wait_for("both are known to be gone", lambda s: not {r["name"] for r in s["nodes"]} & set(removed))
    throughout("nothing is recovered", lambda: uid in bank.uids() and not bank.status().get("attempt"), during=10)
    bank.let_members_recover(0)
    assert not bank.status().get("history")
    bank.check_nothing_is_missing()


def _node_ids(bank: Network, nodes: list[str]) -> list[str]:
    return [bank.record(name)["nodeId"] for name in nodes]
