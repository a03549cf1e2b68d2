import json
from dataclasses import replace

import pytest

from ccf_operator.domain.effects import LabelPod, StopSidecars
from ccf_operator.domain.nodes.sidecars import services_ignore_readiness, sidecar_changes
from ccf_operator.domain.nodes.termination import prove_node_termination
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model import labels
from support.domain import given
from support.specs.additions import TOKEN

RUNNING, EXITED = ContainerView(running=True, ready=True), given.ended_container()


@pytest.mark.parametrize(
    ("changes", "stopped"),
    [
        ({}, True),
        ({"ccf": RUNNING}, False),
        ({"sidecars": {}}, False),
        ({"has_deadline": True}, False),
        ({"deleting": True}, False),
        ({"phase": "Failed"}, False),
    ],
)
def test_sidecars_are_stopped_once_after_ccf_has_exited(changes, stopped):
    pod = given.pod("a", **{"ccf": EXITED, "sidecars": {"agent": RUNNING}} | changes)
    context = given.context(given.status(given.record("a")), pods={"a": pod})
    assert list(sidecar_changes(context)) == [StopSidecars("a", pod.uid)] * stopped


@pytest.mark.parametrize(("sidecar", "failed"), [(RUNNING, False), (EXITED, True), (ContainerView(), True)])
def test_failed_sidecar_keeps_its_node_in_the_services_but_no_lost_node(sidecar, failed):
    traffic = {labels.TRAFFIC: "true"}
    pods = {
        "a": given.pod("a", labels=traffic, sidecars={"agent": sidecar}),
        "b": given.pod("b", labels=traffic, ready=False),
    }
    context = given.context(given.status(given.record("a"), given.record("b", ended=given.terminated())), pods=pods)
    assert services_ignore_readiness(context.observation) == failed
    assert list(sidecar_changes(context)) == [LabelPod("b", pods["b"].uid, ((labels.TRAFFIC, None),))] * failed


@pytest.mark.parametrize(
    ("attempt", "reasons"), [(None, {"SidecarExited", "ImagePullBackOff"}), (given.attempt(), set())]
)
def test_failed_sidecars_are_reported_unless_a_recovery_is_choosing_its_winner(attempt, reasons):
    pod = given.pod("a", sidecars={"one": EXITED, "two": ContainerView(waiting_reason="ErrImagePull")})
    context = given.context(given.status(given.record("a"), attempt=attempt), pods={"a": pod})
    assert {one.reason for one in find_obstacles(context)} == reasons


def parsed(statuses, **spec):
    metadata = {"name": "a", "uid": "a", "annotations": {labels.SIDECARS: "agent"}}
    return pod_view({"metadata": metadata, "spec": spec, "status": {"containerStatuses": statuses}})


@pytest.mark.parametrize(
    ("unready", "gates", "ready"),
    [
        ({"agent"}, [], True),
        ({"agent", "ccf"}, [], False),
        ({"agent", "injected"}, [], False),
        ({"agent"}, [{"conditionType": "example.com/gate"}], False),
        (set(), [], False),  # Kubernetes has lost contact with the kubelet.
    ],
)
def test_unready_pod_counts_as_ready_if_sidecars_are_the_only_cause(unready, gates, ready):
    statuses = [{"name": name, "ready": name not in unready} for name in ("ccf", "agent", "injected")]
    assert parsed(statuses, readinessGates=gates).ready == ready


ENVIRONMENT = "Environment: " + json.dumps({"TOKEN": "hunter2\nhunter2", "URL": "db:hunter2"}, indent=2)


@pytest.mark.parametrize(
    "output",
    [ENVIRONMENT, json.dumps({"msg": ENVIRONMENT}), 'CLI args: "hunter2"', "hunter2" * 290],
    ids=["text", "json", "argument", "truncated"],
)
def test_termination_is_proven_while_a_sidecar_runs_and_quotes_no_secret(output):
    statuses = [
        {"name": "ccf", "state": {"terminated": {"exitCode": 1, "message": f"{output}\nthe cause"}}},
        {"name": "agent", "state": {"running": {}}},
    ]
    pod = parsed(statuses, containers=[{"name": "ccf", "env": [TOKEN, {"name": "URL", "value": "db:$(TOKEN)"}]}])
    assert "hunter2" not in pod.ccf.terminated.message
    assert "the cause" in prove_node_termination(given.record("a"), pod, None, given.at(0), None).message


def test_status_quotes_no_variable_that_the_pod_spec_does_not_show():
    ended = {"exitCode": 137, "message": ENVIRONMENT}
    pod = parsed([{"name": "ccf", "state": {"terminated": ended}}], containers=[{"name": "ccf"}])
    assert "hunter2" not in prove_node_termination(given.record("a"), pod, None, given.at(0), None).message


@pytest.mark.parametrize(
    ("section", "fields", "exit_code", "is_reported"),
    [
        pytest.param("containers", {}, 1, True, id="failed"),
        pytest.param("containers", {}, 0, True, id="completed, which also makes the pod unready"),
        pytest.param("containers", {"restartPolicy": "Always"}, 1, False, id="restarted"),
        pytest.param("initContainers", {}, 0, False, id="completed init container"),
        pytest.param("initContainers", {"restartPolicy": "Always"}, 1, False, id="native sidecar"),
    ],
)
def test_exit_of_an_injected_container_is_reported_if_it_leaves_the_pod_unready(
    section, fields, exit_code, is_reported
):
    status = {"containerStatuses": [{"name": "ccf", "ready": True, "state": {"running": {}}}]}
    exited = {"name": "mesh", "state": {"terminated": {"exitCode": exit_code}}}
    status.setdefault(f"{section[:-1]}Statuses", []).append(exited)
    spec = {section: [{"name": "mesh", **fields}]}
    pod = pod_view({"metadata": {"name": "a", "uid": "uid-a"}, "spec": spec, "status": status})
    context = given.context(given.status(given.record("a")), pods={"a": replace(pod, owner_uid=given.UID)})
    assert [(one.reason, one.culprit) for one in find_obstacles(context)] == [("SidecarExited", "mesh")] * is_reported
    assert not pod.ready
