from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.backup import BackupCondition, CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.status import Phase
from ccf_operator.contract.backup_report import BackupReport, Failure, dump_report
from ccf_operator.domain.backups.lifecycle import backup_events, record_refusal
from ccf_operator.domain.backups.plan import BackupPlan, StartVerifier
from ccf_operator.model.txid import TxID
from support.domain.given import at
from unit.domain.backups.given import WANTED, backup_pod, condition, decide, network

WEEK = 7 * 86400
INTACT = BackupReport(TxID(2, 90), 1, "key", manifest_digest="as made", bytes=100, verified=True)


def completed_backup() -> CCFBackupStatus:
    return decide(decide().status, backup_pod(dump_report(INTACT))).status


def run_verification(status: CCFBackupStatus, report: BackupReport, now: float = WEEK, **fields: Any) -> BackupPlan:
    begun = decide(status, now=now, **fields)
    assert isinstance(begun.create, StartVerifier)
    return decide(begun.status, backup_pod(dump_report(report), name=begun.create.pod), now=now, **fields)


@pytest.mark.parametrize(
    ("options", "asked", "after", "is_read"),
    [
        ({}, None, WEEK - 1, False),
        ({}, None, WEEK, True),
        ({}, None, -WEEK, True),
        ({}, "now", 1, True),
        ({"verify_interval": "1h"}, None, 3600, True),
        ({"verify_interval": "0s"}, None, 9 * WEEK, False),
        ({"verify": "None"}, None, 9 * WEEK, False),
        ({"verify": "None"}, "now", 1, True),
    ],
)
def test_backup_is_verified_again_on_request_or_after_the_interval(
    options: dict[str, str], asked: str | None, after: int, is_read: bool
) -> None:
    wanted = CCFBackupSpec.model_validate(WANTED.model_dump() | options)
    assert (decide(completed_backup(), now=after, spec=wanted, verify_request=asked).create is not None) is is_read


@pytest.mark.parametrize(
    ("report", "verdict"),
    [
        (INTACT, ("True", "Whole")),
        (BackupReport(verified=False, problem="ledger_1-42.committed is gone"), ("False", "Damaged")),
        (replace(INTACT, tx_id=TxID(2, 42)), ("False", "Damaged")),
        (replace(INTACT, service_key="another"), ("False", "Damaged")),
        (replace(INTACT, manifest_digest="another"), ("False", "Damaged")),
    ],
    ids=["whole", "a chunk is gone", "cut short", "exchanged", "edited"],
)
def test_backup_is_damaged_unless_verification_matches_the_original_copy(
    report: BackupReport, verdict: tuple[str, str]
) -> None:
    plan = run_verification(completed_backup(), report)
    assert condition(plan, BackupCondition.VERIFIED) == verdict
    assert (plan.status.tx_id, plan.status.service_key, plan.status.verified_at) == (TxID(2, 90), "key", at(WEEK))
    assert len(plan.delete) == 1
    assert decide(plan.status, *plan.delete, now=2 * WEEK - 1) == plan, "an operator that ended before the pod went"


def test_unreachable_storage_is_retried_and_does_not_mark_the_backup_as_damaged() -> None:
    plan = run_verification(completed_backup(), BackupReport(problem="timed out", failure=Failure.STORE_UNREACHABLE))
    assert (condition(plan, BackupCondition.VERIFIED), plan.status.verified_at) == (("True", "Whole"), at(0))
    [event] = backup_events(completed_backup(), plan.status)
    assert event.reason == "VerificationFailed"
    assert all(data in event.message for data in ("StoreUnreachable", "timed out"))
    assert decide(plan.status, now=WEEK + 29).create is None
    assert run_verification(plan.status, INTACT, now=WEEK + 30).status.verification.problem is None


def test_each_request_triggers_one_verification_that_starts_after_it() -> None:
    begun = decide(completed_backup(), verify_request="first")
    assert isinstance(begun.create, StartVerifier)
    assert decide(begun.status, verify_request="first") == begun, "an operator that ended before the pod was made"
    ended = decide(begun.status, backup_pod(dump_report(INTACT), name=begun.create.pod), verify_request="second")
    again = run_verification(ended.status, INTACT, now=1, verify_request="second")
    assert decide(again.status, now=2, verify_request="second").create is None


def test_verifier_that_cannot_start_is_reported_and_the_backup_stays_complete(wording) -> None:
    refused = record_refusal(decide(completed_backup(), now=WEEK).status, "exceeded quota", at(WEEK))
    alone = decide(completed_backup(), now=WEEK, network=None).status
    for status, why in ((refused, "exceeded quota"), (alone, "bank")):
        assert why in (status.verification.problem or "")
        assert status.verification.problem == wording
        assert status.conditions == completed_backup().conditions


@pytest.mark.parametrize("busy", [{"another_is_being_verified": True}, {"network": network(phase=Phase.RECOVERING)}])
def test_only_periodic_verification_waits_for_a_recovery_or_another_verification(busy: dict[str, Any]) -> None:
    assert decide(completed_backup(), now=WEEK, **busy).create is None
    assert decide(completed_backup(), now=WEEK, verify_request="now", **busy).create is not None


def test_retry_delay_restarts_after_the_clock_was_set_back() -> None:
    failed = run_verification(completed_backup(), BackupReport(problem="timed out")).status
    corrected = decide(failed, now=100).status
    assert decide(corrected, now=129).create is None
    assert decide(corrected, now=130).create is not None
