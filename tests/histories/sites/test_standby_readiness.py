"""A standby is Ready only while its image and its volumes would let it take over."""

from copy import deepcopy
from dataclasses import replace
from functools import cache

import pytest

from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.contract.archive import Result, Task
from ccf_operator.domain.archive.readiness import image_problem
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import ContainerView, ProbeOutput, Terminated
from ccf_operator.domain.presentation.measurements import Sample, measure
from ccf_operator.model.labels import SAFE_TO_EVICT
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.backup_pods import archive_task_pod
from model.bucket_model import Bucket
from model.site_history import Site, active_site
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until

DAY = 86400
VERSION = "7.0.34"
with_and_without_version = pytest.mark.parametrize("version", [None, VERSION])


def run(*sites, after=0):
    for site in sites:
        site.pass_time(after if site is sites[0] else 0)
        for _ in range(6):
            site.reconcile()


@cache
def _pair(version, nodes):
    east = active_site(nodes=1)
    west = Site(east.bucket, "west", nodes, standby=True, ccfVersion=version)
    run(west, west)
    assert west.status.reason == "Following"
    west.statuses.clear()
    return east, west


def pair(version=VERSION, nodes=1):
    return deepcopy(_pair(version, nodes))


def context(site):
    return ReadOnlyContext(site.observe(), site.status)


def condition(site, kind):
    return next(found for found in site.status.conditions if found.type == kind)


def followers(site):
    return [pod for pod in site.archive_pods.values() if pod.task is Task.FOLLOW]


def expire_image(east, west):
    west.cluster.probes.answers.clear()
    run(east, west, after=DAY)
    run(east, west, after=3600)


@with_and_without_version
def test_repeated_probe_leaves_the_standby_ready(version):
    east, west = pair(version)
    run(east, west, after=DAY)
    assert west.cluster.probes.made == 2
    assert not west.cluster.probes.pods
    assert {status.reason for status in west.statuses} == {"Following"}
    assert west.status.standby.model_dump() == {"ready": "1/1", "phase": "Standby"}


@with_and_without_version
def test_standby_is_not_ready_until_its_image_can_be_pulled_again(version):
    east, west = pair(version)
    expire_image(east, west)
    assert condition(west, "Ready").status == "False"
    assert west.status.standby.ready == "0/1"
    assert "imagePullSecrets" in west.status.next_step
    assert "cannot be pulled" in image_problem(context(west))

    west.cluster.probes.answers = east.cluster.probes.answers
    run(west, west)
    assert west.status.reason == "Following"
    assert image_problem(context(west)) is None


@with_and_without_version
def test_failed_probe_does_not_hold_a_promotion(version):
    east, west = pair(version)
    expire_image(east, west)
    kill(east)
    west.fail_over("east")
    reconcile_until(west, lambda: is_awaiting_members(west))
    assert not west.cluster.probes.pods
    assert west.status.images[0].problem is None
    assert west.status.standby is None


@pytest.mark.parametrize("edit", [{"image": "mistyped"}, {"command": ["/other"]}])
def test_changed_image_settings_are_unproven_until_their_probe_finishes(edit):
    _, west = pair()
    west.cluster.probes.answers.clear()
    west.spec = west.spec.model_copy(update=edit)
    west.generation += 1
    run(west)
    assert west.status.reason == "ProbingImage"
    assert "not been probed" in image_problem(context(west))


def test_standby_that_a_released_operator_never_probed_stays_ready_during_its_first_probe():
    _, west = pair()
    west.status.images = []
    assert decide(west.observe()).status.reason == "Following"


