"""More nodes and fewer: the operator starts and stops, the members trust and remove."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from e2e.harness.network import Network
from e2e.harness.operator_member import governed as governed
from e2e.harness.waiting import eventually
from required_actions import node_ids_to_remove, nodes_to_trust

NewNetwork = Callable[..., Network]


def test_a_network_grows_by_trust_and_shrinks_by_removal(network: NewNetwork) -> None:
    bank = network(nodes=1, spec={"pods": {"hostSpread": "Preferred"}}).busy()
    bank.kubectl.apply(bank.manifest(nodes=2))
    asked = bank.wait_for("a pending node waits for trust", nodes_to_trust)
    [newcomer] = nodes_to_trust(asked)
    assert not newcomer.get("joinedAt")
    assert bank.serving() != []
    bank.consortium.trust(bank.interface(), [newcomer["nodeId"]])
    bank.wait_for("both nodes serve", lambda s: s["readyNodes"] == "2/2")
    bank.kubectl.apply(bank.manifest(nodes=1))
    asked = bank.wait_for("a removal is asked for", node_ids_to_remove)
    [spare] = [r for r in asked["nodes"] if r.get("nodeId") in node_ids_to_remove(asked)]
    assert len(bank.living()) == 2, "nothing is stopped before the members have removed it"
    bank.consortium.trust(bank.interface(), [], remove=[spare["nodeId"]])
    eventually("the removed node's pod is gone", lambda: not bank.kubectl.exists("pod", spare["name"]), within=60)
    bank.wait_for("one node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "1/1")
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_three_nodes_become_five_and_three_again_and_nobody_touches_anything(governed: NewNetwork) -> None:
    bank = governed()
    for nodes in (5, 3):
        bank.kubectl.apply(bank.manifest(nodes=nodes))
        bank.wait_for(
            f"{nodes} nodes serve", lambda s, n=nodes: s["readyNodes"] == f"{n}/{n}" and len(bank.pods()) == n
        )
        bank.writer.wait_for_more()
    assert bank.status()["recoveries"] == 0
    bank.check_nothing_is_missing()
