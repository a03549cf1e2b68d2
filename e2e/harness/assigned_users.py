"""An admission webhook that assigns user IDs to the pods of one namespace, like OpenShift's `restricted-v2` SCC."""

from contextlib import AbstractContextManager

from e2e.cluster.layout import VOLUME_OWNER
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.pod_webhook import allow, pod_webhook

ASSIGNED_USER = 1_000_680_000
"""No image has a passwd entry for this user, so its containers run with group 0 and without a writable home."""

_IDS = {"runAsUser", "runAsGroup", "fsGroup"}


def assigning_users(kubectl: Kubectl) -> AbstractContextManager[None]:
    """Refuse the pods in the namespace that set their own IDs, and run all others as ASSIGNED_USER."""
    return pod_webhook(kubectl, _admit, operations=["CREATE"], failure_policy="Fail")


def _admit(request: Object) -> Object:
    spec = request["object"]["spec"]
    containers = [*spec.get("initContainers", ()), *spec["containers"]]
    if any(_IDS & part.get("securityContext", {}).keys() for part in (spec, *containers)):
        return {"allowed": False, "status": {"message": "The platform assigns runAsUser, runAsGroup and fsGroup."}}
    # The local volumes are reused, so they keep their group.
    spec.setdefault("securityContext", {})["fsGroup"] = VOLUME_OWNER
    for container in containers:
        container.setdefault("securityContext", {})["runAsUser"] = ASSIGNED_USER
    return allow([{"op": "replace", "path": "/spec", "value": spec}])
