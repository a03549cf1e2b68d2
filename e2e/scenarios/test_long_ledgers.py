"""Nodes of a long ledger start from snapshots, and every volume still holds the complete ledger."""

import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE
from e2e.harness.client import lengthen_ledger, missing
from e2e.harness.network import INTACT_RESULTS, Network
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]

SNAPSHOT_INTERVAL = 100
"""Transactions between two snapshots. The number is small, so that a few hundred entries are a long ledger."""
LONG = {"snapshots": {"txCount": SNAPSHOT_INTERVAL}, "pods": {"hostSpread": "Preferred"}}
SCRUBBED = {**LONG, "storage": {"scrubInterval": "5s"}, "ledger": {"chunkSize": "10KB"}}
"""The scrubbers copy the newest snapshot to volumes whose nodes created none."""


@pytest.mark.extended
@pytest.mark.ccf_release
def test_a_long_ledger_is_recovered_from_a_snapshot_and_new_volumes_get_all_of_it(network: NewNetwork) -> None:
    bank = network(spec=SCRUBBED).open_with_writer()
    bank.write(3 * SNAPSHOT_INTERVAL)
    _wait_for_snapshots_on_every_volume(bank)
    old = bank.volumes()  # The operator may create a fourth volume as soon as the first node terminates.
    bank.kill(*bank.trusted())
    awaiting = bank.wait_for_phase("AwaitingMembers")
    assert max(one.get("snapshot") or 0 for one in awaiting["attempt"]["candidates"]) >= SNAPSHOT_INTERVAL
    bank.let_members_recover()
    _assert_nodes_started_from_snapshots(bank)
    bank.check_every_node_gives_receipts()

    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover()
    _assert_nodes_started_from_snapshots(bank)
    bank.check_every_node_gives_receipts()
    [new] = [record for record in bank.records() if record["volume"] not in old]
    is_first_on_its_volume = new["generation"] == 0
    assert bool(new["history"].get("backfill")) is is_first_on_its_volume
    bank.check_nothing_is_missing()


def _wait_for_snapshots_on_every_volume(bank: Network, least: int = SNAPSHOT_INTERVAL) -> None:
    """The choice between equal ledgers ignores snapshots, so every volume needs one."""

    def has_snapshots(status: dict[str, Any]) -> bool:
        return all(((one.get("check") or {}).get("newestSnapshot") or 0) >= least for one in status["volumes"])

    bank.wait_for("every volume has a snapshot", has_snapshots)


def _assert_nodes_started_from_snapshots(bank: Network) -> None:
    for node in bank.serving():
        assert bank.interface(node).ask(lambda client: client.get("/node/state"))["startup_seqno"] >= SNAPSHOT_INTERVAL


@pytest.mark.extended
@pytest.mark.alone
def test_recovery_uses_a_snapshot_after_the_volume_that_created_it_is_lost(
    network: NewNetwork, operator: Operator
) -> None:
    """The other volumes have received the newest snapshot, so no node replays the ledger from its start."""
    bank = network(spec=SCRUBBED).open_with_writer()
    bank.write(3 * SNAPSHOT_INTERVAL)
    _wait_for_snapshots_on_every_volume(bank)
    lost = bank.volume_of(bank.primary())
    with operator.stopped():
        bank.kill(*bank.trusted())
        bank.setting.faults.wipe(bank.kubectl, lost)
    attempt = bank.wait_for_winner()
    assert all(
        (one.get("snapshot") or 0) >= SNAPSHOT_INTERVAL for one in attempt["candidates"] if one["volume"] != lost
    )
    bank.let_members_recover()
    _assert_nodes_started_from_snapshots(bank)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


def _verified_idle_network(network: NewNetwork, **recovery: str) -> Network:
    """Return a scrubbed network with files that samples do not cover."""
    bank = network(spec={**LONG, "recovery": recovery, "storage": {"scrubInterval": "5s"}}).open()
    bank.write()
    lengthen_ledger(bank.interface(bank.primary()), 5 * SNAPSHOT_INTERVAL, SIZE)
    bank.write()
    _wait_for_snapshots_on_every_volume(bank, 3 * SNAPSHOT_INTERVAL)
    del bank.spec["storage"]
    bank.kubectl.apply(bank.manifest())
    bank.wait_for(
        "no scrubber runs",
        lambda s: s["observedGeneration"] > 1 and not bank.kubectl.names("pods", "ccf.dev/role=scrubber"),
    )
    return bank


