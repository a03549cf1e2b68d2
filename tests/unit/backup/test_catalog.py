"""Tests how backups are divided into branches, which one a restore uses, and who may add one."""

from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.backup.catalog import Catalog, Position
from ccf_operator.backup.catalog_messages import choice_required, default_warning, other_branch_refusal
from ccf_operator.backup.manifest import ServiceIdentity
from ccf_operator.contract import backup_report, scan_report
from ccf_operator.contract.backup_listing import Problem, SkippedObject
from support.backups.copies import NOON
from unit.backup.manifests import backup

FIRST, LATER = backup("first", 25), backup("later", 500)
DRILL = backup("drill", 40, "A D@26", by="drill")
RECOVERED = backup("recovered", 600, "A B@501")
UNRELATED = backup("unrelated", 900, "X", by="recreated")


@pytest.mark.parametrize(
    ("backups", "branches"),
    [
        pytest.param([], [], id="empty"),
        pytest.param([backup("old", 9, at=NOON + timedelta(days=999)), FIRST], ["first"], id="wrong clock"),
        pytest.param([FIRST, backup("second", 25, at=NOON - timedelta(days=9))], ["second"], id="same TxID"),
        pytest.param([FIRST, LATER, RECOVERED], ["recovered"], id="recovery"),
        pytest.param([FIRST, DRILL], ["drill"], id="restore of the furthest backup"),
        pytest.param([FIRST, DRILL, backup("next", 26)], ["drill", "next"], id="fork by one transaction"),
        pytest.param([FIRST, DRILL, LATER, RECOVERED], ["recovered", "drill"], id="same recovery count"),
        pytest.param([DRILL, backup("twin", 40, "A E@26")], ["twin", "drill"], id="same count and TxID"),
        pytest.param([LATER, backup("deep", 90, "A D@26 E@50")], ["deep", "later"], id="recovered drill"),
        pytest.param([FIRST, UNRELATED], ["unrelated", "first"], id="unrelated ledgers"),
    ],
)
def test_backups_are_grouped_into_branches_and_only_a_single_branch_has_a_default(backups, branches: list[str]) -> None:
    for catalog in (Catalog(tuple(backups)), Catalog(tuple(reversed(backups)))):
        assert [one.backup for one in catalog.branches] == branches
        assert catalog.default == (catalog.find(branches[0]) if len(branches) == 1 else None)


def test_a_renewed_certificate_is_the_same_service() -> None:
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=CCF Service")

    def position(year: int) -> Position:
        start, end = datetime(year, 1, 1, tzinfo=UTC), datetime(year + 1, 1, 1, tzinfo=UTC)
        signed = x509.CertificateBuilder(name, name, key.public_key(), year, start, end).sign(key, hashes.SHA256())
        pem = signed.public_bytes(serialization.Encoding.PEM).decode()
        return Position.at([ServiceIdentity(certificate=pem, recovery_count=0, since=1)], 25)

    assert position(2026) == position(2027)