@pytest.mark.parametrize(
    ("version", "container", "is_refused"),
    [
        (VERSION, ContainerView(terminated=Terminated(1, "Error")), False),
        (VERSION, ContainerView(running=True), False),
        (VERSION, ContainerView(terminated=Terminated(128, "StartError")), True),
        (None, ContainerView(terminated=Terminated(1, "Error")), True),
    ],
)
def test_image_with_a_stated_version_only_has_to_start(version, container, is_refused):
    east, west = pair(version)
    expire_image(east, west)
    seen = west.observe()
    [probe] = west.cluster.probes.views().values()
    pods = {**seen.pods, probe.name: replace(probe, ccf=container)}
    west.restore_status(decide(replace(seen, pods=pods, probes={probe.uid: ProbeOutput("")})).status)
    run(west)  # A new verdict replaces the followers.
    assert west.status.reason == ("ImageRefused" if is_refused else "Following")


def test_standby_refuses_its_image_after_the_idle_active_site_has_upgraded():
    east = Site(Bucket(), "east", 1, ccfVersion="6.0.28")
    east.run_to_completion()
    west = Site(east.bucket, "west", 1, standby=True, ccfVersion="6.0.28")
    run(east, west, west)
    assert west.status.reason == "Following"
    east.status.service.versions = LedgerVersions(oldest="6.0.28", newest="7.0.22", running="7.0.22")
    run(east, west)
    assert west.status.reason == "ImageRefused"
    assert "7.0.22" in west.status.next_step
    west.archive_pods.clear()
    west.reconcile()
    assert "cannot recover" in image_problem(context(west))


def test_filling_volume_is_reported_in_the_condition_and_the_metrics():
    _, west = pair()
    assert condition(west, "VolumeFilling").reason == "RoomLeft"
    [follower] = followers(west)
    follower.free_bytes = 1 << 30
    run(west)
    assert condition(west, "VolumeFilling").reason == "Filling"
    labels = {"persistentvolumeclaim": follower.order.volume}
    assert Sample("ccf_volume_available_bytes", 1 << 30, labels) in measure(context(west))


def test_promotion_onto_full_volumes_is_stalled():
    east, west = pair()
    kill(east)
    west.paused_tasks = {Task.FOLLOW}
    [follower] = followers(west)
    follower.report.result = Result.FAILED
    follower.report.problem = "[Errno 28] No space left on device"
    west.fail_over("east")
    run(west)
    assert west.status.reason == "Promoting"
    assert condition(west, "Stalled").status == "True"
    assert "spec.storage.size" in west.status.next_step


@pytest.mark.parametrize(
    ("nodes", "is_bucket_down", "reason"),
    [(1, False, "NotFollowing"), (3, False, "Following"), (3, True, "NotFollowing")],
)
def test_volume_without_a_host_is_named_and_may_be_deleted_while_the_archive_works(nodes, is_bucket_down, reason):
    east, west = pair(nodes=nodes)
    lost = followers(west)[0]
    west.cluster.power_off(lost.machine)
    west.cluster.declare_host_lost(lost.machine, deleted=True, lingers=False)
    west.connection.is_down = is_bucket_down
    for seconds in 0, 60, 3600:
        run(east, west, after=seconds)
    assert west.status.reason == reason
    assert f"PVC {lost.order.volume}" in west.status.message
    assert (f"delete pvc {lost.order.volume}" in west.status.next_step) != is_bucket_down


def test_volume_on_an_unreachable_host_is_named_while_its_pod_remains():
    _, west = pair()
    [follower] = followers(west)
    seen = west.observe()
    machines = {name: replace(machine, ready=False) for name, machine in seen.machines.items()}
    status = decide(replace(seen, machines=machines, archive_reports={})).status
    assert status.required_action.targets == [follower.order.volume]


def test_follower_keeps_the_users_autoscaler_annotation():
    _, west = pair()
    spec = west.spec.model_copy(update={"pods": Pods(annotations={SAFE_TO_EVICT: "false"})})
    network = NetworkRef("bank", "prod", west.cluster.network_uid)
    [follower] = followers(west)
    pod = archive_task_pod(spec, network, "image", follower.effect, west.archive.spec.destination, west.status)
    assert pod["metadata"]["annotations"][SAFE_TO_EVICT] == "false"
