"""What the operator concludes from the last output of a node."""

import pytest

from ccf_operator.api.node_status import Machine, StopReason
from ccf_operator.api.status import RefusedAttestation
from ccf_operator.domain.effects import ReleasePod
from ccf_operator.domain.membership.first_node import may_have_served
from ccf_operator.domain.membership.joiner_state import count_failure
from ccf_operator.domain.nodes.records import pod_changes
from ccf_operator.domain.nodes.termination import describe_ccf_failure, prove_node_termination
from ccf_operator.domain.observation import ProbeOutput
from ccf_operator.domain.obstacles.full_volumes import full_volumes
from ccf_operator.domain.steps.node_records import update_state
from support.domain.given import START, configuration, context, ended_container, pod, record, status
from unit.ccf.log_ends import NO_SPACE, in_json, recorded, refusal, refusal_of_ccf_6, reported

FORMATS = pytest.mark.parametrize("written", [str, in_json], ids=["text", "JSON"])


def exited(code, log, reason="Error"):
    """Return the record of a node whose container terminated with this log."""
    node = record("n", machine=Machine(name="host-1"))
    container = ended_container(code, reason=reason, message=reported(log))
    node.ended = prove_node_termination(node, pod("n", ccf=container), None, START, START)
    return node


def join_failure(log):
    return count_failure(None, exited(1, log), "The node terminated.", START)


@FORMATS
@pytest.mark.parametrize("release", [refusal, refusal_of_ccf_6])
@pytest.mark.parametrize(
    ("why", "refused"),
    [
        ("Quote host data is not authorised", "HostData"),
        ("Quote does not contain known enclave measurement", "Measurement"),
        ("UVM endorsements are not authorised", "UvmEndorsement"),
        ("Quote CPUID is unknown", "Tcb"),
        ("Quote TCB version is too low", "Tcb"),
        ("Quote could not be verified", "Other"),
        ("Quote does not contain trusted host data", "Other"),
        ("Quote report data does not match the hash of the public key for this node", "Other"),
        ("Quote report data does not contain node's public key hash", "Other"),
    ],
)
def test_each_refusal_is_classified_and_quoted(written, release, why, refused):
    failures = join_failure(written(release(why)))
    assert failures.refused == refused
    assert why in failures.said


def test_name_of_the_join_target_does_not_change_the_class_of_a_refusal():
    log = refusal("Quote could not be verified").replace("127.77.4.1", "uvm-measurement-0")
    assert join_failure(log).refused is RefusedAttestation.OTHER


def test_later_failures_do_not_push_the_refusal_out_of_the_status():
    later = "2027-01-08T12:38:35.4Z 0 [fail ] CCF/src/host/run.cpp:944 | Leaked handle: type=tcp, ptr=0x55d0c0a1b2c0\n"
    log = refusal("UVM endorsements are not authorised") + later * 9
    assert join_failure(log + later).refused is RefusedAttestation.UVM_ENDORSEMENT


def test_refusal_whose_cause_was_cut_off_is_not_blamed_on_the_host_data():
    log = "".join(line for line in refusal("").splitlines(keepends=True) if "InvalidQuote" not in line)
    assert join_failure(log).refused is RefusedAttestation.OTHER


@FORMATS
def test_joiner_that_does_not_trust_its_target_gets_a_hint_about_the_clock(written):
    failures = join_failure(written(recorded("joiner-clock-behind")))
    assert "the clock of Kubernetes node host-1" in failures.message
    assert failures.said.count("TLS certificate trust check failed") == 1
    assert failures.refused is None


@pytest.mark.parametrize(
    ("error", "is_hinted"),
    [
        ("TLS 1 invalid cert on handshake: certificate is not yet valid [error:0A000086]", True),
        ("TLS certificate trust check failed: Problem with the SSL CA cert (path? access rights?) (77)", False),
        ("SSL connect error (35)", False),
    ],
)
def test_clock_is_suspected_only_if_a_certificate_was_rejected(error, is_hinted):
    failures = join_failure(f"Early error when joining existing network at a:1: {error}. Shutting down node")
    assert ("clock" in failures.message) is is_hinted


