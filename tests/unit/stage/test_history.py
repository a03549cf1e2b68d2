"""A candidate shortens its replay by starting from a snapshot of the service that it recovers."""

import errno
import json
import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.snapshots import complete_snapshots, is_proven
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome, Report
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.staging import stage
from simulator.kv import Store
from simulator.ledger_format import SINGLETON_KEY
from simulator.snapshots import SNAPSHOT_EVIDENCE
from support.backups.copies import written_on
from support.ledgers.volumes import COMMITTED, LEDGERS, names, plan, silent, with_snapshots
from support.ledgers.written_service import WrittenService
from unit.ccf.two_generations import Volume


def stage_candidate(volume: Path, generation: int = 1, lineage: tuple[int, ...] = (0,), **history: Any) -> Report:
    return stage(volume, plan(generation, lineage=lineage, history=history), silent)


def test_a_candidate_starts_from_the_newest_snapshot_and_has_all_files_before_it(tmp_path: Path) -> None:
    with_snapshots(tmp_path)
    report = stage_candidate(tmp_path, leastSnapshot=1)
    assert report.snapshot == 167
    assert names(tmp_path / "gen-1" / "snapshots") == {"snapshot_167_174.committed"}
    assert names(tmp_path / "gen-1" / "history") == COMMITTED


@pytest.mark.parametrize("history", [{}, {"leastSnapshot": None}, {"leastSnapshot": 168}])
def test_no_snapshot_is_used_when_snapshots_are_disabled_or_too_old(tmp_path: Path, history: dict[str, Any]) -> None:
    with_snapshots(tmp_path)
    assert stage_candidate(tmp_path, **history).snapshot is None
    assert names(tmp_path / "gen-1" / "snapshots") == set()
    assert names(tmp_path / "gen-1" / "history") == COMMITTED


def test_candidate_that_ignores_json_receipts_gets_the_whole_compared_ledger(tmp_path: Path) -> None:
    with_snapshots(tmp_path)
    report = stage_candidate(tmp_path, leastSnapshot=1, compareMs=0, coseOnly=True)
    assert (report.outcome, report.snapshot, report.survey.deferrable) == (Outcome.STAGED, None, False)
    assert names(tmp_path / "gen-1" / "snapshots") == set()
    assert names(tmp_path / "gen-1" / "history") == COMMITTED


def test_previous_snapshot_is_used_when_the_newest_is_damaged(tmp_path: Path) -> None:
    old = with_snapshots(tmp_path)
    newest = old / "snapshots" / "snapshot_167_174.committed"
    newest.write_bytes(newest.read_bytes()[:-1])
    assert stage_candidate(tmp_path, leastSnapshot=1).snapshot == 42


def test_snapshot_of_an_incomplete_ledger_is_not_used(tmp_path: Path) -> None:
    old = with_snapshots(tmp_path)
    (old / "ledger" / "ledger_43-115.committed").unlink()
    assert stage_candidate(tmp_path, leastSnapshot=1).snapshot is None


def test_snapshot_beyond_the_end_of_the_ledger_is_not_used(tmp_path: Path) -> None:
    """A node that started from it would be trusted, count in the quorum, and never replicate (CCF facts §14.3)."""
    old = with_snapshots(tmp_path)
    for name in ("ledger_116-167.committed", "ledger_168"):
        (old / "ledger" / name).unlink()
    assert stage_candidate(tmp_path, leastSnapshot=1).snapshot == 42


@pytest.mark.parametrize("missing", ["ledger_1-42.committed", "ledger_43-115.committed", "ledger_116-167.committed"])
def test_missing_ledger_file_is_detected_before_and_after_a_snapshot(tmp_path: Path, missing: str) -> None:
    """CCF would recover only the entries before the gap, and report no error (CCF facts §14.1)."""
    (with_snapshots(tmp_path) / "ledger" / missing).unlink()
    report = stage_candidate(tmp_path, leastSnapshot=1)
    assert report.survey is not None
    assert (report.survey.sound, report.snapshot) == (False, None)


