"""Tests the verification results of a schedule's earlier backups that the operator passes to a copier."""

from ccf_operator.api.backup import CCFBackupStatus, ScheduleRef
from ccf_operator.domain.backups.conditions import set_complete, set_verified
from ccf_operator.domain.backups.records import BackupRecord, verification_results
from ccf_operator.model.txid import TxID
from support.domain.given import START
from unit.domain.backups.given import WANTED


def record(name, seqno, result, schedule="hourly"):
    status = CCFBackupStatus(tx_id=TxID(2, seqno))
    set_complete(status, "", START)
    if result is not None:
        set_verified(status, None if result == "intact" else "A file is missing.", START)
    spec = WANTED.model_copy(update={"schedule": ScheduleRef(name=schedule, keep_last=1)})
    return BackupRecord.of(name, name, spec, status)


def test_the_furthest_intact_backup_and_the_damaged_ones_are_named() -> None:
    backups = [
        record("a", 2, "intact"),
        record("b", 1, "intact"),
        record("c", 3, "damaged"),
        record("d", 4, None),
        record("e", 5, "intact", schedule="weekly"),
    ]
    assert verification_results(backups[0].spec, backups) == (("a",), ("c",))
    assert verification_results(WANTED, backups) == ((), ())
