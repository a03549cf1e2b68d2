"""Long ledgers: nodes start from snapshots, and each volume has the whole ledger all the same."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE
from e2e.harness.branches import kill_with_two_branches
from e2e.harness.client import lengthen_ledger, missing
from e2e.harness.network import WHOLE, Network, Setting, bent
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually
from required_actions import required

NewNetwork = Callable[..., Network]

EVERY = 100
"""Transactions between two snapshots: so few that the client writes a ledger that is long."""
LONG = {"snapshots": {"txCount": EVERY}, "pods": {"hostSpread": "Preferred"}}
SCRUBBED = {**LONG, "storage": {"scrubInterval": "5s"}, "ledger": {"chunkSize": "10KB"}}
"""Volumes whose nodes made no snapshots are brought the newest one."""


def test_a_long_ledger_is_recovered_from_a_snapshot_and_new_volumes_get_all_of_it(network: NewNetwork) -> None:
    bank = network(spec=SCRUBBED).busy()
    bank.write(3 * EVERY)
    _wait_for_snapshots_on_every_volume(bank)
    old = bank.volumes()  # a fourth may be made as soon as the first node has ended
    bank.kill(*bank.trusted())
    awaiting = bank.wait_for_phase("AwaitingMembers")
    assert max(one.get("snapshot") or 0 for one in awaiting["attempt"]["candidates"]) >= EVERY
    bank.let_members_recover()
    _every_node_is_spared_the_beginning(bank)
    bank.check_every_node_gives_receipts()

    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover()
    _every_node_is_spared_the_beginning(bank)
    bank.check_every_node_gives_receipts()
    [new] = [record for record in bank.records() if record["volume"] not in old]
    is_first_on_its_volume = new["generation"] == 0
    assert bool(new["history"].get("backfill")) is is_first_on_its_volume
    bank.check_nothing_is_missing()


def _wait_for_snapshots_on_every_volume(bank: Network, least: int = EVERY) -> None:
    """Which of equal ledgers is chosen does not depend on who has snapshots."""

    def has_snapshots(status: dict[str, Any]) -> bool:
        return all(((one.get("check") or {}).get("newestSnapshot") or 0) >= least for one in status["volumes"])

    bank.wait_for("every volume has a snapshot", has_snapshots)


def _every_node_is_spared_the_beginning(bank: Network) -> None:
    for node in bank.serving():
        assert bank.interface(node).ask(lambda client: client.get("/node/state"))["startup_seqno"] >= EVERY


@pytest.mark.extended
@pytest.mark.alone
def test_the_same_is_recovered_with_a_snapshot_and_without(network: NewNetwork, operator: Operator) -> None:
    """Three ledgers that are alike, and a snapshot beside one of them."""
    bank = network(spec=LONG).open()
    bank.write(3 * EVERY)
    eventually("all nodes have committed the same", lambda: len(_committed_by(bank)) == 1, within=30)
    primary = bank.volume_of(bank.primary())
    with operator.away():
        bank.kill(*bank.trusted())
        _leave_snapshots_only_on(bank, primary)
    candidates = {one["volume"]: one for one in bank.wait_for_winner()["candidates"]}
    assert (candidates.pop(primary).get("snapshot") or 0) >= EVERY
    assert [one.get("snapshot") for one in candidates.values()] == [None, None]
    attempt = bank.status()["attempt"]
    assert {one["txID"] for one in attempt["candidates"]} == {attempt["winner"]["txID"]}
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


def _leave_snapshots_only_on(bank: Network, volume: str) -> None:
    _remove_snapshots(bank, *bank.volumes() - {volume})


def _remove_snapshots(bank: Network, *volumes: str) -> None:
    for volume in volumes:
        for path in _files(bank, volume, "snapshot_*"):
            path.unlink()


def _committed_by(bank: Network) -> set[str]:
    """What the nodes say that they have committed."""
    return {
        bank.interface(node).ask(lambda client: client.get("/node/commit"))["transaction_id"] for node in bank.serving()
    }


@pytest.mark.extended
@pytest.mark.alone
def test_the_volume_of_the_node_that_made_the_snapshots_is_lost(network: NewNetwork, operator: Operator) -> None:
    """The others have been given the newest: nobody reads or copies the ledger from its beginning."""
    bank = network(spec=SCRUBBED).busy()
    bank.write(3 * EVERY)
    _wait_for_snapshots_on_every_volume(bank)
    lost = bank.volume_of(bank.primary())
    with operator.away():
        bank.kill(*bank.trusted())
        bank.setting.faults.wipe(bank.kubectl, lost)
    attempt = bank.wait_for_winner()
    assert all((one.get("snapshot") or 0) >= EVERY for one in attempt["candidates"] if one["volume"] != lost)
    bank.let_members_recover()
    _every_node_is_spared_the_beginning(bank)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_candidates_that_fail_with_a_snapshot_are_tried_without(network: NewNetwork, setting: Setting) -> None:
    """As CCF does with one that it cannot read."""
    has_one = """grep -qs '"Recover"' /config/config.json && ls /ledger/current/snapshots/snapshot_*"""
    bank = network(spec={**SCRUBBED, "command": bent(setting, f"if {has_one}; then exit 1; fi")}).busy()
    bank.write(3 * EVERY)
    _wait_for_snapshots_on_every_volume(bank)
    bank.kill(*bank.trusted())
    attempt = bank.wait_for_winner()
    chosen = next(one for one in attempt["candidates"] if one["volume"] == attempt["winner"]["volume"])
    assert chosen["failedSnapshot"] >= EVERY
    assert "snapshot" not in chosen
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_a_joiner_fetches_its_snapshot_from_a_node(network: NewNetwork) -> None:
    """No pod need be started that sends it one."""
    bank = network(spec=SCRUBBED).open()
    bank.write(5 * EVERY)
    last = tx_id(bank.client.committed[-1].tx_id)[1]

    def is_measured(status: dict[str, Any]) -> bool:
        return any(tx_id((one.get("check") or {}).get("upTo") or "0.0")[1] >= 0.95 * last for one in status["volumes"])

    bank.wait_for("it is known that the ledger fits on a new volume", is_measured)
    before = set(bank.trusted())
    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover(recoveries=0)
    (joiner,) = set(bank.trusted()) - before
    assert bank.interface(joiner).ask(lambda client: client.get("/node/state"))["startup_seqno"] >= EVERY
    started = {event["involvedObject"]["name"] for event in bank.kubectl.list("events") if event["reason"] == "Started"}
    assert joiner in started
    assert f"{joiner}-history" not in started
    bank.check_every_node_gives_receipts()


@pytest.mark.extended
@pytest.mark.alone
def test_joiners_of_a_recovery_fetch_the_snapshot_that_their_ledgers_prove(
    network: NewNetwork, operator: Operator
) -> None:
    """Only the primary's volume has one. It is sure to be chosen, for its node outlives the others and writes on."""
    bank = network(spec={**LONG, "consensus": {"electionTimeout": "60s"}}).open()
    bank.write(3 * EVERY)
    eventually("all nodes have committed the same", lambda: len(_committed_by(bank)) == 1, within=30)
    primary = bank.primary()
    interface, longest = bank.interface(primary), bank.volume_of(primary)
    with _refused(bank, "sender"):
        with operator.away():
            bank.kill(*(set(bank.trusted()) - {primary}))
            [last] = bank.client.write_uncommitted(interface)
            eventually(
                "the last entry is signed",
                lambda: interface.ask(lambda it: it.get("/node/state"))["last_signed_seqno"] > tx_id(last.tx_id)[1],
                within=30,
            )
            bank.kill(primary)
            _leave_snapshots_only_on(bank, longest)
        assert bank.let_members_recover()["history"][0]["winnerVolume"] == longest
    _every_node_is_spared_the_beginning(bank)
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


