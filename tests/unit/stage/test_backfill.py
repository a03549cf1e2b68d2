"""A joiner that starts from a snapshot alone, and what is put on its volume afterwards; transfers are real ones."""

from __future__ import annotations

import errno
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.layout import INCOMING
from ccf_operator.contract.stage_plan import StagePlan, dump_plan
from ccf_operator.contract.stage_report import ExitCode, Outcome, parse_report
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.backfill import NotFilled, backfill
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.joining import HistoryRequest, Part, Receive
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from members import generate_member
from unit.stage.transfers import Carried, from_nobody
from unit.stage.volumes import COMMITTED, LEDGERS, fingerprints, names, plan, put_ledger, silent, with_snapshots

INTACT = survey([LEDGERS / "damaged" / "intact" / "ledger"])


def joiner(certificate: str | None = INTACT.service_certificate, joins: str | None = INTACT.service_key) -> StagePlan:
    history = {"leastSnapshot": 1, "joins": joins, "backfill": True}
    return plan(0, "Join", serviceCertificate=certificate, history=history)


def started(directory: Path) -> tuple[Path, Path]:
    """The volume of a node that has the whole ledger, and that of one which has started from its snapshot at 167."""
    source, target = directory / "source", directory / "target"
    with_snapshots(source)
    target.mkdir()
    assert stage(target, joiner(), silent, receive=Carried(source)).snapshot == 167
    shutil.copy(source / "gen-0" / "ledger" / "ledger_168", target / "gen-0" / "ledger")
    return source, target


def fill(volume: Path, receive: Receive, of: StagePlan | None = None) -> None:
    backfill(volume, volume, of or joiner(), silent, Reading(), receive)


def test_a_joiner_starts_with_a_snapshot_alone_and_its_volume_is_whole_afterwards(tmp_path: Path) -> None:
    source, target = started(tmp_path)
    assert names(target / "gen-0") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-0" / "history") == set()
    assert not survey(ledger_directories(target, [0])).sound

    fill(target, Carried(source))
    assert names(target / "gen-0" / "history") == COMMITTED
    found = survey(ledger_directories(target, [0]))
    assert (found.sound, found.last_signed) == (True, INTACT.last_signed)


def test_a_snapshot_that_the_service_has_not_signed_is_taken_only_with_the_ledger_that_proves_it(
    tmp_path: Path,
) -> None:
    with_snapshots(tmp_path / "source")
    (target := tmp_path / "target").mkdir()
    another = generate_member("another").certificate_pem
    assert stage(target, joiner(another), silent, receive=Carried(tmp_path / "source")).snapshot == 167
    assert names(target / "gen-0" / "history") == COMMITTED

    before = fingerprints(target)
    fill(target, from_nobody)
    assert fingerprints(target) == before


def test_a_damaged_snapshot_is_not_started_from(tmp_path: Path) -> None:
    newest = with_snapshots(tmp_path / "source") / "snapshots" / "snapshot_167_174.committed"
    content = bytearray(newest.read_bytes())
    content[100] ^= 1
    newest.write_bytes(content)
    (target := tmp_path / "target").mkdir()
    assert stage(target, joiner(), silent, receive=Carried(tmp_path / "source")).snapshot == 42


def test_no_node_starts_on_a_volume_that_has_room_for_the_snapshot_and_not_for_the_rest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = with_snapshots(tmp_path / "source") / "snapshots" / "snapshot_167_174.committed"
    (target := tmp_path / "target").mkdir()
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=snapshot.stat().st_size + 1000))
    assert stage(target, joiner(), silent, receive=Carried(tmp_path / "source")).outcome is Outcome.NO_ROOM


def test_a_node_that_copies_the_ledger_itself_needs_nothing(tmp_path: Path) -> None:
    assert stage(tmp_path, joiner(), silent).snapshot is None
    fill(tmp_path, from_nobody)


@pytest.mark.parametrize(
    "fixture", ["committed-chunk-bits-flipped", "committed-chunk-truncated", "middle-chunk-missing", "no-tail"]
)
def test_what_does_not_prove_the_snapshot_never_gets_where_the_node_reads(tmp_path: Path, fixture: str) -> None:
    source, target = started(tmp_path)
    put_ledger(tmp_path / "damaged", 0, f"damaged/{fixture}")
    with pytest.raises(NotFilled):
        fill(target, Carried(tmp_path / "damaged"))
    assert names(target / "gen-0" / "history") <= {INCOMING}

    fill(target, Carried(source))
    assert names(target / "gen-0" / "history") == COMMITTED


def test_the_ledger_of_another_service_than_the_one_joined_is_refused(tmp_path: Path, wording) -> None:
    source, target = started(tmp_path)
    with pytest.raises(NotFilled) as refused:
        fill(target, Carried(source), joiner(joins="ab" * 32))
    assert str(refused.value) == wording


@pytest.mark.parametrize(
    ("received", "moved", "after"),
    [(1, 0, 42), (3, 0, 167), (2, 1, 115), (1, 2, 42)],
    ids=["while it received", "before it moved", "when it had moved one", "two"],
)
def test_one_that_was_interrupted_is_gone_on_with(tmp_path: Path, received: int, moved: int, after: int) -> None:
    source, target = started(tmp_path)
    history = target / "gen-0" / "history"
    (history / INCOMING / "history").mkdir(parents=True)
    chunks = [source / "gen-0" / "ledger" / f"ledger_{it}.committed" for it in ("1-42", "43-115", "116-167")]
    for chunk in chunks[:received]:
        shutil.copy(chunk, history / INCOMING / "history")
    for chunk in chunks[3 - moved :]:
        shutil.copy(chunk, history)
    carried = Carried(source)
    fill(target, carried)
    assert carried.asked == HistoryRequest(after, 167, part=Part.CHUNKS, evidence=174)
    assert names(history) == COMMITTED


def test_a_volume_without_its_snapshot_does_not_pass_for_whole(tmp_path: Path, wording) -> None:
    source, target = started(tmp_path)
    (target / "gen-0" / "snapshots" / "snapshot_167_174.committed").unlink()
    with pytest.raises(NotFilled) as refused:
        fill(target, Carried(source))
    assert str(refused.value) == wording


def test_the_next_joiner_on_the_volume_takes_over_what_a_backfill_has_received(tmp_path: Path) -> None:
    source, target = started(tmp_path)
    (received := target / "gen-0" / "history" / INCOMING / "history").mkdir(parents=True)
    shutil.copy(source / "gen-0" / "ledger" / "ledger_1-42.committed", received)
    carried, history = Carried(source), {"leastSnapshot": 1, "joins": INTACT.service_key}
    assert stage(target, plan(1, "Join", history=history), silent, receive=carried).snapshot == 167
    assert carried.asked == HistoryRequest(42, 1)
    assert (names(target / "gen-0" / "history"), names(target / "gen-1" / "history")) == (set(), COMMITTED)


def test_the_command_tells_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_arguments: object, **_options: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    source, target = started(tmp_path)
    (planned := tmp_path / "plan").write_text(dump_plan(joiner()))
    given = {"plan": planned, "volume": target, "writable": target, "termination-log": tmp_path / "log"}
    with monkeypatch.context() as disk:
        disk.setattr(Path, "mkdir", full)
        code = main(["backfill", "--progress=127.0.0.1:0", *(f"--{key}={value}" for key, value in given.items())])
    told = parse_report((tmp_path / "log").read_text())
    assert (code, told and told.outcome) == (ExitCode.NO_ROOM, Outcome.NO_ROOM)
    fill(target, Carried(source))
    assert names(target / "gen-0" / "history") == COMMITTED
