"""Disks without a free byte: a node that cannot write ends (CCF facts §14.6), and a person reads which disk it is."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network, Setting, bent, reports_full_disk
from e2e.harness.waiting import eventually
from required_actions import required

NewNetwork = Callable[..., Network]


def _on_small_disks(network: NewNetwork, setting: Setting, size: str) -> Network:
    return network(spec={"storage": {"storageClassName": setting.faults.small_volumes(size)}})


@pytest.mark.alone
def test_the_disk_of_one_node_is_full(network: NewNetwork, setting: Setting) -> None:
    bank = _on_small_disks(network, setting, "32m").busy()
    bank.write()
    victim = bank.primary()
    volume, others = bank.volume_of(victim), [node for node in bank.trusted() if node != victim]
    setting.faults.fill(bank.kubectl, volume)
    status = bank.wait_for("its end is told", lambda s: s["phase"] == "Degraded" and victim in s["message"])

    def is_measured_full(status: dict[str, Any]) -> bool:
        check = next(one for one in status["volumes"] if one["name"] == volume).get("check", {})
        return bool(check.get("withoutNode")) and check["freeBytes"] * 20 < check["sizeBytes"]

    bank.wait_for("the volume is measured", is_measured_full)
    bank.wait_for("the disk is named", lambda s: "ENOSPC" in s["message"] and volume in s["message"])
    bank.writer.wait_for_more()
    assert not status.get("attempt")
    bank.kill(others[0])
    attempt = bank.wait_for_winner()
    candidate = next(c for c in attempt["candidates"] if c["volume"] == volume)
    assert candidate["result"] != "Recovered", candidate
    assert reports_full_disk(str(candidate)), candidate
    assert attempt["winner"]["volume"] != volume
    setting.faults.drain(bank.kubectl, volume)
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_all_disks_are_full(network: NewNetwork, setting: Setting) -> None:
    bank = _on_small_disks(network, setting, "32m").busy()
    bank.write()
    volumes = [bank.volume_of(node) for node in bank.trusted()]
    for volume in volumes:
        setting.faults.fill(bank.kubectl, volume)
    bank.wait_for("the loss is proven", lambda s: s["quorum"]["verdict"] == "Lost")
    eventually("people read why it does not go on", lambda: reports_full_disk(bank.words()), within=90)
    assert not (bank.status().get("attempt") or {}).get("winner")
    for volume in volumes:
        setting.faults.resize(bank.kubectl, volume, "64m")
    bank.wait_for_winner(within=180)
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_disks_that_fill_once_candidates_are_staged(network: NewNetwork, setting: Setting) -> None:
    """CCF ends as it does on a ledger that is damaged. These are whole, and recovered once there is room."""
    held = """while grep -qs '"Recover"' /config/config.json && [ -e /ledger/volume/hold ]; do sleep 0.2; done"""
    bank = _on_small_disks(network, setting, "32m")
    bank.spec["command"] = bent(setting, held)
    bank.busy().write()
    holds = {volume: setting.faults.volume_path(bank.kubectl, volume) / "hold" for volume in bank.volumes()}
    for hold in holds.values():
        hold.touch()
    bank.kill(*bank.trusted())

    def of_candidates(status: dict[str, Any], field: str) -> list[Any]:
        return [one.get(field) for one in status["attempt"]["candidates"] if one["volume"] in holds]

    bank.wait_for("all are staged", lambda s: s.get("attempt") and of_candidates(s, "stage") == ["Reading"] * 3)
    for volume, hold in holds.items():
        setting.faults.fill(bank.kubectl, volume)
        hold.unlink()
    ended = bank.wait_for("all have a result", lambda s: all(of_candidates(s, "result")))
    assert of_candidates(ended, "result") == ["Unreachable"] * 3, of_candidates(ended, "detail")
    assert all(reports_full_disk(detail) for detail in of_candidates(ended, "detail"))
    for volume in holds:
        setting.faults.drain(bank.kubectl, volume)
    bank.let_members_recover(within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


def _the_winner(attempt: dict[str, Any]) -> str:
    return str(attempt["winner"]["volume"])


def _a_joiner(attempt: dict[str, Any]) -> str:
    """The volume of a loser, on which a node joins as soon as the winner is chosen."""
    return next(str(one["volume"]) for one in attempt["candidates"] if one["volume"] != _the_winner(attempt))


@pytest.mark.extended
@pytest.mark.alone
@pytest.mark.parametrize("whose", [_the_winner, _a_joiner])
@pytest.mark.parametrize("reason", [None, "AcceptService", "RecoveryShares"])
def test_a_disk_that_fills_in_a_recovery(
    network: NewNetwork, setting: Setting, reason: str | None, whose: Callable[[dict[str, Any]], str]
) -> None:
    """Right after the choice, or while members are asked: the others go on, with another winner if need be."""
    bank = _on_small_disks(network, setting, "32m").busy()
    bank.write()
    bank.kill(*bank.trusted())
    attempt = bank.wait_for_winner()
    if reason is not None:
        bank.let_members_act_until(f"they are asked to {reason}", lambda s: s["reason"] == reason)
    volume = whose(attempt)
    setting.faults.fill(bank.kubectl, volume)
    bank.let_members_act_until("people read that a disk is full", lambda _: reports_full_disk(bank.words()))
    setting.faults.drain(bank.kubectl, volume)
    bank.let_members_recover(within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_disks_that_are_too_small_to_begin_with(network: NewNetwork, setting: Setting) -> None:
    """The first node ends before anybody has opened its service: the members begin anew, on disks that are greater."""
    bank = _on_small_disks(network, setting, "32k")
    bank.create()
    blocked = bank.wait_for_phase("Blocked")
    assert any(record.get("ended", {}).get("exitCode") for record in blocked["nodes"])
    assert required(blocked) in ("FixInputs", "RecreateNetwork")
    bank.kubectl.delete("ccfnetwork", [bank.name])
    setting.faults.small_volumes("32m")
    bank.create()
    found = bank.wait_for("a decision can be made", lambda s: (s.get("orphanedVolumes") or {}).get("token"))
    answer = bank.decide("Ignore", found["orphanedVolumes"]["token"])
    assert answer["status"]["state"] == "Applied", answer["status"]["message"]
    bank.wait_for_phase("AwaitingOpen")
    bank.consortium.open(bank.interface())
    bank.wait_for("every node serves", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