@contextmanager
def _refused(bank: Network, role: str) -> Iterator[None]:
    """The API server refuses the pods of a role, in the namespace of this network."""
    name, namespace = f"{bank.kubectl.namespace}-no-{role}", bank.kubectl.namespace
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": name}}
    pods = {
        "resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "objectSelector": {"matchLabels": {"ccf.dev/role": role}},
    }
    policy = {"matchConstraints": pods, "validations": [{"expression": "false", "message": f"no {role}"}]}
    binding = {"policyName": name, "validationActions": ["Deny"]}
    try:
        bank.kubectl.apply(
            {**head, "kind": "ValidatingAdmissionPolicy", "spec": policy},
            {**head, "kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
        )
        yield
    finally:
        bank.kubectl.delete("validatingadmissionpolicybinding", [name])
        bank.kubectl.delete("validatingadmissionpolicy", [name])


@pytest.mark.extended
@pytest.mark.alone
def test_where_a_joiner_gets_no_snapshot_a_person_has_the_ledger_replayed(
    network: NewNetwork, operator: Operator
) -> None:
    """The joiner on the empty volume waits two minutes for a sender before it gives up."""
    bank = network(spec=SCRUBBED).busy()
    with _refused(bank, "sender"):
        bank.write(3 * EVERY)
        _wait_for_snapshots_on_every_volume(bank)
        with operator.away():
            bank.kill(*bank.trusted())
            bank.setting.faults.wipe(bank.kubectl, min(bank.volumes()))
        told = bank.wait_for(
            "a joiner gets no snapshot, and a command with the attempt's token is offered",
            lambda s: s["joinFailures"]["noSnapshot"] and s["attempt"]["token"] in s["nextStep"],
            within=300,
        )
        assert bank.decide("Abort", told["attempt"]["token"])["status"]["state"] == "Applied"
        paused = bank.wait_for("it is paused", lambda s: s.get("paused") and not s.get("attempt"))
        assert paused["history"][0]["failedSnapshot"] >= EVERY
        assert bank.decide("Resume", paused["paused"]["token"])["status"]["state"] == "Applied"
        attempt = bank.wait_for_winner(within=180)
    assert [one for one in attempt["candidates"] if "snapshot" in one] == []
    bank.let_members_recover(within=240)
    winner = bank.interface(attempt["winner"]["node"])
    assert winner.ask(lambda client: client.get("/node/state"))["startup_seqno"] == 0
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_joiners_without_a_snapshot_copy_one_after_the_other(network: NewNetwork, operator: Operator) -> None:
    """The winner holds in memory what each of them has not taken yet (CCF facts §14.5)."""
    bank = network(spec=LONG).open()
    bank.write(3 * EVERY)
    with operator.away():
        bank.kill(*bank.trusted())
        _remove_snapshots(bank, *bank.volumes())
    bank.wait_for_phase("AwaitingMembers")
    joiners = [record for record in bank.records() if record.get("attempt") and record["command"] == "Join"]
    first, second = sorted(joiners, key=lambda record: datetime.fromisoformat(record["plannedAt"]))
    assert datetime.fromisoformat(first["joinedAt"]) <= datetime.fromisoformat(second["plannedAt"])
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


# Beside the replay


def _verified_and_at_rest(network: NewNetwork) -> Network:
    """A network whose candidates will compare nothing before they start. Its files are larger than their samples."""
    bank = network(spec={**LONG, "recovery": {"compareBeforeStart": "0s"}, "storage": {"scrubInterval": "5s"}}).open()
    bank.write()
    lengthen_ledger(bank.interface(bank.primary()), 5 * EVERY, SIZE)
    bank.write()
    _wait_for_snapshots_on_every_volume(bank, 3 * EVERY)
    del bank.spec["storage"]
    bank.kubectl.apply(bank.manifest())
    bank.wait_for(
        "nobody scrubs",
        lambda s: s["observedGeneration"] > 1 and not bank.kubectl.names("pods", "ccf.dev/role=scrubber"),
    )
    return bank


@pytest.mark.extended
@pytest.mark.alone
def test_a_bit_that_is_lost_below_the_snapshot_is_found_beside_the_replay(
    network: NewNetwork, operator: Operator
) -> None:
    """CCF does not read it, and the file has the size and the time that it had when it was verified."""
    bank = _verified_and_at_rest(network)
    rotten = min(bank.volumes())
    with operator.away():
        bank.kill(*bank.trusted())
        closed = sorted(_files(bank, rotten, "ledger_*.committed"), key=lambda it: int(re.findall(r"\d+", it.name)[0]))
        file = next(path for path in closed if path.stat().st_size > 5 * SAMPLE)
        before = file.stat()
        bank.setting.faults.flip(bank.kubectl, rotten, f"gen-0/ledger/{file.name}", SAMPLE)
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    candidates = {one["volume"]: one for one in bank.wait_for_winner()["candidates"]}
    found = candidates.pop(rotten)
    assert found["comparesFirst"]
    assert found["result"] not in WHOLE
    assert all(one["comparedAt"] for one in candidates.values() if one["result"] == "Recovered")
    assert bank.let_members_recover()["history"][0]["winnerVolume"] in candidates
    assert rotten not in map(bank.volume_of, bank.trusted())
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


@pytest.mark.extended
def test_where_comparers_are_refused_candidates_compare_before_they_start(network: NewNetwork) -> None:
    bank = _verified_and_at_rest(network)
    with _refused(bank, "comparer"):
        bank.kill(*bank.trusted())
        attempt = bank.wait_for_winner()
    chosen = next(one for one in attempt["candidates"] if one["volume"] == attempt["winner"]["volume"])
    assert chosen["comparesFirst"]
    assert "uncomparedBytes" not in chosen["survey"]
    bank.let_members_recover()
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


# What may have become of the volume that has the snapshots


def _files(bank: Network, volume: str, pattern: str) -> list[Path]:
    """Files on a volume, of all of its generations."""
    return sorted(bank.setting.faults.volume_path(bank.kubectl, volume).glob(f"gen-*/*/{pattern}"))


def _seqno(snapshot: Path) -> int:
    return int(snapshot.name.split("_")[1])


def _snapshots_of_the_present_service(bank: Network, volume: str) -> list[Path]:
    """Those that are not of a service before the last recovery, the oldest first."""
    past = bank.status().get("history") or [{"txID": "0.0"}]
    found = sorted(_files(bank, volume, "snapshot_*.committed"), key=_seqno)
    return [path for path in found if _seqno(path) > tx_id(past[0]["txID"])[1]]


def _leave_snapshots_of_earlier_services_only(bank: Network, volume: str) -> None:
    """They are brought from whichever volume has them."""
    present = _snapshots_of_the_present_service(bank, volume)
    anywhere = [path for other in bank.volumes() for path in _files(bank, other, "snapshot_*.committed")]
    oldest, last = min(anywhere, key=_seqno), present[-1]
    assert _seqno(oldest) < _seqno(present[0])
    for path in present[:-1]:
        path.unlink()
    last.write_bytes(oldest.read_bytes())  # so the file keeps its owner
    last.rename(last.with_name(oldest.name))


def _damage_the_newest_snapshot(bank: Network, volume: str) -> None:
    newest = _snapshots_of_the_present_service(bank, volume)[-1]
    content = bytearray(newest.read_bytes())
    content[len(content) // 2] ^= 0xFF
    newest.write_bytes(content)


def _remove_the_first_file(bank: Network, volume: str) -> None:
    """What a snapshot spares a node is needed all the same."""
    for path in _files(bank, volume, "ledger_1-*"):
        path.unlink()


def _remove_the_file_before_the_snapshot(bank: Network, volume: str) -> None:
    """A candidate that started from the newest one would not notice."""
    newest = _snapshots_of_the_present_service(bank, volume)[-1]
    before = _files(bank, volume, f"ledger_*-{_seqno(newest)}.committed")
    assert before
    for path in before:
        path.unlink()


def _remove_a_file_after_the_snapshot(bank: Network, volume: str) -> None:
    """The one that follows the oldest snapshot of the service that runs, which alone is left."""
    oldest, *newer = _snapshots_of_the_present_service(bank, volume)
    for path in newer:
        path.unlink()
    for path in _files(bank, volume, f"ledger_{_seqno(oldest) + 1}-*"):
        path.unlink()


def _cut_the_ledger_before_the_newest_snapshot(bank: Network, volume: str) -> None:
    """What is left is of the service that runs. A joiner that started from that snapshot would never replicate."""
    *_, before, newest = _snapshots_of_the_present_service(bank, volume)
    assert _seqno(before) < _seqno(newest)
    for path in _files(bank, volume, "ledger_*"):
        if int(re.findall(r"\d+", path.name)[0]) > _seqno(before):
            path.unlink()


def _remove_all_after_the_first_file(bank: Network, volume: str) -> None:
    """So that the snapshots are of what the ledger does not hold any more."""
    for path in _files(bank, volume, "ledger_*"):
        if not path.name.startswith("ledger_1-"):
            path.unlink()


DAMAGES = {
    _damage_the_newest_snapshot: WHOLE,
    _remove_the_first_file: frozenset({"Damaged"}),
    _leave_snapshots_of_earlier_services_only: WHOLE,
    # CCF drops the hundred entries around a hole, and with them maybe the last recovery (CCF facts §14.1).
    _remove_a_file_after_the_snapshot: frozenset({"Damaged", "WrongService"}),
    _cut_the_ledger_before_the_newest_snapshot: WHOLE,
    _remove_all_after_the_first_file: frozenset({"WrongService"}),
    _remove_the_file_before_the_snapshot: frozenset({"Damaged", "WrongService"}),
}


@pytest.mark.extended
@pytest.mark.alone
def test_whatever_becomes_of_the_volume_with_the_snapshots_the_same_is_recovered(
    network: NewNetwork, operator: Operator
) -> None:
    """Recoveries in a row, so that there are snapshots of earlier services too."""
    bank = network(spec=LONG).busy()
    for number, (damage, results) in enumerate(DAMAGES.items(), 1):
        bank.write(2 * EVERY)
        volume = bank.volume_of(bank.primary())
        with operator.away():
            bank.kill(*bank.trusted())
            damage(bank, volume)
        attempt = bank.wait_for_winner()
        candidate = next(one for one in attempt["candidates"] if one["volume"] == volume)
        assert candidate["result"] in results, (damage.__name__, candidate)
        assert "failedSnapshot" not in candidate, "what is wrong with a snapshot is found before a node starts from it"
        others = [one for one in attempt["candidates"] if one["volume"] != volume]
        assert {one["result"] for one in others} <= WHOLE, damage.__name__
        assert tx_id(attempt["winner"]["txID"]) >= max(tx_id(one["txID"]) for one in others)
        bank.let_members_recover(number)
        bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


# Volumes of several lives


@pytest.mark.extended
@pytest.mark.alone
def test_a_volume_that_was_filled_recovers_alone(network: NewNetwork, operator: Operator) -> None:
    """What a new volume was given is as good as what its node wrote."""
    bank = network(spec=LONG).busy()
    bank.write(3 * EVERY)
    before = bank.volumes()
    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover(recoveries=0)
    (filled,) = bank.volumes() - before
    assert [record["history"].get("backfill") for record in bank.records() if record["volume"] == filled] == [True]
    _recover_from_one_alone(bank, operator, filled)


@pytest.mark.extended
@pytest.mark.alone
def test_volumes_that_missed_a_recovery_do_not_hold_the_ledger_twice(network: NewNetwork, operator: Operator) -> None:
    """One node is wanted while the service is recovered, so that the other volumes stay those of the one before."""
    bank = network(spec=LONG).busy()
    bank.write(3 * EVERY)
    volumes = bank.volumes()
    with operator.away():
        bank.kill(*bank.trusted())
        bank.nodes = 1
        bank.kubectl.apply(bank.manifest())
    missed = volumes - {bank.let_members_recover()["history"][0]["winnerVolume"]}
    bank.write(2 * EVERY)
    bank.nodes = 3
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover()
    joiners = [record for record in map(bank.record, bank.serving()) if record["volume"] in missed]
    assert len(joiners) == 2
    for joiner in joiners:
        root = bank.setting.faults.volume_path(bank.kubectl, joiner["volume"])
        (first,) = root.glob(f"gen-{joiner['generation']}/history/ledger_1-*.committed")
        assert first.samefile(root / "gen-0" / "ledger" / first.name)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_files_of_a_lost_branch_stay_out_of_later_recoveries(network: NewNetwork, operator: Operator) -> None:
    """They lie on in an old generation, and the ledger that took their place has other chunks."""
    bank = network(spec={**LONG, "ledger": {"chunkSize": "10KB"}}).busy()
    bank.write(2 * EVERY)
    lost = kill_with_two_branches(bank).isolated
    bank.spec = {**LONG, "ledger": {"chunkSize": "25KB"}}
    bank.kubectl.apply(bank.manifest())
    bank.let_members_recover()
    bank.write(2 * EVERY)
    assert lost in {bank.volume_of(node) for node in bank.serving()}
    _recover_from_one_alone(bank, operator, lost, recoveries=2)


@pytest.mark.extended
@pytest.mark.alone
def test_closed_files_of_a_lost_branch_stay_out_of_later_recoveries(network: NewNetwork, operator: Operator) -> None:
    """A person has a shorter ledger chosen. CCF would go by the names of what the others had committed beyond it."""
    manual = {**LONG, "recovery": {"mode": "Manual"}}
    bank = network(spec={**manual, "ledger": {"chunkSize": "10KB"}}).open()
    bank.write(5 * EVERY)
    short = bank.volume_of(bank.primary())
    longer = min(bank.volumes() - {short})
    with operator.away():
        bank.kill(*bank.trusted())
        _cut_the_ledger_before_the_newest_snapshot(bank, short)
        bank.spec = {**manual, "ledger": {"chunkSize": "25KB"}}
        bank.kubectl.apply(bank.manifest())
    token = bank.wait_for_phase("Blocked")["attempt"]["token"]
    assert bank.decide("Pin", token, short)["status"]["state"] == "Applied"
    bank.wait_for("its loss is told", lambda s: s["reason"] == "ApprovalRequired" and s["attempt"]["possibleLoss"])
    bank.approve_as_told()
    past = bank.let_members_recover()["history"][0]
    assert past["winnerVolume"] == short
    end = tx_id(past["txID"])
    lost = [entry for entry in bank.client.committed if tx_id(entry.tx_id) > end]
    bank.client.committed = [entry for entry in bank.client.committed if entry not in lost]
    old = bank.setting.faults.volume_path(bank.kubectl, longer) / "gen-0" / "ledger"
    assert max(int(re.findall(r"\d+", path.name)[1]) for path in old.glob("ledger_*.committed")) > end[1]
    assert longer in {bank.volume_of(node) for node in bank.serving()}
    bank.writer.start()
    _recover_from_one_alone(bank, operator, longer, recoveries=2)
    assert missing(bank.interface(), lost) == lost


def _recover_from_one_alone(bank: Network, operator: Operator, left: str, recoveries: int = 1) -> None:
    """All other volumes are lost: the one that is left has everything that was committed up to its end."""
    bank.check_every_node_gives_receipts()
    with operator.away():
        bank.lose_all_volumes_but(left)
    bank.wait_for_phase("Blocked")
    before = bank.committed()
    bank.approve_as_told()
    past = bank.let_members_recover(recoveries)["history"][0]
    assert past["winnerVolume"] == left
    bank.check_every_node_gives_receipts()
    bank.check_only_the_told_is_missing(before, past["txID"])


@pytest.mark.extended
@pytest.mark.alone
def test_what_no_ledger_needs_goes_only_when_the_spec_says_so(network: NewNetwork, operator: Operator) -> None:
    """And what is left of such a volume is all that a recovery needs."""
    bank = network(spec=SCRUBBED).busy()
    bank.write(2 * EVERY)
    bank.kill(*bank.trusted())
    winner = bank.let_members_recover()["history"][0]["winnerVolume"]
    joined = min(bank.volumes() - {winner})
    old = bank.setting.faults.volume_path(bank.kubectl, joined) / "gen-0" / "ledger"

    def was_read_whole(status: dict[str, Any]) -> bool:
        check = next(one for one in status["volumes"] if one["name"] == joined).get("check") or {}
        return check.get("generation", 0) > 0 and "wholeAt" in check

    bank.wait_for("its volume has been scrubbed", was_read_whole)
    assert old.is_dir()
    bank.spec = {**SCRUBBED, "storage": {"scrubInterval": "5s", "retention": "KeepLineages"}}
    bank.kubectl.apply(bank.manifest())

    def is_told() -> bool:
        return any(one["reason"] == "GenerationsRemoved" and joined in one["message"] for one in bank.events())

    eventually("an event tells of the removal", is_told, within=120)
    assert not old.exists()
    _recover_from_one_alone(bank, operator, joined, recoveries=2)


@pytest.mark.extended
def test_only_the_newest_snapshots_are_kept(network: NewNetwork) -> None:
    bank = network(nodes=1, spec={**SCRUBBED, "snapshots": {"txCount": EVERY, "keep": 2}}).open()
    for _ in range(5):
        bank.write(EVERY)
    (volume,) = bank.volumes()

    def only_the_newest_are_left() -> bool:
        left = [_seqno(path) for path in _files(bank, volume, "snapshot_*.committed")]
        return len(left) == 2 and min(left) >= 2 * EVERY

    eventually("two snapshots are left, and neither is the first", only_the_newest_are_left, within=60)


# Room


ENTRIES, SIZE = 5000, 4000
"""A ledger of 25 MB, with all that CCF writes around the entries."""


def _open_with_long_ledger(bank: Network, size: int) -> None:
    """Of `ENTRIES` entries of so many bytes. Those that receipts are asked of lie before, amid and after them."""
    bank.busy().write()
    for _ in range(2):
        lengthen_ledger(bank.interface(bank.primary()), ENTRIES // 2, size)
        bank.write()


@pytest.mark.extended
@pytest.mark.alone
def test_five_recoveries_on_volumes_that_could_not_hold_the_ledger_twice(network: NewNetwork, setting: Setting) -> None:
    """They have room for 1.35 times the ledger."""
    small = {"storage": {"storageClassName": setting.faults.small_volumes("32m")}}
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}, "ledger": {"chunkSize": "1MB"}, **small})
    _open_with_long_ledger(bank, SIZE)
    for number in range(1, 6):
        bank.kill(*bank.trusted())
        bank.let_members_recover(number)
        bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_new_volume_without_room_for_the_ledger(network: NewNetwork, setting: Setting) -> None:
    """Nothing is written to it; how much it would take is told, and once there is room its node joins."""
    spec = {**LONG, "snapshots": {"txCount": 1000}, "ledger": {"chunkSize": "1MB"}}
    bank = network(spec={**spec, "storage": {"storageClassName": setting.faults.small_volumes("64m")}})
    _open_with_long_ledger(bank, SIZE)
    before = bank.volumes()
    setting.faults.small_volumes("8m")
    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    told = bank.wait_for("the missing disk space is reported", lambda s: required(s, "missingBytes"))
    assert ENTRIES * SIZE - 8 * 2**20 < told["requiredAction"]["missingBytes"] < 2 * ENTRIES * SIZE
    (new,) = bank.volumes() - before
    setting.faults.resize(bank.kubectl, new, "64m")
    bank.let_members_recover(recoveries=0, within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_full_disk_is_scrubbed_and_gets_its_snapshot_once_there_is_room(
    network: NewNetwork, setting: Setting
) -> None:
    """Nobody writes meanwhile, so its node lives."""
    storage = {"storageClassName": setting.faults.small_volumes("32m")}
    bank = network(spec={**SCRUBBED, "storage": {**storage, "scrubInterval": "0s"}}).open()
    bank.write(3 * EVERY)
    eventually("all nodes have committed the same", lambda: len(_committed_by(bank)) == 1, within=30)
    full = min(bank.volumes() - {bank.volume_of(bank.primary())})
    _remove_snapshots(bank, full)
    setting.faults.fill(bank.kubectl, full)
    bank.spec["storage"]["scrubInterval"] = "5s"
    bank.kubectl.apply(bank.manifest())
    bank.wait_for("all ledgers are whole", lambda _: bank.condition("LedgersIntact").get("status") == "True")
    assert _files(bank, full, "snapshot_*") == []
    setting.faults.drain(bank.kubectl, full)
    _wait_for_snapshots_on_every_volume(bank)
    bank.check_every_node_gives_receipts()
    assert bank.missing() == []


# In the middle of a copy


LARGE = 60_000
"""Bytes of an entry, for a ledger of 300 MB: its copy takes longer than stopping a process does."""


def _freeze_while_it_receives(bank: Network, role: str, container: str, volume: str) -> str:
    """Stop the pod that receives a ledger onto a volume, when it has some of it and not all; the pod's name."""

    def receiver() -> str | None:
        pods = bank.kubectl.list("pods", f"ccf.dev/role={role}")
        pods = [pod for pod in pods if pod["status"]["phase"] in ("Pending", "Running")]
        return next((pod["metadata"]["name"] for pod in pods if volume in json.dumps(pod["spec"]["volumes"])), None)

    pod = eventually("a pod is to receive the ledger", receiver, within=120)
    root = bank.setting.faults.volume_path(bank.kubectl, volume)

    def received() -> int:
        return sum(path.stat().st_size for path in root.glob("gen-*/history/**/ledger_*.committed"))

    eventually("it has received a file", received, within=60, every=0.01)
    bank.setting.faults.freeze(bank.kubectl, pod, container)
    assert received() < ENTRIES * LARGE, "the copy was over"
    return pod


def _grown_by_a_node(bank: Network) -> tuple[str, str]:
    """Write a ledger and add a node; its volume, and the pod that stands still in the middle of backfilling that."""
    _open_with_long_ledger(bank, LARGE)
    before = bank.volumes()
    bank.nodes = 4
    bank.kubectl.apply(bank.manifest())
    (new,) = eventually("a volume is added", lambda: bank.volumes() - before, within=60)
    return new, _freeze_while_it_receives(bank, "backfill", "scanner", new)


@pytest.mark.extended
def test_a_primary_killed_while_a_new_volume_is_filled(network: NewNetwork) -> None:
    """Its joiner has not been trusted, and makes way for another, which takes over what was received."""
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}})
    _grown_by_a_node(bank)
    primary = bank.primary()
    bank.kill(primary)
    # Until then the status may ask for that joiner, and members who trusted it would leave two of four nodes.
    bank.wait_for("its end is seen", lambda _: primary not in bank.trusted())
    bank.let_members_recover(0, within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_disk_that_fills_while_it_is_backfilled(network: NewNetwork, setting: Setting) -> None:
    storage = {"storageClassName": setting.faults.small_volumes("512m")}
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}, "storage": storage})
    volume, receiver = _grown_by_a_node(bank)
    _fill_and_drain(bank, volume, receiver)
    bank.let_members_recover(0, within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_disk_that_fills_while_a_joiner_of_a_recovery_is_sent_the_ledger(
    network: NewNetwork, setting: Setting, operator: Operator
) -> None:
    storage = {"storageClassName": setting.faults.small_volumes("512m"), "scrubInterval": "5s"}
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}, "storage": storage})
    _fill_and_drain(bank, *_lost_with_a_volume(bank, operator))
    bank.let_members_recover(within=180)
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_winner_killed_while_an_empty_volume_is_filled(network: NewNetwork, operator: Operator) -> None:
    """The beginning of the ledger that has arrived there is not chosen in the attempt that follows."""
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}, "storage": {"scrubInterval": "5s"}})
    volume, _ = _lost_with_a_volume(bank, operator)
    bank.kill(bank.status()["attempt"]["winner"]["node"])
    assert bank.let_members_recover(within=240)["history"][0]["winnerVolume"] != volume
    bank.check_every_node_gives_receipts()
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_winner_killed_while_one_joiner_waits_and_one_is_staged(network: NewNetwork, operator: Operator) -> None:
    """Neither can join any more, and the second cannot say so."""
    bank = network(spec={**LONG, "snapshots": {"txCount": 1000}, "storage": {"scrubInterval": "5s"}})
    _open_with_long_ledger(bank, 1000)
    _wait_for_snapshots_on_every_volume(bank)
    volume, faults = min(bank.volumes()), bank.setting.faults
    with operator.away():
        bank.kill(*bank.trusted())
        faults.wipe(bank.kubectl, volume)
    winner = bank.wait_for_winner()["winner"]["node"]
    faults.freeze(bank.kubectl, winner)

    def joiners() -> list[dict[str, Any]]:
        return [one for one in bank.status()["nodes"] if one.get("joinTarget") == winner]

    [staged] = eventually(
        "the empty volume is staged",
        lambda: [one["name"] for one in joiners() if (one["volume"], one.get("state")) == (volume, "Staging")],
        within=60,
        every=0.1,
    )
    faults.freeze(bank.kubectl, staged, "stage")
    eventually("the other joiner runs", lambda: any(one.get("nodeId") for one in joiners()), within=60)
    bank.kill(winner)
    bank.let_members_recover(within=180)
    bank.check_nothing_is_missing()


def _lost_with_a_volume(bank: Network, operator: Operator) -> tuple[str, str]:
    """Write a ledger, end all nodes and wipe a volume; that, and the joiner that stands still while it is filled."""
    _open_with_long_ledger(bank, LARGE)
    _wait_for_snapshots_on_every_volume(bank)
    volume = min(bank.volumes())
    with operator.away():
        bank.kill(*bank.trusted())
        bank.setting.faults.wipe(bank.kubectl, volume)
    bank.wait_for_winner()
    return volume, _freeze_while_it_receives(bank, "node", "stage", volume)


def _fill_and_drain(bank: Network, volume: str, frozen: str) -> None:
    """A frozen pod goes on with a disk that is full, until people read of that."""
    faults = bank.setting.faults
    faults.fill(bank.kubectl, volume)
    faults.thaw(bank.kubectl, frozen)
    eventually("people read that the disk is full", lambda: "ENOSPC" in bank.words(), within=90)
    faults.drain(bank.kubectl, volume)