@pytest.mark.parametrize("status", ["Open", "Recovering"])
def test_proven_snapshot_of_an_earlier_service_is_not_used(tmp_path: Path, status: str) -> None:
    """The candidate would exit if it started from this snapshot (CCF facts §14.1)."""
    real = LEDGERS / "damaged"
    with written_on(tmp_path) as service:
        service.write_transactions(41 - service.store.current.seqno)
        service.sign(end_chunk=True)
        evidence = {"hash": survey([real / "intact" / "ledger"]).snapshots[42], "version": 42}
        service.write({SNAPSHOT_EVIDENCE: {SINGLETON_KEY: json.dumps(evidence).encode()}})
        service.sign(end_chunk=True)
    later = WrittenService(tmp_path / "gen-1" / "ledger", [tmp_path / "gen-0" / "ledger"])
    later.store = Store(service.store.secrets)
    later.recover()
    later.service_status(status)
    later.sign()
    later.ledger.complete_recovery()
    later.close()
    shutil.copy(real / "snapshots-of-intact" / "snapshot_42_45.committed", tmp_path / "gen-0" / "snapshots")
    [snapshot] = complete_snapshots([tmp_path / "gen-0" / "snapshots"])
    found = survey(ledger_directories(tmp_path, (0, 1)))
    assert (found.sound, found.recovery_count, is_proven(snapshot, found)) == (True, 1, True)
    report = stage_candidate(tmp_path, 2, (0, 1), leastSnapshot=1)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, None)


def test_history_is_hard_linked_and_the_old_generation_stays_readable(tmp_path: Path) -> None:
    old = with_snapshots(tmp_path)
    stage_candidate(tmp_path, leastSnapshot=1)
    for name in COMMITTED:
        assert os.path.samefile(old / "ledger" / name, tmp_path / "gen-1" / "history" / name)
    both = survey(ledger_directories(tmp_path, (0, 1)))
    assert (both, survey(ledger_directories(tmp_path, (1,)))) == (survey([old / "ledger"]),) * 2


def test_history_uses_symbolic_links_when_hard_links_are_unsupported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_names: object, **_options: object) -> None:
        raise OSError(errno.EPERM, "not on this file system")

    with_snapshots(tmp_path)
    monkeypatch.setattr(os, "link", refuse)
    report = stage_candidate(tmp_path, leastSnapshot=1)
    assert report.snapshot == 167
    assert {os.readlink(path) for path in (tmp_path / "gen-1" / "history").iterdir()} == {
        f"../../gen-0/ledger/{name}" for name in COMMITTED
    }
    assert (tmp_path / "gen-1" / "snapshots" / "snapshot_167_174.committed").stat().st_size > 0


def test_history_is_copied_when_all_links_are_unsupported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_names: object, **_options: object) -> None:
        raise OSError(errno.EOPNOTSUPP, "not on this file system")

    with_snapshots(tmp_path)
    monkeypatch.setattr(os, "link", refuse)
    monkeypatch.setattr(os, "symlink", refuse)
    assert stage_candidate(tmp_path, leastSnapshot=1).snapshot == 167
    assert survey([tmp_path / "gen-1" / "history"]).committed_end == 167


@pytest.mark.parametrize("ends_at", [14, 19], ids=["in files that end elsewhere", "in a file of the same name"])
def test_candidate_history_has_no_files_of_an_abandoned_branch(tmp_path: Path, ends_at: int) -> None:
    """CCF selects files by name, so it would recover the abandoned branch (CCF facts §14.4)."""
    written = Volume(tmp_path / "written")
    written.recover(8, closed=True, up_to=ends_at)
    for number, ledger in enumerate((written.old, written.new)):
        shutil.copytree(ledger, tmp_path / f"gen-{number}" / "ledger")
    stage_candidate(tmp_path, 2, (0, 1), leastSnapshot=1)
    given = tmp_path / "gen-2" / "history"
    assert names(given) == {"ledger_1-8.committed", f"ledger_9-{ends_at}.committed"}
    assert str(survey([given]).last_signed) == f"4.{ends_at}"


def test_second_recovery_gets_the_same_snapshot_and_history_as_the_first(tmp_path: Path) -> None:
    with_snapshots(tmp_path)
    first = stage_candidate(tmp_path, leastSnapshot=1)
    second = stage_candidate(tmp_path, 2, (0, 1), leastSnapshot=1)
    assert (second.survey, second.snapshot) == (first.survey, 167)
    assert names(tmp_path / "gen-2" / "history") == COMMITTED
