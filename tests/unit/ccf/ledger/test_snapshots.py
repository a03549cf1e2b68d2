import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.files import LedgerFile, ledger_file
from ccf_operator.ccf.ledger.snapshots import chunks_up_to, complete_snapshots, is_proven
from ccf_operator.ccf.ledger.survey import survey

LEDGERS = Path(__file__).parents[3] / "fixtures" / "ccf" / "ledgers"
OWN = LEDGERS / "damaged" / "snapshots-of-intact"


def test_real_snapshots_verify_against_their_own_ledger() -> None:
    found = survey([LEDGERS / "damaged" / "intact" / "ledger"])
    snapshots = complete_snapshots([OWN])
    assert [one.seqno for one in snapshots] == [167, 42]
    assert all(is_proven(one, found) for one in snapshots)


def test_snapshots_do_not_verify_against_another_ledger() -> None:
    found = survey([LEDGERS / "divergent" / "n0" / "ledger"])
    assert found.snapshots
    assert not any(is_proven(one, found) for one in complete_snapshots([OWN]))


def test_snapshot_evidence_after_the_last_signature_is_ignored(tmp_path: Path) -> None:
    """CCF recovers only up to the last signature, so such a snapshot could contain state that is not recovered."""
    shutil.copy(LEDGERS / "damaged" / "intact" / "ledger" / "ledger_1-42.committed", tmp_path)
    assert survey([tmp_path]).snapshots == {}


@pytest.mark.parametrize(
    "field", ["cert", "node_id", "signature", "write_set_digest", "commit_evidence", "claims_digest", "proof"]
)
def test_snapshot_with_any_damaged_receipt_field_does_not_verify(field: str, tmp_path: Path) -> None:
    """A node exits if it starts from such a snapshot, even when the ledger proves the snapshot's state."""
    data = bytearray((OWN / "snapshot_167_174.committed").read_bytes())
    at = data.rindex(b'"%s":' % field.encode())
    data[data.index(b'"', at + len(field) + 3) + 90 if field == "cert" else at + len(field) + 40] ^= 1
    (tmp_path / "snapshot_167_174.committed").write_bytes(data)
    [snapshot] = complete_snapshots([tmp_path])
    assert not is_proven(snapshot, survey([LEDGERS / "damaged" / "intact" / "ledger"]))


@pytest.mark.parametrize("damage", ["a bit of the state", "the receipt", "all but the header", "everything"])
def test_corrupted_or_truncated_snapshot_does_not_verify(damage: str, tmp_path: Path) -> None:
    data = bytearray((OWN / "snapshot_167_174.committed").read_bytes())
    if damage == "a bit of the state":
        data[len(data) // 3] ^= 1
    else:
        del data[{"the receipt": len(data) - 40, "all but the header": 8, "everything": 0}[damage] :]
    (tmp_path / "snapshot_167_174.committed").write_bytes(data)
    [snapshot] = complete_snapshots([tmp_path])
    assert not is_proven(snapshot, survey([LEDGERS / "damaged" / "intact" / "ledger"]))


def test_incomplete_snapshots_and_other_files_are_not_listed(tmp_path: Path) -> None:
    for name in ("snapshot_167_174", "snapshot_167_174.committed.tmp", "ledger_1-42.committed"):
        (tmp_path / name).write_bytes(b"x")
    assert complete_snapshots([tmp_path, tmp_path / "absent"]) == []


def files(*names: str) -> list[LedgerFile]:
    found = [ledger_file(Path(name)) for name in names]
    return [one for one in found if one is not None]


@pytest.mark.parametrize(
    ("names", "chain"),
    [
        (["ledger_1-5.committed", "ledger_6-9.committed"], [5, 9]),
        (["ledger_6-9.committed", "ledger_1-5.committed", "ledger_10-20.committed"], [5, 9]),
        (["ledger_1-5.committed", "ledger_1-3.committed", "ledger_6-9.committed"], [5, 9]),
        (["ledger_1-5.committed", "ledger_7-9.committed"], None),
        (["ledger_1-5.committed", "ledger_6-10.committed"], None),
        (["ledger_1-5.committed", "ledger_6-9"], None),
        (["ledger_1-5.committed", "ledger_6-9.committed.recovery"], None),
        ([], None),
    ],
)
def test_chunks_up_to_a_snapshot_must_be_committed_contiguous_and_end_at_it(
    names: list[str], chain: list[int] | None
) -> None:
    found = chunks_up_to(files(*names), 9)
    assert (None if found is None else [one.last for one in found]) == chain


def test_snapshots_do_not_verify_without_evidence_in_the_ledger() -> None:
    found = replace(survey([LEDGERS / "damaged" / "intact" / "ledger"]), snapshots={})
    assert not any(is_proven(one, found) for one in complete_snapshots([OWN]))
