import json
import os
import shutil
import stat
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import (
    DiskSpaceReport,
    Outcome,
    Reservation,
    parse_report,
    termination_message,
)
from ccf_operator.model.txid import TxID
from ccf_operator.stage.room import WRITTEN_BY_CCF
from ccf_operator.stage.staging import stage
from ccf_operator.stage.surveying import report_survey
from support.ledgers.volumes import COMMITTED, fingerprints, plan, put_ledger, silent, with_snapshots

TAILS = ["damaged/intact", "damaged/tail-truncated", "damaged/committed-chunk-bits-flipped", "divergent/n1"]


@pytest.mark.parametrize("command", ["Start", "Join"])
def test_a_fresh_volume_gets_an_empty_generation(tmp_path: Path, command: str) -> None:
    (tmp_path / "lost+found").mkdir()
    report = stage(tmp_path, plan(0, command), silent)
    assert (report.outcome, report.survey) == (Outcome.STAGED, None)
    assert fingerprints(tmp_path / "gen-0").keys() == {"manifest.json", "ledger", "snapshots"}


def test_the_manifest_keeps_the_whole_plan(tmp_path: Path) -> None:
    asked = plan(0, "Join", serviceCertificate="PEM", recoveryCount=2, configuration=["ab"])
    stage(tmp_path, asked, silent)
    manifest = json.loads((tmp_path / "gen-0" / "manifest.json").read_text())
    assert manifest.pop("claimedAt")
    assert manifest == asked.recorded


