"""A joiner gets a snapshot and history from its own volume or from another one. The transfers are real."""

import errno
import json
import shutil
import socket
import ssl
import struct
import threading
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome, Report
from ccf_operator.model.txid import TxID
from ccf_operator.stage import durable_files
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.joining import HistoryRequest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from ccf_operator.stage.transfer import Receiver, TransferFailed
from support.ledgers.transfers import VolumeTransfer, no_transfer
from support.ledgers.volumes import (
    COMMITTED,
    LEDGERS,
    fingerprints,
    flip_bit,
    names,
    plan,
    put_ledger,
    silent,
    with_snapshots,
)
from support.ledgers.written_service import WrittenService

pytestmark = pytest.mark.component

SERVICE = survey([LEDGERS / "damaged" / "intact" / "ledger"]).service_key
OWN_LEDGER = {"lineage": [0], "service": SERVICE, "joins": SERVICE}
NO_LEDGER = {"joins": SERVICE}


@pytest.fixture
def source(tmp_path: Path) -> Path:
    """The volume of the join target."""
    volume = tmp_path / "source"
    with_snapshots(volume)
    return volume


@pytest.fixture
def target(tmp_path: Path) -> Path:
    """The joiner's volume."""
    volume = tmp_path / "target"
    volume.mkdir()
    return volume


def stage_joiner(volume: Path, generation: int, history: dict[str, Any], receive: Any = no_transfer) -> Report:
    return stage(volume, plan(generation, "Join", history={"leastSnapshot": 1, **history}), silent, receive=receive)


@pytest.mark.parametrize(
    ("error", "outcome"),
    [
        (errno.ENOSPC, Outcome.NO_ROOM),
        (errno.EDQUOT, Outcome.NO_ROOM),
        (errno.EIO, Outcome.DISK_ERROR),
        (errno.EROFS, Outcome.DISK_ERROR),
        (errno.EACCES, Outcome.FAILED),
    ],
)
def test_full_disk_and_io_error_have_different_outcomes(target: Path, error: int, outcome: Outcome) -> None:
    def receive(_request: HistoryRequest, _generation: Path) -> bool:
        raise OSError(error, "9 bytes are to be received, and 5 are free")

    report = stage_joiner(target, 0, NO_LEDGER, receive)
    assert report.outcome is outcome
    assert "9 bytes" in (report.error or "")


def test_volume_with_a_ledger_and_a_snapshot_needs_no_sender(target: Path) -> None:
    with_snapshots(target)
    report = stage_joiner(target, 1, OWN_LEDGER)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 167)
    assert names(target / "gen-1") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize(
    "history",
    [
        {**OWN_LEDGER, "service": "ab" * 32},
        {**OWN_LEDGER, "until": "1.999"},
        {**OWN_LEDGER, "lineage": [0], "leastSnapshot": 168},
    ],
    ids=["of another service", "of a later view", "too old a snapshot"],
)
def test_local_ledger_that_does_not_match_the_plan_is_not_used(target: Path, history: dict[str, Any]) -> None:
    with_snapshots(target)
    report = stage_joiner(target, 1, history)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)
    assert (names(target / "gen-1" / "history"), names(target / "gen-1" / "snapshots")) == (set(), set())


@pytest.mark.parametrize("backfill", [False, True])
@pytest.mark.parametrize(("required", "outcome"), [(False, Outcome.STAGED), (True, Outcome.NO_SNAPSHOT)])
def test_joiner_that_ignores_json_receipts_takes_none_from_its_volume_or_a_sender(
    source: Path, target: Path, backfill: bool, required: bool, outcome: Outcome
) -> None:
    with_snapshots(target)
    history = {**OWN_LEDGER, "leastSnapshot": 1, "coseOnly": True, "required": required, "backfill": backfill}
    certificate = survey(ledger_directories(source, [0])).service_certificate
    planned = replace(plan(1, "Join", history=history), service_certificate=certificate)
    report = stage(target, planned, silent, receive=VolumeTransfer(source))
    assert (report.outcome, report.snapshot) == (outcome, None)
    assert names(target / "gen-1" / "snapshots") == set()


