"""Presents the pods of the cluster model as kubectl returns them."""

from datetime import datetime
from typing import Any

from ccf_operator.contract.layout import CCF
from ccf_operator.domain.observation import PodView
from ccf_operator.model import labels


def pod_object(pod: PodView, changed_at: datetime) -> dict[str, Any]:
    """Return a pod whose readiness last changed, or whose CCF container terminated, at `changed_at`."""
    state: dict[str, Any] = {"running" if pod.ccf.running else "waiting": {}}
    if pod.ccf.terminated is not None:
        state = {"terminated": {"exitCode": pod.ccf.terminated.exit_code, "finishedAt": changed_at.isoformat()}}
    return {
        "metadata": {
            "name": pod.name,
            "uid": pod.uid,
            "labels": dict(pod.labels),
            "annotations": {labels.NETWORK_UID: pod.owner_uid},
            "ownerReferences": [{"kind": labels.KIND, "uid": pod.owner_uid, "controller": True}],
        },
        "spec": {"nodeName": pod.machine},
        "status": {
            "phase": pod.phase,
            "conditions": [{"type": "Ready", "status": str(pod.ready), "lastTransitionTime": changed_at.isoformat()}],
            "containerStatuses": [{"name": CCF, "state": state}],
        },
    }
