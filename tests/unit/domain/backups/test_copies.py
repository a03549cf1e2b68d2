"""When a ledger is copied, from which node, and how the result is recorded."""

from dataclasses import replace

import pytest

from ccf_operator.api.backup import BackupCondition, CCFBackupStatus, Verification
from ccf_operator.api.node_status import Ended, NodeAbsence, TerminationEvidence
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.backup_report import BackupReport, Failure, dump_report
from ccf_operator.domain.backups.conditions import FAILURES, backup_health, is_finished
from ccf_operator.domain.backups.lifecycle import backup_events, record_refusal
from ccf_operator.domain.backups.plan import BackupPlan, StartCopier
from ccf_operator.domain.backups.sources import recovery_seqno
from ccf_operator.domain.observation import ContainerView
from ccf_operator.model.txid import TxID
from support.domain.given import START, at, spec
from unit.domain.backups.given import backup_pod, condition, decide, network, serving


@pytest.mark.parametrize(("primary", "beside"), [("n0", "n1"), ("n1", "n0")])
def test_copy_prefers_a_node_that_is_not_the_primary(primary: str, beside: str) -> None:
    plan = decide(network=network(primary))
    assert isinstance(plan.create, StartCopier)
    assert plan.create.node.name == plan.status.node == beside


def test_copy_uses_the_primary_if_all_other_ledgers_are_damaged() -> None:
    status = network("n0")
    for damaged in status.volumes[1:]:
        damaged.check = LedgerCheck(at=START, generation=0, damage="rot")
    plan = decide(network=status)
    assert isinstance(plan.create, StartCopier)
    assert plan.create.node.name == "n0"


@pytest.mark.parametrize(
    ("recoveries", "created", "awaited"), [(0, TxID(2, 1), None), (1, TxID(4, 79), 79), (1, None, None)]
)
def test_a_copy_waits_for_the_chunk_in_which_a_recovered_service_begins(
    recoveries: int, created: TxID | None, awaited: int | None
) -> None:
    assert recovery_seqno(network(service=ServiceStatus(recovery_count=recoveries, create_tx_id=created))) == awaited


def test_recovery_interrupts_a_copy_without_counting_as_a_failure() -> None:
    plan = decide(CCFBackupStatus(attempts=1, node="n1"), backup_pod(), network=network(phase=Phase.RECOVERING))
    assert [one.name for one in plan.delete] == ["backup-1"]
    assert condition(plan) == ("False", "Waiting")
    again = decide(plan.status)
    assert again.create is not None
    assert (again.status.attempts, again.status.failures) == (2, 0)


def test_copier_report_is_recorded_in_the_status() -> None:
    reported = BackupReport(TxID(2, 90), 1, "key", bytes=100, sent_bytes=10, verified=True)
    plan = decide(CCFBackupStatus(attempts=1), backup_pod(dump_report(reported)))
    assert condition(plan) == ("True", "Copied")
    assert condition(plan, BackupCondition.VERIFIED) == ("True", "Whole")
    assert (plan.status.tx_id, plan.status.bytes, plan.status.sent_bytes) == (TxID(2, 90), 100, 10)
    assert plan.delete
    assert decide(plan.status) == BackupPlan(plan.status)


def test_copy_that_ends_before_the_awaited_transaction_is_intact_but_not_complete():
    report = BackupReport(TxID(2, 90), verified=True, missed_seqno=123)
    plan = decide(CCFBackupStatus(attempts=1), backup_pod(dump_report(report)))
    assert condition(plan) == ("False", "EndsEarly")
    assert condition(plan, BackupCondition.VERIFIED) == ("True", "Whole")
    [warning] = [one for one in backup_events(CCFBackupStatus(), plan.status) if one.warning]
    assert all(part in warning.message for part in ("2.90", "123"))
    assert backup_health(plan.status, Verification.FULL, START).type == "Stalled"
    assert decide(plan.status) == BackupPlan(plan.status)


