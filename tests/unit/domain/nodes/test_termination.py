from datetime import datetime
from typing import Any

import pytest

from ccf_operator.api.node_status import Ended, NodeRecord, TerminationEvidence
from ccf_operator.domain.nodes.termination import (
    describe_termination,
    may_have_run_unseen,
    prove_node_termination,
    prove_pod_termination,
)
from ccf_operator.domain.observation import ContainerView, MachineView, PodView, Terminated
from support.domain.given import START, at, ended_container, host_record, machine, pod, record

WAITING = ContainerView(waiting_reason="PodInitializing")
DONE = ContainerView(terminated=Terminated(0))


def pod_termination(view: PodView | None, *machines: MachineView, boot_id: str | None = "boot-m1") -> Ended | None:
    return prove_pod_termination(host_record(boot_id=boot_id), view, {m.name: m for m in machines}, START)


def evidence(view: PodView | None, *machines: MachineView) -> TerminationEvidence | None:
    found = pod_termination(view, *machines)
    return found.evidence if found is not None else None


def test_terminated_container_proves_termination_while_the_pod_phase_is_running() -> None:
    view = pod("n", phase="Running", ccf=ended_container(137, message="Killed"))
    found = pod_termination(view, machine())
    assert found is not None
    assert (found.evidence, found.exit_code, found.message) == (TerminationEvidence.CONTAINER_TERMINATED, 137, "Killed")


@pytest.mark.parametrize("phase", ["Pending", "Running", "Succeeded", "Failed", "Unknown"])
def test_pod_phase_does_not_prove_termination_of_a_running_container(phase: str) -> None:
    assert evidence(pod("n", phase=phase, deleting=True), machine()) is None


@pytest.mark.parametrize("silent", [machine(ready=False), machine(ready=True)])
def test_missing_pod_or_unready_host_does_not_prove_termination(silent: MachineView) -> None:
    assert evidence(None, silent) is None


def test_out_of_service_or_deleted_host_proves_termination() -> None:
    assert evidence(None, machine(out_of_service=True)) is TerminationEvidence.OUT_OF_SERVICE
    assert evidence(None, machine(uid="another")) is TerminationEvidence.MACHINE_DELETED
    assert evidence(None) is TerminationEvidence.MACHINE_DELETED


def test_missing_host_counts_as_deleted_even_if_it_was_never_recorded() -> None:
    view = pod("n", machine="m9")
    found = prove_pod_termination(None, view, {"m1": machine()}, START)
    assert found is not None
    assert found.evidence is TerminationEvidence.MACHINE_DELETED
    assert prove_pod_termination(None, view, None, START) is None


def test_unreadable_host_list_does_not_prove_termination() -> None:
    assert prove_pod_termination(host_record(), pod("n"), None, START) is None


def test_failed_stage_container_proves_that_the_node_never_started() -> None:
    view = pod("n", stage=ContainerView(terminated=Terminated(3, message="claimed")), ccf=WAITING)
    found = pod_termination(view, machine())
    assert found is not None
    assert (found.evidence, found.exit_code) == (TerminationEvidence.NEVER_STARTED, 3)


def test_pod_deleted_before_scheduling_counts_as_never_started() -> None:
    assert evidence(pod("n", machine=None, ccf=ContainerView(), stage=ContainerView()), machine()) is None
    gone = pod("n", machine=None, deleting=True, ccf=ContainerView(), stage=ContainerView())
    assert evidence(gone, machine()) is TerminationEvidence.NEVER_STARTED


REJECTIONS = ("NodeAffinity", "UnexpectedAdmissionError", "OutOfcpu", "Evicted", "Preempting", "NodeShutdown", "")
NEVER_SEEN_RUNNING = record("n", node_id=None)
"""A node that was never seen running. By default, a record has a node ID, which means that the node has run."""
RAN = (record("n"), record("n", node_id=None, started_at=START))


@pytest.mark.parametrize(
    ("known", "proven"),
    [
        ({"stop": "Loser"}, True),
        ({}, False),
        ({"stop": "Loser", "pod_uid": None}, False),
        ({"stop": "Loser", "machine": host_record()}, False),
        ({"stop": "Loser", "node_id": "n"}, False),
        ({"stop": "Loser", "started_at": START}, False),
    ],
    ids=["told to stop", "wanted", "never created", "had a machine", "has an id", "was seen to run"],
)
def test_stopped_node_without_a_pod_or_known_host_counts_as_terminated_but_may_have_run(
    known: dict[str, Any], proven: bool
) -> None:
    """This happens when an old status is restored. The node is treated as possibly alive."""
    found = node_termination(record("a", **{"machine": None, "node_id": None, **known}), None, machine())
    assert (found is not None and may_have_run_unseen(found)) is proven
    assert (found is not None) is proven