@pytest.mark.extended
@pytest.mark.alone
def test_corruption_before_the_snapshot_is_found_during_the_replay(network: NewNetwork, operator: Operator) -> None:
    """CCF does not read the file, and its size and modification time are unchanged since it was verified."""
    bank = _verified_idle_network(network, mode="Manual", compareBeforeStart="0s")
    corrupted = min(bank.volumes())
    with operator.stopped():
        bank.kill(*bank.trusted())
        file = _corrupt_older_history(bank, corrupted)
    candidates = bank.choose_after_all_results()
    found = candidates.pop(corrupted)
    assert found["comparesFirst"]
    assert found["result"] not in INTACT_RESULTS
    assert all(one["comparedAt"] for one in candidates.values() if one["result"] == "Recovered")
    assert bank.let_members_recover()["history"][0]["winnerVolume"] in candidates
    for record in map(bank.record, bank.trusted()):  # A joiner may reuse the volume, but not the file.
        generation = bank.setting.faults.volume_path(bank.kubectl, record["volume"]) / f"gen-{record['generation']}"
        assert file.read_bytes() not in map(Path.read_bytes, generation.glob(f"*/{file.name}"))
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


@pytest.mark.extended
@pytest.mark.alone
def test_winner_with_damaged_older_history_opens_and_is_replaced(network: NewNetwork, operator: Operator) -> None:
    bank = _verified_idle_network(network, mode="Manual")
    corrupted = min(bank.volumes())  # It wins among equal ledgers.
    with operator.stopped():
        bank.kill(*bank.trusted())
        _corrupt_older_history(bank, corrupted)
    candidates = bank.choose_after_all_results()
    assert candidates[corrupted]["deferral"] == "Deferred"
    opened = bank.let_members_act_until("the service opens", lambda status: bool(status.get("history")))
    assert opened["history"][0]["winnerVolume"] == corrupted
    bank.wait_for("the damage is reported", lambda _: bank.condition("LedgersIntact")["status"] == "False")
    bank.let_members_act_until("the damage is repaired", lambda _: bank.condition("LedgersIntact")["status"] == "True")
    bank.let_members_recover()
    assert corrupted not in map(bank.volume_of, bank.trusted())
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


def _corrupt_older_history(bank: Network, volume: str) -> Path:
    """Change a byte between the samples of the second large file. The first can hold the service's identity."""
    closed = sorted(_files(bank, volume, "ledger_*.committed"), key=lambda it: int(re.findall(r"\d+", it.name)[0]))
    file = [path for path in closed if path.stat().st_size > 5 * SAMPLE][1]
    before = file.stat()
    bank.setting.faults.flip(bank.kubectl, volume, f"gen-0/ledger/{file.name}", SAMPLE)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    return file


def _files(bank: Network, volume: str, pattern: str) -> list[Path]:
    """Return the matching files in all generations of a volume."""
    return sorted(bank.setting.faults.volume_path(bank.kubectl, volume).glob(f"gen-*/*/{pattern}"))


def _seqno(snapshot: Path) -> int:
    return int(snapshot.name.split("_")[1])


def _snapshots_of_the_present_service(bank: Network, volume: str) -> list[Path]:
    """Return the snapshots that were created since the last recovery, oldest first."""
    past = bank.status().get("history") or [{"txID": "0.0"}]
    found = sorted(_files(bank, volume, "snapshot_*.committed"), key=_seqno)
    return [path for path in found if _seqno(path) > tx_id(past[0]["txID"])[1]]


def _cut_the_ledger_before_the_newest_snapshot(bank: Network, volume: str) -> None:
    """Remove the ledger files that follow the second newest snapshot."""
    *_, before, newest = _snapshots_of_the_present_service(bank, volume)
    assert _seqno(before) < _seqno(newest)
    for path in _files(bank, volume, "ledger_*"):
        if int(re.findall(r"\d+", path.name)[0]) > _seqno(before):
            path.unlink()


