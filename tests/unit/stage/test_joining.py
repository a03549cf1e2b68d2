"""What a joiner is spared, with what is on its volume and with what another volume has; the transfer is a real one."""

from __future__ import annotations

import errno
import json
import shutil
import socket
import ssl
import struct
import threading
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
from unit.ccf.written_service import WrittenService
from unit.stage.transfers import Carried, from_nobody
from unit.stage.volumes import (
    COMMITTED,
    LEDGERS,
    fingerprints,
    lose_a_bit,
    names,
    plan,
    put_ledger,
    silent,
    with_snapshots,
)

pytestmark = pytest.mark.component

SERVICE = survey([LEDGERS / "damaged" / "intact" / "ledger"]).service_key
OWN = {"lineage": [0], "service": SERVICE, "joins": SERVICE}
EMPTY = {"joins": SERVICE}


@pytest.fixture
def source(tmp_path: Path) -> Path:
    """The volume of the node that is joined through."""
    volume = tmp_path / "source"
    with_snapshots(volume)
    return volume


@pytest.fixture
def target(tmp_path: Path) -> Path:
    """The joiner's volume."""
    volume = tmp_path / "target"
    volume.mkdir()
    return volume


def joined(volume: Path, generation: int, history: dict[str, Any], receive: Any = from_nobody) -> Report:
    return stage(volume, plan(generation, "Join", history={"leastSnapshot": 1, **history}), silent, receive=receive)


@pytest.mark.parametrize(
    ("error", "outcome"),
    [(errno.ENOSPC, Outcome.NO_ROOM), (errno.EDQUOT, Outcome.NO_ROOM), (errno.EIO, Outcome.FAILED)],
)
def test_a_volume_without_room_is_told_from_one_that_fails(target: Path, error: int, outcome: Outcome) -> None:
    def receive(_request: HistoryRequest, _generation: Path) -> bool:
        raise OSError(error, "9 bytes are to be received, and 5 are free")

    report = joined(target, 0, EMPTY, receive)
    assert report.outcome is outcome
    assert "9 bytes" in (report.error or "")


def test_a_volume_with_the_ledger_and_a_snapshot_needs_nobody(target: Path) -> None:
    with_snapshots(target)
    report = joined(target, 1, OWN)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 167)
    assert names(target / "gen-1") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize(
    "history",
    [
        {**OWN, "service": "ab" * 32},
        {**OWN, "until": "2.182"},
        {**OWN, "until": "1.999"},
        {**OWN, "lineage": [0], "leastSnapshot": 168},
    ],
    ids=["of another service", "it goes on after the end", "of a later view", "too old a snapshot"],
)
def test_a_ledger_that_may_be_another_one_is_not_used(target: Path, history: dict[str, Any]) -> None:
    with_snapshots(target)
    report = joined(target, 1, history)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)
    assert (names(target / "gen-1" / "history"), names(target / "gen-1" / "snapshots")) == (set(), set())


def test_an_empty_volume_gets_all_before_the_snapshot_and_is_whole_by_itself(source: Path, target: Path) -> None:
    carried = Carried(source)
    report = joined(target, 0, EMPTY, carried)
    assert carried.failure is None
    assert (report.outcome, report.snapshot, carried.asked) == (Outcome.STAGED, 167, HistoryRequest(0, 1))
    assert names(target / "gen-0") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-0" / "history") == COMMITTED
    assert survey(ledger_directories(target, [0])).committed_end == 167


def test_a_volume_that_has_the_ledger_gets_only_what_it_lacks(source: Path, target: Path) -> None:
    old = with_snapshots(target)
    shutil.rmtree(old / "snapshots")
    (old / "ledger" / "ledger_116-167.committed").unlink()
    (old / "ledger" / "ledger_168").unlink()
    carried = Carried(source)
    report = joined(target, 1, OWN, carried)
    assert (report.snapshot, carried.asked) == (167, HistoryRequest(115, 1))
    linked = {path.name for path in (target / "gen-1" / "history").iterdir() if path.stat().st_nlink > 1}
    assert linked == {"ledger_1-42.committed", "ledger_43-115.committed"}


MISSED = {"lineage": [0], "joins": SERVICE}
"""The plan for a volume that has missed a recovery: nobody says that its ledger is part of the one joined."""


def shared(directory: Path) -> set[str]:
    """The files that take no room of their own."""
    return {path.name for path in directory.iterdir() if path.stat().st_nlink > 1}