@pytest.mark.parametrize(
    ("version", "has_member", "omits"),
    [("ccf-6.0.28", False, True), ("ccf-6.0.28", True, False), ("ccf-7.0.22", False, False)],
)
def test_copy_says_if_the_operator_has_no_way_to_close_the_open_chunk(version, has_member, omits):
    status, wanted = network(), spec()
    status.nodes[0].ccf_version = version
    if has_member:
        governance = wanted.governance.model_dump(by_alias=True, exclude_none=True)
        wanted = spec(governance={**governance, "operatorMember": {"secretRef": {"name": "key"}}})
    done = backup_pod(dump_report(BackupReport(TxID(2, 90))))
    plan = decide(CCFBackupStatus(attempts=1), done, network=status, network_spec=wanted)
    assert condition(plan) == ("True", "Copied")
    assert ("open ledger chunk" in plan.status.condition(BackupCondition.COMPLETE).message) is omits


@pytest.mark.parametrize("failed", [True, False])
def test_a_retention_failure_is_recorded_apart_from_other_warnings(failed):
    report = BackupReport(TxID(2, 90), verified=True, problem="Access denied.", retention_failed=failed)
    plan = decide(CCFBackupStatus(attempts=1), backup_pod(dump_report(report)))
    assert plan.status.retention_problem == ("Access denied." if failed else None)


def test_copy_that_fails_verification_is_complete_but_damaged() -> None:
    reported = BackupReport(TxID(2, 90), verified=False, problem="ledger_1-42.committed is gone")
    plan = decide(CCFBackupStatus(attempts=1), backup_pod(dump_report(reported), code=1))
    assert condition(plan) == ("True", "Copied")
    assert condition(plan, BackupCondition.VERIFIED) == ("False", "Damaged")


def test_failed_copy_is_retried_with_backoff_up_to_the_failure_limit() -> None:
    status, now, pauses = CCFBackupStatus(), 0.0, []
    while True:
        begun = decide(status, now=now)
        assert begun.create is not None
        failed = decide(begun.status, backup_pod(dump_report(BackupReport(problem="403")), code=1), now=now)
        status = failed.status
        if condition(failed)[1] == "Failed":
            break
        since = now
        while decide(status, now=now).create is None:
            now += 10
        pauses.append(now - since)
    assert status.failures == FAILURES
    assert pauses == [30, 60, 120, 240, 480]
    assert decide(status, now=now + 10**6) == BackupPlan(status)


def test_failure_kind_is_the_condition_reason_until_retries_are_exhausted() -> None:
    full = backup_pod(dump_report(BackupReport(problem="no room", failure=Failure.STORE_FULL)), code=1)
    plan = decide(CCFBackupStatus(attempts=1), full)
    assert condition(plan) == ("False", "StoreFull")
    assert [one.reason for one in backup_events(CCFBackupStatus(), plan.status)] == ["StoreFull"]
    given_up = decide(CCFBackupStatus(attempts=FAILURES, failures=FAILURES - 1), full)
    assert condition(given_up) == ("False", "Failed")
    assert all(data in given_up.status.conditions[0].message for data in ("StoreFull", "no room"))


def test_failed_copy_is_retried_on_another_node() -> None:
    """The first node's volume may have undetected damage."""
    failed = decide(decide().status, backup_pod(dump_report(BackupReport(problem="damaged")), code=1)).status
    assert failed.node == "n1"
    assert decide(failed, now=60).status.node == "n2"
    two = network(nodes=[serving("n0"), serving("n1")])
    assert decide(failed, now=60, network=two).status.node == "n0"


@pytest.mark.parametrize(
    ("state", "cause"),
    [
        ({"unschedulable": "Insufficient memory.", "scanner": ContainerView()}, "Insufficient memory."),
        ({"scanner": ContainerView(waiting_message='secret "s3" not found')}, 'secret "s3" not found'),
    ],
)
def test_copier_that_cannot_start_shows_the_cause_before_its_deadline(state, cause):
    plan = decide(decide().status, replace(backup_pod(), phase="Pending", **state))
    assert condition(plan) == ("False", "Starting")
    assert cause in plan.status.conditions[0].message
    assert not plan.delete
    assert plan.status.failures == 0


