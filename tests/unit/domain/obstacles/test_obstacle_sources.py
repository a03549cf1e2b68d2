from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import (
    Command,
    Ended,
    NeverRan,
    NodeRecord,
    Silence,
    StopReason,
    TerminationEvidence,
    UnresponsiveCause,
)
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.nodes.termination import prove_node_termination
from ccf_operator.domain.observation import (
    ContainerView,
    EventView,
    MachineView,
    NamesView,
    NotReady,
    PodView,
    Resolution,
)
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.model.labels import VOLUME
from model.storage_driver import repeated_event
from support.domain import given

PULL_BACKOFF = ContainerView(waiting_reason="ImagePullBackOff", waiting_message='Back-off pulling image "x"')


def obstacle_ids(of: NetworkStatus, **fields: Any) -> list[str]:
    """The source, object and reason of each obstacle."""
    return [f"{one.source}/{one.object}/{one.reason}" for one in find_obstacles(given.context(of, **fields))]


def message(of: NetworkStatus, **fields: Any) -> str:
    """The messages of the obstacles, one on each line."""
    return "\n".join(one.message for one in find_obstacles(given.context(of, **fields)))


def pods(**fields: Any) -> dict[str, PodView]:
    return {"a": given.pod("a", **fields)}


def test_healthy_network_has_no_obstacles() -> None:
    assert obstacle_ids(given.status(given.record("a"))) == []


@pytest.mark.parametrize(
    ("pod", "expected", "data"),
    [
        ({"ccf": PULL_BACKOFF}, ["Kubelet/Pod a/ImagePullBackOff"], ["ccf", PULL_BACKOFF.waiting_message]),
        (
            {"stage": ContainerView(waiting_reason="CreateContainerConfigError", waiting_message="no secret")},
            ["Kubelet/Pod a/CreateContainerConfigError"],
            ["stage", "no secret"],
        ),
        ({"ccf": ContainerView(waiting_reason="PodInitializing")}, [], []),
        ({"stage": ContainerView(waiting_reason="ContainerCreating")}, [], []),
        (
            {"others": {"proxy": ContainerView(waiting_reason="CrashLoopBackOff")}},
            ["Kubelet/Pod a/CrashLoopBackOff"],
            ["proxy"],
        ),
        (
            {"scanner": ContainerView(waiting_reason="ErrImagePull", waiting_message="gone")},
            ["Kubelet/Pod a/ImagePullBackOff"],
            ["scanner", "gone"],
        ),
        ({"ccf": PULL_BACKOFF, "deleting": True}, [], []),
        ({"ccf": PULL_BACKOFF, "owner_uid": "another"}, [], []),
    ],
    ids=["image", "config", "initializing", "creating", "sidecar", "scanner", "deleting", "other owner"],
)
def test_container_errors_of_active_owned_pods_are_obstacles(
    pod: dict[str, Any], expected: list[str], data: list[str], wording
) -> None:
    of = given.status(given.record("a"))
    assert obstacle_ids(of, pods=pods(**pod)) == expected
    if expected:
        text = message(of, pods=pods(**pod))
        assert all(part in text for part in data)
        assert text == wording


def test_unschedulable_pod_is_an_obstacle_after_ten_seconds() -> None:
    unplaced = pods(unschedulable="0/3 nodes", created_at=given.at(0))
    assert obstacle_ids(given.status(given.record("a")), pods=unplaced, after=9) == []
    assert obstacle_ids(given.status(given.record("a")), pods=unplaced, after=10) == ["Scheduler/Pod a/Unschedulable"]
    assert message(given.status(given.record("a")), pods=unplaced, after=10) == "0/3 nodes"


def test_obstacle_names_the_cordoned_host_that_has_the_pods_volume(wording) -> None:
    unplaced = pods(unschedulable="0/3 nodes", machine=None, created_at=given.at(-60), labels={VOLUME: "v-a"})
    of = given.status(given.record("a"), volumes=[given.volume("v-a", machine="m1")])
    cordoned = {"m1": given.machine(cordoned=True)}
    assert obstacle_ids(of, pods=unplaced, machines=cordoned) == ["Scheduler/Pod a/Cordoned"]
    text = message(of, pods=unplaced, machines=cordoned)
    assert all(data in text for data in ("v-a", "m1", "0/3 nodes"))
    assert text == wording
    assert obstacle_ids(of, pods=unplaced, machines={"m1": given.machine()}) == ["Scheduler/Pod a/Unschedulable"]
    assert obstacle_ids(of, pods=unplaced, machines=None) == ["Scheduler/Pod a/Unschedulable"]