@pytest.mark.parametrize(("until", "after"), [(None, 167), ("2.167", 167), ("2.166", 115), ("2.41", 0)])
def test_a_volume_that_missed_a_recovery_is_not_sent_what_it_has_of_the_recovered_ledger(
    source: Path, target: Path, until: str | None, after: int
) -> None:
    with_snapshots(target)
    carried = Carried(source)
    report = joined(target, 1, {**MISSED, "until": until}, carried)
    assert (report.snapshot, carried.asked) == (167, HistoryRequest(after, 1))
    assert names(target / "gen-1" / "history") == COMMITTED
    assert shared(target / "gen-1" / "history") == {it for it in COMMITTED if int(it[:-10].split("-")[1]) <= after}


def test_a_volume_that_missed_a_recovery_does_not_hold_the_ledger_twice(tmp_path: Path) -> None:
    with_snapshots(source := tmp_path / "source")
    with_snapshots(target := tmp_path / "target")
    assert joined(target, 1, MISSED, Carried(source)).snapshot == 167
    assert shared(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize("fixture", ["divergent/n0", "lagging/n0"])
def test_what_it_has_of_another_ledger_does_not_get_into_its_history(source: Path, target: Path, fixture: str) -> None:
    old = put_ledger(target, 0, fixture)
    before = fingerprints(old)
    assert joined(target, 1, MISSED, Carried(source)).snapshot == 167
    assert (names(target / "gen-1" / "history"), shared(target / "gen-1" / "history")) == (COMMITTED, set())
    assert fingerprints(old) == before


def test_a_file_that_is_whole_by_itself_and_fits_by_its_name_alone_is_sent_anew(source: Path, target: Path) -> None:
    other = WrittenService(target / "gen-0" / "ledger")
    other.create()
    other.open()
    other.business(39)
    other.sign(end_chunk=True)
    other.close()
    assert "ledger_1-42.committed" in names(target / "gen-0" / "ledger")
    sent = BreaksAt("none")
    assert joined(target, 1, MISSED, Carried(source, on_file=sent)).snapshot == 167
    assert sent.sent.index("ledger_43-115.committed") < sent.sent.index("ledger_1-42.committed"), "it was tried"
    assert (names(target / "gen-1" / "history"), shared(target / "gen-1" / "history")) == (COMMITTED, set())


def test_what_it_has_beyond_the_snapshot_does_not_get_into_its_history(tmp_path: Path) -> None:
    with_snapshots(source := tmp_path / "source")
    with_snapshots(target := tmp_path / "target")
    (source / "gen-0" / "snapshots" / "snapshot_167_174.committed").unlink()
    assert joined(target, 1, MISSED, Carried(source)).snapshot == 42
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed"}


def merge(ledger: Path, first: int, middle: int, last: int) -> None:
    """Make one file of two. Each has the offset of its table, its entries, and the table of where these begin."""
    entries, table = b"", b""
    for path in (ledger / f"ledger_{first}-{middle}.committed", ledger / f"ledger_{middle + 1}-{last}.committed"):
        content = path.read_bytes()
        end = int.from_bytes(content[:8], "little")
        table += b"".join(struct.pack("<I", at + len(entries)) for (at,) in struct.iter_unpack("<I", content[end:]))
        entries += content[8:end]
        path.unlink()
    (ledger / f"ledger_{first}-{last}.committed").write_bytes(struct.pack("<Q", 8 + len(entries)) + entries + table)


def test_where_its_files_end_elsewhere_than_the_senders_all_are_sent(source: Path, target: Path) -> None:
    merge(source / "gen-0" / "ledger", 43, 115, 167)
    old = with_snapshots(target) / "ledger"
    merge(old, 1, 42, 115)
    (old / "ledger_116-167.committed").unlink()
    assert joined(target, 1, {**MISSED, "leastSnapshot": 167, "required": True}, Carried(source)).snapshot == 167
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed", "ledger_43-167.committed"}


def test_without_a_sender_nothing_proves_what_it_has(target: Path) -> None:
    with_snapshots(target)
    report = joined(target, 1, MISSED)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)
    assert (names(target / "gen-1" / "history"), names(target / "gen-1" / "snapshots")) == (set(), set())


def test_a_damaged_file_of_it_is_sent_anew(source: Path, target: Path) -> None:
    put_ledger(target, 0, "damaged/committed-chunk-bits-flipped")
    assert joined(target, 1, MISSED, Carried(source)).snapshot == 167
    assert survey(ledger_directories(target, [1])).last_signed == TxID(2, 167)


