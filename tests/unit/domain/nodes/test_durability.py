import pytest

from ccf_operator.api.durability import NodeDurability, SyncState
from ccf_operator.api.node_status import Command, TerminationEvidence
from ccf_operator.api.spec import Recovery
from ccf_operator.cli.preflight.recovery import judge_deleted_hosts, judge_mode
from ccf_operator.cli.preflight.storage import judge_durability
from ccf_operator.contract.stage_report import Outcome, Report, SyncCheck, termination_message
from ccf_operator.domain.adoption.volume_annotations import annotation_of
from ccf_operator.domain.nodes.durability import updated_durability, with_disk_evidence
from ccf_operator.domain.observation import ContainerView, SyncReport, staged_with
from ccf_operator.domain.presentation.durability_summary import summarize_durability
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.recovery.data_loss.assessment import why_writes_may_be_lost
from ccf_operator.domain.recovery.data_loss.findings import DiskDoubt
from support.domain import given

PERIODIC, PLANNED = NodeDurability(mode="Periodic"), NodeDurability(mode="Synchronous")
VERIFIED = NodeDurability(mode="Synchronous", state="Working", latency_ms=2)
RUNNING = ContainerView(running=True)
REPORTED, TAINTED = TerminationEvidence.CONTAINER_TERMINATED, TerminationEvidence.OUT_OF_SERVICE
REBOOTED = {"boot_id": "another"}


def staged(name, **report):
    return given.pod(name, stage=staged_with(termination_message(Report(Outcome.STAGED, **report))))


@pytest.mark.parametrize(
    ("sync", "own_vm", "state"),
    [
        (SyncCheck(latency_ms=0), None, SyncState.WORKING),
        (SyncCheck(problem="The file system is nfs4."), None, SyncState.FAILED),
        (None, None, SyncState.FAILED),
        (SyncCheck(latency_ms=0), True, SyncState.FAILED),
    ],
)
def test_synchronous_writes_count_only_if_stage_verified_them_in_the_nodes_own_pod(sync, own_vm, state):
    record = given.record("a", durability=PLANNED, own_vm=own_vm)
    assert updated_durability(record, staged("a", sync=sync), None).state is state


def test_the_verification_outlasts_a_pod_that_restarted_after_a_reboot():
    pod = given.pod("a", stage=given.ended_container(3))
    assert updated_durability(given.record("a", durability=VERIFIED), pod, None) == VERIFIED


@pytest.mark.parametrize(
    ("syncer", "report", "state"),
    [
        (RUNNING, None, SyncState.PENDING),
        (RUNNING, SyncReport(0.1), SyncState.WORKING),
        (RUNNING, SyncReport(0, "It does not respond."), SyncState.PENDING),
        (RUNNING, SyncReport(11), SyncState.FAILED),
        (ContainerView(waiting_reason="CrashLoopBackOff"), None, SyncState.FAILED),
        (None, None, SyncState.FAILED),
    ],
)
def test_the_periodic_state_follows_the_sidecar(syncer, report, state):
    record = given.record("a", durability=PERIODIC)
    assert updated_durability(record, given.pod("a", syncer=syncer), report).state is state


def doubt_after(*observations, durability=None, evidence=REPORTED, kept=True):
    """Return the doubt about a terminated node after some observations.

    Each is the state of its Kubernetes node m1 (None if deleted), and the Kubernetes node that has read its ledger.
    """
    node = given.record("a", durability=durability, ended=given.terminated(evidence, kept=kept))
    for host, read_on in observations:
        reader = given.record(
            "r", volume="v-a", generation=1, command=Command.RECOVER, machine=given.host_record(read_on or "")
        )
        status = given.status(node, *([reader] if read_on else []))
        machines = {"m1": given.machine(**host)} if host is not None else {}
        context = given.context(status, machines=machines, pods={"r": staged("r", synced=0)})
        node.ended = with_disk_evidence(context, node)
    return why_writes_may_be_lost(given.status(node), node.node_id)