@pytest.mark.parametrize(
    ("last_used_on", "machines", "is_advised"),
    [
        pytest.param(None, {"m1": given.machine(ready=False)}, False, id="new volume"),
        pytest.param("m1", {"m1": given.machine()}, False, id="ready host"),
        pytest.param("m1", {"m1": given.machine(ready=False)}, True, id="host is down"),
        pytest.param("m1", {}, True, id="host was deleted"),
        pytest.param("m1", None, True, id="hosts cannot be read"),
    ],
)
def test_return_of_a_host_is_advised_only_if_it_had_the_volume_and_may_be_down(
    last_used_on: str | None, machines: dict[str, MachineView] | None, is_advised: bool
) -> None:
    unplaced = pods(unschedulable="0/3 nodes", machine=None, created_at=given.at(-60), labels={VOLUME: "v-a"})
    of = given.status(given.record("a"), volumes=[given.volume("v-a", machine=last_used_on)])
    [obstacle] = find_obstacles(given.context(of, pods=unplaced, machines=machines))
    advice = step_for(obstacle, "bank").text
    assert ("bring" in advice, "m1" in advice) == (is_advised, is_advised)


def events_with(reason: str) -> tuple[EventView, ...]:
    return (EventView(reason, f"words of {reason}", given.START, given.START),)


def test_events_are_obstacles_only_for_pending_pods_and_pvcs_of_the_network() -> None:
    attaching = pods(stage=ContainerView(), ccf=ContainerView(), ip=None, phase="Pending")
    claims = {"v-a": given.claim("v-a", phase="Pending", volume_name=None)}
    events = {
        "uid-a": events_with("FailedMount"),
        "uid-v-a": events_with("ProvisioningFailed"),
        "uid-b": events_with("FailedMount"),
    }
    of = given.status(given.record("a"), volumes=[given.volume("v-a")])
    expected = ["Kubelet/Pod a/FailedMount", "Storage/PersistentVolumeClaim v-a/ProvisioningFailed"]
    assert obstacle_ids(of, pods=attaching, claims=claims, events=events) == expected
    assert (
        message(of, pods=attaching, claims=claims, events=events) == "words of FailedMount\nwords of ProvisioningFailed"
    )
    assert obstacle_ids(of, pods=pods(), claims={"v-a": given.claim("v-a")}, events=events) == []
    another = {"v-a": given.claim("v-a", phase="Pending", volume_name=None, uid="another")}
    events["another"] = events_with("ProvisioningFailed")
    recorded = given.status(given.record("a"), volumes=[given.volume("v-a", uid="uid-v-a")])
    assert obstacle_ids(recorded, pods=pods(), claims=another, events=events) == []


def test_events_of_a_pvc_are_no_obstacle_after_its_node_was_stopped() -> None:
    claims = {"v-a": given.claim("v-a", phase="Pending", volume_name=None)}
    stopped = given.status(given.record("a", stop="Replaced"), volumes=[given.volume("v-a")])
    assert obstacle_ids(stopped, claims=claims, events={"uid-v-a": events_with("ProvisioningFailed")}) == []


@pytest.mark.parametrize(("is_ready", "expected"), [(True, "AttachLimitReached"), (False, "FailedAttachVolume")])
def test_attach_limit_is_reported_only_for_a_healthy_host(is_ready: bool, expected: str) -> None:
    attaching = pods(stage=ContainerView(), ccf=ContainerView(), ip=None, phase="Pending")
    events = {"uid-a": (EventView("FailedAttachVolume", "limit", given.START, given.START, at_attach_limit=True),)}
    machines = {"m1": MachineView("m1", "uid-m1", is_ready, "boot", out_of_service=False)}
    found = obstacle_ids(given.status(given.record("a")), pods=attaching, events=events, machines=machines)
    assert found == [f"Storage/Pod a/{expected}"]


@pytest.mark.parametrize(
    ("code", "error", "expected"),
    [
        ("InvalidArgument", "Exceeded limit 'maximum_persistent_disks'", "AttachLimitReached"),
        ("ResourceExhausted", "operation failed (RATE_LIMIT_EXCEEDED)", "FailedAttachVolume"),
    ],
)
def test_driver_that_backs_off_keeps_the_cause_of_its_last_error(code: str, error: str, expected: str) -> None:
    attaching = pods(stage=ContainerView(), ccf=ContainerView(), ip=None, phase="Pending")
    backoff = 'ControllerPublish not permitted on node "m1" due to backoff condition'
    events = tuple(
        repeated_event("FailedAttachVolume", f"rpc error: code = {code} desc = {text}", given.at(at), given.at(at))
        for at, text in ((-2, error), (-1, backoff))
    )
    machines = {"m1": MachineView("m1", "uid-m1", True, "boot", out_of_service=False)}
    found = obstacle_ids(given.status(given.record("a")), pods=attaching, events={"uid-a": events}, machines=machines)
    assert found == [f"Storage/Pod a/{expected}"]


