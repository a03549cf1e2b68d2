"""The worst night: a majority is gone, and nothing that was committed may be missing afterwards."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from e2e.harness.branches import kill_with_two_branches
from e2e.harness.kubectl import Object
from e2e.harness.network import WHOLE, Network
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]


@pytest.mark.quick
def test_a_majority_killed_in_its_containers_is_recovered(network: NewNetwork) -> None:
    bank = network().busy()
    lagging = next(name for name in bank.trusted() if name != bank.primary())
    bank.kill(lagging)
    bank.wait_for("the end is noticed", lambda s: s["phase"] == "Degraded")
    bank.write(5)
    behind = next(r["volume"] for r in bank.records() if r["name"] == lagging)
    survivors = [name for name in bank.trusted() if name != lagging]
    _lose_and_recover(bank, lambda: bank.kill(*survivors), behind)


@pytest.mark.extended
def test_a_majority_of_deleted_pods_is_recovered(network: NewNetwork) -> None:
    bank = network().busy()
    victims = bank.trusted()[:2]
    _lose_and_recover(bank, lambda: bank.kubectl.delete("pod", victims, "--wait=false"))


@pytest.mark.extended
@pytest.mark.alone
def test_the_ledgers_that_a_recovery_starts_from_are_not_touched(network: NewNetwork, operator: Operator) -> None:
    bank = network().busy()
    volumes = bank.volumes()
    with operator.away():
        bank.kill(*bank.trusted())
        before = {volume: _digest(bank, volume, 0) for volume in volumes}
    bank.wait_for_winner()
    bank.let_members_recover()
    assert {volume: _digest(bank, volume, 0) for volume in volumes} == before
    bank.check_nothing_is_missing()


def _lose_and_recover(bank: Network, lose: Callable[[], Any], behind: str | None = None) -> None:
    """Lose the majority, recover, and look at everything that must be true afterwards."""
    before, volumes = bank.identity(), bank.volumes()
    lose()
    chosen = bank.wait_for("a winner is chosen", lambda s: (s.get("attempt") or {}).get("winner"))["attempt"]
    candidates = {c["volume"]: c for c in chosen["candidates"]}
    recovered = {v: tx_id(c["txID"]) for v, c in candidates.items() if c.get("result") in WHOLE}
    assert recovered[chosen["winner"]["volume"]] == max(recovered.values())
    if behind is not None:
        assert recovered[behind] < max(recovered.values())
    bank.accept_recovery()
    status = bank.wait_for_recovered()
    after = bank.identity()
    network = bank.interface().ask(lambda c: c.get("/node/network"))
    assert network["recovery_count"] == status["service"]["recoveryCount"] == int(after["recovery_count"]) == 1
    assert network["service_certificate"] == after["service_cert.pem"]
    assert after["previous_service_cert.pem"] == before["service_cert.pem"]
    assert after["service_cert.pem"] != before["service_cert.pem"]
    assert bank.missing() == []
    losers = {c["node"] for c in chosen["candidates"] if c.get("node")} - {chosen["winner"]["node"]}
    eventually("the losers' pods are gone", lambda: not losers & _names(bank.pods()), within=30)
    assert volumes <= bank.volumes()
    bank.check_nothing_is_missing()


@pytest.mark.quick
def test_the_greater_view_wins_though_its_seqno_is_smaller(network: NewNetwork) -> None:
    bank = network().busy()
    branches = kill_with_two_branches(bank)
    chosen = bank.wait_for_winner()
    candidates = {c["volume"]: tx_id(c["txID"]) for c in chosen["candidates"]}
    winner = tx_id(chosen["winner"]["txID"])
    assert chosen["winner"]["volume"] != branches.isolated
    assert winner >= tx_id(branches.committed[-1].tx_id)
    assert candidates[branches.isolated][0] < winner[0]
    assert candidates[branches.isolated][1] > winner[1], "the isolated primary's ledger is meant to be the longer one"
    bank.accept_recovery()
    bank.wait_for_recovered()
    bank.check_nothing_is_missing()


def _names(objects: list[Object]) -> set[str]:
    return {item["metadata"]["name"] for item in objects}


def _digest(bank: Network, volume: str, generation: int) -> str:
    """A digest over every byte and name of a generation, as it lies on the volume."""
    root: Path = bank.setting.faults.volume_path(bank.kubectl, volume) / f"gen-{generation}"
    found = hashlib.sha256()
    for file in sorted(root.rglob("*")):
        found.update(str(file.relative_to(root)).encode())
        if file.is_file():
            found.update(file.read_bytes())
    return found.hexdigest()