@pytest.mark.parametrize(
    ("stored", "new", "blocking"),
    [
        pytest.param([], FIRST, [], id="first backup"),
        pytest.param([LATER], FIRST, [], id="node that lags"),
        pytest.param([LATER], RECOVERED, [], id="recovery"),
        pytest.param([LATER], backup("new", 600, "A B@501", by="new"), [], id="restore of the furthest backup"),
        pytest.param([FIRST, LATER], DRILL, ["later"], id="restore of an older backup"),
        pytest.param([LATER], backup("new", 600, "A B@400"), ["later"], id="recovery that lost backed-up data"),
        pytest.param([FIRST], UNRELATED, ["first"], id="recreated network"),
        pytest.param([FIRST], backup("new", 9, "X"), ["first"], id="new ledger in the same network"),
        pytest.param([FIRST, DRILL], LATER, [], id="production after a drill"),
        pytest.param([DRILL], LATER, [], id="production after a drill that expired its backups"),
        pytest.param([FIRST, DRILL], RECOVERED, [], id="recovered production after a drill"),
        pytest.param([FIRST, DRILL], backup("new", 30, "A B@26"), [], id="production recovered at the drill's TxID"),
        pytest.param([FIRST, DRILL, LATER], DRILL, [], id="stored branch that left first"),
        pytest.param([DRILL, RECOVERED], DRILL, [], id="drill after recovered production"),
        pytest.param([FIRST, DRILL, backup("tie", 30, "A B@26")], DRILL, [], id="drill after a tie"),
        pytest.param([LATER, DRILL], backup("new", 60, "A D@26 E@41", by="new"), [], id="restore of one branch's end"),
        pytest.param([LATER, DRILL], backup("new", 60, "A D@26 E@30", by="drill"), ["drill", "later"], id="third"),
        pytest.param([FIRST, LATER], backup("new", 600, "A B@400"), ["later"], id="recovery between two backups"),
        pytest.param([LATER, backup("lossy", 450, "A B@400")], backup("new", 600, "A B@400"), [], id="stored loss"),
        pytest.param([FIRST, DRILL], backup("new", 30, "A E@26", by="new"), ["drill"], id="second drill"),
        pytest.param([FIRST, DRILL], backup("new", 600, "A E@501", by="new"), ["drill"], id="drill from elsewhere"),
        pytest.param([FIRST, UNRELATED], LATER, [], id="ledgers that an earlier release mixed"),
    ],
)
def test_new_backup_is_blocked_only_if_it_starts_another_branch(stored, new, blocking: list[str]) -> None:
    found = Catalog(tuple(stored)).blocking(Position.of(new), new.network_uid)
    assert [one.backup for one in found] == blocking


@pytest.mark.parametrize("problem", Problem)
def test_skipped_object_prevents_a_default_backup_unless_it_is_foreign(problem: Problem) -> None:
    catalog = Catalog((FIRST,), (SkippedObject(key="backups/x.json", problem=problem, message="Why."),))
    assert catalog.default == (FIRST if problem is Problem.FOREIGN else None)


def test_a_backup_of_a_restored_network_has_a_warning(wording) -> None:
    assert Catalog((backup("old", 9), FIRST, DRILL)).predecessor(DRILL) == FIRST
    assert default_warning(Catalog((FIRST, DRILL))) == wording
    assert default_warning(Catalog((LATER, RECOVERED))) is None
    assert default_warning(Catalog((FIRST, backup("same-service", 30, by="recreated-object")))) is None


def test_message_lists_branches_and_unreadable_manifests_when_a_choice_is_required(wording) -> None:
    torn = SkippedObject(key="backups/torn.json", problem=Problem.INVALID, message="Invalid JSON.")
    assert choice_required(Catalog((FIRST, DRILL, LATER))) == wording
    assert choice_required(Catalog((FIRST,), (torn,))) == wording
    assert choice_required(Catalog((), (torn,))) == wording


@pytest.mark.parametrize(("count", "length"), [(20, 35), (6, 253), (200, 253)])
def test_list_of_branches_fits_in_the_termination_message(count: int, length: int) -> None:
    branches = tuple(backup(f"{n:0{length}}", 10**9, f"A {n:08}@26") for n in range(count))
    skipped = [SkippedObject(key=f"backups/{n}", problem=Problem.INVALID, message='"é' * 900) for n in range(99)]
    text = choice_required(Catalog(branches, tuple(skipped)))
    report = scan_report.dump_report(scan_report.ScanReport(problems=(text,)), scan_report.MAX_RESTORE_TEXT)
    assert len(report.encode()) < 4096
    assert scan_report.parse_report(report).problems == (text,)
    listed = sum(one.backup in text for one in branches)
    assert listed == count if count < 200 else f"and {count - listed} more" in text


def test_other_branch_error_fits_in_the_termination_message(wording) -> None:
    text = other_branch_refusal([backup("bank-nightly-20260301-0200", 10**9, "0123456789")])
    assert (
        backup_report.parse_report(backup_report.dump_report(backup_report.BackupReport(problem=text))).problem == text
    )
    assert text == wording
