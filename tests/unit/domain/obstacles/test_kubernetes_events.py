from datetime import timedelta
from typing import Any

import pytest

from ccf_operator.domain.observation import ContainerView, EventView, Terminated
from ccf_operator.domain.obstacles.kubernetes_events import EVENT_EXPIRY, REPORT_DELAY, claim_problems, pod_problems
from support.domain import given

WAITS = ContainerView(waiting_reason="PodInitializing")
ATTACHING: dict[str, Any] = {"stage": ContainerView(), "ccf": WAITS, "ip": None, "phase": "Pending"}
STAGED: dict[str, Any] = {
    "stage": ContainerView(terminated=Terminated(0, finished_at=given.at(20))),
    "ccf": WAITS,
    "phase": "Pending",
}


def event(reason: str, last: float = 10, first: float | None = None) -> EventView:
    return EventView(reason, f"words of {reason}", given.at(last if first is None else first), given.at(last))


def of_pod(*events: EventView, after: float = 30, **fields: Any) -> list[str]:
    pod = given.pod("a", **{**ATTACHING, **fields})
    return [f"{one.source}/{one.reason}: {one.message}" for one in pod_problems(pod, events, given.at(after))]


def of_claim(*events: EventView, after: float = 30, **fields: Any) -> list[str]:
    claim = given.claim("v", **{"phase": "Pending", "volume_name": None, **fields})
    return [f"{one.source}/{one.reason}: {one.message}" for one in claim_problems(claim, events, given.at(after))]


MOUNT = "Kubelet/FailedMount: words of FailedMount"
ATTACH = "Storage/FailedAttachVolume: words of FailedAttachVolume"
SANDBOX = "Kubelet/FailedCreatePodSandBox: words of FailedCreatePodSandBox"


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([], []),
        (["FailedMount"], [MOUNT]),
        (["FailedCreatePodSandBox"], [SANDBOX]),
        (["NetworkNotReady"], ["Kubelet/NetworkNotReady: words of NetworkNotReady"]),
        (["Scheduled", "Pulled", "FailedScheduling"], []),
        (["FailedAttachVolume", "FailedMount"], [ATTACH, MOUNT]),
        (["FailedAttachVolume", "SuccessfulAttachVolume"], []),
        (["FailedAttachVolume", "SuccessfulAttachVolume", "FailedMount"], [MOUNT]),
        (["SuccessfulAttachVolume", "FailedAttachVolume"], [ATTACH]),
        (["FailedAttachVolume", "FailedMount", "FailedCreatePodSandBox"], [SANDBOX]),
        (["FailedMount", "FailedCreatePodSandBox", "Pulling"], []),
    ],
)
def test_pod_failure_event_is_reported_until_a_later_event_resolves_it(events: list[str], expected: list[str]) -> None:
    assert of_pod(*(event(reason, last) for last, reason in enumerate(events))) == expected


def test_only_the_latest_event_for_a_reason_is_reported() -> None:
    late = EventView("FailedMount", "the latest", given.at(0), given.at(12))
    assert of_pod(late, event("FailedMount", 11)) == ["Kubelet/FailedMount: the latest"]


@pytest.mark.parametrize(
    "fields",
    [
        {"ip": "10.0.0.1"},
        {"ip": "10.0.0.1", "stage": ContainerView(running=True)},
        {"ccf": ContainerView(running=True)},
        {"machine": None},
        {"deleting": True},
        {"phase": "Failed"},
        STAGED,
    ],
)
def test_mount_and_sandbox_events_are_ignored_in_other_pod_states(fields: dict[str, Any]) -> None:
    assert of_pod(event("FailedMount"), event("FailedCreatePodSandBox", 11), **fields) == []


def test_sandbox_failure_after_staging_is_reported() -> None:
    assert of_pod(event("FailedCreatePodSandBox", 21), **STAGED) == [SANDBOX]


def test_mount_failure_expires_but_attach_failure_does_not() -> None:
    events = event("FailedMount", 10), event("FailedAttachVolume", 10)
    long = EVENT_EXPIRY + timedelta(seconds=10)
    assert of_pod(*events, after=long.total_seconds() - 1) == [ATTACH, MOUNT]
    assert of_pod(*events, after=long.total_seconds()) == [ATTACH]


PROVISIONING = "Storage/ProvisioningFailed: words of ProvisioningFailed"


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([], []),
        (["WaitForFirstConsumer"], []),
        (["ProvisioningFailed"], [PROVISIONING]),
        (["FailedBinding"], ["Storage/FailedBinding: words of FailedBinding"]),
        (["VolumeMismatch"], ["Storage/VolumeMismatch: words of VolumeMismatch"]),
        (["FailedBinding", "WaitForFirstConsumer"], []),
        (["ProvisioningFailed", "ProvisioningSucceeded"], []),
        (["ProvisioningSucceeded", "ProvisioningFailed"], [PROVISIONING]),
    ],
)
def test_pvc_failure_event_is_reported_until_a_later_event_resolves_it(events: list[str], expected: list[str]) -> None:
    assert sorted(of_claim(*(event(reason, last) for last, reason in enumerate(events)))) == sorted(expected)


@pytest.mark.parametrize("fields", [{"phase": "Bound"}, {"phase": "Lost"}, {"deleting": True}])
def test_events_are_ignored_for_a_pvc_that_is_not_waiting_for_a_volume(fields: dict[str, Any]) -> None:
    assert of_claim(event("ProvisioningFailed"), **fields) == []


def test_external_provisioning_is_reported_only_after_a_delay() -> None:
    external = event("ExternalProvisioning", last=40, first=10)
    soon = 10 + REPORT_DELAY.total_seconds()
    assert of_claim(external, after=soon - 1) == []
    assert of_claim(external, after=soon) == ["Storage/ExternalProvisioning: words of ExternalProvisioning"]


@pytest.mark.parametrize(("after", "reasons"), [(15, []), (30, ["FailedMount"])])
def test_mount_failure_from_a_lagging_authorizer_is_reported_only_after_a_delay(after: int, reasons: list[str]) -> None:
    attaching = given.pod("a", stage=ContainerView(), ccf=ContainerView(), ip=None, phase="Pending")
    events = [EventView("FailedMount", "not authorized", given.START, given.START, awaits_authorizer=True)]
    assert [one.reason for one in pod_problems(attaching, events, given.at(after))] == reasons