def rejected(reason: str = "NodeAffinity", **fields: Any) -> PodView:
    """Return a pod that the kubelet has rejected. It no longer has container statuses."""
    nothing = ContainerView()
    return pod("n", **{"phase": "Failed", "reason": reason, "stage": nothing, "ccf": nothing, **fields})


def node_termination(
    of: NodeRecord, view: PodView | None, *machines: MachineView, since: datetime | None = START
) -> Ended | None:
    return prove_node_termination(of, view, {m.name: m for m in machines or (machine(),)}, START, since)


@pytest.mark.parametrize("reason", REJECTIONS)
@pytest.mark.parametrize("phase", ["Failed", "Succeeded"])
@pytest.mark.parametrize("of", RAN, ids=["has an id", "was seen to run"])
def test_pod_rejection_does_not_prove_termination_of_a_node_that_has_run(
    of: NodeRecord, phase: str, reason: str
) -> None:
    assert node_termination(of, rejected(reason, phase=phase)) is None
    assert node_termination(of, rejected(reason, phase=phase, deleting=True)) is None
    assert node_termination(of, rejected(reason, phase=phase, machine=None, deleting=True)) is None


@pytest.mark.parametrize("of", RAN, ids=["has an id", "was seen to run"])
def test_stale_pod_status_or_repeated_staging_does_not_prove_termination(of: NodeRecord) -> None:
    assert node_termination(of, pod("n", phase="Pending", stage=ContainerView(), ccf=ContainerView())) is None
    refused = ContainerView(terminated=Terminated(3, "Error", "gen-0 is claimed by n"))
    assert node_termination(of, pod("n", phase="Failed", stage=refused, ccf=WAITING)) is None


@pytest.mark.parametrize("of", RAN, ids=["has an id", "was seen to run"])
def test_kubelet_report_or_taint_proves_termination_of_a_rejected_pod(of: NodeRecord) -> None:
    report = node_termination(of, rejected(ccf=ended_container(137)))
    word = node_termination(of, rejected(), machine(out_of_service=True))
    assert report is not None
    assert report.evidence is TerminationEvidence.CONTAINER_TERMINATED
    assert word is not None
    assert word.evidence is TerminationEvidence.OUT_OF_SERVICE


@pytest.mark.parametrize("deleting", [True, False])
@pytest.mark.parametrize("reason", REJECTIONS)
def test_rejected_node_never_seen_running_counts_as_never_started_with_the_reason(reason: str, deleting: bool) -> None:
    found = node_termination(NEVER_SEEN_RUNNING, rejected(reason, deleting=deleting, message="node(s) didn't match"))
    assert found is not None
    assert found.evidence is TerminationEvidence.NEVER_STARTED
    assert (found.reason, found.message, found.disk_kept) == (reason or "Failed", "node(s) didn't match", False)


@pytest.mark.parametrize(("since", "unseen"), [(START, False), (at(1), True), (None, True)])
def test_rejected_node_may_have_run_if_the_watch_had_a_gap_since_it_was_planned(
    since: datetime | None, unseen: bool
) -> None:
    refused = ContainerView(terminated=Terminated(3, "Error", "gen-0 is claimed by n"))
    bad = ContainerView(terminated=Terminated(1, "Error", "no space left"))
    for view in (rejected(), pod("n", phase="Failed", stage=refused, ccf=WAITING)):
        found = node_termination(NEVER_SEEN_RUNNING, view, since=since)
        assert found is not None
        assert may_have_run_unseen(found) is unseen
    for view in (
        pod("n", phase="Failed", stage=bad, ccf=WAITING),
        rejected(phase="Pending", machine=None, deleting=True),
    ):
        found = node_termination(NEVER_SEEN_RUNNING, view, since=since)
        assert found is not None
        assert not may_have_run_unseen(found), "it was never claimed, or never had a machine"


def test_rejection_does_not_prove_termination_of_an_unrecorded_pod() -> None:
    assert evidence(rejected(), machine()) is None
    assert evidence(rejected(), machine(out_of_service=True)) is TerminationEvidence.OUT_OF_SERVICE


