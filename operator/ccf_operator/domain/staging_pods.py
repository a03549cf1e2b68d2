"""Rules for a node whose volume is prepared by a staging pod instead of an init container (rule 30).

Such a node has two pods, one after the other, and `record.pod_uid` names the current one. All other rules see only the
current pod, so deadlines, fencing and the proof of termination apply to both.

1. The staging pod runs `stage`. When the kubelet reports its success, the operator records the report.
2. The operator creates the node's own pod with a scheduling gate, which keeps the pod from running.
3. The operator records that pod as the current one, unless the node was stopped in the meantime.
4. The operator removes the gate from the pod with the recorded UID.

Step 3 and the decision to stop a node are both status updates, so only one of them can come first. A create request
that takes effect late, or that comes from a second operator, produces a pod that stays gated until it is deleted.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ccf_operator.api.node_status import NodeRecord, Staging
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract.stage_report import ExitCode, Report, parse_report
from ccf_operator.domain.observation import ContainerView, PodView, Terminated, staged_with
from ccf_operator.model import names

PID_FILE_EXISTS = 103
"""The exit code of CCF if its PID file exists. The file is in the generation, and nothing deletes it (CCF facts §10).
"""


def staging_for(spec: CCFNetworkSpec) -> Staging | None:
    """Return the `staging` field of a new node: a value if the node needs a staging pod, and otherwise None."""
    return Staging() if spec.is_confidential else None


def needs_staging_pod(record: NodeRecord) -> bool:
    """Return whether the pod to create for a node is its staging pod."""
    return record.staging is not None and record.staging.report is None and not record.has_own_pod


def is_pod_of(record: NodeRecord, pod: PodView) -> bool:
    """Return whether the pod with a node's name belongs to that node.

    A pod without its gate belongs to the node even if the record still names the staging pod. The gate is removed only
    after the pod is recorded, so such a record comes from a restored status, and CCF may be running.
    """
    return pod.uid == record.pod_uid if record.has_own_pod else not pod.is_gated


def current_pod(record: NodeRecord, pods: Mapping[str, PodView], owner_uid: str) -> PodView | None:
    """Return the current pod of a node, as if it had an init container. A pod with another owner does not count."""
    pod = pods.get(record.name)
    if pod is not None and pod.owner_uid == owner_uid and is_pod_of(record, pod):
        return pod if record.staging is None else _with_staging_result(pod, record.staging)
    pod = staging_pod(record, pods, owner_uid)
    if pod is None or record.has_own_pod or record.pod_uid not in (None, pod.uid):
        return None
    if not pod.has_finished_staging:
        return pod
    # The node is still starting, although this pod has finished. Deleting the pod is what ends the node.
    return replace(pod, phase="Succeeded" if pod.deleting else "Pending")


def staging_pod(record: NodeRecord, pods: Mapping[str, PodView], owner_uid: str) -> PodView | None:
    """Return the staging pod with a node's name, whether or not it is the current pod."""
    pod = pods.get(names.staging_pod(record.name)) if record.staging is not None else None
    return pod if pod is not None and pod.owner_uid == owner_uid and pod.is_staging else None


def _with_staging_result(pod: PodView, staging: Staging) -> PodView:
    """Return a node's own pod with the recorded result of `stage`.

    If CCF refused to start a second time on its generation, that exit proves nothing about the first process. The view
    is then that of a pod whose init container found the generation already claimed.
    """
    if was_started_twice(pod):
        refusal = Terminated(ExitCode.CLAIMED, message="CCF has already been started on this generation.")
        return replace(pod, stage=ContainerView(terminated=refusal), ccf=ContainerView())
    return pod if staging.report is None else replace(pod, stage=staged_with(staging.report))


def was_started_twice(pod: PodView) -> bool:
    """Return whether CCF exited because an earlier process has used its generation."""
    return pod.ccf.terminated is not None and pod.ccf.terminated.exit_code == PID_FILE_EXISTS


def updated_staging(staging: Staging, pod: PodView) -> Staging:
    """Return the record of a node's staging pod, with the report if the kubelet has reported success."""
    ended = pod.stage.terminated if pod.has_finished_staging else None
    return Staging(pod_uid=pod.uid, report=ended.message if ended is not None else staging.report)


def awaits_own_pod(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node has been staged and should get its own pod now. `pod` is its current pod."""
    is_wanted = record.stop is None and record.ended is None
    return is_wanted and pod is not None and pod.has_finished_staging and not pod.deleting


def gated_pod(record: NodeRecord, pods: Mapping[str, PodView], owner_uid: str) -> PodView | None:
    """Return the gated pod that was created for a node's generation, unless it is being deleted."""
    pod = pods.get(record.name)
    if pod is None or pod.owner_uid != owner_uid or not pod.is_gated or pod.deleting:
        return None
    return pod if (pod.volume, pod.generation) == (record.volume, record.generation) else None


def may_remove_gate(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node's current pod is gated although its staging report is recorded."""
    is_staged = record.staging is not None and record.staging.report is not None
    return is_staged and pod is not None and pod.is_gated and not pod.deleting


def still_protects_claim(record: NodeRecord, staging: PodView, current: PodView | None) -> bool:
    """Return whether a finished staging pod must stay until the node's own pod, `current`, is scheduled.

    Only a scheduled pod keeps a deleted PVC from disappearing. CCF could otherwise start on a new PVC with the same
    name, which was never staged.
    """
    is_recorded = record.staging is not None and record.staging.pod_uid == staging.uid
    is_waiting = record.ended is None and current is not None and current.machine is None
    return is_recorded and is_waiting and not staging.deleting


def stage_report(pod: PodView | None) -> Report | None:
    """Return the report of a pod's `stage` container, once it has terminated."""
    ended = pod.stage.terminated if pod is not None else None
    return parse_report(ended.message) if ended is not None else None