def unresponsive(**fields: Any) -> NetworkStatus:
    words = "connection timed out"
    known = Silence(since=given.at(0), cause=UnresponsiveCause.TIMED_OUT, address="10.0.0.1:8443", words=words)
    return given.status(given.record("a", **{"silence": known, **fields}))


def test_unresponsive_running_node_is_an_obstacle_after_30_seconds(wording) -> None:
    assert obstacle_ids(unresponsive(), after=29) == []
    assert obstacle_ids(unresponsive(), after=30) == ["Network/Pod a/TimedOut"]
    assert "10.0.0.1:8443" in message(unresponsive(), after=30)
    assert message(unresponsive(), after=30) == wording
    assert obstacle_ids(unresponsive(stop="NotNeeded"), after=30) == []
    assert obstacle_ids(unresponsive(ended=given.terminated()), after=30) == []


def test_unregistered_joiner_is_an_obstacle(wording) -> None:
    joiner = given.record("j", join_target="a", join_address="a.nodes:8080", unregistered_since=given.at(0))
    names = NamesView({"a.nodes": Resolution.UNKNOWN})
    assert obstacle_ids(given.status(joiner), after=30, names=names) == ["Network/Pod j/NotHeardOf"]
    assert message(given.status(joiner), after=30, names=names) == wording


def test_stopped_node_has_no_obstacles() -> None:
    assert obstacle_ids(given.status(given.record("a", stop="NotNeeded")), pods=pods(ccf=PULL_BACKOFF)) == []


ABORTED = Ended(evidence=TerminationEvidence.CONTAINER_TERMINATED, at=given.START, exit_code=134, message="no such key")
ABORT = "CCF/Pod a/Aborted"


def test_crash_of_the_first_node_is_reported_until_a_service_exists(wording) -> None:
    first = given.record("a", command=Command.START, ended=ABORTED)
    unborn = given.status(first, service=given.service(public_key=None, opened_at=None))
    assert obstacle_ids(unborn) == [ABORT]
    assert "134" in message(unborn)
    assert ABORTED.message in message(unborn)
    assert message(unborn) == wording
    assert (
        obstacle_ids(
            given.status(first.model_copy(update={"stop": StopReason.REPLACED}), service=given.service(public_key=None))
        )
        == []
    )
    assert obstacle_ids(given.status(first)) == []


def test_crash_message_of_a_failed_joiner_is_reported() -> None:
    failed = JoinFailures(
        count=1,
        last_at=given.START,
        message="a: it ended",
        node="a",
        said="CCF exited with code 134: no such key",
    )
    assert obstacle_ids(given.status(join_failures=failed)) == [ABORT]
    assert message(given.status(join_failures=failed)) == failed.said
    assert obstacle_ids(given.status(join_failures=failed.model_copy(update={"said": None}))) == []


def test_crash_of_a_candidate_is_reported_until_a_winner_is_chosen() -> None:
    damaged = given.candidate("x", node="a", result=CandidateResult.DAMAGED)
    recorded = given.record("a", command=Command.RECOVER, attempt=1, ended=ABORTED)
    recovering = given.status(recorded, attempt=given.attempt(damaged))
    assert obstacle_ids(recovering) == [ABORT]
    assert ABORTED.message in message(recovering)
    assert obstacle_ids(given.status(recorded, attempt=given.attempt(damaged, winner=given.chosen_node("b")))) == []


def test_injected_init_container_that_does_not_finish_is_an_obstacle(wording) -> None:
    mesh = ContainerView(running=True, started_at=given.START)
    waits = ContainerView(waiting_reason="PodInitializing")
    of = given.status(given.record("a"))

    def told(after: float, **fields: Any) -> list[str]:
        return obstacle_ids(
            of, pods=pods(**{"stage": waits, "ccf": waits, "others": {"mesh": mesh}, **fields}), after=after
        )

    assert told(29) == []
    assert told(30) == ["Kubelet/Pod a/ContainersNotInitialized"]
    assert told(30, others={"mesh": replace(mesh, ready=True)}) == []
    assert told(30, stage=ContainerView(running=True)) == []
    find = given.context(of, pods=pods(stage=waits, ccf=waits, others={"mesh": mesh}), after=30)
    assert "logs a -c mesh" in str(step_for(find_obstacles(find)[0], "default"))
    assert [one.message for one in find_obstacles(find)] == wording


