"""Five nodes lose two, and then a third while the two replacements wait for the members' vote."""

import time
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.ccf.governance.actions import certificate_time, remove_node, transition_node_to_trusted
from e2e.harness.consortium import NodeInterface
from e2e.harness.network import Network
from e2e.harness.waiting import eventually
from support.required_actions import node_ids_to_remove, nodes_to_trust, required

NewNetwork = Callable[..., Network]

SPEC = {"pods": {"hostSpread": "Preferred"}, "consensus": {"electionTimeout": "120s"}}
"""The long election timeout keeps the primary in office after it has lost its quorum, so that it accepts the vote."""


@pytest.mark.extended
def test_recovery_needs_no_approval_if_a_third_node_fails_while_two_joiners_wait(network: NewNetwork) -> None:
    bank = network(nodes=5, spec=SPEC).open_with_writer()
    primary = bank.primary()
    first, second, third, _ = (name for name in bank.trusted() if name != primary)
    bank.kill(first, second)
    asked = bank.wait_for(
        "the members are asked to replace both nodes",
        lambda status: len(nodes_to_trust(status)) == len(node_ids_to_remove(status)) == 2,
    )
    bank.write()

    _vote_after_the_loss(bank, bank.interface(primary), asked, third)
    bank.kill(third)

    status = bank.wait_for(
        "the recovery needs someone to act",
        lambda status: required(status) in ("AcceptService", "Decide", "EndNodes"),
        within=180,
    )
    assert required(status) == "AcceptService", status["requiredAction"]
    assert len(status["attempt"].get("pending") or []) == 1
    assert not status["attempt"].get("possibleLoss")
    bank.let_members_recover(within=180)
    bank.check_nothing_is_missing()


def _vote_after_the_loss(bank: Network, primary: NodeInterface, asked: dict[str, Any], victim: str) -> None:
    """Leave the primary with a signed reconfiguration that cannot commit.

    The victim is frozen first. To CCF it is dead, but the operator has no proof yet and cannot act before the vote.
    """
    since = certificate_time(time.time() - 60)
    actions = [
        *(transition_node_to_trusted(record["nodeId"], since) for record in nodes_to_trust(asked)),
        *map(remove_node, node_ids_to_remove(asked)),
    ]
    proposal = primary.ask(lambda client: client.propose(bank.consortium.members[0], actions))
    bank.setting.faults.freeze(bank.kubectl, victim)
    bank.consortium.vote(primary, proposal.proposal_id)

    def is_signed_and_pending() -> bool:
        configs = primary.ask(lambda client: client.get("/node/consensus"))["details"]["configs"]
        signed = primary.ask(lambda client: client.get("/node/state"))["last_signed_seqno"]
        return len(configs) == 2 and signed > configs[-1]["idx"]

    eventually("the primary has signed the reconfiguration", is_signed_and_pending, within=30)