def test_empty_volume_receives_the_snapshot_and_all_earlier_files(source: Path, target: Path) -> None:
    carried = VolumeTransfer(source)
    report = stage_joiner(target, 0, NO_LEDGER, carried)
    assert carried.failure is None
    assert (report.outcome, report.snapshot, carried.asked) == (Outcome.STAGED, 167, HistoryRequest(0, 1))
    assert names(target / "gen-0") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-0" / "history") == COMMITTED
    assert survey(ledger_directories(target, [0])).committed_end == 167


def test_volume_with_a_partial_ledger_receives_only_the_missing_files(source: Path, target: Path) -> None:
    old = with_snapshots(target)
    shutil.rmtree(old / "snapshots")
    (old / "ledger" / "ledger_116-167.committed").unlink()
    (old / "ledger" / "ledger_168").unlink()
    carried = VolumeTransfer(source)
    report = stage_joiner(target, 1, OWN_LEDGER, carried)
    assert (report.snapshot, carried.asked) == (167, HistoryRequest(115, 1))
    linked = {path.name for path in (target / "gen-1" / "history").iterdir() if path.stat().st_nlink > 1}
    assert linked == {"ledger_1-42.committed", "ledger_43-115.committed"}


MISSED_RECOVERY = {"lineage": [0], "joins": SERVICE}
"""The plan for a volume that missed a recovery. It does not state that this ledger is part of the current one."""


def hard_linked(directory: Path) -> set[str]:
    """Return the names of the files that have more than one hard link."""
    return {path.name for path in directory.iterdir() if path.stat().st_nlink > 1}


@pytest.mark.parametrize(("until", "after"), [(None, 167), ("2.167", 167), ("2.166", 115), ("2.41", 0)])
def test_volume_that_missed_a_recovery_reuses_its_part_of_the_recovered_ledger(
    source: Path, target: Path, until: str | None, after: int
) -> None:
    with_snapshots(target)
    carried = VolumeTransfer(source)
    report = stage_joiner(target, 1, {**MISSED_RECOVERY, "until": until}, carried)
    assert (report.snapshot, carried.asked) == (167, HistoryRequest(after, 1))
    assert names(target / "gen-1" / "history") == COMMITTED
    assert hard_linked(target / "gen-1" / "history") == {it for it in COMMITTED if int(it[:-10].split("-")[1]) <= after}


