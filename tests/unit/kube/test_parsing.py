from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.rollout_status import Revision
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.observation import ContainerView, EventView, NotReady, only_reads
from ccf_operator.kube.parsing.events import event_view
from ccf_operator.kube.parsing.fields import moment
from ccf_operator.kube.parsing.objects import machine_view
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model.labels import ROLE
from ccf_operator.model.node_command import Command
from ccf_operator.render.pod import pod as rendered
from support.specs.orders import order_of


def raw(**status: Any) -> dict[str, Any]:
    return {"metadata": {"name": "bank-0", "uid": "u"}, "spec": {"nodeName": "m1"}, "status": status}


def test_pod_rejected_by_the_kubelet_has_a_reason_and_no_containers() -> None:
    view = pod_view(raw(phase="Failed", reason="NodeAffinity", message="Pod was rejected: node affinity"))
    assert (view.phase, view.reason, view.message) == ("Failed", "NodeAffinity", "Pod was rejected: node affinity")
    assert (view.stage, view.ccf) == (ContainerView(), ContainerView())


def test_unready_pod_reports_its_reason_volume_and_user() -> None:
    ready = {"type": "Ready", "status": "False", "reason": "ReadinessGatesNotReady", "message": "gate"}
    found = raw(conditions=[{**ready, "lastTransitionTime": "2026-01-01T00:00:00Z"}])
    found["spec"]["securityContext"] = {"runAsUser": 1000}
    found["spec"]["volumes"] = [{"emptyDir": {}}, {"persistentVolumeClaim": {"claimName": "ledger-0"}}]
    view = pod_view(found)
    assert view.not_ready == NotReady("ReadinessGatesNotReady", "gate", moment("2026-01-01T00:00:00Z"))
    assert (view.volume, view.run_as_user) == ("ledger-0", 1000)
    assert pod_view(raw(conditions=[{**ready, "status": "True"}])).not_ready is None


def test_scanner_pod_is_recognized() -> None:
    found = raw(containerStatuses=[{"name": "scanner", "state": {"terminated": {"exitCode": 0, "message": "{}"}}}])
    found["metadata"]["labels"] = {ROLE: "scanner"}
    view = pod_view(found)
    assert (kind_of(view) is Kind.SCANNER, only_reads(view), view.others) == (True, True, {})
    assert view.scanner.terminated is not None
    assert view.scanner.terminated.message == "{}"


@pytest.mark.parametrize(("holds", "why"), [("True", "PreemptionByScheduler"), ("False", None)])
def test_disruption_reason_is_read_only_from_a_true_condition(holds: str, why: str | None) -> None:
    target = {"type": "DisruptionTarget", "status": holds, "reason": "PreemptionByScheduler"}
    assert pod_view(raw(conditions=[target])).disruption == why


def test_pod_with_an_empty_status_is_pending_without_a_reason() -> None:
    view = pod_view(raw())
    assert (view.phase, view.reason, view.message) == ("Pending", "", "")


@pytest.mark.parametrize("command", Command)
def test_volume_and_generation_are_read_from_a_pod_without_labels(command: Command) -> None:
    order = order_of(command)
    manifest = rendered(order)
    manifest["metadata"] |= {"uid": "u", "labels": {}}
    view = pod_view(manifest)
    assert (view.volume, view.generation) == (order.record.volume, order.record.generation)


def test_revision_is_unchanged_when_a_webhook_rewrites_the_image() -> None:
    order = order_of(Command.JOIN)
    record = order.record.model_copy(update={"image": "app:2", "entrypoint": ["/app"], "revision": "4ceff8d5"})
    manifest = rendered(replace(order, record=record))
    manifest["metadata"]["uid"], manifest["spec"]["containers"][0]["image"] = "u", "mirror.example/app:2"
    assert pod_view(manifest).revision == Revision(image="app:2", command=["/app"], digest="4ceff8d5")
    manifest["metadata"]["annotations"]["ccf.dev/revision"] = "edited"
    assert pod_view(manifest).revision is None


@pytest.mark.parametrize(
    ("reported", "digest"),
    [
        ("registry.example/app@sha256:ab", "sha256:ab"),
        ("docker-pullable://app@sha256:ab", "sha256:ab"),
        ("sha256:ab", "sha256:ab"),
        ("", None),
    ],
)
def test_image_digest_is_parsed_from_each_runtime_format(reported: str, digest: str | None) -> None:
    assert pod_view(raw(containerStatuses=[{"name": "ccf", "imageID": reported}])).image_digest == digest


def test_join_port_is_read_from_the_ccf_container() -> None:
    found = raw()
    ports = [{"name": "client", "containerPort": 8080}, {"name": "join", "containerPort": 8444}]
    found["spec"]["containers"] = [{"name": "proxy", "ports": [{"name": "join", "containerPort": 1}]}]
    assert pod_view(found).join_port is None
    found["spec"]["containers"].append({"name": "ccf", "ports": ports})
    assert pod_view(found).join_port == 8444


def clock(minute: int) -> str:
    return f"2026-01-01T10:{minute:02}:00Z"