@pytest.mark.parametrize(
    ("observations", "is_intact"),
    [
        pytest.param([({}, "m1")], True, id="read under the same boot ID"),
        pytest.param([({}, "m2")], True, id="read elsewhere while the host runs"),
        pytest.param([({}, "m1"), (REBOOTED, "m1")], True, id="reboot after the candidate synced it"),
        pytest.param([({"ready": False}, None), ({}, "m1")], True, id="kubelet was briefly down"),
        pytest.param([({}, None), (REBOOTED, "m1")], False, id="reboot before it was read"),
        pytest.param([({"ready": False}, "m2")], False, id="read elsewhere while the host is down"),
        pytest.param([({"out_of_service": True}, None)], False, id="host declared off"),
        pytest.param([(None, "m2")], False, id="host deleted"),
    ],
)
def test_a_cached_ledger_is_intact_only_if_it_is_read_before_its_host_goes_down(observations, is_intact):
    assert doubt_after(*observations, durability=PERIODIC) is (None if is_intact else DiskDoubt.MACHINE_RESTARTED)


@pytest.mark.parametrize(
    ("durability", "evidence", "observation", "doubt"),
    [
        (VERIFIED, REPORTED, (REBOOTED, "m1"), None),
        (PLANNED, REPORTED, (REBOOTED, "m1"), DiskDoubt.MACHINE_RESTARTED),
        (VERIFIED, TAINTED, (REBOOTED, "m1"), None),
        (VERIFIED, TAINTED, ({"out_of_service": True}, "m2"), DiskDoubt.OUT_OF_SERVICE),
        (VERIFIED, TAINTED, (REBOOTED, "m2"), DiskDoubt.OUT_OF_SERVICE),
        (VERIFIED, TAINTED, ({**REBOOTED, "uid": "another"}, "m1"), DiskDoubt.OUT_OF_SERVICE),
        (VERIFIED, TerminationEvidence.MACHINE_DELETED, (None, "m2"), DiskDoubt.MACHINE_DELETED),
    ],
)
def test_a_synchronous_ledger_is_intact_once_its_writer_provably_stopped(durability, evidence, observation, doubt):
    assert doubt_after(observation, durability=durability, evidence=evidence, kept=False) is doubt


@pytest.mark.parametrize(("durable", "cached_on"), [(None, given.host_record()), (True, None)])
def test_the_annotation_names_the_host_that_may_still_cache_the_ledger(durable, cached_on):
    status = given.status(given.record("a", ended=given.terminated().model_copy(update={"durable": durable})))
    annotation = annotation_of(given.context(status), status.volumes[0])
    assert (annotation.disk_kept, annotation.cached_on) == (True, cached_on)


@pytest.mark.parametrize(
    ("version", "members", "ledger_ends_with", "doubt"),
    [
        ("7.0.15", "a", "a", DiskDoubt.SINGLE_NODE),
        (None, "a", "a", DiskDoubt.SINGLE_NODE),
        ("7.0.14", "a", "a", None),
        ("6.0.28", "a", "a", None),
        ("7.0.15", "ab", "ab", None),
        ("7.0.15", "ab", "a", DiskDoubt.SINGLE_NODE),
        ("7.0.15", "a", "ab", None),
    ],
)
def test_a_single_node_of_a_recent_version_may_lack_reported_commits(version, members, ledger_ends_with, doubt):
    survey = given.survey(configurations={10: members, 15: ledger_ends_with})
    attempt = given.attempt(given.recovered("a", "2.20", survey=survey), members=members)
    status = given.status(given.record("a", ended=given.terminated(), ccf_version=version), attempt=attempt)
    assert why_writes_may_be_lost(status, given.node_id("a")) is doubt


@pytest.mark.parametrize(("exit_code", "is_intact"), [(0, True), (137, False)])
def test_a_single_node_that_exited_normally_has_written_everything(exit_code, is_intact):
    node = given.record("a", ended=given.terminated().model_copy(update={"exit_code": exit_code}), ccf_version="7.0.24")
    status = given.status(node, configuration=given.configuration("a"))
    assert (why_writes_may_be_lost(status, node.node_id) is None) == is_intact
    assert annotation_of(given.context(status), status.volumes[0]).disk_kept == is_intact


