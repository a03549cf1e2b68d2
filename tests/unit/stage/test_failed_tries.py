"""A candidate removes the generations of its earlier tries, unless one of them can hold a commit (rule 21)."""

import filecmp
import os
import shutil
from contextlib import closing

import pytest

from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.generations import generation_numbers
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import fingerprints, flip_bit, plan, put_ledger, silent
from support.ledgers.written_service import WrittenService

TAIL = "ledger/ledger_168"


def try_with(volume, *generations, **fields):
    for number in generations:
        assert stage(volume, plan(number, **fields), silent).outcome is Outcome.STAGED


def remaining(volume):
    return sorted(generation_numbers(volume))


def run_first_try(volume, status=None, later_commits=0):
    """Create an open service with an unsigned end, and a candidate that recovered it in generation 1."""
    stage(volume, plan(0, "Start"), silent)
    with closing(WrittenService(volume / "gen-0/ledger")) as old:
        old.create()
        old.open()
        old.sign(end_chunk=True)
        old.write_transactions(3)
        old.sign()
        old.write_transactions(2)
    try_with(volume, 1)
    with closing(WrittenService(volume / "gen-1/ledger", [volume / "gen-0/ledger"])) as candidate:
        candidate.store.secrets = old.store.secrets
        candidate.recover()
        candidate.sign(end_chunk=later_commits > 0)
        if status is not None:
            candidate.service_status(status)
            candidate.sign(end_chunk=later_commits > 0)
        if later_commits:
            candidate.ledger.complete_recovery()
            candidate.write_transactions(later_commits)
            candidate.sign()


def test_only_the_last_two_tries_use_space(tmp_path):
    lineage = put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1)
    before = fingerprints(lineage)
    try_with(tmp_path, *range(2, 8), history={"leastSnapshot": None})
    assert remaining(tmp_path) == [0, 6, 7]
    assert fingerprints(lineage) == before


def test_try_that_recovered_the_ledger_is_removed(tmp_path):
    run_first_try(tmp_path)
    try_with(tmp_path, 2, 3)
    assert remaining(tmp_path) == [0, 2, 3]


@pytest.mark.parametrize("status", ["WaitingForRecoveryShares", "Open"])
def test_try_whose_service_the_members_accepted_stays(tmp_path, status):
    run_first_try(tmp_path, status)
    before = fingerprints(tmp_path / "gen-1")
    try_with(tmp_path, 2, 3, 4)
    assert remaining(tmp_path) == [0, 1, 3, 4]
    assert fingerprints(tmp_path / "gen-1") == before


@pytest.mark.parametrize(
    "damage",
    [os.unlink, lambda path: os.truncate(path, path.stat().st_size // 2), lambda path: flip_bit(path, 20)],
    ids=["deleted", "truncated", "flipped bit"],
)
def test_try_stays_if_the_lineage_has_lost_what_it_copied(tmp_path, damage):
    lineage = put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2)
    damage(lineage / TAIL)
    try_with(tmp_path, 3, 4, 5)
    assert remaining(tmp_path) == [0, 1, 2, 4, 5]


def test_try_stays_if_a_power_failure_erased_its_opening_but_not_a_later_commit(tmp_path):
    run_first_try(tmp_path, "Open", later_commits=3)
    (opening,) = (file for file in (tmp_path / "gen-1/ledger").iterdir() if b'"Open"' in file.read_bytes())
    os.truncate(opening, 0)
    try_with(tmp_path, 2, 3)
    assert remaining(tmp_path) == [0, 1, 2, 3]


@pytest.mark.parametrize("damage", [os.unlink, lambda path: os.truncate(path, 0)], ids=["deleted", "emptied"])
def test_try_stays_if_it_has_the_only_copy_of_an_earlier_recovery(tmp_path, damage):
    run_first_try(tmp_path)
    try_with(tmp_path, 2, 3, lineage=[0, 1], attempt=2)
    (recovery,) = (tmp_path / "gen-1/ledger").glob("*.recovery")
    damage(recovery)
    try_with(tmp_path, 4, 5, lineage=[0, 1], attempt=2)
    assert remaining(tmp_path) == [0, 1, 2, 3, 4, 5]


def test_files_that_are_linked_to_the_lineage_are_not_read(tmp_path, monkeypatch):
    put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2, history={"leastSnapshot": None})
    compared, compare = [], filecmp.cmp
    monkeypatch.setattr(filecmp, "cmp", lambda *paths, shallow: compared.append(paths[0]) or compare(*paths, shallow))
    try_with(tmp_path, 3)
    assert compared == [tmp_path / "gen-1" / TAIL]


def test_try_that_cannot_be_read_stays_and_does_not_stop_the_candidate(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2)
    (tmp_path / "gen-1/ledger/ledger_900.recovery").write_bytes(b"\xff" * 640)
    try_with(tmp_path, 3)
    assert remaining(tmp_path) == [0, 1, 2, 3]


@pytest.mark.parametrize(
    "fields",
    [{"attempt": 2}, {"doubtful": [1, 2]}, {"lineage": [0, 1]}, {"command": "Join"}],
    ids=["another attempt", "possibly opened", "another lineage", "a joiner"],
)
def test_generations_of_other_candidates_stay(tmp_path, fields):
    put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2)
    try_with(tmp_path, 3, **fields)
    assert remaining(tmp_path) == [0, 1, 2, 3]


def test_interrupted_copy_and_interrupted_removal_are_cleaned_up(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2)
    shutil.rmtree(tmp_path / "gen-1/ledger")
    os.truncate(tmp_path / "gen-2" / TAIL, (tmp_path / "gen-2" / TAIL).stat().st_size // 2)
    try_with(tmp_path, 3, 4)
    assert remaining(tmp_path) == [0, 3, 4]


def test_plan_of_a_removed_try_is_outdated(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    try_with(tmp_path, 1, 2, 3)
    assert stage(tmp_path, plan(1), silent).outcome is Outcome.OUTDATED