def test_a_pod_that_is_still_staging_may_yet_start() -> None:
    staging = pod("n", phase="Failed", stage=ContainerView(running=True), ccf=WAITING)
    assert evidence(staging, machine()) is None
    assert node_termination(NEVER_SEEN_RUNNING, staging) is None


def test_disk_counts_as_kept_if_the_host_has_not_rebooted() -> None:
    view = pod("n", ccf=ended_container())
    found = pod_termination(view, machine())
    assert found is not None
    assert found.disk_kept


@pytest.mark.parametrize(
    ("now", "then"),
    [(machine(boot_id="another"), "boot-m1"), (machine(uid="another"), "boot-m1"), (machine(), None)],
    ids=["rebooted", "replaced", "boot unknown"],
)
def test_disk_does_not_count_as_kept_if_the_host_may_have_rebooted(now: MachineView, then: str | None) -> None:
    found = pod_termination(pod("n", ccf=ended_container()), now, boot_id=then)
    assert found is not None
    assert not found.disk_kept


@pytest.mark.parametrize("reason", ["Unknown", "ContainerStatusUnknown"])
def test_disk_does_not_count_as_kept_if_the_runtime_missed_the_termination(reason: str) -> None:
    # After a power failure, the kubelet can report the termination before the Node shows its new boot ID.
    found = pod_termination(pod("n", ccf=ended_container(255, reason=reason)), machine())
    assert found is not None
    assert found.evidence is TerminationEvidence.CONTAINER_TERMINATED
    assert not found.disk_kept


@pytest.mark.parametrize(
    ("fields", "stop", "machines", "unseen"),
    [
        ({"deleting": True, "ccf": WAITING}, "TargetGone", {"m1": machine()}, False),
        ({"deleting": True, "ccf": WAITING}, "NotStarted", {"m1": machine()}, False),
        ({"deleting": True, "ccf": WAITING}, "Replaced", {"m1": machine()}, False),
        ({"deleting": True, "ccf": WAITING}, None, {"m1": machine()}, True),
        ({"deleting": True, "ccf": ContainerView()}, "NotStarted", {"m1": machine()}, True),
        ({"deleting": False, "ccf": WAITING}, "NotStarted", {"m1": machine()}, True),
    ],
    ids=[
        "hopeless",
        "given up",
        "replaced",
        "not seen to wait before",
        "nothing of it is reported",
        "given up by its kubelet",
    ],
)
def test_stopped_pod_that_the_kubelet_still_reports_as_waiting_never_ran(
    fields: dict[str, Any], stop: str | None, machines: dict[str, MachineView], unseen: bool
) -> None:
    of = record("n", node_id=None, started_at=None, stop=stop, state="Attaching")
    found = prove_node_termination(of, pod("n", phase="Failed", stage=ContainerView(), **fields), machines, START, None)
    assert found is not None
    assert found.unseen is unseen


def test_termination_message_includes_why_the_node_did_not_start(wording) -> None:
    """The cause can be an eviction or the failure of a third-party container."""
    none = {"ccf": ContainerView(), "stage": ContainerView(), "phase": "Failed"}
    mesh = {"mesh": ContainerView(terminated=Terminated(1, "Error", "no route")), "done": DONE}
    for fields, data in (
        ({"reason": "Evicted", "message": "low on ephemeral-storage"}, ["Evicted", "low on ephemeral-storage"]),
        ({"others": mesh}, ["Failed", "mesh", "no route"]),
        ({}, ["Failed"]),
    ):
        ended = prove_node_termination(
            NEVER_SEEN_RUNNING, pod("n", **{**none, **fields}), {"m1": machine()}, START, START
        )
        assert ended is not None
        assert ended.evidence is TerminationEvidence.NEVER_STARTED
        assert all(part in describe_termination(ended) for part in data)
        assert describe_termination(ended) == wording


def test_oom_kill_is_recorded_and_named_in_the_termination_message() -> None:
    killed = ContainerView(terminated=Terminated(137, "OOMKilled"))
    for fields in ({"ccf": killed}, {"stage": killed, "ccf": WAITING}):
        ended = pod_termination(pod("n", **fields), machine())
        assert ended is not None
        assert ended.out_of_memory
        assert "OOMKilled" in describe_termination(ended)