def test_files_of_a_connection_that_broke_do_no_harm(source: Path, target: Path) -> None:
    """What proved the snapshot of then comes before the one of now: the same files in another place."""

    def receive(request: HistoryRequest, generation: Path) -> bool:
        for name in ("ledger_43-115.committed", "ledger_116-167.committed"):
            shutil.copy(source / "gen-0" / "ledger" / name, generation / "evidence")
        shutil.copy(source / "gen-0" / "snapshots" / "snapshot_42_45.committed", generation / "snapshots")
        return Carried(source)(request, generation)

    assert joined(target, 0, EMPTY, receive).snapshot == 167
    assert names(target / "gen-0" / "history") == COMMITTED
    assert names(target / "gen-0" / "snapshots") == {"snapshot_167_174.committed"}


def used(volume: Path) -> int:
    """Bytes of all files, each counted once however many names it has."""
    stats = (path.stat() for path in volume.rglob("*") if path.is_file())
    return sum({it.st_ino: it.st_size for it in stats}.values())


class BreaksAt:
    """Ends a connection when a file is about to be sent, as often as it is told; `sent` are the names of the others."""

    def __init__(self, file: str, times: int = 1) -> None:
        self.file, self.times = file, times
        self.sent: list[str] = []

    def __call__(self, _event: str, *, file: str, **_facts: object) -> None:
        if file == self.file and self.times:
            self.times -= 1
            raise ConnectionError("the pod is gone")
        self.sent.append(file)


class SeesNames(Reading):
    """Notes what has the name of a ledger file or of a snapshot before it is whole."""

    def __init__(self, source: Path, target: Path) -> None:
        super().__init__()
        self.source, self.target = source, target
        self.cut_off: set[str] = set()

    def reach(self, offset: int) -> None:
        super().reach(offset)
        whole = {path.name: path.stat().st_size for path in self.source.rglob("*") if path.is_file()}
        there = [path for path in self.target.rglob("*") if path.is_file() and path.name in whole]
        self.cut_off |= {path.name for path in there if path.stat().st_size < whole[path.name]}


