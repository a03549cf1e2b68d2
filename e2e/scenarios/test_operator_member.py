"""The operator has its own member, which replaces nodes without a vote and leaves the opening to the members."""

from typing import Any

import pytest

from e2e.harness.consortium import retry
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from e2e.harness.primary_service import lag_after
from e2e.harness.waiting import eventually
from support.required_actions import required


@pytest.mark.extended
def test_operator_member_replaces_a_failed_node_and_proposes_to_open_a_recovered_service(
    governed: NewNetwork, measured
) -> None:
    """The nodes redirect writes, so members and clients depend on the Services that follow the primary."""
    bank = governed(clientInterface={"redirections": {}})
    victim = bank.primary()
    asked: list[str] = []

    measured("lag of the primary Service after a crash", lag_after(bank, bank.kill))

    def is_replaced() -> dict[str, Any] | None:
        status = bank.status()
        asked.extend(filter(None, [required(status)]))
        gone = victim not in [record["name"] for record in status["nodes"] if not record.get("ended")]
        ready = status["phase"] == "Running" and status["readyNodes"] == "3/3"
        return status if gone and ready else None

    eventually("three nodes serve again", is_replaced, within=90)
    assert victim not in bank.serving()
    bank.wait_for("the new node has caught up", lambda s: sum("joinedAt" in one for one in s["nodes"]) == 3)
    assert asked == []
    bank.write()

    bank.kill(*bank.trusted()[:2])

    def proposed(status: dict[str, Any]) -> bool:
        open_ones = (status.get("governance") or {}).get("proposals") or []
        return any(one["opens"] and one["proposer"] == "the operator" for one in open_ones)

    status = bank.wait_for("the opening is proposed", proposed)
    [proposal] = status["governance"]["proposals"]
    assert proposal["missing"] == [member.name for member in bank.consortium.members]
    assert required(status) == "AcceptService"
    assert proposal["id"][:8] in status["nextStep"]
    winner = status["attempt"]["winner"]
    interface = bank.interface(winner["node"], winner["serviceCertificate"])
    retry("the members vote", lambda: bank.consortium.vote(interface, proposal["id"]))
    retry("the members submit shares", lambda: bank.consortium.submit_shares(interface))
    bank.wait_for_recovered()

    measured("lag of the primary Service after a partition", lag_after(bank, bank.isolate))
    bank.setting.faults.heal_partitions()
    bank.wait_for("the deposed primary follows", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    measured("lag of the primary Service after a freeze", lag_after(bank, bank.freeze))
    bank.check_nothing_is_missing()