def test_rejected_copier_pod_is_reported_and_retried_after_a_delay() -> None:
    begun = decide()
    status = record_refusal(begun.status, "exceeded quota", at(0))
    assert "exceeded quota" in status.conditions[0].message
    assert decide(status, now=10).create is None
    assert decide(status, now=30).create is not None


def test_events_are_emitted_for_completion_and_for_each_failure() -> None:
    reported = BackupReport(TxID(2, 90), 1, "key", bytes=100, sent_bytes=10, verified=True)
    copying = CCFBackupStatus(attempts=1)
    done = decide(copying, backup_pod(dump_report(reported))).status
    assert [one.reason for one in backup_events(copying, done)] == ["Copied", "Whole"]
    assert backup_events(done, done) == []
    failed = decide(copying, backup_pod("gone", code=1)).status
    again = decide(failed, backup_pod("gone", code=1)).status
    assert [one.reason for one in backup_events(failed, again)] == ["TryingAgain"]


def test_a_pod_that_does_not_start_is_replaced() -> None:
    waiting = backup_pod(scanner=ContainerView(waiting_message="secret not found"), phase="Pending")
    assert not decide(CCFBackupStatus(attempts=1), waiting, now=60).delete
    plan = decide(CCFBackupStatus(attempts=1), waiting, now=3600)
    assert plan.delete
    complete = plan.status.condition(BackupCondition.COMPLETE)
    assert complete is not None
    assert "secret not found" in complete.message


def test_missing_network_or_exclusive_volume_is_reported_as_the_reason() -> None:
    assert condition(decide(network=None)) == ("False", "NoNetwork")
    exclusive = spec(storage={"accessMode": "ReadWriteOncePod"})
    assert condition(decide(network_spec=exclusive)) == ("False", "VolumesNotShared")
    assert is_finished(decide(network_spec=exclusive).status), "it would keep its schedule waiting for ever"


def test_copier_that_found_damage_is_kept_until_the_network_records_it_or_time_runs_out(wording) -> None:
    found = backup_pod(dump_report(BackupReport(problem="damaged", damage="ledger_1-9")), code=1, claim="v-n1")
    begun, reported = decide().status, network()
    reported.volumes[1].check = LedgerCheck(at=START, generation=0, damage="ledger_1-9")
    assert decide(begun, found, now=30) == BackupPlan(begun)
    for plan in (decide(begun, found, now=30, network=reported), decide(begun, found, now=600)):
        assert plan.delete == (found,)
        assert "ledger_1-9" in plan.status.conditions[0].message
        assert plan.status.conditions[0].message == wording


@pytest.mark.parametrize(
    ("evidence", "failures"), [(TerminationEvidence.OUT_OF_SERVICE, 1), (TerminationEvidence.CONTAINER_TERMINATED, 0)]
)
def test_copy_survives_the_termination_of_its_node_but_fails_with_its_host(
    evidence: TerminationEvidence, failures: int
) -> None:
    status = network()
    status.nodes[1].ended = Ended(evidence=evidence, at=START)
    plan = decide(CCFBackupStatus(attempts=1, node="n1"), backup_pod(), network=status)
    assert plan.status.failures == len(plan.delete) == failures


def test_copy_fails_once_its_node_has_failed() -> None:
    status = network()
    status.nodes[1].absence = NodeAbsence(cause="DiskHung", since=START)
    begun = CCFBackupStatus(attempts=1, node="n1")
    assert [decide(begun, backup_pod(), now=now, network=status).status.failures for now in (10, 60)] == [0, 1]


def test_a_backup_that_is_refused_for_its_branch_is_not_retried() -> None:
    report = BackupReport(problem="Set another prefix.", failure=Failure.OTHER_BRANCH)
    plan = decide(CCFBackupStatus(attempts=1), backup_pod(dump_report(report), code=1))
    assert (condition(plan), is_finished(plan.status)) == (("False", "OtherBranch"), True)
    assert [one.reason for one in backup_events(CCFBackupStatus(), plan.status)] == ["OtherBranch"]
    assert decide(plan.status, now=10**6).create is None