@pytest.mark.extended
@pytest.mark.alone
def test_committed_files_of_a_lost_branch_are_not_used_by_later_recoveries(
    network: NewNetwork, operator: Operator
) -> None:
    """An administrator pins a shorter ledger. The other volumes keep committed files beyond its end."""
    manual = {**LONG, "recovery": {"mode": "Manual"}}
    bank = network(spec={**manual, "ledger": {"chunkSize": "10KB"}}).open()
    bank.write(5 * SNAPSHOT_INTERVAL)
    short = bank.volume_of(bank.primary())
    longer = min(bank.volumes() - {short})
    with operator.stopped():
        bank.kill(*bank.trusted())
        _cut_the_ledger_before_the_newest_snapshot(bank, short)
        bank.spec = {**manual, "ledger": {"chunkSize": "25KB"}}
        bank.kubectl.apply(bank.manifest())
    token = bank.wait_for_phase("Blocked")["attempt"]["token"]
    assert bank.decide("Pin", token, short)["status"]["state"] == "Applied"
    bank.wait_for(
        "the possible loss is reported", lambda s: s["reason"] == "ApprovalRequired" and s["attempt"]["possibleLoss"]
    )
    bank.run_approval_command()
    past = bank.let_members_recover()["history"][0]
    assert past["winnerVolume"] == short
    end = tx_id(past["txID"])
    lost = [entry for entry in bank.client.committed if tx_id(entry.tx_id) > end]
    bank.client.committed = [entry for entry in bank.client.committed if entry not in lost]
    old = bank.setting.faults.volume_path(bank.kubectl, longer) / "gen-0" / "ledger"
    assert max(int(re.findall(r"\d+", path.name)[1]) for path in old.glob("ledger_*.committed")) > end[1]
    assert longer in {bank.volume_of(node) for node in bank.serving()}
    bank.writer.start()
    _recover_from_one_volume(bank, operator, longer, recoveries=2)
    assert missing(bank.interface(), lost) == lost


def _recover_from_one_volume(bank: Network, operator: Operator, left: str, recoveries: int = 1) -> None:
    """Wipe all other volumes, and check that the remaining one has every entry up to its last TxID."""
    bank.check_every_node_gives_receipts()
    with operator.stopped():
        bank.lose_all_volumes_but(left)
    bank.wait_for_phase("Blocked")
    before = bank.committed()
    bank.run_approval_command()
    past = bank.let_members_recover(recoveries)["history"][0]
    assert past["winnerVolume"] == left
    bank.check_every_node_gives_receipts()
    bank.assert_only_approved_loss(before, past["txID"])


@pytest.mark.extended
@pytest.mark.alone
def test_retention_removes_old_generations_only_on_request_and_the_volume_still_recovers(
    network: NewNetwork, operator: Operator
) -> None:
    bank = network(spec=SCRUBBED).open_with_writer()
    bank.write(2 * SNAPSHOT_INTERVAL)
    bank.kill(*bank.trusted())
    winner = bank.let_members_recover()["history"][0]["winnerVolume"]
    joined = min(bank.volumes() - {winner})
    old = bank.setting.faults.volume_path(bank.kubectl, joined) / "gen-0" / "ledger"

    def is_scrubbed(status: dict[str, Any]) -> bool:
        check = next(one for one in status["volumes"] if one["name"] == joined).get("check") or {}
        return check.get("generation", 0) > 0 and "wholeAt" in check

    bank.wait_for("its volume has been scrubbed", is_scrubbed)
    assert old.is_dir()
    bank.spec = {**SCRUBBED, "storage": {"scrubInterval": "5s", "retention": "KeepLineages"}}
    bank.kubectl.apply(bank.manifest())

    def is_reported() -> bool:
        return any(one["reason"] == "GenerationsRemoved" and joined in one["message"] for one in bank.events())

    eventually("an event reports the removal", is_reported, within=120)
    assert not old.exists()
    _recover_from_one_volume(bank, operator, joined, recoveries=2)


ENTRIES, SIZE = 5000, 4000
"""These give a ledger of 25 MB, including CCF's overhead."""