def test_staged_files_are_accessible_only_to_their_owner(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    stage(tmp_path, plan(1), silent)
    new = tmp_path / "gen-1"
    for path in [new, *new.rglob("*")]:
        assert stat.S_IMODE(path.stat().st_mode) == (0o700 if path.is_dir() else 0o600), path


@pytest.mark.parametrize("fixture", TAILS)
def test_candidate_gets_a_copy_of_the_tail_and_the_old_generation_is_unchanged(tmp_path: Path, fixture: str) -> None:
    old = put_ledger(tmp_path, 0, fixture)
    (old / "ledger" / "ledger_9.ignored").write_bytes(b"set aside")
    before = fingerprints(old)
    report = stage(tmp_path, plan(1), silent)
    assert report.outcome is Outcome.STAGED
    assert fingerprints(old) == before
    tail = {file.name: file.read_bytes() for file in (old / "ledger").glob("ledger_*") if not file.suffix}
    if fixture == "damaged/tail-truncated":
        tail["ledger_168"] = tail["ledger_168"][:14862]  # The copy has only the whole entries.
    assert {file.name: file.read_bytes() for file in (tmp_path / "gen-1" / "ledger").iterdir()} == tail
    assert report.survey == report_survey(survey([old / "ledger"]))


def test_candidate_without_enough_disk_space_reports_the_missing_bytes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The check runs before the generation is claimed, because a full disk cannot store even the claim."""
    tail = put_ledger(tmp_path, 0, "damaged/intact") / "ledger" / "ledger_168"
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(total=1 << 30, free=1000))
    report = stage(tmp_path, plan(1), silent)
    assert report.outcome is Outcome.NO_ROOM
    assert report.missing_bytes == tail.stat().st_size + WRITTEN_BY_CCF - 1000
    assert json.loads(termination_message(report))["missingBytes"] == report.missing_bytes
    assert not (tmp_path / "gen-1").exists()


@pytest.mark.parametrize(
    ("history", "spared"),
    [
        pytest.param(None, False, id="it copies from the first entry"),
        pytest.param({"leastSnapshot": 168, "lineage": [0]}, False, id="it finds no snapshot"),
        pytest.param({"leastSnapshot": 1, "lineage": [0]}, True, id="it has all before a snapshot"),
    ],
)
def test_joiner_needs_disk_space_for_the_missing_part_of_the_ledger(
    tmp_path: Path, history: dict[str, Any] | None, spared: bool
) -> None:
    ledger = with_snapshots(tmp_path) / "ledger"
    held = sum((ledger / name).stat().st_size for name in COMMITTED) if spared else 0
    given: dict[str, Any] = (
        {"history": {**history, "service": survey([ledger]).service_key}} if history is not None else {}
    )
    needed = 10**9 - held + WRITTEN_BY_CCF

    def staged(generation: int, free: int) -> tuple[Outcome, int | None, DiskSpaceReport | None]:
        with pytest.MonkeyPatch.context() as disk:
            disk.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(total=1 << 31, free=free))
            report = stage(tmp_path, plan(generation, "Join", leastLedgerBytes=10**9, **given), silent)
        return report.outcome, report.missing_bytes, report.room

    assert staged(1, needed - 7) == (Outcome.NO_ROOM, 7, None)
    assert staged(2, needed) == (Outcome.STAGED, None, DiskSpaceReport(needed, held))


def test_candidate_reports_its_free_space_and_ledger_size(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ledger = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(total=1 << 30, free=10**8))
    told = parse_report(termination_message(stage(tmp_path, plan(1), silent)))
    assert told is not None
    assert told.room == DiskSpaceReport(10**8, sum(path.stat().st_size for path in ledger.iterdir()))


def test_volume_without_usage_statistics_is_accepted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(total=0, free=0))
    assert stage(tmp_path, plan(1), silent).outcome is Outcome.STAGED
    assert stage(tmp_path, plan(2, "Join", leastLedgerBytes=10**9), silent).outcome is Outcome.STAGED


def test_full_report_is_stored_in_the_generation(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/tail-truncated")
    report = stage(tmp_path, plan(1), silent)
    assert json.loads((tmp_path / "gen-1" / "survey.json").read_text()) == report.to_json()
    assert report.survey is not None
    assert report.survey.last_signed == TxID(2, 167)


def test_staged_generation_does_not_change_the_survey_result(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "lagging/n0")
    stage(tmp_path, plan(1), silent)
    ledgers = [tmp_path / f"gen-{n}" / "ledger" for n in (0, 1)]
    assert survey(ledgers) == survey(ledgers[:1])


def test_recovery_suffix_is_removed_from_copied_files(tmp_path: Path) -> None:
    old = put_ledger(tmp_path, 0, "damaged/intact")
    (old / "ledger" / "ledger_116-167.committed").rename(old / "ledger" / "ledger_116-167.committed.recovery")
    (old / "ledger" / "ledger_168").rename(old / "ledger" / "ledger_168.recovery")
    report = stage(tmp_path, plan(1), silent)
    assert report.copied == ("ledger_116-167.committed", "ledger_168")
    assert fingerprints(tmp_path / "gen-1" / "ledger").keys() == set(report.copied)
    assert report.survey is not None
    assert (report.survey.last_signed, report.survey.sound) == (TxID(2, 183), True)


def test_tail_is_copied_only_from_the_newest_generation_of_the_lineage(tmp_path: Path) -> None:
    first = put_ledger(tmp_path, 0, "damaged/intact")
    winner = put_ledger(tmp_path, 2, "damaged/intact")
    for committed in (winner / "ledger").glob("*.committed"):
        committed.unlink()
    loser = put_ledger(tmp_path, 1, "divergent/n0")
    (first / "ledger" / "ledger_168").write_bytes(b"an older tail, cut short in place")
    before = {path.name: fingerprints(path) for path in (first, winner, loser)}
    report = stage(tmp_path, plan(3, lineage=[0, 2]), silent)
    assert report.survey is not None
    assert (report.survey.last_signed, report.survey.sound, report.survey.problems) == (TxID(2, 183), True, ())
    new = tmp_path / "gen-3" / "ledger" / "ledger_168"
    assert new.read_bytes() == (winner / "ledger" / "ledger_168").read_bytes()
    assert {path.name: fingerprints(path) for path in (first, winner, loser)} == before


def test_stale_uncommitted_file_is_reported_and_not_copied(tmp_path: Path, wording) -> None:
    old = put_ledger(tmp_path, 0, "damaged/intact")
    (old / "ledger" / "ledger_43").write_bytes(bytes(8))
    report = stage(tmp_path, plan(1), silent)
    assert report.copied == ("ledger_168",)
    assert report.survey is not None
    assert "ledger_43" in report.survey.problems[0]
    assert report.survey.problems[0] == wording


def test_generation_already_claimed_by_the_same_node_is_refused_and_unchanged(tmp_path: Path, wording) -> None:
    """This happens when the kubelet restarts the pod."""
    put_ledger(tmp_path, 0, "damaged/intact")
    stage(tmp_path, plan(1, plannedAt="2026-01-01T00:00:00Z"), silent)
    before = fingerprints(tmp_path)
    report = stage(tmp_path, plan(1, plannedAt="2026-01-01T00:00:00Z"), silent)
    assert report.outcome is Outcome.CLAIMED
    assert "bank-abcde-1" in report.error
    assert report.error == wording
    assert fingerprints(tmp_path) == before


@pytest.mark.parametrize(
    ("claimed", "planned"),
    [
        ({"generation": 1}, {"generation": 1, "node": "bank-abcde-9"}),
        ({"generation": 1, "plannedAt": "later"}, {"generation": 1, "plannedAt": "before"}),
        ({"generation": 3}, {"generation": 1}),
        ({"generation": 3, "command": "Join"}, {"generation": 1, "command": "Join"}),
        ({"generation": 103}, {"generation": 1}),
    ],
    ids=["by another node", "by another node of its name", "above", "above, by a joiner", "far above"],
)
def test_a_plan_that_is_older_than_the_volume_is_refused(
    tmp_path: Path, claimed: dict[str, Any], planned: dict[str, Any]
) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    assert stage(tmp_path, plan(**{"recoveryCount": 4, **claimed}), silent).outcome is Outcome.STAGED
    before = fingerprints(tmp_path)
    report = stage(tmp_path, plan(**planned), silent)
    assert report.outcome is Outcome.OUTDATED
    number = claimed["generation"]
    assert report.reservations[0] == Reservation(
        number, f"bank-abcde-{number}", claimed.get("command", "Recover"), recovery_count=4
    )
    assert f"gen-{number}" in report.error
    assert f"bank-abcde-{number}" in report.error
    assert fingerprints(tmp_path) == before


def test_skipped_generation_numbers_and_empty_directories_do_not_make_a_plan_outdated(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    (tmp_path / "gen-200").mkdir()
    assert stage(tmp_path, plan(101), silent).outcome is Outcome.STAGED


def test_report_lists_only_the_newest_eight_later_claims(tmp_path: Path) -> None:
    for number in range(1, 13):
        put_ledger(tmp_path, number, "damaged/intact")
    report = stage(tmp_path, plan(0, "Start"), silent)
    assert [it.generation for it in report.reservations] == [12, 11, 10, 9, 8, 7, 6, 5]


def test_a_generation_with_content_and_no_manifest_is_refused(tmp_path: Path) -> None:
    (tmp_path / "gen-0" / "ledger").mkdir(parents=True)
    report = stage(tmp_path, plan(0, "Start"), silent)
    assert report.outcome is Outcome.CLAIMED
    assert fingerprints(tmp_path).keys() == {"gen-0", "gen-0/ledger"}


@pytest.mark.parametrize("kind", ["file", "link"])
def test_generation_that_is_not_a_directory_is_refused(tmp_path: Path, kind: str) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    if kind == "file":
        (tmp_path / "gen-0").write_text("")
    else:
        (tmp_path / "gen-0").symlink_to(elsewhere)
    assert stage(tmp_path, plan(0, "Start"), silent).outcome is Outcome.CLAIMED
    assert not any(elsewhere.iterdir())


def test_missing_generation_of_the_lineage_is_reported(tmp_path: Path) -> None:
    put_ledger(tmp_path, 1, "damaged/intact")
    report = stage(tmp_path, plan(2, lineage=[0, 1]), silent)
    assert report.outcome is Outcome.MISSING
    assert "gen-0/ledger" in str(report.error)


def test_wiped_ledger_is_reported_as_empty(tmp_path: Path) -> None:
    old = put_ledger(tmp_path, 0, "damaged/intact")
    shutil.rmtree(old / "ledger")
    (old / "ledger" / "lost+found").mkdir(parents=True)
    report = stage(tmp_path, plan(1), silent)
    assert (report.outcome, report.survey) == (Outcome.EMPTY, None)


def test_volume_of_another_network_is_reported_as_a_problem(tmp_path: Path, wording) -> None:
    put_ledger(tmp_path, 0, "damaged/intact", uid="another")
    report = stage(tmp_path, plan(1), silent)
    assert report.survey is not None
    [problem] = report.survey.problems
    assert "gen-0" in problem
    assert "another" in problem
    assert problem == wording


def test_staging_fails_when_the_volume_directory_is_missing(tmp_path: Path) -> None:
    report = stage(tmp_path / "absent", plan(0, "Start"), silent)
    assert report.outcome is Outcome.FAILED
    assert "FileNotFoundError" in str(report.error)


class Killed(BaseException):
    """The process dies here."""


@pytest.mark.parametrize("crash", range(40))
def test_rerun_after_a_crash_at_any_write_preserves_old_and_claimed_generations(
    tmp_path: Path, crash: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = put_ledger(tmp_path, 0, "damaged/intact")
    before = fingerprints(old)
    calls = 0

    def dying(real: Any) -> Any:
        def call(*arguments: Any, **named: Any) -> Any:
            nonlocal calls
            calls += 1
            if calls > crash:
                raise Killed
            return real(*arguments, **named)

        return call

    with monkeypatch.context() as dead:
        for name in ("open", "write", "fsync"):
            dead.setattr(os, name, dying(getattr(os, name)))
        try:
            stage(tmp_path, plan(1), silent)
            finished = True
        except Killed:
            finished = False
    after_crash = fingerprints(tmp_path)
    claimed = (tmp_path / "gen-1" / "manifest.json").exists()

    report = stage(tmp_path, plan(1), silent)

    assert fingerprints(old) == before
    if claimed:
        assert report.outcome is Outcome.CLAIMED
        assert fingerprints(tmp_path) == after_crash
    else:
        assert not finished
        assert report.outcome is Outcome.STAGED


@pytest.mark.linux
def test_claim_is_synced_before_any_other_file_is_created(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    synced: list[str] = []
    real_open, real_fsync = os.open, os.fsync

    def fsync(descriptor: int) -> None:
        path = Path(os.readlink(f"/proc/self/fd/{descriptor}"))
        synced.append(str(path.relative_to(tmp_path)))
        real_fsync(descriptor)

    def opening(path: Path, flags: int, mode: int = 0o777) -> int:
        if flags & os.O_CREAT and Path(path).name != "manifest.json":
            assert {"gen-1/manifest.json", "gen-1", "."} <= set(synced), path
        return real_open(path, flags, mode)

    monkeypatch.setattr(os, "fsync", fsync)
    monkeypatch.setattr(os, "open", opening)
    assert stage(tmp_path, plan(1), silent).outcome is Outcome.STAGED
    new = {str(path.relative_to(tmp_path)) for path in (tmp_path / "gen-1").rglob("*")}
    assert new <= set(synced)
