"""A joiner starts from a snapshot, and a backfill copies the earlier ledger later. The transfers are real."""

import errno
import shutil
from dataclasses import replace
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
from support.consortium.members import generate_member
from support.ledgers.transfers import VolumeTransfer, no_transfer
from support.ledgers.volumes import COMMITTED, LEDGERS, fingerprints, names, plan, put_ledger, silent, with_snapshots

pytestmark = pytest.mark.linux

INTACT = survey([LEDGERS / "damaged" / "intact" / "ledger"])


def joiner_plan(
    certificate: str | None = INTACT.service_certificate, joins: str | None = INTACT.service_key
) -> StagePlan:
    history = {"leastSnapshot": 1, "joins": joins, "backfill": True}
    return plan(0, "Join", serviceCertificate=certificate, history=history)


def start_from_snapshot(directory: Path) -> tuple[Path, Path]:
    """Return a volume with the complete ledger, and a volume whose node started from the snapshot at 167."""
    source, target = directory / "source", directory / "target"
    with_snapshots(source)
    target.mkdir()
    assert stage(target, joiner_plan(), silent, receive=VolumeTransfer(source)).snapshot == 167
    shutil.copy(source / "gen-0" / "ledger" / "ledger_168", target / "gen-0" / "ledger")
    return source, target


def run_backfill(volume: Path, receive: Receive, of: StagePlan | None = None) -> None:
    backfill(volume, volume, of or joiner_plan(), silent, Reading(), receive)


def test_joiner_starts_from_a_snapshot_and_the_backfill_completes_its_ledger(tmp_path: Path) -> None:
    source, target = start_from_snapshot(tmp_path)
    assert names(target / "gen-0") == {"manifest.json", "ledger", "snapshots", "history"}
    assert names(target / "gen-0" / "history") == set()
    assert not survey(ledger_directories(target, [0])).sound

    run_backfill(target, VolumeTransfer(source))
    assert names(target / "gen-0" / "history") == COMMITTED
    found = survey(ledger_directories(target, [0]))
    assert (found.sound, found.last_signed) == (True, INTACT.last_signed)


def test_snapshot_not_signed_by_the_service_is_accepted_only_with_the_ledger_that_proves_it(
    tmp_path: Path,
) -> None:
    with_snapshots(tmp_path / "source")
    (target := tmp_path / "target").mkdir()
    another = generate_member("another").certificate_pem
    assert stage(target, joiner_plan(another), silent, receive=VolumeTransfer(tmp_path / "source")).snapshot == 167
    assert names(target / "gen-0" / "history") == COMMITTED

    before = fingerprints(target)
    run_backfill(target, no_transfer)
    assert fingerprints(target) == before


def test_joiner_skips_a_damaged_snapshot(tmp_path: Path) -> None:
    newest = with_snapshots(tmp_path / "source") / "snapshots" / "snapshot_167_174.committed"
    content = bytearray(newest.read_bytes())
    content[100] ^= 1
    newest.write_bytes(content)
    (target := tmp_path / "target").mkdir()
    assert stage(target, joiner_plan(), silent, receive=VolumeTransfer(tmp_path / "source")).snapshot == 42


def test_staging_fails_when_the_snapshot_fits_on_the_volume_but_the_ledger_does_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = with_snapshots(tmp_path / "source") / "snapshots" / "snapshot_167_174.committed"
    (target := tmp_path / "target").mkdir()
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=snapshot.stat().st_size + 1000))
    assert stage(target, joiner_plan(), silent, receive=VolumeTransfer(tmp_path / "source")).outcome is Outcome.NO_ROOM


def test_backfill_needs_no_sender_when_the_node_started_without_a_snapshot(tmp_path: Path) -> None:
    assert stage(tmp_path, joiner_plan(), silent).snapshot is None
    run_backfill(tmp_path, no_transfer)


@pytest.mark.parametrize(
    "fixture", ["committed-chunk-bits-flipped", "committed-chunk-truncated", "middle-chunk-missing", "no-tail"]
)
def test_files_that_do_not_prove_the_snapshot_are_not_moved_into_the_history(tmp_path: Path, fixture: str) -> None:
    source, target = start_from_snapshot(tmp_path)
    put_ledger(tmp_path / "damaged", 0, f"damaged/{fixture}")
    with pytest.raises(NotFilled):
        run_backfill(target, VolumeTransfer(tmp_path / "damaged"))
    assert names(target / "gen-0" / "history") <= {INCOMING}

    run_backfill(target, VolumeTransfer(source))
    assert names(target / "gen-0" / "history") == COMMITTED


def test_backfill_rejects_the_ledger_of_another_service(tmp_path: Path, wording) -> None:
    source, target = start_from_snapshot(tmp_path)
    with pytest.raises(NotFilled) as refused:
        run_backfill(target, VolumeTransfer(source), joiner_plan(joins="ab" * 32))
    assert str(refused.value) == wording