def test_unready_pod_of_a_serving_node_is_an_obstacle_after_30_seconds(wording) -> None:
    why = NotReady("ContainersNotReady", "containers with unready status: [mesh]", given.START)
    of, responses = given.status(given.record("a", serving=True)), given.quorum("a")

    def told(after: float, **fields: Any) -> list[str]:
        return obstacle_ids(
            of, pods=pods(**{"ready": False, "not_ready": why, **fields}), after=after, answers=responses
        )

    assert told(29) == []
    assert told(30) == ["Kubelet/Pod a/ContainersNotReady"]
    text = message(of, pods=pods(ready=False, not_ready=why), after=30, answers=responses)
    assert why.message in text
    assert text == wording
    assert told(30, not_ready=None) == []
    assert told(30, deleting=True) == []
    assert obstacle_ids(given.status(given.record("a")), pods=pods(not_ready=why), after=30, answers=responses) == []


def test_oom_kill_of_a_trusted_node_joiner_or_candidate_is_an_obstacle(wording) -> None:
    def killed(name: str, **fields: Any) -> NodeRecord:
        pod = given.pod(name, ccf=given.ended_container(reason="OOMKilled"))
        ended = prove_node_termination(given.record(name), pod, {}, given.START, None)
        return given.record(name, ended=ended, **fields)

    part = given.status(killed("a"), configuration=given.configuration("a", "b"))
    assert obstacle_ids(part) == ["Kubelet/Pod a/OOMKilled"]
    assert message(part) == wording
    assert obstacle_ids(part.model_copy(update={"configuration": given.configuration("b")})) == []
    joiner = JoinFailures(count=1, last_at=given.START, node="j", out_of_memory=True)
    assert obstacle_ids(given.status(join_failures=joiner)) == ["Kubelet/Pod j/OOMKilled"]
    tried = given.candidate("a", result=CandidateResult.UNREACHABLE, out_of_memory=True)
    assert obstacle_ids(given.status(attempt=given.attempt(tried))) == ["Kubelet/PersistentVolumeClaim v-a/OOMKilled"]


def test_volume_that_is_too_full_for_a_joiner_is_an_obstacle(wording) -> None:
    full = JoinFailures(count=1, last_at=given.START, node="j", message="j: 4 bytes are missing", full_volume="v-j")
    of = given.status(given.record("a"), join_failures=full)
    assert obstacle_ids(of) == ["Storage/PersistentVolumeClaim v-j/VolumeTooFull"]
    assert "ENOSPC" in message(of)
    assert full.message in message(of)
    assert message(of) == wording
    assert obstacle_ids(given.status(given.record("a"))) == []


def test_full_candidate_volume_is_reported_once_with_the_missing_bytes_if_known(wording) -> None:
    ended = Ended(at=given.START, evidence=TerminationEvidence.CONTAINER_TERMINATED, exit_code=ExitCode.NO_ROOM)
    ended.never_ran = NeverRan.STAGE_FAILED
    recorded = given.record("a", command=Command.RECOVER, attempt=1, ended=ended)

    def lacking(missing: int | None) -> NetworkStatus:
        tried = given.candidate("a", node="a", result=CandidateResult.UNREACHABLE, missing_bytes=missing)
        return given.status(recorded, attempt=given.attempt(tried))

    about = "Storage/PersistentVolumeClaim v-a"
    assert obstacle_ids(lacking(1000)) == [f"{about}/VolumeTooFull"]
    assert "1,000" in message(lacking(1000))
    assert obstacle_ids(lacking(None)) == [f"{about}/VolumeFull"]
    for missing in (1000, None):
        assert "ENOSPC" in message(lacking(missing))
        assert message(lacking(missing)) == wording


def test_terminating_namespace_is_an_obstacle_unless_the_network_is_being_deleted(wording) -> None:
    assert obstacle_ids(given.status(), namespace_terminating=True) == [
        "APIServer/Namespace default/NamespaceTerminating"
    ]
    assert message(given.status(), namespace_terminating=True) == wording
    assert obstacle_ids(given.status(), namespace_terminating=True, deleting=True) == []
