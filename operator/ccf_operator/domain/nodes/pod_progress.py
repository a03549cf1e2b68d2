"""This module tracks the startup state of a node's pod and decides when to stop waiting for it.

A pod can get stuck in any state: it is unschedulable, a volume does not attach, or an image cannot be pulled.
Each state has its own deadline, which starts when the pod enters the state. While the `stage` container reads the
ledger, each progress report extends the deadline.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import (
    NodeRecord,
    PodState,
    StageProgress,
)
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.observation import FINAL_PHASES, ContainerView, PodView, ReadProgress
from ccf_operator.model.backoff import Backoff

UNHEARD = 6
"""The factor that lengthens the deadline of a pod that reads a ledger if the operator gets no progress from it.

It multiplies the longer of the start deadline and the candidate deadline.
"""

LONGEST = timedelta(hours=1)
"""The maximum wait in one state. The wait doubles with each failed attempt until it reaches this limit."""

PROGRESS_INTERVAL = timedelta(seconds=5)
"""The minimum time between two progress updates, so that not every reconcile writes the status."""

UNTIL_IT_RUNS = frozenset({PodState.ATTACHING, PodState.PULLING, PodState.CREATING, PodState.STAGING, PodState.STAGED})
"""The states of a scheduled pod whose CCF process has not started yet."""

WITH_DEADLINE = UNTIL_IT_RUNS | {PodState.UNSCHEDULED}
"""The states that have a deadline. A missing pod has none, because every reconcile tries to create it."""

_DESCRIPTIONS = {
    PodState.NOT_CREATED: "The pod has not been created.",
    PodState.UNSCHEDULED: "The pod has not been scheduled to a Kubernetes node.",
    PodState.ATTACHING: "The pod's volumes or its network are not ready.",
    PodState.PULLING: "A container image has not been pulled.",
    PodState.CREATING: "A container has not been created.",
    PodState.STAGING: "The stage container has not finished reading the ledger.",
    PodState.STAGED: "The stage container succeeded, but CCF has not started.",
    PodState.RUNNING: "The pod has started.",
    PodState.ENDED: "The pod has terminated.",
    PodState.REJECTED: "The pod was rejected.",
}

_PULLING = frozenset(
    {
        "ErrImagePull",
        "ErrImageNeverPull",
        "ImageInspectError",
        "ImagePullBackOff",
        "InvalidImageName",
        "RegistryUnavailable",
        "SignatureValidationFailed",
    }
)
"""The kubelet's reasons for a container that waits for its image."""

_UNINFORMATIVE_REASONS = frozenset({None, "", "PodInitializing", "ContainerCreating"})
"""The reasons that only mean that a container is not running yet."""

_RAN = frozenset({PodState.RUNNING, PodState.ENDED})


def pod_state(pod: PodView | None) -> PodState:
    """Return the state of a node's pod. `pod` is None if it has not been created yet."""
    if pod is None:
        return PodState.NOT_CREATED
    if pod.ccf.running:
        return PodState.RUNNING
    if pod.ccf.terminated is not None:
        return PodState.ENDED
    if pod.stage.terminated is not None and pod.stage.terminated.exit_code != 0:
        return PodState.ENDED
    if pod.phase in FINAL_PHASES:
        return PodState.REJECTED
    if pod.is_gated:
        return PodState.STAGED
    if pod.machine is None:
        return PodState.UNSCHEDULED
    if pod.stage.running:
        return PodState.STAGING
    if pod.stage.terminated is not None:
        is_attaching = pod.follows_staging_pod and pod.ip is None
        return _waiting(pod.ccf) or (PodState.ATTACHING if is_attaching else PodState.STAGED)
    if pod.is_blocked_by_injected_container:
        return PodState.CREATING
    # The IP address belongs to the sandbox, which the kubelet creates after it has mounted the volumes.
    return _waiting(pod.stage) or (PodState.ATTACHING if pod.ip is None else PodState.PULLING)


def _waiting(container: ContainerView) -> PodState | None:
    if container.waiting_reason in _UNINFORMATIVE_REASONS:
        return None
    return PodState.PULLING if container.waiting_reason in _PULLING else PodState.CREATING


def has_start_error(pod: PodView) -> bool:
    """Return whether the kubelet reports that it cannot start one of a pod's containers."""
    return any(map(_waiting, pod.every_container.values()))


def awaits_ccf_image(pod: PodView | None) -> bool:
    """Return whether the kubelet reports that it cannot pull the image of the `ccf` container."""
    return pod is not None and pod.ccf.waiting_reason in _PULLING


def describe_state(state: PodState | None) -> str:
    """Return a sentence that describes a pod state."""
    return _DESCRIPTIONS[state or PodState.NOT_CREATED]


def update_read_progress(
    known: StageProgress | None, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> StageProgress | None:
    """Return the `known` progress, updated with the latest report. `read` is None if the pod did not respond."""
    interval = min(PROGRESS_INTERVAL, recovery.candidate_deadline / 4)
    if read is None or (known is not None and (read.done <= known.done or now - known.at < interval)):
        return known
    return StageProgress(done=read.done, total=max(read.total, read.done), at=now)


def update_reader_progress(
    known: StageProgress | None, pod: PodView, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> StageProgress | None:
    """Return the updated progress of a helper pod. A recreated pod with the same name starts again from zero."""
    of_this_pod = known if known is not None and known.at >= pod.created_at else None
    return update_read_progress(of_this_pod, read, recovery, now)


def has_stalled(
    known: StageProgress | None, pod: PodView, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> bool:
    """Return whether a helper pod has made no progress for too long.

    `known` is the recorded progress, and `read` is the pod's response in this reconcile. A pod that did not respond
    gets a longer deadline, because it may have made progress while the operator was down.
    """
    since = known.at if known is not None else pod.created_at
    return reads_no_further(since, known if read is not None else None, recovery, now)


def has_waited_too_long(record: NodeRecord, recovery: Recovery, now: datetime) -> bool:
    """Return whether a node that has not started has missed the deadline for its current state."""
    deadline = state_deadline(record, recovery)
    return deadline is not None and now > deadline


def state_deadline(record: NodeRecord, recovery: Recovery) -> datetime | None:
    """Return when a node that has not started must have left its current state, or None if there is no deadline."""
    if record.state not in WITH_DEADLINE or record.state_since is None:
        return None
    since, limit = record.state_since, recovery.start_deadline
    if record.state is PodState.STAGING:
        return _read_deadline(since, record.staged, recovery)
    return since + Backoff(limit, max(limit, LONGEST)).delay(record.tries + 1)


def reads_no_further(since: datetime, read: StageProgress | None, recovery: Recovery, now: datetime) -> bool:
    """Return whether a ledger read that began at `since` has stalled. `read` is None if it never reported progress."""
    return now > _read_deadline(since, read, recovery)


def _read_deadline(since: datetime, read: StageProgress | None, recovery: Recovery) -> datetime:
    if read is not None:
        return read.at + recovery.candidate_deadline
    return since + UNHEARD * max(recovery.start_deadline, recovery.candidate_deadline)


def may_have_started(record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a node's process may have run: it was seen running, or its pod is gone and left no evidence."""
    if record.node_id is not None or record.started_at is not None or record.state in _RAN:
        return True
    if pod is None:
        return record.pod_uid is not None
    return pod.ccf.running or pod.ccf.terminated is not None or pod.ccf.started_at is not None
