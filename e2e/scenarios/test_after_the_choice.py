"""The winner is chosen, and then it dies: the recovering network goes on where it can, else a new attempt does."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.ccf.states import StartupState
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from e2e.harness.consortium import patiently
from e2e.harness.network import Network
from e2e.harness.waiting import eventually
from required_actions import required

NewNetwork = Callable[..., Network]


@pytest.mark.extended
def test_the_winner_killed_before_the_opening_is_committed(network: NewNetwork) -> None:
    """CCF before 7.0.18 cannot leave what follows (CCF facts §8.8): that is said, and a new attempt begins."""
    bank = network().busy()
    bank.kubectl.apply(bank.manifest(ledgerSignatures={"delay": "8000ms"}))  # of the nodes that are still to come
    bank.kill(*bank.trusted()[:2])
    winner = bank.accept_recovery()
    interface = bank.interface(winner["node"], winner["serviceCertificate"])
    eventually(
        "the winner has read its private ledger",
        lambda: interface.ask(lambda client: client.get("/node/state"))["state"] == StartupState.PART_OF_NETWORK,
        within=30,
        every=0.02,
    )
    bank.kill(winner["node"])
    version = CCFVersion.parse(bank.status()["service"]["versions"]["newest"])
    if not (survives := supports(version, Capability.OPENING_SURVIVES_ELECTION)):
        bank.kubectl.apply(bank.manifest())  # of nodes that stay this would begin a rollout
    status = bank.let_members_recover(within=180)
    results = [past["result"] for past in status["history"]]
    if survives:
        assert results == ["Succeeded"]
    else:
        assert results == ["Succeeded", "Superseded"], "the opening was committed before the winner was killed"
        assert status["history"][1]["timeline"].get("acceptedAt"), "the first attempt failed after the vote"
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_a_whole_recovering_network_killed_is_recovered_from_the_last_open_service(network: NewNetwork) -> None:
    bank = network().busy()
    bank.kill(*bank.trusted()[:2])
    first = bank.wait_for_phase("AwaitingMembers")["attempt"]
    bank.kill(*(pod["metadata"]["name"] for pod in bank.pods() if _of_attempt(bank, pod, 1)))
    second = bank.wait_for("another attempt begins", lambda s: (s.get("attempt") or {}).get("number", 0) > 1)["attempt"]
    lineages = {c["volume"]: c["lineage"] for c in first["candidates"]}
    status = bank.let_members_recover(within=180)
    assert status["history"][0]["result"] == "Succeeded"
    assert {past["result"] for past in status["history"][1:]} == {"Superseded"}
    if second.get("baseAttempt") is None:
        assert {c["volume"]: c["lineage"] for c in second["candidates"]} == lineages, "a failed attempt feeds nothing"
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_members_that_take_their_time_find_all_as_it_was(network: NewNetwork) -> None:
    bank = network().busy()
    bank.kill(*bank.trusted()[:2])
    awaiting = bank.wait_for_phase("AwaitingMembers")
    assert required(awaiting) == "AcceptService"
    interface = bank.interface(
        awaiting["attempt"]["winner"]["node"], awaiting["attempt"]["winner"]["serviceCertificate"]
    )
    patiently("the members accept", lambda: bank.consortium.accept_recovery(interface))
    shares = bank.wait_for("shares are asked for", lambda s: s["reason"] == "RecoveryShares")
    assert required(shares) == "SubmitShares"
    before = bank.living()
    patiently("the members submit shares", lambda: bank.consortium.submit_shares(interface))
    bank.wait_for_recovered()
    assert bank.living() == before
    bank.check_nothing_is_missing()


def _of_attempt(bank: Network, pod: dict[str, Any], number: int) -> bool:
    record = next((r for r in bank.records() if r["name"] == pod["metadata"]["name"]), {})
    return record.get("attempt") == number and not record.get("ended") and not record.get("stop")
