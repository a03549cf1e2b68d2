"""If the API server admits `objectMetadata`, it also admits the pods of the next recovery."""

import json
from datetime import UTC, datetime

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.preflight.sample_objects import network_ref, samples
from ccf_operator.domain.default_durability import with_default_durability

FILE = {"configMapKeyRef": {"name": "members", "key": "alice"}}
REQUIRED = {
    "image": "app:1",
    "members": [{"name": "alice", "certificate": FILE, "encryptionPublicKey": FILE}],
    "constitution": {"configMapRef": {"name": "rules"}},
}
APP_ARMOR = "container.apparmor.security.beta.kubernetes.io"
VALIDATED = {
    f"{APP_ARMOR}/ccf": "runtime/default",
    f"{APP_ARMOR}/stage": "localhost/",
    "controller.kubernetes.io/pod-deletion-cost": "high",
    "kubernetes.io/config.mirror": "true",
    "scheduler.alpha.kubernetes.io/tolerations": "all",
    "seccomp.security.alpha.kubernetes.io/pod": "unconfined",
    "container.seccomp.security.alpha.kubernetes.io/ccf": "strict",
}
TOO_LARGE = {f"note-{number}": "漢" * 4096 for number in range(22)}


def test_annotations_that_kubernetes_validates_leave_the_pods_of_a_recovery_valid(control_plane) -> None:
    control_plane.kubectl("create", "serviceaccount", "default", "--namespace=default")
    spec = CCFNetworkSpec.model_validate(REQUIRED | {"objectMetadata": {"annotations": VALIDATED | TOO_LARGE}})
    spec = with_default_durability(spec, NetworkStatus())
    found = samples(spec, network_ref("bank", "default", None), "operator:1", [], datetime.now(UTC))
    pods = [one.manifest for one in found if one.id in ("pod.candidate", "pod.scanner") and not one.is_optional]
    assert [f"{APP_ARMOR}/ccf" in pod["metadata"]["annotations"] for pod in pods] == [True, False]
    for pod in pods:
        created = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(pod))
        assert created.returncode == 0, created.stderr