def test_no_file_has_its_name_before_it_is_whole(source: Path, target: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The pod may be killed at any time, and the next joiner takes what has such a name for whole."""
    monkeypatch.setattr(durable_files, "PIECE", 1 << 12)
    reading = SeesNames(source / "gen-0", target / "gen-0")
    assert joined(target, 0, EMPTY, Carried(source, reading=reading)).snapshot == 167
    assert reading.cut_off == set()


def test_after_a_connection_broke_only_what_is_lacking_is_sent(source: Path, target: Path) -> None:
    breaks = BreaksAt("ledger_116-167.committed")
    assert joined(target, 0, EMPTY, Carried(source, on_file=breaks, senders=2)).snapshot == 167
    assert breaks.sent.count("ledger_1-42.committed") == 1
    assert names(target / "gen-0" / "history") == COMMITTED


def test_what_is_replaced_counts_as_room(source: Path, target: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    room = used(source) + 4096
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=room - used(target)))
    report = joined(target, 0, EMPTY, Carried(source, on_file=BreaksAt("ledger_168"), senders=2))
    assert (report.error, report.snapshot) == (None, 167)


def test_joiners_that_fail_one_after_the_other_leave_no_more_than_the_first(source: Path, target: Path) -> None:
    taken = []
    for generation in range(3):
        breaks = Carried(source, on_file=BreaksAt("ledger_168"), patience=1)
        assert joined(target, generation, {**EMPTY, "required": True}, breaks).outcome is Outcome.NO_SNAPSHOT
        taken.append(used(target) - used(target / "verified"))
    assert taken[2] - taken[0] < 4096
    last = BreaksAt("none")
    assert joined(target, 3, EMPTY, Carried(source, on_file=last)).snapshot == 167
    assert set(last.sent) == {"snapshot_167_174.committed", "ledger_168"}


def killed(source: Path, target: Path) -> Path:
    """A generation whose joiner was killed while it received: two files of the ledger are whole."""
    joined(target, 0, EMPTY)
    generation = target / "gen-0"
    for name in ("ledger_1-42.committed", "ledger_43-115.committed"):
        shutil.copy(source / "gen-0" / "ledger" / name, generation / "history")
    shutil.copy(source / "gen-0" / "snapshots" / "snapshot_167_174.committed", generation / "snapshots")
    (generation / "evidence").mkdir()
    (generation / "evidence" / "ledger_168").write_bytes(bytes(1000))
    (generation / "history" / "ledger_116-167.committed.part").write_bytes(bytes(1000))
    return generation


def test_what_a_killed_joiner_left_is_gone_but_for_the_ledger(source: Path, target: Path) -> None:
    generation = killed(source, target)
    carried = Carried(source)
    assert (joined(target, 1, EMPTY, carried).snapshot, carried.asked) == (167, HistoryRequest(115, 1))
    assert names(generation) == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(generation / "snapshots") == set()
    assert names(generation / "history") == {"ledger_1-42.committed", "ledger_43-115.committed"}


@pytest.mark.parametrize("why", ["it has written", "its ledger is gone on with", "it recovers"])
def test_nothing_is_removed_that_a_node_needs(source: Path, target: Path, why: str) -> None:
    generation = killed(source, target)
    history: dict[str, Any] = EMPTY
    if why == "it has written":
        (generation / "ledger" / "ledger_168").write_bytes(b"")
    elif why == "it recovers":
        manifest = json.loads((generation / "manifest.json").read_text())
        (generation / "manifest.json").write_text(json.dumps({**manifest, "command": "Recover"}))
    else:
        history = OWN
    before = fingerprints(generation)
    joined(target, 1, history, Carried(source))
    assert fingerprints(generation) == before


def test_a_cut_off_file_of_an_earlier_version_is_received_again(source: Path, target: Path) -> None:
    """Such a one had its name from the beginning."""
    generation = killed(source, target)
    (generation / "history" / "ledger_116-167.committed.part").rename(
        generation / "history" / "ledger_116-167.committed"
    )
    carried = Carried(source)
    assert (joined(target, 1, EMPTY, carried).snapshot, carried.asked) == (167, HistoryRequest(115, 1))


def test_what_a_failed_joiner_received_after_its_own_ledger_is_not_sent_again(source: Path, target: Path) -> None:
    old = with_snapshots(target)
    shutil.rmtree(old / "snapshots")
    (old / "ledger" / "ledger_116-167.committed").unlink()
    (old / "ledger" / "ledger_168").unlink()
    breaks = Carried(source, on_file=BreaksAt("ledger_168"), patience=1)
    failed = joined(target, 1, {**OWN, "required": True}, breaks)
    assert failed.outcome is Outcome.NO_SNAPSHOT
    carried = Carried(source)
    assert (joined(target, 2, OWN, carried).snapshot, carried.asked) == (167, HistoryRequest(167, 1))


@pytest.mark.parametrize("comes_again", [True, False])
def test_the_files_before_its_own_snapshot_stay_when_what_is_received_proves_nothing(
    source: Path, target: Path, comes_again: bool
) -> None:
    (with_snapshots(target) / "snapshots" / "snapshot_167_174.committed").unlink()
    tail = source / "gen-0" / "ledger" / "ledger_168"
    data = bytearray(tail.read_bytes())
    data[len(data) // 2] ^= 1
    tail.write_bytes(data)
    senders = iter([Carried(source), *([Carried(source)] if comes_again else [])])

    def receive(request: HistoryRequest, generation: Path) -> bool:
        return next(senders, from_nobody)(request, generation)

    report = joined(target, 1, {**OWN, "recentSnapshot": 43}, receive)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 42)
    assert names(target / "gen-1" / "history") == {"ledger_1-42.committed"}
    assert survey(ledger_directories(target, [1])).last_signed == TxID(2, 42)


def test_a_file_that_is_closed_while_others_are_sent_comes_all_the_same(source: Path, target: Path) -> None:
    ledger = source / "gen-0" / "ledger"

    def close(_event: str, **_facts: object) -> None:
        if (ledger / "ledger_168").exists():
            (ledger / "ledger_168").rename(ledger / "ledger_168-183.committed")

    carried = Carried(source, on_file=close)
    assert (joined(target, 0, EMPTY, carried).snapshot, carried.failure) == (167, None)


def test_for_a_snapshot_that_cannot_be_read_the_one_before_it_is_sent(source: Path, target: Path) -> None:
    newest = next((source / "gen-0" / "snapshots").glob("snapshot_167_*"))
    newest.unlink()
    newest.symlink_to("/proc/sys/vm/drop_caches")  # a regular file that not even root may read
    assert joined(target, 0, EMPTY, Carried(source, patience=5)).snapshot == 42


def test_for_a_damaged_snapshot_the_one_before_it_is_sent(source: Path, target: Path) -> None:
    newest = source / "gen-0" / "snapshots" / "snapshot_167_174.committed"
    newest.write_bytes(newest.read_bytes()[:-1])
    report = joined(target, 0, {**EMPTY, "required": True}, Carried(source))
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 42)
    assert names(target / "gen-0" / "history") == {"ledger_1-42.committed"}


def test_what_a_joiner_before_had_been_given_is_not_sent_again(source: Path, target: Path) -> None:
    joined(target, 0, EMPTY, Carried(source))
    again = Carried(source)
    assert (joined(target, 1, EMPTY, again).snapshot, again.asked) == (167, HistoryRequest(167, 1))
    assert {path.stat().st_nlink for path in (target / "gen-1" / "history").iterdir()} == {2}


def test_what_has_rotted_of_what_it_had_been_given_is_sent_anew(source: Path, target: Path) -> None:
    """The note on the volume does not know of it: a backup has found it, say, and the plan names no lineage."""
    with_snapshots(target)
    assert joined(target, 1, OWN).snapshot == 167
    lose_a_bit(target / "gen-1" / "history" / "ledger_43-115.committed", SAMPLE)
    carried = Carried(source)
    assert joined(target, 2, EMPTY, carried).snapshot == 167
    assert survey([target / "gen-2" / "history"]).sound
    assert carried.asked == HistoryRequest(42, 1)


def test_what_it_had_been_given_of_another_ledger_is_sent_anew(source: Path, target: Path) -> None:
    given = target / "gen-0" / "history"
    given.mkdir(parents=True)
    shutil.copy(LEDGERS / "divergent" / "n0" / "ledger" / "ledger_1-52.committed", given)
    assert joined(target, 1, EMPTY, Carried(source)).snapshot == 167
    assert names(target / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize(("recent", "snapshot"), [(42, 42), (43, 167)])
def test_an_old_snapshot_of_its_own_is_used_only_if_there_is_no_later_one(
    source: Path, target: Path, recent: int, snapshot: int
) -> None:
    (with_snapshots(target) / "snapshots" / "snapshot_167_174.committed").unlink()
    assert joined(target, 1, {**OWN, "recentSnapshot": recent}, Carried(source)).snapshot == snapshot
    assert joined(target, 2, {**OWN, "recentSnapshot": recent}).snapshot == 42
    assert names(target / "gen-2" / "history") == {"ledger_1-42.committed"}


def test_without_a_sender_it_copies_the_ledger_unless_it_would_be_refused(target: Path, wording) -> None:
    assert joined(target, 0, EMPTY).outcome is Outcome.STAGED
    refused = joined(target, 1, {**EMPTY, "required": True, "leastSnapshot": 167})
    assert refused.outcome is Outcome.NO_SNAPSHOT
    assert "167" in refused.error
    assert refused.error == wording


def test_a_source_without_a_snapshot_that_fits_says_so_at_once(source: Path, target: Path) -> None:
    carried = Carried(source)
    report = joined(target, 0, {**EMPTY, "leastSnapshot": 168}, carried)
    assert (report.snapshot, carried.failure) == (None, None)


def test_what_does_not_prove_itself_is_removed(tmp_path: Path) -> None:
    source, target = tmp_path / "source", tmp_path / "target"
    with_snapshots(source)
    target.mkdir()
    damaged = source / "gen-0" / "ledger" / "ledger_43-115.committed"
    data = bytearray(damaged.read_bytes())
    data[len(data) // 2] ^= 1
    damaged.write_bytes(data)
    assert joined(target, 0, EMPTY, Carried(source)).snapshot is None
    assert (names(target / "gen-0" / "history"), names(target / "gen-0" / "snapshots")) == (set(), set())


def test_the_ledger_of_another_service_is_not_taken(source: Path, target: Path) -> None:
    assert joined(target, 0, {"joins": "ab" * 32}, Carried(source)).snapshot is None


def test_whoever_does_not_know_the_token_gets_nothing_and_gives_nothing(source: Path, target: Path) -> None:
    carried = Carried(source, known="another", patience=0.5)
    assert joined(target, 0, EMPTY, carried).snapshot is None
    assert isinstance(carried.failure, TransferFailed)


def test_a_disk_without_room_for_it_is_told_before_it_is_full(
    source: Path, target: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=1000))
    report = joined(target, 0, EMPTY, Carried(source))
    assert report.outcome is Outcome.NO_ROOM
    assert "1,000" in report.error
    assert (report.missing_bytes or 0) > 0
    assert names(target / "gen-0" / "history") == set()


def test_whoever_says_what_is_no_answer_is_sent_away(target: Path) -> None:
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
    report = joined(target, 0, EMPTY, receiver.receive)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)


def test_the_token_is_not_kept(target: Path) -> None:
    joined(target, 0, {**EMPTY, "token": "secret"})
    assert "secret" not in (target / "gen-0" / "manifest.json").read_text()
    assert json.loads((target / "gen-0" / "manifest.json").read_text())["command"] == "Join"
