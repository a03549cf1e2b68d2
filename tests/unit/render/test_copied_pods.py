"""A copy of a helper pod does nothing, and the operator stops it. The tests follow a pod from its manifest."""

import os
from copy import deepcopy
from unittest.mock import patch

import pytest

from ccf_operator.api.status import NetworkStatus
from ccf_operator.backup.__main__ import main as backup_main
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import DeletePod, StopSidecars
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, plan_pods
from ccf_operator.domain.helper_pods.outcome import State, classify
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import ContainerView
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_pod_builder import helper_pod, ledger_volume, operator_container
from ccf_operator.stage.__main__ import main as stage_main
from support.domain.given import UID, at, claim, observation, spec
from support.specs import orders

OTHER_NETWORK = "99999999-0000-0000-0000-000000000000"
RUNNING = {"phase": "Running", "containerStatuses": [{"name": "scanner", "state": {"running": {}}}]}


def created(kind=Kind.ARCHIVER, network_uid=UID):
    """Return a helper pod as the API server stores it, before the operator confirms it."""
    network, container = NetworkRef("bank", "default", network_uid), operator_container("operator:1", [])
    pod = helper_pod(
        orders.spec(), network, name="helper", kind=kind, container=container, volumes=[ledger_volume("v")]
    )
    pod["metadata"]["uid"] = "original"
    return pod


def confirmed(pod):
    pod["metadata"]["annotations"][labels.ORIGINAL_UID] = pod["metadata"]["uid"]
    del pod["spec"]["schedulingGates"]
    pod["spec"]["nodeName"], pod["status"] = "m1", deepcopy(RUNNING)
    return pod


def of_earlier_release(pod):
    pod = confirmed(pod)
    del pod["metadata"]["annotations"][labels.ORIGINAL_UID], pod["spec"]["containers"][0]["env"]
    return pod


def copied(pod, **metadata):
    return {**pod, "metadata": {**pod["metadata"], "uid": "copy", **metadata}}


def environment_of(pod):
    """Resolve the downward API as a kubelet does."""
    annotations = {f"metadata.annotations['{key}']": value for key, value in pod["metadata"]["annotations"].items()}
    fields = {"metadata.uid": pod["metadata"]["uid"], **annotations}
    [container] = pod["spec"]["containers"]
    return {one["name"]: fields.get(one["valueFrom"]["fieldRef"]["fieldPath"], "") for one in container["env"]}


def stops(pod, **fields):
    """Return what the first reconcile of a network without a status does to stop the pod."""
    plan = decide(observation(NetworkStatus(), pods={"helper": pod_view(pod)}, **fields))
    return {type(one) for one in plan.effects if isinstance(one, DeletePod | StopSidecars)}


@pytest.mark.parametrize("kind", Kind)
def test_every_kind_waits_for_its_confirmation_and_can_be_told_from_its_copy(kind):
    pod = created(kind)
    assert pod["spec"]["schedulingGates"] == [{"name": labels.SCHEDULING_GATE}]
    assert pod_view(pod).may_be_copy
    assert not pod_view(confirmed(pod)).may_be_copy
    assert pod_view(copied(pod)).may_be_copy


@pytest.mark.parametrize("metadata", [{}, {"annotations": {}}], ids=["with annotations", "without annotations"])
@pytest.mark.parametrize("program", ["stage", "backup"])
def test_copy_exits_before_it_begins_its_task(program, metadata, tmp_path):
    report, original = tmp_path / "report", confirmed(created())
    (volume := tmp_path / "volume").mkdir()
    main, arguments = {"stage": (stage_main, ["scan"]), "backup": (backup_main, ["archive", "--order", "{}"])}[program]
    arguments += ["--volume", str(volume), "--termination-log", str(report)]

    with patch.dict(os.environ, environment_of(copied(original, **metadata))), pytest.raises(SystemExit) as ended:
        main(arguments)
    assert (ended.value.code, report.exists()) == (ExitCode.COPIED_POD, False)

    for _start in range(2):
        with patch.dict(os.environ, environment_of(original)):
            main(arguments)
        assert report.read_text()
        report.unlink()


@pytest.mark.parametrize(
    "pod",
    [
        pytest.param(created(Kind.COPIER), id="the operator stopped before the confirmation"),
        pytest.param(copied(confirmed(created(Kind.COPIER))), id="restored into the same network"),
        pytest.param(copied(confirmed(created(network_uid=OTHER_NETWORK))), id="restored with its network"),
    ],
)
def test_pod_without_proof_is_deleted(pod):
    assert stops(pod) == {DeletePod}


@pytest.mark.parametrize("owner", ["kept", "removed", "rewritten"])
def test_copy_from_an_earlier_release_is_deleted(owner):
    pod = of_earlier_release(created(Kind.COPIER, OTHER_NETWORK))
    [reference] = pod["metadata"]["ownerReferences"]
    owners = {"kept": [reference], "removed": [], "rewritten": [{**reference, "uid": UID}]}[owner]
    assert stops(copied(pod, ownerReferences=owners)) == {DeletePod}


def test_copy_that_protects_a_ledger_is_stopped_but_stays():
    pod = copied(of_earlier_release(created(network_uid=OTHER_NETWORK)))
    assert stops(pod, claims={"v": claim("v", deleting=True)}) == {StopSidecars}


@pytest.mark.parametrize("prepare", [confirmed, of_earlier_release])
def test_original_keeps_running(prepare):
    assert stops(prepare(created(Kind.COPIER))) == set()


def test_pod_of_other_software_is_left_alone():
    pod = of_earlier_release(created(network_uid=OTHER_NETWORK))
    del pod["metadata"]["labels"][labels.MANAGED_BY]
    assert stops(pod) == set()


def test_only_the_loop_of_a_backup_replaces_its_unconfirmed_pod():
    pod = created(Kind.COPIER)
    pod["metadata"]["labels"][labels.BACKUP_UID] = "backup"
    assert stops(pod) == set()
    assert plan_pods([WantedPod("helper")], [pod_view(pod)], at(0)) == ((pod_view(pod),), ())


@pytest.mark.parametrize("exit_code", [0, ExitCode.COPIED_POD])
def test_exit_of_a_copy_is_no_result(exit_code):
    pod = copied(confirmed(created(Kind.SCRUBBER)))
    pod["status"]["containerStatuses"][0]["state"] = {"terminated": {"exitCode": exit_code}}
    view = pod_view(pod)
    assert view.scanner == ContainerView()
    assert classify(Kind.SCRUBBER, view, at(10**6), spec().recovery).state is State.PENDING


def test_pod_is_not_unschedulable_between_its_confirmation_and_the_scheduler():
    pod = confirmed(created())
    del pod["spec"]["nodeName"]
    pod["status"] = {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "SchedulingGated"}]}
    assert pod_view(pod).unschedulable is None
