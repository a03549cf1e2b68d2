"""The winner of a recovery fails while the members open the service."""

from collections.abc import Callable

import pytest

from ccf_operator.ccf.states import StartupState
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]


@pytest.mark.extended
def test_recovery_completes_if_the_winner_is_killed_before_the_opening_commits(network: NewNetwork) -> None:
    """CCF before 7.0.18 cannot continue from this state (CCF facts §8.8), so the operator starts a new attempt."""
    bank = network().open_with_writer()
    bank.kubectl.apply(bank.manifest(ledgerSignatures={"delay": "8000ms"}))  # Applies only to new nodes.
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
        bank.kubectl.apply(bank.manifest())  # If the nodes survived, this change would start a rollout.
    status = bank.let_members_recover(within=180)
    results = [past["result"] for past in status["history"]]
    if survives:
        assert results == ["Succeeded"]
    else:
        assert results == ["Succeeded", "Superseded"], "the opening was committed before the winner was killed"
        assert status["history"][1]["timeline"].get("acceptedAt"), "the first attempt failed after the vote"
    bank.check_nothing_is_missing()