def test_a_volume_that_missed_a_recovery_does_not_hold_the_ledger_twice(tmp_path: Path) -> None:
    with_snapshots(source := tmp_path / "source")
    with_snapshots(target := tmp_path / "target")
    assert stage_joiner(target, 1, MISSED_RECOVERY, VolumeTransfer(source)).snapshot == 167
    assert hard_linked(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize("fixture", ["divergent/n0", "lagging/n0"])
def test_local_files_of_another_ledger_are_not_added_to_the_history(source: Path, target: Path, fixture: str) -> None:
    old = put_ledger(target, 0, fixture)
    before = fingerprints(old)
    assert stage_joiner(target, 1, MISSED_RECOVERY, VolumeTransfer(source)).snapshot == 167
    assert (names(target / "gen-1" / "history"), hard_linked(target / "gen-1" / "history")) == (COMMITTED, set())
    assert fingerprints(old) == before


def test_valid_local_file_with_the_right_name_from_another_ledger_is_replaced(source: Path, target: Path) -> None:
    other = WrittenService(target / "gen-0" / "ledger")
    other.create()
    other.open()
    other.write_transactions(39)
    other.sign(end_chunk=True)
    other.close()
    assert "ledger_1-42.committed" in names(target / "gen-0" / "ledger")
    sent = BreaksAt("none")
    assert stage_joiner(target, 1, MISSED_RECOVERY, VolumeTransfer(source, on_file=sent)).snapshot == 167
    assert sent.sent.index("ledger_43-115.committed") < sent.sent.index("ledger_1-42.committed"), "it was tried"
    assert (names(target / "gen-1" / "history"), hard_linked(target / "gen-1" / "history")) == (COMMITTED, set())


def test_local_files_after_the_snapshot_are_not_added_to_the_history(tmp_path: Path) -> None:
    with_snapshots(source := tmp_path / "source")
    with_snapshots(target := tmp_path / "target")
    (source / "gen-0" / "snapshots" / "snapshot_167_174.committed").unlink()
    assert stage_joiner(target, 1, MISSED_RECOVERY, VolumeTransfer(source)).snapshot == 42
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed"}


def merge_chunks(ledger: Path, first: int, middle: int, last: int) -> None:
    """Merge two ledger files. Each holds the offset of its table, its entries, and the table of entry offsets."""
    entries, table = b"", b""
    for path in (ledger / f"ledger_{first}-{middle}.committed", ledger / f"ledger_{middle + 1}-{last}.committed"):
        content = path.read_bytes()
        end = int.from_bytes(content[:8], "little")
        table += b"".join(struct.pack("<I", at + len(entries)) for (at,) in struct.iter_unpack("<I", content[end:]))
        entries += content[8:end]
        path.unlink()
    (ledger / f"ledger_{first}-{last}.committed").write_bytes(struct.pack("<Q", 8 + len(entries)) + entries + table)


def test_all_files_are_sent_when_the_local_chunk_boundaries_differ(source: Path, target: Path) -> None:
    merge_chunks(source / "gen-0" / "ledger", 43, 115, 167)
    old = with_snapshots(target) / "ledger"
    merge_chunks(old, 1, 42, 115)
    (old / "ledger_116-167.committed").unlink()
    assert (
        stage_joiner(
            target, 1, {**MISSED_RECOVERY, "leastSnapshot": 167, "required": True}, VolumeTransfer(source)
        ).snapshot
        == 167
    )
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed", "ledger_43-167.committed"}


def test_volume_that_missed_a_recovery_reuses_nothing_without_a_sender(target: Path) -> None:
    with_snapshots(target)
    report = stage_joiner(target, 1, MISSED_RECOVERY)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)
    assert (names(target / "gen-1" / "history"), names(target / "gen-1" / "snapshots")) == (set(), set())


def test_damaged_local_file_is_replaced_by_the_sender(source: Path, target: Path) -> None:
    put_ledger(target, 0, "damaged/committed-chunk-bits-flipped")
    assert stage_joiner(target, 1, MISSED_RECOVERY, VolumeTransfer(source)).snapshot == 167
    assert survey(ledger_directories(target, [1])).last_signed == TxID(2, 167)


def test_transfer_succeeds_despite_files_left_by_a_broken_connection(source: Path, target: Path) -> None:
    """The evidence for the earlier snapshot is history for the new one, so the same files are in two places."""

    def receive(request: HistoryRequest, generation: Path) -> bool:
        for name in ("ledger_43-115.committed", "ledger_116-167.committed"):
            shutil.copy(source / "gen-0" / "ledger" / name, generation / "evidence")
        shutil.copy(source / "gen-0" / "snapshots" / "snapshot_42_45.committed", generation / "snapshots")
        return VolumeTransfer(source)(request, generation)

    assert stage_joiner(target, 0, NO_LEDGER, receive).snapshot == 167
    assert names(target / "gen-0" / "history") == COMMITTED
    assert names(target / "gen-0" / "snapshots") == {"snapshot_167_174.committed", "kept"}


def used_bytes(volume: Path) -> int:
    """Return the total size of all files, counting hard links once."""
    stats = (path.stat() for path in volume.rglob("*") if path.is_file())
    return sum({it.st_ino: it.st_size for it in stats}.values())