KUBELET = {"deprecatedFirstTimestamp": clock(1), "deprecatedLastTimestamp": clock(9), "deprecatedCount": 7}
SCHEDULER = {"eventTime": clock(1), "series": {"count": 7, "lastObservedTime": clock(9)}}


@pytest.mark.parametrize(
    ("fields", "first", "last"),
    [
        (KUBELET, 1, 9),
        (SCHEDULER, 1, 9),
        ({"eventTime": clock(3), "series": None, "deprecatedLastTimestamp": None}, 3, 3),
        ({}, 5, 5),
    ],
)
def test_event_times_are_parsed_from_the_kubelet_and_scheduler_formats(
    fields: dict[str, Any], first: int, last: int
) -> None:
    written = {"metadata": {"creationTimestamp": clock(5)}, "reason": "FailedMount", "note": "no disk", **fields}
    begun, ended = moment(clock(first)), moment(clock(last))
    assert begun is not None
    assert ended is not None
    assert event_view(written) == EventView("FailedMount", "no disk", begun, ended)


def test_event_without_a_time_is_ignored_and_the_aggregation_prefix_is_removed() -> None:
    assert event_view({"metadata": {}, "reason": "FailedMount"}) is None
    view = event_view({"metadata": {}, **KUBELET, "note": "(combined from similar events): no disk"})
    assert view is not None
    assert view.message == "no disk"


@pytest.mark.parametrize(
    "said",
    [
        "failed to fetch PVC from API server: no relationship found between node 'm1' and this object",
        'MountVolume.SetUp failed for volume "config" : failed to sync configmap cache: timed out waiting',
        'MountVolume.SetUp failed for volume "store" : failed to sync secret cache: timed out waiting',
    ],
)
def test_event_caused_by_node_authorizer_lag_is_recognized_by_its_message(said: str) -> None:
    view = event_view({"metadata": {}, **KUBELET, "note": said})
    assert view is not None
    assert view.awaits_authorizer


def test_kubernetes_node_view_reports_cordoning_and_deletion() -> None:
    view = machine_view({"metadata": {"name": "m1", "uid": "u"}})
    assert not view.cordoned
    assert not view.deleting
    deleting = {"name": "m1", "uid": "u", "deletionTimestamp": clock(1)}
    view = machine_view({"metadata": deleting, "spec": {"unschedulable": True}})
    assert view.cordoned
    assert view.deleting


@pytest.mark.parametrize(
    "taint", ["node.kubernetes.io/unschedulable", "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted"]
)
def test_kubernetes_node_with_a_drain_taint_counts_as_cordoned(taint: str) -> None:
    raw = {"metadata": {"name": "m1", "uid": "u"}, "spec": {"taints": [{"key": taint, "effect": "NoSchedule"}]}}
    assert machine_view(raw).cordoned


WAITING = {"state": {"waiting": {"reason": "PodInitializing"}}}
CREATED = {"containerID": "containerd://1", "state": {"waiting": {}}}
SUCCEEDED = {"containerID": "containerd://1", "state": {"terminated": {"exitCode": 0}}}


@pytest.mark.parametrize(
    ("policy", "has_sandbox", "first", "main", "is_lost"),
    [
        pytest.param("Never", "False", CREATED, WAITING, True, id="before the init container starts"),
        pytest.param("Never", "False", SUCCEEDED, WAITING, True, id="between two containers"),
        pytest.param("Never", "False", {}, CREATED, True, id="before the only container starts"),
        pytest.param("Never", "False", WAITING, WAITING, False, id="the first sandbox is still to come"),
        pytest.param("Never", "False", {}, SUCCEEDED, False, id="the phase of a finished pod lags"),
        pytest.param("Never", "True", CREATED, WAITING, False, id="an ordinary start"),
        pytest.param("Always", "False", CREATED, WAITING, False, id="the kubelet creates another sandbox"),
    ],
)
def test_pending_pod_has_lost_its_sandbox_only_if_the_kubelet_will_not_replace_it(
    policy: str, has_sandbox: str, first: dict[str, Any], main: dict[str, Any], is_lost: bool
) -> None:
    conditions = [{"type": "PodReadyToStartContainers", "status": has_sandbox}]
    found = raw(phase="Pending", conditions=conditions, initContainerStatuses=[first], containerStatuses=[main])
    found["spec"]["restartPolicy"] = policy
    assert pod_view(found).has_lost_sandbox is is_lost


@pytest.mark.parametrize(
    "cause",
    [
        "0/3 nodes are available: 1 node(s) had untolerated taint {example.com/preemption: true}, 2 Insufficient cpu.",
        "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims.",
    ],
)
@pytest.mark.parametrize(
    "remarks",
    [
        "",
        " preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod.",
        " preemption: not eligible due to preemptionPolicy=Never.",
        " no new claims to deallocate, preemption: 0/3 nodes are available: 3 Preemption is not helpful.",
        " no new claims to deallocate",
        " plugin disabled, preemption: not eligible due to a terminating pod on the nominated node.",
    ],
)
def test_scheduler_is_quoted_without_its_attempts_to_make_room(cause: str, remarks: str) -> None:
    condition = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": cause + remarks}
    assert pod_view({**raw(conditions=[condition]), "spec": {}}).unschedulable == cause