@pytest.mark.parametrize(
    ("received", "moved", "after"),
    [(1, 0, 42), (3, 0, 167), (2, 1, 115), (1, 2, 42)],
    ids=["while it received", "before it moved", "when it had moved one", "two"],
)
def test_interrupted_backfill_resumes_after_the_files_that_it_received(
    tmp_path: Path, received: int, moved: int, after: int
) -> None:
    source, target = start_from_snapshot(tmp_path)
    history = target / "gen-0" / "history"
    (history / INCOMING / "history").mkdir(parents=True)
    chunks = [source / "gen-0" / "ledger" / f"ledger_{it}.committed" for it in ("1-42", "43-115", "116-167")]
    for chunk in chunks[:received]:
        shutil.copy(chunk, history / INCOMING / "history")
    for chunk in chunks[3 - moved :]:
        shutil.copy(chunk, history)
    carried = VolumeTransfer(source)
    run_backfill(target, carried)
    assert carried.asked == HistoryRequest(after, 167, part=Part.CHUNKS, evidence=174)
    assert names(history) == COMMITTED


def test_backfill_succeeds_after_the_node_has_deleted_the_snapshot_that_it_started_from(tmp_path: Path) -> None:
    source, target = start_from_snapshot(tmp_path)
    (target / "gen-0" / "snapshots" / "snapshot_167_174.committed").unlink()
    (target / "gen-0" / "snapshots" / "snapshot_900_905.committed").write_bytes(b"newer")
    run_backfill(target, VolumeTransfer(source))
    assert names(target / "gen-0" / "history") == COMMITTED


def test_backfill_fails_when_the_snapshot_is_missing(tmp_path: Path, wording) -> None:
    source, target = start_from_snapshot(tmp_path)
    shutil.rmtree(target / "gen-0" / "snapshots")
    with pytest.raises(NotFilled) as refused:
        run_backfill(target, VolumeTransfer(source))
    assert str(refused.value) == wording


def test_next_joiner_reuses_the_files_that_a_backfill_received(tmp_path: Path) -> None:
    source, target = start_from_snapshot(tmp_path)
    (received := target / "gen-0" / "history" / INCOMING / "history").mkdir(parents=True)
    shutil.copy(source / "gen-0" / "ledger" / "ledger_1-42.committed", received)
    carried, history = VolumeTransfer(source), {"leastSnapshot": 1, "joins": INTACT.service_key}
    assert stage(target, plan(1, "Join", history=history), silent, receive=carried).snapshot == 167
    assert carried.asked == HistoryRequest(42, 1)
    assert (names(target / "gen-0" / "history"), names(target / "gen-1" / "history")) == (set(), COMMITTED)


def test_backfill_command_reports_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_arguments: object, **_options: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    source, target = start_from_snapshot(tmp_path)
    (planned := tmp_path / "plan").write_text(dump_plan(joiner_plan()))
    given = {"plan": planned, "volume": target, "writable": target, "termination-log": tmp_path / "log"}
    with monkeypatch.context() as disk:
        disk.setattr(Path, "mkdir", full)
        code = main(["backfill", "--progress=127.0.0.1:0", *(f"--{key}={value}" for key, value in given.items())])
    told = parse_report((tmp_path / "log").read_text())
    assert (code, told and told.outcome) == (ExitCode.NO_ROOM, Outcome.NO_ROOM)
    run_backfill(target, VolumeTransfer(source))
    assert names(target / "gen-0" / "history") == COMMITTED


def test_signed_snapshot_below_the_minimum_seqno_is_refused(tmp_path: Path) -> None:
    with_snapshots(source := tmp_path / "source")
    (target := tmp_path / "target").mkdir()

    def ignore_minimum(request: HistoryRequest, generation: Path) -> bool:
        return request.part is Part.SNAPSHOT and VolumeTransfer(source)(replace(request, least=1), generation)

    history = {"leastSnapshot": 168, "joins": INTACT.service_key, "backfill": True}
    joiner = plan(0, "Join", serviceCertificate=INTACT.service_certificate, history=history)
    assert stage(target, joiner, silent, receive=ignore_minimum).snapshot is None
    assert names(target / "gen-0" / "snapshots") == set()


def test_first_file_enters_the_history_after_the_others_are_synced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source, target = start_from_snapshot(tmp_path)
    synced: list[set[str]] = []
    monkeypatch.setattr("ccf_operator.stage.backfill.sync_directory", lambda it: synced.append(names(it) - {INCOMING}))
    run_backfill(target, VolumeTransfer(source))
    assert synced == [COMMITTED - {"ledger_1-42.committed"}, COMMITTED]


def test_backfill_ends_at_the_oldest_snapshot_of_the_node(tmp_path: Path) -> None:
    source, target = start_from_snapshot(tmp_path)
    (target / "gen-0" / "snapshots" / "snapshot_900_905.committed").write_bytes(b"")
    run_backfill(target, VolumeTransfer(source))
    assert names(target / "gen-0" / "history") == COMMITTED