class BreaksAt:
    """Breaks the connection before `file` is sent, up to `times` times. `sent` lists the files that were sent."""

    def __init__(self, file: str, times: int = 1) -> None:
        self.file, self.times = file, times
        self.sent: list[str] = []

    def __call__(self, _event: str, *, file: str, **_facts: object) -> None:
        if file == self.file and self.times:
            self.times -= 1
            raise ConnectionError("the pod is gone")
        self.sent.append(file)


class PartialFileDetector(Reading):
    """Records the ledger files and snapshots that have their final name while they are incomplete."""

    def __init__(self, source: Path, target: Path) -> None:
        super().__init__()
        self.source, self.target = source, target
        self.cut_off: set[str] = set()

    def reach(self, offset: int) -> None:
        super().reach(offset)
        whole = {path.name: path.stat().st_size for path in self.source.rglob("*") if path.is_file()}
        there = [path for path in self.target.rglob("*") if path.is_file() and path.name in whole]
        self.cut_off |= {path.name for path in there if path.stat().st_size < whole[path.name]}


def test_received_file_gets_its_final_name_only_when_complete(
    source: Path, target: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pod can be killed at any time, and the next joiner assumes that a file with its final name is complete."""
    monkeypatch.setattr(durable_files, "PIECE", 1 << 12)
    reading = PartialFileDetector(source / "gen-0", target / "gen-0")
    assert stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source, reading=reading)).snapshot == 167
    assert reading.cut_off == set()


def test_only_missing_files_are_sent_after_a_broken_connection(source: Path, target: Path) -> None:
    breaks = BreaksAt("ledger_116-167.committed")
    assert stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source, on_file=breaks, senders=2)).snapshot == 167
    assert breaks.sent.count("ledger_1-42.committed") == 1
    assert names(target / "gen-0" / "history") == COMMITTED


def test_files_that_will_be_replaced_count_as_free_space(
    source: Path, target: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    room = used_bytes(source) + 4096
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=room - used_bytes(target)))
    report = stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source, on_file=BreaksAt("ledger_168"), senders=2))
    assert (report.error, report.snapshot) == (None, 167)


def test_repeated_joiner_failures_do_not_accumulate_files(source: Path, target: Path) -> None:
    taken = []
    for generation in range(3):
        breaks = VolumeTransfer(source, on_file=BreaksAt("ledger_168"), patience=1)
        assert stage_joiner(target, generation, {**NO_LEDGER, "required": True}, breaks).outcome is Outcome.NO_SNAPSHOT
        taken.append(used_bytes(target) - used_bytes(target / "verified"))
    assert taken[2] - taken[0] < 4096
    last = BreaksAt("none")
    assert stage_joiner(target, 3, NO_LEDGER, VolumeTransfer(source, on_file=last)).snapshot == 167
    assert set(last.sent) == {"snapshot_167_174.committed", "ledger_168"}


def killed_joiner_generation(source: Path, target: Path) -> Path:
    """Return the generation of a joiner that was killed during a transfer, with two complete ledger files."""
    stage_joiner(target, 0, NO_LEDGER)
    generation = target / "gen-0"
    for name in ("ledger_1-42.committed", "ledger_43-115.committed"):
        shutil.copy(source / "gen-0" / "ledger" / name, generation / "history")
    shutil.copy(source / "gen-0" / "snapshots" / "snapshot_167_174.committed", generation / "snapshots")
    (generation / "evidence").mkdir()
    (generation / "evidence" / "ledger_168").write_bytes(bytes(1000))
    (generation / "history" / "ledger_116-167.committed.part").write_bytes(bytes(1000))
    return generation


def test_files_of_a_killed_joiner_are_removed_except_for_complete_history(source: Path, target: Path) -> None:
    generation = killed_joiner_generation(source, target)
    carried = VolumeTransfer(source)
    assert (stage_joiner(target, 1, NO_LEDGER, carried).snapshot, carried.asked) == (167, HistoryRequest(115, 1))
    assert names(generation) == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(generation / "snapshots") == set()
    assert names(generation / "history") == {"ledger_1-42.committed", "ledger_43-115.committed"}


@pytest.mark.parametrize("why", ["it has written", "its ledger is gone on with", "it recovers"])
def test_cleanup_keeps_a_generation_that_a_node_needs(source: Path, target: Path, why: str) -> None:
    generation = killed_joiner_generation(source, target)
    history: dict[str, Any] = NO_LEDGER
    if why == "it has written":
        (generation / "ledger" / "ledger_168").write_bytes(b"")
    elif why == "it recovers":
        manifest = json.loads((generation / "manifest.json").read_text())
        (generation / "manifest.json").write_text(json.dumps({**manifest, "command": "Recover"}))
    else:
        history = OWN_LEDGER
    before = fingerprints(generation)
    stage_joiner(target, 1, history, VolumeTransfer(source))
    assert fingerprints(generation) == before


@pytest.mark.parametrize("missing", ["ledger", "snapshots"])
def test_cleanup_keeps_a_half_removed_generation_as_it_is(target: Path, missing: str) -> None:
    stage_joiner(target, 0, NO_LEDGER)
    (target / "gen-0" / missing).rmdir()
    before = fingerprints(target / "gen-0")
    assert stage_joiner(target, 1, NO_LEDGER).outcome is Outcome.STAGED
    assert fingerprints(target / "gen-0") == before


def test_unverified_file_of_a_broken_transfer_does_not_replace_a_reused_file(target: Path) -> None:
    old = with_snapshots(target)
    (old / "snapshots" / "snapshot_167_174.committed").unlink()
    first = "ledger_1-42.committed"

    def receive(request: HistoryRequest, generation: Path) -> bool:
        """Send a damaged first file. The second transfer, which is for the whole ledger, then breaks."""
        received = generation / "history" / first
        received.unlink(missing_ok=True)
        shutil.copy(old / "ledger" / first, received)
        flip_bit(received, 100)
        return request.after > 0

    assert stage_joiner(target, 1, {**OWN_LEDGER, "recentSnapshot": 43}, receive).snapshot == 42
    assert (target / "gen-1" / "history" / first).samefile(old / "ledger" / first)


def test_partial_file_from_an_earlier_operator_version_is_received_again(source: Path, target: Path) -> None:
    """Earlier versions gave a file its final name before it was complete."""
    generation = killed_joiner_generation(source, target)
    (generation / "history" / "ledger_116-167.committed.part").rename(
        generation / "history" / "ledger_116-167.committed"
    )
    carried = VolumeTransfer(source)
    assert (stage_joiner(target, 1, NO_LEDGER, carried).snapshot, carried.asked) == (167, HistoryRequest(115, 1))


def test_files_that_a_failed_joiner_added_to_its_local_ledger_are_not_sent_again(source: Path, target: Path) -> None:
    old = with_snapshots(target)
    shutil.rmtree(old / "snapshots")
    (old / "ledger" / "ledger_116-167.committed").unlink()
    (old / "ledger" / "ledger_168").unlink()
    breaks = VolumeTransfer(source, on_file=BreaksAt("ledger_168"), patience=1)
    failed = stage_joiner(target, 1, {**OWN_LEDGER, "required": True}, breaks)
    assert failed.outcome is Outcome.NO_SNAPSHOT
    carried = VolumeTransfer(source)
    assert (stage_joiner(target, 2, OWN_LEDGER, carried).snapshot, carried.asked) == (167, HistoryRequest(167, 1))


@pytest.mark.parametrize("comes_again", [True, False])
def test_joiner_keeps_its_own_snapshot_and_history_when_the_received_evidence_is_damaged(
    source: Path, target: Path, comes_again: bool
) -> None:
    (with_snapshots(target) / "snapshots" / "snapshot_167_174.committed").unlink()
    tail = source / "gen-0" / "ledger" / "ledger_168"
    data = bytearray(tail.read_bytes())
    data[len(data) // 2] ^= 1
    tail.write_bytes(data)
    senders = iter([VolumeTransfer(source), *([VolumeTransfer(source)] if comes_again else [])])

    def receive(request: HistoryRequest, generation: Path) -> bool:
        return next(senders, no_transfer)(request, generation)

    report = stage_joiner(target, 1, {**OWN_LEDGER, "recentSnapshot": 43}, receive)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 42)
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed"}
    assert survey(ledger_directories(target, [1])).last_signed == TxID(2, 42)


def test_file_that_is_committed_during_the_transfer_is_still_sent(source: Path, target: Path) -> None:
    ledger = source / "gen-0" / "ledger"

    def close(_event: str, **_facts: object) -> None:
        if (ledger / "ledger_168").exists():
            (ledger / "ledger_168").rename(ledger / "ledger_168-183.committed")

    carried = VolumeTransfer(source, on_file=close)
    assert (stage_joiner(target, 0, NO_LEDGER, carried).snapshot, carried.failure) == (167, None)


def test_previous_snapshot_is_sent_when_the_newest_is_unreadable(source: Path, target: Path) -> None:
    newest = next((source / "gen-0" / "snapshots").glob("snapshot_167_*"))
    newest.unlink()
    newest.symlink_to("/proc/sys/vm/drop_caches")  # a regular file that not even root may read
    assert stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source, patience=5)).snapshot == 42


def test_previous_snapshot_is_sent_when_the_newest_is_damaged(source: Path, target: Path) -> None:
    newest = source / "gen-0" / "snapshots" / "snapshot_167_174.committed"
    newest.write_bytes(newest.read_bytes()[:-1])
    report = stage_joiner(target, 0, {**NO_LEDGER, "required": True}, VolumeTransfer(source))
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 42)
    assert names(target / "gen-0" / "history") == {"ledger_1-42.committed"}


def test_history_of_an_earlier_joiner_is_not_sent_again(source: Path, target: Path) -> None:
    stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source))
    again = VolumeTransfer(source)
    assert (stage_joiner(target, 1, NO_LEDGER, again).snapshot, again.asked) == (167, HistoryRequest(167, 1))
    assert {path.stat().st_nlink for path in (target / "gen-1" / "history").iterdir()} == {2}


def test_corrupted_history_of_an_earlier_joiner_is_sent_again(source: Path, target: Path) -> None:
    """The volume's checkpoint does not show the damage. A backup may have found it, so the plan has no lineage."""
    with_snapshots(target)
    assert stage_joiner(target, 1, OWN_LEDGER).snapshot == 167
    flip_bit(target / "gen-1" / "history" / "ledger_43-115.committed", SAMPLE)
    carried = VolumeTransfer(source)
    assert stage_joiner(target, 2, NO_LEDGER, carried).snapshot == 167
    assert survey([target / "gen-2" / "history"]).sound
    assert carried.asked == HistoryRequest(42, 1)


def test_earlier_history_from_another_ledger_is_replaced(source: Path, target: Path) -> None:
    given = target / "gen-0" / "history"
    given.mkdir(parents=True)
    shutil.copy(LEDGERS / "divergent" / "n0" / "ledger" / "ledger_1-52.committed", given)
    assert stage_joiner(target, 1, NO_LEDGER, VolumeTransfer(source)).snapshot == 167
    assert names(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize(("recent", "snapshot"), [(42, 42), (43, 167)])
def test_old_local_snapshot_is_used_only_if_no_newer_snapshot_is_available(
    source: Path, target: Path, recent: int, snapshot: int
) -> None:
    (with_snapshots(target) / "snapshots" / "snapshot_167_174.committed").unlink()
    assert (
        stage_joiner(target, 1, {**OWN_LEDGER, "recentSnapshot": recent}, VolumeTransfer(source)).snapshot == snapshot
    )
    assert stage_joiner(target, 2, {**OWN_LEDGER, "recentSnapshot": recent}).snapshot == 42
    assert names(target / "gen-2" / "history") == {"ledger_1-42.committed"}


def test_staging_without_a_sender_fails_only_if_a_snapshot_is_required(target: Path, wording) -> None:
    assert stage_joiner(target, 0, NO_LEDGER).outcome is Outcome.STAGED
    refused = stage_joiner(target, 1, {**NO_LEDGER, "required": True, "leastSnapshot": 167})
    assert refused.outcome is Outcome.NO_SNAPSHOT
    assert "167" in refused.error
    assert refused.error == wording


def test_joiner_that_no_sender_reaches_names_the_network_as_the_cause(target: Path) -> None:
    receiver = Receiver("127.0.0.1", 0, "t", silent, Reading(), patience=0.01)
    joiner = plan(0, "Join", history={**NO_LEDGER, "leastSnapshot": 1, "required": True})
    report = stage(target, joiner, silent, receiver.reading, receiver.receive)
    assert report.outcome is Outcome.NO_SNAPSHOT
    assert "service mesh" in report.error


def test_transfer_ends_without_error_when_the_sender_has_no_suitable_snapshot(source: Path, target: Path) -> None:
    carried = VolumeTransfer(source)
    report = stage_joiner(target, 0, {**NO_LEDGER, "leastSnapshot": 168}, carried)
    assert (report.snapshot, carried.failure) == (None, None)


def test_received_files_that_fail_verification_are_removed(tmp_path: Path) -> None:
    source, target = tmp_path / "source", tmp_path / "target"
    with_snapshots(source)
    target.mkdir()
    damaged = source / "gen-0" / "ledger" / "ledger_43-115.committed"
    data = bytearray(damaged.read_bytes())
    data[len(data) // 2] ^= 1
    damaged.write_bytes(data)
    assert stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source)).snapshot is None
    assert (names(target / "gen-0" / "history"), names(target / "gen-0" / "snapshots")) == (set(), set())


def test_received_ledger_of_another_service_is_rejected(source: Path, target: Path) -> None:
    assert stage_joiner(target, 0, {"joins": "ab" * 32}, VolumeTransfer(source)).snapshot is None


def test_sender_with_the_wrong_token_is_rejected(source: Path, target: Path) -> None:
    carried = VolumeTransfer(source, known="another", patience=0.5)
    assert stage_joiner(target, 0, NO_LEDGER, carried).snapshot is None
    assert isinstance(carried.failure, TransferFailed)


def test_lack_of_disk_space_is_reported_before_any_history_is_received(
    source: Path, target: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=1000))
    report = stage_joiner(target, 0, NO_LEDGER, VolumeTransfer(source))
    assert report.outcome is Outcome.NO_ROOM
    assert "1,000" in report.error
    assert (report.missing_bytes or 0) > 0
    assert names(target / "gen-0" / "history") == set()


def test_sender_with_a_malformed_response_is_rejected(target: Path) -> None:
    def talk(port: int) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with socket.create_connection(("127.0.0.1", port)) as plain, context.wrap_socket(plain) as connection:
            connection.sendall('{"mac": "é"}\n'.encode())
            connection.recv(4096)

    def say(event: str, **facts: object) -> None:
        if event == "listening":
            threading.Thread(target=talk, args=(facts["port"],)).start()

    receiver = Receiver("127.0.0.1", 0, "t", say, Reading(), patience=0.5)
    report = stage_joiner(target, 0, NO_LEDGER, receiver.receive)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)


def test_transfer_token_is_not_stored_in_the_manifest(target: Path) -> None:
    stage_joiner(target, 0, {**NO_LEDGER, "token": "secret"})
    assert "secret" not in (target / "gen-0" / "manifest.json").read_text()
    assert json.loads((target / "gen-0" / "manifest.json").read_text())["command"] == "Join"