def failed(mode):
    return NodeDurability(mode=mode, state="Failed", message="The cause.")


@pytest.mark.parametrize(
    ("mode", "nodes", "status", "reason"),
    [
        ("Synchronous", [VERIFIED, VERIFIED], True, "Synchronous"),
        ("Synchronous", [VERIFIED, VERIFIED.model_copy(update={"latency_ms": 26})], True, "SlowDisk"),
        ("Synchronous", [VERIFIED, PLANNED], None, "NotReported"),
        ("Synchronous", [VERIFIED, failed("Synchronous")], False, "Unsupported"),
        ("Synchronous", [VERIFIED, None], False, "RolloutPending"),
        ("Synchronous", [VERIFIED], False, "SingleNode"),
        ("Periodic", [PERIODIC, PERIODIC], False, "Periodic"),
        ("Periodic", [PERIODIC, failed("Periodic")], False, "SyncFailing"),
        ("None", [None, None], False, "NotSynced"),
    ],
)
def test_the_condition_is_true_only_for_verified_synchronous_writes(mode, nodes, status, reason, wording):
    records = [
        given.record(name, durability=one, joined_at=given.START, ccf_version="7.0.24")
        for name, one in zip("ab", nodes, strict=False)
    ]
    known = given.status(*records, configuration=given.configuration(*(record.name for record in records)))
    found = summarize_durability(given.context(known, spec=given.spec(storage={"durability": mode})))
    assert (found.status, found.reason) == (status, reason)
    assert found.message == wording


def test_the_age_of_the_last_sync_is_exported():
    context = given.context(given.status(given.record("a")), syncs={"a": SyncReport(12.5)})
    [sample] = [one for one in measure(context) if one.metric == "ccf_volume_sync_age_seconds"]
    assert (sample.value, sample.labels) == (12.5, {"persistentvolumeclaim": "v-a"})


@pytest.mark.parametrize(
    ("mode", "sidecar", "result"),
    [
        ("None", {}, "warning"),
        ("Synchronous", {}, "pass"),
        ("Periodic", {"name": "sync", "restartPolicy": "Always"}, "pass"),
        ("Periodic", {"name": "sync"}, "warning"),
        ("Periodic", {"name": "another", "restartPolicy": "Always"}, "warning"),
    ],
)
def test_the_check_warns_if_nothing_would_sync_the_ledger(mode, sidecar, result):
    admitted = {"spec": {"initContainers": [{"name": "stage"}, sidecar]}}
    assert judge_durability(given.spec(storage={"durability": mode}), given.status(), admitted).result == result


@pytest.mark.parametrize(
    ("changes", "missing"),
    [
        ({}, None),
        ({"nodes": 1}, "more than one node"),
        ({"storage": {"durability": "Periodic"}}, "Synchronous durability"),
        ({"recovery": {"standingApproval": {"deletedHostsCannotWrite": True}}}, "allVolumesVerified"),
    ],
)
def test_check_warns_if_the_assertion_about_deleted_hosts_can_never_apply(changes, missing):
    standing = {"allVolumesVerified": True, "deletedHostsCannotWrite": True}
    settings = {"nodes": 3, "storage": {"durability": "Synchronous"}, "recovery": {"standingApproval": standing}}
    findings = judge_deleted_hosts(given.spec(**settings | changes))
    assert [missing in finding.message for finding in findings] == ([True] if missing else [])


def test_the_check_warns_about_settings_that_cannot_have_their_effect():
    single = given.spec(nodes=1, storage={"durability": "Synchronous"})
    assert judge_durability(single, given.status(), None).result == "warning"
    manual = Recovery(mode="Manual", standing_approval={"allVolumesVerified": True})
    assert [finding.result for finding in judge_mode(manual)] == ["warning"]
