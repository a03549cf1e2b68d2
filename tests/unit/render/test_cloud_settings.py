"""Helper pods have the annotations and the SELinux level that managed clusters need."""

import pytest

from ccf_operator.cli.preflight.storage import judge_selinux
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.model.labels import ARCHIVE_TASK, DO_NOT_DISRUPT
from ccf_operator.render.helper_pod_builder import helper_pod
from support.specs import orders

LEVEL = {"level": "s0:c1,c2,c3"}


@pytest.mark.parametrize(
    ("kind", "labels", "annotations", "expected"),
    [
        pytest.param(Kind.COPIER, {}, {}, "true", id="backup"),
        pytest.param(Kind.RESTORER, {}, {}, "true", id="restore"),
        pytest.param(Kind.RESTORER, {}, {DO_NOT_DISRUPT: "30m"}, "30m", id="the user's value"),
        pytest.param(Kind.FOLLOWER, {ARCHIVE_TASK: "follow"}, {}, None, id="a follower never finishes"),
    ],
)
def test_karpenter_waits_for_backups_and_restores(kind, labels, annotations, expected):
    spec = orders.spec(pods={"annotations": annotations})
    pod = helper_pod(spec, orders.NETWORK, name="helper", kind=kind, container={}, extra_labels=labels)
    assert pod["metadata"]["annotations"].get(DO_NOT_DISRUPT) == expected


@pytest.mark.parametrize(
    ("provisioner", "pods", "warnings"),
    [
        ("ebs.csi.eks.amazonaws.com", {}, 1),
        ("ebs.csi.eks.amazonaws.com", {"seLinuxOptions": LEVEL}, 0),
        ("ebs.csi.aws.com", {}, 0),
    ],
)
def test_check_warns_on_eks_auto_mode_without_an_selinux_level(provisioner, pods, warnings):
    spec = orders.spec(pods=pods, storage={"storageClassName": "disks"})
    assert len(judge_selinux(spec, [{"metadata": {"name": "disks"}, "provisioner": provisioner}])) == warnings


def test_helper_pod_has_the_selinux_level_of_the_network():
    spec = orders.spec(pods={"seLinuxOptions": LEVEL})
    pod = helper_pod(spec, orders.NETWORK, name="helper", kind=Kind.HISTORY_SENDER, container={})
    assert pod["spec"]["securityContext"]["seLinuxOptions"] == LEVEL