@pytest.mark.parametrize(
    ("name", "ending"),
    [
        ("full-disk-backup", "No space left on device (errno 28)"),
        ("recover-damaged-first-entry", "after the fixed 8-byte ledger entry header"),
        ("full-disk-primary", "Fatal error: Task failed with an exception"),
        ("full-disk-primary-json", "Fatal error: Task failed with an exception"),
    ],
)
def test_message_of_a_failed_task_ends_with_its_cause_if_the_kubelet_reports_it(name, ending):
    assert describe_ccf_failure(exited(134, recorded(name)).ended).endswith(ending)


@pytest.mark.parametrize(
    ("logged", "summary"),
    [
        ("Error starting node: Invalid file: {\n  1\n}", "Node startup failed; see stdout logs for details"),
        ("Exception in ccf::run: bind failed", "Enclave runtime thread failed; see stdout logs for details"),
        ("Failed to verify startup snapshot: wrong digest", "Failed to verify startup snapshot"),
    ],
)
def test_summary_on_standard_error_does_not_follow_the_logged_cause(logged, summary):
    log = f"2027-01-08T12:38:35.4Z 0 [fail ] CCF/src/host/run.cpp:585 | {logged}\nFatal error: {summary}\n"
    assert exited(1, log).ended.message == logged


def aborted_primary(output, after=0):
    """Return a draft after the step that records the state of a busy primary whose log was read with this result."""
    log = recorded("full-disk-primary")
    node = exited(134, log)
    node.stop = StopReason.REPLACED
    known = status(record("a"), node, configuration=configuration("a", "n"))
    known.join_failures = count_failure(None, node, "The node terminated.", START)
    pods, probes = {"n": pod("n", ccf=ended_container(134, message=reported(log)))}, {"uid-n": output} if output else {}
    draft = context(known, pods=pods, probes=probes, after=after)
    update_state(draft, draft.status.node("n"))
    return draft


@pytest.mark.parametrize(
    ("cause", "said"),
    [
        (NO_SPACE, "because the volume is full"),
        ("Failed to write entry to ledger", "may be full"),
        ("Failed to write positions table offset to ledger", "may be full"),
    ],
)
def test_full_volume_is_reported_as_certain_only_if_the_log_names_the_errno(cause, said):
    draft = aborted_primary(ProbeOutput(task_failure=cause))
    [obstacle] = full_volumes(draft)
    assert said in obstacle.message
    assert draft.status.node("n").ended.message == cause
    assert draft.status.join_failures.said.endswith(cause)


@pytest.mark.parametrize(
    "output",
    [
        None,
        ProbeOutput(),
        ProbeOutput(problem="forbidden"),
        ProbeOutput(task_failure="Failed to flush entry to ledger: Input/output error"),
    ],
)
def test_stack_trace_or_disk_error_is_not_reported_as_a_full_volume(output):
    assert list(full_volumes(aborted_primary(output))) == []


@pytest.mark.parametrize(
    ("output", "after", "goes"), [(None, 9, False), (None, 10, True), (ProbeOutput(problem="forbidden"), 0, True)]
)
def test_pod_of_an_aborted_node_is_kept_until_its_log_is_fetched_or_a_timeout_passes(output, after, goes):
    assert (ReleasePod("n", "uid-n") in pod_changes(aborted_primary(output, after))) is goes


UNREADABLE = "Could not open file /ledger/snapshots/snapshot_9_10.committed"
READY = "2027-01-08T12:38:35.4Z 0 [info ] CCF/src/host/run.cpp:284 | Entering event loop\n"


@pytest.mark.parametrize("line", [f"Fatal error: {UNREADABLE}", UNREADABLE, "Fatal error: Could not read file a"])
def test_exit_code_255_is_a_failure_of_ccf_if_it_could_not_read_a_file(line):
    assert describe_ccf_failure(exited(255, f"{READY}{line}\n").ended) == f"CCF exited with code 255: {line}"


@pytest.mark.parametrize(
    ("reason", "log"),
    [
        ("Unknown", ""),
        ("Unknown", f"Fatal error: {UNREADABLE}\n"),
        ("Error", ""),
        ("Error", READY),
        ("Error", READY.replace("Entering event loop", UNREADABLE)),
        ("Error", f"{UNREADABLE}\nsh: continuing without it\n"),
    ],
)
def test_exit_code_255_is_otherwise_a_stop_of_the_host(reason, log):
    assert describe_ccf_failure(exited(255, log, reason).ended) is None


def test_first_node_with_exit_code_255_may_have_served_whatever_it_logged():
    assert may_have_served(exited(255, f"Fatal error: {UNREADABLE}\n"))
